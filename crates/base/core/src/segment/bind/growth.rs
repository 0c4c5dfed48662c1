//! Binds `growth(current, base)`. Comparisons multiply instead of dividing, to avoid rounding.
//!
//! The operands appear several times in the plan. Each is bound once, and the size of the copies is
//! checked before they are made, because nested `growth` calls double it at every level.

use super::{error::BindError, fold::folded, fold::literal, set::Binder};
use crate::{
    limits::SEGMENT_REPEATED_BYTES_MAX,
    segment::{
        plan::{Node, NodeKind},
        tree::{ArithmeticOp, CompareOp, Literal, Scalar},
    },
    value::{Value, ValueType},
};

const FORM: &str = "compare it directly with a number: growth(…) >= 1.2";

/// One operand of a comparison that involves `growth()`.
enum Side {
    Growth(Growth),
    Number(Node),
}

/// The bound arguments of a `growth()` call.
struct Growth {
    current: Node,
    base: Node,
    infinite: bool,
}

impl Binder<'_> {
    /// Binds `growth()` as a number: `current / base`, or NULL unless the base is positive.
    pub(super) fn growth(&mut self, scalar: &Scalar) -> Result<Node, BindError> {
        let Side::Growth(growth) = self.side(scalar, scalar)? else {
            return Err(Self::misfit(scalar, "expected a growth() call", ""));
        };
        if growth.infinite {
            let problem = "growth() with on_zero => 'infinite' cannot be used as a number";
            return Err(Self::misfit(scalar, problem, FORM));
        }
        let Growth { current, base, .. } = growth;
        self.repeat(&[&base], scalar)?;
        let quotient = Self::computed(ArithmeticOp::Div, current, base.clone(), scalar)?;
        let value_type = quotient.value_type;
        let kind = NodeKind::Case {
            branches: vec![(positive(base), quotient)],
            otherwise: None,
        };
        Ok(folded(value_type, kind))
    }

    /// A comparison, BETWEEN or IN over growth; `None` for anything else.
    pub(super) fn growth_predicate(
        &mut self,
        scalar: &Scalar,
    ) -> Result<Option<NodeKind>, BindError> {
        let is_growth = |scalar: &Scalar| matches!(scalar, Scalar::Growth { .. });
        match scalar {
            Scalar::Compare { op, left, right } if is_growth(left) || is_growth(right) => {
                let (left, right) = (self.side(left, scalar)?, self.side(right, scalar)?);
                Ok(Some(self.meet(*op, (&left, &right), scalar)?.kind))
            }
            Scalar::Between {
                value,
                low,
                high,
                negated,
            } if is_growth(value) || is_growth(low) || is_growth(high) => {
                let value = self.side(value, scalar)?;
                let (low, high) = (self.side(low, scalar)?, self.side(high, scalar)?);
                let above = self.meet(CompareOp::GtEq, (&value, &low), scalar)?;
                let below = self.meet(CompareOp::LtEq, (&value, &high), scalar)?;
                Ok(Some(negated_if(
                    *negated,
                    NodeKind::And(vec![above, below]),
                )))
            }
            Scalar::In {
                value,
                list,
                negated,
            } if is_growth(value) => {
                let value = self.side(value, scalar)?;
                let mut equal = Vec::with_capacity(list.len());
                for item in list {
                    equal.push(match item {
                        Literal::Null => literal(ValueType::Bool, Value::Null),
                        item => {
                            let item = self.side(&Scalar::Literal(item.clone()), scalar)?;
                            self.meet(CompareOp::Eq, (&value, &item), scalar)?
                        }
                    });
                }
                Ok(Some(negated_if(*negated, NodeKind::Or(equal))))
            }
            _ => Ok(None),
        }
    }

    fn side(&mut self, scalar: &Scalar, part: &Scalar) -> Result<Side, BindError> {
        match scalar {
            Scalar::Growth {
                current,
                base,
                infinite,
            } => Ok(Side::Growth(Growth {
                current: self.number(current, part)?,
                base: self.number(base, part)?,
                infinite: *infinite,
            })),
            Scalar::Literal(Literal::Null) => {
                let problem = "a comparison with NULL is never true";
                Err(Self::misfit(part, problem, "use IS NULL or IS NOT NULL"))
            }
            _ => self.number(scalar, part).map(Side::Number),
        }
    }

    fn meet(
        &mut self,
        op: CompareOp,
        (left, right): (&Side, &Side),
        part: &Scalar,
    ) -> Result<Node, BindError> {
        match (left, right) {
            (Side::Growth(growth), Side::Number(factor)) => self.grown(growth, op, factor, part),
            (Side::Number(factor), Side::Growth(growth)) => {
                self.grown(growth, op.mirrored(), factor, part)
            }
            (Side::Number(left), Side::Number(right)) => {
                self.repeat(&[left, right], part)?;
                Ok(comparison(op, left.clone(), right.clone()))
            }
            (Side::Growth(_), Side::Growth(_)) => {
                let problem = "two growth() calls cannot be compared with each other";
                Err(Self::misfit(part, problem, FORM))
            }
        }
    }

    /// The condition `current op factor × base`, which applies if the base is positive.
    fn grown(
        &mut self,
        growth: &Growth,
        op: CompareOp,
        factor: &Node,
        part: &Scalar,
    ) -> Result<Node, BindError> {
        let (current, base) = (&growth.current, &growth.base);
        self.repeat(&[current, base, factor], part)?;
        let wanted = Self::computed(ArithmeticOp::Mul, factor.clone(), base.clone(), part)?;
        let compared = comparison(op, current.clone(), wanted);
        let mut branches = vec![(positive(base.clone()), compared)];
        if growth.infinite {
            // Infinite growth exceeds every number, but a NULL factor still gives NULL.
            let holds = matches!(op, CompareOp::Gt | CompareOp::GtEq | CompareOp::NotEq);
            let own = if holds {
                CompareOp::Eq
            } else {
                CompareOp::NotEq
            };
            let known = comparison(own, factor.clone(), factor.clone());
            branches.push((positive(current.clone()), known));
        }
        let kind = NodeKind::Case {
            branches,
            otherwise: None,
        };
        Ok(folded(ValueType::Bool, kind))
    }

    /// Charges a further copy of `values` to the plan's size limit, and fails if it is exceeded.
    pub(super) fn repeat(&mut self, values: &[&Node], part: &Scalar) -> Result<(), BindError> {
        self.repeated_bytes += values.iter().map(|value| bytes(value)).sum::<usize>();
        if self.repeated_bytes <= SEGMENT_REPEATED_BYTES_MAX {
            return Ok(());
        }
        let problem = "the expression is too large after expanding growth() or dates";
        let hint = "compute the operands as separate tags";
        Err(Self::misfit(part, problem, hint))
    }
}

