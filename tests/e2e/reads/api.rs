//! Short forms of the read calls, optionally with a token.

use anyhow::Result;
use tagma_proto::{
    channel::connect,
    pb::{
        catalog::v1::{self as catalog, catalog_service_client::CatalogServiceClient},
        common::v1::{TextColumn, TextRow},
        identity::v1::{self as identity, identity_service_client::IdentityServiceClient},
        insight::v1::{
            SuggestValuesRequest, SuggestValuesResponse,
            insight_service_client::InsightServiceClient, suggest_values_request::Source,
        },
        profile::v1::{self as profile, profile_service_client::ProfileServiceClient},
        segment::v1::{
            self as segment, ColumnRef, MembersRequest, ReadAt, segment_input,
            segment_service_client::SegmentServiceClient,
        },
        sql::v1::{QueryRequest, sql_service_client::SqlServiceClient},
    },
};
use tagma_tests::harness::request_with_token;
use tonic::{Code, Request, Status};

pub(crate) struct Api {
    endpoint: String,
    token: Option<String>,
}

/// All messages of a stream of text rows.
#[derive(Debug, Default)]
pub(crate) struct TextTable {
    pub(crate) columns: Vec<TextColumn>,
    pub(crate) rows: Vec<TextRow>,
    pub(crate) count: u64,
    pub(crate) cut: bool,
}

/// The gRPC code with which a call ended.
pub(crate) fn code<T>(result: Result<T>) -> Code {
    let Err(error) = result else {
        return Code::Ok;
    };
    error.downcast_ref().map_or(Code::Unknown, Status::code)
}

pub(crate) fn tag(name: &str) -> Option<Source> {
    Some(Source::Tag(name.to_owned()))
}

pub(crate) fn column(table: &str, name: &str) -> Option<Source> {
    let (table, name) = (table.to_owned(), name.to_owned());
    Some(Source::Column(ColumnRef { table, name }))
}

pub(crate) fn members(expr: &str, with: &[&str], limit: u64) -> MembersRequest {
    MembersRequest {
        expression: Some(expr.to_owned().into()),
        at: latest(),
        with: strings(with),
        limit,
        as_text: true,
        ..MembersRequest::default()
    }
}

pub(crate) fn strings(texts: &[&str]) -> Vec<String> {
    texts.iter().map(ToString::to_string).collect()
}

fn latest() -> Option<ReadAt> {
    Some(ReadAt {
        linearizable: true,
        ..ReadAt::default()
    })
}

impl Api {
    pub(crate) fn new(endpoint: &str, token: Option<&str>) -> Self {
        Self {
            endpoint: endpoint.to_owned(),
            token: token.map(str::to_owned),
        }
    }

    fn request<T>(&self, message: T) -> Result<Request<T>> {
        request_with_token(self.token.as_deref(), message)
    }

    /// An empty text stands for a segment without an expression.
    pub(crate) async fn count_many(&self, exprs: &[&str]) -> Result<segment::CountManyResponse> {
        let segments = strings(exprs)
            .into_iter()
            .map(|text| segment::SegmentInput {
                expression: (!text.is_empty()).then_some(segment_input::Expression::Expr(text)),
            });
        let request = self.request(segment::CountManyRequest {
            segments: segments.collect(),
            at: latest(),
        })?;
        let mut client = SegmentServiceClient::new(connect(&self.endpoint)?);
        Ok(client.count_many(request).await?.into_inner())
    }

    pub(crate) async fn suggest(
        &self,
        mut request: SuggestValuesRequest,
    ) -> Result<SuggestValuesResponse> {
        request.at = latest();
        let mut client = InsightServiceClient::new(connect(&self.endpoint)?);
        let response = client.suggest_values(self.request(request)?).await?;
        Ok(response.into_inner())
    }

    /// Matches as `TAG=VALUE PEOPLE ROWS`.
    pub(crate) async fn values(&self, source: Option<Source>, search: &str) -> Result<Vec<String>> {
        let request = SuggestValuesRequest {
            source,
            search: search.to_owned(),
            ..SuggestValuesRequest::default()
        };
        let values = self.suggest(request).await?.values.into_iter();
        let values = values.map(|v| format!("{}={} {} {}", v.tag, v.value, v.people, v.rows));
        Ok(values.collect())
    }

    pub(crate) async fn describe(&self, table: &str) -> Result<catalog::DescribeTableResponse> {
        let request = self.request(catalog::DescribeTableRequest {
            table: table.to_owned(),
            at: latest(),
        })?;
        let mut client = CatalogServiceClient::new(connect(&self.endpoint)?);
        Ok(client.describe_table(request).await?.into_inner())
    }

    pub(crate) async fn find(&self, value: &str) -> Result<identity::FindPeopleResponse> {
        let request = self.request(identity::FindPeopleRequest {
            value: value.to_owned(),
            log_index: None,
        })?;
        let mut client = IdentityServiceClient::new(connect(&self.endpoint)?);
        Ok(client.find_people(request).await?.into_inner())
    }

    pub(crate) async fn quarantined(
        &self,
        offset: u32,
    ) -> Result<identity::ListQuarantinedResponse> {
        let request = self.request(identity::ListQuarantinedRequest { limit: 0, offset })?;
        let mut client = IdentityServiceClient::new(connect(&self.endpoint)?);
        Ok(client.list_quarantined(request).await?.into_inner())
    }

    pub(crate) async fn timeline(
        &self,
        person: &str,
        tables: &[&str],
        page_size: u32,
        after: &str,
    ) -> Result<profile::TimelineResponse> {
        let request = self.request(profile::TimelineRequest {
            person: person.to_owned(),
            tables: strings(tables),
            page_size,
            after: after.to_owned(),
            occurrences: false,
            occurrences_only: false,
            at: latest(),
        })?;
        let mut client = ProfileServiceClient::new(connect(&self.endpoint)?);
        Ok(client.timeline(request).await?.into_inner())
    }

    pub(crate) async fn members(&self, request: MembersRequest) -> Result<TextTable> {
        let mut client = SegmentServiceClient::new(connect(&self.endpoint)?);
        let mut stream = client.members(self.request(request)?).await?.into_inner();
        let mut table = TextTable::default();
        while let Some(message) = stream.message().await? {
            assert!(message.members_ipc.is_empty());
            (table.columns, table.count) = (message.columns, message.count);
            table.rows.extend(message.rows);
        }
        Ok(table)
    }

    pub(crate) async fn query(&self, sql: &str, rows_max: u64) -> Result<TextTable> {
        let request = self.request(QueryRequest {
            sql: sql.to_owned(),
            at: latest(),
            rows_max,
            as_text: true,
            ..QueryRequest::default()
        })?;
        let mut client = SqlServiceClient::new(connect(&self.endpoint)?);
        let mut stream = client.query(request).await?.into_inner();
        let mut table = TextTable::default();
        while let Some(message) = stream.message().await? {
            assert!(!table.cut && message.rows_ipc.is_empty());
            table.columns.extend(message.columns);
            table.rows.extend(message.rows);
            table.cut = message.cut;
        }
        Ok(table)
    }
}
