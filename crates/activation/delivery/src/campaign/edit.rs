//! Edits of a started campaign: what one changes, and the commit in which it takes effect.
//!
//! `apply` writes only the document, because the state changes too often for its plan to expect a
//! revision. The campaign then adopts the document, at the latest in its next turn.

use std::collections::BTreeSet;

use tagma_core::{
    ErrorKind, ToMessage,
    catalog::{Expected, RecordChange},
    message,
};

use super::{
    CampaignSpec, Step,
    documents::{CampaignRecords, Document, document_key},
    graph::{in_step, step_id},
    journal::unchanged,
    matching::{is_same_kind, is_same_shape, match_steps},
    runner::Runner,
    state::{Run, run_key},
    version::{Journey, Node, Slot, Version},
};
use crate::{
    CampaignStep, Engine, Error, Result,
    codec::{from_record, put_record, to_json},
    delivery::header_key,
};

/// Limits for the versions of one campaign, which every advance writes to the log.
const VERSIONS_MAX: usize = 100;
const VERSIONS_BYTES_MAX: usize = 384 << 10;
const STEP_NUMBERS_MAX: usize = 1_000;

/// The kind of change that saving a document makes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum EditEffect {
    /// The document is saved already.
    #[default]
    None,
    /// The campaign has not been started.
    Draft,
    /// Only texts, names or top-level keys change.
    Content,
    /// New entries take a new version of the steps.
    NewVersion,
}

impl EditEffect {
    /// The name in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// What saving a document does.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CampaignEdit {
    /// The kind of change.
    pub effect: EditEffect,
    /// The version that new entries take afterwards; 0 in a draft.
    pub version: u16,
    /// IDs of the steps whose texts change, in every version.
    pub changed_steps: Vec<String>,
    /// IDs of the steps that are new.
    pub added_steps: Vec<String>,
    /// IDs of the current version's steps that the new one lacks.
    pub removed_steps: Vec<String>,
    /// Number of entries that finish an earlier version.
    pub people_in_earlier_versions: u64,
    /// Those of them that can be moved to `version`.
    pub movable_people: u64,
    /// IDs of those removed steps whose message, task or tag no one gets any more.
    pub withdrawn_steps: Vec<String>,
}

impl CampaignEdit {
    /// What a user should know before saving.
    pub fn notes(&self, name: &str) -> Vec<tagma_core::Message> {
        let mut notes = Vec::new();
        if self.effect == EditEffect::NewVersion {
            notes.push(message!(
                "campaign_new_version",
                "campaign `{name}` has been started: new entries take version {version} of its \
                 steps, and {people} people finish the version that they entered",
                name,
                version = self.version,
                people = self.people_in_earlier_versions
            ));
        }
        if self.effect == EditEffect::NewVersion && self.movable_people > 0 {
            notes.push(message!(
                "campaign_movable",
                "to let {people} of them continue in the new version, run `tagma campaign move \
                 {name}` afterwards",
                people = self.movable_people,
                name
            ));
        }
        if !self.withdrawn_steps.is_empty() {
            notes.push(message!(
                "campaign_withdrawn_steps",
                "step {steps} is removed from campaign `{name}`, also for people who have already \
                 entered, and for messages that are queued",
                steps = self.withdrawn_steps.join(", "),
                name
            ));
        }
        if !self.changed_steps.is_empty() {
            notes.push(message!(
                "campaign_new_texts",
                "campaign `{name}` has been started: the new texts of step {steps} apply from the \
                 next message, also to people who have already entered",
                name,
                steps = self.changed_steps.join(", ")
            ));
        }
        notes
    }
}

impl CampaignSpec {
    /// Whether the documents differ in more than the keys that are always read from the document.
    pub fn is_edit_of(&self, started: &Self) -> bool {
        let mut started = started.clone();
        started.title.clone_from(&self.title);
        started.confirm_above = self.confirm_above;
        started != *self
    }

    fn check_fixed_keys(&self, started: &Self) -> Result<()> {
        let keys = [
            ("start", self.start == started.start),
            ("holdout", self.holdout == started.holdout),
            ("goal", self.goal == started.goal),
            ("layer", self.layer == started.layer),
            ("reentry", self.reentry_span() == started.reentry_span()),
        ];
        match keys.into_iter().find(|(_, is_same)| !is_same) {
            Some((key, _)) => Err(Error::conflict(message!(
                "campaign_key_fixed",
                "campaign `{name}` has been started, so its `{key}` cannot change, because its \
                 report depends on it: save a copy under another name",
                name = self.name,
                key
            ))),
            None => Ok(()),
        }
    }
}

