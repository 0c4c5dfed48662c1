//! Lists the identifiers in quarantine.
//!
//! The identity map has only their hashes. A value is recovered from the identifiers of the person
//! who still has it, or else from the built-in table of dropped identifiers.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{ErrorKind, LogIndex, OneId, catalog::Catalog};
use tagma_identity::{IdentifierHash, SharedValue};

use super::{dropped_scan::DroppedScan, lookup::IdentityService};
use crate::{
    error::{Error, Result},
    service::Context,
};

const LIMIT_DEFAULT: u32 = 100;
const LIMIT_MAX: u32 = 1_000;

/// An identifier in quarantine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct QuarantinedIdentifier {
    /// The identifier's type; `None` if neither the identity map nor a stored row has it.
    pub(crate) identifier_type: Option<String>,
    /// The value, masked as the caller requires; `None` if no stored row has it.
    pub(crate) value: Option<String>,
    /// The type whose sharing limit it exceeded; `None`: it reached the merge threshold.
    pub(crate) stronger_type: Option<String>,
    /// The person who still has it.
    pub(crate) owner: Option<OneId>,
}

/// A page of the identifiers in quarantine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct QuarantinePage {
    pub(crate) identifiers: Vec<QuarantinedIdentifier>,
    pub(crate) total: u64,
}

/// The search for the values behind some hashes.
struct ValueRecovery<'a> {
    context: &'a Context,
    catalog: &'a Catalog,
    index: LogIndex,
    missing: BTreeSet<IdentifierHash>,
    /// The type and value of each hash that has been found.
    found: BTreeMap<IdentifierHash, (String, String)>,
}

impl IdentityService {
    /// A page of the identifiers that are in quarantine now. Values are read at `index`.
    ///
    /// # Errors
    /// Invalid for too high a limit; those of the identity map and of the workers.
    pub(crate) async fn quarantined(
        &self,
        offset: u32,
        limit: Option<u32>,
        index: LogIndex,
    ) -> Result<QuarantinePage> {
        let limit = page_size(limit)?;
        let context = self.context();
        let _permit = context.gates.insights.enter().await?;
        let catalog = context.catalog();
        context.directory.reached_soon(catalog.applied).await?;
        let all = quarantined_hashes(context);
        let total = all.len() as u64;
        let mut page = Vec::new();
        for (hash, shared) in all.into_iter().skip(offset as usize).take(limit) {
            page.push((hash, shared, context.directory.person_at(hash, index)?));
        }
        let mut recovery = ValueRecovery {
            context,
            catalog: &catalog,
            index,
            missing: page.iter().map(|(hash, ..)| *hash).collect(),
            found: BTreeMap::new(),
        };
        let owners = page.iter().filter_map(|(.., owner)| *owner).collect();
        recovery.run(owners).await?;
        let type_name = |number: u16| {
            let declared = catalog.identifiers.values().find(|t| t.number == number);
            declared.map(|t| t.name.to_string()).unwrap_or_default()
        };
        let identifiers = page.into_iter().map(|(hash, shared, owner)| {
            let mut found = recovery.found.remove(&hash);
            if let Some((identifier_type, value)) = &mut found {
                context.masker().mask(identifier_type, value);
            }
            let (identifier_type, value) = found.unzip();
            QuarantinedIdentifier {
                identifier_type: identifier_type.or(shared.map(|one| type_name(one.type_number))),
                value,
                stronger_type: shared.map(|one| type_name(one.stronger_type)),
                owner,
            }
        });
        Ok(QuarantinePage {
            identifiers: identifiers.collect(),
            total,
        })
    }
}

/// The number of identifiers in a page.
///
/// # Errors
/// Invalid for too high a limit.
pub(super) fn page_size(limit: Option<u32>) -> Result<usize> {
    let limit = limit.unwrap_or(LIMIT_DEFAULT);
    if limit > LIMIT_MAX {
        let message = format!("`limit` must be at most {LIMIT_MAX}, not {limit}");
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    Ok(limit as usize)
}

/// The quarantined identifiers: those beyond a sharing limit, newest first, and then those that
/// reached a merge threshold.
fn quarantined_hashes(context: &Context) -> Vec<(IdentifierHash, Option<SharedValue>)> {
    let map = context.directory.snapshot();
    let sharing = map.forest().sharing();
    let shared = sharing.shared_after(LogIndex::ZERO);
    let mut all: Vec<_> = shared.map(|(_, one)| (one.identifier, Some(one))).collect();
    all.reverse();
    let others = map.forest().quarantined();
    let others = others.filter(|hash| !sharing.is_shared(*hash));
    all.extend(others.map(|hash| (hash, None)));
    all
}

impl ValueRecovery<'_> {
    async fn run(&mut self, owners: BTreeSet<OneId>) -> Result<()> {
        let (router, catalog) = (&self.context.router, self.catalog);
        for owner in owners {
            let identifiers = router.identifiers(catalog, self.index, owner).await?;
            for (identifier_type, value) in identifiers.unwrap_or_default() {
                self.check(identifier_type, value);
            }
        }
        let mut scan = DroppedScan::new(self.context, catalog, self.index);
        while !self.missing.is_empty()
            && let Some(page) = scan.next_page().await?
        {
            for (_, identifier_type, value) in page {
                self.check(identifier_type, value);
            }
        }
        Ok(())
    }

    /// Keeps an identifier if its hash is one of the missing ones.
    fn check(&mut self, identifier_type: String, value: String) {
        let Some(declared) = self.catalog.identifiers.get(identifier_type.as_str()) else {
            return;
        };
        let key = self.context.directory.key();
        let hash = key.hash(declared.number, value.as_bytes());
        if self.missing.remove(&hash) {
            self.found.insert(hash, (identifier_type, value));
        }
    }
}
