//! Binds `sequence`, `funnel_step` and `path_step`, which require a table with a time column.

use super::{disjoint::are_disjoint, error::BindError, set::Binder};
use crate::{
    meanings::{MeaningChange, has_new_meanings},
    schema::Name,
    segment::{
        conjuncts::EVENT,
        row_plan::{RowCondition, RowFigure, RowPath},
        rows::ColumnRef,
        timeline::{FunnelMode, FunnelRule, FunnelStep, PathStep, Sequence},
        tree::Scalar,
    },
    value::ValueType,
};

impl Binder<'_> {
    pub(super) fn sequence(
        &mut self,
        sequence: &Sequence,
        source: usize,
        part: &Scalar,
    ) -> Result<(RowFigure, ValueType), BindError> {
        self.refuse_without_time("sequence()", source, part)?;
        let conditions = self.row_conditions(&sequence.conditions)?;
        let figure = RowFigure::Sequence(sequence.pattern.clone(), conditions);
        Ok((figure, ValueType::Bool))
    }

    pub(super) fn funnel_step(
        &mut self,
        funnel: &FunnelStep,
        source: usize,
        part: &Scalar,
    ) -> Result<(RowFigure, ValueType), BindError> {
        self.refuse_without_time("funnel_step()", source, part)?;
        let steps = self.row_conditions(&funnel.steps)?;
        let rule = self.funnel_rule(funnel, &Vec::from_iter((0..).zip(&steps)));
        let exclusion = funnel.exclusion.as_ref();
        let figure = RowFigure::FunnelStep {
            rule,
            steps,
            exclusion: exclusion
                .map(|exclusion| self.row_condition(exclusion))
                .transpose()?,
        };
        Ok((figure, ValueType::Int))
    }

    pub(super) fn path_step(
        &mut self,
        path: &PathStep,
        source: usize,
        part: &Scalar,
    ) -> Result<(RowFigure, ValueType), BindError> {
        self.refuse_without_time("path_step()", source, part)?;
        let table = &self.rows.plan.sources[source].table;
        let has_event = table.event.is_some() || table.column("event").is_some();
        if path.label.is_none() && !has_event && self.rows.branch.is_none() {
            let problem = format!("table `{}` has no event column", table.name);
            return Err(Self::misfit(
                part,
                problem,
                "name the steps with label => column",
            ));
        }
        let event = Scalar::Column(ColumnRef {
            table: None,
            name: EVENT.clone(),
        });
        let bound = RowPath {
            start: self.row_condition(&path.start)?,
            label: self.text_operand(path.label.as_ref().unwrap_or(&event), part)?,
            rule: path.rule,
        };
        Ok((
            RowFigure::PathStep(path.offset, Box::new(bound)),
            ValueType::Text,
        ))
    }

    /// The funnel's rule. At feature levels with the new semantics, a row fills only one step.
    /// `conditions` are those on one table, each with the index of its step.
    pub(super) fn funnel_rule(
        &mut self,
        funnel: &FunnelStep,
        conditions: &[(usize, &RowCondition)],
    ) -> FunnelRule {
        let mut rule = funnel.rule.clone();
        let has = |mode| funnel.rule.modes.contains(&mode);
        // Checking adjacent steps is enough: a row that fills two steps also fills those between
        // them.
        let mut pairs = conditions.windows(2);
        if !has(FunnelMode::Once)
            && !has(FunnelMode::StrictIncrease)
            && pairs.any(|pair| pair[0].0 + 1 == pair[1].0 && !are_disjoint(pair[0].1, pair[1].1))
        {
            self.follows(MeaningChange::FunnelOnce);
        }
        if has_new_meanings(self.scope.level()) {
            rule.modes.insert(FunnelMode::Once);
        }
        rule
    }

    fn row_conditions(&mut self, conditions: &[Scalar]) -> Result<Vec<RowCondition>, BindError> {
        let conditions = conditions.iter();
        conditions
            .map(|condition| self.row_condition(condition))
            .collect()
    }

    pub(super) fn refuse_without_time(
        &self,
        what: &str,
        source: usize,
        part: &Scalar,
    ) -> Result<(), BindError> {
        let source = &self.rows.plan.sources[source];
        if source.time_column().is_some() {
            return Ok(());
        }
        let problem = format!(
            "table `{}` has no time column, which {what} requires",
            source.table.name
        );
        Err(Self::misfit(
            part,
            problem,
            &time_column_hint(&source.table.name),
        ))
    }
}

/// The hint that explains how to give a stored table a time column.
pub(super) fn time_column_hint(table: &Name) -> String {
    format!("set one with `tagma table convert {table} --time COLUMN`")
}
