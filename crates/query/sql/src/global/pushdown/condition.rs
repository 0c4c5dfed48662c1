//! Translates SQL conditions into segment predicates.
//!
//! A SQL condition is TRUE, FALSE or NULL, but a predicate is a set. Each condition is therefore
//! translated for one truth value, and `NOT` selects the other. A complement would include NULL.
//! Literals must already have the type of the operand, so no coercion or time zone applies here.

use arrow::datatypes::DataType;
use datafusion::common::ScalarValue;
use datafusion::logical_expr::expr::{InList, Like, ScalarFunction};
use datafusion::logical_expr::utils::split_binary;
use datafusion::logical_expr::{BinaryExpr, Expr, Operator};
use tagma_core::id::PeopleList;
use tagma_core::schema::TagKind;
use tagma_core::segment::{CompareOp, Node, NodeKind, Predicate};
use tagma_core::{OneId, Value};

use super::rows::{Operand, PeopleRows};

/// Maximum nesting of `AND`, `OR` and `NOT`. Predicates are decoded on ordinary stacks.
const DEPTH_MAX: usize = 12;

/// Maximum number of column references, which bounds the work between checks for cancellation.
const REFERENCES_MAX: usize = 256;

/// Maximum bytes of a `LIKE` pattern. A far longer one could exceed Arrow's regex size limit.
const PATTERN_BYTES_MAX: usize = 128;

/// The people for whom `condition` is TRUE; `None` if it cannot be translated.
pub(super) fn predicate(rows: &PeopleRows, condition: &Expr) -> Option<Predicate> {
    if is_too_large(condition) {
        return None;
    }
    Translator { rows, depth: 0 }.translate(condition, true)
}

/// Whether a condition has too many parts to be pushed down.
pub(super) fn is_too_large(condition: &Expr) -> bool {
    condition.column_refs_counts().values().sum::<usize>() > REFERENCES_MAX
}

#[derive(Clone, Copy)]
struct Translator<'a> {
    rows: &'a PeopleRows,
    depth: usize,
}

