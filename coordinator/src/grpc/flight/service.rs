//! FlightService with the commands of Flight SQL.

use arrow::{array::RecordBatch, datatypes::Schema};
use arrow_flight::{
    Action, FlightDescriptor, FlightEndpoint, FlightInfo, HandshakeRequest, HandshakeResponse,
    Ticket,
    encode::FlightDataEncoderBuilder,
    error::FlightError,
    flight_service_server::FlightService,
    sql::{
        ActionClosePreparedStatementRequest, ActionCreatePreparedStatementRequest,
        ActionCreatePreparedStatementResult, CommandGetCatalogs, CommandGetCrossReference,
        CommandGetDbSchemas, CommandGetExportedKeys, CommandGetImportedKeys, CommandGetPrimaryKeys,
        CommandGetSqlInfo, CommandGetTableTypes, CommandGetTables, CommandGetXdbcTypeInfo,
        CommandPreparedStatementQuery, CommandStatementQuery, DoPutPreparedStatementResult,
        ProstMessageExt, SqlInfo, TicketStatementQuery,
        metadata::SqlInfoData,
        server::{FlightSqlService, PeekableFlightDataStream},
    },
};
use futures::{
    Stream, StreamExt, TryStreamExt,
    stream::{self, BoxStream},
};
use prost::Message;
use tagma_proto::pb::{
    segment::v1::ReadAt,
    sql::v1::{Parameter, QueryRequest},
};
use tonic::{Request, Response, Status, Streaming};

use super::{
    super::{
        access::Accounts,
        convert::{invalid, status},
        guard::PerCaller,
        sql::{bound, query},
    },
    abilities::abilities,
    parameters::{bound_handle, parameter_schema, received_parameters, statement_of},
    state::{asked, columns},
    types::types,
};
use crate::service::{CATALOG, SCHEMA, SqlService};

/// The table type that is reported for every table.
const TABLE: &str = "TABLE";

/// A stream of rows to a driver.
type Rows = <FlightSql as FlightService>::DoGetStream;

/// The Flight SQL service.
pub(in crate::grpc) struct FlightSql {
    sql: PerCaller<SqlService>,
    abilities: SqlInfoData,
    accounts: Accounts,
}

impl FlightSql {
    pub(in crate::grpc) fn new(sql: PerCaller<SqlService>, accounts: Accounts) -> Self {
        let abilities = abilities();
        Self {
            sql,
            abilities,
            accounts,
        }
    }

    /// Fixes the query's snapshot, and returns its schema and a ticket with which to fetch the
    /// rows.
    async fn announce(
        &self,
        sql: String,
        parameters: Vec<Parameter>,
        request: Request<FlightDescriptor>,
    ) -> Result<Response<FlightInfo>, Status> {
        let (service, read) = (self.sql.of(&request)?, asked(request.metadata())?);
        let sql = bound(&service, sql, parameters, &read).await;
        let sql = sql.map_err(status)?;
        let outline = service.outline(&sql, &read).await.map_err(status)?;
        let schema = columns(&outline.schema, (outline.index, outline.as_of));
        let question = QueryRequest {
            sql,
            at: Some(ReadAt {
                log_index: Some(outline.index.0),
                as_of_unix_us: Some(outline.as_of.0),
                timezone: outline.zone,
                ..ReadAt::default()
            }),
            ..QueryRequest::default()
        };
        let ticket = TicketStatementQuery {
            statement_handle: question.encode_to_vec().into(),
        };
        info(&schema, &ticket, request)
    }
}

/// A `FlightInfo` with one endpoint on this server, whose ticket is `command`.
fn info(
    schema: &Schema,
    command: &impl ProstMessageExt,
    request: Request<FlightDescriptor>,
) -> Result<Response<FlightInfo>, Status> {
    let ticket = Ticket::new(command.as_any().encode_to_vec());
    let info = FlightInfo::new().try_with_schema(schema);
    let info = info.map_err(FlightError::from)?;
    let info = info
        .with_endpoint(FlightEndpoint::new().with_ticket(ticket))
        .with_descriptor(request.into_inner());
    Ok(Response::new(info))
}

/// The empty response to a request for a table's keys: without an endpoint, there are no rows.
fn no_keys(request: Request<FlightDescriptor>) -> Response<FlightInfo> {
    Response::new(FlightInfo::new().with_descriptor(request.into_inner()))
}

