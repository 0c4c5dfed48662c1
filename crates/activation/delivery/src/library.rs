//! The library of saved messages, in the records `message/NAME`.
//!
//! Nothing refers to a saved message: a delivery or a step gets a copy of its content.

use serde::{Deserialize, Serialize};
use tagma_channels::{ContentTemplate, Mode};
use tagma_core::{
    LogIndex, Message,
    catalog::{Creator, Expected, Origin, Record, RecordChange},
    message,
    schema::Name,
};

use crate::{
    Engine, Error, Field, Result, codec,
    spec::{Content, DeliverySpec},
};

const PREFIX: &str = "message/";
const DOCUMENT_BYTES_MAX: usize = 256 << 10;
/// Every snapshot of the catalog contains the whole library.
const LIBRARY_BYTES_MAX: usize = 8 << 20;

/// The document of a saved message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MessageDocument {
    /// Its name.
    #[serde(rename = "message")]
    pub name: Name,
    /// Name to show to users.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub title: String,
    /// The kind of channel whose content fields it has.
    pub kind: String,
    /// The templates.
    pub content: Content,
}

/// A message in the library.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedMessage {
    /// Its document.
    pub document: MessageDocument,
    /// Whether it was last saved by applying a file.
    pub from_repository: bool,
    /// Who first saved it; `None`: it was not recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub creator: Option<Creator>,
    /// Log index of its last change.
    #[serde(skip)]
    pub revision: LogIndex,
}

impl MessageDocument {
    /// Parses a document, and checks its templates against its kind.
    pub fn from_json(json: &str) -> Result<Self> {
        if json.len() > DOCUMENT_BYTES_MAX {
            return Err(Error::invalid(message!(
                "document_too_large",
                "a saved message can have at most 256 KiB"
            )));
        }
        let document: Self = serde_json::from_str(json)
            .map_err(|error| Error::invalid_document("message", json, &error))?;
        let kind = tagma_channels::kind(&document.kind)?;
        if kind.mode == Mode::Sync {
            return Err(Error::invalid(message!(
                "sync_has_no_message",
                "a sync has no message"
            )));
        }
        document.to_delivery().check_templates()?;
        ContentTemplate::compile(kind, &document.content)?;
        Ok(document)
    }

    /// The document as a JSON object.
    pub fn to_json(&self) -> String {
        codec::to_json(self)
    }

    /// A delivery of this content, without an audience or a channel.
    pub fn to_delivery(&self) -> DeliverySpec {
        DeliverySpec {
            content: self.content.clone(),
            ..DeliverySpec::default()
        }
    }
}

impl SavedMessage {
    /// Where it is maintained.
    pub fn origin(&self) -> Origin {
        if self.from_repository {
            Origin::Repository
        } else {
            Origin::Console
        }
    }

    /// The change that deletes it, unless it has changed.
    pub fn stage_delete(&self) -> RecordChange {
        let key = key(self.document.name.as_str());
        codec::delete_record(key, Expected::Revision(self.revision))
    }
}

fn key(name: &str) -> String {
    format!("{PREFIX}{}", name.to_lowercase())
}

fn decode(record: &Record) -> Result<SavedMessage> {
    Ok(SavedMessage {
        revision: record.revision,
        ..codec::from_record(record)?
    })
}

/// The saved messages among `records`.
pub fn list<'a>(
    records: impl Iterator<Item = (&'a String, &'a Record)>,
) -> Result<Vec<SavedMessage>> {
    let messages = records.filter(|(key, _)| key.starts_with(PREFIX));
    messages.map(|(_, record)| decode(record)).collect()
}

/// The changes that save `documents` in `library`. A message that exists keeps its creator.
pub fn stage(
    library: &[SavedMessage],
    documents: &[MessageDocument],
    origin: Origin,
    creator: Option<&Creator>,
) -> Result<Vec<RecordChange>> {
    let stored = library.iter().map(|one| &one.document);
    let kept = stored.filter(|old| documents.iter().all(|new| new.name != old.name));
    let bytes = kept.chain(documents).map(|one| one.to_json().len());
    if bytes.sum::<usize>() > LIBRARY_BYTES_MAX {
        return Err(Error::invalid(message!(
            "library_full",
            "the saved messages can have at most 8 MiB together: delete some"
        )));
    }
    let changes = documents.iter().map(|document| {
        let old = library
            .iter()
            .find(|one| one.document.name == document.name);
        let body = SavedMessage {
            document: document.clone(),
            from_repository: origin == Origin::Repository,
            creator: old.map_or(creator, |old| old.creator.as_ref()).cloned(),
            revision: LogIndex::ZERO,
        };
        let expected = old.map_or(Expected::Absent, |old| Expected::Revision(old.revision));
        codec::put_record(key(document.name.as_str()), expected, &body, Vec::new())
    });
    Ok(changes.collect())
}

impl Engine {
    /// All saved messages, sorted by name.
    pub fn saved_messages(&self) -> Result<Vec<SavedMessage>> {
        let records = self.host.records(PREFIX);
        records.iter().map(|(_, record)| decode(record)).collect()
    }

    /// One saved message.
    pub fn saved_message(&self, name: &str) -> Result<SavedMessage> {
        let record = self.host.record(&key(name));
        decode(&record.ok_or_else(|| Error::not_found(Message::unknown("message", &name)))?)
    }

    /// Changes the message that has `revision`, or creates one if `revision` is 0. Its tags must
    /// be ones that `author` may read.
    #[tagma_macros::boxed]
    pub async fn save_message(
        &self,
        author: &str,
        creator: Option<Creator>,
        document: MessageDocument,
        revision: u64,
    ) -> Result<SavedMessage> {
        let tags = document.to_delivery().tags().into_iter();
        let fields = Vec::from_iter(tags.map(Field::Tag));
        drop(self.host.scan(author, "false", &fields).await?);
        let (library, name) = (self.saved_messages()?, document.name.clone());
        let old = library.iter().find(|one| one.document.name == name);
        if old.map_or(0, |old| old.revision.0) != revision {
            let kind = "message";
            return Err(Error::conflict(if revision == 0 {
                message!("name_in_use", "{kind} `{name}` already exists", name, kind)
            } else {
                message!(
                    "changed_meanwhile",
                    "{kind} `{name}` has changed: reload it",
                    name,
                    kind
                )
            }));
        }
        let changes = stage(&library, &[document], Origin::Console, creator.as_ref())?;
        self.host.commit(changes).await?;
        self.saved_message(name.as_str())
    }
}
