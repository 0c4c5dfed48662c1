//! The records of channel documents, `channel/NAME`, and the operations on them.

use serde::{Deserialize, Serialize};
use tagma_channels::{ContactPage, Mode};
use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{Expected, Record, RecordChange},
};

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
    Error::not_found(format!("channel `{name}` does not exist"))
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

fn stage(old: Option<&ChannelView>, body: Body) -> Result<RecordChange> {
    let name = &body.document.name;
    if old.is_some_and(|old| old.document.kind != body.document.kind) {
        return Err(Error::invalid(format!(
            "the kind of channel `{name}` cannot change: define a channel with another name"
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

/// The change that deletes a channel that no active delivery uses. Its consent is kept.
pub fn stage_delete<'a>(
    records: impl Iterator<Item = (&'a String, &'a Record)>,
    name: &str,
) -> Result<RecordChange> {
    let records = Vec::from_iter(records);
    let own_key = key(name);
    let found = records.iter().find(|(other, _)| **other == own_key);
    let revision = found.ok_or_else(|| not_found(name))?.1.revision;
    let active = delivery::active(records.into_iter())?;
    if let Some(user) = active
        .iter()
        .find(|user| key(&user.header.spec.channel) == own_key)
    {
        let user = match &user.header.step {
            Some(step) => format!("campaign `{}`: end", step.campaign),
            None => format!("delivery `{}`: cancel", user.id),
        };
        return Err(Error::conflict(format!(
            "channel `{name}` is used by {user} it first"
        )));
    }
    Ok(codec::delete_record(own_key, Expected::Revision(revision)))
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
        let document = ChannelDocument::from_json(json)?;
        let name = document.name.to_string();
        let old = self
            .host
            .record(&key(&name))
            .as_ref()
            .map(view)
            .transpose()?;
        if old.as_ref().map_or(LogIndex::ZERO, |old| old.revision).0 != revision {
            let problem = if revision == 0 {
                "already exists"
            } else {
                "has changed: reload it"
            };
            return Err(Error::conflict(format!("channel `{name}` {problem}")));
        }
        let change = stage(
            old.as_ref(),
            Body {
                document,
                from_repository: false,
            },
        )?;
        self.host.commit(vec![change]).await?;
        self.channel_view(&name)
    }

    /// Deletes a channel that no active delivery uses.
    #[tagma_macros::boxed]
    pub async fn delete_channel(&self, name: &str) -> Result<()> {
        let _serial = self.changing.lock().await;
        let records = self.host.records("");
        let change = stage_delete(records.iter().map(|(key, record)| (key, record)), name)?;
        self.host.commit(vec![change]).await.map(drop)
    }

    /// Reads a channel's secrets again and checks them with its service. Returns what is wrong.
    #[tagma_macros::boxed]
    pub async fn test_channel(&self, name: &str) -> Result<Option<String>> {
        self.close_channel(name);
        match self.open_channel(name) {
            Ok(channel) => Ok(channel
                .client
                .test()
                .await
                .err()
                .map(|error| error.to_string())),
            Err(error) if error.kind() == ErrorKind::NotFound => Err(error),
            Err(error) => Ok(Some(error.to_string())),
        }
    }

    /// A page of a WeCom channel's contacts.
    #[tagma_macros::boxed]
    pub async fn list_contacts(&self, name: &str, cursor: Option<&str>) -> Result<ContactPage> {
        Ok(self
            .open_channel(name)?
            .client
            .list_contacts(cursor)
            .await?)
    }
}
