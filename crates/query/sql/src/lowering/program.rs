//! Lowers a logical plan to a [`Program`]: operators over blocks, and the scans that they read.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray};
use arrow::compute::SortOptions;
use arrow::datatypes::Date32Type;
use datafusion::datasource::source_as_provider;
use datafusion::execution::SessionState;
use datafusion::logical_expr::expr_rewriter::unnormalize_cols;
use datafusion::logical_expr::utils::split_conjunction;
use datafusion::logical_expr::{
    Aggregate, Expr, FetchType, Limit, LogicalPlan, Projection, SkipType, Sort, TableScan, Window,
};
use tagma_blocks::{self as blocks, Function, Grouping, Kernel, Plan};
use tagma_core::time::Zone;

use super::aggregates::{LoweredCall, lower_call, mean_of, order_keys};
use super::exprs::Exprs;
use super::gathered::{GatheredTable, is_gathered};
use super::joins::without_unread_lookup;
use super::windows::lower_window_call;
use crate::arrow_types::ONEID;
use crate::blocks::{ALL_ONEIDS, BlockRead, PeopleColumns};
use crate::owners::{Owned, OwnerKey, owners_of, unaliased};
use crate::tables::{How, PeopleTable, ShardTable, labelled, midnights};

/// What computes the rows of a plan.
#[derive(Debug)]
pub(super) struct Program {
    pub(super) plan: Plan,
    pub(super) scans: Vec<Scan>,
    pub(super) lookups: Vec<Lookup>,
    /// The columns of its widest operator.
    pub(super) width: usize,
}

#[derive(Debug)]
pub(super) enum Scan {
    Table(Box<BlockRead>),
    People(PeopleColumns),
    Gathered(GatheredTable),
}

/// Rows of nobody, with the keys by which a join finds them.
#[derive(Debug)]
pub(super) struct Lookup {
    pub(super) program: Program,
    pub(super) keys: Vec<blocks::Expr>,
}

/// The operators of a part of the plan.
pub(super) struct Lowered {
    pub(super) plan: Plan,
    /// The column by which each person's rows are ordered.
    pub(super) time: Option<(usize, SortOptions)>,
}

/// A program that is being built.
pub(super) struct Lowering<'a> {
    pub(super) state: &'a SessionState,
    scans: Vec<Scan>,
    pub(super) lookups: Vec<Lookup>,
    width: usize,
    /// Whether the current plan is on the right side of a join of people's rows.
    pub(super) is_joined: bool,
    /// Whether it does more than copy the rows of stored tables.
    pub(super) is_worthwhile: bool,
}

/// A stored time as the session reads it: labelled with its zone, or the midnight of a date.
#[derive(Debug)]
struct SessionTime {
    table_zone: Zone,
    zone: Zone,
}

impl Lowered {
    pub(super) fn of(plan: Plan) -> Self {
        Self { plan, time: None }
    }
}

impl<'a> Lowering<'a> {
    pub(super) fn new(state: &'a SessionState) -> Self {
        Self {
            state,
            scans: Vec::new(),
            lookups: Vec::new(),
            width: 1,
            is_joined: false,
            is_worthwhile: false,
        }
    }

    pub(super) fn finish(self, plan: Plan) -> Program {
        Program {
            plan,
            scans: self.scans,
            lookups: self.lookups,
            width: self.width,
        }
    }