impl Translator<'_> {
    /// The people for whom `expr` is `truth`, and so not NULL.
    fn translate(mut self, expr: &Expr, truth: bool) -> Option<Predicate> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return None;
        }
        match expr {
            Expr::Alias(alias) => self.translate(&alias.expr, truth),
            Expr::Not(inner) => self.translate(inner, !truth),
            // A test that was hidden from the simplifier.
            Expr::TryCast(own) if matches!(*own.expr, Expr::InList(_) | Expr::BinaryExpr(_)) => {
                self.translate(&own.expr, truth)
            }
            Expr::Literal(ScalarValue::Boolean(value), _) if *value == Some(truth) => {
                Some(Predicate::All)
            }
            Expr::Literal(ScalarValue::Boolean(_), _) => Some(Predicate::Nothing),
            Expr::BinaryExpr(BinaryExpr { op, .. })
                if matches!(op, Operator::And | Operator::Or) =>
            {
                let parts = split_binary(expr, *op).into_iter();
                let parts = parts.map(|part| self.translate(part, truth));
                let parts = parts.collect::<Option<_>>()?;
                // AND is FALSE if any part is, and OR is FALSE if all parts are.
                Some(if (*op == Operator::And) == truth {
                    Predicate::And(parts)
                } else {
                    Predicate::Or(parts)
                })
            }
            Expr::BinaryExpr(binary) => self.comparison(binary, truth),
            Expr::IsTrue(inner) => Some(complement_unless(truth, self.translate(inner, true)?)),
            Expr::IsFalse(inner) => Some(complement_unless(truth, self.translate(inner, false)?)),
            Expr::IsNotTrue(inner) => Some(complement_unless(!truth, self.translate(inner, true)?)),
            Expr::IsNotFalse(inner) => {
                Some(complement_unless(!truth, self.translate(inner, false)?))
            }
            Expr::IsNull(inner) => Some(is_null(self.tag(inner)?.0, !truth)),
            Expr::IsNotNull(inner) => Some(is_null(self.tag(inner)?.0, truth)),
            Expr::InList(list) => self.in_list(list, truth),
            Expr::Like(like) => self.like(like, truth),
            Expr::ScalarFunction(call) => self.has(call, truth),
            _ => match self.tag(expr)? {
                (tag, TagKind::Bool) => Some(compare(tag, CompareOp::Eq, Value::Bool(truth))),
                _ => None,
            },
        }
    }

    fn tag(self, expr: &Expr) -> Option<(Box<Node>, TagKind)> {
        let (slot, kind) = self.rows.operand(expr)?.tag?;
        Some((tag_node(slot, kind), kind))
    }

    fn comparison(self, binary: &BinaryExpr, truth: bool) -> Option<Predicate> {
        let op = if truth {
            binary.op
        } else {
            binary.op.negate()?
        };
        let op = compare_op(op)?;
        let (operand, op, literal) = match self.rows.operand(&binary.left) {
            Some(operand) => (operand, op, &binary.right),
            None => (
                self.rows.operand(&binary.right)?,
                op.mirrored(),
                &binary.left,
            ),
        };
        let value = literal_value(literal, &operand)?;
        match (operand.tag, value) {
            (Some((slot, kind)), value) => Some(compare(tag_node(slot, kind), op, value)),
            (None, Value::Int(oneid)) => compare_oneid(op, i64::try_from(oneid).ok()?),
            (None, _) => None,
        }
    }

    fn in_list(self, in_list: &InList, truth: bool) -> Option<Predicate> {
        let operand = self.rows.operand(&in_list.expr)?;
        let list = in_list
            .list
            .iter()
            .map(|item| literal_value(item, &operand));
        let mut list = list.collect::<Option<Vec<Value>>>()?;
        // `NULL IN ()` is FALSE, whereas the engine's IN is NULL for NULL.
        if list.is_empty() {
            return None;
        }
        let negated = in_list.negated == truth;
        let Some((slot, kind)) = operand.tag else {
            let oneids = list.iter().map(|value| match value {
                Value::Int(oneid) => OneId::from_i64(i64::try_from(*oneid).ok()?),
                _ => None,
            });
            let people = PeopleList::new(oneids.collect::<Option<Vec<OneId>>>()?);
            return Some(complement_unless(!negated, Predicate::People(people)));
        };
        list.sort_unstable();
        list.dedup();
        Some(Predicate::condition(NodeKind::In {
            value: tag_node(slot, kind),
            list,
            negated,
        }))
    }

    fn like(self, like: &Like, truth: bool) -> Option<Predicate> {
        let (value, kind) = self.tag(&like.expr)?;
        let (pattern, negated) = (plain_pattern(like)?, like.negated == truth);
        match kind {
            TagKind::Category => Some(Predicate::condition(NodeKind::Like {
                value,
                pattern: pattern.to_owned(),
                negated,
            })),
            // Any other pattern would be matched against all strings without a chance to stop.
            TagKind::Text => {
                let start = pattern.strip_suffix('%');
                let start = start
                    .filter(|start| !start.contains(['%', '_']))?
                    .to_owned();
                let prefix = NodeKind::Prefix {
                    value: value.clone(),
                    start,
                };
                Some(negated_if(negated, value, Predicate::condition(prefix)))
            }
            _ => None,
        }
    }

    fn has(self, call: &ScalarFunction, truth: bool) -> Option<Predicate> {
        let all = match call.name() {
            "has_all" => true,
            "has_any" => false,
            _ => return None,
        };
        let (set, texts) = call.args.split_first()?;
        let (value, TagKind::Set) = self.tag(set)? else {
            return None;
        };
        let texts = texts
            .iter()
            .map(|text| literal_text(text).map(str::to_owned));
        let mut texts = texts.collect::<Option<Vec<String>>>()?;
        texts.sort_unstable();
        texts.dedup();
        let has = NodeKind::Has {
            value: value.clone(),
            texts,
            all,
        };
        Some(negated_if(!truth, value, Predicate::condition(has)))
    }
}

