//! ChannelService.

use std::future::{Ready, ready};

use tagma_channels::{FieldInfo, KindInfo, Mode, Secret, SecretValues};
use tagma_core::{
    Message, OneId,
    access::Permission,
    catalog::{Origin, ProducerId},
};
use tagma_delivery::{
    ChannelView, Consent,
    channel::with_stored_settings,
    consent::{ConsentChange, ConsentList, Source, StatementView},
};
use tagma_proto::{message_detail, pb::delivery::v1 as pb};

use super::leader::person;
use crate::{
    error::Result,
    service::{
        Context,
        delivery::{
            LeaderEngine, Lifted, lift_refusals, person_consent, person_finder, person_history,
        },
        launch::check_quiet_hours,
    },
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
    let mut channels = Vec::new();
    for view in engine.list_channels()? {
        let failed_test = engine.failed_test(&view)?.map(|mut failed| {
            if !context.caller.allows(Permission::ManageChannels) {
                failed.problem = Message::default();
            }
            pb::FailedTest {
                tested_unix_us: failed.time,
                problem_detail: message_detail(&failed.problem),
                problem: failed.problem.text,
            }
        });
        channels.push(pb::Channel {
            failed_test,
            ..channel(access.redacted(view))
        });
    }
    Ok(pb::ListChannelsResponse { channels })
}

pub(super) async fn save_channel(
    context: &Context,
    request: pb::SaveChannelRequest,
) -> Result<pb::SaveChannelResponse> {
    let engine = LeaderEngine::get(context).await?;
    let entered = request.secrets.into_iter();
    let entered = entered.map(|(name, value)| (name, Secret::new(value)));
    let entered: SecretValues = entered.collect();
    let document = with_stored_settings(&request.json, &entered)?;
    let old = engine.channel_view(document.name.as_str());
    let is_unchanged = old.is_ok_and(|old| old.document == document);
    if entered.is_empty() || !is_unchanged {
        context.authorize_channel_edit(&document.name)?;
    }
    if !is_unchanged {
        check_quiet_hours(&context.catalog(), &document)?;
    }
    let saved = engine
        .save_channel_with_secrets(&request.json, request.revision, &entered)
        .await?;
    let channel = Some(channel(saved));
    Ok(pb::SaveChannelResponse { channel })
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
    Ok(pb::TestChannelResponse {
        problem_detail: message_detail(&problem),
        problem: problem.text,
    })
}

pub(super) async fn set_consent(
    context: &Context,
    request: pb::SetConsentRequest,
) -> Result<pb::SetConsentResponse> {
    let engine = LeaderEngine::get(context).await?;
    if !request.addresses.is_empty() {
        context.authorize_addresses()?;
    }
    let people = request.oneids.iter().copied().map(person);
    let people: Vec<OneId> = people.collect::<Result<_>>()?;
    let author = context.author();
    let channel = &request.channel;
    let addresses = &request.addresses;
    let counts = match request.status.as_str() {
        "lift_suppression" => {
            context.caller.require(Permission::ManageChannels)?;
            engine
                .lift_suppression(&author, channel, addresses, &people)
                .await?
        }
        "lift_refusal" => {
            lift_refusals(context, lifted(&request, &people)?, &request.reason).await?
        }
        status => {
            let consent: Consent = status.parse()?;
            let count = addresses.len() + people.len();
            let overrides = request.override_refusals && consent == Consent::OptedIn;
            if overrides {
                context.caller.require(Permission::ManagePolicy)?;
            }
            let change = ConsentChange {
                consent,
                source: Source::of_request(&request.source, consent, count)?,
                topic: &request.topic,
                overrides: overrides.then_some(request.reason.as_str()),
            };
            let find_person = person_finder(context);
            let list = ConsentList {
                lines: addresses,
                people: &people,
                find_person: &find_person,
            };
            engine
                .change_listed_consent(&author, channel, change, list)
                .await?
        }
    };
    Ok(pb::SetConsentResponse {
        recorded: counts.recorded,
        unusable: counts.unusable,
        skipped: counts.skipped,
        without_consent: counts.without_consent,
        unusable_positions: counts.unusable_positions,
    })
}

