//! SegmentService.

use std::time::Instant;

use futures::{StreamExt, TryStreamExt};
use tagma_core::{
    AsOf, ErrorKind, LogIndex, OneId,
    access::Permission,
    segment::{ExpressionInput, ParseError, parse, print},
};
use tagma_proto::{
    channel::GrpcChannel,
    convert::segment::expr_to_wire,
    pb::segment::v1::{
        self as pb, ContainsManyRequest, ContainsManyResponse, ContainsRequest, ContainsResponse,
        CountRequest, CountResponse, DiffRequest, DiffResponse, ExplainRequest, ExplainResponse,
        LeafTruth, MembersRequest, MembersResponse, ParseRequest, ParseResponse, PersonSegments,
        PrintRequest, PrintResponse, SegmentProblem, SubqueryValue, SyntaxError, TagRead, TagValue,
        WatchRequest, WatchResponse, WaterfallStep, parse_response,
        segment_service_client::SegmentServiceClient, segment_service_server::SegmentService,
    },
    rpc::ResponseStream,
};
use tonic::{Request, Response, Status};

use super::{
    convert::{invalid, read_request, status, warning_details, warning_texts},
    expression::{tree_from, written},
    forward::{forwarded, relayed},
    guard::caller,
    rpc_table::{Handlers, rpc_table},
    text_rows::{text_columns, text_pages},
};
use crate::{
    error::Error,
    service::{
        self, COUNTED_SEGMENTS_MAX, Context, MembersQuery, Moment, Moved, SegmentAt,
        launch::{ExportUse, enforce_audience_check},
        person::Membership,
    },
};

/// Maximum people in one message of a segment watch.
const PEOPLE_PER_MESSAGE: usize = 100_000;
/// The most people in a page of members that counts as display. A longer page counts as an export,
/// even if it is requested for display.
const DISPLAYED_PEOPLE_MAX: u64 = 100;

/// Whether the caller's pages can count as display rather than export. An API token has no screen,
/// so its pages are an export unless it may list everyone anyway.
fn may_display(context: &Context) -> bool {
    let catalog = context.catalog();
    let principal = context.caller.principal();
    let token = principal.and_then(|one| catalog.accounts.tokens.get(one.token_id.as_ref()?));
    token.is_none_or(|one| one.is_session()) || context.caller.allows(Permission::SendService)
}

/// Forwards a `Members` call to the leader. This node writes the audit record, so it notes the
/// details.
async fn members_from_leader(
    leader: GrpcChannel,
    request: Request<MembersRequest>,
) -> Result<Response<ResponseStream<MembersResponse>>, Status> {
    let caller = caller(&request)?;
    let asked = request.get_ref();
    let limit = if asked.limit > 0 {
        asked.limit
    } else {
        u64::MAX
    };
    for (key, names) in [
        ("tags", &asked.with),
        ("identifier_types", &asked.identifiers),
    ] {
        if !names.is_empty() {
            caller.note(key, names.join(","));
        }
    }
    let mut client = SegmentServiceClient::new(leader).max_decoding_message_size(usize::MAX);
    let response = client.members(forwarded(request)).await.map_err(relayed)?;
    let mut rest = response.into_inner().map_err(relayed);
    let head = rest.try_next().await?.unwrap_or_default();
    caller.note("people", head.remaining.min(limit));
    let first = futures::stream::iter([Ok(head)]);
    Ok(Response::new(first.chain(rest).boxed()))
}

rpc_table! { SegmentService for service::SegmentService;
    local count(CountRequest) => count;
    local count_many(pb::CountManyRequest) => count_many;
    custom members(MembersRequest) -> ResponseStream<MembersResponse> => members;
    local contains(ContainsRequest) => contains;
    local contains_many(ContainsManyRequest) => contains_many;
    local diff(DiffRequest) => diff;
    custom watch(WatchRequest) -> ResponseStream<WatchResponse> => watch;
    local explain(ExplainRequest) => explain;
    local parse(ParseRequest) => parse_expr;
    local print(PrintRequest) => print_expr;
}

