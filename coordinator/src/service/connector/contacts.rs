//! WeCom and Official Account connectors: their checks, runs and callbacks.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;
use tagma_channels::{
    Callback, CallbackReply, SecretValues, StoredSecrets,
    contact_source::{ContactSource, RESPONSE_TIMEOUT},
};
use tagma_contacts::{ClusterStore, ContactSync, Layout};
use tagma_core::{
    ErrorKind, LogIndex, Message, Term, ToMessage,
    catalog::Catalog,
    message,
    schema::{Name, TableSchema},
};
use tagma_load::connector::{ConnectorDocument, ContactRun};
use tokio::time::timeout;

use super::{JobFactory, StoredConnector, secrets};
use crate::{
    error::{Error, Result},
    service::{Context, delivery::LeaderEngine},
};

/// The revision of a connector, and the generation of its table.
type Version = (LogIndex, LogIndex, Term);

/// The open client of each contacts connector, which its runs and callbacks share.
#[derive(Default)]
pub(crate) struct OpenContacts(Mutex<BTreeMap<Name, (Version, Arc<ContactSync>)>>);

impl JobFactory {
    fn source(&self, document: &ConnectorDocument, entered: SecretValues) -> Result<ContactSource> {
        let mut values = secrets::decrypt(&self.context, &self.context.catalog(), document);
        values.extend(entered);
        let environment = self.limits.0.with_stored(StoredSecrets {
            values,
            ..StoredSecrets::default()
        });
        let settings = document.settings();
        ContactSource::open(document.kind(), &settings, &environment)
            .map_err(|error| Error::new(error.kind(), error.to_message()))
    }

    fn open_contacts(&self, connector: &StoredConnector) -> Result<Arc<ContactSync>> {
        let catalog = self.context.catalog();
        let document = &connector.document;
        let generation = catalog.table_generation(&document.table, catalog.applied);
        // Another leader may have opened the producers since an earlier term.
        let version = (connector.revision, generation, catalog.term);
        let mut open = self.contacts.0.lock();
        if let Some((_, sync)) = open.get(&document.name).filter(|one| one.0 == version) {
            return Ok(Arc::clone(sync));
        }
        let source = self.source(document, SecretValues::new())?;
        let store = Arc::new(ClusterStore::new(self.job(connector, &catalog)));
        let sync = Arc::new(ContactSync::new(source, store));
        open.insert(document.name.clone(), (version, Arc::clone(&sync)));
        Ok(sync)
    }
}

/// Checks a new version of a contacts connector. Returns a warning if an Official Account gains
/// callbacks without a `forward_url`.
pub(super) fn check(
    catalog: &Catalog,
    new_tables: &[TableSchema],
    new: &ConnectorDocument,
    old: Option<&StoredConnector>,
    others: &[ConnectorDocument],
) -> Result<Option<Message>> {
    let invalid =
        |problem: Message| Error::new(ErrorKind::Invalid, problem.about("connector", &new.name));
    let settings = new.settings();
    ContactSource::validate(new.kind(), &settings).map_err(|error| invalid(error.to_message()))?;
    if let Some(other) = others
        .iter()
        .find(|one| one.table == new.table || one.name == new.name)
    {
        return Err(invalid(message!(
            "contact_table_shared",
            "its name and table must differ from those of connector `{other}`",
            other = other.name
        )));
    }
    for table in catalog
        .tables
        .values()
        .filter_map(|one| one.current())
        .chain(new_tables)
    {
        Layout::of(new.kind())
            .check(&new.table, table)
            .map_err(|error| invalid(error.to_message()))?;
    }
    let loses_replies = |one: &ConnectorDocument| {
        let own = one.keys.get("official_account");
        own.is_some_and(|own| !own["callback_token"].is_null() && own["forward_url"].is_null())
    };
    let is_new = loses_replies(new) && old.is_none_or(|old| !loses_replies(&old.document));
    Ok(is_new.then(|| {
        message!(
            "callback_disables_menus",
            "entering the callback URL of `{name}` turns off the account's own menus and automatic \
             replies, and replaces its current server: set `forward_url` to keep that server",
            name = new.name
        )
    }))
}

