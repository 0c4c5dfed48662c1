//! The model: who gets marketing, by the section Consent of `docs/reference/deliveries.md`.

use std::collections::BTreeSet;

pub(super) type Topic = Option<&'static str>;

/// What a statement is about, or what a channel sends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    All,
    Sms,
    Email,
    /// A channel without a medium.
    Channel(&'static str),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// A no in the column of a table.
    No,
    /// An opt-out by a link, staff or a list.
    OptOut,
    /// An opt-out by a reply or the API.
    Stop,
    /// An opt-in by the customer, staff or the API, or by a list that overrides refusals.
    OptIn,
    /// A yes in an order, or a dated change to yes.
    Yes,
    /// An account's first value in a dated table.
    FirstYes,
    UndatedYes,
    ListedOptIn,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Statement {
    pub(super) kind: Kind,
    /// The accounts of the person who made it, at that time.
    pub(super) speakers: BTreeSet<u32>,
    pub(super) address: Option<String>,
    /// Whether it names the person, and so frees no one else who gets her address.
    pub(super) names_person: bool,
    pub(super) scope: Scope,
    pub(super) topic: Topic,
    pub(super) time: i64,
}

impl Statement {
    pub(super) fn refuses(&self) -> bool {
        matches!(self.kind, Kind::No | Kind::OptOut | Kind::Stop)
    }
}

/// One marketing message to one person.
pub(super) struct Offer {
    pub(super) accounts: BTreeSet<u32>,
    /// `None`: the channel uses the OneID.
    pub(super) address: Option<String>,
    pub(super) scope: Scope,
    pub(super) topic: Topic,
    /// Whether a column is bound with `--blank refuses`.
    pub(super) needs_agreement: bool,
}

impl Offer {
    /// `None` where the rules allow both, as for a statement of a person who was split since.
    pub(super) fn is_sent(&self, said: &[Statement]) -> Option<bool> {
        let [surely, perhaps] = [true, false].map(|sure| {
            let mut refusals = said.iter().filter(|one| self.is_stopped_by(one, !sure));
            let is_ended = |refusal| said.iter().any(|one| self.ends(one, refusal, sure));
            refusals.all(is_ended) && (!self.needs_agreement || self.has_agreed(said, sure))
        });
        (surely == perhaps).then_some(surely)
    }

    /// With `sure`, this and the following functions are true only beyond doubt.
    pub(super) fn is_hers(&self, statement: &Statement, sure: bool) -> bool {
        if sure {
            statement.speakers.is_subset(&self.accounts)
        } else {
            !statement.speakers.is_disjoint(&self.accounts)
        }
    }

    fn has_address(&self, statement: &Statement) -> bool {
        self.address.is_some() && statement.address == self.address
    }

    fn is_in(&self, scope: Scope) -> bool {
        scope == Scope::All || scope == self.scope
    }

    fn is_stopped_by(&self, refusal: &Statement, sure: bool) -> bool {
        let obeys_any_medium = matches!(self.scope, Scope::Channel(_))
            && (refusal.kind == Kind::No || self.address.is_none());
        let is_covered = self.is_in(refusal.scope) || obeys_any_medium;
        refusal.refuses()
            && (refusal.topic.is_none() || self.topic.is_none() || refusal.topic == self.topic)
            && (is_covered && self.is_hers(refusal, sure) || self.has_address(refusal))
    }

    pub(super) fn ends(&self, agreement: &Statement, refusal: &Statement, sure: bool) -> bool {
        let has_power = match (agreement.kind, refusal.kind) {
            (Kind::OptIn, _) | (Kind::Yes, Kind::No | Kind::OptOut) => true,
            pair => pair == (Kind::FirstYes, Kind::No),
        };
        // The refusal came with her number, whose former holder may have taken it back.
        let frees_address = !self.is_hers(refusal, !sure)
            && (self.has_address(agreement) && !agreement.names_person
                || !sure && !agreement.speakers.is_disjoint(&refusal.speakers));
        let is_covered = self.is_in(agreement.scope)
            || agreement.scope == refusal.scope
            || !sure && self.has_address(agreement);
        // An opt-in of another address does not open the one that has refused. Unless it names
        // her, it is not sure to end her opt-out at a former address either.
        let is_elsewhere = agreement.kind == Kind::OptIn
            && refusal.address != agreement.address
            && refusal.kind != Kind::No
            && (self.has_address(refusal) || sure && !agreement.names_person);
        has_power
            && !is_elsewhere
            && agreement.time > refusal.time
            && (self.is_hers(agreement, sure) || frees_address)
            && is_covered
            && [None, self.topic, refusal.topic].contains(&agreement.topic)
    }

    fn has_agreed(&self, said: &[Statement], sure: bool) -> bool {
        // A list skips the addresses that have refused.
        let may_be_skipped = said.iter().any(Statement::refuses);
        said.iter().filter(|one| !one.refuses()).any(|one| {
            if sure {
                self.is_hers(one, true)
                    && self.is_in(one.scope)
                    && [None, self.topic].contains(&one.topic)
                    && !(one.kind == Kind::ListedOptIn && may_be_skipped)
            } else {
                self.has_address(one)
                    || self.is_hers(one, false)
                        && (self.is_in(one.scope) || matches!(self.scope, Scope::Channel(_)))
            }
        })
    }
}

pub(super) const MEMBERS: &str = "members";
pub(super) const ORDERS: &str = "orders";
/// Its rows have no time.
pub(super) const SIGNUPS: &str = "signups";

#[derive(Debug, Clone, Copy)]
pub(super) struct Row {
    pub(super) table: &'static str,
    pub(super) scope: Scope,
    pub(super) account: u32,
    pub(super) agrees: bool,
    /// Its own time, or else that of its arrival.
    pub(super) time: i64,
    pub(super) load: usize,
    /// Whether it is a yes that had ended no refusal when a restore removed its row.
    pub(super) may_be_lost: bool,
}

/// The statements in rows, each with the positions of the rows that make or repeat it.
pub(super) fn statements_in(rows: &[Row]) -> Vec<(Statement, Vec<usize>)> {
    let mut order = Vec::from_iter(0..rows.len());
    order.sort_by_key(|&at| (rows[at].table, rows[at].account, rows[at].time));
    let mut found: Vec<(Statement, Vec<usize>)> = Vec::new();
    let mut last: Option<Row> = None;
    for at in order {
        let row = rows[at];
        let previous = last.replace(row);
        let previous = previous.filter(|one| one.table == row.table && one.account == row.account);
        let kind = match (row.table, previous) {
            (MEMBERS | SIGNUPS, Some(previous)) if previous.agrees == row.agrees => {
                found.last_mut().unwrap().1.push(at);
                continue;
            }
            _ if !row.agrees => Kind::No,
            (SIGNUPS, _) => Kind::UndatedYes,
            (MEMBERS, None) => Kind::FirstYes,
            _ => Kind::Yes,
        };
        let statement = Statement {
            kind,
            speakers: BTreeSet::from([row.account]),
            address: None,
            names_person: true,
            scope: row.scope,
            topic: None,
            time: row.time,
        };
        found.push((statement, vec![at]));
    }
    found
}
