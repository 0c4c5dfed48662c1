//! Removes erased people from a campaign, and the people of a campaign that has expired.

use std::collections::{BTreeMap, HashMap};

use tagma_core::catalog::{Expected, RecordChange};

use super::{
    items::Items,
    journal::{Journal, unchanged},
    state::{CONVERSIONS_PREFIX, Member, Phase, REPORT_GOAL_PREFIX, RUN_PREFIX, Run, run_key},
    waves::{HeldEntry, held_key},
};
use crate::{
    Engine, ErasedPeople, Result,
    codec::{delete_record, from_record, put_record},
    erasure::placeholder,
};

impl Engine {
    /// The names of the started campaigns that `keep` accepts, and of those that are corrupt.
    pub(crate) fn started_campaigns(&self, keep: impl Fn(&Run) -> bool) -> Vec<String> {
        let mut records = self.host.records(RUN_PREFIX);
        records.retain(|(_, record)| from_record(record).map_or(true, |run| keep(&run)));
        let keys = records.into_iter().map(|(key, _)| key);
        keys.map(|key| key[RUN_PREFIX.len()..].to_owned()).collect()
    }

    /// Returns when the changes of campaigns, tasks and conversions that are under way have ended.
    pub(crate) async fn await_campaign_writes(&self) {
        let turns = Vec::from_iter(self.campaigns.turns.lock().values().cloned());
        for turn in turns {
            drop(turn.lock().await);
        }
        drop(self.campaigns.tasks.lock().await);
        drop(self.campaigns.report.lock().await);
    }

    /// Makes erased members leave, replaces their OneIDs, and drops their held entries. Returns
    /// whether there were any.
    pub(crate) async fn erase_members(
        &self,
        name: &str,
        erased: &dyn ErasedPeople,
    ) -> Result<bool> {
        let (host, mut members) = (&*self.host, Journal::<Member>::default());
        let Some((first, record)) = Run::read(host, name)? else {
            return Ok(false);
        };
        // Most of the reading happens while the campaign still advances.
        members.load(host, Some(&record)).await?;
        let _turn = self.campaigns.lock_turn(name).await;
        let Some((mut run, record)) = Run::read(host, name)?.filter(|now| now.0.id == first.id)
        else {
            return Ok(false);
        };
        members.load(host, Some(&record)).await?;
        let replaced = replace_erased(members.items(), erased);
        let mut changes = Vec::from_iter(self.stage_held(&mut run, erased).await?);
        if replaced.is_empty() && changes.is_empty() {
            return Ok(false);
        }
        for (&index, new) in &replaced {
            let old = &members.items()[index];
            if old.is_active() && !new.is_active() && !run.has_ended() {
                run.count_exit(old);
            }
        }
        let objects = members.rewrite(host, &replaced).await?;
        let expected = unchanged(Some(&record));
        changes.push(put_record(run_key(name), expected, &run, objects));
        host.commit(changes).await.map(|_| true)
    }

    /// The change that drops the erased people of a held wave, if it has any.
    async fn stage_held(
        &self,
        run: &mut Run,
        erased: &dyn ErasedPeople,
    ) -> Result<Option<RecordChange>> {
        let (host, key, mut held) = (&*self.host, held_key(run), Journal::<HeldEntry>::default());
        held.load(host, host.record(&key).as_ref()).await?;
        let kept = held.items().iter();
        let kept = kept.filter(|one| !erased.contains(one.oneid()));
        let kept = Vec::from_iter(kept.copied().enumerate());
        if kept.len() == held.items().len() {
            return Ok(None);
        }
        let Some(wave) = run.waves.held.as_mut().filter(|_| !kept.is_empty()) else {
            run.waves.held = None;
            return Ok(Some(delete_record(key, Expected::Any)));
        };
        wave.people = kept.len() as u64;
        let objects = Journal::default().stage(host, &kept).await?;
        let body = serde_json::Map::new();
        Ok(Some(put_record(key, Expected::Any, &body, objects)))
    }

    /// Deletes the members, deliveries and conversions of a campaign that ended `max_age` ago. Its
    /// document and state stay, so that it cannot be started again.
    pub(crate) async fn expire_campaign(&self, name: &str, max_age: i64) -> Result<()> {
        let (host, now) = (&*self.host, self.host.now());
        let Some((mut run, record)) = Run::read(host, name)? else {
            return Ok(());
        };
        let goal = run.spec.goal.as_ref();
        let cutoff = now - max_age.max(goal.map_or(0, |goal| goal.within.micros()));
        let deliveries = run.deliveries().into_iter();
        let deliveries = deliveries.map(|id| self.load_delivery(&id));
        let deliveries = deliveries.collect::<Result<Vec<_>>>()?;
        if !run.has_ended()
            || run.ended_at.unwrap_or(run.started_at) > cutoff
            || !deliveries.iter().all(|one| self.has_expired(one, max_age))
        {
            return Ok(());
        }
        if run.ended_at.is_none() {
            let mut members = Journal::<Member>::default();
            members.load(host, Some(&record)).await?;
            if members.items().iter().any(|one| one.entered_at > cutoff) {
                return Ok(());
            }
        }
        let _report = self.campaigns.report.lock().await;
        run.is_expired = true;
        let changes = vec![
            put_record(run_key(name), unchanged(Some(&record)), &run, Vec::new()),
            delete_record(format!("{CONVERSIONS_PREFIX}{}", run.id), Expected::Any),
            delete_record(format!("{REPORT_GOAL_PREFIX}{}", run.id), Expected::Any),
        ];
        self.delete_deliveries(&deliveries, changes).await
    }
}

/// The new state of the members who are erased, or whose group an erased person's draw decided.
/// A OneID has the same placeholder everywhere, so people who shared a draw still do. An event of a
/// former holder can have been the erased person's, so its properties are dropped.
fn replace_erased(members: &Items<Member>, erased: &dyn ErasedPeople) -> BTreeMap<usize, Member> {
    let mut placeholders = HashMap::new();
    for (index, member) in members.iter().enumerate() {
        if erased.contains(member.oneid) {
            let first = placeholders.entry(member.oneid);
            first.or_insert_with(|| placeholder(index));
        }
    }
    let (mut replaced, holders) = (BTreeMap::new(), erased.former_holders());
    for (index, member) in members.iter().enumerate() {
        let own = placeholders.get(&member.oneid);
        // Even without properties, because an earlier version of the member can have them.
        let until = holders.get(&member.oneid);
        let was_held =
            until.is_some_and(|&until| member.event.time() != i64::MAX && member.since() < until);
        if own.is_none() && !was_held && !member.draws.iter().any(|one| erased.contains(*one)) {
            continue;
        }
        let mut member = member.clone();
        if was_held {
            member.event.drop_properties();
            // Without its row, a suspended entry could never resume.
            if member.suspension().is_some() {
                member.phase = member.phase.max(Phase::Left);
            }
            member.drop_row();
        }
        for draw in member.draws.iter_mut().filter(|one| erased.contains(**one)) {
            *draw = placeholders
                .get(&*draw)
                .map_or(placeholder(index), |one| *one);
        }
        member.draws.sort_unstable();
        if let Some(&oneid) = own {
            (member.oneid, member.layer) = (oneid, String::new().into());
            member.event = member.event.erased();
            member.set_tie(Default::default());
            member.phase = member.phase.max(Phase::Left);
        }
        replaced.insert(index, member);
    }
    replaced
}
