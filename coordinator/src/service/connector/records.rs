//! The records of a connector.
//!
//! | Key | Body |
//! | --- | --- |
//! | `connector/NAME` | The document and its origin |
//! | `connector-paused/NAME` | Exists while it is paused |
//! | `connector-refused/NAME` | Its [`Refusals`], if it has any |
//! | `connector-run/NAME` | The last complete scheduled run |
//! | `secret/connector/NAME` | Its stored secrets, encrypted |

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json, json};
use tagma_core::{
    ErrorKind, LogIndex, Message,
    catalog::{Catalog, Expected, RecordChange},
    message,
    segment::nearest,
    time::{MICROS_PER_DAY, MICROS_PER_SECOND},
};
use tagma_load::connector::ConnectorDocument;

use super::secrets;
use crate::error::{Error, Result};

const DOCUMENT: &str = "connector/";
const PAUSED: &str = "connector-paused/";
const REFUSED: &str = "connector-refused/";
const RUN: &str = "connector-run/";

#[derive(Deserialize)]
struct Body {
    document: Map<String, Json>,
    from_repository: bool,
}

/// A run that read all of the source.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct CompleteRun {
    /// The revision of the document that ran.
    pub(crate) revision: LogIndex,
    /// When the run started, in microseconds since the Unix epoch.
    pub(crate) started: i64,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) warnings: Vec<String>,
}

/// The inbound requests that a connector has not stored. Later totals compare as greater.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Refusals {
    pub(crate) count: u64,
    /// When the last one arrived, in microseconds since the Unix epoch.
    pub(crate) last: Option<i64>,
}

impl Refusals {
    /// The warning, for a week after the last one.
    pub(crate) fn warning(self, now: i64) -> Option<Message> {
        let warning = message!(
            "requests_refused",
            "requests were refused in the last 7 days ({count} in total), and the sender may not \
             repeat them: check the secret and the last error, and import what is missing",
            count = self.count
        );
        (self.last? > now - 7 * MICROS_PER_DAY).then_some(warning)
    }
}

/// A connector as the catalog has it.
pub(crate) struct StoredConnector {
    pub(crate) document: ConnectorDocument,
    pub(crate) revision: LogIndex,
    pub(crate) from_repository: bool,
    pub(crate) is_paused: bool,
    pub(crate) last_run: Option<CompleteRun>,
    pub(super) refusals: Refusals,
}

impl StoredConnector {
    /// All connectors, by name.
    ///
    /// # Errors
    /// Corrupt if a record cannot be read.
    pub(crate) fn all(catalog: &Catalog) -> Result<Vec<Self>> {
        let records = catalog.records.range(DOCUMENT.to_owned()..);
        let names = records.map_while(|(key, _)| key.strip_prefix(DOCUMENT));
        names
            .filter_map(|name| Self::find(catalog, name).transpose())
            .collect()
    }

    /// The connector with this name, if it exists. Unlike [`Self::named`], it reads no others.
    pub(super) fn find(catalog: &Catalog, name: &str) -> Result<Option<Self>> {
        let records = &catalog.records;
        let name = name.to_lowercase();
        let key = format!("{DOCUMENT}{name}");
        let Some(record) = records.get(&key) else {
            return Ok(None);
        };
        let corrupt = |error: &dyn std::error::Error| {
            Error::new(ErrorKind::Corrupt, format!("cannot read `{key}`: {error}"))
        };
        let body: Body = serde_json::from_str(&record.body).map_err(|error| corrupt(&error))?;
        let document = ConnectorDocument::from_keys(body.document);
        let run = records.get(&format!("{RUN}{name}"));
        let refusals = records.get(&format!("{REFUSED}{name}"));
        let refusals = refusals.and_then(|one| serde_json::from_str(&one.body).ok());
        Ok(Some(Self {
            refusals: refusals.unwrap_or_default(),
            document: document.map_err(|error| corrupt(&error))?,
            revision: record.revision,
            from_repository: body.from_repository,
            is_paused: records.contains_key(&format!("{PAUSED}{name}")),
            last_run: run.and_then(|run| serde_json::from_str(&run.body).ok()),
        }))
    }

    pub(in crate::service) fn named(catalog: &Catalog, name: &str) -> Result<Self> {
        let (mut all, name) = (Self::all(catalog)?, name.to_lowercase());
        let names = all.iter().map(|one| one.document.name.as_str());
        let Some(found) = names.clone().position(|known| known == name) else {
            return Err(Error::unknown("connector", &name, nearest(&name, names)));
        };
        Ok(all.swap_remove(found))
    }

    /// The record change that stores a document in place of the one with `revision`, 0 for none.
    pub(super) fn put(
        document: &ConnectorDocument,
        from_repository: bool,
        revision: LogIndex,
    ) -> RecordChange {
        let expected = match revision.0 {
            0 => Expected::Absent,
            _ => Expected::Revision(revision),
        };
        let mut body = json!({"document": document.keys, "from_repository": from_repository});
        body.sort_all_objects();
        RecordChange::put(
            format!("{DOCUMENT}{}", document.name),
            expected,
            body.to_string(),
        )
    }

    pub(super) fn set_paused(&self, is_paused: bool) -> RecordChange {
        if is_paused {
            RecordChange::put(self.key(PAUSED), Expected::Any, "{}".to_owned())
        } else {
            RecordChange::delete(self.key(PAUSED), Expected::Any)
        }
    }

    pub(crate) fn record_run(&self, started: i64, warnings: Vec<String>) -> RecordChange {
        let body = json!(CompleteRun {
            revision: self.revision,
            started,
            warnings,
        });
        RecordChange::put(self.key(RUN), Expected::Any, body.to_string())
    }

    /// The record change that stores `refusals`, if it is due. Anyone can cause refusals, so there
    /// are at most two such changes per minute.
    pub(crate) fn record_refusals(&self, refusals: Refusals, now: i64) -> Option<RecordChange> {
        let is_due = self.refusals.last < Some(now - 60 * MICROS_PER_SECOND);
        let put = |body| RecordChange::put(self.key(REFUSED), Expected::Any, body);
        (is_due && refusals > self.refusals).then(|| put(json!(refusals).to_string()))
    }

    /// The record changes that delete it. Its rows and its position stay.
    pub(in crate::service) fn delete(&self) -> Vec<RecordChange> {
        let secrets = secrets::owner(&self.document).key();
        let keys = [DOCUMENT, PAUSED, REFUSED, RUN].map(|prefix| self.key(prefix));
        let keys = keys.into_iter().chain([secrets]);
        Vec::from_iter(keys.map(|key| RecordChange::delete(key, Expected::Any)))
    }

    fn key(&self, prefix: &str) -> String {
        format!("{prefix}{}", self.document.name)
    }
}
