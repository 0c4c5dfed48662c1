//! The statements of one account or address, and the rule for which refusals are in effect.
//!
//! A `column` argument is the binding by which rows are judged. It is `None` for an address, whose
//! statements count in their order of arrival.

use serde::{Deserialize, Serialize};
use tagma_core::OneId;

use super::{Choice, ConsentColumn, Source, Statement, statement::Rank};

/// Above this length, statements that a later one repeats are dropped.
const USUAL_LENGTH_MAX: usize = 16;

/// It never gets shorter, because the table of consent has one row for each position.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct History {
    /// The OneID that the account or address last belonged to.
    pub(super) person: Option<OneId>,
    /// The time of the last change.
    pub(super) changed: i64,
    /// In the order of arrival.
    pub(super) statements: Vec<Statement>,
}

pub(super) fn choice(statement: &Statement, column: Option<&ConsentColumn>) -> Choice {
    match column {
        Some(column) if statement.source == Source::Column => column.choice(&statement.value),
        _ => statement.choice,
    }
}

impl History {
    /// Whether the statement at a position is a refusal that is in effect.
    pub(super) fn holds(&self, position: usize, column: Option<&ConsentColumn>) -> bool {
        let refusal = &self.statements[position];
        choice(refusal, column) == Choice::Refused
            && !refusal.is_lifted
            && !(0..self.statements.len()).any(|other| self.ends(other, position, column))
    }

