//! The order of profile templates, and listing and deleting them.

use std::cmp::Reverse;

use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{Command, DataObject, RequestId},
    limits::TEMPLATE_PRIORITY_DEFAULT,
    schema::{Name, TemplateDefinition},
    segment::Expr,
};

use super::definitions::CatalogService;
use crate::{
    error::{Error, Result},
    proposal::propose_accepted,
};

/// Reorders templates that are sorted by priority. Those with a condition and the default priority
/// precede every catch-all, the most specific first. All others keep their order.
pub(in crate::service) fn in_trial_order(
    mut templates: Vec<&TemplateDefinition>,
) -> Vec<&TemplateDefinition> {
    let fixed = templates
        .iter()
        .take_while(|one| one.priority < TEMPLATE_PRIORITY_DEFAULT && conditions(&one.expr) > 0)
        .count();
    templates[fixed..].sort_by_key(|one| {
        Reverse(match one.priority {
            TEMPLATE_PRIORITY_DEFAULT => conditions(&one.expr),
            _ => 0,
        })
    });
    templates
}

/// The number of conditions that a person must all meet.
fn conditions(expr: &Expr) -> usize {
    match expr {
        Expr::All => 0,
        Expr::And(all) => all.len(),
        _ => 1,
    }
}

impl CatalogService {
    /// Templates of an index, those first that are used first; `None`: as they are now.
    ///
    /// # Errors
    /// Expired; Unavailable where no leader is heard of.
    pub(crate) async fn templates(
        &self,
        index: Option<LogIndex>,
    ) -> Result<Vec<TemplateDefinition>> {
        let (catalog, index) = self.context.defined_at(index).await?;
        let templates = in_trial_order(catalog.templates_at(index));
        Ok(templates.into_iter().cloned().collect())
    }

    /// Removes a template.
    ///
    /// # Errors
    /// NotFound, and those of proposing.
    pub(crate) async fn delete_template(
        &self,
        name: &str,
        request: Option<RequestId>,
    ) -> Result<LogIndex> {
        let name = Name::new(name).map_err(|error| Error::wrap(ErrorKind::Invalid, &error))?;
        self.context
            .authorize_change(DataObject::Template(name.clone()))
            .await?;
        let command = Command::DeleteTemplate { name };
        self.context.reaches(command.level()).await;
        let applied = propose_accepted(&self.context.raft, command, request).await?;
        Ok(applied.index)
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::document::{Document, parse_documents};

    use super::*;

    #[test]
    fn a_specific_template_precedes_a_catch_all_unless_it_has_a_priority() {
        let by_priority = [
            "complaint, priority: 10, when: rating < 2",
            "lead, priority: 30",
            "shadowed, priority: 40, when: spent > 0",
            "anybody",
            "buyer, when: spent > 0",
            "loyal, when: spent > 0 AND visits > 5",
            "last, priority: 200, when: spent > 0",
        ];
        let mut templates = Vec::new();
        for keys in by_priority {
            let text = format!("{{template: {keys}, sections: [{{heading: A, tags: [spent]}}]}}");
            let parsed = parse_documents(&text, "a.yaml").unwrap().pop();
            let Some(Document::Template(template)) = parsed else {
                panic!("{text}");
            };
            templates.push(template);
        }
        let ordered = in_trial_order(templates.iter().collect());
        let names = Vec::from_iter(ordered.iter().map(|one| one.name.as_str()));
        assert_eq!(
            names.join(" "),
            "complaint loyal buyer lead shadowed anybody last"
        );
    }
}
