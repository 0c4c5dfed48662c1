//! Keeps the refusals of consent columns when rows are removed, and lifts those loaded by mistake.

use std::time::Duration;

use tagma_core::{
    Message, OneId,
    access::Permission,
    catalog::{Catalog, ProducerId},
    message,
    schema::Name,
};
use tagma_delivery::{
    ConsentCounts,
    consent::{ConsentColumn, Lift, Medium, RowSelection},
};
use tokio::time::timeout;

use super::{
    LeaderEngine, bind_clear_columns, consent_columns::has_column, consent_host::load_rows,
};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        ingest::{loads::IngestService, undo::UndoneLoad},
    },
};

/// How long a load, or the binding of a consent column, waits for its refusals to be recorded.
const RECORDING_TIMEOUT: Duration = Duration::from_secs(5);

/// Whether a consent column of `table`, or with `None` of any table, is or was bound.
fn has_binding(catalog: &Catalog, table: Option<&Name>) -> Result<bool> {
    let is_in_table = |one: &ConsentColumn| table.is_none_or(|table| one.table == *table);
    Ok(ConsentColumn::enforced(catalog)?.iter().any(is_in_table))
}

/// Makes the refusals in a table's bound consent columns durable before its rows are removed.
///
/// # Errors
/// Those of reading and storing. The rows must then stay.
pub(in crate::service) async fn record_refusals(context: &Context, table: &Name) -> Result<()> {
    bind_clear_columns(context, Some(table)).await?;
    if has_binding(&context.catalog(), Some(table))? {
        LeaderEngine::get(context)
            .await?
            .record_column_refusals(Some(table))
            .await?;
    }
    Ok(())
}

/// As [`record_refusals`], but waits only briefly. The leader's own sweep retries a failure.
pub(super) async fn record_new_refusals(context: &Context, table: &Name) {
    let context = context.clone();
    let table = table.clone();
    let recording = tokio::spawn(async move { record_refusals(&context, &table).await });
    let _unfinished = timeout(RECORDING_TIMEOUT, recording).await;
}

impl IngestService {
    /// Records the consent refusals that a load has added to a table.
    pub(crate) async fn record_loaded_refusals(&self, table: &Name) {
        record_new_refusals(self.context(), table).await;
    }

    /// As [`Self::undo_load`], and also returns how many accounts keep a consent refusal from the
    /// load.
    ///
    /// # Errors
    /// As [`Self::undo_load`] and [`record_refusals`].
    pub(crate) async fn undo_keeping_refusals(&self, id: ProducerId) -> Result<(UndoneLoad, u64)> {
        let context = self.context();
        let catalog = context.catalog();
        let load = catalog.producers.get(&id).and_then(|one| one.load.as_ref());
        let mut kept = 0;
        if let Some(load) = load.filter(|load| load.undone.is_none()) {
            record_refusals(context, &load.table).await?;
        }
        if let Some(load) = load
            && has_binding(&context.catalog(), Some(&load.table))?
        {
            let engine = LeaderEngine::get(context).await?;
            let rows = load_rows(&catalog, load);
            let selection = RowSelection::Load(&load.table, &rows);
            kept = engine.refusing_accounts(selection).await?;
        }
        Ok((self.undo_load(id).await?, kept))
    }
}

/// What [`lift_refusals`] applies to.
pub(crate) enum Lifted<'a> {
    /// The opt-outs of these addresses and people on a channel.
    Channel(&'a str, &'a [String], &'a [OneId]),
    /// The refusals of these people in all bound consent columns.
    People(&'a [OneId]),
    /// The refusals that a load has added to the bound consent columns of its table.
    Load(ProducerId),
    /// All refusals from a consent column that is no longer bound, named as `TABLE.COLUMN`.
    Column(&'a str),
}

/// Lifts consent refusals that were recorded by mistake.
///
/// # Errors
/// PermissionDenied without `manage_policy`; Invalid without a reason; NotFound.
pub(crate) async fn lift_refusals(
    context: &Context,
    lifted: Lifted<'_>,
    reason: &str,
) -> Result<ConsentCounts> {
    context.caller.require(Permission::ManagePolicy)?;
    let engine = LeaderEngine::get(context).await?;
    let author = context.author();
    let lift = Lift {
        author: &author,
        reason,
    };
    let counts = match lifted {
        Lifted::Channel(channel, addresses, people) => {
            engine
                .lift_opt_outs(lift, channel, addresses, people)
                .await?
        }
        Lifted::Column(scope) => {
            context.authorize_addresses()?;
            engine.lift_rows(lift, RowSelection::Column(scope)).await?
        }
        Lifted::People(people) => engine.lift_column_refusals(lift, people).await?,
        Lifted::Load(id) => {
            context.authorize_addresses()?;
            let view = context.view().await;
            let producer = view.visible().producers.get(&id);
            let load = producer.and_then(|one| one.load.as_ref());
            let load = load.ok_or_else(|| Error::unknown("load", &id.0.to_string(), None))?;
            let rows = load_rows(view.whole(), load);
            let selection = RowSelection::Load(&load.table, &rows);
            engine.lift_rows(lift, selection).await?
        }
    };
    Ok(counts)
}

/// The warnings about agreements that lift no refusal because their row has no later time, for the
/// consent columns that `is_concerned` selects by table and medium.
pub(super) async fn unordered_warnings(
    context: &Context,
    is_concerned: &(dyn Fn(&Name, Medium) -> bool + Sync),
) -> Result<Vec<Message>> {
    if !has_binding(&context.catalog(), None)? || !context.caller.sees_statistics() {
        return Ok(Vec::new());
    }
    let view = context.view().await;
    let mut found = LeaderEngine::get(context)
        .await?
        .unordered_agreements()
        .await?;
    found.retain(|(one, _)| {
        is_concerned(&one.table, one.medium) && has_column(view.visible(), &one.table, &one.column)
    });
    let warnings = found.into_iter().map(|(one, accounts)| {
        message!(
            "consent_order_unknown",
            "refusals in `{column}` still hold although an agreement has arrived since, because \
             its row has no later time (accounts: {accounts}): load the time of each change, bind \
             with `--latest-row`, or use `tagma consent lift`",
            column = one.scope(),
            accounts
        )
    });
    Ok(warnings.collect())
}