    /// Lowers `plan`; `None` if it has something that the operators lack. Unless it `needs_order`,
    /// each person's rows may come in any.
    pub(super) fn rows(&mut self, plan: &LogicalPlan, needs_order: bool) -> Option<Lowered> {
        self.width = self.width.max(plan.schema().fields().len());
        match plan {
            LogicalPlan::TableScan(scan) => self.scan(scan, needs_order),
            LogicalPlan::SubqueryAlias(alias) => self.rows(&alias.input, needs_order),
            LogicalPlan::Filter(filter) => {
                let Lowered { plan, time } = self.rows(&filter.input, needs_order)?;
                let mut exprs = Exprs::new(self.state, filter.input.schema());
                let conditions = split_conjunction(&filter.predicate).into_iter();
                let conditions = conditions.map(|condition| exprs.lower(condition));
                let plan = Plan::Filter(Box::new(plan), conditions.collect::<Option<_>>()?);
                Some(Lowered { plan, time })
            }
            LogicalPlan::Projection(projection) => self.projection(projection, needs_order),
            LogicalPlan::Sort(sort) if is_gathered(plan) => self.sort(sort).map(Lowered::of),
            LogicalPlan::Limit(limit) if is_gathered(plan) => self.limit(limit).map(Lowered::of),
            LogicalPlan::Sort(sort) => {
                let ([key], None) = (sort.expr.as_slice(), sort.fetch) else {
                    return None;
                };
                let column = owners_of(&sort.input)?.column(&key.expr, sort.input.schema())?;
                (key.asc && column.is_person()).then(|| self.rows(&sort.input, needs_order))?
            }
            LogicalPlan::Aggregate(aggregate) => self.groups(aggregate, needs_order),
            // DataFusion returns the rows of all people in the order of their window.
            LogicalPlan::Window(_) if needs_order && is_gathered(plan) => None,
            LogicalPlan::Window(window) => self.window(window),
            LogicalPlan::Join(join) => self.join(join, needs_order),
            LogicalPlan::Union(union) => {
                let types = |plan: &LogicalPlan| {
                    let fields = plan.schema().fields().iter();
                    Vec::from_iter(fields.map(|field| field.data_type().clone()))
                };
                owners_of(plan)?;
                let inputs = union.inputs.iter().map(|input| {
                    let fits = types(input) == types(plan);
                    Some(fits.then(|| self.rows(input, needs_order))??.plan)
                });
                Some(Lowered::of(Plan::Union(inputs.collect::<Option<_>>()?)))
            }
            _ => None,
        }
    }

    /// The orders of a global query are total, so that of their input does not matter.
    fn sort(&mut self, sort: &Sort) -> Option<Plan> {
        let keys = order_keys(&mut Exprs::new(self.state, sort.input.schema()), &sort.expr)?;
        let sorted = Plan::Sort(Box::new(self.rows(&sort.input, false)?.plan), keys);
        Some(match sort.fetch {
            Some(rows) => Plan::Limit(Box::new(sorted), 0..rows),
            None => sorted,
        })
    }

    fn limit(&mut self, limit: &Limit) -> Option<Plan> {
        let (Ok(SkipType::Literal(skipped)), Ok(FetchType::Literal(rows))) =
            (limit.get_skip_type(), limit.get_fetch_type())
        else {
            return None;
        };
        let end = rows.map_or(usize::MAX, |rows| skipped.saturating_add(rows));
        let input = self.rows(&limit.input, true)?.plan;
        Some(Plan::Limit(Box::new(input), skipped..end))
    }

