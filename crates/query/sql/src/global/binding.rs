//! `Binding`: moves a plan out of its session, and into another one.

use std::sync::Arc;

use datafusion::common::tree_node::{Transformed, TreeNode, TreeNodeRecursion};
use datafusion::common::{DataFusionError, Result};
use datafusion::datasource::{provider_as_source, source_as_provider};
use datafusion::logical_expr::{Expr, LogicalPlan, LogicalTableSource, TableScan, TableSource};
use datafusion::prelude::SessionContext;

use crate::session::{SessionFunctions, SessionSpec, Stop};
use crate::tables::{PeopleTable, ShardTable};

const PLAN_BYTES_MAX: usize = 2 << 20;

/// An estimate for a column in the schema of a node.
const FIELD_BYTES: usize = 128;

/// The tables and the functions of a session, or placeholders for them.
pub(crate) struct Binding<'s> {
    /// `None`: a table has only its columns.
    spec: Option<&'s SessionSpec>,
    functions: SessionFunctions,
}

impl<'s> Binding<'s> {
    /// Those of `context`, a session of `spec` that runs until `stop`.
    pub(crate) fn new(context: &SessionContext, spec: &'s SessionSpec, stop: &Stop) -> Self {
        Self {
            spec: Some(spec),
            functions: SessionFunctions::new(context, spec.zone, stop),
        }
    }

    /// Placeholders, which refer to nothing of the session.
    pub(super) fn detached(&self) -> Self {
        Self {
            spec: None,
            functions: self.functions.detached(),
        }
    }

    /// Whether `plans` of this session are small, and can be bound to another.
    pub(super) fn can_share(&self, plans: &[&LogicalPlan]) -> Result<bool> {
        let mut bytes = 0;
        let mut can_share = true;
        for plan in plans {
            for_each_part(plan, &mut |part| {
                can_share &= self.functions.can_share(part);
                bytes += size_of::<Expr>();
                if let Expr::Literal(value, _) = part {
                    bytes += value.size();
                }
            })?;
            plan.apply_with_subqueries(|node| {
                bytes += FIELD_BYTES * node.schema().fields().len();
                can_share &= match node {
                    LogicalPlan::TableScan(scan) => source_as_provider(&scan.source)
                        .is_ok_and(|table| table.is::<ShardTable>() || table.is::<PeopleTable>()),
                    other => !matches!(other, LogicalPlan::Extension(_)),
                };
                Ok(TreeNodeRecursion::Continue)
            })?;
        }
        Ok(can_share && bytes <= PLAN_BYTES_MAX)
    }

    /// A copy of `plan` with its tables and functions.
    pub(super) fn bind(&self, plan: &LogicalPlan) -> Result<LogicalPlan> {
        let bound = plan.clone().transform_up_with_subqueries(|node| {
            let node = node.map_expressions(|expr| self.functions.adopt(expr))?;
            node.transform_data(|node| match node {
                LogicalPlan::TableScan(mut scan) => {
                    scan.source = self.source(&scan)?;
                    Ok(Transformed::yes(LogicalPlan::TableScan(scan)))
                }
                other => Ok(Transformed::no(other)),
            })
        });
        Ok(bound?.data)
    }

    /// Fails if the session's table is not the one that `scan` was planned for.
    fn source(&self, scan: &TableScan) -> Result<Arc<dyn TableSource>> {
        let Some(spec) = self.spec else {
            return Ok(Arc::new(LogicalTableSource::new(scan.source.schema())));
        };
        match spec.table(scan.table_name.table()) {
            Some(table) if table.schema() == scan.source.schema() => Ok(provider_as_source(table)),
            _ => Err(DataFusionError::Plan("the table has other columns".into())),
        }
    }
}

/// Visits every expression of `plan` and of its subqueries, and every part of those.
pub(super) fn for_each_part(plan: &LogicalPlan, visit: &mut dyn FnMut(&Expr)) -> Result<()> {
    plan.apply_with_subqueries(|node| {
        node.apply_expressions(|expr| {
            expr.apply(|part| {
                visit(part);
                Ok(TreeNodeRecursion::Continue)
            })
        })
    })?;
    Ok(())
}
