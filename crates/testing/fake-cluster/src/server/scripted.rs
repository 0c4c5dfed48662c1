//! Fixed answers of the fake cluster.

use std::{pin::Pin, sync::Arc};

use arrow::ipc::reader::StreamReader;
use futures::{Stream, StreamExt, stream};
use tagma_core::{ErrorKind, document::declared_tables, schema::Name};
use tagma_proto::{
    MESSAGE_BYTES_MAX,
    pb::{
        catalog::v1 as catalog, cluster::v1 as cluster, identity::v1 as identity,
        ingest::v1 as ingest, insight::v1 as insight, profile::v1 as profile,
        segment::v1 as segment, tag::v1 as tag,
    },
};
use tonic::{Request, Response, Status, transport::server::Router};

use super::refused;
use crate::Fake;

/// 1998-07-01T00:00:00Z.
pub const AS_OF: i64 = 899_251_200_000_000;

/// Messages of one stream, and whether it breaks or falls silent after them.
#[derive(Clone, Default)]
pub struct MemberScript {
    pub messages: Vec<segment::MembersResponse>,
    pub breaks: bool,
    pub falls_silent: bool,
}

pub(super) fn router(fake: Arc<Fake>) -> Router {
    let ingest = ingest::ingest_service_server::IngestServiceServer::from_arc(fake.clone());
    let members = segment::segment_service_server::SegmentServiceServer::from_arc(fake.clone());
    tonic::transport::Server::builder()
        .add_service(ingest.max_decoding_message_size(MESSAGE_BYTES_MAX))
        .add_service(members.max_encoding_message_size(MESSAGE_BYTES_MAX))
        .add_service(ingest::quality_service_server::QualityServiceServer::from_arc(fake.clone()))
        .add_service(catalog::catalog_service_server::CatalogServiceServer::from_arc(fake.clone()))
        .add_service(cluster::cluster_service_server::ClusterServiceServer::from_arc(fake.clone()))
        .add_service(
            identity::identity_service_server::IdentityServiceServer::from_arc(fake.clone()),
        )
        .add_service(insight::insight_service_server::InsightServiceServer::from_arc(fake.clone()))
        .add_service(profile::profile_service_server::ProfileServiceServer::from_arc(fake.clone()))
        .add_service(tag::tag_service_server::TagServiceServer::from_arc(fake))
}

/// Rows of the Arrow stream of a request.
pub(super) fn rows(request: &ingest::WriteRequest) -> u64 {
    let reader = StreamReader::try_new(request.rows_ipc.as_ref(), None).expect("a stream");
    reader
        .map(|batch| batch.expect("a batch").num_rows() as u64)
        .sum()
}

