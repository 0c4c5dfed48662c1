//! Inbound requests to connectors, such as webhooks: the inbox of each, and what users may see.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;
use serde_json::Value as Json;
use tagma_channels::{Callback, CallbackReply};
use tagma_client::Failure;
use tagma_core::{
    ErrorKind, LogIndex, Message, ToMessage, access::Label, business_event::EventKind,
    catalog::Catalog, message, schema::Name,
};
use tagma_load::connector::{InboundRequest, Inbox, RecentRequest, RecentRequests, Trigger};

use super::{JobFactory, JobInputs, StoredConnector, contacts, records::Refusals};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    metrics,
    service::Context,
};

const RETRY_MS: u64 = 1_000;

/// The inboxes of the connectors that have had a request, and their refusals under this leader.
#[derive(Default)]
pub(crate) struct Inboxes {
    open: Mutex<BTreeMap<Name, OpenInbox>>,
    /// The totals, which the catalog may not have yet, and the last cause.
    refused: Mutex<BTreeMap<Name, (Refusals, Message)>>,
}

struct OpenInbox {
    inputs: JobInputs,
    inbox: Arc<Inbox>,
    recent: Arc<RecentRequests>,
}

impl Inboxes {
    /// The instance of this coordinator.
    pub(crate) fn shared(context: &Context) -> Arc<Self> {
        context.state()
    }

    /// Keeps only the inboxes of `connectors`, and drops their expired requests.
    pub(crate) fn retain(&self, connectors: &[StoredConnector], last_erasure: LogIndex) {
        let exists = |name: &Name| connectors.iter().any(|one| one.document.name == *name);
        self.refused.lock().retain(|name, _| exists(name));
        self.open.lock().retain(|name, open| {
            open.recent.expire(now_micros(), last_erasure);
            exists(name)
        });
    }

    /// A connector's refusals under all leaders.
    pub(crate) fn refusals(&self, connector: &StoredConnector) -> Refusals {
        let all = self.refused.lock();
        let own = all.get(&connector.document.name);
        own.map_or(connector.refusals, |(own, _)| connector.refusals.max(*own))
    }

    /// The time and the cause of a connector's last refusal under this leader.
    pub(super) fn last_refusal(&self, name: &Name) -> Option<(i64, Message)> {
        let (refusals, cause) = self.refused.lock().get(name).cloned()?;
        Some((refusals.last?, cause))
    }

    fn count_refusal(&self, connector: &StoredConnector, error: &Error) {
        let name = &connector.document.name;
        metrics::count_for_connector(metrics::CONNECTOR_REFUSED, name.as_str(), 1);
        let mut all = self.refused.lock();
        let (refusals, cause) = all.entry(name.clone()).or_default();
        refusals.count = refusals.count.max(connector.refusals.count) + 1;
        refusals.last = Some(now_micros());
        *cause = error.to_message();
    }

    fn open(
        &self,
        factory: &JobFactory,
        connector: &StoredConnector,
        catalog: &Catalog,
    ) -> Arc<Inbox> {
        let name = &connector.document.name;
        let inputs = JobInputs::of(connector, catalog);
        let mut all = self.open.lock();
        let recent = match all.get(name) {
            Some(open) if open.inputs == inputs => return Arc::clone(&open.inbox),
            Some(open) => Arc::clone(&open.recent),
            None => Arc::default(),
        };
        let inbox = Arc::new(Inbox::new(
            factory.job(connector, catalog),
            Arc::clone(&recent),
        ));
        let open = OpenInbox {
            inputs,
            inbox: Arc::clone(&inbox),
            recent,
        };
        all.insert(name.clone(), open);
        inbox
    }
}

/// Gives an anonymous request to the connector `name`, and returns once it is committed.
///
/// # Errors
/// NotFound; Invalid if the request is at fault; Unavailable or Exhausted if it should be repeated.
#[tagma_macros::boxed]
pub(crate) async fn receive(
    context: &Context,
    name: &str,
    callback: Callback,
) -> Result<CallbackReply> {
    context.leads().await;
    let connector = StoredConnector::find(&context.catalog(), name)?
        .filter(|one| one.document.has_contacts() || one.document.kind.trigger == Trigger::Requests)
        .ok_or_else(|| Error::unknown("connector", name, None))?;
    let is_post = callback.method == "POST";
    let result = if connector.document.has_contacts() {
        contacts::receive(context, &connector, &callback).await
    } else {
        receive_rows(context, &connector, callback).await
    };
    // A request that outlasts the leadership is given to the next leader.
    if let Err(error) = &result
        && is_post
        && context.raft.leadership().borrow().is_leader
    {
        Inboxes::shared(context).count_refusal(&connector, error);
    }
    result
}

async fn receive_rows(
    context: &Context,
    connector: &StoredConnector,
    callback: Callback,
) -> Result<CallbackReply> {
    if callback.method != "POST" {
        return Err(Error::new(
            ErrorKind::Invalid,
            "this URL accepts only POST requests",
        ));
    }
    let factory = JobFactory::installed(context)?;
    let inbox = Inboxes::shared(context).open(&factory, connector, &context.catalog());
    let request = InboundRequest {
        headers: callback.headers,
        body: callback.body,
        time: now_micros(),
    };
    let mut rows = 0;
    if !inbox.is_ping(&request) {
        let received = inbox.receive(request, connector.is_paused).await;
        rows = received.map_err(|failure| match failure.kind() {
            ErrorKind::Invalid => error_of(failure),
            _ => error_of(failure).retry_after_ms(RETRY_MS),
        })?;
    }
    Ok(CallbackReply {
        content_type: "application/json",
        body: format!("{{\"rows\":{rows}}}"),
        events: Vec::new(),
    })
}

/// The last requests to a connector, newest first.
///
/// # Errors
/// NotFound; PermissionDenied below the highest clearance, because a body has no labels.
pub(crate) fn recent_requests(context: &Context, name: &str) -> Result<Vec<RecentRequest>> {
    let catalog = context.catalog();
    let connector = StoredConnector::named(&catalog, name)?;
    if context.caller.label_limit().sensitivity < Label::HIGHEST.sensitivity {
        let problem = message!(
            "requests_hidden",
            "a request can contain any data: you need the highest clearance to read it"
        );
        return Err(Error::new(ErrorKind::PermissionDenied, problem));
    }
    let inboxes = Inboxes::shared(context);
    let all = inboxes.open.lock();
    let open = all.get(&connector.document.name);
    let listed = open.map(|open| open.recent.list(now_micros(), catalog.erasures.last));
    Ok(listed.unwrap_or_default())
}

/// The YAML of the tables that `sample` needs, and the connector's document with its mapping.
///
/// # Errors
/// NotFound; Invalid for an unsuitable sample or kind.
pub(crate) async fn propose_mapping(
    context: &Context,
    name: &str,
    sample: &str,
) -> Result<(String, Json)> {
    let mut document = StoredConnector::named(&context.catalog(), name)?.document;
    let view = context.view().await;
    let catalog = view.visible();
    let table = catalog.table_at(document.table.as_str(), catalog.applied);
    let purchase = catalog.event_of_kind(EventKind::Purchase);
    let proposal = document.propose_mapping(table, purchase, sample);
    let proposal = proposal.map_err(error_of)?;
    let kind = document.kind().to_owned();
    document.keys.insert(kind, Json::Object(proposal.settings));
    Ok((proposal.tables, Json::Object(document.keys)))
}

fn error_of(failure: Failure) -> Error {
    Error::new(failure.kind(), failure.to_message())
}
