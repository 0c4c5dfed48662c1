//! Which people an export omits because of its purpose. The consent record, which also governs
//! sends, is only on the leader.

use tagma_core::{
    ErrorKind, Message, OneId,
    catalog::Purpose,
    id::PeopleList,
    message,
    outbound::DeliveryPurpose,
    segment::{Expr, ExpressionInput},
};
use tagma_delivery::{ControlGroup, consent::may_have_refusals};

use super::contact_details::{ANY_MEDIUM, Media, contact_media};
use crate::{
    error::{Error, Result},
    keys::blocking,
    lists::ListPeople,
    service::{
        Context,
        delivery::LeaderEngine,
        read::{
            point::{ReadPoint, ReadRequest},
            refusals::{count_among, matching, refusing, with_merged},
        },
    },
};

/// What an export is for.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ExportUse {
    /// The purpose of the export; `None` if it is not stated.
    pub(crate) purpose: Option<DeliveryPurpose>,
    /// Whether a third party gets the export.
    pub(crate) third_party: bool,
    /// Whether the export stays inside the business.
    pub(crate) internal: bool,
    /// The media by which its columns can reach a customer.
    pub(crate) media: Media,
}

impl ExportUse {
    /// The use that a request states, if the caller may state it. An empty `purpose` is none.
    ///
    /// # Errors
    /// Invalid for an unknown purpose or a contradiction; those of
    /// [`Context::authorize_purposes`].
    pub(crate) fn requested(
        context: &Context,
        purpose: &str,
        third_party: bool,
        internal: bool,
    ) -> Result<Self> {
        let named = DeliveryPurpose::named(purpose);
        if named.is_none() && !purpose.is_empty() {
            let message = message!(
                "unknown_delivery_purpose",
                "`purpose` must be marketing, service or operations"
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        if third_party && internal {
            let message = message!(
                "export_internal_and_shared",
                "an export is either internal or for a third party: state only one of them"
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        context.authorize_purposes(named)?;
        if third_party {
            context.caller.note("third_party", true);
        } else if internal {
            context.caller.note("internal", true);
        }
        Ok(Self {
            purpose: named,
            third_party,
            internal,
            media: ANY_MEDIUM,
        })
    }

    /// The use of an export with these columns. With contact details it is marketing unless it
    /// states another purpose, and such marketing may reach a partner unless it is internal.
    ///
    /// # Errors
    /// Corrupt for the record of a channel; those of the workers.
    #[tagma_macros::boxed]
    pub(crate) async fn with_columns(
        mut self,
        context: &Context,
        tags: &[String],
        identifiers: &[String],
    ) -> Result<Self> {
        if self.purpose != Some(DeliveryPurpose::Operations)
            && let Some(media) = contact_media(context, tags, identifiers).await?
        {
            self.media = media;
            if self.purpose.is_none_or(DeliveryPurpose::is_marketing) {
                self.purpose = Some(DeliveryPurpose::Marketing);
                self.third_party = !self.internal;
            }
        }
        Ok(self)
    }

    /// Whether refusals of messages apply, so that only the leader can call [`Self::omitted`].
    pub(crate) fn needs_leader(self) -> bool {
        matches!(
            self.purpose,
            Some(DeliveryPurpose::Marketing | DeliveryPurpose::Service)
        )
    }

    /// The people to omit from an audience, by the refusals that hold now. `None`: the export has
    /// no purpose and is for no partner. `read` is fixed to the state that was examined.
    ///
    /// # Errors
    /// NotLeader; Invalid while consent is undecided; those of reading. The export must then fail.
    #[tagma_macros::boxed]
    pub(crate) async fn omitted(
        self,
        context: &Context,
        audience: &Expr,
        read: &mut ReadRequest,
    ) -> Result<Option<PeopleList>> {
        if self.purpose.is_none() && !self.third_party {
            return Ok(None);
        }
        let mut people = Vec::new();
        if self.needs_leader() {
            let point = ReadPoint::resolve(context, read).await?;
            *read = ReadRequest {
                index: Some(point.index),
                as_of: Some(point.as_of),
                zone: read.zone.take(),
                ..ReadRequest::default()
            };
            people = self.uncontactable(context, &point, audience).await?;
        }
        if self.third_party {
            people.extend(refusing(context, Purpose::Sharing, None).await?.iter());
        }
        Ok(Some(PeopleList::new(people)))
    }

    /// The people of an audience who refuse, and for marketing those in the control group.
    async fn uncontactable(
        self,
        context: &Context,
        point: &ReadPoint,
        audience: &Expr,
    ) -> Result<Vec<OneId>> {
        let engine = LeaderEngine::get(context).await?;
        let catalog = context.catalog();
        let is_marketing = self.purpose == Some(DeliveryPurpose::Marketing);
        let group = ControlGroup::of(&catalog)?.filter(|_| is_marketing);
        let mut members = Vec::new();
        if group.is_some() || may_have_refusals(&catalog) {
            members = matching(context, point, audience, None).await?;
        }
        let in_group = |one: &OneId| group.as_ref().is_some_and(|group| group.contains(*one));
        let mut people = Vec::from_iter(members.iter().copied().filter(in_group));
        // A member of an earlier state may since have been merged with a person who refuses.
        context.directory.reached_soon(point.index).await?;
        let map = context.directory.snapshot();
        let current = blocking(move || {
            let survivors = Vec::from_iter(members.iter().map(|one| map.forest().root(*one)));
            Ok(PeopleList::new(members.into_iter().chain(survivors)))
        });
        let current = current.await?;
        let refusers = engine.refusing_by(self.media, current.as_slice(), is_marketing);
        let refusers = refusers.await?;
        let map = context.directory.snapshot();
        let refusers = blocking(move || Ok(with_merged(map.forest(), &refusers))).await?;
        people.extend(refusers.iter());
        Ok(people)
    }

    /// The line of a summary that says how many people of an audience the export omits.
    ///
    /// # Errors
    /// As [`Self::omitted`].
    pub(super) async fn omission(
        self,
        context: &Context,
        audience: &str,
    ) -> Result<Option<Message>> {
        let expr = ExpressionInput::Text(audience.to_owned()).read()?;
        let mut read = ReadRequest::default();
        let Some(omitted) = self.omitted(context, &expr, &mut read).await? else {
            return Ok(None);
        };
        let point = ReadPoint::resolve(context, &read).await?;
        let set = point.bind_saved(&[&expr])?;
        let people = count_among(context, &point, &set, &[], &ListPeople::of(omitted)).await?;
        let line = message!(
            "launch_export_omits",
            "the file omits {people} people for a refusal or the control group",
            people
        );
        Ok((people > 0).then_some(line))
    }
}
