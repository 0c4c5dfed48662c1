//! The order in which profile templates are tried for a person.

use std::cmp::Reverse;

use tagma_core::{limits::TEMPLATE_PRIORITY_DEFAULT, schema::TemplateDefinition, segment::Expr};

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
