//! A business event as the catalog stores it.

use std::{
    collections::{BTreeMap, BTreeSet},
    iter::once,
};

use serde::{Deserialize, Serialize};

use crate::{
    schema::Name,
    segment::{Join, Scalar},
};

/// The class of a line whose status the definition does not list.
pub const UNCLASSIFIED: &str = "unclassified";

/// The class of a line that would count if it had a time.
pub const NO_TIME: &str = "no_time";

/// A named union of filtered tables.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BusinessEvent {
    /// Its name, which no table may have.
    pub name: Name,
    /// Selects its built-in metrics.
    pub kind: EventKind,
    /// `false` for a proposal that no user has reviewed.
    pub confirmed: bool,
    /// At least one. Their lines add up.
    pub sources: Vec<EventSource>,
    /// Display names by language code.
    pub display: BTreeMap<String, String>,
    /// What it means.
    pub description: Option<String>,
    /// Who is responsible for it.
    pub owner: Option<String>,
}

/// What a business event stands for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EventKind {
    /// Its occurrences are orders.
    Purchase,
    /// Anything else, such as a visit.
    #[default]
    Other,
}

impl EventKind {
    /// Every kind.
    pub const ALL: [Self; 2] = [Self::Purchase, Self::Other];

    /// The name in documents.
    pub fn name(self) -> &'static str {
        match self {
            Self::Purchase => "purchase",
            Self::Other => "other",
        }
    }
}

/// The lines that one table contributes. In expressions, a lookup's columns are qualified.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventSource {
    /// Unique within the event. That of a refund table is unused.
    pub name: Name,
    /// An events or keyed table.
    pub table: Name,
    /// Selects the rows that belong to the event.
    pub filter: Option<Scalar>,
    /// A date or timestamp column; `None`: the table's time.
    pub time: Option<Name>,
    /// The columns that identify an occurrence; empty: each line is one.
    pub occurrence: Vec<Name>,
    /// The amount of one line.
    pub amount: Option<Scalar>,
    /// `None`: every line counts.
    pub status: Option<Statuses>,
    /// How refunds are recorded.
    pub refunds: Option<Refunds>,
    /// Left joins of reference tables.
    pub lookups: Vec<Join>,
    /// Further columns of the event.
    pub properties: Vec<(Name, Scalar)>,
}

/// How a source records refunds. Their sign is ignored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Refunds {
    /// As an amount on the counted line.
    Column(Scalar),
    /// As the rows of the same table that satisfy a condition.
    Where(Scalar),
    /// As the rows of another table.
    Table(Box<EventSource>),
}

/// What each status of a source means.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Statuses {
    /// The status of a line: text, an integer or a boolean.
    pub value: Scalar,
    /// The class of each status, by its text. `None` is NULL.
    #[serde(with = "as_pairs")]
    pub classes: BTreeMap<Option<String>, StatusClass>,
}

/// Stores the classes as a list, because the key of a JSON object cannot be null.
mod as_pairs {
    use serde::{Deserialize, Deserializer, Serializer};

    use super::{BTreeMap, StatusClass};

    type Classes = BTreeMap<Option<String>, StatusClass>;

    pub(super) fn serialize<S: Serializer>(classes: &Classes, to: S) -> Result<S::Ok, S::Error> {
        to.collect_seq(classes)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Classes, D::Error> {
        Vec::<(Option<String>, StatusClass)>::deserialize(from).map(Classes::from_iter)
    }
}

impl Statuses {
    /// The statuses in any of these classes.
    pub fn of(&self, classes: &[StatusClass]) -> Vec<Option<&str>> {
        let listed = self.classes.iter();
        let matching = listed.filter(|(_, class)| classes.contains(class));
        matching.map(|(status, _)| status.as_deref()).collect()
    }
}

/// The meaning of a status.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StatusClass {
    /// The line counts.
    Counted,
    /// It does not count yet.
    Pending,
    /// It does not count.
    Cancelled,
    /// It counts only if the source has refund lines, which offset it.
    Refunded,
}

impl StatusClass {
    /// Every class.
    pub const ALL: [Self; 4] = [
        Self::Counted,
        Self::Pending,
        Self::Cancelled,
        Self::Refunded,
    ];

    /// The name in documents.
    pub fn name(self) -> &'static str {
        match self {
            Self::Counted => "counted",
            Self::Pending => "pending",
            Self::Cancelled => "cancelled",
            Self::Refunded => "refunded",
        }
    }

    /// The class of that name.
    pub fn named(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|class| class.name() == text)
    }
}

impl BusinessEvent {
    /// A confirmed event without descriptions.
    pub fn new(name: Name, kind: EventKind, sources: Vec<EventSource>) -> Self {
        Self {
            name,
            kind,
            confirmed: true,
            sources,
            display: BTreeMap::new(),
            description: None,
            owner: None,
        }
    }

    /// Its sources, each followed by its refund table.
    pub fn parts(&self) -> impl Iterator<Item = &EventSource> {
        let sources = self.sources.iter();
        sources.flat_map(|source| once(source).chain(source.refund_table()))
    }

    /// Every table that it reads, including refund tables and reference tables.
    pub fn tables(&self) -> BTreeSet<&Name> {
        let mut tables = BTreeSet::new();
        for part in self.parts() {
            tables.insert(&part.table);
            tables.extend(part.lookups.iter().map(|lookup| &lookup.table));
        }
        tables
    }

    /// Whether it has the columns `amount`, `refund` and `net_amount`.
    pub fn has_amount(&self) -> bool {
        self.sources.iter().any(|source| source.amount.is_some())
    }

    /// Whether an occurrence can have several lines.
    pub fn has_key(&self) -> bool {
        self.sources.iter().any(|one| !one.occurrence.is_empty())
    }

    /// Whether any source records refunds as lines of their own.
    pub fn has_refund_lines(&self) -> bool {
        self.sources.iter().any(EventSource::has_refund_lines)
    }

    /// The names of its properties, in order of first appearance.
    pub fn properties(&self) -> Vec<&Name> {
        let mut seen = BTreeSet::new();
        let properties = self.parts().flat_map(|part| &part.properties);
        let names = properties.map(|(name, _)| name);
        names.filter(|name| seen.insert(*name)).collect()
    }
}

impl EventSource {
    /// A source in which every row of the table is an occurrence.
    pub fn new(table: Name) -> Self {
        Self {
            name: table.clone(),
            table,
            filter: None,
            time: None,
            occurrence: Vec::new(),
            amount: None,
            status: None,
            refunds: None,
            lookups: Vec::new(),
            properties: Vec::new(),
        }
    }

    /// The other table that has its refunds.
    pub fn refund_table(&self) -> Option<&Self> {
        match &self.refunds {
            Some(Refunds::Table(table)) => Some(table),
            _ => None,
        }
    }

    /// Whether it records refunds as lines of their own.
    pub fn has_refund_lines(&self) -> bool {
        matches!(self.refunds, Some(Refunds::Where(_) | Refunds::Table(_)))
    }

    /// The classes whose lines count, in this source and in its refund table.
    pub fn counted_classes(&self) -> &'static [StatusClass] {
        if self.has_refund_lines() {
            &[StatusClass::Counted, StatusClass::Refunded]
        } else {
            &[StatusClass::Counted]
        }
    }
}
