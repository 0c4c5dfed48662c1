//! The tower layer that admits or rejects each request, and writes its audit record.

use std::{
    convert::Infallible,
    sync::Arc,
    task::{self, Poll},
    time::{Duration, Instant},
};

use bytes::Bytes;
use futures::{FutureExt, future::BoxFuture};
use http::{HeaderMap, HeaderValue, Request, Response, header::AUTHORIZATION, request::Parts};
use tagma_audit::Category;
use tagma_auth::McpRequest;
use tagma_core::{ErrorKind, ErrorReason, message};
use tagma_proto::{
    channel::HIDE_IDENTIFIERS,
    from_status,
    rpc::{Audit, Requirement, Rule},
};
use tagma_tag_health::TagHealthState;
use tonic::{Code, Status, body::Body, service::Routes};
use tower::{Service, ServiceExt, layer::layer_fn};

use super::{
    super::{
        convert::status,
        forward::FORWARDED,
        relay::{RELAYED, RELAYED_MCP},
    },
    audit_volume::RejectionLimit,
    body::{GuardedBody, SlowQueryTimer},
    client_address::client_address,
    sign_ins::SignIns,
    upload_job::{is_marked, verify_mark, with_job_rights},
    write_body::{WriteAdmission, WriteBody},
};
use crate::{
    backup::replay::{is_replay_pending, wait_for_replay},
    error::{Error, Result},
    service::{AuditTrail, Caller, Context, Identity, authn::Access},
};

const REQUEST_ID: &str = "x-request-id";

/// The one public RPC that workers call. They have a node certificate and no token.
const CALLED_BY_WORKERS: &str = "CatalogService/ListTables";

/// The one RPC that works without a leader, because operators need it most then.
const WORKS_WITHOUT_LEADER: &str = "ClusterService/Status";

/// How long a request waits for a restored cluster to replay its erasure log.
const REPLAY_TIMEOUT: Duration = Duration::from_secs(10);

/// How often the credentials of an open stream are checked again.
const RECHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Who can reach a set of routes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::grpc) enum Port {
    /// Any client.
    Public,
    /// Only nodes of the cluster, if authentication is on.
    Internal,
}

struct Guard {
    context: Context,
    port: Port,
    slow_query: Option<Duration>,
    rejections: RejectionLimit,
    sign_ins: SignIns,
}

#[derive(Clone)]
struct Guarded<S> {
    guard: Arc<Guard>,
    inner: S,
}

/// Wraps `routes` in the guard, which authenticates, authorizes and audits each request.
pub(in crate::grpc) fn guarded(
    routes: Routes,
    context: &Context,
    port: Port,
    slow_query: Option<Duration>,
) -> Routes {
    let guard = Arc::new(Guard {
        context: context.clone(),
        port,
        slow_query,
        rejections: RejectionLimit::default(),
        sign_ins: SignIns::new(context),
    });
    let layer = layer_fn(move |inner| Guarded {
        guard: Arc::clone(&guard),
        inner,
    });
    Routes::from(routes.into_axum_router().layer(layer))
}

impl<S, B, R> Service<Request<B>> for Guarded<S>
where
    S: Service<Request<Body>, Response = Response<R>, Error = Infallible> + Clone + Send + 'static,
    S::Future: Send,
    B: http_body::Body<Data = Bytes> + Send + 'static,
    B::Error: Into<tower::BoxError>,
    R: http_body::Body<Data = Bytes> + Send + 'static,
    R::Error: Into<tower::BoxError>,
{
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response<Body>, Infallible>>;

    fn poll_ready(&mut self, _: &mut task::Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<B>) -> Self::Future {
        let (guard, inner) = (Arc::clone(&self.guard), self.inner.clone());
        let (mut parts, body) = request.into_parts();
        Box::pin(async move {
            let rule = Rule::of(parts.uri.path());
            let caller = match guard.admit(rule, &mut parts).await {
                Ok(caller) => caller,
                Err(error) => return Ok(status(error).into_http()),
            };
            if let Err(error) = guard.await_start(rule).await {
                return Ok(status(error).into_http());
            }
            let timer = guard.slow_query.zip(rule).map(|(threshold, rule)| {
                let request_id = request_id(&parts.headers);
                SlowQueryTimer::start(threshold, rule.action(), request_id, Arc::clone(&caller))
            });
            let authorization = parts.headers.get(AUTHORIZATION).cloned();
            parts.extensions.insert(Arc::clone(&caller));
            let is_job = is_marked(&parts);
            let revoked = || {
                let (guard, header) = (Arc::clone(&guard), authorization.clone());
                let is_known = caller.principal().is_some();
                is_known.then(|| guard.revoked(Arc::clone(&caller), header, is_job).boxed())
            };
            let mut body = GuardedBody::request(Body::new(body), revoked());
            if rule.is_some_and(|rule| rule.action() == "IngestService/Write") {
                let admission = WriteAdmission::default();
                parts.extensions.insert(Arc::clone(&admission));
                body = Body::new(WriteBody {
                    inner: body,
                    memory: guard.context.gates.write_memory.clone(),
                    caller: Arc::clone(&caller),
                    admission,
                    prefix: Vec::new(),
                });
            }
            let Ok(response) = inner.oneshot(Request::from_parts(parts, body)).await;
            let response = response.map(Body::new);
            if let Some(tags) = caller.take_tags() {
                let health = guard.context.state::<TagHealthState>();
                health.usage.add_request(&tags);
            }
            if let Err(error) = guard.record(&caller, failure(response.headers())).await {
                return Ok(status(error).into_http());
            }
            let timer = timer.filter(SlowQueryTimer::has_query);
            Ok(response.map(|body| GuardedBody::response(body, revoked(), timer)))
        })
    }
}

