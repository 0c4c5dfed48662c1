//! Replaces tags with their definitions, to preview a segment as it will be after the tags run.

use super::tree::{Expr, Literal, Scalar};
use crate::{limits::SEGMENT_NODES_MAX, schema::Name, value::Value};

/// A substitute for a tag.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StandIn {
    /// An expression that computes each person's value.
    Value(Scalar),
    /// Ordered sets: a person gets the value of the first set that contains them.
    FirstOf {
        /// Sets with their values.
        sets: Vec<(Expr, Value)>,
        /// Whether people in none of the sets keep the tag's current value, instead of getting
        /// NULL.
        keeps: bool,
    },
}

/// Returns the substitute for a tag name as written, or `None` to keep the tag.
type StandIns<'a> = &'a dyn Fn(&Name) -> Option<StandIn>;

impl Expr {
    /// The expression with tags replaced by their substitutes. The metric of `top()` must be one
    /// value, so a tag there is not replaced by sets. No tag is replaced by sets if the result
    /// would be too large ([`Self::is_too_large_with`]).
    #[must_use]
    pub fn with_stand_ins(&self, of: StandIns<'_>) -> Self {
        let values = |tag: &Name| of(tag).filter(|one| matches!(one, StandIn::Value(_)));
        match self.is_too_large_with(of) {
            true => self.replaced(&values).normalize(),
            false => self.replaced(of).normalize(),
        }
    }

    /// Whether substituting sets for tags would exceed the node limit. The cases multiply when one
    /// leaf has several such tags.
    pub fn is_too_large_with(&self, of: StandIns<'_>) -> bool {
        let (mut nodes, mut open) = (0_usize, vec![self]);
        while let Some(expr) = open.pop() {
            match expr {
                Self::Leaf(value) => nodes = nodes.saturating_add(nodes_of_leaf(value, of)),
                _ => expr.each_child(&mut |child| open.push(child)),
            }
        }
        nodes > SEGMENT_NODES_MAX
    }

    fn replaced(&self, of: StandIns<'_>) -> Self {
        let all = |items: &[Self]| items.iter().map(|item| item.replaced(of)).collect();
        match self {
            Self::And(items) => Self::And(all(items)),
            Self::Or(items) => Self::Or(all(items)),
            Self::Not(inner) => Self::Not(Box::new(inner.replaced(of))),
            Self::Leaf(value) => leaf(with_values(value.clone(), of), of, &[]),
            Self::Top {
                metric,
                amount,
                within,
            } => Self::Top {
                metric: with_values(metric.clone(), of),
                amount: *amount,
                within: Box::new(within.replaced(of)),
            },
            Self::Sample {
                amount,
                seed,
                within,
            } => Self::Sample {
                amount: *amount,
                seed: *seed,
                within: Box::new(within.replaced(of)),
            },
            Self::All | Self::Nothing | Self::Segment(_) | Self::List(_) | Self::Bucket { .. } => {
                self.clone()
            }
        }
    }
}

/// The number of nodes that [`leaf`] produces for a value, before simplification.
fn nodes_of_leaf(value: &Scalar, of: StandIns<'_>) -> usize {
    let cases = value.tags().into_iter().filter_map(|tag| match of(tag)? {
        // The people in none of the sets are one more case.
        StandIn::FirstOf { sets, .. } => Some(sets.len() + 1),
        StandIn::Value(_) => None,
    });
    // Each case contains the value once, its own set, and the negations of the sets before it.
    cases.fold(value.measure().nodes, |nodes, cases| {
        nodes.saturating_add(cases + 1).saturating_mul(cases)
    })
}

/// Splits a leaf into one case per set of a tag, in which the tag is constant. Skips `done` tags.
fn leaf(value: Scalar, of: StandIns<'_>, done: &[Name]) -> Expr {
    let by_sets = |tag: &Name| match of(tag)? {
        StandIn::FirstOf { sets, keeps } => Some((tag.clone(), sets, keeps)),
        StandIn::Value(_) => None,
    };
    let open = |tag: &&Name| !done.contains(tag);
    let next = value.tags().into_iter().filter(open).find_map(by_sets);
    let Some((tag, sets, keeps)) = next else {
        return Expr::Leaf(value);
    };
    let done = [done, std::slice::from_ref(&tag)].concat();
    let mut parts = Vec::with_capacity(sets.len() + 1);
    let mut earlier: Vec<Expr> = Vec::with_capacity(sets.len() + 1);
    for (set, constant) in sets {
        let holds = leaf(with_constant(value.clone(), &tag, &constant), of, &done);
        let mut part = earlier.clone();
        part.extend([set.clone(), holds]);
        parts.push(Expr::And(part));
        earlier.push(Expr::Not(Box::new(set)));
    }
    let rest = match keeps {
        true => value,
        false => with_constant(value, &tag, &Value::Null),
    };
    earlier.push(leaf(rest, of, &done));
    parts.push(Expr::And(earlier));
    Expr::Or(parts)
}

