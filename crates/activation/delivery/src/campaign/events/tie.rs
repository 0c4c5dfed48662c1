//! `Tie`: what a member keeps of its row, and what the row's present state means for the entry.

use std::{cmp::Reverse, collections::HashMap};

use futures::TryStreamExt;
use serde::{Deserialize, Serialize};
use tagma_core::known_bug;

use super::queries::{reads_start_table, start_query};
use crate::{
    CurrentRow, EventQuery, EventRow, Host, Result, RowKey, RowState, TiedRow,
    campaign::state::{Member, Phase, Run},
    reason,
};

/// The hash of a member whose row has gone to another person.
pub(super) const MOVED: u64 = u64::MAX;

/// The row of an entry, as the journal stores it. The default means that it has none.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::campaign) struct Tie {
    /// Recognizes the row in a later load, under any person. 0: nothing does.
    pub(in crate::campaign) hash: u64,
    /// Dropped together with the event's properties.
    pub(in crate::campaign) row: Option<Box<FollowedRow>>,
}

/// What finds the row of an unfinished entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::campaign) struct FollowedRow {
    key: RowKey,
    pub(super) arrival: i64,
    /// The hash of [`crate::RowOrigin::line`].
    line: u64,
    /// While its load is undone: the phase in which the entry resumes.
    pub(super) suspended: Option<Phase>,
}

/// The part of a [`FollowedRow`] that members can share.
///
/// The rest is in the bytes of the member's event: `arrival` (8), `line` (8), and the values of the
/// key as MessagePack.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(in crate::campaign) struct RowSource {
    /// As [`RowKey::source`].
    name: Box<str>,
    suspended: Option<Phase>,
}

/// What its row means for an entry now.
#[derive(Debug, Clone)]
pub(super) enum Verdict {
    /// It continues, with the row if that is known.
    Continue(Option<CurrentRow>),
    /// It belongs to the person of this row.
    Move(CurrentRow),
    Suspend,
    /// It ends for this reason.
    End(&'static str),
}

fn hash(host: &dyn Host, text: &str) -> u64 {
    let hash = host.keyed_hash("campaign entry row", text.as_bytes());
    u64::from_le_bytes(std::array::from_fn(|index| hash[index]))
}

impl Tie {
    pub(super) fn of(host: &dyn Host, row: &EventRow) -> Self {
        let Some(origin) = &row.origin else {
            return Self::default();
        };
        let RowKey { source, values } = &origin.key;
        let name = format!("{source},{},{}", values.join(","), row.key.to_text());
        let followed = FollowedRow {
            key: origin.key.clone(),
            arrival: row.arrival,
            line: hash(host, &origin.line),
            suspended: None,
        };
        let hash = if origin.is_table_wide {
            hash(host, &name)
        } else if row.earliest == row.time || !origin.line.is_empty() {
            // People can share this hash, so it identifies a row only together with its person,
            // or if that person is gone.
            hash(host, &format!("{name},{}", row.earliest))
        } else {
            0
        };
        Self {
            hash,
            row: Some(Box::new(followed)),
        }
    }
}

impl Member {
    pub(in crate::campaign) fn tie(&self) -> Tie {
        Tie {
            hash: self.row_hash,
            row: self.followed_row().map(Box::new),
        }
    }

    pub(in crate::campaign) fn set_tie(&mut self, tie: Tie) {
        self.row_hash = tie.hash;
        match tie.row {
            Some(row) => self.set_row(*row),
            None => self.drop_row(),
        }
    }

    pub(in crate::campaign) fn has_row(&self) -> bool {
        self.row_source.is_some()
    }

    pub(super) fn followed_row(&self) -> Option<FollowedRow> {
        let source = self.row_source.as_ref()?;
        let (arrival, rest) = self.event.row().split_first_chunk::<8>()?;
        let (line, values) = rest.split_first_chunk::<8>()?;
        Some(FollowedRow {
            key: RowKey {
                source: String::from(&*source.name),
                values: rmp_serde::from_slice(values).expect("`set_row` has encoded the values"),
            },
            arrival: i64::from_le_bytes(*arrival),
            line: u64::from_le_bytes(*line),
            suspended: source.suspended,
        })
    }

    pub(super) fn set_row(&mut self, row: FollowedRow) {
        let values = rmp_serde::to_vec(&row.key.values).expect("strings can be encoded");
        let parts = [
            &row.arrival.to_le_bytes()[..],
            &row.line.to_le_bytes()[..],
            &values[..],
        ];
        self.event.set_row(&parts.concat());
        self.row_source = Some(Box::new(RowSource {
            name: row.key.source.into(),
            suspended: row.suspended,
        }));
    }

    /// Stops following the row. Its hash stays.
    pub(in crate::campaign) fn drop_row(&mut self) {
        if self.has_row() {
            self.row_source = None;
            self.event.set_row(&[]);
        }
    }

    pub(in crate::campaign) fn has_moved(&self) -> bool {
        self.row_hash == MOVED
    }

    /// The phase in which the entry resumes, if it is suspended.
    pub(in crate::campaign) fn suspension(&self) -> Option<Phase> {
        self.row_source.as_ref()?.suspended
    }

    pub(in crate::campaign) fn set_suspension(&mut self, phase: Option<Phase>) {
        if let Some(source) = &mut self.row_source {
            source.suspended = phase;
        }
    }

    /// Takes the place in the journey of a member whose row this one has now.
    pub(in crate::campaign) fn continue_from(&mut self, other: &Self) {
        self.entered_at = other.entered_at;
        self.version = other.version;
        self.path = other.path;
        self.earlier_paths.clone_from(&other.earlier_paths);
        self.step = other.step;
        self.phase = other.suspension().unwrap_or(other.phase);
        self.set_suspension(None);
    }
}

impl Verdict {
    /// The reason for which a queued message must not leave.
    pub(super) fn veto(&self) -> Option<&'static str> {
        match self {
            Self::Continue(_) => None,
            Self::Move(_) => Some(reason::ROW_MOVED),
            Self::Suspend => Some(reason::ROW_UNDONE),
            Self::End(reason) => Some(reason),
        }
    }
}