/// The audit log category of an RPC; `None` if only its denials are recorded.
fn category(audit: Audit) -> Option<Category> {
    match audit {
        Audit::Unspecified | Audit::Denials => None,
        Audit::View => Some(Category::View),
        Audit::Reveal => Some(Category::Reveal),
        Audit::Export => Some(Category::Export),
        Audit::Change => Some(Category::Change),
        Audit::Login => Some(Category::Login),
    }
}

impl Guard {
    /// Authenticates a request, and returns its caller if they may make it. A rejection is recorded
    /// in the audit log.
    async fn admit(&self, rule: Option<Rule>, request: &mut Parts) -> Result<Arc<Caller>> {
        let hides = request.headers.contains_key(HIDE_IDENTIFIERS);
        let Some(access) = &self.context.access else {
            return Ok(Arc::new(Caller::default().hiding_identifiers(hides)));
        };
        // A relayed request comes from a node, but all of its headers are a client's.
        let relayed = request.headers.remove(RELAYED);
        let relayed = relayed.filter(|_| self.port == Port::Internal);
        let is_internal = self.port == Port::Internal && relayed.is_none();
        let Some(rule) = rule.filter(|rule| rule.requirement != Requirement::Nodes) else {
            let message = "this port does not serve the requested method";
            return Err(Error::new(ErrorKind::Incompatible, message));
        };
        let is_forwarded = is_internal && request.headers.contains_key(FORWARDED);
        verify_mark(request, rule.action(), is_forwarded);
        let authorization = request.headers.get(AUTHORIZATION).cloned();
        let is_worker = rule.action() == CALLED_BY_WORKERS && authorization.is_none();
        if is_internal && is_worker {
            return Ok(Arc::default());
        }
        // The node that forwards a request has already checked that a token issued for MCP is used
        // only there.
        let accepts_mcp_token = is_forwarded
            || request.extensions.get::<McpRequest>().is_some()
            || (relayed.is_some() && request.headers.contains_key(RELAYED_MCP));
        let address = client_address(request, is_forwarded, relayed, &access.trusted_proxies);
        let trail = (!is_forwarded).then(|| AuditTrail {
            access: Arc::clone(access),
            action: rule.action(),
            request_id: request_id(&request.headers),
            category: category(rule.audit),
        });
        let Requirement::Needs(permissions) = rule.requirement else {
            return Ok(Arc::new(Caller::new(Identity::Anonymous, address, trail)));
        };
        let text = authorization.as_ref().and_then(|value| value.to_str().ok());
        let identified =
            if !accepts_mcp_token && let Err(error) = access.authenticator.reject_mcp_token(text) {
                Err(error)
            } else if rule.action() == WORKS_WITHOUT_LEADER {
                self.identify(access, authorization.as_ref()).await
            } else {
                self.context.has_current_accounts().await?;
                let header = authorization.as_ref();
                self.sign_ins.identify(access, header, is_forwarded).await
            };
        let (identity, mut verdict) = match identified {
            Ok(identity) => (with_job_rights(identity, is_marked(request)), Ok(())),
            Err(error) if error.reason() == Some(ErrorReason::CredentialsMissing) => {
                return Err(error);
            }
            Err(error) => (Identity::Anonymous, Err(error)),
        };
        let caller = Caller::new(identity, address, trail).hiding_identifiers(hides);
        verdict =
            verdict.and_then(|()| permissions.iter().try_for_each(|one| caller.require(*one)));
        let Err(error) = verdict else {
            return Ok(Arc::new(caller));
        };
        if let Some(reason) = error.reason() {
            caller.note("reason", reason.name());
        }
        if matches!(
            error.kind(),
            ErrorKind::Unauthenticated | ErrorKind::PermissionDenied
        ) {
            self.record(&caller, Some(error.kind())).await?;
        }
        Err(error)
    }