fn sent(
    schema: &Schema,
    rows: impl Stream<Item = Result<RecordBatch, FlightError>> + Send + 'static,
) -> Response<Rows> {
    let encoder = FlightDataEncoderBuilder::new().with_schema(schema.clone().into());
    Response::new(encoder.build(rows).map_err(Status::from).boxed())
}

fn at_once(rows: Result<RecordBatch, FlightError>) -> Result<Response<Rows>, Status> {
    let rows = rows?;
    Ok(sent(&rows.schema(), stream::iter([Ok(rows)])))
}

#[tagma_macros::async_impl]
impl FlightSqlService for FlightSql {
    type FlightService = Self;

    /// Exchanges a user name and password for a token.
    async fn do_handshake(
        &self,
        request: Request<Streaming<HandshakeRequest>>,
    ) -> Result<Response<BoxStream<'static, Result<HandshakeResponse, Status>>>, Status> {
        let token = self.accounts.handshake(request.map(drop)).await?;
        let answer = stream::iter([Ok(HandshakeResponse::default())]);
        let mut answer = Response::new(answer.boxed());
        answer.metadata_mut().insert("authorization", token);
        Ok(answer)
    }

    async fn get_flight_info_statement(
        &self,
        statement: CommandStatementQuery,
        request: Request<FlightDescriptor>,
    ) -> Result<Response<FlightInfo>, Status> {
        self.announce(statement.query, Vec::new(), request).await
    }

    async fn get_flight_info_prepared_statement(
        &self,
        statement: CommandPreparedStatementQuery,
        request: Request<FlightDescriptor>,
    ) -> Result<Response<FlightInfo>, Status> {
        let (sql, parameters) = statement_of(&statement.prepared_statement_handle)?;
        self.announce(sql, parameters, request).await
    }

    /// Returns a new handle that has the values of the parameters.
    async fn do_put_prepared_statement_query(
        &self,
        statement: CommandPreparedStatementQuery,
        request: Request<PeekableFlightDataStream>,
    ) -> Result<DoPutPreparedStatementResult, Status> {
        let (sql, _) = statement_of(&statement.prepared_statement_handle)?;
        let parameters = received_parameters(request.into_inner()).await?;
        Ok(DoPutPreparedStatementResult {
            prepared_statement_handle: Some(bound_handle(sql, parameters).into()),
        })
    }

    async fn do_get_statement(
        &self,
        ticket: TicketStatementQuery,
        request: Request<Ticket>,
    ) -> Result<Response<Rows>, Status> {
        let question = QueryRequest::decode(ticket.statement_handle);
        let question =
            question.map_err(|_| invalid("invalid ticket: it was not issued by this server"))?;
        let service = self.sql.of(&request)?;
        let query = query(&service, question).await.map_err(status)?;
        let answer = service.query(query).await.map_err(status)?;
        let mut schema = Schema::clone(&columns(&answer.schema, (answer.index, answer.as_of)));
        if !answer.warnings.is_empty() {
            let lines = Vec::from_iter(answer.warnings.iter().map(ToString::to_string)).join("\n");
            schema.metadata.insert("tagma-warnings".to_owned(), lines);
        }
        let rows = answer.rows.map(|part| match part {
            Ok(part) => Ok(part.rows),
            Err(error) => Err(FlightError::from(status(error))),
        });
        Ok(sent(&schema, rows))
    }

    async fn do_action_create_prepared_statement(
        &self,
        statement: ActionCreatePreparedStatementRequest,
        request: Request<Action>,
    ) -> Result<ActionCreatePreparedStatementResult, Status> {
        let read = asked(request.metadata())?;
        let service = self.sql.of(&request)?;
        let description = service.describe(&statement.query, Vec::new(), &read).await;
        let description = description.map_err(status)?;
        let encoded = |schema: &Schema| {
            let info = FlightInfo::new().try_with_schema(schema);
            info.map(|info| info.schema).map_err(FlightError::from)
        };
        Ok(ActionCreatePreparedStatementResult {
            prepared_statement_handle: statement.query.into(),
            dataset_schema: encoded(&description.schema)?,
            parameter_schema: encoded(&parameter_schema(&description.parameter_types))?,
        })
    }

    async fn do_action_close_prepared_statement(
        &self,
        _: ActionClosePreparedStatementRequest,
        _: Request<Action>,
    ) -> Result<(), Status> {
        Ok(())
    }

    async fn get_flight_info_catalogs(
        &self,
        command: CommandGetCatalogs,
        request: Request<FlightDescriptor>,
    ) -> Result<Response<FlightInfo>, Status> {
        info(&command.into_builder().schema(), &command, request)
    }

    async fn do_get_catalogs(
        &self,
        command: CommandGetCatalogs,
        _: Request<Ticket>,
    ) -> Result<Response<Rows>, Status> {
        let mut catalogs = command.into_builder();
        catalogs.append(CATALOG);
        at_once(catalogs.build())
    }

    async fn get_flight_info_schemas(
        &self,
        command: CommandGetDbSchemas,
        request: Request<FlightDescriptor>,
    ) -> Result<Response<FlightInfo>, Status> {
        info(&command.clone().into_builder().schema(), &command, request)
    }

    async fn do_get_schemas(
        &self,
        command: CommandGetDbSchemas,
        _: Request<Ticket>,
    ) -> Result<Response<Rows>, Status> {
        let mut schemas = command.into_builder();
        schemas.append(CATALOG, SCHEMA);
        at_once(schemas.build())
    }

    async fn get_flight_info_tables(
        &self,
        command: CommandGetTables,
        request: Request<FlightDescriptor>,
    ) -> Result<Response<FlightInfo>, Status> {
        info(&command.clone().into_builder().schema(), &command, request)
    }

    async fn do_get_tables(
        &self,
        command: CommandGetTables,
        request: Request<Ticket>,
    ) -> Result<Response<Rows>, Status> {
        let read = asked(request.metadata())?;
        let known = self.sql.of(&request)?.tables(&read).await.map_err(status)?;
        let mut tables = command.into_builder();
        for (name, columns) in known {
            tables.append(CATALOG, SCHEMA, name, TABLE, &columns)?;
        }
        at_once(tables.build())
    }

    async fn get_flight_info_table_types(
        &self,
        command: CommandGetTableTypes,
        request: Request<FlightDescriptor>,
    ) -> Result<Response<FlightInfo>, Status> {
        info(&command.into_builder().schema(), &command, request)
    }

    async fn do_get_table_types(
        &self,
        command: CommandGetTableTypes,
        _: Request<Ticket>,
    ) -> Result<Response<Rows>, Status> {
        let mut types = command.into_builder();
        types.append(TABLE);
        at_once(types.build())
    }

    async fn get_flight_info_primary_keys(
        &self,
        _: CommandGetPrimaryKeys,
        request: Request<FlightDescriptor>,
    ) -> Result<Response<FlightInfo>, Status> {
        Ok(no_keys(request))
    }

    async fn get_flight_info_exported_keys(
        &self,
        _: CommandGetExportedKeys,
        request: Request<FlightDescriptor>,
    ) -> Result<Response<FlightInfo>, Status> {
        Ok(no_keys(request))
    }

    async fn get_flight_info_imported_keys(
        &self,
        _: CommandGetImportedKeys,
        request: Request<FlightDescriptor>,
    ) -> Result<Response<FlightInfo>, Status> {
        Ok(no_keys(request))
    }

    async fn get_flight_info_cross_reference(
        &self,
        _: CommandGetCrossReference,
        request: Request<FlightDescriptor>,
    ) -> Result<Response<FlightInfo>, Status> {
        Ok(no_keys(request))
    }

    async fn get_flight_info_xdbc_type_info(
        &self,
        command: CommandGetXdbcTypeInfo,
        request: Request<FlightDescriptor>,
    ) -> Result<Response<FlightInfo>, Status> {
        info(&types().schema(), &command, request)
    }

    async fn do_get_xdbc_type_info(
        &self,
        command: CommandGetXdbcTypeInfo,
        _: Request<Ticket>,
    ) -> Result<Response<Rows>, Status> {
        at_once(types().record_batch(command.data_type))
    }

    async fn get_flight_info_sql_info(
        &self,
        command: CommandGetSqlInfo,
        request: Request<FlightDescriptor>,
    ) -> Result<Response<FlightInfo>, Status> {
        info(&self.abilities.schema(), &command, request)
    }

    async fn do_get_sql_info(
        &self,
        command: CommandGetSqlInfo,
        _: Request<Ticket>,
    ) -> Result<Response<Rows>, Status> {
        at_once(command.into_builder(&self.abilities).build())
    }

    async fn register_sql_info(&self, _: i32, _: &SqlInfo) {}
}