async fn count(
    service: &service::SegmentService,
    request: CountRequest,
) -> Result<CountResponse, Status> {
    let started = Instant::now();
    let read = read_request(request.at);
    let counted = service
        .count(written(request.expression)?, &read, request.waterfall)
        .await
        .map_err(status)?;
    let steps = counted.steps.into_iter().map(|step| WaterfallStep {
        expr: step.expr.unwrap_or_default(),
        count: step.count,
    });
    Ok(CountResponse {
        count: counted.count,
        population: counted.population,
        log_index: counted.index.0,
        as_of_unix_us: counted.as_of.0,
        elapsed_us: u64::try_from(started.elapsed().as_micros()).unwrap_or(u64::MAX),
        steps: steps.collect(),
        warnings: warning_texts(&counted.warnings),
        warning_details: warning_details(&counted.warnings),
    })
}

async fn count_many(
    service: &service::SegmentService,
    request: pb::CountManyRequest,
) -> Result<pb::CountManyResponse, Status> {
    let started = Instant::now();
    let count = request.segments.len();
    if count > COUNTED_SEGMENTS_MAX {
        let message = format!("too many segments: {count}, the limit is {COUNTED_SEGMENTS_MAX}");
        return Err(invalid(message));
    }
    let mut segments = Vec::new();
    let mut malformed = Vec::new();
    for (position, segment) in request.segments.into_iter().enumerate() {
        match written(segment.expression) {
            Ok(segment) => segments.push(segment),
            Err(error) => malformed.push((position, uncounted(&error))),
        }
    }
    let read = read_request(request.at);
    let counts = service.count_many(segments, &read).await.map_err(status)?;
    let results = counts.results.into_iter().map(|result| match result {
        Ok(counted) => pb::SegmentCount {
            count: Some(counted.count),
            warnings: warning_texts(&counted.warnings),
            warning_details: warning_details(&counted.warnings),
            ..pb::SegmentCount::default()
        },
        Err(error) => uncounted(&status(error)),
    });
    let mut results: Vec<pb::SegmentCount> = results.collect();
    for (position, result) in malformed {
        results.insert(position, result);
    }
    Ok(pb::CountManyResponse {
        results,
        population: counts.population,
        log_index: counts.index.0,
        as_of_unix_us: counts.as_of.0,
        elapsed_us: u64::try_from(started.elapsed().as_micros()).unwrap_or(u64::MAX),
    })
}

async fn members(
    handlers: &Handlers<service::SegmentService>,
    request: Request<MembersRequest>,
) -> Result<Response<ResponseStream<MembersResponse>>, Status> {
    let service = handlers.service.of(&request)?;
    let context = &service.context;
    let asked = request.get_ref();
    let usage = ExportUse::requested(context, &asked.purpose, asked.third_party, asked.internal);
    let mut usage = usage.map_err(status)?;
    if !asked.for_display || asked.limit > DISPLAYED_PEOPLE_MAX || !may_display(context) {
        let columns = usage.with_columns(context, &asked.with, &asked.identifiers);
        usage = columns.await.map_err(status)?;
    } else if asked.limit == 0 {
        return Err(invalid("`for_display` needs a `limit`"));
    }
    if usage.needs_leader()
        && let Some(leader) = handlers.forwarder.target(&request)?
    {
        return members_from_leader(leader, request).await;
    }
    let request = request.into_inner();
    let after = match request.after_oneid {
        0 => None,
        raw => Some(OneId::try_from(raw).map_err(invalid)?),
    };
    let expr = written(request.expression)?;
    let audience = expr.clone().read().map_err(status)?;
    let mut read = read_request(request.at);
    let omitted = usage.omitted(context, &audience, &mut read).await;
    let query = MembersQuery {
        omitted: omitted.map_err(status)?,
        expr,
        read,
        with: request.with,
        identifiers: request.identifiers,
        after,
        limit: (request.limit > 0).then_some(request.limit),
        packed: request.packed && !request.as_text,
        earlier: request.earlier.map(earlier).transpose()?,
    };
    let mut warnings = Vec::new();
    // A page is not an export, and an export that resumes was checked when it began.
    if query.limit.is_none() && query.after.is_none() {
        let wanted = request.with_warnings;
        let checked = enforce_audience_check(context, &query.expr, wanted).await;
        warnings = checked.map_err(status)?;
    }
    let found = service.members(query).await.map_err(status)?;
    let head = MembersResponse {
        log_index: found.index.0,
        as_of_unix_us: found.as_of.0,
        count: found.count,
        remaining: found.remaining,
        omitted: found.omitted,
        ..MembersResponse::default()
    };
    let (warnings, warning_details) = tagma_proto::messages_to_wire(&warnings);
    let first = futures::stream::iter([Ok(MembersResponse {
        warnings,
        warning_details,
        ..head.clone()
    })]);
    let as_text = request.as_text;
    let parts = found.parts.flat_map(move |part| {
        let messages = match part.and_then(|part| member_messages(&head, part, as_text)) {
            Ok(messages) => messages.into_iter().map(Ok).collect(),
            Err(error) => vec![Err(status(error))],
        };
        futures::stream::iter(messages)
    });
    Ok(Response::new(first.chain(parts).boxed()))
}

