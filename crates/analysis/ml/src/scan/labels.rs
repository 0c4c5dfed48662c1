//! Whether the current person is an example, with which label, and by which key.

use tagma_core::{
    OneId,
    journal::IDENTITIES,
    schema::{Column, ColumnType, ExperimentForm, Name, TableKind, TableSchema},
};

use super::{
    input::{Encoding, Input, Inputs},
    request::{Labels, Membership},
};
use crate::{
    Error, Result,
    features::{PredictionSpec, all_rows},
    model::mix,
};

/// A person in one period.
pub(super) struct Case {
    pub(super) cutoff: i32,
    pub(super) label: bool,
    /// What people are sampled by: the label, or in an experiment whether they were treated.
    pub(super) class: bool,
    /// See [`super::Example::group`].
    pub(super) group: usize,
}

/// The entries into a campaign.
struct Entries {
    input: usize,
    /// The code of the event of treated people, in the input's only column.
    treated: f64,
    keys: KeyReader,
    today: i32,
}

/// Computes labels from the rows that are in effect now.
pub(super) struct LabelReader {
    /// Per period, the day at which tables whose rows change are read.
    pub(super) cutoffs: Vec<i32>,
    is_experiment: bool,
    entries: Option<Entries>,
    outcome: usize,
    horizon_days: u32,
    is_negated: bool,
}

impl LabelReader {
    pub(super) fn new(labels: &Labels, spec: &PredictionSpec, inputs: &mut Inputs) -> Result<Self> {
        let (cutoffs, entries) = match labels {
            Labels::Periods(cutoffs) => (cutoffs.clone(), None),
            Labels::Groups(start) => (vec![*start], None),
            Labels::Campaign {
                entries,
                start,
                today,
            } => {
                let event = inputs.table(&entries.table)?.event.clone();
                let event = event.ok_or(Error::Input("the entries have no event"))?;
                let input = inputs.input(entries, None)?;
                let column = inputs.all[input].column(&event, Encoding::KnownValue)?;
                let column = &mut inputs.all[input].columns[column];
                let entries = Entries {
                    input,
                    treated: column.code(ExperimentForm::ENTRY_EVENTS[0]),
                    keys: KeyReader::new(inputs)?,
                    today: *today,
                };
                (vec![*start], Some(entries))
            }
        };
        if cutoffs.is_empty() {
            return Err(Error::Input("no periods"));
        }
        Ok(Self {
            cutoffs,
            is_experiment: !matches!(labels, Labels::Periods(_)),
            entries,
            outcome: inputs.input(&spec.outcome, None)?,
            horizon_days: spec.horizon_days,
            is_negated: spec.is_negated,
        })
    }

    /// `None` if the person is not part of the experiment.
    pub(super) fn read(
        &self,
        inputs: &[Input],
        oneid: OneId,
        member: Membership,
        period: usize,
    ) -> Option<Case> {
        let (mut cutoff, mut since) = (self.cutoffs[period], i64::MIN);
        let mut is_treated = member == Membership::Treated;
        if let Some(entries) = &self.entries {
            let input = &inputs[entries.input];
            let first = input.rows.clone().next()?;
            (cutoff, since) = (input.days[first], input.times[first]);
            let end = cutoff.saturating_add_unsigned(self.horizon_days);
            if cutoff < self.cutoffs[period] || end > entries.today {
                return None;
            }
            let key = entries.keys.read(inputs, oneid.get());
            let drawn = first + drawn_entry(&input.times[input.rows.clone()], key);
            is_treated = input.columns[0].cells[drawn] == entries.treated;
        } else if self.is_experiment && member == Membership::Other {
            return None;
        }
        let input = &inputs[self.outcome];
        let rows = input.rows_before(cutoff.saturating_add_unsigned(self.horizon_days), true);
        let has_outcome = rows.last().is_some_and(|row| {
            input.days[row] >= cutoff && (input.has_dates() || input.times[row] > since)
        });
        let label = has_outcome != self.is_negated;
        let (class, group) = if self.is_experiment {
            (is_treated, usize::from(is_treated))
        } else {
            (label, period)
        };
        Some(Case {
            cutoff,
            label,
            class,
            group,
        })
    }
}

/// Which of a person's entries, by their ascending times, decides the group: the first, or a
/// random one of those that are tied after a merge.
///
/// Whether people merge or enter again can depend on their outcome. If any treated entry made a
/// person treated, the groups would no longer be comparable.
fn drawn_entry(times: &[i64], key: u64) -> usize {
    let tied = times.partition_point(|time| *time == times[0]);
    // Sampling uses the key itself.
    (mix(key) % tied as u64) as usize
}

/// Hashes a person's identifiers into a key that, unlike a OneID, is the same in every cluster.
pub(super) struct KeyReader {
    input: usize,
}

impl KeyReader {
    /// The part of the built-in table of identifiers that is read.
    pub(super) fn table() -> TableSchema {
        let name = |text: &str| Name::new(text).expect("a valid name");
        TableSchema {
            columns: vec![Column::new(name("value"), ColumnType::Text)],
            ..TableSchema::new(name(IDENTITIES), TableKind::Events)
        }
    }

    pub(super) fn new(inputs: &mut Inputs) -> Result<Self> {
        let table = Self::table();
        let input = inputs.input(&all_rows(&table), None)?;
        inputs.all[input].column(&table.columns[0].name, Encoding::Hash)?;
        Ok(Self { input })
    }

    pub(super) fn read(&self, inputs: &[Input], oneid: i64) -> u64 {
        let input = &inputs[self.input];
        let hashes = input.columns[0].cells[input.rows.clone()].iter();
        let lowest = hashes.map(|hash| *hash as u64).min();
        mix(lowest.unwrap_or(oneid.cast_unsigned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_entry_decides_the_group_and_ties_are_drawn_evenly() {
        let counts = |times: &[i64]| {
            let mut counts = [0; 3];
            (0..1_000).for_each(|key| counts[drawn_entry(times, key)] += 1);
            counts
        };
        assert_eq!(counts(&[5, 6, 6]), [1_000, 0, 0]);
        let [first, _, later] = counts(&[5, 5, 6]);
        assert!(
            (450..=550).contains(&first) && later == 0,
            "{first}, {later}"
        );
    }
}
