//! The records of channel documents, `channel/NAME`, and the operations on them.

use serde::{Deserialize, Serialize};
use tagma_channels::{Mode, SecretValues};
use tagma_core::{
    LogIndex, Message,
    catalog::{Expected, Record, RecordChange, STORED_SECRET},
    message,
};
use tagma_host::Node;

use super::{last_test, secrets, token_records};
use crate::{ChannelView, Engine, Error, Result, codec, delivery, spec::ChannelDocument};

const PREFIX: &str = "channel/";

#[derive(Serialize, Deserialize)]
struct Body {
    document: ChannelDocument,
    from_repository: bool,
}

pub(super) fn key(name: &str) -> String {
    format!("{PREFIX}{}", name.to_lowercase())
}

fn not_found(name: &str) -> Error {
    Error::not_found(Message::unknown("channel", &name))
}

/// The keys of a channel that decide where its messages go, for comparison.
pub(crate) fn destination(host: &dyn crate::Host, name: &str) -> Option<String> {
    let ChannelDocument {
        address,
        staff,
        settings,
        require_opt_in,
        ..
    } = view(&host.record(&key(name))?).ok()?.document;
    Some(codec::to_json(&(address, staff, settings, require_opt_in)))
}

fn view(record: &Record) -> Result<ChannelView> {
    let Body {
        document,
        from_repository,
    } = codec::from_record(record)?;
    let kind = document.kind_info()?;
    Ok(ChannelView {
        document,
        is_sync: kind.mode == Mode::Sync,
        revision: record.revision,
        from_repository,
        simulated: kind.is_simulated(),
    })
}

/// The channels among `records`.
pub fn list<'a>(
    records: impl Iterator<Item = (&'a String, &'a Record)>,
) -> Result<Vec<ChannelView>> {
    let channels = records.filter(|(key, _)| key.starts_with(PREFIX));
    channels.map(|(_, record)| view(record)).collect()
}

/// The change that applies a channel document from a file. `None`: it is already stored.
pub fn stage_document<'a>(
    mut records: impl Iterator<Item = (&'a String, &'a Record)>,
    json: &str,
) -> Result<Option<RecordChange>> {
    let document = ChannelDocument::from_json(json)?;
    let key = key(document.name.as_str());
    let old = records.find(|(other, _)| **other == key);
    let old = old.map(|(_, record)| view(record)).transpose()?;
    let document = with_defaults(document, old.as_ref());
    if old
        .as_ref()
        .is_some_and(|old| old.from_repository && old.document == document)
    {
        return Ok(None);
    }
    stage(
        old.as_ref(),
        Body {
            document,
            from_repository: true,
        },
    )
    .map(Some)
}

/// The change of the stored secrets that must accompany [`stage_document`], and a warning if the
/// channel is then left without one that it names.
pub fn stage_secrets<'a>(
    records: impl Iterator<Item = (&'a String, &'a Record)>,
    document: &ChannelDocument,
) -> Result<(Option<RecordChange>, Option<String>)> {
    let records = Vec::from_iter(records);
    let record = |key: String| Some(records.iter().find(|(other, _)| **other == key)?.1);
    let old = record(key(document.name.as_str())).map(view).transpose()?;
    let old = old.map(|old| secrets::owner(&old.document)).transpose()?;
    let owner = secrets::owner(document)?;
    let staged = owner.stage(old.as_ref(), record(owner.key()));
    let warning = |missing| format!("{missing}; see `tagma channel set-secret --help`");
    Ok((staged.change, staged.missing.map(warning)))
}

/// `document` with the settings whose default depends on whether the channel is new.
fn with_defaults(mut document: ChannelDocument, old: Option<&ChannelView>) -> ChannelDocument {
    let stored = old.map(|old| &old.document.settings);
    tagma_channels::keep_kafka_partitioner(&document.kind, &mut document.settings, stored);
    document
}

fn stage(old: Option<&ChannelView>, body: Body) -> Result<RecordChange> {
    let name = &body.document.name;
    if old.is_some_and(|old| old.document.kind != body.document.kind) {
        return Err(Error::invalid(message!(
            "channel_kind_fixed",
            "the kind of channel `{name}` cannot change: define a channel with another name",
            name
        )));
    }
    let expected = old.map_or(Expected::Absent, |old| Expected::Revision(old.revision));
    Ok(codec::put_record(
        key(name.as_str()),
        expected,
        &body,
        Vec::new(),
    ))
}

