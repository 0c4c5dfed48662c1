//! The decisions of several slots for one person, from one request to the person's shard.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use futures::{FutureExt, TryFutureExt};
use parking_lot::Mutex;
use tagma_audit::Lookup;
use tagma_core::{
    LogIndex, OneId,
    catalog::{Catalog, Purpose},
    schema::Name,
    segment::Expr,
};
use tagma_delivery::{ControlGroup, reason, visibility::slot_source};
use tagma_slots::{Decision, PersonFacts, SavedSlot, Slot, SlotDocument};

use super::{
    memberships::{charge, check, resolve_names},
    person_sets::{PersonResults, PersonSetQuery},
    plan_cache::{PersonPlan, PlanCache, PlanSubject},
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::{
        Context,
        identity::lookup::PersonName,
        read::{
            point::{ReadPoint, ReadRequest},
            refusals::{recorded, with_merged},
        },
    },
};

/// Maximum number of slots in one request.
pub(crate) const SLOTS_MAX: usize = 20;

/// How long after a write decisions wait for it. A stalled shard must not delay every page.
const WRITE_WAIT_MICROS: i64 = 1_000_000;
const COMMIT_WAIT: Duration = Duration::from_millis(100);

/// A slot, compiled for one state of the definitions.
pub(crate) struct PreparedSlot {
    pub(crate) slot: Slot,
    /// The revision of the saved slot; `None` for a draft.
    pub(in crate::service) revision: Option<LogIndex>,
    /// Whether it reads something above its own sensitivity. It then returns only its default.
    pub(in crate::service) is_blocked: bool,
    /// The tables whose new rows can change a decision immediately.
    live_tables: BTreeSet<Name>,
}

/// The saved slots that were compiled since the definitions last changed.
#[derive(Default)]
struct SlotCache(Mutex<(LogIndex, Vec<Arc<PreparedSlot>>)>);

impl SlotCache {
    fn get(&self, defined: LogIndex, name: &str) -> Option<Arc<PreparedSlot>> {
        let (version, slots) = &*self.0.lock();
        let found = slots.iter().find(|one| one.name().as_str() == name);
        found.filter(|_| *version == defined).cloned()
    }

    fn insert(&self, defined: LogIndex, slot: &Arc<PreparedSlot>) {
        let (version, slots) = &mut *self.0.lock();
        if *version < defined {
            *version = defined;
            slots.clear();
        }
        if *version == defined && slots.iter().all(|one| one.name() != slot.name()) {
            slots.push(Arc::clone(slot));
        }
    }
}

impl PreparedSlot {
    /// Compiles a slot document. `catalog` must not be filtered for a caller.
    ///
    /// # Errors
    /// Those of [`Slot::new`].
    #[tagma_macros::boxed]
    pub(in crate::service) async fn compile(
        context: &Context,
        catalog: &Catalog,
        document: SlotDocument,
        revision: Option<LogIndex>,
    ) -> Result<Arc<Self>> {
        let is_blocked = context.exceeds_sensitivity(&document, catalog, None).await;
        let lineage = context.lineage_of(catalog).await;
        let inputs = Vec::from_iter(document.revealed().objects(&lineage));
        Ok(Arc::new(Self {
            live_tables: lineage.live_tables(catalog, inputs),
            slot: Slot::new(document, catalog)?,
            revision,
            is_blocked,
        }))
    }

    /// The saved slots with these names.
    ///
    /// # Errors
    /// Invalid for no names or too many; NotFound, also for a slot above the caller's clearance.
    pub(crate) async fn saved(context: &Context, names: &[String]) -> Result<Vec<Arc<Self>>> {
        check(names.len(), 1, SLOTS_MAX, "slots")?;
        context.in_touch()?;
        let catalog = context.catalog();
        let cache = context.state::<SlotCache>();
        let defined = catalog.last_definition_or_match();
        let mut slots = Vec::with_capacity(names.len());
        for name in names {
            let mut found = cache.get(defined, &name.to_lowercase());
            if found.is_none()
                && let Some(saved) = SavedSlot::find(&catalog, name)?
            {
                let slot =
                    Self::compile(context, &catalog, saved.document, Some(saved.revision)).await?;
                cache.insert(defined, &slot);
                found = Some(slot);
            }
            let found = found.filter(|one| context.is_cleared_for(&one.slot.document));
            slots.push(found.ok_or_else(|| Error::unknown("slot", name, None))?);
        }
        Ok(slots)
    }

