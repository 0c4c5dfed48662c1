//! Finds the stored tags and segments whose results change at feature level 9, and the people whom
//! marketing can newly reach. It pauses the campaigns and deliveries concerned, and a user confirms
//! the change by resuming them.
//!
//! Tags and segments are checked by their definitions alone, so one may be listed although its
//! result is the same on the current data.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tagma_core::{
    ErrorKind, Message, OneId, ToMessage,
    catalog::{Catalog, DataObject, Expected, Lineage, RecordChange},
    limits::NAME_BYTES_MAX,
    meanings::{MeaningChange, changes_of_expr, changes_of_tag, differs_by_zero},
    message,
    schema::{Name, TagDefinition},
    segment::{Expr, parse},
};
use tagma_delivery::{
    campaign::{self, CampaignState, Step},
    consent::may_have_refusals,
    inputs::DeliveryInputs,
    list_runnable,
    spec::DeliverySpec,
};
use tagma_host::CatalogScope;
use tagma_identity::Entries;
use tagma_sql::analyse::summarize_tag;

use crate::{
    error::{Error, Result},
    service::{Context, delivery::LeaderEngine, segment::lists::ListService},
};

/// The key of the catalog record that holds the changes of the last upgrade.
const RECORD_KEY: &str = "upgrade/changes";

const LISTED_PEOPLE_MAX: usize = 100;

/// A tag or segment whose result changes, a channel that can reach more people, or a campaign or
/// delivery that the upgrade pauses.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct UpgradeChange {
    pub(crate) kind: ChangedKind,
    /// The name of the tag, segment, channel or campaign, or the ID of the delivery.
    pub(crate) name: String,
    pub(crate) cause: Message,
}

/// What an upgrade can change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub(crate) enum ChangedKind {
    Tag,
    Segment,
    /// Who may get marketing on a channel, or from staff.
    Consent,
    Campaign,
    Delivery,
}

impl ChangedKind {
    /// Its name in the API.
    pub(crate) fn name(self) -> &'static str {
        self.into()
    }
}

/// What would change if the feature level rose now. With `saves_lists`, the people whom marketing
/// can newly reach are saved as static lists.
pub(super) async fn review(context: &Context, saves_lists: bool) -> Result<Vec<UpgradeChange>> {
    let catalog = context.catalog();
    let lineage = context.lineage_of(&catalog).await;
    let changed = ChangedDefinitions::find(&catalog, &lineage);
    let mut changes = changed.list();
    let mut reachable = BTreeMap::new();
    for (channel, people) in newly_reachable(context, &catalog).await? {
        let name = Some(&*channel).filter(|name| !name.is_empty());
        let name = name.unwrap_or("staff tasks").to_owned();
        let list = list_name(&name)?;
        let first = people.iter().take(LISTED_PEOPLE_MAX);
        let cause = message!(
            "upgrade_reaches_more",
            "an agreement now counts in every column and channel of its medium, so marketing can \
             reach more people, whom the upgrade saves as the list `{list}` ({count}; up to 100 \
             OneIDs: {oneids})",
            list = &list,
            count = people.len(),
            oneids = Vec::from_iter(first.map(ToString::to_string)).join(", ")
        );
        if saves_lists {
            save_list(context, list, people).await?;
        }
        reachable.insert(channel, cause.clone());
        let kind = ChangedKind::Consent;
        changes.push(UpgradeChange { kind, name, cause });
    }
    let cause_of_inputs = |inputs: DeliveryInputs| {
        let mut exprs = inputs.0.iter().filter_map(|text| parse(text).ok());
        exprs.find_map(|expr| changed.cause_of_expr(&expr, changed.zone))
    };
    let cause_of_send = |spec: &DeliverySpec| {
        let cause = reachable.get(&spec.channel).cloned();
        cause.filter(|_| spec.purpose().is_marketing())
    };
    let mut add = |kind, name, cause: Option<Message>| {
        changes.extend(cause.map(|cause| UpgradeChange { kind, name, cause }));
    };
    for stored in campaign::list(catalog.records.iter())? {
        if matches!(stored.state, CampaignState::Running | CampaignState::Paused) {
            let mut spec = stored.live_spec;
            // Ignore the goal: it affects only the report, not who is reached.
            spec.goal = None;
            let mut messages = spec.steps.iter().flat_map(Step::messages);
            let mut tasks = spec.steps.iter().filter_map(|step| step.task.as_ref());
            let has_calls = tasks.any(|task| task.purpose().is_marketing());
            let cause = cause_of_inputs(DeliveryInputs::of_campaign(&spec))
                .or_else(|| messages.find_map(|one| cause_of_send(&spec.delivery(one))))
                .or_else(|| reachable.get("").filter(|_| has_calls).cloned());
            add(ChangedKind::Campaign, spec.name.clone(), cause);
        }
    }
    for mut delivery in list_runnable(catalog.records.iter())? {
        delivery.spec.goal = None;
        // The values that a sync sends do not change who its members are.
        delivery.spec.synced_tags.clear();
        let inputs = delivery
            .reads_audience_again
            .then(|| DeliveryInputs::of_delivery(&delivery.spec));
        let by_consent = cause_of_send(&delivery.spec).filter(|_| delivery.is_active);
        let cause = inputs.and_then(cause_of_inputs).or(by_consent);
        add(ChangedKind::Delivery, delivery.id, cause);
    }
    Ok(changes)
}

