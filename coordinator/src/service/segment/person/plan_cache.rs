//! Shares bound and encoded plans between the requests about people that arrive close together.
//!
//! A plan has `now()` as a literal, so requests can share one only if they agree on the time. They
//! use the start of a short period, and every new log entry starts another. Their `now()` is
//! therefore never earlier than an entry that they can see. No person's values are kept here.

use std::{collections::BTreeSet, sync::Arc};

use futures::future::BoxFuture;
use parking_lot::Mutex;
use tagma_core::{AsOf, LogIndex, access::Label, schema::Name, segment::ExpressionInput};
use tokio::sync::OnceCell;

use super::person_sets::PersonSetQuery;
use crate::{
    clock::now_micros,
    error::Result,
    service::{
        Context,
        read::point::{ReadPoint, ReadRequest},
    },
};

/// The maximum length of a period in which requests share plans and `now()`, in microseconds.
const PERIOD_MICROS: i64 = 50_000;

/// Maximum number of plans in a period. Further ones are not shared.
const PLANS_MAX: usize = 64;

/// What a plan evaluates.
#[derive(PartialEq)]
pub(super) enum PlanSubject {
    /// One expression of the caller.
    Expression(ExpressionInput),
    /// The tags and the saved segments with these names.
    Names(Arc<[String]>, Arc<[String]>),
    /// The conditions of all profile templates.
    Templates,
    /// The tags and segments of a profile template; `None`: all tags and segments.
    Profile(Option<Name>),
    /// The conditions and tags of the slots with these names and revisions.
    Slots(Vec<(Name, LogIndex)>),
    /// The saved segment of the people who refuse a purpose.
    Refusals(Name),
}

/// A plan, with what each request that uses it must record for the logs and for tag usage.
pub(super) struct PersonPlan {
    pub(super) sets: PersonSetQuery,
    /// The caller's expression as text, for the audit record and the slow-query log.
    pub(super) query: Option<String>,
    /// The tags whose usage is counted.
    pub(super) used_tags: Option<Arc<BTreeSet<Name>>>,
}

/// Everything that a plan depends on.
#[derive(PartialEq)]
struct PlanKey {
    /// The catalog's applied index, which determines the definitions.
    applied: LogIndex,
    index: LogIndex,
    as_of: AsOf,
    clearance: Label,
    row_scope: Option<String>,
    zone: String,
    subject: PlanSubject,
}

type PlanCell = Arc<OnceCell<Arc<PersonPlan>>>;

/// The plans of one period.
pub(super) struct PlanCache {
    applied: LogIndex,
    start: AsOf,
    plans: Mutex<Vec<(PlanKey, PlanCell)>>,
}

#[derive(Default)]
struct CurrentPeriod(Mutex<Option<Arc<PlanCache>>>);

impl CurrentPeriod {
    fn at(&self, applied: LogIndex, now: AsOf) -> Arc<PlanCache> {
        let mut current = self.0.lock();
        // Use the absolute distance, so that a period also ends if the clock is set back.
        let is_valid = |period: &&Arc<PlanCache>| {
            applied <= period.applied && (now.0 - period.start.0).abs() < PERIOD_MICROS
        };
        if let Some(period) = current.as_ref().filter(is_valid) {
            return Arc::clone(period);
        }
        Arc::clone(current.insert(Arc::new(PlanCache {
            applied,
            start: now,
            plans: Mutex::default(),
        })))
    }
}

impl PlanCache {
    /// The snapshot of a request, and the plans that it may share.
    ///
    /// # Errors
    /// As [`ReadPoint::resolve`].
    pub(super) async fn resolve(
        context: &Context,
        read: &ReadRequest,
    ) -> Result<(ReadPoint, Arc<Self>)> {
        let mut point = ReadPoint::resolve(context, read).await?;
        let periods = context.state::<CurrentPeriod>();
        let plans = periods.at(point.catalog.applied, AsOf(now_micros()));
        if read.index.is_none() && read.as_of.is_none() {
            point.as_of = plans.start;
        }
        Ok((point, plans))
    }

    /// The plan of `subject`. `prepare` runs only if no other request has prepared it.
    ///
    /// # Errors
    /// Those of `prepare`, which are not shared.
    pub(super) async fn plan(
        &self,
        context: &Context,
        point: &ReadPoint,
        subject: PlanSubject,
        prepare: BoxFuture<'_, Result<PersonPlan>>,
    ) -> Result<Arc<PersonPlan>> {
        let caller = &context.caller;
        let cell = self.cell(PlanKey {
            applied: point.catalog.applied,
            index: point.index,
            as_of: point.as_of,
            clearance: caller.label_limit(),
            row_scope: caller.row_scope().map(str::to_owned),
            zone: point.zone.clone(),
            subject,
        });
        let prepared = cell.get_or_try_init(|| async { prepare.await.map(Arc::new) });
        let plan = Arc::clone(prepared.await?);
        if let Some(query) = &plan.query {
            caller.note_query(|| query.clone());
        }
        if let Some(tags) = &plan.used_tags {
            caller.note_shared_tags(tags);
        }
        Ok(plan)
    }

    fn cell(&self, key: PlanKey) -> PlanCell {
        let mut plans = self.plans.lock();
        if let Some((_, cell)) = plans.iter().find(|(known, _)| *known == key) {
            return Arc::clone(cell);
        }
        let cell = PlanCell::default();
        if plans.len() < PLANS_MAX {
            plans.push((key, Arc::clone(&cell)));
        }
        cell
    }
}

impl From<PersonSetQuery> for PersonPlan {
    fn from(sets: PersonSetQuery) -> Self {
        Self {
            sets,
            query: None,
            used_tags: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_period_ends_with_its_time_or_a_new_entry() {
        let periods = CurrentPeriod::default();
        let start = |applied, now| periods.at(LogIndex(applied), AsOf(now)).start.0;
        assert_eq!(start(5, 100_000), 100_000);
        assert_eq!(start(5, 149_999), 100_000);
        assert_eq!(start(5, 150_000), 150_000);
        assert_eq!(start(6, 150_001), 150_001);
        assert_eq!(start(5, 150_002), 150_001, "an older catalog ends nothing");
        assert_eq!(start(6, 7), 7, "the clock was set back");
    }
}
