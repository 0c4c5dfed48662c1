//! Records: a replicated key-value section whose bodies the catalog does not interpret.
//!
//! Features such as channels, deliveries and campaigns keep their state here. Per-person state
//! belongs in the objects that a record references, because every snapshot contains all records.

use std::{collections::BTreeSet, sync::Arc};

use imbl::{OrdMap, Vector};
use serde::{Deserialize, Serialize, de::IgnoredAny};

use super::{
    level::{GOVERNANCE_LEVEL, GUARDS_LEVEL, ROW_CHANGES_LEVEL},
    objects::ObjectRef,
    outcome::Refusal,
    state::Catalog,
};
use crate::{Diagnostic, error::ErrorKind, id::LogIndex, schema::Name};

/// The feature level from which records, and the permissions for them, may be proposed.
pub const RECORDS_LEVEL: u32 = 3;

/// The start of the key of the tag policy. At most one record has it.
pub const POLICY_PREFIX: &str = "policy/";

/// The key of a record whose first change creates the built-in table of consent history.
pub const CONSENT_TABLE_KEY: &str = "consent-table/all";

/// The value of a channel's or connector's setting whose secret is stored in a record.
pub const STORED_SECRET: &str = "stored";

/// The value under one key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// The index of the entry that last changed the record.
    pub revision: LogIndex,
    /// The record's value, as JSON.
    pub body: Arc<str>,
    /// The objects that it references, which backups include and garbage collection keeps.
    pub objects: Vector<ObjectRef>,
}

/// A conditional change of one record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordChange {
    /// The record's key, such as `channel/sms`.
    pub key: String,
    /// The state that the record must have before the entry.
    pub expected: Expected,
    /// What happens to the record.
    pub action: RecordAction,
}

/// The precondition of a [`RecordChange`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Expected {
    /// No precondition.
    Any,
    /// The record does not exist.
    Absent,
    /// The record exists and has this revision.
    Revision(LogIndex),
}

/// What happens to a record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RecordAction {
    /// Creates or changes it.
    Put {
        /// The new body. `None` keeps the body, and requires that the record exists.
        body: Option<String>,
        /// The change of its objects.
        objects: ObjectChange,
    },
    /// Removes it, if it exists.
    Delete,
}

/// A change of the objects that a record references. An object that no record references any more
/// is garbage, and a later entry must not reference it again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ObjectChange {
    /// Adds these objects at the end of the record's list.
    Append(Vec<ObjectRef>),
    /// Replaces the record's list with these objects.
    Replace(Vec<ObjectRef>),
}

/// The part of a `channel/NAME` record that decides its feature level. `tagma-delivery` defines the
/// whole body.
#[derive(Deserialize)]
struct ChannelBody {
    document: ChannelKeys,
}

/// The keys of a channel document that were added after [`RECORDS_LEVEL`].
#[derive(Deserialize)]
struct ChannelKeys {
    tag_alerts: Option<IgnoredAny>,
    third_party: Option<IgnoredAny>,
    cost: Option<IgnoredAny>,
}

/// The settings of each kind of connector at [`GOVERNANCE_LEVEL`].
const FIRST_CONNECTOR_SETTINGS: [(&str, &str); 3] = [
    (
        "database",
        "url query cursor delay timeout null_clears resend_changed password tls_ca \
         tls_certificate tls_key",
    ),
    (
        "kafka",
        "brokers topic cluster from ignore_unknown skip_deleted tls tls_ca tls_certificate tls_key \
         sasl_mechanism username password",
    ),
    (
        "bucket",
        "url access_key_id secret_access_key region endpoint path_style format encoding delimiter \
         sheet exclude",
    ),
];

/// The settings that each kind of channel had before [`GUARDS_LEVEL`], besides `endpoint` and
/// `timeout_ms`. A kind is matched by the prefix of its name.
const FIRST_CHANNEL_SETTINGS: [(&str, &str); 13] = [
    ("sandbox", ""),
    ("webhook", "url secret idempotent concurrency"),
    (
        "email",
        "host port security username password ca_certificate from reply_to unsubscribe_text",
    ),
    (
        "aliyun_sms",
        "access_key_id access_key_secret sign_name callback_token",
    ),
    ("jpush", "app_key master_secret apns_production"),
    (
        "wecom",
        "corp_id secret agent_id group callback_token callback_key",
    ),
    ("wechat", "app_id secret callback_token callback_key"),
    ("miniprogram", "app_id secret callback_token callback_key"),
    (
        "kafka",
        "brokers topic tls tls_ca tls_certificate tls_key sasl_mechanism username password",
    ),
    (
        "files",
        "location access_key_id secret_access_key region path_style",
    ),
    ("tencent_ads", "account_id access_token id_type"),
    ("ocean_engine", "advertiser_id access_token id_type"),
    ("meta_ads", "account_id access_token id_type country_code"),
];

