//! The normal form of a tree, which is what the parser returns for the tree's text.
//!
//! AND and OR chains are flattened, and `x = a OR x = b` becomes `x IN (a, b)`. Forms without a
//! text syntax (an empty list, a three-valued AND, OR or NOT as a leaf) become equivalents with
//! one.

use std::collections::BTreeMap;

use super::tree::{CompareOp, Expr, Literal, Scalar};

impl Expr {
    /// [`Self::normalize`] of a copy.
    pub fn normalized(&self) -> Self {
        self.clone().normalize()
    }

    /// The normal form. It selects the same people, and normalizing it again changes nothing.
    pub fn normalize(self) -> Self {
        match self {
            Self::All | Self::Nothing | Self::Segment(_) | Self::List(_) | Self::Bucket { .. } => {
                self
            }
            Self::Top {
                metric,
                amount,
                within,
            } => Self::Top {
                metric: metric.normalize(),
                amount,
                within: Box::new(within.normalize()),
            },
            Self::Sample {
                amount,
                seed,
                within,
            } => Self::Sample {
                amount,
                seed,
                within: Box::new(within.normalize()),
            },
            Self::Not(inner) => Self::Not(Box::new(inner.normalize())),
            Self::And(items) => {
                let flat = flattened(items.into_iter().map(Self::normalize), |item| match item {
                    Self::And(inner) => Ok(inner),
                    other => Err(other),
                });
                single(flat, Self::All, Self::And)
            }
            Self::Or(items) => {
                let flat = flattened(items.into_iter().map(Self::normalize), |item| match item {
                    Self::Or(inner) => Ok(inner),
                    other => Err(other),
                });
                let folded = fold_equals(flat, as_leaf, Self::Leaf);
                single(folded, Self::Nothing, Self::Or)
            }
            Self::Leaf(scalar) => leaf(scalar.normalize()),
        }
    }
}

fn as_leaf(expr: &Expr) -> Option<&Scalar> {
    match expr {
        Expr::Leaf(scalar) => Some(scalar),
        _ => None,
    }
}

fn is_null(scalar: &Scalar) -> bool {
    matches!(scalar, Scalar::Literal(Literal::Null))
}

/// Converts a normalized condition to a set: AND becomes an intersection, and OR a union.
fn leaf(scalar: Scalar) -> Expr {
    match scalar {
        Scalar::Literal(Literal::Bool(true)) => Expr::All,
        Scalar::Literal(Literal::Bool(false)) => Expr::Nothing,
        Scalar::And(items) => {
            let leaves = items.into_iter().map(leaf).collect();
            Expr::And(leaves).normalize()
        }
        Scalar::Or(items) => {
            let leaves = items.into_iter().map(leaf).collect();
            Expr::Or(leaves).normalize()
        }
        // NOT x is TRUE only where x is FALSE, whereas the complement of x also includes NULL.
        Scalar::Not(inner) if is_null(&inner) => Expr::Leaf(*inner),
        Scalar::Not(inner) => Expr::Leaf(Scalar::Compare {
            op: CompareOp::Eq,
            left: inner,
            right: Box::new(Scalar::Literal(Literal::Bool(false))),
        }),
        other => Expr::Leaf(other),
    }
}

impl Scalar {
    /// The normal form: the same value for every person.
    pub fn normalize(self) -> Self {
        match self.with_children(Self::normalize) {
            Self::And(items) => {
                let flat = flattened(items.into_iter(), |item| match item {
                    Self::And(inner) => Ok(inner),
                    other => Err(other),
                });
                single(flat, Self::Literal(Literal::Bool(true)), Self::And)
            }
            Self::Or(items) => {
                let flat = flattened(items.into_iter(), |item| match item {
                    Self::Or(inner) => Ok(inner),
                    other => Err(other),
                });
                let folded = fold_equals(flat, |scalar| Some(scalar), |scalar| scalar);
                single(folded, Self::Literal(Literal::Bool(false)), Self::Or)
            }
            Self::In { list, negated, .. } if list.is_empty() => {
                Self::Literal(Literal::Bool(negated))
            }
            Self::Compare { left, right, .. } if is_null(&left) || is_null(&right) => {
                Self::Literal(Literal::Null)
            }
            Self::Case {
                branches,
                otherwise,
            } if branches.is_empty() => {
                otherwise.map_or(Self::Literal(Literal::Null), |value| *value)
            }
            Self::Coalesce(items) if items.is_empty() => Self::Literal(Literal::Null),
            other => other,
        }
    }

