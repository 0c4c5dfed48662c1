//! AuditService.

use tagma_audit::{AuditQuery, AuditRecord, Category, ChainHead};
use tagma_proto::{
    MESSAGE_BYTES_MAX,
    pb::access::v1::{
        self as pb,
        audit_service_server::{AuditService, AuditServiceServer},
    },
};
use tonic::{Request, Response, Status, service::Routes};

use super::convert::{invalid, non_empty, status};
use crate::service::{Context, access::AccountService};

const LIMIT_DEFAULT: u32 = 100;
const LIMIT_MAX: u32 = 1_000;
const EXPECTED_HEADS_MAX: usize = 1_000;

/// Adds AuditService.
pub(super) fn add_services(routes: Routes, context: &Context) -> Routes {
    let audit = AuditServiceServer::new(Audit(AccountService::new(context.clone())));
    routes.add_service(audit.max_encoding_message_size(MESSAGE_BYTES_MAX))
}

struct Audit(AccountService);

#[tagma_macros::async_impl]
impl AuditService for Audit {
    async fn list_audit_records(
        &self,
        request: Request<pb::ListAuditRecordsRequest>,
    ) -> Result<Response<pb::ListAuditRecordsResponse>, Status> {
        let log = self.0.audit().map_err(status)?;
        let query = query(request.into_inner())?;
        let page = log.list(&query).await.map_err(Into::into).map_err(status)?;
        Ok(Response::new(pb::ListAuditRecordsResponse {
            records: page.records.into_iter().map(record).collect(),
            next_page_token: page.next_page_token.unwrap_or_default(),
            skipped_objects: page.skipped_objects,
        }))
    }

    async fn verify_audit_log(
        &self,
        request: Request<pb::VerifyAuditLogRequest>,
    ) -> Result<Response<pb::VerifyAuditLogResponse>, Status> {
        let log = self.0.audit().map_err(status)?;
        let request = request.into_inner();
        if request.expected_heads.len() > EXPECTED_HEADS_MAX {
            return Err(invalid(format!(
                "at most {EXPECTED_HEADS_MAX} heads can be expected"
            )));
        }
        let expected = request.expected_heads.into_iter().map(expected_head);
        let expected = expected.collect::<Result<_, _>>()?;
        let result = log.verify(request.since_unix_us, expected).await;
        let result = result.map_err(Into::into).map_err(status)?;
        let heads = result.heads.into_iter().map(|head| pb::AuditChainHead {
            chain: head.chain,
            sequence: head.sequence,
            hash: head.hash,
        });
        let problems = result.problems.into_iter().map(|problem| pb::AuditProblem {
            object: problem.object,
            description: problem.description,
        });
        Ok(Response::new(pb::VerifyAuditLogResponse {
            heads: heads.collect(),
            records: result.records,
            objects: result.objects,
            problems: problems.collect(),
            problem_count: result.problem_count,
        }))
    }
}

fn query(request: pb::ListAuditRecordsRequest) -> Result<AuditQuery, Status> {
    let category = non_empty(request.category).map(|name| {
        Category::from_name(&name).ok_or_else(|| {
            let known = Category::ALL.map(Category::name).join(", ");
            invalid(format!("unknown category `{name}`: use one of {known}"))
        })
    });
    let limit = match request.limit {
        0 => LIMIT_DEFAULT,
        limit if limit <= LIMIT_MAX => limit,
        _ => return Err(invalid(format!("`limit` must be at most {LIMIT_MAX}"))),
    };
    Ok(AuditQuery {
        actor: non_empty(request.actor),
        action: non_empty(request.action),
        category: category.transpose()?,
        since_us: request.since_unix_us,
        until_us: request.until_unix_us,
        limit: limit as usize,
        page_token: non_empty(request.page_token),
    })
}

/// Validates the head of an audit log chain that a client expects. The chain's name becomes part of
/// an object key, so its characters are restricted.
fn expected_head(head: pb::AuditChainHead) -> Result<ChainHead, Status> {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
    let is_chain = (1..=64).contains(&head.chain.len()) && head.chain.bytes().all(is_plain);
    let is_hash = head.hash.len() == 64 && head.hash.bytes().all(|byte| byte.is_ascii_hexdigit());
    if !is_chain || !is_hash {
        return Err(invalid(
            "an expected head needs a chain name and a hash of 64 hexadecimal digits, as an \
             earlier verification returned them",
        ));
    }
    Ok(ChainHead {
        chain: head.chain,
        sequence: head.sequence,
        hash: head.hash.to_ascii_lowercase(),
    })
}

fn record(record: AuditRecord) -> pb::AuditRecord {
    let event = record.event;
    pb::AuditRecord {
        chain: record.chain,
        sequence: record.sequence,
        time_unix_us: record.time_us,
        actor: event.actor,
        token_id: event.token_id.unwrap_or_default(),
        address: event.address.unwrap_or_default(),
        request_id: event.request_id,
        action: event.action,
        category: event.category.name().to_owned(),
        outcome: event.outcome,
        details: event.details.into_iter().collect(),
    }
}