    /// Holds a request back until the cluster has the feature level that it needs to serve, and a
    /// restored cluster has repeated the erasures that followed its backup. Calls that manage the
    /// cluster, and those of workers, pass, because both may need them. The replay may need a
    /// repair too.
    async fn await_start(&self, rule: Option<Rule>) -> Result<()> {
        let action = rule.map_or("", |rule| rule.action());
        if action.starts_with("ClusterService/") || action == CALLED_BY_WORKERS {
            return Ok(());
        }
        // An operator must log in to remove the node that holds the level back.
        if !["AuthService/Login", "AuthService/WhoAmI"].contains(&action) {
            self.context.await_serving_level().await?;
        }
        if action.starts_with("IntegrityService/") || !is_replay_pending(&self.context.catalog()) {
            return Ok(());
        }
        if let Some(conflict) = crate::service::mixed_people::replay_conflict(&self.context) {
            return Err(conflict);
        }
        let replayed = wait_for_replay(&self.context.raft);
        let _timed_out = tokio::time::timeout(REPLAY_TIMEOUT, replayed).await;
        if !is_replay_pending(&self.context.catalog()) {
            return Ok(());
        }
        let message = message!(
            "replaying_erasures",
            "this restored cluster is still repeating the erasures that followed its backup: try \
             again; if it does not finish, see `tagma cluster status` and the leader's log"
        );
        Err(Error::new(ErrorKind::Unavailable, message))
    }

    /// Records a request's outcome, unless too many unauthenticated requests have failed lately.
    async fn record(&self, caller: &Caller, failure: Option<ErrorKind>) -> Result<()> {
        if failure.is_some() && self.context.access.is_some() && caller.principal().is_none() {
            match self.rejections.admit(Instant::now()) {
                None => return Ok(()),
                Some(0) => {}
                Some(omitted) => caller.note("omitted_records", omitted),
            }
        }
        caller.record_outcome(failure).await
    }

    async fn identify(&self, access: &Access, header: Option<&HeaderValue>) -> Result<Identity> {
        let header = header.map(|value| value.to_str().unwrap_or("invalid"));
        let catalog = self.context.catalog();
        let principal = access.authenticator.authenticate(&catalog, header).await?;
        Ok(Identity::Known(principal))
    }

    /// Completes when the credentials of an open call no longer allow what they did.
    async fn revoked(
        self: Arc<Self>,
        caller: Arc<Caller>,
        header: Option<HeaderValue>,
        is_job: bool,
    ) -> Status {
        loop {
            tokio::time::sleep(RECHECK_INTERVAL).await;
            if let Err(error) = self.recheck(&caller, header.as_ref(), is_job).await {
                return status(error);
            }
        }
    }

    async fn recheck(
        &self,
        caller: &Caller,
        header: Option<&HeaderValue>,
        is_job: bool,
    ) -> Result<()> {
        let Some(access) = &self.context.access else {
            return Ok(());
        };
        self.context.in_touch()?;
        match with_job_rights(self.identify(access, header).await?, is_job) {
            Identity::Known(now) if Some(&now) == caller.principal() => Ok(()),
            _ => {
                let message = "your permissions changed during the call: call again";
                Err(Error::new(ErrorKind::Unavailable, message))
            }
        }
    }
}

fn request_id(headers: &HeaderMap) -> String {
    let id = headers.get(REQUEST_ID).and_then(|id| id.to_str().ok());
    id.unwrap_or_default().to_owned()
}

/// The kind of error of a call that failed before its first response message.
fn failure(headers: &HeaderMap) -> Option<ErrorKind> {
    let status = Status::from_header_map(headers).filter(|status| status.code() != Code::Ok)?;
    Some(from_status(&status).kind)
}