/// The people whom marketing can newly reach, by channel. The empty name is for staff tasks.
async fn newly_reachable(
    context: &Context,
    catalog: &Catalog,
) -> Result<BTreeMap<String, Vec<OneId>>> {
    if !may_have_refusals(catalog) {
        return Ok(BTreeMap::new());
    }
    Ok(LeaderEngine::get(context).await?.newly_reachable().await?)
}

fn list_name(channel: &str) -> Result<Name> {
    let mut name = format!("newly_reachable_{}", channel.replace(' ', "_"));
    while name.len() > NAME_BYTES_MAX {
        name.pop();
    }
    Name::new(&name).map_err(|error| Error::wrap(ErrorKind::Internal, &error))
}

/// Saves `people` as a static list, replacing one that an interrupted attempt has left.
async fn save_list(context: &Context, name: Name, people: Vec<OneId>) -> Result<()> {
    let catalog = context.catalog();
    let earlier = catalog.list_at(name.as_str(), catalog.applied);
    let replaces = earlier.map(|list| list.entries.key.clone());
    let entries = Entries::new(Vec::new(), people);
    let lists = ListService::new(context.unrestricted());
    let stored = lists.store(name, replaces, (&entries, None), None);
    stored.await.map(drop)
}

/// Pauses the campaigns and deliveries among `changes`. One that is already paused keeps its
/// reason.
pub(super) async fn pause(context: &Context, changes: &[UpgradeChange]) -> Result<()> {
    for change in changes {
        let problem = message!(
            "paused_by_upgrade",
            "the upgrade can change whom it reaches, because {cause}: check its audience, and \
             resume it",
            cause = change.cause
        );
        match change.kind {
            ChangedKind::Tag | ChangedKind::Segment | ChangedKind::Consent => {}
            ChangedKind::Campaign => {
                let engine = LeaderEngine::get(context).await?;
                if engine.campaign(&change.name)?.state == CampaignState::Running {
                    engine.pause_campaign_for(&change.name, &problem).await?;
                }
            }
            ChangedKind::Delivery => {
                let engine = LeaderEngine::get(context).await?;
                engine.pause_for(&change.name, &problem).await?;
            }
        }
    }
    Ok(())
}

/// The record change that saves `changes`, which [`stored`] reads back.
pub(super) fn record(changes: &[UpgradeChange]) -> RecordChange {
    let body = serde_json::to_string(changes).expect("the changes have no fallible field");
    RecordChange::put(RECORD_KEY, Expected::Any, body)
}

/// The changes of the last upgrade.
pub(super) fn stored(catalog: &Catalog) -> Result<Vec<UpgradeChange>> {
    let Some(record) = catalog.records.get(RECORD_KEY) else {
        return Ok(Vec::new());
    };
    serde_json::from_str(&record.body).map_err(|error| Error::wrap(ErrorKind::Corrupt, &error))
}

/// The tags and segments whose results change, directly or through what they read.
struct ChangedDefinitions<'a> {
    catalog: &'a Catalog,
    lineage: &'a Lineage,
    scope: CatalogScope<'a>,
    /// The time zone of the cluster.
    zone: &'a str,
    causes: BTreeMap<DataObject, Message>,
    /// The tags whose only change is that a count is 0 instead of no value. They do not mark their
    /// readers as changed, because an expression that depends on the difference is detected
    /// directly.
    zero_counts: BTreeSet<DataObject>,
}

