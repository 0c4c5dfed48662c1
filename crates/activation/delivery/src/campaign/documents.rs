//! Campaign documents as records: listing them, and the changes that save or delete one.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tagma_core::{
    Message,
    catalog::{Creator, Expected, Record, RecordChange, SAFE_DEFAULTS_LEVEL},
    message,
};

use super::{
    CampaignEdit, CampaignSpec, CampaignState, EditEffect, Step,
    journal::unchanged,
    state::{
        CONVERSIONS_PREFIX, DOCUMENT_PREFIX, REPORT_GOAL_PREFIX, RUN_PREFIX, Run, TASKS_PREFIX,
        run_key,
    },
};
use crate::{
    Error, Host, Result,
    codec::{delete_record, from_record, put_record, to_json},
};

/// A saved campaign document.
#[derive(Debug, Clone, PartialEq)]
pub struct StoredCampaign {
    /// The document.
    pub spec: CampaignSpec,
    /// The document, with the steps of the earlier versions that still have people: all that the
    /// campaign reads and sends. Its steps are not a graph.
    pub live_spec: CampaignSpec,
    /// The document as a JSON object.
    pub json: String,
    /// `repository` or `console`.
    pub origin: String,
    /// Log index at which the document was last changed, or the campaign was started.
    pub revision: u64,
    /// Whether the campaign advances.
    pub state: CampaignState,
    /// Who first saved it; `None`: it was not recorded.
    pub creator: Option<Creator>,
    /// The author with whose grant it runs; empty for a draft.
    pub author: String,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Document {
    pub(super) spec: CampaignSpec,
    origin: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    creator: Option<Creator>,
    /// The user who last edited it after its start, or empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) editor: String,
}

/// Who saves a document, and from where.
#[derive(Debug, Clone)]
pub struct Saver<'a> {
    /// `repository` or `console`.
    pub origin: &'a str,
    /// Recorded if the campaign is new.
    pub creator: Option<Creator>,
    /// The user's name, or empty if authentication is off.
    pub editor: &'a str,
    /// The feature level of the cluster.
    pub level: u32,
}

/// The two records of one campaign.
#[derive(Debug, Default)]
pub(super) struct CampaignRecords {
    pub(super) document: Option<Record>,
    pub(super) run: Option<Record>,
}

pub(super) fn document_key(name: &str) -> String {
    format!("{DOCUMENT_PREFIX}{name}")
}

/// The campaigns among `records`, sorted by name.
pub fn list<'a>(
    records: impl IntoIterator<Item = (&'a String, &'a Record)>,
) -> Result<Vec<StoredCampaign>> {
    let campaigns = by_name(records);
    campaigns
        .iter()
        .map(|(name, records)| records.stored(name))
        .collect()
}

/// The change that saves a document, unless it is saved already, and what it does. A started
/// campaign adopts it on [`crate::Engine::adopt_edits`], or in its next turn.
///
/// # Errors
/// `Invalid` for a wrong document; `Conflict` if it changes what is fixed since the campaign was
/// started; `Incompatible` if it needs a higher feature level.
pub fn stage_document<'a>(
    records: impl IntoIterator<Item = (&'a String, &'a Record)>,
    json: &str,
    saver: &Saver<'_>,
) -> Result<(Option<RecordChange>, CampaignEdit)> {
    let spec = CampaignSpec::parse(json)?;
    let records = by_name(records).remove(spec.name.as_str());
    let records = records.unwrap_or_default();
    let (document, edit) = records.plan_save(spec, saver)?;
    Ok((document.map(|one| records.stage_put(&one)), edit))
}

/// The changes that delete a campaign and its tasks. Its deliveries and outcome rows stay.
///
/// # Errors
/// `NotFound`; `Conflict` if the campaign is running or paused.
pub fn stage_delete<'a>(
    records: impl IntoIterator<Item = (&'a String, &'a Record)>,
    name: &str,
) -> Result<Vec<RecordChange>> {
    by_name(records)
        .remove(name)
        .unwrap_or_default()
        .stage_delete(name)
}

fn by_name<'a>(
    records: impl IntoIterator<Item = (&'a String, &'a Record)>,
) -> BTreeMap<&'a str, CampaignRecords> {
    let mut campaigns: BTreeMap<&str, CampaignRecords> = BTreeMap::new();
    for (key, record) in records {
        if let Some(name) = key.strip_prefix(DOCUMENT_PREFIX) {
            campaigns.entry(name).or_default().document = Some(record.clone());
        } else if let Some(name) = key.strip_prefix(RUN_PREFIX) {
            campaigns.entry(name).or_default().run = Some(record.clone());
        }
    }
    campaigns
}

