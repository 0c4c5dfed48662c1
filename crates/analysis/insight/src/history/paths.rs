//! The tree of what people did after or before an event.
//!
//! Shards count people by their whole path in one scan. The tree is built from these counts.

use std::{cmp::Reverse, collections::BTreeMap};

use tagma_core::{
    AsOf, ErrorKind, LogIndex, Value,
    insight::{GroupTally, TallySpec, VALUES_MAX},
    message,
    segment::{Expr, ExpressionInput, Key, KeyCuts, Literal, PathStep, Scalar, Warning, bind_many},
};

use super::audiences::{SubsetPrinter, has_value};
use crate::{Error, Host, Result, Snapshot};

/// Maximum number of named children of a branch, and of branches with children on one level.
const BRANCHES_MAX: usize = 20;

/// A tree of paths.
pub struct Paths {
    /// Level by level, from the start.
    pub branches: Vec<Branch>,
    /// The number of steps, which is lower than requested if there were too many paths.
    pub steps: u32,
    /// The log index that was read.
    pub index: LogIndex,
    /// The value of `now()`.
    pub as_of: AsOf,
    /// Warnings about the expressions and the data.
    pub warnings: Vec<Warning>,
}

/// The people whose paths begin with the same steps.
pub struct Branch {
    /// The position of the branch one step earlier; `None` for the start.
    pub parent: Option<usize>,
    /// The distance from the start.
    pub step: u32,
    /// What the people did at this step.
    pub kind: BranchKind,
    /// The number of people.
    pub people: u64,
    /// The same people as an expression.
    pub segment: String,
}

/// What the people of a branch did at its step.
pub enum BranchKind {
    /// The start event.
    Start,
    /// An event with this label.
    Event(String),
    /// An event with a less common label.
    Other,
    /// No further event.
    End,
}

/// People whose first steps are known.
#[derive(Default)]
struct PathGroup<'a> {
    /// What selects them.
    conditions: Vec<Expr>,
    /// Their remaining labels, each with the number of people.
    paths: Vec<(&'a [String], u64)>,
}

/// The paths of an audience, with up to `branches` named children of each branch.
///
/// # Errors
/// Those of counting; Invalid if `path` is not a single `path_step(…)` or a limit is exceeded.
#[tagma_macros::boxed]
pub async fn paths(
    host: &dyn Host,
    path: ExpressionInput,
    audience: Option<ExpressionInput>,
    branches: usize,
) -> Result<Paths> {
    let path = requested_path(path, branches)?;
    let point = &*host.snapshot().await?;
    let audience = audience.map_or(Ok(Expr::All), ExpressionInput::read)?;
    // For the audit log, and to report errors in the path as in any other expression.
    point.note_shown(&point.bind(&[&started(&path), &audience])?);
    let bound = point.bind_saved(&[&audience])?;
    let _permit = point.admit().await?;
    let question = point.prepare(&bound).await?;
    for steps in (1..=path.offset.unsigned_abs()).rev() {
        let spec = tally_spec(point, &path, steps)?;
        let (tally, found) = question.tally(&spec).await?;
        let Some(GroupTally::Values(counts)) = tally.tags.first().map(|tag| &tag.groups) else {
            continue;
        };
        let mut warnings = point.warnings(&bound).await;
        // They report values that no person has, also outside a row scope.
        if bound.within.is_none() {
            warnings.extend(found);
        }
        return Ok(Paths {
            branches: tree(&path, &audience, counts, steps, branches)?,
            steps,
            index: point.index(),
            as_of: point.as_of(),
            warnings,
        });
    }
    let message = message!(
        "too_many_path_labels",
        "the first step has more than {limit} distinct labels: use a label with fewer values, or \
         filter the rows",
        limit = VALUES_MAX
    );
    Err(Error::new(ErrorKind::Invalid, message))
}

