//! Tables: kind, columns, time, identifiers.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use serde::{Deserialize, Serialize};

use super::{Derivation, Guests, MaxAge, Name, NestedType, OutcomeFilter, Parent, Sensitivity};

/// The columns that every table has, and that no file may contain.
///
/// - `oneid`, Int64: the row's person.
/// - `_seq`, Int64: its [`crate::RowSeq`].
/// - `_from`, Int64: the index from which it is visible under this person; null means its arrival.
/// - `_origin`, Int64: the OneID under which it was first written; null means `oneid`.
/// - `_ids`, Binary: its identifiers that no rule dropped, as the first
///   [`crate::groups::MARK_BYTES`] bytes of each hash, ascending; null if they were not kept.
pub const HIDDEN_COLUMNS: [&str; 5] = ["oneid", "_seq", "_from", "_origin", "_ids"];

/// The text column by which an `attributes` row clears values: it lists column names, separated by
/// commas or spaces. It is an ordinary column, which exists only if the table declares it.
pub const CLEAR_COLUMN: &str = "_clear";

/// The nullable boolean column by which a written row deletes its key, or a person's attributes.
/// Every table except an `events` table accepts it without declaring it.
pub const DELETED_COLUMN: &str = "_deleted";

/// The names in a value of [`CLEAR_COLUMN`], as written. Compare them ignoring ASCII case.
pub fn cleared_names(text: &str) -> impl Iterator<Item = &str> {
    text.split([',', ' ']).filter(|name| !name.is_empty())
}

/// The kind of a table, which decides how its rows replace or add to each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum TableKind {
    /// Append only: every row counts.
    Events,
    /// For each person and column, the latest non-null value applies, unless a later row has
    /// cleared it ([`CLEAR_COLUMN`]).
    Attributes,
    /// For each key, within its [`KeyScope`], the row with the highest version applies.
    Keyed,
    /// Rows without a person, copied to every shard. For each key, the highest version applies.
    Reference,
}

impl TableKind {
    /// Every kind.
    pub const ALL: [Self; 4] = [Self::Events, Self::Attributes, Self::Keyed, Self::Reference];

    /// As it is written: `events`, `attributes`, `keyed`, `reference`.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// The kind of that name.
    pub fn named(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.name() == text)
    }

    /// Whether rows with the same key replace each other.
    pub fn has_key(self) -> bool {
        matches!(self, Self::Keyed | Self::Reference)
    }

    /// Whether its rows belong to people.
    pub fn is_of_people(self) -> bool {
        self != Self::Reference
    }
}

/// Where the key of a `keyed` table is unique.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum KeyScope {
    /// A key identifies one row of each person.
    Person,
    /// A key identifies one row of the whole table, whichever person has it.
    Table,
}

impl KeyScope {
    /// Every scope.
    pub const ALL: [Self; 2] = [Self::Person, Self::Table];

    /// The name in documents: `person` or `table`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Person => "person",
            Self::Table => "table",
        }
    }

    /// The scope of that name.
    pub fn named(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|scope| scope.name() == text)
    }
}

/// The decimal separator of numbers in files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DecimalMark {
    /// `1,234.5`.
    Point,
    /// `1.234,5`.
    Comma,
}

impl DecimalMark {
    /// Every separator.
    pub const ALL: [Self; 2] = [Self::Point, Self::Comma];

    /// The name in documents: `point` or `comma`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Point => "point",
            Self::Comma => "comma",
        }
    }

    /// The separator of that name.
    pub fn named(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|mark| mark.name() == text)
    }
}

/// The order of day and month in dates that do not start with the year.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DateOrder {
    /// `31/01/2026`.
    DayFirst,
    /// `01/31/2026`.
    MonthFirst,
}

impl DateOrder {
    /// Every order.
    pub const ALL: [Self; 2] = [Self::DayFirst, Self::MonthFirst];

    /// The name in documents and flags: `dmy` or `mdy`.
    pub fn name(self) -> &'static str {
        match self {
            Self::DayFirst => "dmy",
            Self::MonthFirst => "mdy",
        }
    }

    /// The order of that name.
    pub fn named(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|order| order.name() == text)
    }
}

/// Type of a stored column.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum ColumnType {
    /// `true` or `false`.
    Bool,
    /// Int64.
    Int,
    /// Float64; never NaN or infinite.
    Float,
    /// Decimal128.
    #[strum(to_string = "decimal({precision},{scale})")]
    Decimal {
        /// Digits, 1 to 38.
        precision: u8,
        /// Digits after the point, 0 to `precision`.
        scale: u8,
    },
    /// UTF-8.
    Text,
    /// A date, as days since 1970-01-01.
    Date,
    /// UTC microseconds, years 1 to 9999.
    Timestamp,
}