/// The settings of connectors and channels that could be secrets before [`GUARDS_LEVEL`].
const FIRST_SECRET_SETTINGS: &str = "secret password ca_certificate access_key_id \
    access_key_secret secret_access_key master_secret callback_token callback_key tls_ca \
    tls_certificate tls_key access_token";

/// Whether `settings` has a key that the space-separated list `known` lacks, or uses a stored
/// secret.
fn has_later_setting(settings: &serde_json::Value, known: &str) -> bool {
    let is_in = |list: &str, key: &str| list.split(' ').any(|own| own == key);
    let mut settings = settings.as_object().into_iter().flatten();
    settings.any(|(key, value)| {
        !is_in(known, key) || (value == STORED_SECRET && is_in(FIRST_SECRET_SETTINGS, key))
    })
}

impl RecordChange {
    /// Sets the body of a record and keeps its objects.
    pub fn put(key: impl Into<String>, expected: Expected, body: String) -> Self {
        Self {
            key: key.into(),
            expected,
            action: RecordAction::Put {
                body: Some(body),
                objects: ObjectChange::Append(Vec::new()),
            },
        }
    }

    /// Removes a record.
    pub fn delete(key: impl Into<String>, expected: Expected) -> Self {
        Self {
            key: key.into(),
            expected,
            action: RecordAction::Delete,
        }
    }

    /// The document's kind and name, if the record holds a document, as `channel/NAME` does.
    pub fn document(&self) -> Option<(&str, Name)> {
        match self.key.split_once('/')? {
            (
                kind @ ("channel" | "campaign" | "policy" | "connector" | "message" | "export"
                | "slot"),
                name,
            ) => Some((kind, Name::new(name).ok()?)),
            _ => None,
        }
    }

    /// Whether the record is a channel, campaign or slot. The first one creates the outcomes table.
    pub fn is_delivery_document(&self) -> bool {
        matches!(self.document(), Some(("channel" | "campaign" | "slot", _)))
    }

    /// The feature level from which it may be proposed.
    pub(super) fn level(&self) -> u32 {
        match self.key.split_once('/') {
            // Older versions cannot run any connector once one has an unknown setting.
            Some(("connector", _)) if self.has_later_connector_setting() => ROW_CHANGES_LEVEL,
            Some(("policy" | "connector" | "change" | "retired", _)) => GOVERNANCE_LEVEL,
            // Older versions reject a campaign that has an unknown key.
            Some(("campaign", _)) if self.sets_confirm_above() => GUARDS_LEVEL,
            // Older versions show the rows of the outcomes table whatever their confidentiality.
            Some(("outcomes", _)) => super::GUARDS_LEVEL,
            // Older versions would keep a secret or OAuth record after its owner is deleted.
            Some(("secret" | "oauth", _)) if self.action != RecordAction::Delete => GUARDS_LEVEL,
            // Older versions would keep a channel's test result after the channel is deleted.
            Some(("channel-test", _)) if self.action != RecordAction::Delete => {
                super::ANALYSIS_LEVEL
            }
            // Older versions have no saved messages, and cannot serve tracked links.
            Some(("message" | "link" | "clicks", _)) if self.action != RecordAction::Delete => {
                super::JOURNEYS_LEVEL
            }
            // Older versions would neither write nor delete the snapshots of scheduled exports.
            Some(("export" | "export-state" | "export-purge", _)) => super::PRIVACY_LEVEL,
            // Older versions would never complete privacy requests, such as erasures.
            Some(("privacy", _)) => super::PRIVACY_LEVEL,
            // Older versions would send to people whom a consent column marks as opted out.
            Some(("consent-column", _)) => super::BUSINESS_EVENTS_LEVEL,
            // Older versions neither apply these opt-outs nor remove erased people from them.
            Some(("consent-record" | "consent-table", _)) => super::CONSENT_LEVEL,
            // Older versions neither read these records nor remove erased people from them.
            Some(("consent-statements" | "reply", _)) => super::SAFE_DEFAULTS_LEVEL,
            // Older versions would keep these records after their table is deleted.
            Some(("table-check", _)) => super::NEXT_FILE_LEVEL,
            // Older versions would not create the outcomes table.
            Some(("slot", _)) => super::SLOTS_LEVEL,
            // Older versions would send to suppressed and opted-out addresses.
            Some(("suppression" | "account-opt-outs", _)) => super::GUARDS_LEVEL,
            // Older versions reject a channel that has an unknown key.
            Some(("channel", _)) if self.sets(|keys| keys.third_party) => super::PRIVACY_LEVEL,
            Some(("channel", _)) if self.sets(|keys| keys.cost) => super::JOURNEYS_LEVEL,
            Some(("channel", _)) if self.has_later_channel_setting() => GUARDS_LEVEL,
            Some(("channel", _)) if self.sets(|keys| keys.tag_alerts) => GOVERNANCE_LEVEL,
            _ => RECORDS_LEVEL,
        }
    }

