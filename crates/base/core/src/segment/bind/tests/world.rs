//! A small catalog to bind against.

use crate::{
    id::{AsOf, TagVersion},
    schema::{Column, ColumnType, Name, TableKind, TableSchema, TagKind},
    segment::{Plan, SavedSegment, Scope, TagSlot, bind, bind::BindError, parse},
};

/// 2024-05-17T02:30:00Z.
pub(super) const NOW: AsOf = AsOf(1_715_913_000_000_000);

/// A [`Scope`] with fixed tags, lists and tables, and with segments as (name, text, zone).
pub(super) struct World {
    pub(super) segments: Vec<(&'static str, String, Option<&'static str>)>,
}

const LTV: TagKind = TagKind::Decimal {
    precision: 18,
    scale: 2,
};

const TAGS: [(&str, TagKind); 11] = [
    ("age", TagKind::Int),
    ("ltv", LTV),
    ("city", TagKind::Category),
    ("gender", TagKind::Category),
    ("is_vip", TagKind::Bool),
    ("birthday", TagKind::Date),
    ("last_order", TagKind::Timestamp),
    ("first_order", TagKind::Timestamp),
    ("order", TagKind::Int),
    ("interests", TagKind::Set),
    ("nickname", TagKind::Text),
];

const AMOUNT: ColumnType = ColumnType::Decimal {
    precision: 12,
    scale: 2,
};

/// Name, kind and columns of a table.
type Declared = (
    &'static str,
    TableKind,
    &'static [(&'static str, ColumnType)],
);

/// An events table with a timestamp, a keyed table with a date, an attributes table without a time,
/// a reference table, and a table with its own zone.
const TABLES: [Declared; 5] = [
    (
        "events",
        TableKind::Events,
        &[
            ("at", ColumnType::Timestamp),
            ("action", ColumnType::Text),
            ("sku", ColumnType::Text),
            ("amount", AMOUNT),
            ("qty", ColumnType::Int),
            ("price", ColumnType::Float),
            ("paid", ColumnType::Bool),
        ],
    ),
    (
        "orders",
        TableKind::Keyed,
        &[
            ("id", ColumnType::Text),
            ("day", ColumnType::Date),
            ("amount", AMOUNT),
        ],
    ),
    (
        "profile",
        TableKind::Attributes,
        &[("level", ColumnType::Int), ("city", ColumnType::Text)],
    ),
    (
        "products",
        TableKind::Reference,
        &[
            ("sku", ColumnType::Text),
            ("brand", ColumnType::Text),
            ("price", AMOUNT),
        ],
    ),
    (
        "abroad",
        TableKind::Events,
        &[("at", ColumnType::Timestamp)],
    ),
];

fn name(text: &str) -> Name {
    Name::new(text).expect("a name")
}

impl World {
    pub(super) fn empty() -> Self {
        Self {
            segments: Vec::new(),
        }
    }
}

impl Scope for World {
    fn tag(&self, name: &str) -> Option<TagSlot> {
        // `城市` is the display name of `city`.
        let name = if name == "城市" { "city" } else { name };
        let (name, kind) = TAGS.iter().find(|(known, _)| *known == name)?;
        Some(TagSlot {
            name: Name::new(name).expect("a name"),
            kind: *kind,
            version: Some(TagVersion(1)),
        })
    }

    fn tag_names(&self) -> Vec<String> {
        TAGS.iter().map(|(name, _)| (*name).to_owned()).collect()
    }

    fn segment(&self, name: &str) -> Option<SavedSegment> {
        let (_, text, zone) = self.segments.iter().find(|(known, ..)| *known == name)?;
        Some(SavedSegment {
            expr: parse(text).expect("a segment"),
            zone: zone.map(str::to_owned),
        })
    }

    fn segment_names(&self) -> Vec<String> {
        self.segments
            .iter()
            .map(|(name, ..)| (*name).to_owned())
            .collect()
    }

    fn list_names(&self) -> Vec<String> {
        ["staff", "blocked"].map(str::to_owned).to_vec()
    }

    fn table(&self, wanted: &str) -> Option<TableSchema> {
        let (table, kind, columns) = TABLES.iter().find(|(known, ..)| *known == wanted)?;
        let columns = columns
            .iter()
            .map(|(column, column_type)| Column::new(name(column), *column_type));
        let time = match *table {
            "events" | "abroad" => Some(name("at")),
            "orders" => Some(name("day")),
            _ => None,
        };
        let key = match *table {
            "orders" => vec![name("id")],
            "products" => vec![name("sku")],
            _ => Vec::new(),
        };
        Some(TableSchema {
            columns: columns.collect(),
            time,
            event: (*table == "events").then(|| name("action")),
            timezone: (*table == "abroad").then(|| "America/New_York".to_owned()),
            key,
            ..TableSchema::new(name(table), *kind)
        })
    }

    fn table_names(&self) -> Vec<String> {
        TABLES.iter().map(|(name, ..)| (*name).to_owned()).collect()
    }
}

/// Parses and binds `text` in the Shanghai time zone.
pub(super) fn bound(world: &World, text: &str) -> Result<Plan, BindError> {
    let tree = parse(text).unwrap_or_else(|error| panic!("{text}: {error}"));
    bind(&tree, world, NOW, "Asia/Shanghai").map(|(plan, _)| plan)
}

/// The plan of `text`, which must bind.
#[track_caller]
pub(super) fn plan(text: &str) -> Plan {
    bound(&World::empty(), text).unwrap_or_else(|error| panic!("{text}: {error}"))
}

/// Asserts that `text` fails to bind, with a message containing `parts`.
#[track_caller]
pub(super) fn refused(text: &str, parts: &[&str]) {
    use std::error::Error;
    let error = bound(&World::empty(), text).expect_err(text);
    let source = error.source().map(|s| format!(": {s}")).unwrap_or_default();
    let message = format!("{error}{source}");
    for part in parts {
        assert!(message.contains(part), "{text}: {message}");
    }
}
