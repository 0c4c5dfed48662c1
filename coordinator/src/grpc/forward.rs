//! Forwards the requests that only the leader can serve, so that clients may call any node.

use std::{collections::HashMap, error::Error as _, sync::Arc, time::Duration};

use futures::TryFutureExt;
use parking_lot::Mutex;
use tagma_core::{ErrorKind, Term};
use tagma_proto::{
    MESSAGE_BYTES_MAX,
    channel::{GrpcChannel, is_for_cluster, was_refused, within_cluster},
    rpc::{AnyMessage, Call, Client, Method, Reply, Retry, UnaryRequest, downcast, erase},
};
use tokio::time::{Instant, timeout};
use tonic::{Code, Request, Response, Status, metadata::MetadataMap};

use super::{
    convert::{error, invalid, status},
    guard::{note_subject, only_restricts},
};
use crate::{
    error::Error,
    service::{Caller, Context, Leader, LeaderService},
};

/// Metadata key that marks a forwarded request, which is never forwarded again.
pub(super) const FORWARDED: &str = "tagma-forwarded";

/// How long a request waits for a leader. It is longer than an election takes.
const LEADER_TIMEOUT: Duration = Duration::from_secs(5);

/// How long writing the audit record may delay a request that only takes consent or access away.
const RESTRICTION_DELAY_MAX: Duration = Duration::from_millis(500);

/// Longest time between two attempts to find the leader.
const LEADER_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The deadline for finding a leader, with the term in which the request was last rejected and
/// whether that term had a leader. The deadline restarts when either changes: a request may have
/// waited long at a leader that was about to stop, and a voter learns of a term before its leader.
#[derive(Default)]
struct Search(Option<((Term, bool), Instant)>);

/// The handler that serves one RPC on this node. Its types are erased, so that all RPCs share the
/// forwarding code.
struct Handler<'a>(Box<dyn Fn(AnyMessage) -> Reply<'a, AnyMessage> + Send + Sync + 'a>);

impl<'a> Handler<'a> {
    fn new<Q, H>(here: impl Fn(Q) -> H + Send + Sync + 'a) -> Self
    where
        Q: UnaryRequest,
        H: Future<Output = Result<Q::Response, Status>> + Send + 'a,
    {
        Self(Box::new(move |request| {
            let response = here(downcast(request));
            Box::pin(response.map_ok(|response| Response::new(erase(response))))
        }))
    }
}

/// Forwards requests to the leader or another coordinator, and caches the channels to them.
pub(super) struct Forwarder {
    leader: LeaderService,
    channels: Mutex<HashMap<String, GrpcChannel>>,
}

impl Forwarder {
    pub(super) fn new(context: &Context) -> Self {
        Self::following(LeaderService::new(context.raft.clone()))
    }

    fn following(leader: LeaderService) -> Self {
        Self {
            leader,
            channels: Mutex::default(),
        }
    }

    /// The channel to forward a request on; `None` if this node is the leader.
    ///
    /// # Errors
    /// NotLeader if no leader is known or the request was already forwarded; Invalid if it comes
    /// from a node of another cluster.
    pub(super) fn target<T>(&self, request: &Request<T>) -> Result<Option<GrpcChannel>, Status> {
        self.check_cluster(request.metadata())?;
        match self.leader.leader().map_err(status)? {
            Leader::Here => Ok(None),
            Leader::At(address) if request.metadata().get(FORWARDED).is_none() => {
                self.channel(&address).map(Some)
            }
            Leader::At(address) => Err(status(Error::not_leader(Some(address)))),
            Leader::Unknown => Err(status(Error::not_leader(None))),
        }
    }

    /// Where to forward a request that belongs to the coordinator `node`; `None`: handle it here.
    ///
    /// # Errors
    /// Invalid if it comes from a node of another cluster.
    pub(super) fn node<T>(
        &self,
        request: &Request<T>,
        node: u64,
    ) -> Result<Option<GrpcChannel>, Status> {
        self.check_cluster(request.metadata())?;
        let address = self.leader.address_of_other(node);
        let address = address.filter(|_| request.metadata().get(FORWARDED).is_none());
        address.map(|address| self.channel(&address)).transpose()
    }

