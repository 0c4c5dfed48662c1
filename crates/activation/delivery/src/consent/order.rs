//! When an agreement is known to be later than a refusal.
//!
//! An opt-in or an opt-out is made when it is recorded. A row only bounds the time of its
//! statement, and a row that repeats its previous version makes none.

use super::{
    Choice, Contact, Source, Statement,
    rule::{Said, Standing},
    statement::Rank,
};

impl Said {
    fn has_account_of(&self, other: &Self) -> bool {
        self.key == other.key && self.statement.place == other.statement.place
    }
}

impl Statement {
    /// Whether it was made when it was recorded. A list only repeats what was said once.
    pub(super) fn is_explicit(&self) -> bool {
        !matches!(self.source, Source::Import | Source::Unknown)
    }

    pub(super) fn is_explicit_opt_in(&self) -> bool {
        self.choice == Choice::Agreed && !self.is_row() && self.is_explicit()
    }

    /// The end of the time that its row states, but no later than its arrival.
    fn stated_end(&self) -> Option<i64> {
        let end = self.rank.time().map(|time| time.max(self.day_end));
        end.into_iter().chain(self.arrival()).min()
    }
}

impl Standing {
    pub(super) fn is_later(
        &self,
        agreement: &Said,
        refusal: &Said,
        contact: Option<&Contact>,
    ) -> bool {
        let yes = &agreement.statement;
        let no = &refusal.statement;
        let has_same_place = yes.place == no.place;
        if yes.is_row() && no.is_row() && agreement.has_account_of(refusal) {
            if self.is_later_row(agreement, refusal) {
                return true;
            } else if yes.occurred == no.occurred {
                return false;
            }
        }
        if !yes.is_row() && !no.is_row() {
            let is_on_channel = contact.is_some_and(|contact| contact.is_on_channel_of(yes));
            // Only the order within one channel's address is known of those without a source.
            let is_dated = yes.is_explicit()
                || (yes.source == Source::Unknown && agreement.has_account_of(refusal));
            // An account's opt-out would have replaced an opt-in that was stored without a time.
            return (is_on_channel && no.place.is_empty() && yes.source == Source::Unknown)
                || (is_dated
                    && yes.recorded > no.recorded
                    && (!self.is_separate || has_same_place || is_on_channel));
        }
        if self.is_separate {
            return false;
        }
        if !yes.is_row() {
            return yes.is_explicit() && Some(yes.recorded) > self.latest_time(refusal);
        }
        // The first value of an account can be much older than its row, whose source knows nothing
        // of the opt-outs.
        let is_first = yes.occurred == 0 && self.previous(agreement).is_none();
        if no.source.needs_opt_in() || (is_first && !no.is_row()) {
            return false;
        }
        let times = self.earliest_time(agreement).zip(self.latest_time(refusal));
        times.is_some_and(|(agreed, refused)| agreed > refused)
    }

    /// Compares two rows of one account by their versions.
    fn is_later_row(&self, agreement: &Said, refusal: &Said) -> bool {
        let yes = &agreement.statement;
        let no = &refusal.statement;
        if agreement.latest_row && yes.follows(no) && yes.rank >= no.rank {
            return true;
        } else if yes.is_postdated() || !(agreement.latest_row || yes.has_key_of(no)) {
            return false;
        }
        let is_after = |time: i64| yes.rank.time().is_none_or(|own| own > time);
        if no.rank == Rank::Unknown {
            // It can be from any time before its arrival.
            let account = self.all.iter().filter(|one| one.has_account_of(refusal));
            let mut known = account.filter(|one| !one.statement.follows(no));
            return known.all(|one| yes.rank > one.statement.rank)
                && no.arrival().is_none_or(is_after);
        }
        yes.rank > no.rank
            && (no.day_end == 0 || is_after(no.day_end) || no.arrival().is_some_and(is_after))
    }

