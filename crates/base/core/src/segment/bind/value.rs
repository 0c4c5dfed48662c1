//! Binds values and conditions, assigning a type to every node.

use super::{
    error::BindError,
    family::{Family, common, family},
    fold::{folded, literal},
    set::Binder,
};
use crate::{
    number::{division_scale, product_scale},
    segment::{
        plan::{Node, NodeKind},
        tree::{ArithmeticOp, Literal, Scalar},
    },
    time::local_date,
    value::{Value, ValueType},
};

impl Binder<'_> {
    /// Binds a condition, which must be a boolean or NULL.
    pub(super) fn condition(&mut self, scalar: &Scalar) -> Result<Node, BindError> {
        let node = self.value(scalar, Some(ValueType::Bool))?;
        match family(node.value_type) {
            Family::Bool | Family::Null => Ok(node),
            _ => Err(Self::misfit(
                scalar,
                format!("expected a condition but found type {}", node.value_type),
                "compare it with a value",
            )),
        }
    }

    /// Binds a value of any type but a set. `wanted` is the expected type, for string literals.
    pub(super) fn value(
        &mut self,
        scalar: &Scalar,
        wanted: Option<ValueType>,
    ) -> Result<Node, BindError> {
        let node = self.any_value(scalar, wanted)?;
        if node.value_type != ValueType::Set {
            return Ok(node);
        }
        let problem = format!("expected a single value but found the set `{scalar}`");
        let hint = format!("use has_any({scalar}, 'a', 'b'), has_all(…) or IS NULL");
        Err(Self::misfit(scalar, problem, &hint))
    }

    /// Binds a value of any type, including a set.
    pub(super) fn any_value(
        &mut self,
        scalar: &Scalar,
        wanted: Option<ValueType>,
    ) -> Result<Node, BindError> {
        match scalar {
            Scalar::Column(_)
            | Scalar::Subquery(_)
            | Scalar::Exists(_)
            | Scalar::Sequence(_)
            | Scalar::FunnelStep(_)
            | Scalar::PathStep(_) => self.of_rows(scalar),
            Scalar::Growth { .. } => self.growth(scalar),
            Scalar::Tag(name) => self.tag(name),
            Scalar::VersionedTag(name, choice) => self.versioned_tag(name, *choice),
            Scalar::Literal(constant) => self.literal(constant, wanted, scalar),
            Scalar::Now => {
                let now = Value::Timestamp(self.as_of.0);
                Ok(literal(ValueType::Timestamp, now))
            }
            Scalar::Today => {
                let today = local_date(self.as_of.0, self.zone).map_err(BindError::AsOf)?;
                Ok(literal(ValueType::Date, Value::Date(today)))
            }
            Scalar::And(items) => self.logic(items, NodeKind::And),
            Scalar::Or(items) => self.logic(items, NodeKind::Or),
            Scalar::Not(inner) => {
                let inner = self.condition(inner)?;
                Ok(folded(ValueType::Bool, NodeKind::Not(Box::new(inner))))
            }
            Scalar::Case {
                branches,
                otherwise,
            } => self.case(branches, otherwise.as_deref(), wanted, scalar),
            Scalar::Coalesce(items) => {
                let items: Vec<&Scalar> = items.iter().collect();
                let (items, value_type) = self.unified(&items, wanted, scalar)?;
                Ok(folded(value_type, NodeKind::Coalesce(items)))
            }
            Scalar::Arithmetic { op, left, right } => self.arithmetic(*op, left, right, scalar),
            Scalar::Shift { value, by } => self.shift(value, *by, scalar),
            Scalar::DateTrunc { unit, value } => self.date_trunc(*unit, value, scalar),
            Scalar::DaysBetween { from, to } => self.days_between(from, to, scalar),
            Scalar::DatePart { part, value } => self.date_part(*part, value, scalar),
            Scalar::DaysUntilAnniversary(value) => self.days_until_anniversary(value, scalar),
            Scalar::Lower(value) => {
                let value = Box::new(self.text_operand(value, scalar)?);
                Ok(folded(ValueType::Text, NodeKind::Lower(value)))
            }
            _ => self
                .predicate(scalar)
                .map(|kind| folded(ValueType::Bool, kind)),
        }
    }

    /// As [`Self::meeting`], but converts dates to timestamps if the common type is a timestamp.
    fn unified(
        &mut self,
        operands: &[&Scalar],
        wanted: Option<ValueType>,
        part: &Scalar,
    ) -> Result<(Vec<Node>, ValueType), BindError> {
        let (mut nodes, whole) = self.meeting(operands, wanted, part)?;
        if whole == ValueType::Timestamp {
            nodes = nodes.into_iter().map(|node| self.lifted(node)).collect();
        }
        Ok((nodes, whole))
    }

    /// Binds operands that must be compatible, and finds their common type. String literals take
    /// the type of the other operands.
    pub(super) fn meeting(
        &mut self,
        operands: &[&Scalar],
        wanted: Option<ValueType>,
        part: &Scalar,
    ) -> Result<(Vec<Node>, ValueType), BindError> {
        let mut bound: Vec<Option<Node>> = Vec::with_capacity(operands.len());
        for operand in operands {
            let typed = !takes_type(operand);
            bound.push(typed.then(|| self.value(operand, None)).transpose()?);
        }
        let met = bound.iter().flatten().map(|node| node.value_type);
        let met = met
            .into_iter()
            .find(|met| *met != ValueType::Null)
            .or(wanted);
        let mut nodes = Vec::with_capacity(operands.len());
        for (operand, node) in operands.iter().zip(bound) {
            nodes.push(match node {
                Some(node) => node,
                None => match operand {
                    Scalar::Literal(constant) => self.literal(constant, met, part)?,
                    other => self.value(other, met)?,
                },
            });
        }
        let mut whole = ValueType::Null;
        for node in &nodes {
            let Some(wider) = common(whole, node.value_type) else {
                let problem = format!("incompatible types {whole} and {}", node.value_type);
                return Err(Self::misfit(
                    part,
                    problem,
                    meeting_hint(whole, node.value_type),
                ));
            };
            whole = wider;
        }
        Ok((nodes, whole))
    }

    fn case(
        &mut self,
        branches: &[(Scalar, Scalar)],
        otherwise: Option<&Scalar>,
        wanted: Option<ValueType>,
        part: &Scalar,
    ) -> Result<Node, BindError> {
        let mut conditions = Vec::with_capacity(branches.len());
        for (condition, _) in branches {
            conditions.push(self.condition(condition)?);
        }
        let values: Vec<&Scalar> = branches.iter().map(|(_, v)| v).chain(otherwise).collect();
        let (mut values, value_type) = self.unified(&values, wanted, part)?;
        let otherwise = match otherwise {
            Some(_) => values.pop().map(Box::new),
            None => None,
        };
        let kind = NodeKind::Case {
            branches: conditions.into_iter().zip(values).collect(),
            otherwise,
        };
        Ok(folded(value_type, kind))
    }

    fn arithmetic(
        &mut self,
        op: ArithmeticOp,
        left: &Scalar,
        right: &Scalar,
        part: &Scalar,
    ) -> Result<Node, BindError> {
        let left = self.number(left, part)?;
        let right = self.number(right, part)?;
        Self::computed(op, left, right, part)
    }

    /// The numeric operation `left op right`. Errors quote `part`.
    pub(super) fn computed(
        op: ArithmeticOp,
        left: Node,
        right: Node,
        part: &Scalar,
    ) -> Result<Node, BindError> {
        let scale = |node: &Node| match node.value_type {
            ValueType::Decimal(scale) => Some(scale),
            _ => None,
        };
        let value_type = match (op, scale(&left), scale(&right)) {
            (ArithmeticOp::Div, ..) => ValueType::Decimal(division_scale()),
            (_, None, None) => ValueType::Int,
            (ArithmeticOp::Mul, a, b) => {
                let (a, b) = (a.unwrap_or(0), b.unwrap_or(0));
                let too_fine = "the product has more than 38 decimal places";
                let scale = product_scale(a, b);
                ValueType::Decimal(scale.ok_or_else(|| Self::misfit(part, too_fine, ""))?)
            }
            (_, a, b) => ValueType::Decimal(a.unwrap_or(0).max(b.unwrap_or(0))),
        };
        let kind = NodeKind::Arithmetic {
            op,
            left: Box::new(left),
            right: Box::new(right),
        };
        Ok(folded(value_type, kind))
    }

    pub(super) fn number(&mut self, scalar: &Scalar, part: &Scalar) -> Result<Node, BindError> {
        let node = self.value(scalar, Some(ValueType::Int))?;
        let hint = match family(node.value_type) {
            Family::Number | Family::Null => return Ok(node),
            Family::Time => "use days_between(from, to), or add an INTERVAL",
            _ => "arithmetic requires numbers",
        };
        let problem = format!(
            "`{scalar}` has type {}, but a number is required",
            node.value_type
        );
        Err(Self::misfit(part, problem, hint))
    }
}

/// Whether the type comes from context: a string or NULL literal, or a CASE or COALESCE of those.
fn takes_type(scalar: &Scalar) -> bool {
    match scalar {
        Scalar::Literal(Literal::Text(_) | Literal::Null) => true,
        Scalar::Coalesce(items) => items.iter().all(takes_type),
        Scalar::Case {
            branches,
            otherwise,
        } => {
            branches.iter().all(|(_, value)| takes_type(value))
                && otherwise.as_deref().is_none_or(takes_type)
        }
        _ => false,
    }
}

fn meeting_hint(left: ValueType, right: ValueType) -> &'static str {
    match (family(left), family(right)) {
        (Family::Bool, _) | (_, Family::Bool) => {
            "a boolean is compatible only with another boolean, such as TRUE or FALSE"
        }
        (Family::Number, Family::Text) | (Family::Text, Family::Number) => {
            "write strings in single quotes and numbers without quotes"
        }
        (Family::Time, _) | (_, Family::Time) => {
            "write dates and timestamps as DATE '…', TIMESTAMP '…', now() or today()"
        }
        _ => "the values must be all numbers, all dates or timestamps, or all text",
    }
}