impl CampaignRecords {
    pub(super) fn read(host: &dyn Host, name: &str) -> Self {
        Self {
            document: host.record(&document_key(name)),
            run: host.record(&run_key(name)),
        }
    }

    pub(super) fn decode_run(&self) -> Result<Option<Run>> {
        self.run.as_ref().map(from_record).transpose()
    }

    pub(super) fn stored(&self, name: &str) -> Result<StoredCampaign> {
        let missing = || Error::not_found(Message::unknown("campaign", &name));
        let record = self.document.as_ref().ok_or_else(missing)?;
        let (document, run): (Document, _) = (from_record(record)?, self.decode_run()?);
        let mut live_spec = document.spec.clone();
        if let Some(run) = run.as_ref().filter(|run| !run.has_ended()) {
            live_spec.steps.extend(run.earlier_steps().cloned());
            if document.spec.is_edit_of(&run.spec) {
                live_spec.steps.extend_from_slice(&run.spec.steps);
            }
        }
        Ok(StoredCampaign {
            live_spec,
            json: to_json(&document.spec),
            spec: document.spec,
            origin: document.origin,
            revision: record.revision.0,
            state: run.as_ref().map_or(CampaignState::Draft, |run| run.state),
            creator: document.creator,
            author: run.map(|run| run.author).unwrap_or_default(),
        })
    }

    /// The document to store, unless it is stored already, and what storing it does.
    pub(super) fn plan_save(
        &self,
        spec: CampaignSpec,
        saver: &Saver<'_>,
    ) -> Result<(Option<Document>, CampaignEdit)> {
        let saved: Option<Document> = self.document.as_ref().map(from_record).transpose()?;
        let run = self.decode_run()?;
        let is_edit = run.is_some() && saved.as_ref().is_some_and(|old| spec.is_edit_of(&old.spec));
        if spec
            .steps
            .iter()
            .flat_map(Step::messages)
            .any(|one| one.topic.is_some())
        {
            Error::require_level("topic", SAFE_DEFAULTS_LEVEL, saver.level)?;
        }
        let mut edit = match &run {
            None => CampaignEdit {
                effect: EditEffect::Draft,
                ..CampaignEdit::default()
            },
            Some(run) if run.has_ended() && is_edit => {
                return Err(Error::conflict(message!(
                    "campaign_started",
                    "campaign `{name}` has ended, so only its title can change: save a copy under \
                     another name",
                    name = spec.name
                )));
            }
            Some(run) if is_edit => run.edited(&spec, run.started_at)?.1,
            Some(run) => CampaignEdit {
                effect: EditEffect::Content,
                version: run.version(),
                people_in_earlier_versions: run.people_in_earlier_versions(),
                movable_people: run.movable_people()?,
                ..CampaignEdit::default()
            },
        };
        let (creator, editor) = match &saved {
            Some(old) if is_edit => (&old.creator, saver.editor),
            Some(old) => (&old.creator, old.editor.as_str()),
            None => (&saver.creator, ""),
        };
        let document = Document {
            spec,
            origin: saver.origin.to_owned(),
            creator: creator.clone(),
            editor: editor.to_owned(),
        };
        let is_changed = saved.as_ref() != Some(&document);
        if !is_changed {
            edit.effect = EditEffect::None;
        }
        Ok((is_changed.then_some(document), edit))
    }

    /// The change that stores a document, if the stored one is still as it was read.
    pub(super) fn stage_put(&self, document: &Document) -> RecordChange {
        let (key, expected) = (document_key(&document.spec.name), self.document.as_ref());
        put_record(key, unchanged(expected), document, Vec::new())
    }

    pub(super) fn stage_delete(&self, name: &str) -> Result<Vec<RecordChange>> {
        let state = self.stored(name)?.state;
        if matches!(state, CampaignState::Running | CampaignState::Paused) {
            let state = state.name();
            return Err(Error::conflict(message!(
                "campaign_not_ended",
                "campaign `{name}` is {state}: end it before deleting it",
                name,
                state
            )));
        }
        let expected = unchanged(self.document.as_ref());
        let mut changes = vec![delete_record(document_key(name), expected)];
        if let Some(run) = self.decode_run()? {
            changes.push(delete_record(run_key(name), unchanged(self.run.as_ref())));
            for prefix in [TASKS_PREFIX, CONVERSIONS_PREFIX, REPORT_GOAL_PREFIX] {
                changes.push(delete_record(format!("{prefix}{}", run.id), Expected::Any));
            }
        }
        Ok(changes)
    }
}