    /// Serves a request on the leader: with `here` if that is this node, else by forwarding it.
    /// A node that has lost its leadership has done nothing, so the request is retried on the next
    /// leader. So is a call that is safe to repeat, if the loss of the leader interrupts it. The
    /// call's audit record is written first.
    ///
    /// # Errors
    /// Those of the leader; NotLeader if there is none for a long time.
    pub(super) fn led<'a, Q, H>(
        &'a self,
        request: Request<Q>,
        here: impl Fn(Q) -> H + Send + Sync + 'a,
    ) -> Call<'a, Q::Response>
    where
        Q: UnaryRequest,
        H: Future<Output = Result<Q::Response, Status>> + Send + 'a,
    {
        Call::new(self.audited(Q::method(), request.map(erase), Handler::new(here)))
    }

    /// As [`Forwarder::led`], for a request whose handler writes the audit record.
    pub(super) fn on_leader<'a, Q, H>(
        &'a self,
        request: Request<Q>,
        here: impl Fn(Q) -> H + Send + Sync + 'a,
    ) -> Call<'a, Q::Response>
    where
        Q: UnaryRequest,
        H: Future<Output = Result<Q::Response, Status>> + Send + 'a,
    {
        let call = self.find_leader_and_call(Q::method(), request.map(erase), Handler::new(here));
        Call::new(Box::pin(call))
    }

    fn audited<'a>(
        &'a self,
        method: &'static Method,
        request: Request<AnyMessage>,
        here: Handler<'a>,
    ) -> Reply<'a, AnyMessage> {
        Box::pin(async move {
            let caller = request.extensions().get::<Arc<Caller>>().cloned();
            let caller = caller.unwrap_or_default();
            note_subject(&caller, request.get_ref().as_any());
            if only_restricts(request.get_ref().as_any()) {
                // The record stays queued, and the response still waits for the audit log.
                let _late =
                    tokio::time::timeout(RESTRICTION_DELAY_MAX, caller.record_start()).await;
            } else {
                caller.record_start().await.map_err(status)?;
            }
            let response = Box::pin(self.find_leader_and_call(method, request, here)).await?;
            note_subject(&caller, response.get_ref().as_any());
            Ok(response)
        })
    }

    async fn find_leader_and_call(
        &self,
        method: &'static Method,
        request: Request<AnyMessage>,
        here: Handler<'_>,
    ) -> Result<Response<AnyMessage>, Status> {
        self.check_cluster(request.metadata())?;
        let mut search = Search::default();
        let mut changes = self.leader.changes();
        let mut is_passed_on = request.metadata().get(FORWARDED).is_some();
        let (metadata, _, message) = request.into_parts();
        let mut interruption = None;
        loop {
            let term = changes.borrow_and_update().term;
            let leader = self.leader.leader().map_err(status)?;
            let is_led = leader != Leader::Unknown;
            let outcome = match leader.clone() {
                Leader::Here => {
                    self.leader.leads().await;
                    (here.0)(method.clone_request(&message)).await
                }
                Leader::At(address) if !is_passed_on => {
                    let mut request = Request::new(method.clone_request(&message));
                    *request.metadata_mut() = metadata.clone();
                    let client = Client::new(self.channel(&address)?);
                    let mut client = client.max_decoding_message_size(MESSAGE_BYTES_MAX);
                    client.call_method(method, forwarded(request)).await
                }
                Leader::At(address) => Err(status(Error::not_leader(Some(address)))),
                Leader::Unknown => Err(status(Error::not_leader(None))),
            };
            let Err(failed) = outcome else {
                return outcome;
            };
            let is_replaced = changes.borrow().term != term
                || self.leader.leader().is_ok_and(|now| now != leader);
            if method.rule.retry == Retry::Safe && was_interrupted(&failed, is_replaced) {
                // Only this node knows that the leader was lost, so it looks for the next one.
                is_passed_on = false;
                interruption = Some(relayed(failed.clone()));
            } else if is_passed_on || !had_no_effect(&failed) {
                // For a forwarded request, the node that forwarded it looks for the next leader.
                // A repeated call can conflict with its own first attempt.
                return Err(interruption.unwrap_or_else(|| relayed(failed)));
            }
            // The timeout is for a node that becomes able to lead again without any change in
            // `changes`.
            let changed = timeout(LEADER_POLL_INTERVAL, changes.changed());
            if search.is_over(term, is_led) || matches!(changed.await, Ok(Err(_))) {
                // NotLeader would claim that an interrupted attempt had no effect.
                return Err(interruption.unwrap_or(failed));
            }
        }
    }

    /// Rejects a request from a node of another cluster.
    ///
    /// # Errors
    /// Invalid, with the name of this cluster.
    pub(super) fn check_cluster(&self, metadata: &MetadataMap) -> Result<(), Status> {
        let own = self.leader.cluster();
        if is_for_cluster(metadata, own) {
            return Ok(());
        }
        Err(invalid(format!(
            "cluster mismatch: this coordinator belongs to cluster {own}"
        )))
    }

    fn channel(&self, address: &str) -> Result<GrpcChannel, Status> {
        let mut channels = self.channels.lock();
        if let Some(channel) = channels.get(address) {
            return Ok(channel.clone());
        }
        let channel = self.leader.connector().connect(address).map_err(|error| {
            Status::internal(format!("invalid leader address {address}: {error}"))
        })?;
        let channel = within_cluster(channel, self.leader.cluster());
        channels.insert(address.to_owned(), channel.clone());
        Ok(channel)
    }
}

