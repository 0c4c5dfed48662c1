//! Compiles a leaf that reads one tag into a set of values, and one that reads none into a
//! constant.

use std::sync::Arc;

use tagma_core::{
    Value,
    schema::TagKind,
    segment::{
        CompareOp, Node, NodeKind, Predicate,
        scalar::{self, EvalError},
    },
};

use super::{
    Error,
    calendar::days_where,
    domain::{ValueSet, values_where},
    interval::IntervalSet,
    program::{BoolSet, Step},
    ruler::Ruler,
    strings::by_every_text,
};
use crate::section::{Dictionary, TagSection, TextDictionary};

impl BoolSet {
    pub(super) fn complement(self) -> Self {
        Self {
            yes: !self.yes,
            no: !self.no,
            null: !self.null,
        }
    }
}

/// Compiles leaves against the sections of one shard.
pub(super) struct LeafCompiler<'a> {
    pub(super) sections: &'a [Option<Arc<TagSection>>],
}

impl<'a> LeafCompiler<'a> {
    pub(super) fn new(sections: &'a [Option<Arc<TagSection>>]) -> Self {
        Self { sections }
    }

    /// The leaf as a step that kernels can run; `None` if it must be computed for each person.
    pub(super) fn compile(&self, node: &Node, slots: &[usize]) -> Result<Option<Step>, Error> {
        let [slot] = *slots else {
            return Ok(match slots {
                [] => constant(node),
                _ => None,
            });
        };
        let Some(section) = self.sections[slot].as_deref() else {
            return Ok(constant(node));
        };
        let set = match section.kind() {
            TagKind::Bool => return Ok(bool_set(node).map(|set| Step::Bool { slot, set })),
            TagKind::Category => category_set(node, section.dictionary()?),
            TagKind::Set => return Ok(set_step(node, slot, section.dictionary()?)),
            TagKind::Text => text_set(node, section.texts()?),
            TagKind::Date => {
                values_where(node, Ruler::Kind(TagKind::Date)).or_else(|| days_where(node, section))
            }
            kind => values_where(node, Ruler::Kind(kind)),
        };
        Ok(set.map(|set| Step::values(slot, set)))
    }
}

/// Whether the condition `node` is TRUE when every tag that it reads has `value`.
fn holds(node: &Node, value: &Value) -> Result<bool, EvalError> {
    scalar::matches(node, &mut |_| value.clone())
}

/// Folds a leaf that reads no tag, or only an unpublished one, into a constant; `None` if it fails.
fn constant(node: &Node) -> Option<Step> {
    match holds(node, &Value::Null) {
        Ok(true) => Some(Step::All),
        Ok(false) => Some(Step::Nothing),
        // Defer the error: it must be reported only if there is a person to evaluate.
        Err(_) => None,
    }
}

fn bool_set(node: &Node) -> Option<BoolSet> {
    Some(BoolSet {
        yes: holds(node, &Value::Bool(true)).ok()?,
        no: holds(node, &Value::Bool(false)).ok()?,
        null: holds(node, &Value::Null).ok()?,
    })
}

fn category_set(node: &Node, dictionary: &Dictionary) -> Option<ValueSet> {
    by_lookup(node, dictionary).or_else(|| {
        let each = |visit: &mut dyn FnMut(&str, u32)| {
            dictionary.iter().for_each(|(text, code)| visit(text, code));
        };
        by_every_text(node, each)
    })
}

/// The codes of a text tag for which `node` is TRUE: ranges of the sorted strings if possible, else
/// by testing each string. Strings that updates added have unordered codes, and are handled like
/// those of a category.
fn text_set(node: &Node, texts: &TextDictionary) -> Option<ValueSet> {
    let Some(mut set) = values_where(node, Ruler::Texts(texts)) else {
        return by_every_text(node, |visit| texts.each(visit));
    };
    let (first, added) = texts.added();
    if !added.is_empty() {
        let below = |end: usize| IntervalSet::range(0, end as i128 - 1);
        let own = category_set(node, added)?.raws;
        let own = own.intersection(&below(added.len()));
        let shift = |(low, high): &(i64, i64)| (low + i64::from(first), high + i64::from(first));
        let own = IntervalSet::from_ranges(own.ranges().iter().map(shift).collect());
        set.raws = set.raws.intersection(&below(first as usize)).union(&own);
    }
    Some(set)
}

