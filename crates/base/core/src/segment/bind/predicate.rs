//! Binds boolean operations: comparisons, IN lists, patterns and three-valued logic.

use super::{
    error::BindError,
    family::{Family, family, is_category},
    fold::folded,
    set::Binder,
    whole_days::Operand,
};
use crate::{
    limits::LIKE_PATTERN_BYTES_MAX,
    segment::{
        plan::{Node, NodeKind},
        tree::{CompareOp, Literal, Scalar},
    },
    value::ValueType,
};

impl Binder<'_> {
    /// Binds an operation that returns a boolean.
    pub(super) fn predicate(&mut self, scalar: &Scalar) -> Result<NodeKind, BindError> {
        if let Some(kind) = self.growth_predicate(scalar)? {
            return Ok(kind);
        }
        match scalar {
            Scalar::Compare { op, left, right } => self.compare(*op, left, right, scalar),
            Scalar::In {
                value,
                list,
                negated,
            } => Ok(self.in_list(value, list, *negated, scalar)?.kind),
            Scalar::Between {
                value,
                low,
                high,
                negated,
            } => {
                let operands = self.operands(&[value, low, high], true, scalar)?;
                self.range(operands, *negated, scalar)
            }
            Scalar::Like { pattern, .. } if pattern.len() > LIKE_PATTERN_BYTES_MAX => {
                let problem =
                    format!("a LIKE pattern can have at most {LIKE_PATTERN_BYTES_MAX} bytes");
                Err(Self::misfit(scalar, problem, ""))
            }
            Scalar::Like {
                value,
                pattern,
                negated,
            } => Ok(NodeKind::Like {
                value: Box::new(self.text_operand(value, scalar)?),
                pattern: pattern.clone(),
                negated: *negated,
            }),
            Scalar::IsNull { value, negated } => Ok(NodeKind::IsNull {
                value: Box::new(self.any_value(value, None)?),
                negated: *negated,
            }),
            Scalar::Has { value, texts, all } => self.has(value, texts, *all, scalar),
            Scalar::Prefix { value, start } => Ok(NodeKind::Prefix {
                value: Box::new(self.text_operand(value, scalar)?),
                start: start.clone(),
            }),
            Scalar::Contains { value, part } => Ok(NodeKind::Contains {
                value: Box::new(self.text_operand(value, scalar)?),
                part: part.clone(),
            }),
            _ => Err(Self::misfit(scalar, "expected a condition", "")),
        }
    }

    /// Binds `has_any` or `has_all`. `part` is the whole call, for errors.
    fn has(
        &mut self,
        value: &Scalar,
        texts: &[String],
        all: bool,
        part: &Scalar,
    ) -> Result<NodeKind, BindError> {
        let node = self.any_value(value, None)?;
        if !matches!(family(node.value_type), Family::Set | Family::Null) {
            let problem = format!(
                "`{value}` has type {}, but a set is required",
                node.value_type
            );
            let hint = match family(node.value_type) {
                Family::Text => "use `=` or IN: only tags of kind set have multiple values",
                _ => "has_any and has_all require a tag of kind set",
            };
            return Err(Self::misfit(part, problem, hint));
        }
        let mut texts = texts.to_vec();
        texts.sort_unstable();
        texts.dedup();
        Ok(NodeKind::Has {
            value: Box::new(node),
            texts,
            all,
        })
    }

    pub(super) fn logic(
        &mut self,
        items: &[Scalar],
        chain: fn(Vec<Node>) -> NodeKind,
    ) -> Result<Node, BindError> {
        let items: Result<Vec<Node>, BindError> =
            items.iter().map(|item| self.condition(item)).collect();
        Ok(folded(ValueType::Bool, chain(items?)))
    }

    fn compare(
        &mut self,
        op: CompareOp,
        left: &Scalar,
        right: &Scalar,
        part: &Scalar,
    ) -> Result<NodeKind, BindError> {
        let null = |side: &Scalar| matches!(side, Scalar::Literal(Literal::Null));
        if null(left) || null(right) {
            let problem = "a comparison with NULL is never true";
            return Err(Self::misfit(part, problem, "use IS NULL or IS NOT NULL"));
        }
        let is_ordered = !matches!(op, CompareOp::Eq | CompareOp::NotEq);
        let [left, right] = self.operands(&[left, right], is_ordered, part)?;
        Ok(self.comparison(op, left, right))
    }

    /// Operands of one family, which must have an order if `is_ordered` is set.
    fn operands<const N: usize>(
        &mut self,
        written: &[&Scalar; N],
        is_ordered: bool,
        part: &Scalar,
    ) -> Result<[Operand; N], BindError> {
        let (nodes, value_type) = self.meeting(written, None, part)?;
        if is_ordered && family(value_type) == Family::Bool {
            return Err(Self::misfit(
                part,
                "boolean values cannot be ordered",
                "use `=` or `<>`",
            ));
        }
        if is_ordered && nodes.iter().any(|node| is_category(node, self.tags())) {
            return Err(Self::misfit(
                part,
                "category values cannot be ordered",
                "use `=`, IN, LIKE, prefix() or contains()",
            ));
        }
        let pairs = written.iter().zip(nodes);
        let operands = pairs.map(|(written, node)| self.operand(written, node, value_type));
        let misfit = |_| Self::misfit(part, "wrong number of operands", "");
        Vec::from_iter(operands).try_into().map_err(misfit)
    }

    pub(super) fn text_operand(
        &mut self,
        scalar: &Scalar,
        part: &Scalar,
    ) -> Result<Node, BindError> {
        let node = self.value(scalar, Some(ValueType::Text))?;
        match family(node.value_type) {
            Family::Text | Family::Null => Ok(node),
            _ => {
                let problem = format!(
                    "`{scalar}` has type {}, but text is required",
                    node.value_type
                );
                Err(Self::misfit(part, problem, "use a text or category value"))
            }
        }
    }
}