    fn name(&self) -> &Name {
        &self.slot.document.name
    }
}

/// The decisions for one person.
pub(crate) struct Decisions {
    /// The person; `None` if no person in the caller's row scope has the identifier or OneID.
    pub(crate) oneid: Option<OneId>,
    /// One decision per slot, in request order.
    pub(crate) decisions: Vec<Decision>,
    pub(crate) index: LogIndex,
}

/// Decides each slot for a person, who is unknown if `person` is empty.
///
/// # Errors
/// Invalid for a malformed `person`; NotFound for an unknown identifier type; PermissionDenied
/// beyond the daily budget; those of reading from the workers.
pub(crate) async fn decide(
    context: &Context,
    person: &str,
    slots: &[Arc<PreparedSlot>],
) -> Result<Decisions> {
    let name = (!person.is_empty()).then(|| PersonName::parse(person));
    let names = Vec::from_iter(name.transpose()?);
    if !names.is_empty() && slots.iter().any(|one| !one.live_tables.is_empty()) {
        await_writes(context, slots).await;
    }
    // Wait for the slots' revisions, so that the tags and the outcomes table that were applied with
    // them are readable.
    let served = *context.served.watch().borrow();
    let newest = slots.iter().filter_map(|one| one.revision).max();
    let read = ReadRequest::at_least(newest.filter(|revision| *revision > served));
    let (point, plans) = PlanCache::resolve(context, &read).await?;
    let _permit = context.gates.counts.enter().await?;
    let key = |one: &Arc<PreparedSlot>| Some((one.name().clone(), one.revision?));
    let keys: Option<Vec<_>> = slots.iter().map(key).collect();
    let prepare = prepare(context, &point, slots).boxed();
    let plan = match keys.map(PlanSubject::Slots) {
        Some(subject) => plans.plan(context, &point, subject, prepare).await?,
        None => Arc::new(prepare.await?),
    };
    let resolved = resolve_names(context, &names, &point).await?;
    let oneids: Vec<OneId> = resolved.iter().flatten().flatten().copied().collect();
    let mut found = plan.sets.ask(context, &point, &oneids).await?;
    charge(context, &names, &resolved, &found).await?;
    let sources = slots.iter().map(|one| slot_source(one.name().as_str()));
    context.caller.record_lookup(Lookup {
        people: &Vec::from_iter(found.keys().copied()),
        tags: &[],
        segments: &Vec::from_iter(sources),
    });
    let defaults = |reason| Vec::from_iter(slots.iter().map(|one| one.slot.default_for(reason)));
    let Some((oneid, results)) = found.pop_first() else {
        return Ok(Decisions {
            oneid: None,
            decisions: defaults("unknown_person"),
            index: point.index,
        });
    };
    let decisions = match refusal(context, oneid).await? {
        Some(reason) => defaults(reason),
        None => decide_each(&point, &plan.sets, slots, oneid, &results)?,
    };
    Ok(Decisions {
        oneid: Some(oneid),
        decisions,
        index: point.index,
    })
}

/// Waits until the committed rows that `slots` read are served. Other writes cause no wait.
async fn await_writes(context: &Context, slots: &[Arc<PreparedSlot>]) {
    if !context.raft.leadership().borrow().is_leader {
        // The leader acknowledges a write before its followers learn of the commit.
        let received = context.raft.last_log_index();
        let _uncommitted = context.applied_at(received, COMMIT_WAIT).await;
    }
    let served = *context.served.watch().borrow();
    let catalog = context.catalog();
    let Some((_, oldest)) = catalog.stamps.get_next(&served.next()) else {
        return;
    };
    let is_newer = |table: &Name| catalog.last_writes.get(table) >= Some(oldest);
    if slots.iter().any(|one| one.live_tables.iter().any(is_newer)) {
        let left = WRITE_WAIT_MICROS - (now_micros() - oldest).clamp(0, WRITE_WAIT_MICROS);
        let timeout = Duration::from_micros(left.unsigned_abs());
        let _lagging = context.served_at(catalog.applied, timeout).await;
    }
}

