//! Binds a funnel whose steps are in several tables, as one query per table or per branch of a
//! business event.

use super::{
    error::BindError,
    events::{event_read, grain, without_empty},
    set::Binder,
};
use crate::{
    schema::Name,
    segment::{
        row_plan::{FunnelPart, RowCondition, RowFigure, RowQuery},
        rows::Rows,
        timeline::{FunnelSearch, FunnelStep},
        tree::Scalar,
    },
    value::ValueType,
};

impl Binder<'_> {
    /// The queries of the funnel `call`. [`FunnelPart::first`] is set when they join the plan.
    pub(super) fn funnel_parts(
        &mut self,
        funnel: &FunnelStep,
        call: &Scalar,
    ) -> Result<Vec<RowQuery>, BindError> {
        let mut parts = Vec::new();
        for table in funnel.tables() {
            let rows = Rows {
                table: table.clone(),
                join: None,
                filter: None,
            };
            let Some(event) = self.scope.business_event(table.as_str()) else {
                let source = self.source(&rows, call)?;
                parts.push(self.funnel_part(funnel, table, source, call)?);
                continue;
            };
            let steps = funnel.conditions().map(|step| funnel.rows_of(step));
            let own = steps.filter_map(|(named, condition)| condition.filter(|_| named == table));
            let mut read = event_read(&Vec::from_iter(own.chain(&funnel.filter)));
            read.grain = grain(call, true);
            let mut queries = Vec::new();
            for branch in self.branches(&event, &rows, &read, call)? {
                self.open_branch(&branch);
                let query = self.funnel_part(funnel, table, branch.source, call)?;
                queries.push(self.close_branch(&branch, query, true)?);
            }
            parts.extend(without_empty(queries));
        }
        Ok(parts)
    }

    fn funnel_part(
        &mut self,
        funnel: &FunnelStep,
        table: &Name,
        source: usize,
        call: &Scalar,
    ) -> Result<RowQuery, BindError> {
        self.refuse_without_time("funnel_step()", source, call)?;
        self.rows.open = Some(source);
        let RowCondition { tests, checks } = self.optional_condition(funnel.filter.as_ref())?;
        let mut own = Vec::new();
        for (index, step) in funnel.conditions().enumerate() {
            let (named, condition) = funnel.rows_of(step);
            if named == table {
                own.push((index, self.optional_condition(condition)?));
            }
        }
        self.rows.open = None;

        let steps = funnel.steps.len();
        let of_steps = own.iter().filter(|(index, _)| *index < steps);
        let of_steps = Vec::from_iter(of_steps.map(|(index, condition)| (*index, condition)));
        let rule = self.funnel_rule(funnel, &of_steps);
        let conditions = own
            .into_iter()
            .map(|(index, condition)| match index < steps {
                true => (1 << index, condition),
                false => (FunnelSearch::EXCLUDED, condition),
            });
        Ok(RowQuery {
            source,
            text: call.to_string(),
            tests,
            checks,
            figure: RowFigure::FunnelPart(Box::new(FunnelPart {
                first: 0,
                rule,
                steps,
                conditions: conditions.collect(),
            })),
            value_type: ValueType::Int,
            into: None,
            occurrence: None,
        })
    }
}
