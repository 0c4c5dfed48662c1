//! Evaluates sequences and funnels: collects each person's rows and the conditions they satisfy.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    OneId, Value,
    schema::Name,
    segment::{ColumnRef, FunnelMode, FunnelStep, Rows, Scalar, Sequence},
};

use super::{Evaluator, scalar::Column, types::Type};
use crate::oracle::{
    OracleError,
    order::{Event, funnel_level, has_sequence},
};

/// The table and conditions of a sequence or funnel.
struct OrderQuery<'q> {
    table: &'q Name,
    /// Rows that fail this filter are ignored.
    filter: Option<&'q Scalar>,
    conditions: &'q [Scalar],
    exclusion: Option<&'q Scalar>,
}

impl Evaluator<'_> {
    /// Whether each person's rows match the pattern.
    pub(super) fn sequence(
        &self,
        sequence: &Sequence,
        people: &[OneId],
    ) -> Result<Column, OracleError> {
        let asked = OrderQuery {
            table: &sequence.table,
            filter: sequence.filter.as_ref(),
            conditions: &sequence.conditions,
            exclusion: None,
        };
        let holds = |events: Vec<Event>| has_sequence(sequence.pattern.items(), &events);
        let events = self.events(&asked, people)?.into_iter();
        Ok(events.map(|events| Value::Bool(holds(events))).collect())
    }

    /// The number of funnel steps that each person reached.
    pub(super) fn funnel_step(
        &self,
        funnel: &FunnelStep,
        people: &[OneId],
    ) -> Result<Column, OracleError> {
        let asked = OrderQuery {
            table: &funnel.table,
            filter: funnel.filter.as_ref(),
            conditions: &funnel.steps,
            exclusion: funnel.exclusion.as_ref(),
        };
        // In the segment language, one row never counts as two steps.
        let mut rule = funnel.rule.clone();
        rule.modes.insert(FunnelMode::Once);
        let level = |events: Vec<Event>| funnel_level(&rule, &events);
        let events = self.events(&asked, people)?.into_iter();
        Ok(events
            .map(|events| Value::Int(level(events) as i128))
            .collect())
    }

    /// The rows of each of `people` in time order, omitting rows without a time.
    fn events(
        &self,
        asked: &OrderQuery<'_>,
        people: &[OneId],
    ) -> Result<Vec<Vec<Event>>, OracleError> {
        let rows = Rows {
            table: asked.table.clone(),
            join: None,
            filter: None,
        };
        let inner = self.about_rows(&rows, people)?;
        let time = self.time_of(asked.table)?;
        let mut counting = inner.satisfying(asked.filter)?;
        let mut times = inner.column_values(&time, &counting)?;
        let mut is_timed = times.iter().map(|time| !time.is_null());
        counting.retain(|_| is_timed.next() == Some(true));
        times.retain(|time| !time.is_null());

        let truths = |condition: &Scalar| inner.truths(condition, &counting);
        let conditions = asked.conditions.iter().map(truths);
        let conditions: Vec<Vec<bool>> = conditions.collect::<Result<_, _>>()?;
        let excludes = asked.exclusion.map(truths).transpose()?;

        let mut by_person: BTreeMap<OneId, Vec<Event>> = BTreeMap::new();
        for (place, (row, time)) in counting.iter().zip(&times).enumerate() {
            let Value::Timestamp(time) = *time else {
                return Err(OracleError::Mismatch(format!("{time:?} is no time")));
            };
            let event = Event {
                time,
                holds: conditions.iter().map(|truths| truths[place]).collect(),
                excludes: excludes.as_ref().is_some_and(|truths| truths[place]),
            };
            let owner = inner.row_set()?.owner(*row);
            by_person.entry(owner).or_default().push(event);
        }
        let own = |person: &OneId| by_person.remove(person).unwrap_or_default();
        Ok(people.iter().map(own).collect())
    }

    /// For each of `rows`, whether the condition is TRUE.
    pub(super) fn truths(
        &self,
        condition: &Scalar,
        rows: &[OneId],
    ) -> Result<Vec<bool>, OracleError> {
        let asked = Self {
            people: rows.to_vec(),
            ..self.clone()
        };
        let holding: BTreeSet<OneId> = asked.satisfying(Some(condition))?.into_iter().collect();
        Ok(rows.iter().map(|row| holding.contains(row)).collect())
    }

    /// A reference to the table's declared time column, by its alias `ts`.
    pub(super) fn time_of(&self, table: &Name) -> Result<ColumnRef, OracleError> {
        let declared = &self.world.tables[table].time;
        let timeless = || OracleError::Mismatch(format!("rows of `{table}` have no time"));
        declared.as_ref().ok_or_else(timeless)?;
        Ok(ColumnRef {
            table: Some(table.clone()),
            name: Name::new("ts").expect("a name"),
        })
    }

    /// Type-checks the table and conditions of a sequence or funnel, without evaluating any row.
    pub(super) fn check_order(
        &self,
        table: &Name,
        conditions: &mut dyn Iterator<Item = &Scalar>,
    ) -> Result<(), OracleError> {
        let rows = Rows {
            table: table.clone(),
            join: None,
            filter: None,
        };
        let inner = self.about_rows(&rows, &[])?;
        self.time_of(table)?;
        for condition in conditions {
            inner.type_of(condition)?.meet(Type::Bool)?;
        }
        Ok(())
    }
}
