//! Which items the same people buy: support, confidence and lift.
//!
//! One query finds the most common items. In a second one, each shard reduces a person's rows to a
//! bit per item and counts the people of each combination, so no rows are joined.

use tagma_core::{
    AsOf, ErrorKind, LogIndex, Message, message,
    schema::{ColumnType, EventShape, Name, RowSelection, TagKind},
    segment::{Expr, ExpressionInput, Scalar, Warning, print_scalar},
    sql_text::{quoted, string_literal},
};

use crate::{
    Error, Host, Result, Snapshot,
    value_search::{column_named, note_column, table_or_event, tag_slots},
};

const ITEMS_MAX: usize = 250;

/// Items per integer: its bits without the sign.
const WORD_BITS: usize = 63;

/// Where the items come from.
pub enum ItemSource {
    /// A column of the rows that `EXISTS (SELECT 1 FROM …)` selects.
    Column {
        /// The `EXISTS` expression.
        rows: ExpressionInput,
        /// The name of the column.
        name: String,
    },
    /// The elements of a set tag.
    Tag(String),
}

/// A request for association rules.
pub struct AffinityQuery {
    /// Where the items come from.
    pub source: ItemSource,
    /// Only these people; `None`: all.
    pub audience: Option<ExpressionInput>,
    /// Only the rules that start from this item.
    pub item: Option<String>,
    /// The number of most common items to compare.
    pub items_max: usize,
    /// The minimum number of people of a rule.
    pub people_min: u64,
}

/// An item, its people in the audience, and the expression for all of its people.
pub struct Item {
    /// The item as text.
    pub value: String,
    /// The people of the audience who have it.
    pub people: u64,
    /// The expression for all people who have it.
    pub segment: String,
}

/// People who have `item` also have `also`. Both are positions among the items.
pub struct Rule {
    /// The item that the rule starts from.
    pub item: usize,
    /// The other item.
    pub also: usize,
    /// The people who have both.
    pub people: u64,
    /// Their share of all buyers.
    pub support: f64,
    /// Their share of the people who have `item`.
    pub confidence: f64,
    /// The confidence divided by the share of buyers who have `also`.
    pub lift: f64,
}

/// The rules of an audience, by descending lift.
pub struct Affinity {
    /// The people who have any item.
    pub buyers: u64,
    /// The most common items.
    pub items: Vec<Item>,
    /// Whether less common items were omitted.
    pub has_more_items: bool,
    /// The rules between `items`.
    pub rules: Vec<Rule>,
    /// The log index that was read.
    pub index: LogIndex,
    /// The value of `now()`.
    pub as_of: AsOf,
    /// Warnings about the expressions and the data.
    pub warnings: Vec<Warning>,
}

/// A checked [`ItemSource`].
struct Purchases {
    /// A query for `oneid` and `item`, a string.
    sql: String,
    /// The segment expression of an item, without the item and the closing parenthesis.
    segment_start: String,
    is_numeric: bool,
    /// The business event that the query reads.
    event: Option<Name>,
}

/// The people who have any item, and those who have each pair of items.
struct PairCounts {
    buyers: u64,
    both: Vec<Vec<u64>>,
}

/// The association rules between the most common items of an audience.
///
/// # Errors
/// NotFound for an unknown name; Invalid for a source without items; those of SQL.
#[tagma_macros::boxed]
pub async fn affinity(host: &dyn Host, query: AffinityQuery) -> Result<Affinity> {
    let items_max = query.items_max;
    if !(2..=ITEMS_MAX).contains(&items_max) {
        let rule = format!("the number of items must be from 2 to {ITEMS_MAX}");
        return Err(invalid(format!("{rule}, not {items_max}")));
    }
    let point = &*host.snapshot().await?;
    let purchases = match query.source {
        ItemSource::Column { rows, name } => column_items(point, rows.read()?, &name)?,
        ItemSource::Tag(name) => tag_items(point, name)?,
    };
    let audience = query
        .audience
        .map_or(Ok(Expr::All), ExpressionInput::read)?;
    let mut audience = point.bind(&[&audience])?;
    audience.rows.events.extend(purchases.event.clone());
    let _permit = point.admit().await?;
    let queries = point.sql_within(&audience).await?;

    let sql = purchases.items_sql(query.item.as_deref(), items_max + 1);
    let mut values = queries.strings(&sql).await?;
    let has_more_items = values.len() > items_max;
    values.truncate(items_max);
    let mut counts = PairCounts {
        buyers: 0,
        both: vec![vec![0; values.len()]; values.len()],
    };
    if !values.is_empty() {
        let sql = purchases.combinations_sql(&values);
        queries
            .integers(&sql, &mut |columns| counts.add(columns))
            .await?;
    }
    let mut rules = counts.rules(query.people_min.max(1));
    rules.retain(|rule| {
        query
            .item
            .as_ref()
            .is_none_or(|item| *item == values[rule.item])
    });
    let items = values.into_iter().enumerate().map(|(at, value)| Item {
        people: counts.both[at][at],
        segment: purchases.segment(&value),
        value,
    });
    Ok(Affinity {
        buyers: counts.buyers,
        items: items.collect(),
        has_more_items,
        rules,
        index: point.index(),
        as_of: point.as_of(),
        warnings: point.warnings(&audience).await,
    })
}

