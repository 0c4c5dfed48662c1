//! `wait_for.catch_up`: "it did not happen" is decided only once the table covers the wait.
//!
//! Such a member's stored wait ends at its timeout plus `catch_up`. It is shortened when the table
//! has any row from after the timeout. The time of a load would prove less: it can be a backfill.

use futures::TryStreamExt;
use tagma_core::time::MICROS_PER_SECOND;

use super::{
    WaitFor,
    batches::Batches,
    runner::{Changes, Runner},
    state::{Member, Phase},
};
use crate::{EventQuery, Result, spec::Span};

/// The check is repeated after this time, or after `FACTOR` times as long as it took.
const INTERVAL: i64 = 5 * MICROS_PER_SECOND;
const FACTOR: i64 = 50;
const MEMBERS_PER_COMMIT: usize = 10_000;

impl Runner {
    /// Makes the members due whose timeout has passed in the awaited table.
    pub(super) async fn end_covered_waits(&mut self) -> Result<()> {
        let now = self.now();
        if now < self.catch_up_at {
            return Ok(());
        }
        let mut covered = Vec::new();
        for version in self.run.live_versions() {
            for node in &self.run.journey(version)?.nodes {
                let Some(wait) = &node.step.wait_for else {
                    continue;
                };
                if let (Some(table), Some(limit)) = (&wait.table, wait.catch_up) {
                    let timeouts = self.passed_timeouts(version, node.number, limit, now);
                    let indexes = self.covered(table, timeouts, now).await?;
                    covered.extend(indexes.into_iter().map(|index| (index, now)));
                } else {
                    covered.extend(self.reached_by_batch(version, node.number, wait, now));
                }
            }
        }
        // A suspended entry waits for its row, and not for the table.
        let members = self.roster.members();
        covered.retain(|&(index, _)| members[index].suspension().is_none());
        let checked_at = self.now();
        for indexes in covered.chunks(MEMBERS_PER_COMMIT) {
            let mut changes = Changes::at(now);
            for &(index, end) in indexes {
                let mut member = self.roster.members()[index].clone();
                member.phase = Phase::Waiting(end);
                changes.members.push((index, member));
            }
            self.commit(self.run.clone(), changes).await?;
        }
        let usual = self.catch_up_time.record(checked_at - now);
        self.catch_up_at = checked_at + INTERVAL.max(FACTOR * usual);
        Ok(())
    }

    /// The members at a step whose awaited batch has come, each with the time of its load.
    fn reached_by_batch(
        &self,
        version: u16,
        step: usize,
        wait: &WaitFor,
        now: i64,
    ) -> Vec<(usize, i64)> {
        let batches = Batches::of(&*self.engine.host, wait);
        let Some(loaded_at) = batches.settled(now) else {
            return Vec::new();
        };
        let members = self.roster.members().iter().enumerate();
        let reached = members.filter(|(_, member)| {
            member.version == version
                && member.step() == step
                && matches!(member.phase, Phase::Waiting(end) if batches.is_overtaken(end))
        });
        reached.map(|(index, _)| (index, loaded_at)).collect()
    }

    /// The members at a step who wait only for the table, each with its timeout.
    fn passed_timeouts(
        &self,
        version: u16,
        step: usize,
        limit: Span,
        now: i64,
    ) -> Vec<(usize, i64)> {
        let timeout = |(index, member): (usize, &Member)| match member.phase {
            Phase::Waiting(end) if member.version == version && member.step() == step => {
                let timeout = end - limit.micros();
                (timeout..end).contains(&now).then_some((index, timeout))
            }
            _ => None,
        };
        self.roster
            .members()
            .iter()
            .enumerate()
            .filter_map(timeout)
            .collect()
    }

    /// The members for whom `table` has a row between their timeout and now.
    async fn covered(
        &self,
        table: &str,
        timeouts: Vec<(usize, i64)>,
        now: i64,
    ) -> Result<Vec<usize>> {
        let Some(since) = timeouts.iter().map(|&(_, timeout)| timeout).min() else {
            return Ok(Vec::new());
        };
        let query = EventQuery {
            table: table.to_owned(),
            since: Some(since),
            ..EventQuery::default()
        };
        let mut pages = self
            .engine
            .host
            .events(&self.run.author, &query, None)
            .await?;
        let mut latest = i64::MIN;
        while let Some(rows) = pages.try_next().await? {
            let times = rows.iter().map(|row| row.earliest);
            latest = times.filter(|&time| time <= now).fold(latest, i64::max);
        }
        let covered = timeouts
            .into_iter()
            .filter(|&(_, timeout)| timeout <= latest);
        Ok(covered.map(|(index, _)| index).collect())
    }
}
