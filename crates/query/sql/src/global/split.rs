//! Takes an optimised plan apart: what each shard answers, and the rest over those rows.

use std::collections::BTreeSet;
use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::{Field, Schema};
use datafusion::common::tree_node::{Transformed, TreeNode, TreeNodeRecursion};
use datafusion::common::{DataFusionError, Result};
use datafusion::datasource::provider_as_source;
use datafusion::logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, Sort, Subquery, Union};

use super::combined::FIRST_COMBINED_QUERY;
use super::gather::{ChildRows, Gather, PartRef, PartTable};
use super::ordered::is_sorted;
use super::pushdown::TagAggregate;
use super::ranked::ranked;
use super::two_phase::{TwoSteps, renamed};
use crate::analyse::{Rows, rows_of};
use crate::arrow_types::ONEID;
use crate::lowering::GatheredTable;
use crate::owners::{Owned, owners_of, reads_parent_key};
use crate::tables::PEOPLE;

/// The [`PartRef::query`] of a [`whole_tag`].
pub(super) const WHOLE_TAG_QUERY: u32 = FIRST_COMBINED_QUERY - 1;

/// What each shard answers.
#[derive(Debug, Clone)]
pub(super) struct Part {
    pub(super) plan: LogicalPlan,
    pub(super) name: PartRef,
}

/// Takes one plan apart.
pub(super) struct Splitter {
    /// As [`PartRef::query`].
    pub(super) query: u32,
    /// As [`PartRef::scalars`].
    pub(super) scalars: Option<RecordBatch>,
    pub(super) children: ChildRows,
    /// Where rows come from; `None` where only the parts are wanted.
    pub(super) gather: Option<Arc<dyn Gather>>,
    /// What has been found, by number.
    pub(super) parts: Vec<Part>,
}

impl Splitter {
    /// The rest of `plan`, which reads the parts as tables.
    pub(super) fn rest(&mut self, plan: LogicalPlan) -> Result<LogicalPlan> {
        if !reads_tables(&plan)? {
            return Ok(plan);
        }
        // Rows of several shards are in nobody's order: sorting is for the rest.
        if !is_sorted(&plan)
            && let Some(rows) = local(&plan, self.children)?
        {
            return self.part(plan, rows.people);
        }
        match &plan {
            // The first of all are among the first of each.
            LogicalPlan::Sort(sort) if sort.fetch.is_some() => {
                if let Some(rows) = local(&sort.input, self.children)? {
                    let (expr, fetch) = (sort.expr.clone(), sort.fetch);
                    let input = Arc::new(self.part(plan, rows.people)?);
                    return Ok(LogicalPlan::Sort(Sort { expr, input, fetch }));
                }
            }
            LogicalPlan::Aggregate(aggregate) => {
                if let Some(rows) = local(&aggregate.input, self.children)?
                    && let owners = owners(&aggregate.input, self.children).unwrap_or_default()
                    && let Some(steps) = TwoSteps::of(aggregate, &rows, &owners)?
                {
                    let firsts = steps.firsts.iter();
                    let tables = firsts.map(|first| self.table(first.clone(), rows.people));
                    let tables = tables.collect::<Result<_>>()?;
                    return steps.second(tables, aggregate);
                }
            }
            _ => {}
        }
        let plan = plan.map_children(|child| self.rest(child).map(Transformed::yes))?;
        let plan = plan.data.map_subqueries(|subquery| match subquery {
            LogicalPlan::Subquery(own) => {
                let rest = self.rest(Arc::unwrap_or_clone(own.subquery))?;
                Ok(Transformed::yes(LogicalPlan::Subquery(Subquery {
                    subquery: Arc::new(rest),
                    ..own
                })))
            }
            other => Ok(Transformed::no(other)),
        })?;
        ranked(plan.data)
    }

    /// A part in the place of `plan`, with its columns.
    fn part(&mut self, plan: LogicalPlan, of_people: bool) -> Result<LogicalPlan> {
        let schema = Arc::clone(plan.schema());
        let table = self.table(plan, of_people)?;
        if schema.fields().is_empty() {
            return Ok(table);
        }
        let columns = table.schema().columns().into_iter().map(Expr::Column);
        let columns = columns.collect();
        renamed(table, columns, &schema)
    }

    /// A part as a table, whose columns have names of its own.
    fn table(&mut self, plan: LogicalPlan, of_people: bool) -> Result<LogicalPlan> {
        let number = self.parts.len();
        let fields = plan.schema().fields().iter().enumerate();
        let fields = fields.map(|(column, field)| {
            Field::new(format!("column_{column}"), field.data_type().clone(), true)
        });
        let schema = Arc::new(Schema::new(fields.collect::<Vec<_>>()));
        let aggregate = self.gather.as_ref().and_then(|_| TagAggregate::of(&plan));
        let name = PartRef {
            query: self.query,
            number: u32::try_from(number).unwrap_or(u32::MAX),
            checksum: crc32c::crc32c(plan.display_indent_schema().to_string().as_bytes()),
            of_people,
            is_full_scan: is_full_scan(&plan),
            reads_tags: reads_tags(&plan)?,
            scalars: self.scalars.clone(),
            people_aggregate: aggregate.map(|own| own.encode()).unwrap_or_default(),
        };
        let rows = PartTable {
            schema: Arc::clone(&schema),
            part: name.clone(),
            gather: self.gather.clone(),
        };
        let table_name = name.table();
        self.parts.push(Part { plan, name });
        let source = provider_as_source(Arc::new(GatheredTable(Arc::new(rows))));
        LogicalPlanBuilder::scan(table_name, source, None)?.build()
    }
}