impl<'a> ChangedDefinitions<'a> {
    fn find(catalog: &'a Catalog, lineage: &'a Lineage) -> Self {
        let index = catalog.applied;
        let zone = catalog.zone_at(index);
        let mut found = Self {
            catalog,
            lineage,
            scope: CatalogScope::new(catalog, index, zone),
            zone,
            causes: BTreeMap::new(),
            zero_counts: BTreeSet::new(),
        };
        let tags = catalog.tag_names_at(index).into_iter();
        let tags = Vec::from_iter(tags.filter_map(|name| catalog.tag_at(name.as_str(), index)));
        let segments = catalog.segment_names_at(index).into_iter();
        let segments = segments.filter_map(|name| catalog.segment_at(name.as_str(), index));
        let segments = Vec::from_iter(segments);
        for tag in &tags {
            found.add_own_changes(tag);
        }
        loop {
            let before = (found.causes.len(), found.zero_counts.len());
            for tag in &tags {
                found.add_changed_input(tag);
            }
            for segment in &segments {
                let zone = segment.timezone.as_deref().unwrap_or(zone);
                if let Some(cause) = found.cause_of_expr(&segment.expr, zone) {
                    let object = DataObject::Segment(segment.name.clone());
                    found.causes.insert(object, cause);
                }
            }
            if before == (found.causes.len(), found.zero_counts.len()) {
                return found;
            }
        }
    }

    fn add_own_changes(&mut self, tag: &TagDefinition) {
        let object = DataObject::Tag(tag.name.clone());
        let mut changes = changes_of_tag(tag, &summarize_tag(tag), &self.scope, self.zone);
        if changes == BTreeSet::from([MeaningChange::ZeroCount]) {
            self.zero_counts.insert(object.clone());
        }
        for rule in &tag.rules {
            changes.extend(self.own_changes(&rule.expr, self.zone));
        }
        if let Some(cause) = describe(&changes) {
            self.causes.insert(object, cause);
        }
    }

    fn add_changed_input(&mut self, tag: &TagDefinition) {
        let object = DataObject::Tag(tag.name.clone());
        let mut inputs = self.lineage.tag_inputs(&tag.name);
        inputs.remove(&object);
        // Rules are expressions, which `add_own_changes` has checked for the change to 0. SQL
        // cannot be checked, so there such an input counts as a change.
        if !tag.rules.is_empty() {
            inputs.retain(|input| !self.zero_counts.contains(input));
        }
        if let Some(cause) = self.changed_input(&inputs) {
            self.zero_counts.remove(&object);
            self.causes.entry(object).or_insert(cause);
        }
    }

    fn cause_of_expr(&self, expr: &Expr, zone: &str) -> Option<Message> {
        let inputs = &self.lineage.inputs_of(expr) - &self.zero_counts;
        describe(&self.own_changes(expr, zone)).or_else(|| self.changed_input(&inputs))
    }

    fn own_changes(&self, expr: &Expr, zone: &str) -> BTreeSet<MeaningChange> {
        let mut changes = changes_of_expr(expr, &self.scope, zone);
        if differs_by_zero(expr, self.catalog, &self.scope, zone) {
            changes.insert(MeaningChange::ZeroCount);
        }
        changes
    }

    fn changed_input(&self, inputs: &BTreeSet<DataObject>) -> Option<Message> {
        let mut changed = inputs.iter().filter(|one| self.causes.contains_key(one));
        let (kind, name) = changed.find_map(kind_and_name)?;
        Some(message!(
            "upgrade_changes_input",
            "it reads {kind} `{name}`, whose result changes",
            kind = kind.name(),
            name
        ))
    }

    fn list(&self) -> Vec<UpgradeChange> {
        let changes = self.causes.iter().filter_map(|(object, cause)| {
            let (kind, name) = kind_and_name(object)?;
            let cause = cause.clone();
            Some(UpgradeChange { kind, name, cause })
        });
        changes.collect()
    }
}

fn kind_and_name(object: &DataObject) -> Option<(ChangedKind, String)> {
    match object {
        DataObject::Tag(name) => Some((ChangedKind::Tag, name.to_string())),
        DataObject::Segment(name) => Some((ChangedKind::Segment, name.to_string())),
        _ => None,
    }
}

fn describe(changes: &BTreeSet<MeaningChange>) -> Option<Message> {
    let causes = Vec::from_iter(changes.iter().map(ToMessage::to_message));
    (!causes.is_empty()).then(|| Message::join(&causes, "; "))
}