/// The changes that delete a channel that no active delivery uses, and its secrets. Its consent is
/// kept.
pub fn stage_delete<'a>(
    records: impl Iterator<Item = (&'a String, &'a Record)>,
    name: &str,
) -> Result<Vec<RecordChange>> {
    let records = Vec::from_iter(records);
    let own_key = key(name);
    let found = records.iter().find(|(other, _)| **other == own_key);
    let revision = found.ok_or_else(|| not_found(name))?.1.revision;
    let active = delivery::active(records.iter().copied())?;
    if let Some(user) = active
        .iter()
        .find(|user| key(&user.header.spec.channel) == own_key)
    {
        return Err(Error::conflict(match &user.header.step {
            Some(step) => message!(
                "channel_in_campaign",
                "channel `{name}` is used by campaign `{campaign}`: end it first",
                name,
                campaign = step.campaign
            ),
            None => message!(
                "channel_in_delivery",
                "channel `{name}` is used by delivery `{id}`: cancel it first",
                name,
                id = user.id
            ),
        }));
    }
    let (values, tokens) = (format!("secret/{own_key}"), token_records::prefix(name));
    let keys = records.into_iter().map(|(key, _)| key);
    let test = last_test::key(name);
    let secrets = keys.filter(|key| **key == values || **key == test || key.starts_with(&tokens));
    let mut changes = vec![codec::delete_record(own_key, Expected::Revision(revision))];
    changes.extend(secrets.map(|key| RecordChange::delete(key, Expected::Any)));
    Ok(changes)
}

/// The document `json`, in which the settings of the secrets `entered` are `stored`.
pub fn with_stored_settings(json: &str, entered: &SecretValues) -> Result<ChannelDocument> {
    let parsed = serde_json::from_str::<ChannelDocument>(json);
    let Some(mut document) = parsed.ok().filter(|_| !entered.is_empty()) else {
        return ChannelDocument::from_json(json);
    };
    for name in secrets::owner(&document)?.secret_settings {
        if entered.contains_key(name) {
            document.settings.insert(name.into(), STORED_SECRET.into());
        }
    }
    ChannelDocument::from_json(&document.to_json())
}

impl Engine {
    /// All channels, sorted by name.
    pub fn list_channels(&self) -> Result<Vec<ChannelView>> {
        list(
            self.host
                .records(PREFIX)
                .iter()
                .map(|(key, record)| (key, record)),
        )
    }

    /// One channel.
    pub fn channel_view(&self, name: &str) -> Result<ChannelView> {
        view(
            &self
                .host
                .record(&key(name))
                .ok_or_else(|| not_found(name))?,
        )
    }

    /// Changes the channel that has `revision`, or creates one if `revision` is 0.
    #[tagma_macros::boxed]
    pub async fn save_channel(&self, json: &str, revision: u64) -> Result<ChannelView> {
        let entered = SecretValues::new();
        self.save_channel_with_secrets(json, revision, &entered)
            .await
    }

    /// As [`Self::save_channel`], and stores the secrets `entered`, whose settings become `stored`.
    /// If nothing else changes, a channel from a repository remains one.
    #[tagma_macros::boxed]
    pub async fn save_channel_with_secrets(
        &self,
        json: &str,
        revision: u64,
        entered: &SecretValues,
    ) -> Result<ChannelView> {
        let document = with_stored_settings(json, entered)?;
        document.check_level(self.host.feature_level())?;
        let name = document.name.to_string();
        let old = self
            .host
            .record(&key(&name))
            .as_ref()
            .map(view)
            .transpose()?;
        if old.as_ref().map_or(LogIndex::ZERO, |old| old.revision).0 != revision {
            return Err(Error::conflict(if revision == 0 {
                message!(
                    "name_in_use",
                    "channel `{name}` already exists",
                    name,
                    kind = "channel"
                )
            } else {
                message!(
                    "changed_meanwhile",
                    "channel `{name}` has changed: reload it",
                    name,
                    kind = "channel"
                )
            }));
        }
        let document = with_defaults(document, old.as_ref());
        let old_document = old.as_ref().map(|old| &old.document);
        let secrets = self.stage_entered(old_document, &document, entered)?;
        let is_applied = |old: &ChannelView| old.from_repository && old.document == document;
        let from_repository = !entered.is_empty() && old.as_ref().is_some_and(is_applied);
        // The secrets of a channel from a repository are entered one by one.
        let may_lack = from_repository && !secrets.is_redirected;
        if let Some(missing) = secrets.missing.filter(|_| !may_lack) {
            return Err(Error::invalid(missing));
        }
        let body = Body {
            document,
            from_repository,
        };
        let mut changes = vec![stage(old.as_ref(), body)?];
        changes.extend(secrets.change);
        self.host.commit(changes).await?;
        self.channel_view(&name)
    }

    /// Deletes a channel that no active delivery uses, with one commit of `node`.
    #[tagma_macros::boxed]
    pub async fn delete_channel(&self, name: &str, node: &dyn Node) -> Result<LogIndex> {
        let _serial = self.changing.lock().await;
        let records = self.host.records("");
        let changes = stage_delete(records.iter().map(|(key, record)| (key, record)), name)?;
        let index = node.change_records(changes).await?;
        self.close_channel(name);
        Ok(index)
    }
}
