//! Explanations of an expression's result: the waterfall, and why a person is in it or not.
//!
//! It defines their types, and leaves all evaluation to `eval`.

use std::collections::BTreeSet;

use tagma_core::{
    OneId, Value,
    schema::Name,
    segment::{Expr, Scalar},
};

use super::{
    OracleError,
    eval::{Evaluator, scalar_parts},
};

/// One conjunct of the top-level AND.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WaterfallStep {
    /// The conjunct.
    pub expr: Expr,
    /// The number of people who match this conjunct and all before it.
    pub remaining: u64,
}

/// The result of one leaf for one person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeafWhy {
    /// The leaf: anything but AND, OR and NOT.
    pub leaf: Expr,
    /// The tags that the leaf reads, in order of name, with the person's values. Empty for a nested
    /// segment.
    pub values: Vec<(Name, Value)>,
    /// The leaf's row subqueries with their results. Empty for a nested segment.
    pub subqueries: Vec<(Scalar, Value)>,
    /// SQL's value of the leaf: `None` is NULL. The person is in the leaf where it is `Some(true)`.
    pub truth: Option<bool>,
}

pub(super) fn waterfall(
    evaluator: &Evaluator<'_>,
    expr: &Expr,
) -> Result<Vec<WaterfallStep>, OracleError> {
    let conjuncts = match expr {
        Expr::And(parts) => parts.as_slice(),
        other => std::slice::from_ref(other),
    };
    let mut left: Option<BTreeSet<OneId>> = None;
    let mut steps = Vec::new();
    for conjunct in conjuncts {
        let set = evaluator.members(conjunct)?;
        let now = match left {
            None => set,
            Some(before) => before.intersection(&set).copied().collect(),
        };
        let remaining = now.len() as u64;
        let expr = conjunct.clone();
        steps.push(WaterfallStep { expr, remaining });
        left = Some(now);
    }
    Ok(steps)
}

pub(super) fn why(
    evaluator: &Evaluator<'_>,
    expr: &Expr,
    person: OneId,
) -> Result<Vec<LeafWhy>, OracleError> {
    let mut leaves = Vec::new();
    collect_leaves(expr, &mut leaves);
    let explain = |leaf: &Expr| {
        let mut subqueries = Vec::new();
        let (values, truth) = match leaf {
            Expr::Leaf(scalar) => {
                for query in subqueries_of(scalar) {
                    let answer = evaluator.values(query)?.pop().unwrap_or(Value::Null);
                    subqueries.push((query.clone(), answer));
                }
                let mut tags = BTreeSet::new();
                evaluator.tags_of(scalar, &mut tags);
                let values = tags.into_iter().map(|tag| evaluator.value(&tag, person));
                (values.collect(), evaluator.truth(scalar)?)
            }
            other => (
                Vec::new(),
                Some(evaluator.members(other)?.contains(&person)),
            ),
        };
        let leaf = leaf.clone();
        Ok(LeafWhy {
            leaf,
            values,
            subqueries,
            truth,
        })
    };
    leaves.into_iter().map(explain).collect()
}

/// The distinct row subqueries of a leaf.
fn subqueries_of(scalar: &Scalar) -> Vec<&Scalar> {
    match scalar {
        Scalar::Subquery(_)
        | Scalar::Exists(_)
        | Scalar::Sequence(_)
        | Scalar::FunnelStep(_)
        | Scalar::PathStep(_) => {
            vec![scalar]
        }
        _ => {
            let mut found = Vec::new();
            for query in scalar_parts(scalar).into_iter().flat_map(subqueries_of) {
                if !found.contains(&query) {
                    found.push(query);
                }
            }
            found
        }
    }
}

fn collect_leaves<'e>(expr: &'e Expr, leaves: &mut Vec<&'e Expr>) {
    match expr {
        Expr::And(parts) | Expr::Or(parts) => {
            parts.iter().for_each(|part| collect_leaves(part, leaves));
        }
        Expr::Not(part) => collect_leaves(part, leaves),
        _ => leaves.push(expr),
    }
}