fn column_items(point: &dyn Snapshot, exists: Expr, name: &str) -> Result<Purchases> {
    // Binding reports unknown names and wrong types as it does for a segment.
    point.bind_saved(&[&exists])?;
    let rows = match exists {
        Expr::Leaf(Scalar::Exists(rows)) if rows.join.is_none() => rows,
        _ => {
            let form = "EXISTS (SELECT 1 FROM table WHERE …)";
            return Err(invalid(format!(
                "`rows` must be a single {form} without a join"
            )));
        }
    };
    let table = table_or_event(point, rows.table.as_str())?;
    let event = point
        .catalog()
        .business_event_at(table.name.as_str(), point.index());
    let column = column_named(&table, name)?;
    let Some(kind @ (ColumnType::Text | ColumnType::Int)) = table.queried_type(column) else {
        return Err(invalid(message!(
            "item_column_type",
            "the column `{column}` must be of type text or int",
            column
        )));
    };
    note_column(point, &table, column);
    let selection = RowSelection {
        table: table.name.clone(),
        events: Vec::new(),
        filter: rows.filter.as_ref().map(print_scalar),
        days: None,
        business_event: event.map(EventShape::of),
    };
    let source = selection
        .with_whole_days(&*point.names())
        .sql_source()
        .map_err(invalid)?;
    let filter = selection
        .filter
        .map_or_else(String::new, |text| format!("({text}) AND "));
    let (table, column) = (quoted(&table.name), quoted(column));
    Ok(Purchases {
        sql: format!("SELECT oneid, CAST({column} AS TEXT) AS item {source}"),
        segment_start: format!("EXISTS (SELECT 1 FROM {table} WHERE {filter}{column} ="),
        is_numeric: kind == ColumnType::Int,
        event: event.map(|event| event.name.clone()),
    })
}

fn tag_items(point: &dyn Snapshot, name: String) -> Result<Purchases> {
    let tag = tag_slots(point, std::slice::from_ref(&name))?.pop();
    let tag = tag.filter(|tag| tag.kind == TagKind::Set);
    let tag = tag.ok_or_else(|| {
        invalid(message!(
            "not_a_set_tag",
            "the tag `{name}` must be of kind set",
            name
        ))
    })?;
    point.note("tags", tag.name.as_str());
    let tag = quoted(&tag.name);
    Ok(Purchases {
        sql: format!("SELECT oneid, unnest({tag}) AS item FROM people"),
        segment_start: format!("has_any({tag},"),
        is_numeric: false,
        event: None,
    })
}

impl Purchases {
    fn segment(&self, item: &str) -> String {
        let item = if self.is_numeric {
            item.to_owned()
        } else {
            string_literal(item)
        };
        format!("{} {item})", self.segment_start)
    }

    /// The items with the most people, after `first`.
    fn items_sql(&self, first: Option<&str>, limit: usize) -> String {
        let first = first.map_or_else(String::new, |item| {
            format!("item <> {}, ", string_literal(item))
        });
        format!(
            "SELECT item, count(DISTINCT oneid) AS buyers FROM ({}) WHERE item <> '' \
             GROUP BY item ORDER BY {first}buyers DESC, item LIMIT {limit}",
            self.sql
        )
    }

    /// The number of people, then the words of bits of their combination of items.
    fn combinations_sql(&self, items: &[String]) -> String {
        let (mut words, mut names) = (String::new(), Vec::new());
        for (number, items) in items.chunks(WORD_BITS).enumerate() {
            words += ", bit_or(CASE item";
            for (bit, item) in items.iter().enumerate() {
                words += &format!(" WHEN {} THEN {}", string_literal(item), 1_i64 << bit);
            }
            words += &format!(" ELSE 0 END) AS word_{number}");
            names.push(format!("word_{number}"));
        }
        let names = names.join(", ");
        format!(
            "SELECT count(*) AS buyers, {names} FROM (\
             SELECT oneid{words} FROM ({}) WHERE item <> '' GROUP BY oneid) GROUP BY {names}",
            self.sql
        )
    }
}

impl PairCounts {
    /// Adds rows of [`Purchases::combinations_sql`].
    fn add(&mut self, columns: &[&[i64]]) {
        let Some((people, words)) = columns.split_first() else {
            return;
        };
        for (row, people) in people.iter().enumerate() {
            let has = |at: &usize| words[at / WORD_BITS][row] & (1 << (at % WORD_BITS)) != 0;
            let items: Vec<usize> = (0..self.both.len()).filter(has).collect();
            let people = people.unsigned_abs();
            self.buyers += people;
            for item in &items {
                let both = &mut self.both[*item];
                items.iter().for_each(|also| both[*also] += people);
            }
        }
    }

    fn rules(&self, people_min: u64) -> Vec<Rule> {
        let (mut rules, buyers) = (Vec::new(), self.buyers as f64);
        for (item, both) in self.both.iter().enumerate() {
            for also in (0..both.len()).filter(|also| *also != item && both[*also] >= people_min) {
                let [shared, first, second] =
                    [both[also], both[item], self.both[also][also]].map(|count| count as f64);
                rules.push(Rule {
                    item,
                    also,
                    people: both[also],
                    support: shared / buyers,
                    confidence: shared / first,
                    lift: shared * buyers / (first * second),
                });
            }
        }
        rules.sort_by(|a, b| {
            b.lift
                .total_cmp(&a.lift)
                .then(b.confidence.total_cmp(&a.confidence))
        });
        rules
    }
}

fn invalid(message: impl Into<Message>) -> Error {
    Error::new(ErrorKind::Invalid, message)
}