fn lifted<'a>(request: &'a pb::SetConsentRequest, people: &'a [OneId]) -> Result<Lifted<'a>> {
    let addresses = &request.addresses;
    let has_column = !request.column.is_empty();
    match (
        request.channel.as_str(),
        request.load,
        addresses.len(),
        people.len(),
    ) {
        ("", 0, 0, 0) if has_column => Ok(Lifted::Column(&request.column)),
        ("", 0, 0, 1..) if !has_column => Ok(Lifted::People(people)),
        ("", load @ 1.., 0, 0) if !has_column => Ok(Lifted::Load(ProducerId(load))),
        (channel, 0, ..) if !channel.is_empty() && !has_column => {
            Ok(Lifted::Channel(channel, addresses, people))
        }
        _ => {
            let message = "lift the refusals of a load, of a column, of people, or of addresses on \
                           a channel";
            Err(tagma_delivery::Error::invalid(message).into())
        }
    }
}

fn statement(view: StatementView) -> pb::ConsentStatement {
    pb::ConsentStatement {
        choice: view.choice.name().to_owned(),
        refuses: view.refuses,
        source: view.source.name().to_owned(),
        recorded_unix_us: view.recorded,
        stated_unix_us: view.stated,
        medium: view.medium.name().to_owned(),
        purpose: view.purpose().to_owned(),
        account: format!("{:016x}", view.account),
        channel: view.channel,
        column: view.column,
        author: view.author,
        reason: view.reason,
        undone: view.is_undone,
        unordered: view.is_unordered,
        topic: view.topic,
    }
}

pub(super) async fn get_consent(
    context: &Context,
    request: pb::GetConsentRequest,
) -> Result<pb::GetConsentResponse> {
    let engine = LeaderEngine::get(context).await?;
    let (channel, address) = (&request.channel, &request.address);
    let consent = if address.is_empty() {
        let author = context.author();
        let person = person(request.oneid)?;
        context.spend_people(&[person]).await?;
        engine.person_consent(&author, channel, person).await?
    } else {
        context.authorize_addresses()?;
        engine.address_consent(channel, address).await?
    };
    let suppression = consent.suppression;
    Ok(pb::GetConsentResponse {
        status: consent.status.map_or("none", Consent::name).to_owned(),
        suppression: suppression.map_or("", |one| one.cause.name()).to_owned(),
        suppressed_unix_us: suppression.map(|one| one.time),
        history: consent.history.into_iter().map(statement).collect(),
    })
}

pub(super) async fn list_person_consent(
    context: &Context,
    request: pb::ListPersonConsentRequest,
) -> Result<pb::ListPersonConsentResponse> {
    let oneid = person(request.oneid)?;
    // This also rejects a person outside the row scope.
    let found = person_consent(context, oneid).await?;
    let engine = LeaderEngine::get(context).await?;
    let marketing = engine.marketing_consent(oneid).await?.into_iter();
    let marketing = marketing.map(|(medium, agrees)| {
        let status = match agrees {
            Some(true) => "opted_in",
            Some(false) => "opted_out",
            None => "unknown",
        };
        pb::MarketingConsent {
            medium: medium.name().to_owned(),
            status: status.to_owned(),
        }
    });
    let channels = found.into_iter().map(|(view, status)| pb::ChannelConsent {
        channel: view.document.name.to_string(),
        title: view.document.title,
        status: status.to_owned(),
    });
    let history = person_history(context, oneid).await?;
    Ok(pb::ListPersonConsentResponse {
        history: history.into_iter().map(statement).collect(),
        marketing: marketing.collect(),
        channels: channels.collect(),
    })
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
    let people = Vec::from_iter(inbox.iter().map(|message| message.oneid));
    context.spend_people(&people).await?;
    let messages = inbox.into_iter().map(|message| pb::InboxMessage {
        delivery: message.delivery,
        oneid: message.oneid.get(),
        variant: message.variant,
        content: message.content.into_iter().collect(),
        sent_unix_us: message.sent_at,
        sms: message.sms.map(super::messages::sms),
        link_token: message.link_token,
        clicked: message.is_clicked,
    });
    let messages = messages.collect();
    Ok(pb::ListInboxResponse { messages })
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
        failed_test: None,
    }
}

fn kind(info: &KindInfo) -> pb::ChannelKind {
    let address_type: &str = info.address.into();
    pb::ChannelKind {
        name: info.name.to_owned(),
        mode: mode(info.mode == Mode::Sync),
        settings: info.settings.iter().map(field).collect(),
        content: info.content.iter().map(field).collect(),
        medium: info.medium.name().to_owned(),
        syncs_tags: info.syncs_tags(),
        requires_address: info.needs_address(),
        simulated: info.is_simulated(),
        address_type: address_type.to_owned(),
    }
}

fn field(info: &FieldInfo) -> pb::ChannelField {
    let field_type: &str = info.field_type.into();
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