/// Takes the documents that loading renders; anything else is one segment.
pub(super) fn declare(fake: &Fake, text: &str) -> Result<Vec<catalog::Change>, Status> {
    let mut changes = Vec::new();
    let mut types = fake.identifiers.lock().expect("not poisoned").clone();
    for document in text.split("---\n") {
        let (kind, name) = scalar(document.lines().next().unwrap_or_default());
        match kind.as_str() {
            "identifier" => {
                types.insert(name.clone());
            }
            "table" => {
                let table = table(document);
                if let Some(missing) = table
                    .identifiers
                    .iter()
                    .find(|i| !types.contains(&i.r#type))
                {
                    let message = format!(
                        "table `{name}` maps column `{}` to identifier type `{}`, which is not \
                         declared: add an `identifier:` document",
                        missing.column, missing.r#type
                    );
                    return Err(refused(ErrorKind::Invalid, &message, None));
                }
                fake.tables.lock().expect("not poisoned").push(table);
            }
            _ => {}
        }
        changes.push(catalog::Change {
            document: kind,
            name,
            change: "added".to_owned(),
        });
    }
    *fake.identifiers.lock().expect("not poisoned") = types;
    Ok(changes)
}

/// A segment that changes, and empties another one.
pub(super) fn plan() -> catalog::PlanResponse {
    let key = catalog::KeyChange {
        key: "expr".to_owned(),
        before: Some("frequency >= 5".to_owned()),
        after: Some("frequency >= 500".to_owned()),
    };
    let change = catalog::PlannedChange {
        document: "segment".to_owned(),
        name: "loyal".to_owned(),
        change: "changed".to_owned(),
        keys: vec![key],
        used_by: vec!["vip".to_owned()],
        readers: vec![catalog::Reader {
            document: "segment".to_owned(),
            name: "vip".to_owned(),
        }],
    };
    let effect = catalog::SegmentEffect {
        name: "loyal".to_owned(),
        before: Some(3_048),
        after: 0,
        entered: 0,
        left: 3_048,
        left_sample: vec![4_294_967_296],
        ..catalog::SegmentEffect::default()
    };
    catalog::PlanResponse {
        notes: None,
        definitions_index: 7,
        changes: vec![change],
        segments: vec![effect],
        metrics: Vec::new(),
        log_index: 42,
        as_of_unix_us: AS_OF,
        population: 23_570,
        people: None,
        warnings: Vec::new(),
        warning_details: Vec::new(),
        deliveries: Vec::new(),
    }
}

fn scalar(line: &str) -> (String, String) {
    let (key, value) = line
        .split_once(": ")
        .unwrap_or((line.trim_end_matches(':'), ""));
    let clean = |text: &str| text.trim().trim_matches('"').to_owned();
    (clean(key), clean(value))
}

fn table(document: &str) -> catalog::Table {
    let schema = declared_tables(document).pop().expect("a table");
    let text = |name: Option<Name>| name.map(|name| name.to_string()).unwrap_or_default();
    let decimal_mark = schema.decimal_mark.map_or("", |mark| mark.name());
    let date_order = schema.date_order.map_or("", |order| order.name());
    let mut table = catalog::Table {
        name: schema.name.to_string(),
        kind: schema.kind.name().to_owned(),
        time: text(schema.time),
        event: text(schema.event),
        version: text(schema.version),
        timezone: schema.timezone.unwrap_or_default(),
        key: schema.key.iter().map(Name::to_string).collect(),
        add_columns: schema.add_columns,
        decimal_mark: decimal_mark.to_owned(),
        date_order: date_order.to_owned(),
        ..catalog::Table::default()
    };
    for (identifier, column) in &schema.identifiers {
        table.identifiers.push(catalog::IdentifierColumn {
            r#type: identifier.to_string(),
            column: column.to_string(),
            ..catalog::IdentifierColumn::default()
        });
    }
    for column in &schema.columns {
        let display_name = schema.display_names.get(&column.name);
        table.columns.push(catalog::Column {
            name: column.name.to_string(),
            r#type: column.column_type.to_string(),
            display_name: display_name.cloned().unwrap_or_default(),
            ..catalog::Column::default()
        });
    }
    table
}

pub(super) fn segment() -> catalog::Segment {
    catalog::Segment {
        name: "loyal".to_owned(),
        expr: "frequency >= 5 AND NOT lapsed".to_owned(),
        display: [("en".to_owned(), "Loyal".to_owned())].into(),
        owner: "growth".to_owned(),
        ..catalog::Segment::default()
    }
}

fn version(number: u64) -> tag::Version {
    tag::Version {
        tag: "recency".to_owned(),
        version: number,
        log_index: 20 + number,
        source_log_index: 20,
        as_of_unix_us: AS_OF,
        rows: 4,
        population: 5,
        min: "1".to_owned(),
        max: "546".to_owned(),
        top: vec![tag::ValueCount {
            value: "7".to_owned(),
            count: 2,
        }],
        duration_ms: 12,
        rolled_back_to: if number == 3 { 1 } else { 0 },
        ..tag::Version::default()
    }
}

fn recency() -> tag::Tag {
    tag::Tag {
        name: "recency".to_owned(),
        kind: "int".to_owned(),
        level: "derived".to_owned(),
        category: "消费/RFM".to_owned(),
        owner: String::new(),
        display: [("zh".to_owned(), "最近消费".to_owned())].into(),
        description: String::new(),
        sql: "SELECT oneid, 1 AS value FROM purchases".to_owned(),
        newest: Some(version(2)),
        sensitivity: "internal".to_owned(),
        live: false,
        live_log_index: None,
        ..tag::Tag::default()
    }
}

type Changes = Pin<Box<dyn Stream<Item = Result<segment::WatchResponse, Status>> + Send>>;

type Members = Pin<Box<dyn Stream<Item = Result<segment::MembersResponse, Status>> + Send>>;

#[tonic::async_trait]
impl segment::segment_service_server::SegmentService for Fake {
    not_scripted!(count_many, segment::CountManyRequest);

    async fn count(
        &self,
        request: Request<segment::CountRequest>,
    ) -> Result<Response<segment::CountResponse>, Status> {
        self.enter("count")?;
        let request = request.into_inner();
        let at = request.at.unwrap_or_default();
        let text = match &request.expression {
            Some(segment::count_request::Expression::Expr(text)) => text.as_str(),
            _ => "",
        };
        if text.contains("nonsense") {
            let message = "unknown tag `nonsense` at 1:1; did you mean `recency`?";
            return Err(refused(ErrorKind::Invalid, message, None));
        }
        let step = |expr: &str, count| segment::WaterfallStep {
            expr: expr.to_owned(),
            count,
        };
        let steps = vec![step("", 23_570), step("frequency >= 5", 3_925)];
        Ok(Response::new(segment::CountResponse {
            count: 3_048,
            population: 23_570,
            log_index: at.at_least.or(at.log_index).unwrap_or(42),
            as_of_unix_us: at.as_of_unix_us.unwrap_or(AS_OF),
            elapsed_us: 412,
            steps: if request.waterfall { steps } else { Vec::new() },
            warnings: Vec::new(),
            warning_details: Vec::new(),
        }))
    }

    async fn members(
        &self,
        request: Request<segment::MembersRequest>,
    ) -> Result<Response<Members>, Status> {
        self.enter("members")?;
        self.member_requests
            .lock()
            .expect("not poisoned")
            .push(request.into_inner());
        let mut scripts = self.members.lock().expect("not poisoned");
        let script = if scripts.is_empty() {
            MemberScript::default()
        } else {
            scripts.remove(0)
        };
        let mut items: Vec<Result<_, Status>> = script.messages.into_iter().map(Ok).collect();
        if script.breaks {
            items.push(Err(refused(
                ErrorKind::Unavailable,
                "a worker has died",
                None,
            )));
        }
        let items = stream::iter(items);
        let items: Members = match script.falls_silent {
            true => Box::pin(items.chain(stream::pending())),
            false => Box::pin(items),
        };
        Ok(Response::new(items))
    }

    not_scripted!(parse, segment::ParseRequest);
    not_scripted!(print, segment::PrintRequest);

    async fn contains(
        &self,
        _: Request<segment::ContainsRequest>,
    ) -> Result<Response<segment::ContainsResponse>, Status> {
        self.enter("contains")?;
        Ok(Response::new(segment::ContainsResponse {
            contains: true,
            oneid: 4_294_967_296,
            log_index: 42,
            as_of_unix_us: AS_OF,
        }))
    }

    async fn contains_many(
        &self,
        request: Request<segment::ContainsManyRequest>,
    ) -> Result<Response<segment::ContainsManyResponse>, Status> {
        self.enter("contains_many")?;
        let request = request.into_inner();
        let saved = ["lapsed", "loyal", "risky"].map(str::to_owned).to_vec();
        let is_saved = request.exprs.is_empty();
        let person = |name: &String| match (name.contains('*'), is_saved) {
            (true, _) => segment::PersonSegments {
                problem: "it is masked".to_owned(),
                ..segment::PersonSegments::default()
            },
            (false, false) => segment::PersonSegments {
                oneid: 4_294_967_296,
                contains: vec![true; request.exprs.len()],
                ..segment::PersonSegments::default()
            },
            (false, true) => segment::PersonSegments {
                oneid: 4_294_967_296,
                contains: vec![false, true, false],
                problems: vec![segment::SegmentProblem {
                    segment: 2,
                    problem: "it cannot be computed".to_owned(),
                    problem_detail: None,
                }],
                ..segment::PersonSegments::default()
            },
        };
        Ok(Response::new(segment::ContainsManyResponse {
            people: request.people.iter().map(person).collect(),
            log_index: 42,
            as_of_unix_us: AS_OF,
            segments: if is_saved { saved } else { Vec::new() },
        }))
    }

    async fn watch(
        &self,
        request: Request<segment::WatchRequest>,
    ) -> Result<Response<Changes>, Status> {
        self.enter("watch")?;
        let mut requests = self.watch_requests.lock().expect("not poisoned");
        requests.push(request.into_inner());
        let mut scripts = self.changes.lock().expect("not poisoned");
        if scripts.is_empty() {
            let message = "there is no segment `loyal`";
            return Err(refused(ErrorKind::NotFound, message, None));
        }
        let messages = scripts.remove(0).into_iter().map(Ok::<_, Status>);
        Ok(Response::new(Box::pin(stream::iter(messages))))
    }

    async fn diff(
        &self,
        _: Request<segment::DiffRequest>,
    ) -> Result<Response<segment::DiffResponse>, Status> {
        self.enter("diff")?;
        Ok(Response::new(segment::DiffResponse {
            before: 7,
            after: 5,
            entered: 2,
            left: 4,
            stayed: 3,
            before_log_index: 40,
            before_as_of_unix_us: AS_OF,
            after_log_index: 42,
            after_as_of_unix_us: AS_OF,
        }))
    }

    async fn explain(
        &self,
        request: Request<segment::ExplainRequest>,
    ) -> Result<Response<segment::ExplainResponse>, Status> {
        self.enter("explain")?;
        let has_person = !request.into_inner().person.is_empty();
        let leaf = segment::LeafTruth {
            expr: "frequency >= 5".to_owned(),
            holds: true,
            values: vec![segment::TagValue {
                tag: "frequency".to_owned(),
                value: "6".to_owned(),
            }],
            subqueries: Vec::new(),
        };
        Ok(Response::new(segment::ExplainResponse {
            normalized: "frequency >= 5".to_owned(),
            contains: has_person,
            oneid: if has_person { 4_294_967_296 } else { 0 },
            leaves: if has_person { vec![leaf] } else { Vec::new() },
            log_index: 42,
            as_of_unix_us: AS_OF,
            tags: vec![segment::TagRead {
                tag: "frequency".to_owned(),
                version: 2,
            }],
        }))
    }
}

#[tonic::async_trait]
impl tag::tag_service_server::TagService for Fake {
    async fn run(&self, _: Request<tag::RunRequest>) -> Result<Response<tag::RunResponse>, Status> {
        self.enter("run")?;
        Ok(Response::new(tag::RunResponse {
            log_index: 22,
            versions: vec![version(2)],
            ..tag::RunResponse::default()
        }))
    }

    async fn list(
        &self,
        _: Request<tag::ListRequest>,
    ) -> Result<Response<tag::ListResponse>, Status> {
        self.enter("list")?;
        let tags = vec![recency()];
        Ok(Response::new(tag::ListResponse { tags }))
    }

    async fn show(
        &self,
        _: Request<tag::ShowRequest>,
    ) -> Result<Response<tag::ShowResponse>, Status> {
        self.enter("show")?;
        Ok(Response::new(tag::ShowResponse {
            tag: Some(recency()),
            versions: vec![version(2), version(1)],
            failures: Vec::new(),
        }))
    }

    async fn list_runs(
        &self,
        _: Request<tag::ListRunsRequest>,
    ) -> Result<Response<tag::ListRunsResponse>, Status> {
        self.enter("list_runs")?;
        let running = tag::TagRun {
            run: 20,
            state: tag::RunState::Running.into(),
            tags: vec!["recency".to_owned()],
            tag_count: 1,
            as_of_unix_us: AS_OF,
            opened_unix_us: AS_OF,
            shards_done: 1,
            shards: 4,
            ..tag::TagRun::default()
        };
        Ok(Response::new(tag::ListRunsResponse {
            runs: vec![running],
        }))
    }

    async fn await_refresh(
        &self,
        _: Request<tag::AwaitRefreshRequest>,
    ) -> Result<Response<tag::AwaitRefreshResponse>, Status> {
        Ok(Response::new(tag::AwaitRefreshResponse::default()))
    }

    async fn cancel_run(
        &self,
        _: Request<tag::CancelRunRequest>,
    ) -> Result<Response<tag::CancelRunResponse>, Status> {
        self.enter("cancel_run")?;
        Ok(Response::new(tag::CancelRunResponse { log_index: 24 }))
    }

    async fn rollback(
        &self,
        _: Request<tag::RollbackRequest>,
    ) -> Result<Response<tag::RollbackResponse>, Status> {
        self.enter("rollback")?;
        Ok(Response::new(tag::RollbackResponse {
            log_index: 23,
            version: Some(version(3)),
        }))
    }

    async fn delete(
        &self,
        request: Request<tag::DeleteRequest>,
    ) -> Result<Response<tag::DeleteResponse>, Status> {
        self.enter("delete_tag")?;
        assert_eq!(request.into_inner().request_id.len(), 32);
        Ok(Response::new(tag::DeleteResponse { log_index: 25 }))
    }
}