impl ColumnType {
    /// The type that displays as `text`, if there is one.
    pub fn named(text: &str) -> Option<Self> {
        let Some(digits) = text.strip_prefix("decimal(") else {
            let simple = [
                Self::Bool,
                Self::Int,
                Self::Float,
                Self::Text,
                Self::Date,
                Self::Timestamp,
            ];
            return simple.into_iter().find(|known| known.to_string() == text);
        };
        let (precision, scale) = digits.strip_suffix(')')?.split_once(',')?;
        let precision: u8 = precision.trim().parse().ok()?;
        let scale: u8 = scale.trim().parse().ok()?;
        let fits = (1..=38).contains(&precision) && scale <= precision;
        fits.then_some(Self::Decimal { precision, scale })
    }

    /// Whether the type can be used in a key, which requires exact equality.
    pub fn fits_key(self) -> bool {
        self != Self::Float
    }

    /// Whether the type can be used as a version, which orders the rows of one key.
    pub fn fits_version(self) -> bool {
        !matches!(self, Self::Bool | Self::Float)
    }
}

/// A declared column.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Column {
    /// Lower-cased source name.
    pub name: Name,
    /// Its type.
    #[serde(rename = "type")]
    pub column_type: ColumnType,
}

impl Column {
    /// A column of this name and type.
    pub fn new(name: Name, column_type: ColumnType) -> Self {
        Self { name, column_type }
    }
}

/// A declared table.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TableSchema {
    /// Its name.
    pub name: Name,
    /// How its rows replace or add to each other.
    pub kind: TableKind,
    /// The stored columns in declared order, without hidden columns and dropped identifiers.
    pub columns: Vec<Column>,
    /// The timestamp or date column with a row's time. Queries can also read it as `ts`.
    pub time: Option<Name>,
    /// The text column with a row's event name. Queries can also read it as `event`.
    pub event: Option<Name>,
    /// The time zone of timestamps that have no offset in files; `None` is the cluster's.
    pub timezone: Option<String>,
    /// The pairs of an identifier type and the source column with its values, in declared order.
    /// That order is used to rank the types that are new when the table is created.
    pub identifiers: Vec<(Name, Name)>,
    /// Whether identifier columns also stay in the table.
    pub keep_ids: bool,
    /// The columns that together identify a row; empty unless the kind has a key.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub key: Vec<Name>,
    /// Among rows with the same key, the highest value in this column wins, and null is lowest. On
    /// a tie, or without a version column, the later arrival wins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<Name>,
    /// Regular expressions for the expected values of text columns. Values that do not match are
    /// counted, but still accepted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub patterns: Vec<(Name, String)>,
    /// The sensitivity of the columns that declare one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sensitivity: Vec<(Name, Sensitivity)>,
    /// Display names of stored columns and identifier columns, such as their original headers.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub display_names: BTreeMap<Name, String>,
    /// The display names of the table, its columns and its event names, by language.
    #[serde(default, skip_serializing_if = "TableLabels::is_empty")]
    pub labels: TableLabels,
    /// Whether loads and streams may add columns.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub add_columns: bool,
    /// Where a key of a `keyed` table is unique. `None` means [`KeyScope::Person`], with a warning
    /// if keys appear under several people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key_scope: Option<KeyScope>,
    /// The decimal separator of numbers in the table's files. It does not affect stored rows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub decimal_mark: Option<DecimalMark>,
    /// The order of ambiguous dates in the table's files. It does not affect stored rows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub date_order: Option<DateOrder>,
    /// The numeric columns to which loads may add decimal places.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub widen: BTreeSet<Name>,
    /// Rows expire when their time is older than this, or their arrival if they have no time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_age: Option<MaxAge>,
    /// The rows of the outcomes table that every scan omits. Set only in one reader's copy of the
    /// schema, and never in the replicated catalog.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outcome_filter: Option<Arc<OutcomeFilter>>,
    /// Every scan omits the rows with a later time. Set only in the copy that a past day reads.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rows_until: Option<crate::id::AsOf>,
    /// The table whose rows this table's rows belong to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parent: Option<Parent>,
    /// How rows without a person are kept; `None`: they are not. A child table uses its parent's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guests: Option<Guests>,
    /// How the rows are computed from stored tables. In the catalog, only an array table has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub derivation: Option<Arc<Derivation>>,
    /// What a later file means for the stored rows. `None`: its rows are added.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_file: Option<super::NextFile>,
    /// The columns without which a row is rejected.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub required: Vec<Name>,
    /// The columns that a computed key ignores, because they were added after the first rows. The
    /// catalog sets them, and documents have no key for them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub row_key_omits: Vec<Name>,
    /// The types of the text columns that hold lists, maps or structs as JSON.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub nested_types: BTreeMap<Name, NestedType>,
}