/// What a step does, without its texts and names.
fn settings<'r>(journey: &Journey<'r>, node: &Node<'r>) -> (Step, Option<usize>) {
    let mut step = node.step.without_names();
    step.clear_texts();
    let click = node.step.wait_for.iter().flat_map(|wait| &wait.click);
    let mut clicked = click.filter_map(|id| journey.by_id(id));
    (step, clicked.next().map(|sender| sender.number))
}

impl Run {
    /// The campaign after it has adopted `spec` at `now`.
    ///
    /// # Errors
    /// `Conflict` if a key changes that cannot, or if there would be too many versions.
    pub(super) fn edited(&self, spec: &CampaignSpec, now: i64) -> Result<(Self, CampaignEdit)> {
        spec.check_fixed_keys(&self.spec)?;
        let mut run = Self {
            spec: spec.clone(),
            versions: self.all_versions().into_owned(),
            ..self.clone()
        };
        let (mut edit, mut numbers) = (CampaignEdit::default(), Vec::new());
        for (position, known) in self.known_numbers(spec).into_iter().enumerate() {
            let (id, step) = (step_id(&spec.steps, position), &spec.steps[position]);
            numbers.push(known.unwrap_or(run.waiting.len()));
            if let Some(old) = known.and_then(|number| self.step(number)) {
                let mut new = old.clone();
                new.copy_texts(step);
                edit.changed_steps.extend((new != *old).then_some(id));
            } else {
                edit.added_steps.push(id);
                run.waiting.push(0);
                run.appended.push(0);
            }
        }
        let current = self.journey(self.version())?;
        let removed = current
            .nodes
            .iter()
            .filter(|one| !numbers.contains(&one.number));
        edit.removed_steps = removed.map(|node| node.id.clone()).collect();
        let last = run.versions.len() - 1;
        if let Some(slots) = same_structure(&current, &run.versions[last], spec, &numbers)? {
            (edit.effect, run.versions[last].slots) = (EditEffect::Content, slots);
        } else {
            edit.effect = EditEffect::NewVersion;
            edit.withdrawn_steps = run.record_successors(&current, &self.spec.steps, &numbers);
            // That request was for another version.
            run.is_moving = false;
            run.versions[last].steps.clone_from(&self.spec.steps);
            let number = self.version().checked_add(1);
            let number = number.ok_or_else(|| too_many_versions(&spec.name))?;
            run.versions
                .push(Version::new(number, now, spec, &numbers)?);
        }
        run.share_texts(&numbers);
        run.finish_versions();
        if run.versions.len() > VERSIONS_MAX
            || run.waiting.len() > STEP_NUMBERS_MAX
            || to_json(&run.versions).len() > VERSIONS_BYTES_MAX
        {
            return Err(too_many_versions(&spec.name));
        }
        edit.version = run.version();
        edit.people_in_earlier_versions = run.people_in_earlier_versions();
        edit.movable_people = run.movable_people()?;
        Ok((run, edit))
    }

    /// Records what has become of the steps `old`, whose graph is `previous`, now that the
    /// document's steps have `numbers`. Returns the IDs of those whose effect ends.
    fn record_successors(
        &mut self,
        previous: &Journey<'_>,
        old: &[Step],
        numbers: &[usize],
    ) -> Vec<String> {
        let matched = match_steps(old, &self.spec.steps, is_same_kind);
        let mut withdrawn = Vec::new();
        for node in &previous.nodes {
            if numbers.contains(&node.number) {
                continue;
            }
            let is_own = |&position: &usize| step_id(old, position) == node.id;
            let mut pairs = matched.iter().zip(numbers);
            let successor = pairs.find(|pair| pair.0.as_ref().is_some_and(is_own));
            let successor = successor.map(|pair| *pair.1);
            let successor = successor.filter(|&number| previous.rank(number).is_err());
            for earlier in self.successors.values_mut() {
                if *earlier == Some(node.number) {
                    *earlier = successor;
                }
            }
            self.successors.insert(node.number, successor);
            if successor.is_none() && node.step.has_effect() {
                withdrawn.push(node.id.clone());
            }
        }
        self.successors.retain(|one, _| !numbers.contains(one));
        withdrawn
    }

    pub(super) fn people_in_earlier_versions(&self) -> u64 {
        self.versions
            .iter()
            .rev()
            .skip(1)
            .map(Version::active)
            .sum()
    }