/// Compiles `=`, `<>`, IN and IS NULL on a category by looking up each constant in the dictionary.
/// `None` for other conditions.
fn by_lookup(node: &Node, dictionary: &Dictionary) -> Option<ValueSet> {
    let codes = |texts: &[Value]| -> Option<IntervalSet> {
        let mut codes = Vec::with_capacity(texts.len());
        for text in texts {
            match text {
                Value::Null => {}
                Value::Text(text) => codes.extend(dictionary.code(text).map(i64::from)),
                _ => return None,
            }
        }
        Some(IntervalSet::from_values(codes))
    };
    let values = |raws| Some(ValueSet { raws, null: false });
    match &node.kind {
        NodeKind::Compare { op, left, right } => {
            let literal = match (&left.kind, &right.kind) {
                (NodeKind::Tag(_), NodeKind::Literal(value))
                | (NodeKind::Literal(value), NodeKind::Tag(_)) => value,
                _ => return None,
            };
            match op {
                CompareOp::Eq | CompareOp::NotEq if literal.is_null() => Some(ValueSet::empty()),
                CompareOp::Eq => values(codes(std::slice::from_ref(literal))?),
                CompareOp::NotEq => values(codes(std::slice::from_ref(literal))?.complement()),
                _ => None,
            }
        }
        NodeKind::In {
            value,
            list,
            negated,
        } if matches!(value.kind, NodeKind::Tag(_)) => match negated {
            false => values(codes(list)?),
            true if list.iter().any(Value::is_null) => Some(ValueSet::empty()),
            true => values(codes(list)?.complement()),
        },
        NodeKind::IsNull { value, negated } if matches!(value.kind, NodeKind::Tag(_)) => {
            Some(ValueSet::absent(*negated))
        }
        _ => None,
    }
}

/// Compiles `has_any`, `has_all` and IS NULL on a set tag. `None` for other conditions.
fn set_step(node: &Node, slot: usize, dictionary: &Dictionary) -> Option<Step> {
    match &node.kind {
        NodeKind::Has { value, texts, all } if matches!(value.kind, NodeKind::Tag(_)) => {
            let codes = texts.iter().filter_map(|text| dictionary.code(text));
            let codes: Vec<u32> = codes.collect();
            let is_nobody = codes.is_empty() || (*all && codes.len() < texts.len());
            Some(match is_nobody {
                true => Step::Nothing,
                false => Step::Has {
                    slot,
                    codes,
                    all: *all,
                },
            })
        }
        NodeKind::IsNull { value, negated } if matches!(value.kind, NodeKind::Tag(_)) => {
            Some(Step::values(slot, ValueSet::absent(*negated)))
        }
        _ => None,
    }
}

/// The slots of the tags that a node reads, ascending.
pub(super) fn slots_of(node: &Node) -> Vec<usize> {
    let mut slots = Vec::new();
    collect_slots(node, &mut slots);
    slots.sort_unstable();
    slots.dedup();
    slots
}

/// The slots of the tags that the leaves of a predicate read, ascending.
pub(super) fn slots_of_set(set: &Predicate) -> Vec<usize> {
    let mut slots = Vec::new();
    for node in leaves([set]) {
        collect_slots(node, &mut slots);
    }
    slots.sort_unstable();
    slots.dedup();
    slots
}

/// The leaves of predicates, in no particular order.
pub(super) fn leaves<'a>(sets: impl IntoIterator<Item = &'a Predicate>) -> Vec<&'a Node> {
    let mut nodes = Vec::new();
    let mut open = Vec::from_iter(sets);
    while let Some(set) = open.pop() {
        match set {
            Predicate::All
            | Predicate::Nothing
            | Predicate::Below(_)
            | Predicate::Lots { .. }
            | Predicate::People(_)
            | Predicate::Held(_)
            | Predicate::Listed(_)
            | Predicate::Selected(_) => {}
            Predicate::And(parts) | Predicate::Or(parts) => open.extend(parts),
            Predicate::Not(inner) => open.push(inner),
            Predicate::Leaf(node) => nodes.push(node),
        }
    }
    nodes
}

fn collect_slots(node: &Node, slots: &mut Vec<usize>) {
    if let NodeKind::Tag(slot) = node.kind {
        slots.push(slot);
    }
    for child in node.operands() {
        collect_slots(child, slots);
    }
}