/// The display names of a table, its columns and its events, each by language code.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TableLabels {
    /// The display names of the table.
    pub display: BTreeMap<String, String>,
    /// The display names of stored columns.
    pub columns: BTreeMap<Name, BTreeMap<String, String>>,
    /// The display names of values of the event column.
    pub events: BTreeMap<String, BTreeMap<String, String>>,
}

impl TableLabels {
    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.display.is_empty() && self.columns.is_empty() && self.events.is_empty()
    }
}

impl TableSchema {
    /// A table without columns or settings.
    pub fn new(name: Name, kind: TableKind) -> Self {
        Self {
            name,
            kind,
            columns: Vec::new(),
            time: None,
            event: None,
            timezone: None,
            identifiers: Vec::new(),
            keep_ids: false,
            key: Vec::new(),
            version: None,
            patterns: Vec::new(),
            sensitivity: Vec::new(),
            display_names: BTreeMap::new(),
            labels: TableLabels::default(),
            add_columns: false,
            key_scope: None,
            decimal_mark: None,
            date_order: None,
            widen: BTreeSet::new(),
            max_age: None,
            outcome_filter: None,
            rows_until: None,
            parent: None,
            guests: None,
            derivation: None,
            next_file: None,
            required: Vec::new(),
            row_key_omits: Vec::new(),
            nested_types: BTreeMap::new(),
        }
    }

    /// The stored column of that name.
    pub fn column(&self, name: &str) -> Option<&Column> {
        self.columns.iter().find(|c| c.name.as_str() == name)
    }

    /// The type of one of its columns, as a document states it.
    pub fn type_name(&self, column: &Column) -> String {
        let nested = self.nested_types.get(&column.name);
        nested.map_or_else(|| column.column_type.to_string(), ToString::to_string)
    }

    /// Whether it is a `keyed` table whose keys are unique across all people.
    pub fn has_table_keys(&self) -> bool {
        self.kind == TableKind::Keyed && self.key_scope == Some(KeyScope::Table)
    }

    /// Whether [`DELETED_COLUMN`] deletes rows. In a table that declares a column of that name, it
    /// is an ordinary column.
    pub fn accepts_deletions(&self) -> bool {
        let mut sources = self.identifiers.iter().map(|(_, source)| source.as_str());
        self.kind != TableKind::Events
            && self.column(DELETED_COLUMN).is_none()
            && !sources.any(|source| source == DELETED_COLUMN)
    }

    /// The column that decides which of two rows or deletions is newer: the version, or an
    /// `attributes` table's time.
    pub fn rank_column(&self) -> Option<&Name> {
        match self.kind {
            TableKind::Attributes => self.time.as_ref(),
            _ => self.version.as_ref(),
        }
    }

    /// The declared sensitivity of a column.
    pub fn declared_sensitivity(&self, column: &Name) -> Option<Sensitivity> {
        let found = self.sensitivity.iter().find(|(name, _)| name == column);
        found.map(|(_, level)| *level)
    }

    /// The time, event, version, key and `_clear` columns. The table cannot be read without them.
    pub fn structural_columns(&self) -> impl Iterator<Item = &Name> {
        let clear = self.column(CLEAR_COLUMN).map(|column| &column.name);
        let roles = [&self.time, &self.event, &self.version].into_iter();
        roles.flatten().chain(&self.key).chain(clear)
    }

    /// The regular expression for a column's values, if one is declared.
    pub fn pattern(&self, column: &str) -> Option<&str> {
        let mut patterns = self.patterns.iter();
        let found = patterns.find(|(name, _)| name.as_str() == column);
        found.map(|(_, pattern)| pattern.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::ColumnType;

    #[test]
    fn column_types_are_parsed_as_they_are_displayed() {
        for text in "bool int float decimal(18,2) text date timestamp".split(' ') {
            let displayed = ColumnType::named(text).map(|one| one.to_string());
            assert_eq!(displayed.as_deref(), Some(text));
        }
        for bad in [
            "",
            "string",
            "decimal",
            "decimal(39,2)",
            "decimal(2,3)",
            "decimal(0,0)",
        ] {
            assert_eq!(ColumnType::named(bad), None, "{bad}");
        }
    }
}
