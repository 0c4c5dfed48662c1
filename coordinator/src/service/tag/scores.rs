//! Removes published lookalike scores and recommendations of people who refuse personalization.
//! The same pass of the leader removes erased values that are stored under other people.

use std::collections::BTreeSet;

use tagma_core::{
    LogIndex,
    catalog::{Published, Purpose},
    id::PeopleList,
    schema::Name,
};

use super::{
    purge::{by_manifest, drop_values_of_former_holders},
    recount::Recount,
    rewrite::rewrite_versions,
};
use crate::{
    clock::now_micros,
    error::Result,
    lists::ListPeople,
    service::{Context, read::refusals::refusing},
};

/// A purpose's segment may depend on the time, so it is evaluated at least this often.
const RECHECK_MICROS: i64 = 60_000_000;

/// What the leader knows about the stored scores of people who refuse personalization.
#[derive(Default)]
pub(crate) struct ScoreRemoval {
    /// The served index of the last complete pass, and its time in units of [`RECHECK_MICROS`].
    checked: Option<(LogIndex, i64)>,
    refusing: PeopleList,
    /// The manifests and tags in which none of `refusing` has a value.
    clean: BTreeSet<(String, Name)>,
}

impl ScoreRemoval {
    /// Rewrites every retained version of a model's output in which a person who refuses
    /// personalization has a value. First removes erased values that are stored under other people.
    ///
    /// # Errors
    /// Those of finding the people, and of rewriting.
    #[tagma_macros::boxed]
    pub(crate) async fn pass(&mut self, context: &Context) -> Result<()> {
        drop_values_of_former_holders(context).await?;
        let index = *context.served.watch().borrow();
        let catalog = context.catalog();
        let now = Some((index, now_micros() / RECHECK_MICROS));
        if self.checked == now || !catalog.has_refusals(Purpose::Personalization) {
            return Ok(());
        }
        let lineage = context.lineage_of(&catalog).await;
        let is_score = |version: &Published| {
            let tag = &version.definition;
            tag.is_model_output(&lineage.summaries().of_tag(tag))
        };
        let manifests = by_manifest(&catalog, &is_score);
        if !manifests.is_empty() {
            let people = refusing(context, Purpose::Personalization, None).await?;
            if people.iter().any(|one| !self.refusing.contains(one)) {
                self.clean.clear();
            }
            self.refusing = people;
        }
        let (people, mut clean) = (ListPeople::of(self.refusing.clone()), BTreeSet::new());
        for versions in manifests {
            let mut affected = Vec::new();
            for version in versions {
                let (manifest, tag) = (&version.manifest.key, &version.definition);
                let key = (manifest.clone(), tag.name.clone());
                let recount = Recount::new(context, *context.served.watch().borrow(), manifest);
                if self.clean.contains(&key)
                    || !recount.has_value(&tag.name, tag.kind, &people).await?
                {
                    clean.insert(key);
                } else {
                    affected.push(version);
                }
            }
            if !affected.is_empty() {
                rewrite_versions(context, &affected, &self.refusing).await?;
            }
        }
        (self.checked, self.clean) = (now, clean);
        Ok(())
    }
}
