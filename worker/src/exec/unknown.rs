//! Finds the values that a plan compares with category and set tags but that no person has.
//!
//! A value is reported only if none of the queried shards has it. The coordinator then keeps the
//! values that every worker reports.

use std::collections::BTreeSet;
use std::sync::Arc;

use tagma_core::Value;
use tagma_core::schema::TagKind;
use tagma_core::segment::{Node, NodeKind, Predicate, TagSlot, Warning};

use super::error::Result;
use super::units::Target;

type Named = BTreeSet<(usize, String)>;

/// A warning for each value in the plan that none of the targets has, sorted.
pub(super) fn unknown_values(targets: &[Arc<Target>]) -> Result<Vec<Warning>> {
    let Some(first) = targets.first() else {
        return Ok(Vec::new());
    };
    let plan = first.plan();
    let mut unknown = Named::new();
    for predicate in &plan.predicates {
        of_predicate(predicate, &plan.tags, &mut unknown);
    }
    for target in targets {
        if unknown.is_empty() {
            break;
        }
        let mut kept = Named::new();
        for (slot, value) in unknown {
            let known = match target.sections().get(slot) {
                Some(Some(section)) => {
                    let dictionary = section
                        .dictionary()
                        .map_err(tagma_engine::eval::Error::from);
                    dictionary?.code(&value).is_some()
                }
                _ => false,
            };
            if !known {
                kept.insert((slot, value));
            }
        }
        unknown = kept;
    }
    let warning = |(slot, value): (usize, String)| {
        let tag = plan.tags.get(slot)?.name.clone();
        Some(Warning::UnknownValue { tag, value })
    };
    let warnings: BTreeSet<Warning> = unknown.into_iter().filter_map(warning).collect();
    Ok(warnings.into_iter().collect())
}

fn of_predicate(predicate: &Predicate, tags: &[TagSlot], named: &mut Named) {
    match predicate {
        Predicate::All
        | Predicate::Nothing
        | Predicate::Below(_)
        | Predicate::Lots { .. }
        | Predicate::People(_)
        | Predicate::Held(_)
        | Predicate::Listed(_)
        | Predicate::Selected(_) => {}
        Predicate::And(parts) | Predicate::Or(parts) => {
            parts
                .iter()
                .for_each(|part| of_predicate(part, tags, named));
        }
        Predicate::Not(inner) => of_predicate(inner, tags, named),
        Predicate::Leaf(node) => of_node(node, tags, named),
    }
}

fn of_node(node: &Node, tags: &[TagSlot], named: &mut Named) {
    match &node.kind {
        NodeKind::Compare { left, right, .. } => match (&left.kind, &right.kind) {
            (NodeKind::Tag(slot), NodeKind::Literal(value))
            | (NodeKind::Literal(value), NodeKind::Tag(slot)) => add(*slot, value, tags, named),
            _ => {}
        },
        NodeKind::In { value, list, .. } => {
            if let NodeKind::Tag(slot) = &value.kind {
                list.iter().for_each(|value| add(*slot, value, tags, named));
            }
        }
        NodeKind::Has { value, texts, .. } => {
            if let NodeKind::Tag(slot) = &value.kind {
                let texts = texts.iter().cloned().map(Value::Text);
                texts.for_each(|text| add(*slot, &text, tags, named));
            }
        }
        NodeKind::And(parts) | NodeKind::Or(parts) => {
            parts.iter().for_each(|part| of_node(part, tags, named));
        }
        NodeKind::Not(inner) => of_node(inner, tags, named),
        _ => {}
    }
}

/// Adds a value only for a published category or set tag. An unpublished tag has no values at all,
/// so a missing one is not a sign of a typo.
fn add(slot: usize, value: &Value, tags: &[TagSlot], named: &mut Named) {
    let has_few = |tag: &TagSlot| {
        matches!(tag.kind, TagKind::Category | TagKind::Set) && tag.version.is_some()
    };
    if let (Value::Text(text), Some(true)) = (value, tags.get(slot).map(has_few)) {
        named.insert((slot, text.clone()));
    }
}