/// The pattern of a case-sensitive `LIKE`, if it is a short literal without escapes.
pub(super) fn plain_pattern(like: &Like) -> Option<&str> {
    let pattern = literal_text(&like.pattern)?;
    let has_escapes = like.escape_char.is_some() || pattern.contains('\\');
    (!like.case_insensitive && !has_escapes && pattern.len() <= PATTERN_BYTES_MAX)
        .then_some(pattern)
}

/// The comparison that an operator makes, if it is one.
pub(super) fn compare_op(op: Operator) -> Option<CompareOp> {
    Some(match op {
        Operator::Eq => CompareOp::Eq,
        Operator::NotEq => CompareOp::NotEq,
        Operator::Lt => CompareOp::Lt,
        Operator::LtEq => CompareOp::LtEq,
        Operator::Gt => CompareOp::Gt,
        Operator::GtEq => CompareOp::GtEq,
        _ => return None,
    })
}

fn literal_text(expr: &Expr) -> Option<&str> {
    match expr {
        Expr::Literal(ScalarValue::Utf8(text), _) => text.as_deref(),
        _ => None,
    }
}

/// The value of a literal that has exactly the operand's type.
fn literal_value(expr: &Expr, operand: &Operand) -> Option<Value> {
    let Expr::Literal(literal, _) = expr else {
        return None;
    };
    if literal.data_type() != operand.data_type || matches!(operand.data_type, DataType::List(_)) {
        return None;
    }
    Some(match literal {
        ScalarValue::Boolean(Some(value)) => Value::Bool(*value),
        ScalarValue::Int64(Some(value)) => Value::Int((*value).into()),
        ScalarValue::Decimal128(Some(unscaled), _, scale) => Value::Decimal {
            unscaled: *unscaled,
            scale: u8::try_from(*scale).ok()?,
        },
        ScalarValue::Utf8(Some(text)) => Value::Text(text.clone()),
        ScalarValue::Date32(Some(days)) => Value::Date(*days),
        ScalarValue::TimestampMicrosecond(Some(micros), _) => Value::Timestamp(*micros),
        literal if literal.is_null() => Value::Null,
        _ => return None,
    })
}

fn tag_node(slot: usize, kind: TagKind) -> Box<Node> {
    Box::new(Node::tag(slot, kind.value_type()))
}

fn compare(left: Box<Node>, op: CompareOp, value: Value) -> Predicate {
    let right = Box::new(Node::literal(value));
    Predicate::condition(NodeKind::Compare { op, left, right })
}

fn compare_oneid(op: CompareOp, oneid: i64) -> Option<Predicate> {
    let (below, up_to) = (
        Predicate::Below(oneid),
        Predicate::Below(oneid.checked_add(1)?),
    );
    Some(match op {
        CompareOp::Lt => below,
        CompareOp::LtEq => up_to,
        CompareOp::Gt => complement(up_to),
        CompareOp::GtEq => complement(below),
        CompareOp::Eq => Predicate::And(vec![up_to, complement(below)]),
        CompareOp::NotEq => Predicate::Or(vec![below, complement(up_to)]),
    })
}

fn is_null(value: Box<Node>, negated: bool) -> Predicate {
    Predicate::condition(NodeKind::IsNull { value, negated })
}

fn complement(people: Predicate) -> Predicate {
    Predicate::Not(Box::new(people))
}

fn complement_unless(keeps: bool, people: Predicate) -> Predicate {
    if keeps { people } else { complement(people) }
}

/// SQL's `NOT`, if `negated`, of a condition that is NULL exactly when `tag` is.
fn negated_if(negated: bool, tag: Box<Node>, people: Predicate) -> Predicate {
    if negated {
        Predicate::And(vec![is_null(tag, true), complement(people)])
    } else {
        people
    }
}

/// The people who are in all of `parts`.
pub(super) fn intersection(mut parts: Vec<Predicate>) -> Predicate {
    match parts.len() {
        0 => Predicate::All,
        1 => parts.remove(0),
        _ => Predicate::And(parts),
    }
}