/// Tests a connector by reading from its source. Its document `json` need not be saved.
///
/// # Errors
/// Invalid with the problem, also for an unreachable service, so that clients do not retry.
#[tagma_macros::boxed]
pub(crate) async fn test(context: &Context, json: &str, entered: SecretValues) -> Result<()> {
    let invalid = |problem: Message| Error::new(ErrorKind::Invalid, problem);
    let document = ConnectorDocument::from_json(&secrets::with_stored_settings(json, &entered));
    let document = document.map_err(|error| invalid(error.to_message()))?;
    context.caller.note("name", &document.name);
    let source = JobFactory::installed(context)?.source(&document, entered)?;
    source
        .test()
        .await
        .map_err(|error| invalid(error.to_message()))
}

pub(super) async fn run(
    context: &Context,
    name: &Name,
    allows_deletions: bool,
) -> Result<ContactRun> {
    let connector = StoredConnector::named(&context.catalog(), name.as_str())?;
    let factory = JobFactory::installed(context)?;
    let sync = factory.open_contacts(&connector)?;
    let own_tags = LeaderEngine::get(context)
        .await?
        .synced_tags(connector.document.location())?;
    sync.run(&own_tags, allows_deletions)
        .await
        .map_err(|error| {
            // The next attempt reads the secrets again.
            if error.kind() == ErrorKind::Invalid {
                factory.contacts.0.lock().remove(name);
            }
            let is_fenced = error.kind() == ErrorKind::Conflict;
            Error::new(
                if is_fenced {
                    ErrorKind::Unavailable
                } else {
                    error.kind()
                },
                error.to_message(),
            )
        })
}

/// Wraps an error as Unavailable, a kind that is logged and whose text is hidden from the anonymous
/// caller.
fn unavailable(error: impl ToString) -> Error {
    Error::new(ErrorKind::Unavailable, error.to_string())
}

/// Verifies a callback, and gives it to the tables, the account's channels and `forward_url`.
///
/// # Errors
/// Invalid for a wrong signature; Unavailable if the service should repeat it.
#[tagma_macros::boxed]
pub(super) async fn receive(
    context: &Context,
    connector: &StoredConnector,
    request: &Callback,
) -> Result<CallbackReply> {
    let sync = JobFactory::installed(context)?
        .open_contacts(connector)
        .map_err(unavailable)?;
    let verified = sync.source.callback(request);
    let (mut reply, notice) =
        verified.map_err(|error| Error::new(error.kind(), error.to_message()))?;
    let engine = LeaderEngine::get(context).await?;
    let account = connector.document.location();
    let own_tags = engine.synced_tags(account)?;
    let notice = notice.filter(|_| !connector.is_paused);
    let writer = Arc::clone(&sync);
    // A separate task, so that storing continues after the callback's response has been sent.
    let storing = tokio::spawn(async move {
        let Some(notice) = notice else {
            return Ok(());
        };
        let stored = writer.receive(&notice, &own_tags).await;
        stored.inspect_err(|error| tracing::warn!(%error, "cannot store a connector's callback"))
    });
    let reporting = async {
        if reply.events.is_empty() {
            return Ok(());
        }
        engine
            .receive_for_account(&sync.source, account, &reply.events)
            .await
    };
    let (stored, reported, forwarded) = futures::join!(
        timeout(RESPONSE_TIMEOUT, storing),
        reporting,
        sync.source.forward(request)
    );
    reported.map_err(unavailable)?;
    match (forwarded.map_err(unavailable)?, stored) {
        // Errors of storing are ignored: a retry would repeat what `forward_url` has handled.
        (Some(body), _) => reply.body = body,
        (None, Ok(stored)) => stored.map_err(unavailable)?.map_err(unavailable)?,
        (None, Err(_still_storing)) => {}
    }
    Ok(reply)
}