fn with_values(mut value: Scalar, of: StandIns<'_>) -> Scalar {
    if let Scalar::Tag(tag) = &value {
        return match of(tag) {
            Some(StandIn::Value(other)) => other,
            _ => value,
        };
    }
    value.each_child_mut(&mut |child| {
        let taken = std::mem::replace(child, Scalar::Now);
        *child = with_values(taken, of);
    });
    value
}

/// Replaces `tag` with `constant` in `value`.
fn with_constant(mut value: Scalar, tag: &Name, constant: &Value) -> Scalar {
    let is_tag = |value: &Scalar| matches!(value, Scalar::Tag(name) if name == tag);
    match &value {
        own if is_tag(own) => return Scalar::Literal(literal(constant)),
        // Sets have no literal form, so tests on the tag are evaluated here.
        Scalar::IsNull { value, negated } if is_tag(value) => {
            let is_null = *constant == Value::Null;
            return Scalar::Literal(Literal::Bool(is_null != *negated));
        }
        Scalar::Has { value, texts, all } if is_tag(value) => {
            return Scalar::Literal(has(constant, texts, *all));
        }
        _ => {}
    }
    value.each_child_mut(&mut |child| {
        let taken = std::mem::replace(child, Scalar::Now);
        *child = with_constant(taken, tag, constant);
    });
    value
}

fn has(set: &Value, texts: &[String], all: bool) -> Literal {
    let Value::Set(set) = set else {
        return Literal::Null;
    };
    let mut texts = texts.iter();
    Literal::Bool(match all {
        true => texts.all(|text| set.contains(text)),
        false => texts.any(|text| set.contains(text)),
    })
}

fn literal(value: &Value) -> Literal {
    match value {
        Value::Null | Value::Set(_) => Literal::Null,
        Value::Bool(value) => Literal::Bool(*value),
        Value::Int(value) => Literal::Int(*value),
        Value::Decimal { unscaled, scale } => Literal::Decimal {
            unscaled: *unscaled,
            scale: *scale,
        },
        Value::Text(text) => Literal::Text(text.clone()),
        Value::Date(days) => Literal::Date(*days),
        Value::Timestamp(micros) => Literal::Timestamp(*micros),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::segment::{CompareOp, parse};

    fn name(text: &str) -> Name {
        Name::new(text).expect("a name")
    }

    fn stands(expr: &str, keeps: bool) -> Expr {
        let set = |text| Expr::Segment(name(text));
        let of = |tag: &Name| match tag.as_str() {
            "stage" => Some(StandIn::FirstOf {
                sets: vec![
                    (set("first"), Value::Text("loyal".to_owned())),
                    (set("second"), Value::Text("active".to_owned())),
                ],
                keeps,
            }),
            "town" => Some(StandIn::Value(Scalar::Tag(name("city")))),
            _ => None,
        };
        let expr = parse(expr).expect("an expression");
        expr.with_stand_ins(&of)
    }

    #[test]
    fn a_tag_of_rules_is_a_constant_in_each_of_its_sets() {
        let text = |text: &str| Box::new(Scalar::Literal(Literal::Text(text.to_owned())));
        let is_loyal = |constant| {
            Expr::Leaf(Scalar::Compare {
                op: CompareOp::Eq,
                left: text(constant),
                right: text("loyal"),
            })
        };
        let [first, second] = ["first", "second"].map(|text| Expr::Segment(name(text)));
        let [not_first, not_second] = [&first, &second].map(|set| Expr::Not(Box::new(set.clone())));
        let nobody = Expr::Leaf(Scalar::Literal(Literal::Null));
        let expected = Expr::Or(vec![
            Expr::And(vec![first, is_loyal("loyal")]),
            Expr::And(vec![not_first.clone(), second, is_loyal("active")]),
            Expr::And(vec![not_first, not_second, nobody]),
        ]);
        assert_eq!(stands("stage = 'loyal'", false), expected);
        let kept = stands("stage IS NULL", true).to_string();
        assert!(kept.contains("AND stage IS NULL"), "{kept}");
    }

    #[test]
    fn a_value_takes_the_place_of_its_tag_and_other_tags_stay() {
        let found = stands("town = 'x' AND age > 3", false);
        assert_eq!(found.to_string(), "city = 'x' AND age > 3");
    }

    #[test]
    fn tags_whose_cases_multiply_without_end_stay() {
        let of = |tag: &Name| match tag.as_str() {
            "town" => Some(StandIn::Value(Scalar::Tag(name("city")))),
            "city" => None,
            _ => Some(StandIn::FirstOf {
                sets: vec![(Expr::Segment(name("first")), Value::Int(1))],
                keeps: false,
            }),
        };
        let sum = |tags: usize, town: &str| {
            let tags: Vec<String> = (0..tags).map(|tag| format!("t{tag}")).collect();
            let text = format!("{} > 3 AND {town} = 'x'", tags.join(" + "));
            parse(&text).expect("an expression")
        };
        let many = sum(40, "town");
        assert!(many.is_too_large_with(&of));
        assert_eq!(many.with_stand_ins(&of), sum(40, "city"));
        let few = sum(3, "town");
        assert!(!few.is_too_large_with(&of));
        let found = few.with_stand_ins(&of).to_string();
        assert!(found.contains("city") && !found.contains("t1"), "{found}");
    }
}