/// The line of an occurrence that started a member's entry. Not every line has a key of its own,
/// so it is otherwise the one that has changed least.
fn own_line(
    host: &dyn Host,
    run: &Run,
    query: &EventQuery,
    member: &Member,
    mut lines: Vec<CurrentRow>,
) -> Option<CurrentRow> {
    if lines.len() == 1 {
        return lines.pop();
    }
    let own = member.followed_row()?.line;
    let stored = member.event.properties(run.properties_of(member.version));
    lines.into_iter().min_by_key(|line| {
        let values = query.properties.iter().zip(&line.properties);
        let values = values.filter(|&(name, value)| {
            let mut known = stored.iter();
            known.any(|one| one.0 == *name && one.1 == *value)
        });
        let results = line.conditions.iter().enumerate();
        let results = results.filter(|&(bit, &holds)| member.event.matches(bit) == holds);
        let is_own = hash(host, &line.line) == own;
        Reverse((is_own, values.count(), results.count()))
    })
}

/// Reads the rows of `members`, with the columns `properties` and the results of `conditions`.
pub(super) async fn verdicts(
    host: &dyn Host,
    run: &Run,
    members: &[&Member],
    properties: &[String],
    conditions: &[&str],
) -> Result<Vec<Verdict>> {
    let mut verdicts = vec![Verdict::Continue(None); members.len()];
    let slots = Vec::from_iter((0..members.len()).filter(|&slot| members[slot].has_row()));
    let Some(mut query) = start_query(&run.spec).filter(|_| !slots.is_empty()) else {
        return Ok(verdicts);
    };
    query.conditions = conditions.iter().map(|&one| one.to_owned()).collect();
    query.properties = properties.to_vec();
    if host.feature_level() >= tagma_core::catalog::SAFE_DEFAULTS_LEVEL {
        let spec = run.live_spec();
        let later = spec.event_conditions().into_iter().map(str::to_owned);
        query.expected = Some(later.chain(query.filter.clone()).collect());
    }
    let people = Vec::from_iter(slots.iter().map(|&slot| members[slot].oneid));
    let mut rows = Vec::new();
    for (&slot, mut oneids) in slots.iter().zip(host.aliases(&people).await?) {
        oneids.push(members[slot].oneid);
        rows.extend(members[slot].followed_row().map(|row| TiedRow {
            key: row.key,
            arrival: row.arrival,
            time: members[slot].since(),
            oneids,
        }));
    }
    let states = host.row_states(&run.author, &query, &rows).await?;
    // A merge during the query must not look like a move.
    let aliases = host.aliases(&people).await?;
    for ((slot, state), aliases) in slots.into_iter().zip(states).zip(aliases) {
        let is_own = |oneid| oneid == members[slot].oneid || aliases.contains(&oneid);
        verdicts[slot] = match state {
            RowState::Present(lines) => match own_line(host, run, &query, members[slot], lines) {
                Some(row) if !is_own(row.oneid) => Verdict::Move(row),
                row => Verdict::Continue(row),
            },
            RowState::Undone => Verdict::Suspend,
            RowState::Unknown if members[slot].suspension().is_some() => Verdict::Suspend,
            RowState::Unknown => continue,
            _ if known_bug("bug.entries_ignore_their_rows") => continue,
            RowState::Cancelled => Verdict::End(reason::ROW_CANCELLED),
            RowState::Deleted => Verdict::End(reason::ROW_DELETED),
        };
    }
    end_at_goal(host, run, members, &mut verdicts).await?;
    Ok(verdicts)
}

/// Ends the entries whose own row has gone on to match the goal. That can precede the entry, as
/// when an order is placed and paid within one batch.
async fn end_at_goal(
    host: &dyn Host,
    run: &Run,
    members: &[&Member],
    verdicts: &mut [Verdict],
) -> Result<()> {
    let catalog = host.node().catalog();
    let goal = run.spec.goal.as_ref();
    let Some(goal) = goal.filter(|goal| reads_start_table(&catalog, &run.spec, &goal.table)) else {
        return Ok(());
    };
    // By person and line: the slot, and the arrival and the time that a change must exceed.
    let mut changed = HashMap::new();
    for (slot, member) in members.iter().enumerate() {
        if let Verdict::Continue(Some(now)) = &verdicts[slot]
            && let Some(row) = member.followed_row()
            && now.arrival != row.arrival
        {
            let time = member.since() - i64::from(!now.matches);
            changed.insert((now.oneid, row.line), (slot, row.arrival, time));
        }
    }
    let mut people = Vec::from_iter(changed.keys().map(|key| key.0));
    people.sort_unstable();
    people.dedup();
    if people.is_empty() {
        return Ok(());
    }
    let query = EventQuery {
        table: goal.table.clone(),
        filter: goal.filter.clone(),
        since: changed.values().map(|one| one.2).min(),
        ..EventQuery::default()
    };
    let mut pages = host.events(&run.author, &query, Some(&people)).await?;
    while let Some(rows) = pages.try_next().await? {
        for row in rows {
            let origin = row.origin.filter(|origin| origin.is_change);
            let own = origin.and_then(|origin| changed.get(&(row.oneid, hash(host, &origin.line))));
            if let Some(&(slot, arrival, time)) = own
                && row.arrival != arrival
                && row.time > time
            {
                verdicts[slot] = Verdict::End(reason::GOAL);
            }
        }
    }
    Ok(())
}
