//! Which changes need approval: those of a tag that an approval rule selects, and those that can
//! change its values through the tags, segments, business events and metrics that it reads.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use tagma_core::{
    Diagnostic, ErrorKind, Message,
    catalog::{Catalog, DefinitionKind, DefinitionRef, POLICY_PREFIX},
    document::TagPolicy,
    schema::Name,
};

use super::graph::{DefinitionGraph, Transition, current_tags, tag_ref};
use crate::{
    error::{Error, Result},
    service::Context,
};

/// Keys that do not affect the values of a definition's readers. `display` does, because
/// expressions can name a tag by it.
const DESCRIPTIVE_KEYS: [&str; 12] = [
    "description",
    "owner",
    "category",
    "level",
    "history",
    "standing",
    "status",
    "replaced_by",
    "origin",
    "values",
    "confirmed",
    "format",
];

/// The maximum number of definitions that a message names.
const NAMED_MAX: usize = 5;

/// The tag policy that a catalog stores, if any.
pub(in crate::service) fn stored_policy(catalog: &Catalog) -> Result<Option<TagPolicy>> {
    let record = catalog.records_under(POLICY_PREFIX).next();
    let policy = record.map(|(_, record)| TagPolicy::from_json(&record.body));
    policy.transpose().map_err(|problem| {
        Error::new(
            ErrorKind::Corrupt,
            format!("cannot read the policy: {problem}"),
        )
    })
}

/// The changed definitions that need approval, each with a rule that requires it.
#[derive(Debug, Default)]
pub(in crate::service) struct Approvals(BTreeMap<DefinitionRef, Name>);

impl Approvals {
    /// Adds the changes of `transition` that need approval. The definitions both before and after
    /// it are checked, so that a change cannot avoid a rule by moving a tag out of it.
    pub(in crate::service) fn add_changes(&mut self, policy: &TagPolicy, transition: &Transition) {
        for graph in [&transition.before, &transition.after] {
            for (definition, rule, is_selected) in governed(policy, graph) {
                let Some(change) = transition.changes.get(&definition) else {
                    continue;
                };
                let mut keys = change.keys.iter();
                let is_descriptive =
                    !change.keys.is_empty() && keys.all(|one| DESCRIPTIVE_KEYS.contains(&one.key));
                if is_selected || !is_descriptive {
                    self.0.entry(definition).or_insert(rule);
                }
            }
        }
    }

    pub(in crate::service) fn rules(&self) -> Vec<String> {
        let rules: BTreeSet<String> = self.0.values().map(Name::to_string).collect();
        rules.into_iter().collect()
    }

    /// What needs approval and how to get it; `None` if nothing does.
    pub(in crate::service) fn notice(&self) -> Option<Message> {
        if self.0.is_empty() {
            return None;
        }
        let named = self.0.keys().take(NAMED_MAX);
        let named = named.map(|one| format!("{} `{}`", one.kind.document(), one.name));
        let mut named = Vec::from_iter(named).join(", ");
        if self.0.len() > NAMED_MAX {
            named = format!("{named} and {} more", self.0.len() - NAMED_MAX);
        }
        let rules = self.rules();
        let text = format!(
            "changing {named} needs approval under policy rule `{}`: request it in the console or \
             with `tagma change create`",
            rules.join("`, `")
        );
        let diagnostic = Diagnostic::new("approval_required").with("rules", rules.join(", "));
        Some(Message::new(text, diagnostic))
    }

    /// # Errors
    /// PermissionDenied if anything needs approval.
    pub(in crate::service) fn require_none(&self) -> Result<()> {
        let Some(message) = self.notice() else {
            return Ok(());
        };

        Err(Error::new(ErrorKind::PermissionDenied, message))
    }
}

/// The tags that approval rules select (`true`) and the definitions other than tables that they
/// read, also indirectly (`false`), each with the rule.
fn governed(policy: &TagPolicy, graph: &DefinitionGraph) -> Vec<(DefinitionRef, Name, bool)> {
    let mut found = Vec::new();
    for tag in current_tags(&graph.catalog) {
        let Some(rule) = policy.approval_rule(tag) else {
            continue;
        };
        let inputs = graph.upstream(&tag_ref(tag)).into_iter();
        let inputs = inputs.filter(|input| input.kind != DefinitionKind::Table);
        found.push((tag_ref(tag), rule.clone(), true));
        found.extend(inputs.map(|input| (input, rule.clone(), false)));
    }
    found
}

/// Rejects a direct deletion or rollback of a tag if it needs approval. `catalog` must be the whole
/// catalog, not a caller's view.
///
/// # Errors
/// PermissionDenied.
pub(in crate::service) async fn refuse_unapproved(
    context: &Context,
    catalog: &Arc<Catalog>,
    tag: &Name,
) -> Result<()> {
    let Some(policy) = stored_policy(catalog)? else {
        return Ok(());
    };
    let graph = DefinitionGraph::of(context, catalog).await;
    let changed = DefinitionRef::new(DefinitionKind::Tag, tag);
    let found = governed(&policy, &graph).into_iter();
    let found = found.filter_map(|(one, rule, _)| (one == changed).then_some((one, rule)));
    Approvals(found.collect()).require_none()
}
