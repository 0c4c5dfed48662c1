//! Tag definitions, and the types of their settings.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use serde::{Deserialize, Serialize};

use super::{Concept, Name, TagForm, TagRefresh, TagTest, UniqueText, ValueLabel};
use crate::{
    limits::TAG_HISTORY_DEFAULT,
    segment::{Expr, Warning},
    sql_views::split_views,
    value::{Value, ValueType},
};

/// The type of a tag's values.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum TagKind {
    /// `true` or `false`.
    Bool,
    /// One string out of a few distinct ones, without an order.
    Category,
    /// A set of strings out of a few distinct ones.
    Set,
    /// Int64.
    Int,
    /// A decimal number, stored as an Int64 that is scaled by 10 to the power of `scale`.
    #[strum(to_string = "decimal({precision},{scale})")]
    Decimal {
        /// Digits, 1 to 18.
        precision: u8,
        /// Digits after the point, 0 to `precision`.
        scale: u8,
    },
    /// A date, as days since 1970-01-01.
    Date,
    /// UTC microseconds.
    Timestamp,
    /// One string that usually differs for each person, such as a name or an address.
    Text,
}

impl TagKind {
    /// Whether values are ordered: numbers, dates and timestamps.
    pub fn is_ordered(self) -> bool {
        match self {
            Self::Int | Self::Decimal { .. } | Self::Date | Self::Timestamp => true,
            Self::Bool | Self::Category | Self::Set | Self::Text => false,
        }
    }

    /// The type that the tag has in an expression.
    pub fn value_type(self) -> ValueType {
        match self {
            Self::Bool => ValueType::Bool,
            Self::Category | Self::Text => ValueType::Text,
            Self::Set => ValueType::Set,
            Self::Int => ValueType::Int,
            Self::Decimal { scale, .. } => ValueType::Decimal(scale),
            Self::Date => ValueType::Date,
            Self::Timestamp => ValueType::Timestamp,
        }
    }
}

/// A tag's level of abstraction, from raw data to business meaning.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum TagLevel {
    /// Straight from a source.
    Base,
    /// Computed from base facts.
    Derived,
    /// A business judgement.
    Business,
}

/// How confidential a tag or column is, from least to most.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize,
)]
#[serde(rename_all = "snake_case")]
#[derive(strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Sensitivity {
    /// Not confidential.
    Public,
    /// Visible to the platform's users.
    #[default]
    Internal,
    /// Private by law or to the person, such as health, income or religion.
    Sensitive,
    /// Visible only to users with the highest clearance.
    Restricted,
}

impl Sensitivity {
    /// All levels, from the most open one.
    pub const ALL: [Self; 4] = [
        Self::Public,
        Self::Internal,
        Self::Sensitive,
        Self::Restricted,
    ];

    /// The level with this name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|known| known.name() == name)
    }

    /// Its name in documents.
    pub fn name(self) -> &'static str {
        self.into()
    }

    fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

impl TagLevel {
    /// As it is written in a document.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// What happens to people for whom a run returns no value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OnMissing {
    /// They have no value.
    Empty,
    /// They keep their value from the previous version.
    KeepLast,
}

impl OnMissing {
    /// As it is written in a document.
    pub fn name(self) -> &'static str {
        match self {
            Self::Empty => "empty",
            Self::KeepLast => "keep_last",
        }
    }
}

/// The stage of a tag's life cycle. Before it is published, a tag exists only in a change request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TagStatus {
    /// In normal use.
    #[default]
    Published,
    /// Still computed, but accepts no new readers.
    Deprecated,
    /// Only in documents: applying one removes the tag and archives its definition.
    Retired,
}

impl TagStatus {
    /// As it is written in a document.
    pub fn name(self) -> &'static str {
        match self {
            Self::Published => "published",
            Self::Deprecated => "deprecated",
            Self::Retired => "retired",
        }
    }

    /// Whether it is the default status.
    pub fn is_published(&self) -> bool {
        *self == Self::Published
    }
}