    /// For each step of `spec`, the number of the step that it continues.
    fn known_numbers(&self, spec: &CampaignSpec) -> Vec<Option<usize>> {
        let versions = self.all_versions();
        let Some((current, earlier)) = versions.split_last() else {
            return vec![None; spec.steps.len()];
        };
        let matched = match_steps(&self.spec.steps, &spec.steps, is_same_shape).into_iter();
        let mut numbers = Vec::from_iter(matched.map(|position| {
            let slot = current
                .slots
                .iter()
                .find(|one| Some(one.position) == position);
            slot.map(|slot| slot.number)
        }));
        for (position, step) in spec.steps.iter().enumerate() {
            // A step that is put back is still the same for the people of an earlier version.
            let live = earlier.iter().rev().filter(|one| !one.is_finished);
            let slots = live.flat_map(|one| one.slots.iter().map(move |slot| (one, slot)));
            let mut restored = slots.filter(|(version, slot)| {
                let old = &version.steps[slot.position];
                let is_free = !numbers.contains(&Some(slot.number));
                is_free && step.id.is_some() && old.id == step.id && is_same_shape(old, step)
            });
            let number = numbers[position].or_else(|| Some(restored.next()?.1.number));
            // The members of a version have only the properties that it had from the start.
            let properties = spec.inputs_of(step).event;
            let can_render = |version: &Version| {
                !version.is_used()
                    || properties
                        .iter()
                        .all(|one| version.properties.contains(one))
            };
            numbers[position] = number.filter(|&number| {
                let mut sharing = versions.iter().filter(|one| one.rank(number).is_some());
                sharing.all(can_render)
            });
        }
        numbers
    }

    /// Gives the earlier versions the texts of the current steps, which have `numbers`.
    fn share_texts(&mut self, numbers: &[usize]) {
        let earlier = self.versions.iter_mut().rev().skip(1);
        for version in earlier.filter(|version| !version.is_finished) {
            for slot in &version.slots {
                if let Some(position) = numbers.iter().position(|&one| one == slot.number) {
                    let (old, new) = (
                        &mut version.steps[slot.position],
                        &self.spec.steps[position],
                    );
                    old.copy_texts(new);
                    old.title.clone_from(&new.title);
                }
            }
        }
    }

    fn has_version_to_finish(&self) -> bool {
        let mut earlier = self.versions.iter().rev().skip(1);
        earlier.any(|version| !version.is_finished && version.active() == 0)
    }

    /// Drops the texts of the earlier versions that everyone has left. One that no one entered is
    /// dropped as a whole, unless it is the only one that names a delivery.
    fn finish_versions(&mut self) {
        for index in (0..self.versions.len().saturating_sub(1)).rev() {
            let version = &mut self.versions[index];
            if version.active() == 0 {
                version.is_finished = true;
                version.steps.iter_mut().for_each(Step::clear_texts);
            }
            let version = &self.versions[index];
            let is_only_owner = |slot: &Slot| {
                let owners = self.versions.iter().filter_map(|one| one.rank(slot.number));
                version.steps[slot.position].messages().count() > 0 && owners.count() == 1
            };
            if !version.is_used() && !version.slots.iter().any(is_only_owner) {
                self.versions.remove(index);
            }
        }
    }
}

/// The slots of the current version for the steps of `spec`, if those do the same as before.
fn same_structure(
    current: &Journey<'_>,
    version: &Version,
    spec: &CampaignSpec,
    numbers: &[usize],
) -> Result<Option<Vec<Slot>>> {
    let moved = |slot: &Slot| {
        let position = numbers.iter().position(|&number| number == slot.number)?;
        Some(Slot {
            position,
            ..slot.clone()
        })
    };
    let slots: Option<Vec<Slot>> = version.slots.iter().map(moved).collect();
    let properties = spec.event_properties();
    let has_properties = properties
        .iter()
        .all(|one| version.properties.contains(one));
    let Some(slots) = slots.filter(|slots| slots.len() == numbers.len() && has_properties) else {
        return Ok(None);
    };
    let new = Journey::new(&spec.start, &spec.steps, &slots, &[])?;
    let mut pairs = current.nodes.iter().zip(&new.nodes);
    let is_same = pairs.all(|(one, other)| {
        one.edges == other.edges && settings(current, one) == settings(&new, other)
    });
    Ok(is_same.then_some(slots))
}

fn too_many_versions(name: &str) -> Error {
    Error::conflict(message!(
        "too_many_campaign_versions",
        "campaign `{name}` cannot keep another version of its steps: end it, and start a copy \
         under another name",
        name
    ))
}

impl Engine {
    /// Makes the saved documents of all started campaigns take effect, if they have not yet.
    #[tagma_macros::boxed]
    pub async fn adopt_edits(&self) -> Result<()> {
        let mut result = Ok(());
        for name in self.started_campaigns(|run| !run.has_ended()) {
            result = result.and(self.adopt_edit(&name).await);
        }
        result
    }