/// All of a tag's `plan` as one part, if it only orders shard-local rows by their person. Its
/// subqueries must have been replaced by `scalars`. Most such rows are computed in that order, so
/// no node has to sort them.
pub(super) fn whole_tag(
    plan: LogicalPlan,
    scalars: Option<RecordBatch>,
    children: ChildRows,
) -> Result<Option<Part>> {
    let LogicalPlan::Sort(mut sort) = plan else {
        return Ok(None);
    };
    // The rows of a union are sorted by all columns first. A tag does not depend on that order.
    if let LogicalPlan::Sort(inner) = sort.input.as_ref()
        && inner.fetch.is_none()
    {
        let unsorted = Arc::clone(&inner.input);
        sort.input = unsorted;
    }
    let [key] = sort.expr.as_slice() else {
        return Ok(None);
    };
    let Some(rows) = local(&sort.input, children)? else {
        return Ok(None);
    };
    let is_by_person = rows.people && key.asc && rows.is_oneid(&key.expr, sort.input.schema());
    if !is_by_person || sort.fetch.is_some() {
        return Ok(None);
    }
    let mut splitter = Splitter {
        query: WHOLE_TAG_QUERY,
        scalars,
        children,
        gather: None,
        parts: Vec::new(),
    };
    splitter.table(LogicalPlan::Sort(sort), true)?;
    Ok(splitter.parts.pop())
}

/// What is known of the rows of `plan`, if those over everybody are those over each shard taken
/// together. Where they are not people's, every shard has all of them.
fn local(plan: &LogicalPlan, children: ChildRows) -> Result<Option<Rows>> {
    match rows_of(plan, None) {
        Ok(rows) if !mixes(plan)? => Ok(Some(rows)),
        _ => Ok(owners(plan, children).map(Rows::from)),
    }
}

/// [`owners_of`], unless it could mistake a child's owner for that of its parent.
fn owners(plan: &LogicalPlan, children: ChildRows) -> Option<Owned> {
    owners_of(plan).filter(|_| children == ChildRows::WithParents || !reads_parent_key(plan))
}

/// Whether a UNION adds rows of nobody to people's: each shard would add them once more.
fn mixes(plan: &LogicalPlan) -> Result<bool> {
    let mut found = false;
    plan.apply_with_subqueries(|node| {
        if let LogicalPlan::Union(Union { inputs, .. }) = node {
            let of_people = inputs.iter().map(|input| reads_people(input));
            let of_people = of_people.collect::<Result<Vec<bool>>>()?;
            found |= of_people.iter().any(|own| *own != of_people[0]);
        }
        Ok(going_on(found))
    })?;
    Ok(found)
}

fn is_full_scan(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::Projection(projection) => is_full_scan(&projection.input),
        LogicalPlan::SubqueryAlias(alias) => is_full_scan(&alias.input),
        LogicalPlan::TableScan(scan) => scan.filters.is_empty(),
        _ => false,
    }
}

fn reads_tables(plan: &LogicalPlan) -> Result<bool> {
    scans(plan, |_| true)
}

fn reads_people(plan: &LogicalPlan) -> Result<bool> {
    scans(plan, |schema| schema.index_of(ONEID).is_ok())
}

fn scans(plan: &LogicalPlan, which: impl Fn(&Schema) -> bool) -> Result<bool> {
    let mut found = false;
    plan.apply_with_subqueries(|node| {
        if let LogicalPlan::TableScan(scan) = node {
            found |= which(&scan.source.schema());
        }
        Ok(going_on(found))
    })?;
    Ok(found)
}

fn going_on(found: bool) -> TreeNodeRecursion {
    match found {
        true => TreeNodeRecursion::Stop,
        false => TreeNodeRecursion::Continue,
    }
}

fn reads_tags(plan: &LogicalPlan) -> Result<BTreeSet<String>, DataFusionError> {
    let mut tags = BTreeSet::new();
    plan.apply_with_subqueries(|node| {
        if let LogicalPlan::TableScan(scan) = node
            && scan.table_name.table() == PEOPLE
        {
            let columns = scan.projected_schema.fields().iter();
            let columns = columns.map(|column| column.name().clone());
            tags.extend(columns.filter(|name| name != ONEID));
        }
        Ok(TreeNodeRecursion::Continue)
    })?;
    Ok(tags)
}
