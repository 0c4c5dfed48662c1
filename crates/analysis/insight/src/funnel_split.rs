//! Splits a funnel by a property of one step: each value gets a funnel whose step requires it.

use std::cmp::Reverse;

use tagma_core::{
    ErrorKind,
    business_event::column,
    message,
    schema::{ColumnType, Name, RowSelection},
    segment::{CompareOp, Expr, FunnelStep, Literal, Scalar, print_scalar},
    sql_text::quoted,
};

use crate::{
    Bar, Error, Result, Snapshot,
    distributions::{InsightQuery, count},
    events::split_type,
    funnel::{bars, came_to, step_sets},
};

/// Maximum number of values with a group of their own. Each is another search of the rows.
const VALUES_MAX: usize = 12;

/// The property by which a funnel is split.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FunnelSplit {
    /// The step, numbered from 1.
    pub step: usize,
    /// A column of the step's table or business event.
    pub column: String,
}

/// The funnel for some values of the property. A person can be in several groups.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FunnelGroup {
    /// `None` for rows without a value, and for the other values.
    pub value: Option<String>,
    /// Whether it combines the values that have no group of their own.
    pub is_other: bool,
    /// One per step.
    pub bars: Vec<Bar>,
}

/// The groups that have people at the split step: named values by size, the others, and NULL.
pub(crate) async fn groups(
    point: &dyn Snapshot,
    funnel: &FunnelStep,
    audience: &Expr,
    split: &FunnelSplit,
) -> Result<Vec<FunnelGroup>> {
    let steps = funnel.steps.len();
    if !(1..=steps).contains(&split.step) {
        let message = message!(
            "funnel_split_step",
            "the step to split by must be from 1 to {steps}, not {step}",
            steps,
            step = split.step
        );
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    let position = split.step - 1;
    let name = Name::new(&split.column).map_err(|error| Error::wrap(ErrorKind::Invalid, &error))?;
    let column_type = split_type(point, funnel.rows_of(&funnel.steps[position]).0, &name)?;
    let values = common_values(point, funnel, audience, position, &name).await?;
    let mut groups = Vec::new();
    let mut funnels = Vec::new();
    for (value, condition) in conditions(&name, column_type, &values) {
        groups.push(FunnelGroup {
            value,
            is_other: matches!(condition, Scalar::In { .. }),
            bars: Vec::new(),
        });
        funnels.push(restricted(funnel, position, condition));
    }
    let sets = Vec::from_iter(funnels.iter().flat_map(|own| step_sets(own, audience)));
    let exprs = Vec::from_iter([audience].into_iter().chain(&sets));
    let query = InsightQuery {
        point,
        bound: point.bind_saved(&exprs)?,
        tags: &[],
        overlaps: false,
    };
    let sizes = count(query).await?.answer.sizes;
    let counted = sets.chunks(steps).zip(sizes[1..].chunks(steps));
    for ((group, funnel), (sets, sizes)) in groups.iter_mut().zip(&funnels).zip(counted) {
        group.bars = bars(funnel, sets, sizes);
    }
    groups.retain(|group| group.bars[position].people > 0);
    groups.sort_by_key(|group| Reverse(group.value.as_ref().map(|_| group.bars[position].people)));
    Ok(groups)
}

/// The most common values in the step's rows, among the people who reached it.
async fn common_values(
    point: &dyn Snapshot,
    funnel: &FunnelStep,
    audience: &Expr,
    position: usize,
    column: &Name,
) -> Result<Vec<String>> {
    let (table, condition) = funnel.rows_of(&funnel.steps[position]);
    let column = quoted(column);
    let mut filters = vec![format!("{column} IS NOT NULL")];
    for filter in condition.into_iter().chain(&funnel.filter) {
        let rows = RowSelection {
            filter: Some(print_scalar(filter)),
            ..RowSelection::all_of(table.clone())
        };
        let rows = rows.with_whole_days(&*point.names());
        // A condition that SQL cannot express affects only which values are named.
        filters.extend(rows.filter_sql().ok().flatten());
    }
    let sql = format!(
        "SELECT item, count(DISTINCT oneid) AS size FROM (SELECT oneid, \
         CAST({column} AS TEXT) AS item FROM {} WHERE {}) \
         GROUP BY item ORDER BY size DESC, item LIMIT {VALUES_MAX}",
        quoted(table),
        filters.join(" AND ")
    );
    let reached = point.bind_saved(&[&came_to(funnel, position + 1, audience)])?;
    let _permit = point.admit().await?;
    point.sql_within(&reached).await?.strings(&sql).await
}

/// A condition for each value, for all other values, and for NULL.
fn conditions(
    name: &Name,
    column_type: ColumnType,
    values: &[String],
) -> Vec<(Option<String>, Scalar)> {
    let literal = |text: &String| match (column_type, text.parse()) {
        (ColumnType::Int, Ok(number)) => Literal::Int(number),
        (ColumnType::Bool, _) => Literal::Bool(text == "true"),
        _ => Literal::Text(text.clone()),
    };
    let property = || Box::new(column(name));
    let mut conditions = Vec::new();
    for value in values {
        let equal = Scalar::Compare {
            op: CompareOp::Eq,
            left: property(),
            right: Box::new(Scalar::Literal(literal(value))),
        };
        conditions.push((Some(value.clone()), equal));
    }
    if !values.is_empty() {
        let other = Scalar::In {
            value: property(),
            list: values.iter().map(literal).collect(),
            negated: true,
        };
        conditions.push((None, other));
    }
    let is_null = Scalar::IsNull {
        value: property(),
        negated: false,
    };
    conditions.push((None, is_null));
    conditions
}

/// The funnel with a further condition on one step.
fn restricted(funnel: &FunnelStep, position: usize, condition: Scalar) -> FunnelStep {
    let both = match funnel.rows_of(&funnel.steps[position]).1.cloned() {
        None | Some(Scalar::Literal(Literal::Bool(true))) => condition,
        Some(Scalar::And(parts)) => Scalar::And([parts, vec![condition]].concat()),
        Some(own) => Scalar::And(vec![own, condition]),
    };
    let mut funnel = funnel.clone();
    match &mut funnel.steps[position] {
        Scalar::Exists(rows) => rows.filter = Some(both),
        step => *step = both,
    }
    funnel
}
