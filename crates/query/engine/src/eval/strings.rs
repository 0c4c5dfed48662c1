//! Evaluates a condition on a string tag once for each distinct string of the section.

use tagma_core::{
    Value,
    segment::{
        LikePattern, Node, NodeKind,
        scalar::{self, EvalError},
    },
};

use super::{domain::ValueSet, interval::IntervalSet};

/// A condition on one string. A LIKE pattern is compiled only once.
enum Test<'a> {
    Like(LikePattern, bool),
    Contains(&'a str),
    Other(&'a Node),
}

impl<'a> Test<'a> {
    fn of(node: &'a Node) -> Self {
        match &node.kind {
            NodeKind::Like {
                value,
                pattern,
                negated,
            } if is_tag(value) => Self::Like(LikePattern::new(pattern), *negated),
            NodeKind::Contains { value, part } if is_tag(value) => Self::Contains(part),
            _ => Self::Other(node),
        }
    }

    fn holds(&self, text: &str) -> Result<bool, EvalError> {
        match self {
            Self::Like(pattern, negated) => Ok(pattern.matches(text) != *negated),
            Self::Contains(part) => Ok(text.contains(part)),
            Self::Other(node) => scalar::matches(node, &mut |_| Value::Text(text.to_owned())),
        }
    }
}

fn is_tag(node: &Node) -> bool {
    matches!(node.kind, NodeKind::Tag(_))
}

/// The codes, and perhaps "no value", for which `node` is TRUE. It must read one tag. `each` calls
/// its argument with every string and its code. `None` if the condition fails for a string or NULL.
pub(super) fn by_every_text(
    node: &Node,
    each: impl FnOnce(&mut dyn FnMut(&str, u32)),
) -> Option<ValueSet> {
    let null = scalar::matches(node, &mut |_| Value::Null).ok()?;
    let test = Test::of(node);
    let mut codes = Vec::new();
    let mut fails = false;
    each(&mut |text, code| match test.holds(text) {
        Ok(true) => codes.push(i64::from(code)),
        Ok(false) => {}
        Err(_) => fails = true,
    });
    (!fails).then(|| ValueSet {
        raws: IntervalSet::from_values(codes),
        null,
    })
}
