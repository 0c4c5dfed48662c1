//! What the tags of a run read: told with every version, and the reason why some of them wait.

use std::collections::BTreeMap;

use tagma_core::{
    LogIndex,
    catalog::{ApplyDocuments, Catalog},
    job::{RulePlan, TagInputs},
    schema::{Name, TagDefinition},
};
use tagma_sql::SqlRuntime;

use crate::service::catalog::staged::StagedCatalog;

/// Plans the tags of a run.
pub(super) struct Reader<'a> {
    pub(super) sql: &'a SqlRuntime,
    pub(super) catalog: &'a Catalog,
    pub(super) index: LogIndex,
    pub(super) zone: &'a str,
}

impl Reader<'_> {
    /// What each tag reads, in their order. Of a tag that cannot be planned nothing is known: the
    /// shards say what is wrong with it.
    pub(super) async fn inputs(
        &self,
        tags: &[TagDefinition],
        rules: &[RulePlan],
    ) -> Vec<TagInputs> {
        let nothing = ApplyDocuments::default();
        let staged = StagedCatalog::new(self.catalog, &nothing, self.zone);
        let mut inputs = Vec::with_capacity(tags.len());
        for tag in tags {
            let (tables, names) = match rules.iter().find(|plan| plan.tag == tag.name) {
                Some(plan) => of_rules(plan),
                None => match staged.query(self.sql, tag).await {
                    Ok(query) => (names(query.reads_tables), names(query.reads_tags)),
                    Err(_) => (Vec::new(), Vec::new()),
                },
            };
            let version = |name: Name| {
                let is_new = tags.iter().any(|other| other.name == name) && name != tag.name;
                let published = self.catalog.version_at(name.as_str(), self.index);
                let version = published.filter(|_| !is_new).map(|p| p.version);
                (name, version)
            };
            inputs.push(TagInputs {
                tables: tables.into_iter().collect(),
                tags: names.into_iter().map(version).collect::<BTreeMap<_, _>>(),
            });
        }
        inputs
    }
}

fn of_rules(plan: &RulePlan) -> (Vec<Name>, Vec<Name>) {
    let sources = plan.conditions.rows.sources.iter();
    let tables = sources.flat_map(|source| {
        let joined = source.join.iter().map(|join| join.table.name.clone());
        [source.table.name.clone()].into_iter().chain(joined)
    });
    let tags = plan.conditions.tags.iter().map(|slot| slot.name.clone());
    (tables.collect(), tags.collect())
}

fn names(texts: impl IntoIterator<Item = String>) -> Vec<Name> {
    let names = texts.into_iter().filter_map(|text| Name::new(&text).ok());
    names.collect()
}