    fn scan(&mut self, scan: &TableScan, needs_order: bool) -> Option<Lowered> {
        let provider = source_as_provider(&scan.source).ok();
        let provider = provider.filter(|_| scan.fetch.is_none())?;
        let fields = scan.projected_schema.fields();
        let input = Box::new(Plan::Scan(self.scans.len()));
        let mut columns = Vec::with_capacity(fields.len());
        if let Some(table) = provider.downcast_ref::<GatheredTable>() {
            self.scans.push(Scan::Gathered(table.clone()));
            let is_whole = scan.projection.is_none() && table.has_plain_types();
            return is_whole.then(|| Lowered::of(*input));
        }
        if let Some(people) = provider.downcast_ref::<PeopleTable>() {
            let mut tags = Vec::new();
            for field in fields {
                if field.name() == ONEID {
                    columns.push(blocks::Expr::PERSON);
                } else {
                    columns.push(blocks::Expr::input(tags.len()));
                    tags.push(Arc::clone(field));
                }
            }
            let tags = PeopleColumns::new(people, &tags).ok()?;
            if self.is_joined {
                let input = Box::new(Plan::People(Arc::new(tags)));
                return Some(Lowered::of(Plan::Project(input, columns)));
            }
            self.scans.push(Scan::People(tags));
            return Some(Lowered::of(Plan::Project(input, columns)));
        }
        let table = provider.downcast_ref::<ShardTable>()?;
        let filters = unnormalize_cols(scan.filters.iter().cloned());
        let mut read = BlockRead {
            at: table.for_blocks(&filters)?.clone(),
            names: Vec::new(),
            filters: table.pushed_filters(&filters),
            oneids: ALL_ONEIDS,
            row_scope: table.row_scope().cloned(),
            needs_order,
        };
        let zone = *self.state.config().get_extension::<Zone>()?;
        for field in fields {
            let (source, how) = table.source_of(field.name())?;
            let kernel = (how == How::Labelled).then_some(Kernel::Scale(1));
            let mut column = read.column(source);
            if how != How::Same {
                let table_zone = read.at.zone;
                let function = Box::new(SessionTime { table_zone, zone });
                let data_type = field.data_type().clone();
                column = blocks::Expr::call(function, kernel, vec![column], data_type);
            }
            columns.push(column);
        }
        self.is_worthwhile |= read.at.schema.derivation.is_some();
        self.scans.push(Scan::Table(Box::new(read)));
        let time = table.time_order().filter(|_| needs_order);
        let position = |name: &str| fields.find(name).map(|(position, _)| position);
        Some(Lowered {
            plan: Plan::Project(input, columns),
            time: time.and_then(|(name, options)| Some((position(name)?, options))),
        })
    }

    fn projection(&mut self, projection: &Projection, needs_order: bool) -> Option<Lowered> {
        let input = without_unread_lookup(projection);
        let Lowered { plan, time } = self.rows(input, needs_order)?;
        let schema = input.schema();
        let mut exprs = Exprs::new(self.state, schema);
        let columns = projection.expr.iter().map(|expr| exprs.lower(expr));
        let plan = Plan::Project(Box::new(plan), columns.collect::<Option<_>>()?);
        let time = time.and_then(|(column, options)| {
            let source = |expr| schema.maybe_index_of_column(unaliased(expr).try_as_col()?);
            let mut sources = projection.expr.iter().map(source);
            Some((sources.position(|own| own == Some(column))?, options))
        });
        Some(Lowered { plan, time })
    }

    /// Groups by person.
    fn groups(&mut self, aggregate: &Aggregate, needs_order: bool) -> Option<Lowered> {
        let owners = owners_of(&aggregate.input)?;
        let keys = &aggregate.group_expr;
        // Without keys, there is a row even if the input has none.
        if keys.is_empty() || !owners.are_separate(keys, aggregate.input.schema()) {
            return None;
        }
        let (input, grouping, columns) = self.grouping(aggregate, &owners, true, needs_order)?;
        let groups = Plan::Group(Box::new(input), grouping);
        Some(Lowered::of(Plan::Project(Box::new(groups), columns)))
    }

