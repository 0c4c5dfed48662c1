//! The tables of random worlds: one of each kind, with columns of every type in tables of people.

use rand::{RngExt, rngs::StdRng, seq::IndexedRandom};
use tagma_core::{
    LogIndex, OneId, Value,
    schema::{Name, TableKind, TagKind},
};

use super::{WorldShape, values::Source};
use crate::oracle::{Table, TableRow, World};

/// A column: its name, its kind, whether its values are extreme, and the share of non-null values.
type Declared = (&'static str, TagKind, bool, f64);

const AMOUNT: TagKind = TagKind::Decimal {
    precision: 12,
    scale: 2,
};

const WIDE: TagKind = TagKind::Decimal {
    precision: 18,
    scale: 6,
};

const EVENTS: &[Declared] = &[
    ("at", TagKind::Timestamp, false, 0.95),
    ("action", TagKind::Category, false, 0.95),
    ("amount", AMOUNT, false, 0.7),
    ("qty", TagKind::Int, false, 0.9),
    ("wide", WIDE, true, 0.3),
    ("paid", TagKind::Bool, false, 0.8),
    ("day", TagKind::Date, false, 0.5),
    ("sku", TagKind::Int, false, 0.8),
];

const ORDERS: &[Declared] = &[
    ("id", TagKind::Int, false, 1.0),
    ("changed", TagKind::Int, false, 0.9),
    ("day", TagKind::Date, true, 0.9),
    ("total", AMOUNT, false, 0.9),
    ("status", TagKind::Category, false, 0.9),
    ("paid", TagKind::Bool, false, 0.8),
    ("seen", TagKind::Timestamp, false, 0.8),
];

const PROFILE: &[Declared] = &[
    ("level", TagKind::Int, true, 0.5),
    ("town", TagKind::Category, true, 0.5),
    ("born", TagKind::Date, false, 0.5),
    ("seen", TagKind::Timestamp, true, 0.5),
    ("active", TagKind::Bool, false, 0.5),
];

const PRODUCTS: &[Declared] = &[
    ("sku", TagKind::Int, false, 1.0),
    ("price", AMOUNT, false, 0.9),
    ("brand", TagKind::Category, false, 0.9),
    ("changed", TagKind::Int, false, 0.9),
];

fn name(text: &str) -> Name {
    Name::new(text).expect("a name")
}

/// Adds `events` with time and event columns, the keyed `orders` with a date as its time, the
/// attributes table `profile` without a time, and the reference table `products`.
pub(super) fn add_tables(world: &mut World, shape: WorldShape, rng: &mut StdRng) {
    let tables = [
        ("events", TableKind::Events, EVENTS, shape.rows),
        ("orders", TableKind::Keyed, ORDERS, shape.rows / 2),
        ("profile", TableKind::Attributes, PROFILE, shape.rows / 3),
        ("products", TableKind::Reference, PRODUCTS, 60),
    ];
    for (table, kind, columns, rows) in tables {
        let time = match kind {
            TableKind::Events => Some(name("at")),
            TableKind::Keyed => Some(name("day")),
            TableKind::Attributes | TableKind::Reference => None,
        };
        let key = match kind {
            TableKind::Keyed => vec![name("id")],
            TableKind::Reference => vec![name("sku")],
            TableKind::Events | TableKind::Attributes => Vec::new(),
        };
        let declared = Table {
            kind,
            columns: columns
                .iter()
                .map(|column| (name(column.0), column.1))
                .collect(),
            time,
            event: (kind == TableKind::Events).then(|| name("action")),
            version: kind.has_key().then(|| name("changed")),
            key,
            rows: rows_of(world, kind, columns, (rows, shape.last_index), rng),
        };
        world.tables.insert(name(table), declared);
    }
}

fn rows_of(
    world: &World,
    kind: TableKind,
    columns: &[Declared],
    (count, last): (u32, u64),
    rng: &mut StdRng,
) -> Vec<TableRow> {
    let sources: Vec<Source> = columns
        .iter()
        .map(|(_, kind, extreme, _)| Source::new(*kind, *extreme, rng))
        .collect();
    let people: Vec<(OneId, u64)> = world
        .people
        .iter()
        .map(|(id, life)| (*id, life.from.0))
        .collect();
    let draw = |rng: &mut StdRng| {
        // Few people have many rows, many have none.
        let place = (rng.random::<f64>().powi(2) * people.len() as f64) as usize;
        let (person, born) = people.get(place).or(people.last())?;
        let values = columns.iter().zip(&sources);
        let values = values.map(
            |((.., presence), source)| match rng.random_bool(*presence) {
                true => source.draw(rng),
                false => Value::Null,
            },
        );
        Some(TableRow {
            values: values.collect(),
            person: kind.is_of_people().then_some(*person),
            index: LogIndex(*born.max(&rng.random_range(1..=last))),
            until: None,
        })
    };
    let mut rows: Vec<TableRow> = (0..count).filter_map(|_| draw(rng)).collect();
    // Keys are few, so that rows replace each other.
    if kind.has_key() {
        for row in &mut rows {
            let number = rng.random_range(0..if kind == TableKind::Keyed { 4 } else { 40 });
            row.values[0] = Value::Int(number);
        }
    }
    // Make some of a person's rows simultaneous, or seconds apart.
    if kind == TableKind::Events {
        let instants: Vec<Value> = rows
            .iter()
            .take(5)
            .map(|row| row.values[0].clone())
            .collect();
        for row in &mut rows {
            if rng.random_bool(0.5) {
                let second = rng.random_range(0..=2) * 1_000_000;
                row.values[0] = match instants.choose(rng) {
                    Some(Value::Timestamp(at)) => Value::Timestamp(at + second),
                    _ => Value::Null,
                };
            }
        }
    }
    rows.sort_by_key(|row| row.index);
    rows
}
