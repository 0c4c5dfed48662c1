//! How many people get each offer of a slot, at one snapshot.

use tagma_core::{
    LogIndex,
    catalog::Purpose,
    segment::{ExpressionInput, print},
};
use tagma_delivery::ControlGroup;

use super::documents::{above_sensitivity, draft, find};
use crate::{
    error::Result,
    lists::ListPeople,
    service::{
        Context,
        read::{
            point::{ReadPoint, ReadRequest},
            refusals::{count_among, refusing},
            selections,
        },
        segment::person::decide::PreparedSlot,
    },
};

/// A number of people, and their segment expression.
pub(crate) struct CountedSet {
    pub(crate) expr: String,
    /// The number of members who do not refuse personalization.
    pub(crate) people: u64,
    refusing: u64,
}

/// The counts of one offer.
pub(crate) struct OfferCounts {
    pub(crate) name: String,
    pub(crate) is_active: bool,
    pub(crate) eligible: CountedSet,
    pub(crate) people: CountedSet,
    pub(crate) lost: CountedSet,
}

/// The counts of a slot.
pub(crate) struct SlotCounts {
    pub(crate) offers: Vec<OfferCounts>,
    pub(crate) held_out: CountedSet,
    /// The people who get the default, including all who refuse personalization.
    pub(crate) default: CountedSet,
    pub(crate) refusing: u64,
    pub(crate) total: u64,
    pub(crate) index: LogIndex,
}

struct Counter<'a> {
    context: &'a Context,
    point: ReadPoint,
    refusals: ListPeople,
}

impl Counter<'_> {
    async fn count(&self, text: String) -> Result<CountedSet> {
        let context = self.context;
        let expr = ExpressionInput::Text(text).read()?;
        let bound = self.point.bind_saved(&[&expr])?;
        let _permit = context.gates.count(&bound).await?;
        let counted = selections::count(context, &self.point, &bound).await?;
        let members = counted.counts.first().copied().unwrap_or(0);
        let refusing = count_among(context, &self.point, &bound, &[], &self.refusals).await?;
        Ok(CountedSet {
            expr: print(&expr),
            people: members.saturating_sub(refusing),
            refusing,
        })
    }
}

/// Counts the draft `json`, or without one the saved slot `name`.
///
/// # Errors
/// NotFound; Invalid for a wrong document, or an audience that fails for any person.
#[tagma_macros::boxed]
pub(crate) async fn count(context: &Context, name: &str, json: &str) -> Result<SlotCounts> {
    let catalog = context.catalog();
    let prepared = if json.is_empty() {
        let saved = find(context, name).await?;
        PreparedSlot::compile(context, &catalog, saved.document, Some(saved.revision)).await?
    } else {
        draft(context, json).await?
    };
    let document = &prepared.slot.document;
    if prepared.is_blocked {
        return Err(above_sensitivity(document));
    }
    let read = ReadRequest::at_least(catalog.defined);
    let counter = Counter {
        context,
        point: ReadPoint::resolve(context, &read).await?,
        refusals: ListPeople::of(refusing(context, Purpose::Personalization, None).await?),
    };
    let control = ControlGroup::of(&catalog)?;
    let audiences = prepared
        .slot
        .audiences(control.as_ref(), counter.point.as_of.0);
    let mut offers = Vec::new();
    for (offer, sets) in document.offers.iter().zip(audiences.offers) {
        let (eligible, people, lost) = tokio::try_join!(
            counter.count(sets.eligible),
            counter.count(sets.people),
            counter.count(sets.lost)
        )?;
        offers.push(OfferCounts {
            name: offer.name.to_string(),
            is_active: sets.is_active,
            eligible,
            people,
            lost,
        });
    }
    let all = counter.count("TRUE".to_owned()).await?;
    let mut default = counter.count(audiences.default).await?;
    default.people += all.refusing;
    Ok(SlotCounts {
        offers,
        held_out: counter.count(audiences.held_out).await?,
        default,
        refusing: all.refusing,
        total: all.people + all.refusing,
        index: counter.point.index,
    })
}
