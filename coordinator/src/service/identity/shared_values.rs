//! Identifiers that exceeded their sharing limit: waiting for their splits, and reporting them.

use std::{collections::BTreeSet, sync::Arc};

use tagma_core::{
    LogIndex, OneId,
    access::mask_identifier,
    catalog::Catalog,
    journal::{IDENTITIES, LEFT_OUT},
    limits::LANDING_BYTES,
    schema::{IdentifierType, Normalizer},
};
use tagma_identity::SharedValue;
use tagma_journal::identifiers_of;
use tokio::sync::watch;

use super::lookup::IdentityService;
use crate::{
    error::{Error, Result},
    query::Leavers,
    service::Context,
};

/// Maximum number of examples in a report.
const EXAMPLES_MAX: usize = 10;

/// The identifiers that some loads quarantined.
#[derive(Debug, Default)]
pub(crate) struct QuarantineReport {
    /// The number of quarantined identifiers.
    pub(crate) count: u64,
    /// How many of them still link people, who have too many rows to be split.
    pub(crate) unsplit: u64,
    /// The first of them, at most [`EXAMPLES_MAX`].
    pub(crate) examples: Vec<QuarantinedValue>,
}

/// An identifier that exceeded its sharing limit.
#[derive(Debug)]
pub(crate) struct QuarantinedValue {
    pub(crate) identifier_type: String,
    /// The value, masked if authentication is on; `None` if it was not found or the caller has a
    /// row scope.
    pub(crate) value: Option<String>,
    pub(crate) stronger_type: String,
}

/// A log index such that, for every identifier that exceeded its sharing limit up to it, the people
/// whom it linked have been split. It advances on the leader.
#[derive(Default)]
pub(crate) struct SplitProgress(pub(crate) watch::Sender<LogIndex>);

impl SplitProgress {
    /// The instance of this coordinator.
    pub(crate) fn shared(context: &Context) -> Arc<Self> {
        context.state()
    }
}

/// The number of identifiers that exceeded their sharing limit up to `through`, and whose people
/// have not been split yet.
pub(in crate::service) fn pending_splits(context: &Context, through: LogIndex) -> u64 {
    let (map, after) = (
        context.directory.snapshot(),
        *SplitProgress::shared(context).0.borrow(),
    );
    let shared = map.committed_sharing().shared_after(after);
    shared.take_while(|(index, _)| *index <= through).count() as u64
}

/// Waits until no split up to `through` is pending; `None` if the node stops.
pub(in crate::service) async fn splits_applied(context: &Context, through: LogIndex) -> Option<()> {
    let through = through.min(context.catalog().applied);
    context.directory.reached(through).await.ok()?;
    let mut progress = SplitProgress::shared(context).0.subscribe();
    while pending_splits(context, through) > 0 {
        progress.changed().await.ok()?;
    }
    Some(())
}

impl IdentityService {
    /// The identifiers that exceeded their sharing limit because of rows from `producers`.
    ///
    /// # Errors
    /// If reading from a worker or the identity map fails.
    pub(crate) async fn quarantined_by(&self, producers: &[u64]) -> Result<QuarantineReport> {
        let context = self.context();
        let producers: BTreeSet<u64> = producers.iter().copied().collect();
        let catalog = context.catalog();
        let mut report = QuarantineReport::default();
        if producers.is_empty() {
            return Ok(report);
        }
        context.directory.reached_soon(catalog.applied).await?;
        let map = context.directory.snapshot();
        let unreadable = |error: tagma_identity::map::Error| Error::wrap(error.kind(), &error);
        let shared = map.committed_sharing().shared_after(LogIndex::ZERO);
        let shared: Vec<_> = shared
            .filter(|(_, one)| producers.contains(&one.producer))
            .collect();
        for (index, shared) in shared {
            report.count += 1;
            let owner = map.lookup(shared.identifier).map_err(unreadable)?;
            report.unsplit += u64::from(owner.is_some());
            if report.examples.len() < EXAMPLES_MAX {
                let first = map
                    .lookup_at(shared.identifier, index)
                    .map_err(unreadable)?;
                let person = first.map(|first| map.forest().root(first.oneid));
                report
                    .examples
                    .push(self.describe(&catalog, shared, person).await?);
            }
        }
        Ok(report)
    }

    async fn describe(
        &self,
        catalog: &Catalog,
        shared: SharedValue,
        person: Option<OneId>,
    ) -> Result<QuarantinedValue> {
        let context = self.context();
        let name = |number| {
            let mut types = catalog.identifiers.values();
            let declared = types.find(|one: &&IdentifierType| one.number == number);
            declared.map(|one| one.name.to_string()).unwrap_or_default()
        };
        let identifier_type = name(shared.type_number);
        let mut value = match person.filter(|_| context.caller.row_scope().is_none()) {
            Some(person) => self.stored_value(catalog, shared, person).await?,
            None => None,
        };
        // This request leaves no audit record, so it reveals no raw value to any account.
        if context.access.is_some() {
            let declared = catalog.identifiers.get(identifier_type.as_str());
            let normalizer = declared.map_or(Normalizer::None, |one| one.normalize);
            value = value.map(|value| mask_identifier(&value, normalizer));
        }
        Ok(QuarantinedValue {
            identifier_type,
            value,
            stronger_type: name(shared.stronger_type),
        })
    }

    /// Finds the value of a shared identifier in the built-in tables, among the rows of the person
    /// who had it first.
    async fn stored_value(
        &self,
        catalog: &Catalog,
        shared: SharedValue,
        person: OneId,
    ) -> Result<Option<String>> {
        let context = self.context();
        let request = Leavers {
            tables: vec![LEFT_OUT.to_owned(), IDENTITIES.to_owned()],
            bytes_max: LANDING_BYTES,
            ..Leavers::new(person.shard(), vec![person])
        };
        let rows = context
            .router
            .collect_rows(catalog, catalog.applied, &request)
            .await?;
        let key = context.directory.key();
        for (_, stream) in &rows.tables {
            for (_, _, value) in identifiers_of(stream)? {
                if key.hash(shared.type_number, value.as_bytes()) == shared.identifier {
                    return Ok(Some(value));
                }
            }
        }
        Ok(None)
    }
}