async fn contains(
    service: &service::SegmentService,
    request: ContainsRequest,
) -> Result<ContainsResponse, Status> {
    let read = read_request(request.at);
    let (contains, oneid, index, as_of) = service
        .contains(written(request.expression)?, &request.person, &read)
        .await
        .map_err(status)?;
    Ok(ContainsResponse {
        contains,
        oneid: oneid.get(),
        log_index: index.0,
        as_of_unix_us: as_of.0,
    })
}

async fn contains_many(
    service: &service::SegmentService,
    request: ContainsManyRequest,
) -> Result<ContainsManyResponse, Status> {
    let read = read_request(request.at);
    let exprs = request
        .exprs
        .into_iter()
        .map(ExpressionInput::Text)
        .collect();
    let found = service.memberships(exprs, &request.people, &read).await;
    let found = found.map_err(status)?;
    Ok(ContainsManyResponse {
        people: found.people.into_iter().map(person_segments).collect(),
        log_index: found.index.0,
        as_of_unix_us: found.as_of.0,
        segments: found.segments.iter().map(ToString::to_string).collect(),
    })
}

async fn diff(
    service: &service::SegmentService,
    request: DiffRequest,
) -> Result<DiffResponse, Status> {
    let before = segment_at(request.before)?;
    let after = segment_at(request.after)?;
    let found = service.diff(before, after).await.map_err(status)?;
    let sizes = found.sizes;
    Ok(DiffResponse {
        before: sizes.before,
        after: sizes.after,
        entered: sizes.entered(),
        left: sizes.left(),
        stayed: sizes.stayed,
        before_log_index: found.before.0.0,
        before_as_of_unix_us: found.before.1.0,
        after_log_index: found.after.0.0,
        after_as_of_unix_us: found.after.1.0,
    })
}

async fn watch(
    handlers: &Handlers<service::SegmentService>,
    request: Request<WatchRequest>,
) -> Result<Response<ResponseStream<WatchResponse>>, Status> {
    let service = handlers.service.of(&request)?;
    let request = request.into_inner();
    let since = request.since.map(|since| Moment {
        index: LogIndex(since.log_index),
        as_of: AsOf(since.as_of_unix_us),
    });
    let moments = service.watch(&request.segment, since).await;
    let messages = moments.map_err(status)?.flat_map(|moved| {
        let messages = match moved {
            Ok(moved) => moved_to_wire(&moved).into_iter().map(Ok).collect(),
            Err(error) => vec![Err(status(error))],
        };
        futures::stream::iter(messages)
    });
    Ok(Response::new(messages.boxed()))
}

async fn explain(
    service: &service::SegmentService,
    request: ExplainRequest,
) -> Result<ExplainResponse, Status> {
    let read = read_request(request.at);
    let person = (!request.person.is_empty()).then_some(request.person.as_str());
    let explained = service
        .explain(written(request.expression)?, person, &read)
        .await
        .map_err(status)?;
    let leaves = explained.leaves.into_iter().map(|leaf| LeafTruth {
        expr: leaf.expr,
        holds: leaf.holds,
        values: leaf
            .values
            .into_iter()
            .map(|(tag, value)| TagValue { tag, value })
            .collect(),
        subqueries: leaf
            .subqueries
            .into_iter()
            .map(|(subquery, value)| SubqueryValue { subquery, value })
            .collect(),
    });
    let tags = explained
        .tags
        .into_iter()
        .map(|(tag, version)| TagRead { tag, version });
    Ok(ExplainResponse {
        normalized: explained.normalized,
        contains: explained.person.is_some_and(|(_, contains)| contains),
        oneid: explained.person.map_or(0, |(oneid, _)| oneid.get()),
        leaves: leaves.collect(),
        log_index: explained.index.0,
        as_of_unix_us: explained.as_of.0,
        tags: tags.collect(),
    })
}