/// A declared tag.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TagDefinition {
    /// Its name.
    pub name: Name,
    /// The type of its values.
    pub kind: TagKind,
    /// `SELECT oneid, … AS value`, after the declaration of its SQL dialect if it has one. It is
    /// empty for rule, lookalike and predicted tags.
    pub sql: String,
    /// Base, derived or business.
    pub level: TagLevel,
    /// Path of the folder that it is shown in, levels separated by `/`.
    pub category: Option<String>,
    /// The responsible person or team.
    pub owner: Option<String>,
    /// Display name by language code (`zh`, `en`).
    pub display: BTreeMap<String, String>,
    /// A one-sentence description.
    pub description: Option<String>,
    /// The time zone for its dates and schedule; `None` means the cluster's.
    pub timezone: Option<String>,
    /// What happens to people for whom a run returns no value.
    pub on_missing: OnMissing,
    /// The number of versions that it keeps, at least 1. Versions that are in use are kept too.
    pub history: u32,
    /// How confidential its values are.
    #[serde(default, skip_serializing_if = "Sensitivity::is_default")]
    pub sensitivity: Sensitivity,
    /// The column that it copies, if its document has `source`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<TagSource>,
    /// An alternative to SQL: ordered conditions, of which the first match gives the value.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rules: Vec<TagRule>,
    /// The structured definition, such as `aggregate` or `rfm`, from which any `sql` is derived.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub form: Option<Box<TagForm>>,
    /// Its schedule, as a cron expression in its time zone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schedule: Option<String>,
    /// The tests that new values must pass before they are published.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tests: Vec<TagTest>,
    /// Whether its values are updated as rows arrive, and not only by runs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub live: bool,
    /// The stage of its life cycle.
    #[serde(default, skip_serializing_if = "TagStatus::is_published")]
    pub status: TagStatus,
    /// The tag to use instead of this deprecated or retired one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaced_by: Option<Name>,
    /// Whether it runs when its inputs change. `None`: the document leaves that to the default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refresh: Option<TagRefresh>,
    /// Set if its values identify something, such as names or member numbers, instead of groups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<UniqueText>,
    /// The display order and the labels of its values. The tag can also have unlisted values.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<ValueLabel>,
    /// Its business meaning. No two tags have the same concept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub concept: Option<Concept>,
    /// `sql`, preceded by the declarations of the views of `events`, or of the default dialect if
    /// that affects it; `None` if it needs neither. It is derived again when one of `events`
    /// changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expanded_sql: Option<String>,
    /// The business events that `sql` reads.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub events: BTreeSet<Name>,
}

impl TagDefinition {
    /// A tag with a name, a kind and SQL, and defaults for everything else.
    pub fn new(name: Name, kind: TagKind, sql: &str) -> Self {
        Self {
            name,
            kind,
            sql: sql.to_owned(),
            level: TagLevel::Derived,
            category: None,
            owner: None,
            display: BTreeMap::new(),
            description: None,
            timezone: None,
            on_missing: OnMissing::Empty,
            history: TAG_HISTORY_DEFAULT,
            sensitivity: Sensitivity::default(),
            source: None,
            rules: Vec::new(),
            form: None,
            schedule: None,
            tests: Vec::new(),
            live: false,
            status: TagStatus::Published,
            replaced_by: None,
            refresh: None,
            text: None,
            values: Vec::new(),
            concept: None,
            expanded_sql: None,
            events: BTreeSet::new(),
        }
    }

    /// The SQL that workers run: `expanded_sql` if there is one, and otherwise `sql`.
    pub fn executed_sql(&self) -> &str {
        self.expanded_sql.as_deref().unwrap_or(&self.sql)
    }

    /// [`Self::executed_sql`] without the views of business events.
    pub fn query_sql(&self) -> &str {
        split_views(self.executed_sql()).1
    }

    /// The document key that defines its values, such as `sql`, `rules` or `aggregate`.
    pub fn method(&self) -> &'static str {
        match (&self.form, &self.source) {
            (Some(form), _) => form.key(),
            (None, Some(_)) => "source",
            (None, None) if self.rules.is_empty() => "sql",
            (None, None) => "rules",
        }
    }

    /// The warning for its readers, if it is deprecated.
    pub fn deprecation(&self) -> Option<Warning> {
        (self.status == TagStatus::Deprecated).then(|| Warning::DeprecatedTag {
            tag: self.name.clone(),
            replacement: self.replaced_by.clone(),
        })
    }

    /// Whether its author wrote SQL.
    pub fn is_written_in_sql(&self) -> bool {
        self.method() == "sql"
    }
}

/// A column that a tag copies from an `attributes` table, or that its model reads.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TagSource {
    /// The table.
    pub table: Name,
    /// Its column.
    pub column: Name,
}

impl TagSource {
    /// The SQL of a tag that copies this column.
    pub fn sql(&self) -> String {
        let Self { table, column } = self;
        format!("SELECT oneid, \"{column}\" AS value FROM \"{table}\"")
    }
}

impl fmt::Display for TagSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.table, self.column)
    }
}

/// A condition, and the value for the people whose first matching condition it is.
#[derive(Debug, Clone, Eq, Serialize, Deserialize)]
pub struct TagRule {
    /// The condition as its author wrote it, in the segment language.
    pub when: String,
    /// The parsed form of `when`.
    pub expr: Expr,
    /// The value to assign. It is of the tag's kind, and never NULL.
    pub value: Value,
    /// Its line in the source file, for error messages. It is not stored.
    #[serde(skip)]
    pub line: u32,
}

/// Ignores `line`, so moving a rule within its file is not a change.
impl PartialEq for TagRule {
    fn eq(&self, other: &Self) -> bool {
        let Self {
            when,
            expr,
            value,
            line: _,
        } = self;
        (when, expr, value) == (&other.when, &other.expr, &other.value)
    }
}
