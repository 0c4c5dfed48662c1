//! How people enter a campaign: its audience at a due time, or the arrivals in a standing segment.

use std::{collections::HashSet, time::Duration};

use futures::TryStreamExt;
use tagma_core::{ErrorKind, Value};

use super::{
    Start,
    runner::{Changes, Event, Runner},
    state::{Member, Phase, Run},
};
use crate::{Field, Person, READ_PEOPLE_MAX, Result, is_held_out};

/// How often the position in a segment is stored while no one enters, so that it stays readable.
const POSITION_INTERVAL: Duration = Duration::from_secs(60);
/// Further values of the layer tag are recorded as `other`, which bounds the size of a report.
const LAYERS_MAX: usize = 1_000;

impl Runner {
    /// Lets in the people who are due to enter.
    pub(super) async fn enter(&mut self) -> Result<()> {
        if let Start::Enters(segment) = self.run.spec.start.clone() {
            self.enter_from_segment(&segment).await
        } else if self.run.next_start.is_some_and(|time| time <= self.now()) {
            self.enter_audience().await
        } else {
            Ok(())
        }
    }

    async fn enter_audience(&mut self) -> Result<()> {
        self.remove_merged().await?;
        let (host, mut run, now) = (self.engine.host.clone(), self.run.clone(), self.now());
        let fields = Vec::from_iter(run.spec.layer.clone().map(Field::Tag));
        let audience = run.spec.audience.as_deref().unwrap_or("FALSE");
        let mut pages = host.scan(&run.author, audience, &fields).await?;
        let mut changes = Changes::at(now);
        while let Some(people) = pages.try_next().await? {
            people
                .iter()
                .for_each(|person| self.admit(person, &mut changes));
        }
        // Times that were missed while the campaign could not run count as one.
        run.next_start = match run.spec.start {
            Start::Schedule(_) => run.spec.start.first_time(now, host.zone())?,
            _ => None,
        };
        self.commit(run, changes).await
    }

    async fn enter_from_segment(&mut self, segment: &str) -> Result<()> {
        let host = self.engine.host.clone();
        let after = self
            .idle_position
            .as_deref()
            .or(self.run.position.as_deref());
        let (oneids, position) = match host.entered(&self.run.author, segment, after).await {
            Err(error) if error.kind() == ErrorKind::Expired => {
                return self.skip_gap(segment).await;
            }
            other => other?,
        };
        let is_stored = self.run.position.as_ref() == Some(&position);
        if oneids.is_empty() && (is_stored || self.committed_at.elapsed() < POSITION_INTERVAL) {
            self.idle_position = Some(position);
            return Ok(());
        }
        self.remove_merged().await?;
        let (spec, now) = (&self.run.spec, self.now());
        let mut fields = Vec::from_iter(spec.layer.clone().map(Field::Tag));
        fields.extend(spec.audience.clone().map(Field::Condition));
        let (mut changes, mut seen) = (Changes::at(now), HashSet::new());
        for chunk in oneids.chunks(READ_PEOPLE_MAX) {
            let people = host.read(&self.run.author, chunk, &fields).await?;
            for person in people.iter().flatten() {
                let is_in_audience =
                    spec.audience.is_none() || person.values.last() == Some(&Value::Bool(true));
                if is_in_audience && seen.insert(person.oneid) {
                    self.admit(person, &mut changes);
                }
            }
        }
        let position = Some(position);
        self.commit(
            Run {
                position,
                ..self.run.clone()
            },
            changes,
        )
        .await
    }

    /// Continues at the present, after the segment's changes have expired.
    async fn skip_gap(&mut self, segment: &str) -> Result<()> {
        let mut run = self.run.clone();
        run.position = Some(
            self.engine
                .host
                .entered(&run.author, segment, None)
                .await?
                .1,
        );
        run.problem = format!(
            "the changes of segment `{segment}` expired while the campaign was not running: people \
             who entered the segment then did not enter the campaign"
        );
        self.commit(run, Changes::default()).await
    }

    /// Adds a member unless the re-entry rule forbids it. The first value is the layer, if any.
    fn admit(&self, person: &Person, changes: &mut Changes) {
        let (spec, oneid, now) = (&self.run.spec, person.oneid, changes.time);
        if !self.roster.may_enter(spec, oneid, now) {
            return;
        }
        let layer = person
            .values
            .first()
            .filter(|value| spec.layer.is_some() && !value.is_null());
        let mut layer = layer.map(Value::to_text).unwrap_or_default();
        if !self.roster.layers.contains(&layer) && !changes.new_layers.contains(&layer) {
            if self.roster.layers.len() + changes.new_layers.len() < LAYERS_MAX {
                changes.new_layers.insert(layer.clone());
            } else if !layer.is_empty() {
                layer = "other".to_owned();
            }
        }
        let held_out = is_held_out(&self.run.id, oneid, spec.holdout.unwrap_or(0.0));
        let name = if held_out { "held_out" } else { "entered" };
        changes.add_row(
            oneid,
            Event {
                name,
                layer: layer.clone(),
                ..Event::default()
            },
        );
        let index = self.roster.members().len() + changes.members.len();
        let member = Member {
            oneid,
            entered_at: now,
            held_out,
            layer,
            step: 0,
            phase: Phase::Ready,
        };
        changes.members.push((index, member));
    }
}