    /// The refusals that are in effect.
    pub(super) fn refusals<'a>(
        &'a self,
        column: Option<&'a ConsentColumn>,
    ) -> impl Iterator<Item = &'a Statement> {
        let all = self.statements.iter().enumerate();
        let holding = all.filter(move |(position, _)| self.holds(*position, column));
        holding.map(|(_, statement)| statement)
    }

    /// Whether a refusal is in effect whose row an undo or a restore has removed.
    pub(super) fn has_kept_refusal(&self, column: &ConsentColumn) -> bool {
        self.refusals(Some(column))
            .any(|one| one.is_undone || one.is_rolled_back)
    }

    /// The sources of an address's refusals that are in effect.
    pub(crate) fn sources(&self) -> impl Iterator<Item = Source> {
        self.refusals(None).map(|refusal| refusal.source)
    }

    fn agrees(&self, position: usize, column: Option<&ConsentColumn>) -> bool {
        let statement = &self.statements[position];
        choice(statement, column) == Choice::Agreed && !statement.is_undone
    }

    /// Whether there is an agreement, even one that a refusal has followed.
    pub(crate) fn has_agreed(&self, column: Option<&ConsentColumn>) -> bool {
        (0..self.statements.len()).any(|position| self.agrees(position, column))
    }

    /// Whether the last statement is a lift.
    pub(crate) fn is_lifted(&self) -> bool {
        let last = self.statements.last();
        last.is_some_and(|one| one.choice == Choice::Lifted)
    }

    /// Whether the statement at `position` is an agreement that ends the refusal at `refused`.
    fn ends(&self, position: usize, refused: usize, column: Option<&ConsentColumn>) -> bool {
        if !self.agrees(position, column) {
            return false;
        }
        let Some(column) = column else {
            return position > refused;
        };
        let agreement = &self.statements[position];
        let refusal = &self.statements[refused];
        if column.latest_row && position > refused && agreement.rank >= refusal.rank {
            return true;
        }
        // A refusal has no key if the table got its key later.
        let is_comparable = column.latest_row || [0, agreement.key].contains(&refusal.key);
        is_comparable && !agreement.is_postdated() && self.is_later(&agreement.rank, refused)
    }

    /// Whether a rank is certainly after the refusal at a position.
    fn is_later(&self, rank: &Rank, refused: usize) -> bool {
        let refusal = &self.statements[refused];
        let is_after = |time: i64| !matches!(rank, Rank::Time(own) if *own <= time);
        let arrival = Some(refusal.recorded).filter(|time| *time > 0);
        if refusal.rank == Rank::Unknown {
            // It can be from any time before its arrival.
            let mut known = self.statements[..=refused].iter();
            return known.all(|one| *rank > one.rank) && arrival.is_none_or(is_after);
        }
        *rank > refusal.rank
            && (refusal.day_end == 0 || is_after(refusal.day_end) || arrival.is_some_and(is_after))
    }

    /// Whether the statement at a position is an agreement that arrived after a refusal and may be
    /// later, while the refusal still holds.
    pub(super) fn is_unordered(&self, position: usize, column: Option<&ConsentColumn>) -> bool {
        let agreement = &self.statements[position];
        let is_in_doubt = |refused: usize| {
            let refusal = &self.statements[refused];
            refusal.key == agreement.key
                && (agreement.rank >= refusal.rank || agreement.rank == Rank::Unknown)
                && self.holds(refused, column)
        };
        self.agrees(position, column) && (0..position).any(is_in_doubt)
    }

    /// Adds what an address has said, unless it repeats the last statement.
    pub(crate) fn push(&mut self, new: &Statement) {
        let is_repeat = match new.choice {
            Choice::Refused => self.sources().any(|source| source == new.source),
            _ => self.statements.last().map(|last| last.choice) == Some(new.choice),
        };
        if !is_repeat {
            self.statements.push(new.clone());
        }
    }

    /// Adds the statement of a row. A row may be offered any number of times, and in any order.
    pub(super) fn add_row(&mut self, new: &Statement) {
        let all = &mut self.statements;
        if let Some(place) = all.iter().position(|one| !new.follows(one)) {
            let covers = |one: &Statement| one.says_the_same(new) && one.rank >= new.rank;
            // An undone statement stands only for its own row.
            let counts = |one: &&Statement| !one.is_undone || one.seq == new.seq;
            if !all.iter().filter(counts).any(covers) {
                all.insert(place, new.clone());
            }
            return;
        }
        let repeats = |one: &Statement| one.says_the_same(new) && !one.is_undone && !one.is_lifted;
        let contradicts = |one: &Statement| {
            let is_tied = new.rank == Rank::Unknown || one.rank == new.rank;
            one.key == new.key && one.value != new.value && is_tied
        };
        let mut uncontradicted = all.iter().rev().take_while(|one| !contradicts(one));
        if uncontradicted.any(|one| repeats(one) && one.rank == new.rank) {
            return;
        }
        // Of a run of equal values, as in exports that are dated by the night, the ends are kept.
        let own = Vec::from_iter((0..all.len()).filter(|position| all[*position].key == new.key));
        let is_replaced =
            |position: usize| repeats(&all[position]) && all[position].rank <= new.rank;
        let replaced = match own[..] {
            [.., before, last] if repeats(&all[before]) && is_replaced(last) => Some(last),
            _ if all.len() < USUAL_LENGTH_MAX => None,
            _ => own.iter().copied().filter(|one| is_replaced(*one)).nth(1),
        };
        if let Some(position) = replaced {
            all.remove(position);
        }
        all.push(new.clone());
    }

    /// Lifts the selected refusals that are in effect, and records `lift` if there are any.
    pub(crate) fn lift(
        &mut self,
        lift: &Statement,
        column: Option<&ConsentColumn>,
        is_selected: impl Fn(&Statement) -> bool,
    ) {
        let mut positions = Vec::from_iter(0..self.statements.len());
        positions.retain(|position| {
            let one = &self.statements[*position];
            self.holds(*position, column) && !one.source.is_first_hand() && is_selected(one)
        });
        for position in &positions {
            self.statements[*position].is_lifted = true;
        }
        if !positions.is_empty() {
            self.statements.push(lift.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::{
        ShardId, Value,
        schema::Name,
        time::{MICROS_PER_DAY, Zone},
    };

    use super::*;
    use crate::consent::{ConsentRow, Medium};

    const HOUR: i64 = MICROS_PER_DAY / 24;

    /// Each row is `VALUE`, or `VALUE@HOUR`. Row N arrives at hour 60 + N, on the third day.
    fn history(rows: &str, latest_row: bool) -> (History, ConsentColumn) {
        let name = Name::new("consent").expect("a name");
        let column = ConsentColumn {
            table: name.clone(),
            column: name,
            is_ignored: false,
            medium: Medium::All,
            topic: String::new(),
            agrees: ["yes".to_owned()].into(),
            blank_agrees: false,
            latest_row,
        };
        let mut history = History::default();
        // A second reading of the same rows must change nothing.
        for (seq, row) in [(); 2].iter().flat_map(|()| (0..).zip(rows.split(' '))) {
            let (value, hour) = row.split_once('@').unwrap_or((row, ""));
            let person = OneId::new(ShardId::new(1).expect("a shard"), 1);
            let hour = hour.parse::<i64>().ok();
            let row = ConsentRow {
                holder: person,
                origin: person,
                accounts: vec![1],
                key: 0,
                value: Value::Text(value.to_owned()),
                rank: hour.map_or(Value::Null, |hour| Value::Timestamp(hour * HOUR)),
                seq,
                arrived: (60 + seq) * HOUR,
            };
            history.add_row(&Statement::of_row(&row, &column, Zone::UTC).expect("a value"));
        }
        (history, column)
    }

    #[test]
    fn only_an_agreement_that_is_certainly_later_ends_a_refusal() {
        // The results are without and with `latest_row`.
        for (rows, expected) in [
            ("YES@1", ["agrees", "agrees"]),
            ("maybe@1", ["refuses", "refuses"]),
            ("yes@1 no@2 yes@3", ["agrees", "agrees"]),
            ("yes@1 no@2 yes@1", ["refuses", "refuses"]),
            ("yes@3 no@2", ["agrees", "agrees"]),
            ("yes no yes", ["unordered", "agrees"]),
            ("yes no yes no", ["unordered", "refuses"]),
            ("yes@1 no@1 yes@1", ["unordered", "agrees"]),
            // A withdrawal with only today's date, or none, follows this morning's agreement.
            ("yes@57 no@48", ["refuses", "refuses"]),
            ("yes@57 no", ["refuses", "refuses"]),
            ("yes@57 no yes@58", ["unordered", "agrees"]),
            ("yes@57 no yes@62", ["agrees", "agrees"]),
            ("no@24 yes@48", ["agrees", "agrees"]),
            ("yes@9999 no@59", ["refuses", "refuses"]),
        ] {
            let results = [false, true].map(|latest_row| {
                let (history, column) = history(rows, latest_row);
                let mut positions = 0..history.statements.len();
                if positions.any(|one| history.is_unordered(one, Some(&column))) {
                    "unordered"
                } else if history.refusals(Some(&column)).next().is_some() {
                    "refuses"
                } else {
                    "agrees"
                }
            });
            assert_eq!(results, expected, "{rows}");
        }
    }

    #[test]
    fn nightly_exports_do_not_grow_a_history() {
        let dated = Vec::from_iter((1..20).map(|hour| format!("no@{hour}"))).join(" ");
        for (rows, length) in [
            (["no"; 30].join(" "), 1),
            (["yes@1 no@2"; 30].join(" "), 2),
            (dated, 2),
            (["yes no"; 30].join(" "), USUAL_LENGTH_MAX),
        ] {
            assert_eq!(history(&rows, false).0.statements.len(), length, "{rows}");
        }
    }
}
