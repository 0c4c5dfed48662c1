//! Evaluates reads of earlier tag versions, and `path_step`.

use std::collections::BTreeMap;

use tagma_core::{
    OneId, Value,
    schema::Name,
    segment::{ColumnRef, PathStep, Rows, Scalar, VersionChoice},
};

use super::{Evaluator, scalar::Column, types::Type};
use crate::oracle::OracleError;

/// A row that has a time and a label.
struct Visit {
    time: i64,
    label: Value,
    is_start: bool,
}

impl Evaluator<'_> {
    /// The people's values in the chosen version of a tag. Versions are numbered from 1 in order of
    /// publication, and never expire in the oracle.
    pub(super) fn versioned_tag(
        &self,
        name: &Name,
        choice: VersionChoice,
        people: &[OneId],
    ) -> Result<Column, OracleError> {
        let versions = Vec::from_iter(self.world.tags[name].versions.range(..=self.index));
        let number = match choice {
            VersionChoice::Back(back) => versions.len().saturating_sub(back as usize),
            VersionChoice::Number(number) => number as usize,
        };
        if number > versions.len() {
            return Err(OracleError::Mismatch(format!("no version {number}")));
        }
        let value = |person: &OneId| match number {
            0 => Value::Null,
            newest if newest == versions.len() => self.world.value(name, *person, self.index),
            _ => versions[number - 1]
                .1
                .get(person)
                .cloned()
                .unwrap_or(Value::Null),
        };
        Ok(people.iter().map(value).collect())
    }

    pub(super) fn path_step(
        &self,
        path: &PathStep,
        people: &[OneId],
    ) -> Result<Column, OracleError> {
        let rows = Rows {
            table: path.table.clone(),
            join: None,
            filter: None,
        };
        let inner = self.about_rows(&rows, people)?;
        let seen = inner.satisfying(path.filter.as_ref())?;
        let times = inner.column_values(&self.time_of(&path.table)?, &seen)?;
        let event = Scalar::Column(ColumnRef {
            table: None,
            name: Name::new("event").expect("a name"),
        });
        let labels = inner.column(path.label.as_ref().unwrap_or(&event), Type::Text, &seen)?;
        let starts = inner.truths(&path.start, &seen)?;
        let mut visits: BTreeMap<OneId, Vec<Visit>> = BTreeMap::new();
        for (((row, time), label), is_start) in seen.iter().zip(times).zip(labels).zip(starts) {
            if let (Value::Timestamp(time), false) = (time, label.is_null()) {
                let own = visits.entry(inner.row_set()?.owner(*row)).or_default();
                own.push(Visit {
                    time,
                    label,
                    is_start,
                });
            }
        }
        let step = |person: &OneId| label_of_step(path, visits.get(person)?);
        Ok(people
            .iter()
            .map(|person| step(person).unwrap_or(Value::Null))
            .collect())
    }
}

fn label_of_step(path: &PathStep, visits: &[Visit]) -> Option<Value> {
    let starts = (0..visits.len()).filter(|row| visits[*row].is_start);
    let start = if path.rule.from_last {
        starts.max()
    } else {
        starts.min()
    }?;
    let walked: Vec<&Visit> = if path.offset < 0 {
        visits[..=start].iter().rev().collect()
    } else {
        visits[start..].iter().collect()
    };
    let gap = path
        .rule
        .gap
        .map_or(i64::MAX, |seconds| seconds * 1_000_000);
    let session = walked
        .chunk_by(|a, b| (a.time - b.time).abs() <= gap)
        .next()?;
    let mut labels = Vec::from_iter(session.iter().map(|visit| visit.label.clone()));
    if path.rule.merges_repeats {
        labels.dedup();
    }
    labels.get(path.offset.unsigned_abs() as usize).cloned()
}