impl Search {
    /// Whether the timeout has passed since the request was first rejected in `term`: by its leader
    /// if `is_led`, and otherwise for lack of a leader.
    fn is_over(&mut self, term: Term, is_led: bool) -> bool {
        let stage = (term, is_led);
        let begun = self.0.filter(|(of, _)| *of == stage);
        let (_, until) = begun.unwrap_or_else(|| (stage, Instant::now() + LEADER_TIMEOUT));
        self.0 = Some((stage, until));
        Instant::now() >= until
    }
}

/// Whether the request certainly had no effect: the node was not the leader, or refused the
/// connection.
fn had_no_effect(refused: &Status) -> bool {
    error(refused).kind() == ErrorKind::NotLeader || was_refused(refused)
}

/// Whether the request failed because its connection broke, or because its leader was replaced.
fn was_interrupted(failed: &Status, is_replaced: bool) -> bool {
    let kind = error(failed).kind();
    let is_transient = matches!(kind, ErrorKind::Timeout | ErrorKind::Unavailable);
    !had_no_effect(failed) && (failed.source().is_some() || is_replaced && is_transient)
}

/// The status for the client of a forwarded request that failed. A lost connection becomes Timeout,
/// because the leader may or may not have committed the request.
pub(super) fn relayed(failed: Status) -> Status {
    let is_broken = matches!(failed.code(), Code::Unknown | Code::Internal);
    if !is_broken || failed.source().is_none() || was_refused(&failed) {
        return failed;
    }
    let message =
        "the connection to the leader was lost and the outcome is unknown: retry the request";
    status(Error::new(ErrorKind::Timeout, message))
}

/// The same request, marked as forwarded.
pub(super) fn forwarded<T>(request: Request<T>) -> Request<T> {
    let (mut metadata, extensions, message) = request.into_parts();
    metadata.insert(FORWARDED, tonic::metadata::MetadataValue::from_static("1"));
    Request::from_parts(metadata, extensions, message)
}

#[cfg(test)]
mod tests {
    use std::{
        io,
        sync::{
            Arc,
            atomic::{AtomicU32, Ordering},
        },
    };

    use futures::FutureExt;
    use tagma_proto::pb::tag::v1::{CancelRunRequest, CancelRunResponse};
    use tokio::time::{advance, pause};

