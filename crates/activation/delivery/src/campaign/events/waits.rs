//! Decides whether the row or the click for which a member waits has happened.

use std::collections::{BTreeSet, HashMap};

use futures::TryStreamExt;
use tagma_core::{OneId, known_bug};

use super::queries::{hash_key, is_start_table, wait_query};
use crate::{
    Engine, EventRow, READ_PEOPLE_MAX, Result,
    campaign::{
        WaitFor,
        entry_event::EntryKey,
        roster::Roster,
        state::{Member, Run},
        version::Journey,
    },
};

/// Which rows of a wait's query count for a member of one version.
pub(super) struct RowRule {
    is_keyed: bool,
    /// The condition that tells whether the row that started an entry is among the wait's rows.
    own_row: Option<usize>,
}

/// The clicked messages of one step.
struct StepClicks {
    step: usize,
    /// The ledger positions of its own delivery, and of its fallback's.
    positions: Vec<BTreeSet<u32>>,
}

impl RowRule {
    pub(super) fn new(run: &Run, journey: &Journey<'_>, wait: &WaitFor) -> Self {
        let table = wait.table.as_deref().unwrap_or_default();
        let filter = wait.filter.as_deref().unwrap_or("TRUE");
        let bit = journey.conditions.iter().position(|&one| one == filter);
        Self {
            is_keyed: wait.key.is_some(),
            own_row: bit.filter(|_| is_start_table(&run.spec, table)),
        }
    }

    /// Whether a row of the member's person, whose key has the hash `key`, ends the wait.
    pub(super) fn counts(&self, member: &Member, row: &EventRow, key: &EntryKey) -> bool {
        let event = &member.event;
        let is_own_kind = self.own_row.is_some_and(|bit| event.matches(bit));
        // An entry from before ties has the time of its row, and not that of the change.
        let is_change = row.origin.as_ref().is_some_and(|origin| origin.is_change);
        let own_time = if is_change && !member.has_row() {
            member.entered_at
        } else {
            event.time()
        };
        row.time >= member.since()
            && !(row.time < member.entered_at && known_bug("bug.waits_only_for_later_rows"))
            && (!self.is_keyed || event.key() == key)
            && (!is_own_kind || row.earliest > own_time)
    }
}

impl StepClicks {
    async fn read(engine: &Engine, run: &Run, step: usize) -> Result<Self> {
        let mut positions = Vec::new();
        for id in run.step_deliveries(step) {
            positions.push(engine.clicked_positions(&id).await?);
        }
        Ok(Self { step, positions })
    }

    /// Whether the member's own message of the step was clicked.
    fn include(&self, member: &Member) -> bool {
        member.event.messages().any(|message| {
            let clicked = self.positions.get(usize::from(message.is_fallback));
            usize::from(message.step) == self.step
                && clicked.is_some_and(|clicked| clicked.contains(&message.position))
        })
    }
}

/// The number of the step whose message must be clicked, if the wait is for a click.
pub(super) fn clicked_step(journey: &Journey<'_>, wait: &WaitFor) -> Option<usize> {
    Some(journey.by_id(wait.click.as_ref()?)?.number)
}

/// For each of `members`, who are in the version `journey`: whether what they wait for has
/// happened, by all that is stored now.
pub(in crate::campaign) async fn have_happened(
    engine: &Engine,
    run: &Run,
    roster: &Roster,
    journey: &Journey<'_>,
    wait: &WaitFor,
    members: &[&Member],
) -> Result<Vec<bool>> {
    let mut happened = Vec::with_capacity(members.len());
    for members in members.chunks(READ_PEOPLE_MAX) {
        let oneids = Vec::from_iter(members.iter().map(|member| member.oneid));
        let aliases = engine.host.aliases(&oneids).await?;
        let Some(step) = clicked_step(journey, wait) else {
            happened.extend(have_rows(engine, run, journey, wait, members, &aliases).await?);
            continue;
        };
        let clicks = StepClicks::read(engine, run, step).await?;
        happened.extend(members.iter().zip(&aliases).map(|(&member, aliases)| {
            // After a merge, one entry stands for the others, and for their messages.
            let is_same_entry = |other: &&Member| {
                let apart = (other.entered_at - member.entered_at).abs();
                other.event.key() == member.event.key() && !run.spec.allows_reentry(apart)
            };
            let others = roster.members_of(member.oneid, aliases).into_iter();
            let mut others = others.map(|index| &roster.members()[index]);
            clicks.include(member) || others.any(|one| is_same_entry(&one) && clicks.include(one))
        }));
    }
    Ok(happened)
}

async fn have_rows(
    engine: &Engine,
    run: &Run,
    journey: &Journey<'_>,
    wait: &WaitFor,
    members: &[&Member],
    aliases: &[Vec<OneId>],
) -> Result<Vec<bool>> {
    let (host, mut happened) = (&*engine.host, vec![false; members.len()]);
    let Some(mut query) = wait_query(wait) else {
        return Ok(happened);
    };
    query.since = members.iter().map(|member| member.since()).min();
    let mut by_person: HashMap<OneId, Vec<usize>> = HashMap::new();
    let mut aliases = aliases.to_vec();
    let rule = RowRule::new(run, journey, wait);
    let oneids = Vec::from_iter(members.iter().map(|member| member.oneid));
    loop {
        by_person.clear();
        for (position, others) in aliases.iter().enumerate() {
            for &oneid in others.iter().chain([&oneids[position]]) {
                by_person.entry(oneid).or_default().push(position);
            }
        }
        let mut people = Vec::from_iter(by_person.keys().copied());
        people.sort_unstable();
        let mut pages = host.events(&run.author, &query, Some(&people)).await?;
        while let Some(rows) = pages.try_next().await? {
            for row in rows {
                let key = hash_key(host, &row.key);
                for &position in by_person.get(&row.oneid).into_iter().flatten() {
                    happened[position] |= rule.counts(members[position], &row, &key);
                }
            }
        }
        // A merge during the query can have moved rows to a OneID that it did not name.
        let current = host.aliases(&oneids).await?;
        let mut pairs = current.iter().zip(&aliases);
        if pairs.all(|(now, named)| now.iter().all(|oneid| named.contains(oneid))) {
            return Ok(happened);
        }
        aliases = current;
    }
}
