//! The `export:` document: which data is written as Parquet snapshots, when, and where to.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{
    fields::Fields,
    key_values::{Definition, Said},
    node::Node,
    write::ToDocument,
    yaml::{Content, Entry},
};
use crate::{
    outbound::DeliveryPurpose,
    schema::{MaxAge, Name},
};

const KEEP_DEFAULT: u32 = 3;

/// The maximum of `keep`. It is limited because every retained snapshot is listed in the catalog.
const KEEP_MAX: u32 = 100;

const MAX_AGE_DEFAULT: &str = "7d";

const SETTING_BYTES_MAX: usize = 1_024;

/// A scheduled export.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExportDefinition {
    /// Its name, which is also that of its directory in the destination.
    pub name: Name,
    /// A cron expression. `None`: it runs only on request.
    pub schedule: Option<String>,
    /// The time zone of the schedule. `None`: the cluster's.
    pub timezone: Option<String>,
    /// Where the snapshots are written.
    pub destination: ExportDestination,
    /// The tags that become columns.
    pub tags: ExportedNames,
    /// The segments whose members are listed.
    pub segments: ExportedNames,
    /// The identifier types whose values are listed.
    pub identifiers: Vec<Name>,
    /// Whether the OneIDs of merged people are listed.
    pub aliases: bool,
    /// Whether the files go to a third party, so that people who refuse sharing are omitted.
    pub third_party: bool,
    /// Whether the files stay inside the business, so that a marketing export may include people
    /// who refuse sharing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub internal: bool,
    /// What the files are for. `None`: marketing if they have contact details.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub purpose: Option<DeliveryPurpose>,
    /// The number of complete snapshots that are retained.
    pub keep: u32,
    /// The age at which a snapshot is deleted, even the newest one.
    pub max_age: MaxAge,
}

/// A directory or a bucket prefix. The keys are the settings of a `files` channel.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExportDestination {
    /// An absolute path or a bucket URL, without a final `/`.
    pub location: String,
    /// The bucket's region.
    pub region: Option<String>,
    /// The URL of the bucket's service.
    pub endpoint: Option<String>,
    /// Whether the bucket's name goes in the path of URLs.
    pub path_style: bool,
    /// The bucket's access key ID, as a reference to a secret: `env:NAME` or `file:/PATH`.
    pub access_key_id: Option<String>,
    /// The bucket's secret access key, as a reference to a secret.
    pub secret_access_key: Option<String>,
}

/// The tags or the segments of an export.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ExportedNames {
    /// All that the export's author may see when a snapshot is written.
    All,
    /// These, in this order.
    Listed(Vec<Name>),
}

impl ExportedNames {
    /// The names that the document lists.
    pub fn listed(&self) -> &[Name] {
        match self {
            Self::All => &[],
            Self::Listed(names) => names,
        }
    }

    fn node(&self) -> Option<Node> {
        match self {
            Self::All => Some(Node::Text("all".to_owned())),
            Self::Listed(names) => list(names),
        }
    }
}

pub(super) fn export(fields: &mut Fields<'_>) -> Option<ExportDefinition> {
    let name = fields.required_name("export");
    let schedule = fields.schedule();
    let timezone = fields.timezone("timezone");
    fields.require("destination");
    let hint = "for example {location: /srv/exports}";
    let destination = fields.record("destination", hint, destination);
    if !["tags", "segments", "identifiers", "aliases"]
        .iter()
        .any(|key| fields.has(key))
    {
        let hint = "add `tags`, `segments`, `identifiers` or `aliases`";
        fields.fault(fields.first_line(), "the export has no contents", hint);
    }
    let (tags, segments) = (selection(fields, "tags"), selection(fields, "segments"));
    let identifiers = names(fields, "identifiers");
    let (aliases, third_party) = (flag(fields, "aliases"), flag(fields, "third_party"));
    let internal = flag(fields, "internal");
    if internal && third_party {
        let problem = "an export cannot be both `internal` and for a `third_party`";
        fields.fault(fields.first_line(), problem, "remove one of the two keys");
    }
    let purposes = DeliveryPurpose::ALL.map(|one| (one.name(), one));
    let purpose = fields.choice("purpose", &purposes);
    let keep = fields.count("keep", 1, KEEP_MAX).unwrap_or(KEEP_DEFAULT);
    let default_age = (MAX_AGE_DEFAULT.to_owned(), fields.first_line());
    let (age, line) = fields.text("max_age").unwrap_or(default_age);
    let max_age = age.parse::<MaxAge>();
    let max_age = max_age.map_err(|error| fields.fault(line, error, "")).ok();
    Some(ExportDefinition {
        name: name?,
        schedule,
        timezone,
        destination: destination?,
        tags,
        segments,
        identifiers,
        aliases,
        third_party,
        internal,
        purpose,
        keep,
        max_age: max_age?,
    })
}

fn flag(fields: &mut Fields<'_>, key: &'static str) -> bool {
    fields.flag(key).is_some_and(|(is_set, _)| is_set)
}

fn selection(fields: &mut Fields<'_>, key: &'static str) -> ExportedNames {
    let is_word =
        |entry: &Entry| entry.key == key && matches!(entry.value.content, Content::Scalar(..));
    if !fields.remaining().any(is_word) {
        return ExportedNames::Listed(names(fields, key));
    }
    if let Some((_, line)) = fields.text(key).filter(|(word, _)| word != "all") {
        let problem = format!("`{key}` must be a list or `all`");
        fields.fault(line, problem, "for example [a, b]");
    }
    ExportedNames::All
}

