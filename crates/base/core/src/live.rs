//! What workers need to keep a version of a live tag up to date without another run.
//!
//! The recipe is stored in the version's manifest. The versions of its input tags depend on the
//! index that is read, so each request names them in a [`VersionKey`].

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use serde::{Deserialize, Serialize};

use crate::{
    id::{AsOf, LogIndex},
    job::RulePlan,
    schema::{Name, TableSchema, TagDefinition, TagKind},
};

/// How a version of a live tag was computed, so that it can be computed again for some people.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LiveRecipe {
    /// The log index at which the tag run read its data.
    pub index: LogIndex,
    /// The tag's `now()`.
    pub as_of: AsOf,
    /// The cluster's time zone.
    pub zone: String,
    /// The tag as it was run: rules, or per-person SQL with population-wide parameters as literals.
    pub tag: TagDefinition,
    /// The bound conditions of a tag of rules.
    pub rules: Option<RulePlan>,
    /// The tables that the tag reads.
    pub tables: Vec<TableSchema>,
    /// The columns of `people` that the tag's SQL may name.
    pub columns: Vec<(Name, TagKind)>,
    /// The other tags that the tag reads directly.
    pub inputs: BTreeSet<Name>,
}

/// A tag version as a request names it. Its text is the manifest key, followed by
/// ` name=since@manifest` for each input. Tag names and object keys contain no spaces.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct VersionKey {
    /// The key of the version's manifest.
    pub manifest: String,
    /// The tags that a live version reads, directly or through other live versions. If it reads
    /// tags and this is empty, its values are read as they were published.
    pub inputs: BTreeMap<Name, InputVersion>,
}

/// The version of an input tag at the index that is read.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct InputVersion {
    /// The key of its manifest; empty if the tag was never published.
    pub manifest: String,
    /// The index from which that manifest is the tag's newest.
    pub since: LogIndex,
}

impl VersionKey {
    /// Reads the text that [`fmt::Display`] writes. Any other text is a plain manifest key.
    pub fn parse(key: &str) -> Self {
        let input = |text: &str| {
            let (name, version) = text.split_once('=')?;
            let (since, manifest) = version.split_once('@')?;
            let version = InputVersion {
                manifest: manifest.to_owned(),
                since: LogIndex(since.parse().ok()?),
            };
            Some((Name::new(name).ok()?, version))
        };
        let parsed = key.split_once(' ').and_then(|(manifest, inputs)| {
            Some((
                manifest,
                inputs.split(' ').map(input).collect::<Option<_>>()?,
            ))
        });
        let (manifest, inputs) = parsed.unwrap_or((key, BTreeMap::new()));
        Self {
            manifest: manifest.to_owned(),
            inputs,
        }
    }
}

impl fmt::Display for VersionKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.manifest)?;
        for (name, InputVersion { manifest, since }) in &self.inputs {
            write!(f, " {name}={}@{manifest}", since.0)?;
        }
        Ok(())
    }
}

/// How the aggregate of a person's new rows is combined with their current value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Joining {
    /// `count` and `sum`: the two values are added.
    Sum,
    /// `min`: the smaller value is kept.
    Least,
    /// `max`: the larger value is kept.
    Greatest,
    /// `first_value`: the value of the earlier row is kept.
    First,
    /// `last_value`: the value of the later row is kept.
    Last,
}

impl Joining {
    /// Whether the row's time decides which value is kept, so that the time must be stored too.
    pub fn is_by_moment(self) -> bool {
        matches!(self, Self::First | Self::Last)
    }
}

/// The predecessor of [`LiveRecipe`], which logs below feature level 6 contain. It supports only
/// one aggregate of one table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LiveBase {
    /// The log index up to which the published values include rows.
    pub index: LogIndex,
    /// The SQL that computed the values.
    pub sql: String,
    /// The time zone of that SQL.
    pub zone: String,
    /// The only table that the SQL reads, as declared at `index`, with its time zone filled in.
    pub table: TableSchema,
    /// How new rows update the values.
    pub joining: Joining,
}