    /// The input of `aggregate`, its grouping, and its columns in terms of those of the grouping.
    pub(super) fn grouping(
        &mut self,
        aggregate: &Aggregate,
        owners: &Owned,
        is_by_person: bool,
        mut needs_order: bool,
    ) -> Option<(Plan, Grouping, Vec<blocks::Expr>)> {
        let schema = aggregate.input.schema();
        let mut exprs = Exprs::new(self.state, schema);
        let mut columns = Vec::with_capacity(aggregate.schema.fields().len());
        let mut keys = Vec::new();
        for key in &aggregate.group_expr {
            if is_by_person
                && owners
                    .column(key, schema)
                    .is_some_and(|own| own.is_person())
            {
                columns.push(blocks::Expr::PERSON);
            } else {
                columns.push(blocks::Expr::input(keys.len()));
                keys.push(exprs.key(key)?);
            }
        }
        // Groups are in the order of their first rows.
        needs_order &= !keys.is_empty();
        let mut aggregates = Vec::new();
        for expr in &aggregate.aggr_expr {
            let Expr::AggregateFunction(call) = unaliased(expr) else {
                return None;
            };
            let argument = call.params.args.first();
            let owner = argument.and_then(|argument| owners.column(argument, schema));
            if call.params.distinct && !is_by_person && owner.is_none() {
                return None;
            }
            let position = keys.len() + aggregates.len();
            match lower_call(&mut exprs, call)? {
                LoweredCall::Direct(mut own) => {
                    needs_order |= own.fold.depends_on_order();
                    // A person's rows may also have NULL there, which a list keeps.
                    own.is_of_person = own.required == Some(0)
                        && owner.is_some_and(|owner| owner.key == OwnerKey::Person);
                    columns.push(blocks::Expr::input(position));
                    aggregates.push(*own);
                }
                LoweredCall::Mean(both, result) if is_by_person => {
                    columns.push(mean_of(&both[0], position, result)?);
                    aggregates.extend(*both);
                }
                LoweredCall::Mean(..) => return None,
            }
        }
        let input = self.rows(&aggregate.input, needs_order)?.plan;
        self.is_worthwhile = true;
        let grouping = Grouping {
            is_by_person,
            keys,
            aggregates,
        };
        Some((input, grouping, columns))
    }

    fn window(&mut self, window: &Window) -> Option<Lowered> {
        let owners = owners_of(&window.input)?;
        let schema = window.input.schema();
        let mut exprs = Exprs::new(self.state, schema);
        let mut width = schema.fields().len();
        let mut columns = Vec::from_iter((0..width).map(blocks::Expr::input));
        let calls = window.window_expr.iter().map(|expr| match unaliased(expr) {
            Expr::WindowFunction(call) => Some(call.as_ref()),
            _ => None,
        });
        let calls = calls.collect::<Option<Vec<_>>>()?;
        let mut windows = Vec::new();
        for alike in calls.chunk_by(|a, b| {
            a.params.partition_by == b.params.partition_by && a.params.order_by == b.params.order_by
        }) {
            let params = &alike[0].params;
            owners
                .are_separate(&params.partition_by, schema)
                .then_some(())?;
            let is_person = |key| {
                owners
                    .column(key, schema)
                    .is_some_and(|own| own.is_person())
            };
            let keys = params.partition_by.iter().filter(|key| !is_person(key));
            let mut own = blocks::Window {
                keys: keys.map(|key| exprs.key(key)).collect::<Option<_>>()?,
                order: order_keys(&mut exprs, &params.order_by)?,
                calls: Vec::new(),
            };
            for call in alike {
                columns.push(lower_window_call(&mut exprs, call, &mut own.calls, width)?);
            }
            width += own.calls.len();
            windows.push(own);
        }
        let Lowered { mut plan, time } = self.rows(&window.input, !is_gathered(&window.input))?;
        for own in windows {
            plan = Plan::Window(Box::new(plan), own);
        }
        self.is_worthwhile = true;
        let plan = Plan::Project(Box::new(plan), columns);
        Some(Lowered { plan, time })
    }
}

impl Function for SessionTime {
    fn call(&self, arguments: Vec<ArrayRef>, _rows: usize) -> blocks::Result<ArrayRef> {
        match arguments[0].as_primitive_opt::<Date32Type>() {
            Some(days) => Ok(Arc::new(midnights(days, self.table_zone, self.zone)?)),
            None => Ok(labelled(&arguments[0], self.zone)),
        }
    }
}