    /// The version of a row that precedes it, apart from lifted refusals and undone agreements.
    fn previous(&self, row: &Said) -> Option<&Said> {
        fn order(said: &Said) -> (&Rank, i64, i64) {
            let one = &said.statement;
            (&one.rank, one.recorded, one.seq)
        }
        let is_version = |said: &&Said| {
            let one = &said.statement;
            said.has_account_of(row)
                && one.has_key_of(&row.statement)
                && one.occurred == row.statement.occurred
                && (said.agrees() || (one.choice == Choice::Refused && !one.is_lifted))
        };
        let versions = self.all.iter().filter(is_version);
        let earlier = versions.filter(|one| order(one) < order(row));
        earlier.max_by(|one, other| order(one).cmp(&order(other)))
    }

    /// The earliest time at which the agreement of a row can have been made, if it is a statement
    /// and that is known.
    fn earliest_time(&self, agreement: &Said) -> Option<i64> {
        let yes = &agreement.statement;
        let time = match self.previous(agreement) {
            _ if yes.is_postdated() => None,
            Some(previous) if previous.agrees() => None,
            Some(previous) if yes.rank > previous.statement.rank => yes.rank.time(),
            Some(previous) if agreement.latest_row => previous.statement.arrival(),
            Some(_) => None,
            None if yes.occurred != 0 => Some(yes.occurred),
            None => match self.restore {
                // It can repeat an agreement that the restore has removed.
                Some(restore) if restore.may_repeat_lost_rows(yes.recorded) => {
                    yes.rank.time().min(Some(restore.backed_up_at))
                }
                _ => yes.rank.time(),
            },
        };
        time.map(|time| time.min(yes.arrival().unwrap_or(time)))
    }

    /// The latest time at which a refusal can have been made, if that is known.
    fn latest_time(&self, refusal: &Said) -> Option<i64> {
        let no = &refusal.statement;
        if !no.is_row() {
            return Some(no.recorded);
        }
        match self.previous(refusal) {
            Some(previous) if !previous.agrees() => self.latest_time(previous),
            Some(previous) if no.rank > previous.statement.rank => no.stated_end(),
            None if no.is_dated => no.stated_end(),
            _ => no.arrival(),
        }
    }