fn requested_path(path: ExpressionInput, branches: usize) -> Result<Box<PathStep>> {
    if branches > BRANCHES_MAX {
        let message = format!("too many branches: {branches}, the limit is {BRANCHES_MAX}");
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    match path.read()? {
        Expr::Leaf(Scalar::PathStep(path)) if path.offset != 0 => Ok(path),
        _ => {
            let message = "the expression is not a path: use path_step(steps, table, start) on its \
                           own, with a number of steps other than 0";
            Err(Error::new(ErrorKind::Invalid, message))
        }
    }
}

/// The label at a distance from the start, in the path's direction.
fn label_at(path: &PathStep, step: u32) -> Scalar {
    let offset = step.cast_signed() * path.offset.signum();
    Scalar::PathStep(Box::new(PathStep {
        offset,
        ..path.clone()
    }))
}

fn started(path: &PathStep) -> Expr {
    Expr::Leaf(Scalar::IsNull {
        value: Box::new(label_at(path, 0)),
        negated: true,
    })
}

/// The steps have a row plan of their own. The row scope applies through the audience.
fn tally_spec(point: &dyn Snapshot, path: &PathStep, steps: u32) -> Result<TallySpec> {
    let exprs =
        Vec::from_iter((0..=steps).map(|step| has_value(label_at(path, step), &Value::Null)));
    let names = point.names();
    let bound = bind_many(
        &Vec::from_iter(&exprs),
        &*names,
        point.as_of(),
        point.zone(),
    );
    let bound = bound.map_err(|error| Error::wrap(error.kind(), &error))?;
    let keys = KeyCuts {
        paths: Some(Box::new(bound.rows)),
        ..KeyCuts::new(Key::OneId, Vec::new())
    };
    Ok(TallySpec {
        keys: Some(keys),
        ..TallySpec::default()
    })
}

fn tree(
    path: &PathStep,
    audience: &Expr,
    counts: &BTreeMap<Value, Vec<u64>>,
    steps: u32,
    named_max: usize,
) -> Result<Vec<Branch>> {
    let mut all = PathGroup::default();
    for (labels, people) in counts {
        if let Value::Set(labels) = labels {
            all.paths.push((labels.as_slice(), people.iter().sum()));
        }
    }
    let mut printer = SubsetPrinter::new(audience);
    let mut branches = vec![Branch {
        parent: None,
        step: 0,
        kind: BranchKind::Start,
        people: all.people(),
        segment: printer.print(vec![started(path)])?,
    }];
    let mut level = vec![(0, all)];
    for step in 1..=steps {
        for (parent, group) in std::mem::take(&mut level) {
            for (kind, child) in group.split(path, step, named_max) {
                let (people, segment) = (child.people(), printer.print(child.conditions.clone())?);
                if matches!(kind, BranchKind::Event(_)) {
                    level.push((branches.len(), child));
                }
                branches.push(Branch {
                    parent: Some(parent),
                    step,
                    kind,
                    people,
                    segment,
                });
            }
        }
        level.sort_by_key(|(position, _)| Reverse(branches[*position].people));
        level.truncate(BRANCHES_MAX);
        level.sort_by_key(|(position, _)| *position);
    }
    Ok(branches)
}

impl PathGroup<'_> {
    fn people(&self) -> u64 {
        self.paths.iter().map(|(_, people)| people).sum()
    }

    /// Divides the people by their next step: the most common labels, the others, and none.
    fn split(&self, path: &PathStep, step: u32, named_max: usize) -> Vec<(BranchKind, Self)> {
        let mut by_label: BTreeMap<&String, Self> = BTreeMap::new();
        let (mut other, mut ended) = (Self::default(), Self::default());
        for &(labels, people) in &self.paths {
            match labels.split_first() {
                Some((label, rest)) => by_label
                    .entry(label)
                    .or_default()
                    .paths
                    .push((rest, people)),
                None => ended.paths.push((labels, people)),
            }
        }
        let mut by_size = Vec::from_iter(by_label);
        by_size.sort_by_cached_key(|(_, group)| Reverse(group.people()));
        let and = |condition: Expr| [self.conditions.clone(), vec![condition]].concat();
        let (mut children, mut named) = (Vec::new(), Vec::new());
        for (label, mut group) in by_size {
            if named.len() == named_max {
                other.paths.extend(group.paths);
                continue;
            }
            named.push(Literal::Text(label.clone()));
            group.conditions = and(has_value(label_at(path, step), &Value::Text(label.clone())));
            children.push((BranchKind::Event(label.clone()), group));
        }
        other.conditions = and(Expr::Leaf(Scalar::In {
            value: Box::new(label_at(path, step)),
            list: named,
            negated: true,
        }));
        ended.conditions = and(has_value(label_at(path, step), &Value::Null));
        if self.conditions.is_empty() {
            ended.conditions.insert(0, started(path));
        }
        children.extend([(BranchKind::Other, other), (BranchKind::End, ended)]);
        children.retain(|(_, group)| !group.paths.is_empty());
        children
    }
}
