//! Moves the people of earlier versions to the current one, at a user's request.
//!
//! An entry stays at its step, so only those at a step that the current version has can move. The
//! request is stored, and the campaign carries it out before anyone takes another step.

use std::collections::BTreeMap;

use tagma_core::{Value, catalog::RecordChange, message};

use super::{
    CampaignInfo, Step,
    documents::CampaignRecords,
    journal::{Journal, unchanged},
    runner::{Changes, Event, Runner},
    state::{Member, Phase, Run, run_key},
    version::Journey,
};
use crate::{Engine, Error, Result, codec::put_record, spec::Span};

const MEMBERS_PER_COMMIT: usize = 20_000;

/// The events of the outcome rows of a move: with the version that an entry leaves, and joins.
pub(super) const MOVED_OUT: &str = "moved_out";
pub(super) const MOVED_IN: &str = "moved_in";

/// The numbers of the steps for whose message's click a version waits.
fn clicked_steps(journey: &Journey<'_>) -> Vec<usize> {
    let nodes = journey.nodes.iter();
    let ids = nodes.filter_map(|node| node.step.wait_for.as_ref()?.click.as_ref());
    let senders = ids.filter_map(|id| journey.by_id(id));
    senders.map(|node| node.number).collect()
}

/// How long a step holds people at most, if that is a fixed time.
fn duration(step: &Step) -> i64 {
    let awaited = step.wait_for.iter();
    let spans = awaited.flat_map(|wait| [Some(wait.timeout), wait.catch_up]);
    spans.chain([step.wait]).flatten().map(Span::micros).sum()
}

/// The phase of a member whose step changes from `old` to `new`. Time that it has waited counts.
fn retimed(phase: Phase, old: &Step, new: &Step, now: i64) -> Phase {
    let Phase::Waiting(end) = phase else {
        return phase;
    };
    if old.without_names().wait_until != new.without_names().wait_until {
        return Phase::Ready;
    }
    match duration(new) - duration(old) {
        0 => phase,
        longer => Phase::Waiting((end + longer).max(now)),
    }
}

/// A member of the version `old` in the version `new`, which has the number `version`. What it
/// lacks of its event is read before its next step.
fn moved(
    member: &Member,
    old: &Journey<'_>,
    new: &Journey<'_>,
    version: u16,
    now: i64,
) -> Result<Member> {
    let mut moved = member.clone();
    moved.earlier_paths.push((member.version, member.path()));
    moved.version = version;
    moved.path = 0;
    let before = old.node(member.step())?.step;
    let after = new.node(member.step())?.step;
    if let Some(phase) = member.suspension() {
        moved.set_suspension(Some(retimed(phase, before, after, now)));
    } else {
        moved.phase = retimed(member.phase, before, after, now);
    }
    if member.event.is_empty() {
        return Ok(moved);
    }
    let stored = member.event.properties(old.properties);
    let values = Vec::from_iter(new.properties.iter().map(|name| {
        let found = stored.iter().find(|one| one.0 == *name);
        found.map_or(Value::Null, |one| one.1.clone())
    }));
    let results = Vec::from_iter(new.conditions.iter().map(|text| {
        let bit = old.conditions.iter().position(|one| one == text);
        bit.is_some_and(|bit| member.event.matches(bit))
    }));
    moved.event.set_properties(&values);
    moved.event.set_conditions(&results);
    Ok(moved)
}

/// Whether the members of `old` have stored all that `new` reads of their event.
fn has_inputs(old: &Journey<'_>, new: &Journey<'_>) -> bool {
    let mut properties = new.properties.iter();
    let mut conditions = new.conditions.iter();
    properties.all(|one| old.properties.contains(one))
        && conditions.all(|one| old.conditions.contains(one))
}

/// The version of a member who can move to `new`, which must be the current one.
fn version_to_leave<'v, 'r>(
    member: &Member,
    movable: &'v BTreeMap<u16, Journey<'r>>,
    new: &Journey<'_>,
) -> Option<&'v Journey<'r>> {
    let old = movable
        .get(&member.version)
        .filter(|_| member.is_active())?;
    let has_place = new.nodes.iter().any(|node| node.number == member.step());
    let mut paths = member.earlier_paths.iter();
    let knows_clicks = paths.all(|path| movable.contains_key(&path.0));
    (has_place && knows_clicks && (member.has_row() || has_inputs(old, new))).then_some(old)
}