    pub(super) async fn adopt_edit(&self, name: &str) -> Result<()> {
        for attempt in 1.. {
            let changes = self.stage_saved_edit(name)?;
            if changes.is_empty() || self.attempt_control(name, changes, attempt).await? {
                break;
            }
        }
        Ok(())
    }

    fn stage_saved_edit(&self, name: &str) -> Result<Vec<RecordChange>> {
        let records = CampaignRecords::read(&*self.host, name);
        match records.document.as_ref().map(from_record).transpose()? {
            Some(document) => self.stage_adoption(&records, &document),
            None => Ok(Vec::new()),
        }
    }

    /// The changes by which a started campaign adopts a document, and finishes earlier versions.
    pub(super) fn stage_adoption(
        &self,
        records: &CampaignRecords,
        document: &Document,
    ) -> Result<Vec<RecordChange>> {
        let run = records.decode_run()?.filter(|run| !run.has_ended());
        let (Some(mut run), Some(record)) = (run, &records.run) else {
            return Ok(Vec::new());
        };
        let known = run.waiting.len();
        if document.spec.is_edit_of(&run.spec) && self.held_edit(&run, &document.spec)?.is_none() {
            run = run.edited(&document.spec, self.host.now())?.0;
            run.editor.clone_from(&document.editor);
            run.simulated |= self.any_channel_is_simulated(&run.spec.channels());
        } else if run.has_version_to_finish() {
            run.finish_versions();
        } else {
            return Ok(Vec::new());
        }
        let mut changes = self.stage_deliveries(&run, known)?;
        let (key, objects) = (run_key(&run.spec.name), record.objects.iter().cloned());
        changes.push(put_record(
            key,
            unchanged(Some(record)),
            &run,
            objects.collect(),
        ));
        Ok(changes)
    }

    /// The changes that open the deliveries of new steps, give those of the current version their
    /// texts, and close those that no one can reach any more. The first `known` numbers are old.
    pub(super) fn stage_deliveries(&self, run: &Run, known: usize) -> Result<Vec<RecordChange>> {
        let (versions, mut changes) = (run.all_versions(), Vec::new());
        let live = versions.iter().filter(|version| !version.is_finished);
        let live = BTreeSet::from_iter(live.flat_map(|one| &one.slots).map(|slot| slot.number));
        for (number, (step_id, step)) in run.numbered_steps() {
            let is_current = run.rank(run.version(), number).is_some();
            for (message, id) in step.messages().zip(run.step_deliveries(number)) {
                let spec = run.spec.delivery(message);
                if number >= known {
                    let step = CampaignStep {
                        campaign: run.spec.name.clone(),
                        step: number as u32 + 1,
                        is_alert: step.alert.is_some(),
                        repeat_after: run.spec.reentry_span(),
                    };
                    let change = self.stage_open(&id, &run.author, spec, step);
                    changes.push(change.map_err(|error| in_step(&step_id, &error))?);
                    continue;
                }
                let delivery = self.load_delivery(&id)?;
                let mut header = delivery.header.clone();
                header.is_open &= live.contains(&number);
                if is_current {
                    (header.spec.content, header.spec.variants) = (spec.content, spec.variants);
                    header.spec.expires = spec.expires;
                }
                if header != delivery.header {
                    let expected = Expected::Revision(delivery.revision);
                    changes.push(put_record(header_key(&id), expected, &header, Vec::new()));
                }
            }
        }
        Ok(changes)
    }
}

impl Runner {
    /// Adopts a saved edit, and finishes earlier versions. Returns whether the campaign changed.
    pub(super) async fn update_versions(&mut self) -> Result<bool> {
        let name = &self.run.spec.name;
        let document = self.engine.host.record(&document_key(name));
        let revision = document.map(|record| record.revision);
        if revision == self.adopted && !self.run.has_version_to_finish() {
            return Ok(false);
        }
        // A conflict here is not a race: it lasts until the document is corrected.
        let changes = self
            .engine
            .stage_saved_edit(name)
            .map_err(|error| match error.kind() {
                ErrorKind::Conflict => Error::invalid(error.to_message()),
                _ => error,
            })?;
        if changes.is_empty() {
            // An edit that waits for approval is examined again in every turn.
            let saved = CampaignRecords::read(&*self.engine.host, name).stored(name)?;
            self.adopted = revision.filter(|_| !saved.spec.is_edit_of(&self.run.spec));
            return Ok(false);
        }
        self.engine.commit_control(name, changes).await?;
        Ok(true)
    }
}