    use super::*;
    use crate::testing::Alone;

    const REQUEST: CancelRunRequest = CancelRunRequest { run: 7 };

    fn cancelled(request: CancelRunRequest) -> CancelRunResponse {
        let log_index = request.run;
        CancelRunResponse { log_index }
    }

    #[tokio::test]
    async fn a_request_is_taken_by_the_next_leader_unless_somebody_has_passed_it_on() {
        let node = Alone::start().await;
        let forwarder = Forwarder::following(LeaderService::new(node.raft.clone()));
        let asked = AtomicU32::new(0);
        // On the first call, the node has just lost its leadership.
        let here = |request: CancelRunRequest| {
            let leads = asked.fetch_add(1, Ordering::Relaxed) > 0;
            async move {
                match leads {
                    true => Ok(cancelled(request)),
                    false => Err(status(Error::not_leader(None))),
                }
            }
        };
        let answer = forwarder.led(Request::new(REQUEST), &here).await;
        assert_eq!(answer.expect("taken").into_inner(), cancelled(REQUEST));
        assert_eq!(asked.swap(0, Ordering::Relaxed), 2);
        let passed_on = forwarded(Request::new(REQUEST));
        let refused = forwarder.led(passed_on, &here).await;
        let refused = error(&refused.expect_err("whoever passed it on asks the next one"));
        assert_eq!(refused.kind(), ErrorKind::NotLeader);
        assert_eq!(asked.load(Ordering::Relaxed), 1);
    }

    #[test]
    fn a_request_that_was_never_sent_can_be_taken_by_another_leader() {
        let mut gone = Status::unavailable("nobody listens");
        let refused = io::Error::from(io::ErrorKind::ConnectionRefused);
        gone.set_source(Arc::new(refused));
        assert!(had_no_effect(&gone) && had_no_effect(&status(Error::not_leader(None))));
        assert!(!had_no_effect(&Status::unavailable("it broke off")));
    }

    #[test]
    fn a_leader_that_dies_with_a_request_leaves_its_outcome_unknown() {
        let mut broken = Status::unknown("transport error");
        let reset = io::Error::from(io::ErrorKind::ConnectionReset);
        broken.set_source(Arc::new(reset));
        assert_eq!(error(&relayed(broken)).kind(), ErrorKind::Timeout);
        let told = status(Error::new(ErrorKind::Internal, "the leader's own"));
        assert_eq!(error(&relayed(told)).kind(), ErrorKind::Internal);
    }

    #[tokio::test]
    async fn the_next_leader_is_asked_however_long_the_last_one_has_taken_to_stop() {
        let node = Alone::start().await;
        let forwarder = Forwarder::following(LeaderService::new(node.raft.clone()));
        pause();
        let asked = AtomicU32::new(0);
        let here = |request: CancelRunRequest| {
            let stops = asked.fetch_add(1, Ordering::Relaxed) == 0;
            let took = LEADER_TIMEOUT * if stops { 2 } else { 0 };
            let said = match stops {
                true => Err(status(Error::not_leader(None))),
                false => Ok(cancelled(request)),
            };
            advance(took).map(move |()| said)
        };
        let answer = forwarder.led(Request::new(REQUEST), here).await;
        assert_eq!(answer.expect("taken").into_inner(), cancelled(REQUEST));
    }

    #[tokio::test]
    async fn after_each_leader_there_is_as_much_time_to_find_the_next_one() {
        pause();
        let mut search = Search::default();
        assert!(!search.is_over(Term(1), true));
        advance(LEADER_TIMEOUT).await;
        assert!(search.is_over(Term(1), true));
        assert!(
            !search.is_over(Term(2), false),
            "that one may have led for hours"
        );
        // A leader is elected in the term that was already known, which restarts the deadline.
        advance(LEADER_TIMEOUT).await;
        assert!(!search.is_over(Term(2), true));
        advance(LEADER_TIMEOUT).await;
        assert!(search.is_over(Term(2), true));
    }
}