impl Run {
    /// The earlier versions whose people can move, by number.
    fn movable_versions(&self) -> Result<BTreeMap<u16, Journey<'_>>> {
        let mut versions = BTreeMap::new();
        if self.people_in_earlier_versions() == 0 {
            return Ok(versions);
        }
        let clicked = clicked_steps(&self.journey(self.version())?);
        for version in self.versions.iter().rev().skip(1) {
            let journey = self.journey(version.number)?;
            // Only these members know which messages are theirs, and so what they have clicked.
            let has_messages =
                self.spec.event_start().is_some() || !clicked_steps(&journey).is_empty();
            if has_messages || clicked.iter().all(|&step| version.rank(step).is_none()) {
                versions.insert(version.number, journey);
            }
        }
        Ok(versions)
    }

    /// The number of entries that can move. Before a move is requested, it is a maximum.
    pub(super) fn movable_people(&self) -> Result<u64> {
        let unmovable = self.unmovable.filter(|_| self.is_moving).unwrap_or(0);
        Ok(self.people_at_kept_steps()?.saturating_sub(unmovable))
    }

    /// The number of entries whose version and step allow a move.
    fn people_at_kept_steps(&self) -> Result<u64> {
        let movable = self.movable_versions()?;
        let versions = self.versions.iter();
        let versions = versions.filter(|version| movable.contains_key(&version.number));
        let slots = versions.flat_map(|version| &version.slots);
        let kept = slots.filter(|slot| self.rank(self.version(), slot.number).is_some());
        Ok(kept.map(|slot| slot.waiting).sum())
    }
}

impl Engine {
    /// Lets the people of earlier versions continue in the current one. A paused campaign moves
    /// them when it resumes. Repeating the request changes nothing.
    ///
    /// # Errors
    /// `Conflict` if the campaign is a draft, has ended, or has an edit that awaits approval.
    #[tagma_macros::boxed]
    pub async fn move_to_current_version(&self, name: &str) -> Result<CampaignInfo> {
        self.adopt_edit(name).await?;
        let unmovable = self.count_unmovable(name).await?;
        for attempt in 1.. {
            let changes = self.stage_move(name, unmovable)?;
            if self.attempt_control(name, changes, attempt).await? {
                break;
            }
        }
        let mut info = self.campaign(name)?;
        if !info.is_moving {
            info.movable_people = info.movable_people.saturating_sub(unmovable);
        }
        Ok(info)
    }

    /// The number of entries that cannot move, although their version and step can.
    async fn count_unmovable(&self, name: &str) -> Result<u64> {
        let Some((run, record)) = Run::read(&*self.host, name)? else {
            return Ok(0);
        };
        let candidates = run.people_at_kept_steps()?;
        if candidates == 0 {
            return Ok(0);
        }
        let _one_at_a_time = self.campaigns.report.lock().await;
        let mut members = Journal::<Member>::default();
        members.load(&*self.host, Some(&record)).await?;
        let movable = run.movable_versions()?;
        let new = run.journey(run.version())?;
        let all = members.items().iter();
        let moving = all.filter(|member| version_to_leave(member, &movable, &new).is_some());
        Ok(candidates.saturating_sub(moving.count() as u64))
    }

    fn stage_move(&self, name: &str, unmovable: u64) -> Result<Vec<RecordChange>> {
        let records = CampaignRecords::read(&*self.host, name);
        let saved = records.stored(name)?.spec;
        let run = records.decode_run()?.filter(|run| !run.has_ended());
        let (Some(mut run), Some(record)) = (run, &records.run) else {
            return Err(Error::conflict(message!(
                "campaign_nobody_to_move",
                "campaign `{name}` is a draft or has ended, so it has no people to move",
                name
            )));
        };
        if saved.is_edit_of(&run.spec) {
            return Err(Error::conflict(message!(
                "campaign_move_before_approval",
                "the edit of campaign `{name}` awaits approval: move its people afterwards",
                name
            )));
        }
        if run.is_moving || run.people_at_kept_steps()? <= unmovable {
            return Ok(Vec::new());
        }
        run.is_moving = true;
        run.unmovable = (unmovable > 0).then_some(unmovable);
        let objects = record.objects.iter().cloned().collect();
        let expected = unchanged(Some(record));
        Ok(vec![put_record(run_key(name), expected, &run, objects)])
    }
}

impl Runner {
    /// Moves as many members as one commit takes. The last commit ends the request.
    pub(super) async fn move_members(&mut self) -> Result<()> {
        let mut run = self.run.clone();
        let mut changes = Changes::at(self.now());
        let version = self.run.version();
        let new = self.run.journey(version)?;
        let movable = self.run.movable_versions()?;
        for (index, member) in self.roster.members().iter().enumerate() {
            let Some(old) = version_to_leave(member, &movable, &new) else {
                continue;
            };
            let moved = moved(member, old, &new, version, changes.time)?;
            if let Some(slot) = run.slot_mut(member) {
                slot.moved_out += 1;
            }
            if let Some(slot) = run.slot_mut(&moved) {
                slot.moved_in += 1;
            }
            changes.add_row(member.oneid, Event::of(member, MOVED_OUT));
            changes.add_row(member.oneid, Event::of(&moved, MOVED_IN));
            changes.members.push((index, moved));
            if changes.members.len() == MEMBERS_PER_COMMIT {
                break;
            }
        }
        run.is_moving = changes.members.len() == MEMBERS_PER_COMMIT;
        run.unmovable = run.unmovable.filter(|_| run.is_moving);
        let indexes = Vec::from_iter(changes.members.iter().map(|member| member.0));
        self.commit(run, changes).await?;
        // The new version can wait for something else, and read more of the row.
        self.follow_rows(&indexes).await?;
        self.wake_members(indexes);
        Ok(())
    }
}