    /// Whether a statement is a row's agreement that may be later than a refusal which still holds.
    pub(super) fn is_unordered(&self, agreement: &Said) -> bool {
        let yes = &agreement.statement;
        let may_be_later = |refusal: &Said| {
            let no = &refusal.statement;
            if agreement.has_account_of(refusal) && yes.occurred == no.occurred {
                return yes.has_key_of(no)
                    && yes.follows(no)
                    && (yes.rank >= no.rank || yes.rank == Rank::Unknown);
            }
            let refused = no.rank.time().filter(|_| no.is_dated);
            !self.previous(agreement).is_some_and(Said::agrees)
                && !no.source.needs_opt_in()
                && yes.stated_end() > refused.or(no.arrival())
        };
        let is_in_doubt = |refusal: &Said| {
            agreement.speaks_for(refusal)
                && agreement.has_scope_of(refusal, None)
                && self.holds(refusal, None)
                && may_be_later(refusal)
        };
        yes.is_row() && agreement.agrees() && self.all.iter().any(is_in_doubt)
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::{
        Value,
        schema::Name,
        time::{MICROS_PER_DAY, Zone},
    };

    use super::*;
    use crate::consent::{ConsentColumn, ConsentRow, History, Medium};

    const HOUR: i64 = MICROS_PER_DAY / 24;

    /// Each item is `[PLACE:]VALUE[@HOUR]`. Item N arrives at hour 60 + N, on the third day. The
    /// places are the tables `members`, which is the default, `crm` and `orders`, and the sources
    /// `link`, `reply`, `staff` and `import`.
    fn standing(items: &str, latest_row: bool) -> Standing {
        let mut history = History::default();
        // A second reading of the same rows must change nothing.
        for (seq, item) in [(); 2].iter().flat_map(|()| (0..).zip(items.split(' '))) {
            let (place, item) = item.split_once(':').unwrap_or(("members", item));
            let (value, hour) = item.split_once('@').unwrap_or((item, ""));
            let column = ConsentColumn {
                table: Name::new(place).expect("a name"),
                column: Name::new("consent").expect("a name"),
                is_ignored: false,
                medium: Medium::All,
                topic: String::new(),
                agrees: ["yes".to_owned()].into(),
                blank_agrees: false,
                latest_row,
            };
            let hour = hour.parse::<i64>().ok();
            let rank = hour.map_or(Value::Null, |hour| Value::Timestamp(hour * HOUR));
            let row = ConsentRow {
                holder: None,
                origin: None,
                accounts: vec![1],
                key: 0,
                value: Value::Text(value.to_owned()),
                is_versioned: place != "orders",
                occurred: if place == "orders" {
                    rank.clone()
                } else {
                    Value::Null
                },
                rank,
                seq,
                arrived: (60 + seq) * HOUR,
            };
            let mut statement = Statement::of_row(&row, &column, Zone::UTC).expect("a value");
            statement.medium = Some(Medium::All);
            match Source::of_request(place, crate::Consent::OptedOut, 1) {
                Ok(source) => history.merge(&Statement {
                    source,
                    place: "sms".into(),
                    ..statement
                }),
                Err(_) => history.add_row(&statement),
            }
        }
        let said = |statement| Said {
            key: 1.into(),
            statement,
            latest_row,
            is_own: true,
            address: None,
            is_current: false,
            stops_calls: false,
        };
        Standing {
            all: history.statements.into_iter().map(said).collect(),
            has_person: true,
            ..Standing::default()
        }
    }

    fn result(items: &str, latest_row: bool) -> &'static str {
        let standing = standing(items, latest_row);
        if standing.all.iter().any(|one| standing.is_unordered(one)) {
            "unordered"
        } else if standing.all.iter().any(|one| standing.holds(one, None)) {
            "refuses"
        } else {
            "agrees"
        }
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
            let results = [false, true].map(|latest_row| result(rows, latest_row));
            assert_eq!(results, expected, "{rows}");
        }
    }

    #[test]
    fn the_latest_statement_wins_across_sources_and_a_repeat_is_none() {
        for (items, expected) in [
            ("orders:no@1 orders:yes@2", "agrees"),
            ("orders:no@1 yes@2", "agrees"),
            ("yes@2 orders:no@1", "agrees"),
            ("yes orders:no@1", "unordered"),
            ("no orders:yes@50", "refuses"),
            ("no@1 crm:yes@2", "agrees"),
            ("yes@1 orders:no@2 yes@3", "refuses"),
            ("yes@1 link:no yes@62", "refuses"),
            ("link:no yes@61", "unordered"),
            ("yes@1 link:no no@62 yes@63", "agrees"),
            ("orders:yes@1 link:no orders:yes@62", "agrees"),
            // An order from before the link, in a table whose time zone is wrong.
            ("orders:yes@68 link:no", "refuses"),
            ("reply:no orders:yes@61", "refuses"),
            ("reply:no staff:yes", "agrees"),
            ("no@1 staff:yes no@62", "agrees"),
            ("no@1 staff:yes yes@62 no@63", "refuses"),
            ("no@1 import:yes", "refuses"),
        ] {
            assert_eq!(result(items, false), expected, "{items}");
        }
    }

    #[test]
    fn nightly_exports_do_not_grow_a_history() {
        let dated = Vec::from_iter((1..20).map(|hour| format!("no@{hour}"))).join(" ");
        for (rows, length) in [
            (["no"; 30].join(" "), 1),
            (["yes@1 no@2"; 30].join(" "), 2),
            (dated, 2),
            (["yes no"; 30].join(" "), 16),
        ] {
            assert_eq!(standing(&rows, false).all.len(), length, "{rows}");
        }
    }
}