fn names(fields: &mut Fields<'_>, key: &'static str) -> Vec<Name> {
    let (mut names, mut seen) = (Vec::new(), BTreeSet::new());
    for (text, line) in fields.lines(key) {
        match fields.name(&text, line) {
            Some(name) if seen.insert(name.clone()) => names.push(name),
            Some(name) => fields.fault(line, format!("`{key}` lists `{name}` twice"), ""),
            None => {}
        }
    }
    names
}

/// Reads `destination`. Errors never quote a value, which could be a misplaced secret.
fn destination(fields: &mut Fields<'_>) -> Option<ExportDestination> {
    fields.require("location");
    let line = fields.line_of("location");
    let location = setting(fields, "location");
    let found = ExportDestination {
        location: location
            .as_deref()
            .unwrap_or("")
            .trim_end_matches('/')
            .into(),
        region: setting(fields, "region"),
        endpoint: setting(fields, "endpoint"),
        path_style: flag(fields, "path_style"),
        access_key_id: secret(fields, "access_key_id"),
        secret_access_key: secret(fields, "secret_access_key"),
    };
    let is_bucket = location?.contains("://");
    let is_located = found.region.is_some() || found.endpoint.is_some();
    let keys = [&found.access_key_id, &found.secret_access_key].map(Option::is_some);
    let problem = if !is_bucket && !found.location.starts_with('/') {
        "`location` must be an absolute directory, or an s3://, oss:// or cos:// URL"
    } else if !is_bucket && (is_located || found.path_style || keys.contains(&true)) {
        "a directory has no setting besides `location`"
    } else if is_bucket && !is_located {
        "a bucket requires `region` or `endpoint`"
    } else if is_bucket && keys.contains(&false) {
        "a bucket requires `access_key_id` and `secret_access_key`"
    } else {
        return Some(found);
    };
    fields.fault(line, problem, "");
    None
}

fn setting(fields: &mut Fields<'_>, key: &'static str) -> Option<String> {
    let (text, line) = fields.text(key)?;
    if text.len() > SETTING_BYTES_MAX {
        let problem = format!("`{key}` can have at most {SETTING_BYTES_MAX} bytes");
        fields.fault(line, problem, "");
    }
    Some(text)
}

fn secret(fields: &mut Fields<'_>, key: &'static str) -> Option<String> {
    let line = fields.line_of(key);
    let text = setting(fields, key)?;
    if !text.starts_with("env:") && !text.starts_with("file:/") {
        let problem = format!("`{key}` must be a reference to a secret");
        fields.fault(line, problem, "write env:NAME or file:/ABSOLUTE/PATH");
    }
    Some(text)
}

fn list(names: &[Name]) -> Option<Node> {
    let items = names.iter().map(|name| Node::Text(name.to_string()));
    (!names.is_empty()).then(|| Node::List(items.collect()))
}

fn text(value: Option<&str>) -> Option<Node> {
    value.map(|text| Node::Text(text.to_owned()))
}

fn if_set(flag: bool) -> Option<Node> {
    flag.then_some(Node::Flag(true))
}

fn map(keys: &[(&'static str, Option<Node>)]) -> Node {
    let present = keys
        .iter()
        .filter_map(|(key, node)| Some(((*key).to_owned(), node.clone()?)));
    Node::Map(present.collect())
}

impl ExportDestination {
    /// Whether both destinations are the same directory or prefix, whatever their credentials.
    pub fn is_same_place(&self, other: &Self) -> bool {
        self.location == other.location && self.endpoint == other.endpoint
    }

    fn node(&self) -> Node {
        map(&[
            ("location", text(Some(&self.location))),
            ("region", text(self.region.as_deref())),
            ("endpoint", text(self.endpoint.as_deref())),
            ("path_style", if_set(self.path_style)),
            ("access_key_id", text(self.access_key_id.as_deref())),
            ("secret_access_key", text(self.secret_access_key.as_deref())),
        ])
    }
}

impl ExportDefinition {
    /// The keys of its document, beginning with the name.
    fn keys(&self) -> [(&'static str, Option<Node>); 13] {
        let Self {
            name,
            schedule,
            timezone,
            destination,
            tags,
            segments,
            identifiers,
            aliases,
            third_party,
            internal,
            purpose,
            keep,
            max_age,
        } = self;
        [
            ("export", text(Some(name.as_str()))),
            ("schedule", text(schedule.as_deref())),
            ("timezone", text(timezone.as_deref())),
            ("destination", Some(destination.node())),
            ("tags", tags.node()),
            ("segments", segments.node()),
            ("identifiers", list(identifiers)),
            // Always written, so that the document has contents even if all its lists are empty.
            ("aliases", Some(Node::Flag(*aliases))),
            ("third_party", if_set(*third_party)),
            ("internal", if_set(*internal)),
            ("purpose", text(purpose.map(DeliveryPurpose::name))),
            ("keep", Some(Node::Number(*keep))),
            ("max_age", Some(Node::Text(max_age.to_string()))),
        ]
    }
}

impl ToDocument for ExportDefinition {
    fn to_document(&self) -> Node {
        map(&self.keys())
    }
}

impl Definition for ExportDefinition {
    fn said(&self) -> Said {
        let keys = self.keys().into_iter().skip(1);
        let said = keys.filter_map(|(key, node)| match node? {
            Node::Text(text) => Some((key, text)),
            other => Some((key, other.inline())),
        });
        said.collect()
    }
}