/// Why a person's data must not be used, if so. It follows the rules of `refusals::refusing`, but
/// shares the plan of the purpose's segment between requests, and does not query every shard.
async fn refusal(context: &Context, person: OneId) -> Result<Option<&'static str>> {
    let purpose = Purpose::Personalization;
    let catalog = context.catalog();
    if !catalog.has_refusals(purpose) {
        return Ok(None);
    }
    let context = &context.unrestricted();
    let stored = catalog.refusals(purpose);
    // Wait for the settings' revision, since the segment may be newer than the served index.
    let read = ReadRequest::at_least(stored.revision.filter(|_| stored.segment.is_some()));
    let (point, plans) = PlanCache::resolve(context, &read).await?;
    context.directory.reached_soon(point.index).await?;
    let oneids = with_merged(context.directory.snapshot().forest(), &[person]);
    let refusals = recorded(context, purpose, &catalog, point.index, Some(&oneids)).await?;
    if !refusals.is_empty() {
        return Ok(Some(reason::PERSONALIZATION_REFUSED));
    }
    let Some(segment) = stored.segment else {
        return Ok(None);
    };
    let sets = [Expr::Segment(segment.clone())];
    let prepare = PersonSetQuery::new(context, &point, &sets, &[]).map_ok(PersonPlan::from);
    let subject = PlanSubject::Refusals(segment);
    let plan = plans
        .plan(context, &point, subject, prepare.boxed())
        .await?;
    let found = plan.sets.ask(context, &point, oneids.as_slice()).await?;
    let mut memberships = found.values().flat_map(|results| &results.holds);
    Ok(memberships.find_map(|membership| match membership {
        Ok(false) => None,
        Ok(true) => Some(reason::PERSONALIZATION_REFUSED),
        Err(_) => Some(Decision::AUDIENCE_ERROR),
    }))
}

fn decide_each(
    point: &ReadPoint,
    sets: &PersonSetQuery,
    slots: &[Arc<PreparedSlot>],
    oneid: OneId,
    results: &PersonResults,
) -> Result<Vec<Decision>> {
    let control = ControlGroup::of(&point.catalog)?;
    let value = |tag: &Name| sets.value(results, tag);
    let mut rest = results.holds.as_slice();
    let mut decisions = Vec::with_capacity(slots.len());
    for prepared in slots {
        let slot = &prepared.slot;
        let (holds, later) = rest.split_at(slot.conditions().len());
        rest = later;
        let facts = PersonFacts {
            oneid,
            holds,
            value: &value,
        };
        decisions.push(if prepared.is_blocked {
            slot.default_for(Decision::AUDIENCE_ERROR)
        } else {
            slot.decide(&facts, control.as_ref(), point.as_of.0)
        });
    }
    Ok(decisions)
}

async fn prepare(
    context: &Context,
    point: &ReadPoint,
    slots: &[Arc<PreparedSlot>],
) -> Result<PersonPlan> {
    let mut conditions = Vec::new();
    let mut names = BTreeSet::new();
    for prepared in slots {
        conditions.extend_from_slice(prepared.slot.conditions());
        names.extend(prepared.slot.tags().map(Name::to_string));
    }
    let mut named = point.bind_saved(&[&Expr::All])?;
    let mut tags = Vec::new();
    for name in names {
        // A tag that is missing at this index has no values, and fails only its own offers.
        let positions = point.add_tags(&mut named, &[name]).unwrap_or_default();
        tags.extend(
            positions
                .iter()
                .map(|&one| named.tags[one as usize].clone()),
        );
    }
    let sets = PersonSetQuery::new(context, point, &conditions, &tags).await?;
    let used_tags = sets.tags().iter().map(|tag| tag.name.clone());
    Ok(PersonPlan {
        used_tags: Some(Arc::new(used_tags.collect())),
        query: None,
        sets,
    })
}
