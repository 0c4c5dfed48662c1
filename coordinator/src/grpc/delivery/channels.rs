//! ChannelService.

use std::future::{Ready, ready};

use tagma_channels::{AddressType, FieldInfo, FieldType, KindInfo, Mode};
use tagma_core::{OneId, catalog::Origin};
use tagma_delivery::{ChannelView, Consent, spec::ChannelDocument};
use tagma_proto::pb::delivery::v1 as pb;

use super::leader::person;
use crate::{
    error::Result,
    service::{Context, delivery::LeaderEngine},
};

pub(super) fn list_channel_kinds(
    _: &Context,
    _: pb::ListChannelKindsRequest,
) -> Ready<Result<pb::ListChannelKindsResponse>> {
    let kinds = tagma_channels::kinds().iter().copied().map(kind).collect();
    ready(Ok(pb::ListChannelKindsResponse { kinds }))
}

pub(super) async fn list_channels(
    context: &Context,
    _: pb::ListChannelsRequest,
) -> Result<pb::ListChannelsResponse> {
    let engine = LeaderEngine::get(context).await?;
    let access = context.delivery_access().await;
    let channels = engine.list_channels()?.into_iter();
    let channels = channels.map(|one| channel(access.redacted(one))).collect();
    Ok(pb::ListChannelsResponse { channels })
}

pub(super) async fn save_channel(
    context: &Context,
    request: pb::SaveChannelRequest,
) -> Result<pb::SaveChannelResponse> {
    let engine = LeaderEngine::get(context).await?;
    context.authorize_channel_edit(&ChannelDocument::from_json(&request.json)?.name)?;
    let saved = engine.save_channel(&request.json, request.revision).await?;
    let channel = Some(channel(saved));
    Ok(pb::SaveChannelResponse { channel })
}

pub(super) async fn delete_channel(
    context: &Context,
    request: pb::DeleteChannelRequest,
) -> Result<pb::DeleteChannelResponse> {
    let engine = LeaderEngine::get(context).await?;
    engine.delete_channel(&request.name).await?;
    Ok(pb::DeleteChannelResponse {})
}

pub(super) async fn test_channel(
    context: &Context,
    request: pb::TestChannelRequest,
) -> Result<pb::TestChannelResponse> {
    let engine = LeaderEngine::get(context).await?;
    let problem = engine
        .test_channel(&request.name)
        .await?
        .unwrap_or_default();
    Ok(pb::TestChannelResponse { problem })
}

pub(super) async fn set_consent(
    context: &Context,
    request: pb::SetConsentRequest,
) -> Result<pb::SetConsentResponse> {
    let engine = LeaderEngine::get(context).await?;
    let consent: Consent = request.status.parse()?;
    if !request.addresses.is_empty() {
        context.authorize_addresses()?;
    }
    let people = request.oneids.iter().copied().map(person);
    let people: Vec<OneId> = people.collect::<Result<_>>()?;
    let (author, channel) = (context.author(), &request.channel);
    let counts = engine
        .set_consent(&author, channel, consent, &request.addresses, &people)
        .await?;
    Ok(pb::SetConsentResponse {
        recorded: counts.recorded,
        unusable: counts.unusable,
    })
}

pub(super) async fn get_consent(
    context: &Context,
    request: pb::GetConsentRequest,
) -> Result<pb::GetConsentResponse> {
    let engine = LeaderEngine::get(context).await?;
    let consent = if request.address.is_empty() {
        let (author, person) = (context.author(), person(request.oneid)?);
        engine
            .person_consent(&author, &request.channel, person)
            .await?
    } else {
        context.authorize_addresses()?;
        engine
            .address_consent(&request.channel, &request.address)
            .await?
    };
    let status = consent.map_or("none", Consent::name).to_owned();
    Ok(pb::GetConsentResponse { status })
}

pub(super) async fn list_inbox(
    context: &Context,
    request: pb::ListInboxRequest,
) -> Result<pb::ListInboxResponse> {
    let engine = LeaderEngine::get(context).await?;
    let (viewer, limit) = (context.author(), request.limit as usize);
    let access = context.delivery_access().await;
    let is_visible = |id: &str| access.delivery(&engine, id).is_ok();
    let inbox = engine
        .filtered_inbox(&viewer, &request.channel, limit, is_visible)
        .await?;
    let messages = inbox.into_iter().map(|message| pb::InboxMessage {
        delivery: message.delivery,
        oneid: message.oneid.get(),
        variant: message.variant,
        content: message.content.into_iter().collect(),
        sent_unix_us: message.sent_at,
    });
    let messages = messages.collect();
    Ok(pb::ListInboxResponse { messages })
}

pub(super) async fn list_contacts(
    context: &Context,
    request: pb::ListContactsRequest,
) -> Result<pb::ListContactsResponse> {
    let engine = LeaderEngine::get(context).await?;
    let cursor = Some(request.cursor.as_str()).filter(|cursor| !cursor.is_empty());
    let page = engine.list_contacts(&request.channel, cursor).await?;
    let contacts = page.contacts.into_iter().map(|contact| pb::Contact {
        staff: contact.staff,
        external_userid: contact.external_userid,
        unionid: contact.unionid.unwrap_or_default(),
        added_unix_us: contact.added_at_us,
    });
    Ok(pb::ListContactsResponse {
        contacts: contacts.collect(),
        next_cursor: page.next_cursor.unwrap_or_default(),
    })
}

pub(super) fn mode(is_sync: bool) -> String {
    if is_sync { "sync" } else { "send" }.to_owned()
}

fn channel(view: ChannelView) -> pb::Channel {
    let origin = if view.from_repository {
        Origin::Repository
    } else {
        Origin::Console
    };
    pb::Channel {
        json: view.document.to_json(),
        name: view.document.name.to_string(),
        title: view.document.title,
        kind: view.document.kind,
        mode: mode(view.is_sync),
        revision: view.revision.0,
        origin: origin.name().to_owned(),
        simulated: view.simulated,
    }
}

fn kind(info: &KindInfo) -> pb::ChannelKind {
    let address_type = match info.address {
        AddressType::Any => "any",
        AddressType::Phone => "phone",
        AddressType::Email => "email",
        AddressType::ServiceId => "service_id",
        AddressType::WecomContact => "wecom_contact",
        AddressType::Staff => "staff",
    };
    pb::ChannelKind {
        name: info.name.to_owned(),
        mode: mode(info.mode == Mode::Sync),
        settings: info.settings.iter().map(field).collect(),
        content: info.content.iter().map(field).collect(),
        requires_address: info.needs_address(),
        simulated: info.is_simulated(),
        address_type: address_type.to_owned(),
    }
}

fn field(info: &FieldInfo) -> pb::ChannelField {
    let field_type = match info.field_type {
        FieldType::Text => "text",
        FieldType::Integer => "integer",
        FieldType::Bool => "bool",
        FieldType::Map => "map",
    };
    pb::ChannelField {
        name: info.name.to_owned(),
        required: info.required,
        secret: info.secret,
        max_bytes: u32::try_from(info.max_bytes).unwrap_or(0),
        description: info.help.to_owned(),
        r#type: field_type.to_owned(),
        choices: info.choices.iter().map(|one| (*one).to_owned()).collect(),
    }
}
