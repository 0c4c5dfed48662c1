//! Finds the campaigns and deliveries whose inputs must be added to their stored labels.

use std::collections::BTreeMap;

use serde::Deserialize;
use tagma_core::{
    access::Label,
    catalog::Catalog,
    schema::{Name, Sensitivity},
    segment::{Expr, lists, references},
};

use super::records::{DELIVERY_PREFIX, Source, SourceLabel};
use crate::{
    Result,
    campaign::{CampaignSpec, CampaignState, state::Run},
    codec::from_record,
    delivery::{Header, active, progress_key},
    spec::DeliverySpec,
};

const RUN_PREFIX: &str = "campaign-state/";

/// The start of the keys of slots' records.
pub const SLOT_PREFIX: &str = "slot/";

/// The `campaign` of a slot's outcome rows. No campaign can have this name.
pub fn slot_source(slot: &str) -> String {
    format!("slot:{slot}")
}

/// The part of a slot's record that decides its label. `tagma-slots` defines the whole body.
#[derive(Deserialize)]
struct SlotBody {
    document: SlotKeys,
}

#[derive(Deserialize)]
struct SlotKeys {
    sensitivity: Sensitivity,
}

/// The document of a campaign or delivery.
#[derive(Debug, Clone, Copy)]
pub enum SourceSpec<'a> {
    /// Of a started campaign.
    Campaign(&'a CampaignSpec),
    /// Of a delivery that is not a step of a campaign.
    Delivery(&'a DeliverySpec),
}

/// What a campaign or delivery reads.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SourceInputs {
    /// Expressions that together read all of it.
    pub exprs: Vec<Expr>,
    /// The highest label that its author may read; `None` if the author is gone.
    pub limit: Option<Label>,
}

impl SourceInputs {
    /// Whether it names something that has been deleted, so that its label may be lost.
    pub(super) fn has_unknown(&self, catalog: &Catalog) -> bool {
        let now = catalog.applied;
        let lacks_tag = |name: &Name| catalog.tag_called(name.as_str(), now).is_none();
        let lacks_table = |name: &Name| catalog.table_or_view_at(name.as_str(), now).is_none();
        let lacks_segment = |name: &Name| catalog.segment_at(name.as_str(), now).is_none();
        let lacks_list = |name: &Name| catalog.list_at(name.as_str(), now).is_none();
        self.exprs.iter().any(|expr| {
            expr.tags().into_iter().any(lacks_tag)
                || expr.tables().into_iter().any(lacks_table)
                || references(expr).into_iter().any(lacks_segment)
                || lists(expr).into_iter().any(lacks_list)
        })
    }
}

/// Returns the inputs of a document that has this author.
pub(super) type Describe<'a> = &'a dyn Fn(SourceSpec<'_>, &str) -> SourceInputs;

/// A source as its own records describe it.
pub(super) struct Activity {
    pub(super) started_at: i64,
    pub(super) is_active: bool,
    pub(super) inputs: SourceInputs,
    /// Its lowest label, whatever it reads.
    pub(super) declared: Label,
}

/// The sources that have no stored label, or that were active when it was stored.
pub(super) fn changing(
    catalog: &Catalog,
    stored: &BTreeMap<Source, SourceLabel>,
    describe: Describe<'_>,
) -> Vec<(Source, Result<Activity>)> {
    let mut found = Vec::new();
    for (name, record) in catalog.records_under(RUN_PREFIX) {
        let (source, run) = (
            Source::Campaign(name.to_owned()),
            from_record::<Run>(record),
        );
        let known = stored.get(&source).zip(run.as_ref().ok());
        if known.is_some_and(|(one, run)| !one.is_active && one.last_started_at == run.started_at) {
            continue;
        }
        let activity = run.map(|run| Activity {
            started_at: run.started_at,
            is_active: run.state != CampaignState::Ended,
            inputs: describe(SourceSpec::Campaign(&run.live_spec()), &run.author),
            declared: Label::LOWEST,
        });
        found.push((source, activity));
    }
    for (id, record) in catalog.records_under(DELIVERY_PREFIX) {
        let source = Source::Delivery(id.to_owned());
        if run_of_step(id).is_some() || stored.get(&source).is_some_and(|one| !one.is_active) {
            continue;
        }
        let keys = [format!("{DELIVERY_PREFIX}{id}"), progress_key(id)];
        let records = keys
            .iter()
            .filter_map(|key| catalog.records.get_key_value(key));
        let activity = active(records).and_then(|active| {
            let header: Header = from_record(record)?;
            Ok(Activity {
                started_at: header.created_at,
                is_active: !active.is_empty(),
                inputs: describe(SourceSpec::Delivery(&header.spec), &header.author),
                declared: Label::LOWEST,
            })
        });
        found.push((source, activity));
    }
    for (name, record) in catalog.records_under(SLOT_PREFIX) {
        let activity = from_record::<SlotBody>(record).map(|slot| Activity {
            started_at: 0,
            is_active: true,
            inputs: SourceInputs {
                exprs: Vec::new(),
                limit: Some(Label::LOWEST),
            },
            declared: Label::of(slot.document.sensitivity),
        });
        found.push((Source::Campaign(slot_source(name)), activity));
    }
    found
}

/// The campaign of a step and the second in which it was started, which the step's ID
/// `CAMPAIGN_SECOND_STEP` or `CAMPAIGN_SECOND_STEP_fallback` contains. Other IDs have no `_`.
pub(super) fn run_of_step(id: &str) -> Option<(&str, i64)> {
    let (run, _step) = id.trim_end_matches("_fallback").rsplit_once('_')?;
    let (campaign, second) = run.rsplit_once('_')?;
    Some((campaign, second.parse().ok()?))
}