async fn parse_expr(
    _: &service::SegmentService,
    request: ParseRequest,
) -> Result<ParseResponse, Status> {
    let (outcome, normalized) = match parse(&request.expr) {
        Ok(expr) => {
            let tree = parse_response::Outcome::Tree(expr_to_wire(&expr));
            (tree, print(&expr))
        }
        Err(error) => {
            let error = parse_response::Outcome::Error(syntax_error(&error));
            (error, String::new())
        }
    };
    Ok(ParseResponse {
        outcome: Some(outcome),
        normalized,
    })
}

async fn print_expr(
    _: &service::SegmentService,
    request: PrintRequest,
) -> Result<PrintResponse, Status> {
    let tree = request.tree;
    let tree = tree.ok_or_else(|| invalid("the expression is missing: set `tree`"))?;
    let expr = ExpressionInput::Tree(tree_from(tree)?)
        .read()
        .map_err(status)?;
    let expr = print(&expr);
    Ok(PrintResponse { expr })
}

/// The result of a segment for which `Count` would fail with this status.
fn uncounted(error: &Status) -> pb::SegmentCount {
    pb::SegmentCount {
        problem: error.message().to_owned(),
        problem_detail: tagma_proto::detail_of(error),
        ..pb::SegmentCount::default()
    }
}

/// The messages for one Arrow batch of members.
fn member_messages(
    head: &MembersResponse,
    members_ipc: bytes::Bytes,
    as_text: bool,
) -> Result<Vec<MembersResponse>, Error> {
    if !as_text {
        let head = head.clone();
        return Ok(vec![MembersResponse {
            members_ipc,
            ..head
        }]);
    }
    let internal = |error: arrow::error::ArrowError| Error::wrap(ErrorKind::Internal, &error);
    let batch = service::from_ipc(members_ipc).map_err(internal)?;
    let pages = text_pages(&batch).map_err(internal)?.into_iter();
    let messages = pages.map(|rows| MembersResponse {
        columns: text_columns(batch.schema_ref()),
        rows,
        ..head.clone()
    });
    Ok(messages.collect())
}

fn person_segments(found: Membership) -> PersonSegments {
    match found {
        Membership::Of(oneid, answers) => {
            let mut problems = Vec::new();
            let contains = (0..).zip(answers).map(|(segment, answer)| {
                answer.unwrap_or_else(|problem| {
                    problems.push(SegmentProblem {
                        segment,
                        problem_detail: tagma_proto::message_detail(&problem),
                        problem: problem.text,
                    });
                    false
                })
            });
            PersonSegments {
                oneid: oneid.get(),
                contains: contains.collect(),
                problem: String::new(),
                problems,
            }
        }
        Membership::Nobody => PersonSegments::default(),
        Membership::NoName(problem) => PersonSegments {
            problem,
            ..PersonSegments::default()
        },
    }
}

/// Splits the changes at one moment into messages of limited size. The last one has `complete` set.
fn moved_to_wire(moved: &Moved) -> Vec<WatchResponse> {
    let moment = Some(pb::Moment {
        log_index: moved.moment.index.0,
        as_of_unix_us: moved.moment.as_of.0,
    });
    let raw = |people: &[OneId]| people.iter().map(|person| person.get()).collect();
    let message = |entered: &[OneId], left: &[OneId]| WatchResponse {
        moment,
        entered: raw(entered),
        left: raw(left),
        complete: false,
    };
    let entered = moved.entered.chunks(PEOPLE_PER_MESSAGE);
    let left = moved.left.chunks(PEOPLE_PER_MESSAGE);
    let mut messages: Vec<WatchResponse> = entered
        .map(|people| message(people, &[]))
        .chain(left.map(|people| message(&[], people)))
        .collect();
    messages.push(WatchResponse {
        complete: true,
        ..message(&[], &[])
    });
    messages
}

fn segment_at(segment: Option<pb::SegmentAt>) -> Result<SegmentAt, Status> {
    let segment =
        segment.ok_or_else(|| invalid("a required segment is missing from the request"))?;
    Ok(SegmentAt {
        expr: written(segment.expression)?,
        read: read_request(segment.at),
    })
}

fn earlier(earlier: pb::Earlier) -> Result<(SegmentAt, bool), Status> {
    Ok((segment_at(earlier.segment)?, earlier.excluded))
}

fn syntax_error(error: &ParseError) -> SyntaxError {
    SyntaxError {
        message: error.to_string(),
        problem: error.problem.clone(),
        hint: error.hint.clone().unwrap_or_default(),
        line: error.position.line,
        column: error.position.column,
        offset_bytes: u32::try_from(error.position.offset).unwrap_or(u32::MAX),
        near: error.near.clone(),
    }
}
