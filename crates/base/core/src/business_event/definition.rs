//! A business event as the catalog stores it.

use std::{
    collections::{BTreeMap, BTreeSet},
    iter::once,
};

use serde::{Deserialize, Serialize};

use super::{columns::ORDER_AMOUNT, expression::NULL, matched_orders::MatchedOrders};
use crate::{
    Message, message,
    schema::Name,
    segment::{Join, Scalar},
};

/// The class of a line whose status the definition does not list.
pub const UNCLASSIFIED: &str = "unclassified";

/// The class of a line that would count if it had a time.
pub const NO_TIME: &str = "no_time";

/// The class of a refund line whose order is present, but does not count.
pub const ORDER_NOT_COUNTED: &str = "order_not_counted";

/// The class of a line that would count if another source did not have its order.
pub const YIELDED: &str = "yielded";

/// A business event: a named union of filtered tables that defines, for example, a purchase.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BusinessEvent {
    /// Its name, which no table may have.
    pub name: Name,
    /// Selects its built-in metrics.
    pub kind: EventKind,
    /// `false` for a proposal that no user has reviewed.
    pub confirmed: bool,
    /// The tables that contribute lines; at least one. The event has the lines of all of them.
    pub sources: Vec<EventSource>,
    /// Display names by language code.
    pub display: BTreeMap<String, String>,
    /// What it means.
    pub description: Option<String>,
    /// Who is responsible for it.
    pub owner: Option<String>,
}

/// What a business event stands for.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum EventKind {
    /// Money that is received. Its occurrences are orders.
    Purchase,
    /// Service that is given, such as a session of a prepaid course. Its occurrences are visits.
    Consumption,
    /// A customer comes to a store.
    Visit,
    /// An appointment. The property `no_show` marks those that were missed.
    Booking,
    /// Anything else, such as a page view.
    #[default]
    Other,
}

impl EventKind {
    /// Every kind.
    pub const ALL: [Self; 5] = [
        Self::Purchase,
        Self::Consumption,
        Self::Visit,
        Self::Booking,
        Self::Other,
    ];

    /// The kinds whose occurrences can be the visits. The first that a cluster has applies.
    pub const VISITS: [Self; 3] = [Self::Visit, Self::Consumption, Self::Purchase];

    /// The name in documents.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// The lines that one table contributes to a business event. In its expressions, the columns of a
/// lookup are qualified with the table's name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventSource {
    /// The source's name, which is unique within the event. A refund table's name is unused.
    pub name: Name,
    /// An events or keyed table.
    pub table: Name,
    /// Selects the rows that belong to the event.
    pub filter: Option<Scalar>,
    /// A date or timestamp column; `None`: the table's time.
    pub time: Option<Name>,
    /// The columns that identify an occurrence. Empty: the table's key if `lines` names a table,
    /// and otherwise each line is one.
    pub occurrence: Vec<Name>,
    /// The amount of one line.
    pub amount: Option<Scalar>,
    /// Which statuses count; `None`: lines count regardless of status.
    pub status: Option<Statuses>,
    /// How refunds are recorded.
    pub refunds: Option<Refunds>,
    /// Left joins of reference tables.
    pub lookups: Vec<Join>,
    /// Further columns of the event.
    pub properties: Vec<(Name, Scalar)>,
    /// The amount of the whole order, which counts once. It is NULL where amounts are hidden.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub total: Option<Scalar>,
    /// The lines of each order. If this or `total` is set, the other fields describe the order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lines: Option<Box<SourceLines>>,
    /// Another source of the event. An order that both sources have counts only in that one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub yields_to: Option<Name>,
    /// Whether a refund line is excluded if its order is present, but does not count. It has no key
    /// in documents: see [`Self::can_match_refunds`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub matches_refunds: bool,
    /// The orders that it shares with another source or with its refunds, across owners. It has no
    /// key in documents.
    #[serde(default, skip_serializing_if = "MatchedOrders::is_empty")]
    pub matched: MatchedOrders,
}