    /// Applies `change` to each operand.
    fn with_children(mut self, change: fn(Self) -> Self) -> Self {
        self.each_child_mut(&mut |child| {
            let taken = std::mem::replace(child, Self::Now);
            *child = change(taken);
        });
        self
    }
}

/// Replaces each nested chain with its items.
fn flattened<T>(items: impl Iterator<Item = T>, open: fn(T) -> Result<Vec<T>, T>) -> Vec<T> {
    let mut flat = Vec::new();
    for item in items {
        match open(item) {
            Ok(inner) => flat.extend(inner),
            Err(item) => flat.push(item),
        }
    }
    flat
}

fn single<T>(mut items: Vec<T>, empty: T, chain: fn(Vec<T>) -> T) -> T {
    match items.len() {
        0 => empty,
        1 => items.pop().unwrap_or(empty),
        _ => chain(items),
    }
}

/// Merges equality and IN tests of the same value into one IN, at the position of the first.
fn fold_equals<T>(
    items: Vec<T>,
    scalar_of: fn(&T) -> Option<&Scalar>,
    item_of: fn(Scalar) -> T,
) -> Vec<T> {
    let groups = equal_groups(&items, scalar_of);
    let mut places: BTreeMap<usize, usize> = BTreeMap::new();
    let mut result: Vec<T> = Vec::with_capacity(items.len());
    let mut lists: Vec<(usize, Scalar, Vec<Literal>)> = Vec::new();
    for (item, group) in items.into_iter().zip(groups) {
        let Some(group) = group else {
            result.push(item);
            continue;
        };
        let Some((value, literals)) = scalar_of(&item).and_then(|s| tested(s.clone())) else {
            continue;
        };
        match places.get(&group) {
            Some(place) => lists[*place].2.extend(literals),
            None => {
                places.insert(group, lists.len());
                lists.push((result.len(), value, literals));
                result.push(item);
            }
        }
    }
    for (place, value, list) in lists {
        result[place] = item_of(Scalar::In {
            value: Box::new(value),
            list,
            negated: false,
        });
    }
    result
}

/// Each item's group number, or `None` if no other item tests the same value.
fn equal_groups<T>(items: &[T], scalar_of: fn(&T) -> Option<&Scalar>) -> Vec<Option<usize>> {
    let mut numbers: BTreeMap<&Scalar, usize> = BTreeMap::new();
    let mut sizes: Vec<usize> = Vec::new();
    let mut groups = Vec::with_capacity(items.len());
    for item in items {
        let group = scalar_of(item).and_then(tested_value).map(|value| {
            let number = *numbers.entry(value).or_insert(sizes.len());
            if number == sizes.len() {
                sizes.push(0);
            }
            sizes[number] += 1;
            number
        });
        groups.push(group);
    }
    for group in &mut groups {
        *group = group.filter(|number| sizes[*number] > 1);
    }
    groups
}

/// The left side of `x = literal` and `x IN (…)`.
fn tested_value(scalar: &Scalar) -> Option<&Scalar> {
    match scalar {
        Scalar::Compare {
            op: CompareOp::Eq,
            left,
            right,
        } => match &**right {
            Scalar::Literal(Literal::Null) => None,
            Scalar::Literal(_) => Some(left),
            _ => None,
        },
        Scalar::In {
            value,
            negated: false,
            ..
        } => Some(value),
        _ => None,
    }
}

fn tested(scalar: Scalar) -> Option<(Scalar, Vec<Literal>)> {
    match scalar {
        Scalar::Compare { left, right, .. } => match *right {
            Scalar::Literal(literal) => Some((*left, vec![literal])),
            _ => None,
        },
        Scalar::In { value, list, .. } => Some((*value, list)),
        _ => None,
    }
}