/// The approximate size of a value in a plan, in bytes.
fn bytes(value: &Node) -> usize {
    let of_constant = |value: &Value| match value {
        Value::Text(text) => size_of::<Value>() + text.len(),
        _ => size_of::<Value>(),
    };
    let mut total = 0;
    let mut open = vec![value];
    while let Some(node) = open.pop() {
        total += size_of::<Node>();
        total += match &node.kind {
            NodeKind::Literal(value) => of_constant(value),
            NodeKind::In { list, .. } => list.iter().map(of_constant).sum(),
            NodeKind::Has { texts, .. } => {
                let texts = texts.iter().map(|text| size_of::<String>() + text.len());
                texts.sum()
            }
            NodeKind::Like { pattern: text, .. }
            | NodeKind::Prefix { start: text, .. }
            | NodeKind::Contains { part: text, .. } => text.len(),
            _ => 0,
        };
        open.extend(node.operands());
    }
    total
}

fn comparison(op: CompareOp, left: Node, right: Node) -> Node {
    let (left, right) = (Box::new(left), Box::new(right));
    folded(ValueType::Bool, NodeKind::Compare { op, left, right })
}

fn positive(value: Node) -> Node {
    comparison(CompareOp::Gt, value, literal(ValueType::Int, Value::Int(0)))
}

fn negated_if(negated: bool, kind: NodeKind) -> NodeKind {
    match negated {
        true => NodeKind::Not(Box::new(folded(ValueType::Bool, kind))),
        false => kind,
    }
}
