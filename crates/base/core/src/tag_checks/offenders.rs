//! The people who violate a tag's test, as a predicate that shards evaluate.

use crate::{
    schema::{Millionths, TagKind, TagTest},
    segment::{CompareOp, Node, NodeKind, Predicate},
    value::Value,
};

/// The people who violate a test of the tag in slot 0 of the plan; `None` if the test is not about
/// individual people. `others` are the strings of a set tag that the test does not list.
pub fn offenders(test: &TagTest, kind: TagKind, others: &[String]) -> Option<Predicate> {
    let value = || Box::new(Node::tag(0, kind.value_type()));
    match test {
        TagTest::Range { min, max } => {
            let beyond = |op, end: &Value| {
                Predicate::condition(NodeKind::Compare {
                    op,
                    left: value(),
                    right: literal(end),
                })
            };
            let below = min.as_ref().map(|min| beyond(CompareOp::Lt, min));
            let above = max.as_ref().map(|max| beyond(CompareOp::Gt, max));
            match (below, above) {
                (Some(below), Some(above)) => Some(Predicate::Or(vec![below, above])),
                (below, above) => below.or(above),
            }
        }
        TagTest::Accepted(_) if kind == TagKind::Set => match others {
            [] => None,
            texts => Some(Predicate::condition(NodeKind::Has {
                value: value(),
                texts: texts.to_vec(),
                all: false,
            })),
        },
        TagTest::Accepted(values) => Some(Predicate::condition(NodeKind::In {
            value: value(),
            list: values.clone(),
            negated: true,
        })),
        // A minimum coverage is violated by the people without a value. A maximum has no specific
        // violators.
        TagTest::Coverage { max, .. } if *max == Millionths::ALL => {
            Some(Predicate::condition(NodeKind::IsNull {
                value: value(),
                negated: false,
            }))
        }
        TagTest::Coverage { .. } | TagTest::Rows { .. } | TagTest::Drift { .. } => None,
    }
}

fn literal(value: &Value) -> Box<Node> {
    Box::new(Node::literal(value.clone()))
}