/// The lines of a source's orders. Expressions read the lines' table and these lookups.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceLines {
    /// A child of the source's table; `None`: the rows of that table itself.
    pub table: Option<Name>,
    /// Selects the lines.
    pub filter: Option<Scalar>,
    /// The amount of one line.
    pub amount: Option<Scalar>,
    /// The amount refunded of one line. Its sign is ignored.
    pub refund: Option<Scalar>,
    /// Left joins of reference tables.
    pub lookups: Vec<Join>,
    /// Further columns of the event, which are NULL on adjustment lines.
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
    /// The statuses in `classes` that were classified automatically, by their wording, when rows
    /// arrived. Documents have no key for this field.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub inferred: BTreeSet<String>,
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
#[derive(strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum StatusClass {
    /// The line counts.
    Counted,
    /// The line does not count yet.
    Pending,
    /// The line does not count.
    Cancelled,
    /// The line counts only if the source has refund lines, which offset it.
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
        self.into()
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

    /// Every table that it reads, including child tables, refund tables and reference tables.
    pub fn tables(&self) -> BTreeSet<&Name> {
        let mut tables = BTreeSet::new();
        for part in self.parts() {
            tables.insert(&part.table);
            tables.extend(part.lines_table());
            tables.extend(part.all_lookups().map(|lookup| &lookup.table));
        }
        tables
    }

    /// Whether it has the columns `amount`, `refund` and `net_amount`.
    pub fn has_amount(&self) -> bool {
        self.sources.iter().any(EventSource::has_amount)
    }

    /// Whether any source has an occurrence key, so that an occurrence can have several lines.
    pub fn has_key(&self) -> bool {
        self.sources.iter().any(EventSource::has_key)
    }

    /// Whether any source has `lines`, so that the event can have adjustment lines.
    pub fn has_lines(&self) -> bool {
        self.sources.iter().any(|source| source.lines.is_some())
    }

    /// Whether any source takes this property from its `lines`.
    pub fn is_line_property(&self, name: &str) -> bool {
        let lines = self.sources.iter().filter_map(|one| one.lines.as_deref());
        let mut properties = lines.flat_map(|lines| &lines.properties);
        properties.any(|(known, _)| known.as_str() == name)
    }

    /// The position of the source that the source at `position` yields to.
    pub(super) fn yielded_to(&self, position: usize) -> Option<usize> {
        let name = self.sources[position].yields_to.as_ref()?;
        self.sources.iter().position(|other| other.name == *name)
    }

    /// Whether it has a property of this name.
    pub fn has_property(&self, name: &str) -> bool {
        let mut properties = self.parts().flat_map(EventSource::all_properties);
        properties.any(|(known, _)| known.as_str() == name)
    }

    /// Checks that a column can be summed or averaged over the lines.
    ///
    /// # Errors
    /// If the column is the built-in `order_amount`, which each line of an order repeats.
    pub fn check_sum(&self, column: &Name) -> Result<(), Message> {
        if column.as_str() == ORDER_AMOUNT && !self.has_property(ORDER_AMOUNT) {
            return Err(message!(
                "events_sums_order_amount",
                "`order_amount` cannot be summed or averaged, because each line repeats it: use \
                 `amount`, which adds up to the same totals"
            ));
        }
        Ok(())
    }

    /// Whether the definition has a field that nodes below the feature level of related tables
    /// would ignore.
    pub fn uses_related_tables(&self) -> bool {
        self.parts().any(|part| {
            part.has_orders()
                || part.yields_to.is_some()
                || part.matches_refunds
                || !part.matched.is_empty()
                || part.lookups.iter().any(|lookup| lookup.through.is_some())
        })
    }

    /// Whether any source records refunds as lines of their own.
    pub fn has_refund_lines(&self) -> bool {
        self.sources.iter().any(EventSource::has_refund_lines)
    }

    /// The names of its properties, in order of first appearance.
    pub fn properties(&self) -> Vec<&Name> {
        let mut seen = BTreeSet::new();
        let properties = self.parts().flat_map(EventSource::all_properties);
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
            total: None,
            lines: None,
            yields_to: None,
            matches_refunds: false,
            matched: MatchedOrders::default(),
        }
    }

    /// Whether it has `lines` or `total`, so that its other fields describe an order.
    pub fn has_orders(&self) -> bool {
        self.lines.is_some() || self.total.is_some()
    }

    /// Whether its occurrences have a key.
    pub fn has_key(&self) -> bool {
        !self.occurrence.is_empty() || self.has_orders()
    }

    /// Whether it has `amount`, `total` or `lines.amount`.
    pub fn has_amount(&self) -> bool {
        self.amount.is_some()
            || self.total.as_ref().is_some_and(|total| *total != NULL)
            || self.lines.as_ref().is_some_and(|one| one.amount.is_some())
    }

    /// The child table that has its lines.
    pub fn lines_table(&self) -> Option<&Name> {
        self.lines.as_ref()?.table.as_ref()
    }

    /// Its lookups, followed by those of its lines.
    pub fn all_lookups(&self) -> impl Iterator<Item = &Join> {
        let of_lines = self.lines.iter().flat_map(|lines| &lines.lookups);
        self.lookups.iter().chain(of_lines)
    }

    /// Its properties, followed by those of its lines.
    pub fn all_properties(&self) -> impl Iterator<Item = &(Name, Scalar)> {
        let of_lines = self.lines.iter().flat_map(|lines| &lines.properties);
        self.properties.iter().chain(of_lines)
    }

    /// Whether its refund lines name orders that have a status. A document sets
    /// [`Self::matches_refunds`] to this.
    pub fn can_match_refunds(&self) -> bool {
        self.status.is_some()
            && self.has_key()
            && self.has_refund_lines()
            && self.refund_table().is_none_or(Self::has_key)
    }

    /// The separate table that has the source's refunds, if any.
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

    /// The status classes whose lines count, in this source and in its refund table.
    pub fn counted_classes(&self) -> &'static [StatusClass] {
        if self.has_refund_lines() {
            &[StatusClass::Counted, StatusClass::Refunded]
        } else {
            &[StatusClass::Counted]
        }
    }
}
