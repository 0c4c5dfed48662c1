//! Lists the identifiers that one person has and that rules dropped from other people's rows.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{LogIndex, OneId};

use super::{dropped_scan::DroppedScan, lookup::IdentityService, quarantine::page_size};
use crate::error::Result;

/// Maximum number of other people who are listed for one identifier.
const OTHERS_MAX: usize = 20;

/// An identifier and the person who has it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct OwnedIdentifier {
    pub(crate) owner: OneId,
    pub(crate) identifier_type: String,
    /// The identifier's value. In a [`SharedPage`], it is masked as the caller requires.
    pub(crate) value: String,
}

/// Some of the shared identifiers, each with the other people whose rows contain it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SharedPage {
    pub(crate) identifiers: Vec<(OwnedIdentifier, BTreeSet<OneId>)>,
    pub(crate) total: u64,
}

impl IdentityService {
    /// A page of the identifiers that people share at `index`.
    ///
    /// # Errors
    /// Invalid for too high a limit; those of the identity map and of the workers.
    pub(crate) async fn shared_identifiers(
        &self,
        offset: u32,
        limit: Option<u32>,
        index: LogIndex,
    ) -> Result<SharedPage> {
        let end = offset as usize + page_size(limit)?;
        let context = self.context();
        let _permit = context.gates.insights.enter().await?;
        let catalog = context.catalog();
        context.directory.reached_soon(catalog.applied).await?;
        let mut all = BTreeSet::new();
        let mut first: BTreeMap<OwnedIdentifier, BTreeSet<OneId>> = BTreeMap::new();
        let mut scan = DroppedScan::new(context, &catalog, index);
        while let Some(page) = scan.next_page().await? {
            for (person, identifier_type, value) in BTreeSet::from_iter(page) {
                let Some(declared) = catalog.identifiers.get(identifier_type.as_str()) else {
                    continue;
                };
                let key = context.directory.key();
                let hash = key.hash(declared.number, value.as_bytes());
                let owner = context.directory.person_at(hash, index)?;
                let Some(owner) = owner.filter(|owner| *owner != person) else {
                    continue;
                };
                all.insert(hash);
                let identifier = OwnedIdentifier {
                    owner,
                    identifier_type,
                    value,
                };
                let others = first.entry(identifier).or_default();
                if others.len() < OTHERS_MAX {
                    others.insert(person);
                }
                if first.len() > end {
                    first.pop_last();
                }
            }
        }
        let mut identifiers = Vec::from_iter(first.into_iter().skip(offset as usize));
        for (one, _) in &mut identifiers {
            context.masker().mask(&one.identifier_type, &mut one.value);
        }
        Ok(SharedPage {
            identifiers,
            total: all.len() as u64,
        })
    }
}
