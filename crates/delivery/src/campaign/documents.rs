//! Campaign documents as records: listing them, and the changes that save or delete one.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tagma_core::{
    Message,
    catalog::{Creator, Expected, Record, RecordChange},
    message,
};

use super::{
    CampaignSpec, CampaignState,
    journal::unchanged,
    state::{CONVERSIONS_PREFIX, DOCUMENT_PREFIX, RUN_PREFIX, Run, TASKS_PREFIX, run_key},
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

/// The change that saves a document, or `None` if it is saved already.
///
/// # Errors
/// `Invalid` for a wrong document; `Conflict` if it changes more than the title and
/// `confirm_above` of a started campaign.
pub fn stage_document<'a>(
    records: impl IntoIterator<Item = (&'a String, &'a Record)>,
    json: &str,
    origin: &str,
    creator: Option<Creator>,
) -> Result<Option<RecordChange>> {
    let spec = CampaignSpec::parse(json)?;
    let records = by_name(records).remove(spec.name.as_str());
    let records = records.unwrap_or_default();
    records.stage_save(spec, origin, creator)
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
        Ok(StoredCampaign {
            json: to_json(&document.spec),
            spec: document.spec,
            origin: document.origin,
            revision: record.revision.0,
            state: run.as_ref().map_or(CampaignState::Draft, |run| run.state),
            creator: document.creator,
            author: run.map(|run| run.author).unwrap_or_default(),
        })
    }

    pub(super) fn stage_save(
        &self,
        spec: CampaignSpec,
        origin: &str,
        creator: Option<Creator>,
    ) -> Result<Option<RecordChange>> {
        if let Some(mut run) = self.decode_run()? {
            run.spec.title.clone_from(&spec.title);
            run.spec.confirm_above = spec.confirm_above;
            if run.spec != spec {
                return Err(Error::conflict(message!(
                    "campaign_started",
                    "campaign `{name}` has been started, so only its title can change, and \
                     `confirm_above`: save the new version under another name",
                    name = spec.name
                )));
            }
        }
        let key = document_key(&spec.name);
        let saved: Option<Document> = self.document.as_ref().map(from_record).transpose()?;
        let document = Document {
            spec,
            origin: origin.to_owned(),
            creator: saved.as_ref().map_or(creator, |old| old.creator.clone()),
        };
        let expected = unchanged(self.document.as_ref());
        let is_changed = saved.as_ref() != Some(&document);
        Ok(is_changed.then(|| put_record(key, expected, &document, Vec::new())))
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
            for prefix in [TASKS_PREFIX, CONVERSIONS_PREFIX] {
                changes.push(delete_record(format!("{prefix}{}", run.id), Expected::Any));
            }
        }
        Ok(changes)
    }
}
