//! SqlService.

use std::time::Duration;

use arrow::array::RecordBatch;
use futures::{
    StreamExt,
    stream::{self, BoxStream},
};
use tagma_core::ErrorKind;
use tagma_proto::pb::sql::v1::{QueryRequest, QueryResponse, sql_service_server::SqlService};
use tonic::{Request, Response, Status};

use super::{
    convert::{read_request, status},
    guard::PerCaller,
};
use crate::{
    error::Error,
    service::{self, SqlQuery, SqlRows, to_ipc},
};

pub(super) struct Sql {
    service: PerCaller<service::SqlService>,
}

impl Sql {
    pub(super) fn new(service: PerCaller<service::SqlService>) -> Self {
        Self { service }
    }
}

/// What a request asks.
pub(super) fn query(request: QueryRequest) -> SqlQuery {
    let given = |number: u64| (number > 0).then_some(number);
    SqlQuery {
        sql: request.sql,
        read: read_request(request.at),
        rows_max: given(request.rows_max),
        time_max: given(request.time_max_ms).map(Duration::from_millis),
    }
}

#[tonic::async_trait]
impl SqlService for Sql {
    type QueryStream = BoxStream<'static, Result<QueryResponse, Status>>;

    async fn query(
        &self,
        request: Request<QueryRequest>,
    ) -> Result<Response<Self::QueryStream>, Status> {
        let service = self.service.of(&request)?;
        let query = query(request.into_inner());
        let answer = service.query(query).await.map_err(status)?;
        let (index, as_of) = (answer.index, answer.as_of);
        let mut warnings = answer.warnings;
        let head = SqlRows {
            rows: RecordBatch::new_empty(answer.schema),
            cut: false,
        };
        let parts = stream::iter([Ok(head)]).chain(answer.rows);
        let parts = parts.map(move |part| {
            let part = part.map_err(status)?;
            let rows_ipc = to_ipc(&part.rows);
            Ok(QueryResponse {
                log_index: index.0,
                as_of_unix_us: as_of.0,
                rows_ipc: rows_ipc
                    .map_err(|error| status(Error::wrap(ErrorKind::Internal, &error)))?,
                cut: part.cut,
                warnings: std::mem::take(&mut warnings),
            })
        });
        Ok(Response::new(parts.boxed()))
    }
}