    /// The new body as JSON; null if the change sets none, or if it is not valid JSON.
    fn new_body(&self) -> serde_json::Value {
        match &self.action {
            RecordAction::Put {
                body: Some(body), ..
            } => serde_json::from_str(body).unwrap_or_default(),
            _ => serde_json::Value::Null,
        }
    }

    /// Whether the new body has a setting that [`FIRST_CONNECTOR_SETTINGS`] lacks, or a stored
    /// secret.
    fn has_later_connector_setting(&self) -> bool {
        let body = self.new_body();
        let mut kinds = FIRST_CONNECTOR_SETTINGS.iter();
        kinds.any(|(kind, known)| has_later_setting(&body["document"][kind], known))
    }

    /// Whether the new body has a setting that [`FIRST_CHANNEL_SETTINGS`] lacks, or a stored
    /// secret.
    fn has_later_channel_setting(&self) -> bool {
        let document = &self.new_body()["document"];
        let kind = document["kind"].as_str().unwrap_or_default();
        FIRST_CHANNEL_SETTINGS.iter().any(|(start, known)| {
            let known = format!("{known} endpoint timeout_ms");
            kind.starts_with(start) && has_later_setting(&document["settings"], &known)
        })
    }

    /// Whether the new body is that of a campaign with `confirm_above`.
    fn sets_confirm_above(&self) -> bool {
        let RecordAction::Put {
            body: Some(body), ..
        } = &self.action
        else {
            return false;
        };
        let body: serde_json::Value = serde_json::from_str(body).unwrap_or_default();
        !body["spec"]["confirm_above"].is_null()
    }

    /// Whether the new body is a channel document in which the key that `key` selects is set.
    fn sets(&self, key: fn(ChannelKeys) -> Option<IgnoredAny>) -> bool {
        let RecordAction::Put {
            body: Some(body), ..
        } = &self.action
        else {
            return false;
        };
        serde_json::from_str::<ChannelBody>(body).is_ok_and(|body| key(body.document).is_some())
    }

    fn conflict(&self, problem: &str) -> Refusal {
        let subject = match self.document() {
            Some((kind, name)) => format!("{kind} `{name}`"),
            None => format!("record `{}`", self.key),
        };
        Refusal::new(ErrorKind::Conflict, format!("{subject} {problem}"))
            .with_diagnostic(Diagnostic::new("concurrent_change"))
    }

    fn check(&self, current: Option<&Record>) -> Result<(), Refusal> {
        match (self.expected, current) {
            (Expected::Absent, Some(_)) => Err(self.conflict("already exists")),
            (Expected::Revision(_), None) => Err(self.conflict("was deleted concurrently")),
            (Expected::Revision(expected), Some(record)) if expected != record.revision => {
                Err(self.conflict("was changed concurrently: read it again and retry"))
            }
            _ => Ok(()),
        }
    }
}

impl Catalog {
    /// The records whose keys start with `prefix`, in order, each with the rest of its key.
    pub fn records_under<'c>(
        &'c self,
        prefix: &'c str,
    ) -> impl Iterator<Item = (&'c str, &'c Record)> {
        let records = self.records.range::<_, String>(prefix.to_owned()..);
        records.map_while(move |(key, record)| Some((key.strip_prefix(prefix)?, record)))
    }
}

/// Applies all changes in order, or none. Expectations refer to the records before the first
/// change. Returns the keys of the objects that were removed from a record.
///
/// # Errors
/// Conflict if an expectation fails, or if a change keeps the body of a missing record.
pub fn apply_record_changes(
    records: &mut OrdMap<String, Record>,
    index: LogIndex,
    changes: &[RecordChange],
) -> Result<Vec<String>, Refusal> {
    let (mut staged, mut dropped) = (records.clone(), Vec::new());
    for change in changes {
        change.check(records.get(&change.key))?;
        let (old_body, mut objects) = match staged.remove(&change.key) {
            Some(record) => (Some(record.body), record.objects),
            None => (None, Vector::new()),
        };
        let RecordAction::Put { body, objects: new } = &change.action else {
            dropped.extend(objects.into_iter().map(|object| object.key));
            continue;
        };
        let body = body.as_deref().map(Arc::from).or(old_body);
        let body = body.ok_or_else(|| change.conflict("does not exist"))?;
        match new {
            ObjectChange::Append(new) => objects.extend(new.iter().cloned()),
            ObjectChange::Replace(new) => {
                let kept: BTreeSet<&String> = new.iter().map(|object| &object.key).collect();
                let old = std::mem::replace(&mut objects, new.iter().cloned().collect());
                let old = old.into_iter().map(|object| object.key);
                dropped.extend(old.filter(|key| !kept.contains(key)));
            }
        }
        let record = Record {
            revision: index,
            body,
            objects,
        };
        staged.insert(change.key.clone(), record);
    }
    *records = staged;
    Ok(dropped)
}
