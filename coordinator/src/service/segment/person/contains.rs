//! Whether one person is in one segment.

use futures::FutureExt;
use tagma_core::{
    AsOf, LogIndex, OneId,
    segment::{ExpressionInput, print},
};

use super::{
    person_sets::PersonSetQuery,
    plan_cache::{PersonPlan, PlanCache, PlanSubject},
};
use crate::{
    error::Result,
    service::{
        Context,
        identity::lookup::{IdentityService, PersonName},
        read::point::{ReadPoint, ReadRequest},
        segment::queries::SegmentService,
    },
};

impl SegmentService {
    /// Whether one person is in a segment, with their OneID and the snapshot that was read.
    ///
    /// # Errors
    /// As [`SegmentService::count`]; NotFound for an unknown person.
    pub(crate) async fn contains(
        &self,
        written: ExpressionInput,
        person: &str,
        read: &ReadRequest,
    ) -> Result<(bool, OneId, LogIndex, AsOf)> {
        let context = self.context();
        let (point, plans) = PlanCache::resolve(context, read).await?;
        let permit = context.gates.counts.enter().await?;
        let subject = PlanSubject::Expression(written.clone());
        let prepare = prepare(context, &point, &written).boxed();
        let plan = plans.plan(context, &point, subject, prepare).await?;
        let name = PersonName::parse(person)?;
        let identity = IdentityService::new(context.clone());
        let oneid = identity.any_person(&name, point.index).await?;
        let found = plan.sets.ask(context, &point, &[oneid]).await?;
        drop(permit);
        let holds = found.get(&oneid).and_then(|results| results.holds.first());
        if let Some(&Ok(contains)) = holds {
            identity.disclose(&name, oneid).await?;
            return Ok((contains, oneid, point.index, point.as_of));
        }
        // The person is not visible, or the evaluation has failed. Repeat it without the shared
        // plan, which gives the exact error.
        let bound = point.bind(&[&written.read()?])?;
        let (oneid, result) = self.ask_person(&point, &bound, person).boxed().await?;
        let contains = result.holds.first() == Some(&true);
        Ok((contains, oneid, point.index, point.as_of))
    }
}

async fn prepare(
    context: &Context,
    point: &ReadPoint,
    written: &ExpressionInput,
) -> Result<PersonPlan> {
    let expr = written.clone().read()?;
    point.bind(&[&expr])?;
    Ok(PersonPlan {
        query: Some(print(&expr)),
        used_tags: context.caller.take_tags(),
        sets: PersonSetQuery::new(context, point, &[expr], &[]).await?,
    })
}
