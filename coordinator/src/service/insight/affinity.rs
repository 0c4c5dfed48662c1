//! Which items the same people buy: support, confidence and lift.
//!
//! One query finds the most common items. In a second one, each shard reduces a person's rows to a
//! bit per item and counts the people of each combination, so no rows are joined.

use std::time::Duration;

use arrow::{
    array::{AsArray, RecordBatch},
    datatypes::Int64Type,
};
use futures::{TryStreamExt, stream::BoxStream};
use tagma_core::{
    AsOf, ErrorKind, LogIndex,
    schema::{ColumnType, RowSelection, TagKind},
    segment::{Expr, Scalar, Warning, print_scalar},
};

use super::value_search::{column_named, tag_slots};
use crate::{
    error::{Error, Result},
    service::{
        ExpressionInput, InsightService, ReadRequest,
        read::{
            global_sql::{SqlSnapshot, failed},
            internal_sql::{literal, quoted},
            point::ReadPoint,
            selections::sql_audience,
        },
    },
};

const ITEMS_MAX: usize = 250;

/// Items per integer: its bits without the sign.
const WORD_BITS: usize = 63;

/// Where the items come from.
pub(crate) enum ItemSource {
    /// A column of the rows that `EXISTS (SELECT 1 FROM …)` selects.
    Column { rows: ExpressionInput, name: String },
    /// The elements of a set tag.
    Tag(String),
}

/// A request for association rules.
pub(crate) struct AffinityQuery {
    pub(crate) source: ItemSource,
    pub(crate) audience: Option<ExpressionInput>,
    /// Only the rules that start from this item.
    pub(crate) item: Option<String>,
    pub(crate) items_max: usize,
    pub(crate) people_min: u64,
    pub(crate) read: ReadRequest,
}

/// An item, its people in the audience, and the expression for all of its people.
pub(crate) struct Item {
    pub(crate) value: String,
    pub(crate) people: u64,
    pub(crate) segment: String,
}

/// People who have `item` also have `also`. Both are positions among the items.
pub(crate) struct Rule {
    pub(crate) item: usize,
    pub(crate) also: usize,
    pub(crate) people: u64,
    pub(crate) support: f64,
    pub(crate) confidence: f64,
    pub(crate) lift: f64,
}

/// The rules of an audience, by descending lift.
pub(crate) struct Affinity {
    pub(crate) buyers: u64,
    pub(crate) items: Vec<Item>,
    pub(crate) has_more_items: bool,
    pub(crate) rules: Vec<Rule>,
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
    pub(crate) warnings: Vec<Warning>,
}

/// A checked [`ItemSource`].
struct Purchases {
    /// A query for `oneid` and `item`, a string.
    sql: String,
    /// The segment expression of an item, without the item and the closing parenthesis.
    segment_start: String,
    is_numeric: bool,
}

/// The people who have any item, and those who have each pair of items.
struct PairCounts {
    buyers: u64,
    both: Vec<Vec<u64>>,
}

impl InsightService {
    /// The association rules between the most common items of an audience.
    ///
    /// # Errors
    /// NotFound for an unknown name; Invalid for a source without items; those of SQL.
    pub(crate) async fn affinity(&self, query: AffinityQuery) -> Result<Affinity> {
        let (context, items_max) = (&self.context, query.items_max);
        if !(2..=ITEMS_MAX).contains(&items_max) {
            let rule = format!("the number of items must be from 2 to {ITEMS_MAX}");
            return Err(invalid(format!("{rule}, not {items_max}")));
        }
        let point = ReadPoint::resolve(context, &query.read).await?;
        let purchases = match query.source {
            ItemSource::Column { rows, name } => self.column_items(&point, rows.read()?, &name)?,
            ItemSource::Tag(name) => self.tag_items(&point, name)?,
        };
        let audience = query
            .audience
            .map_or(Ok(Expr::All), ExpressionInput::read)?;
        let audience = point.bind(&[&audience])?;
        let _permit = context.gates.insights.enter().await?;
        let at = (point.index, point.as_of);
        let mut snapshot = SqlSnapshot::at(&point.catalog, at, &point.cluster_zone);
        snapshot.within = Some(Box::pin(sql_audience(context, &point, &audience)).await?);

        let sql = purchases.items_sql(query.item.as_deref(), items_max + 1);
        let mut batches = self.batches(&snapshot, &point, &sql).await?;
        let mut values: Vec<String> = Vec::new();
        while let Some(batch) = batches.try_next().await? {
            let column = batch
                .column(0)
                .as_string_opt::<i32>()
                .ok_or_else(unexpected)?;
            values.extend(column.iter().flatten().map(str::to_owned));
        }
        let has_more_items = values.len() > items_max;
        values.truncate(items_max);
        let mut counts = PairCounts {
            buyers: 0,
            both: vec![vec![0; values.len()]; values.len()],
        };
        if !values.is_empty() {
            let sql = purchases.combinations_sql(&values);
            let mut batches = self.batches(&snapshot, &point, &sql).await?;
            while let Some(batch) = batches.try_next().await? {
                counts.add(&batch).ok_or_else(unexpected)?;
                tokio::task::yield_now().await;
            }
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
            index: point.index,
            as_of: point.as_of,
            warnings: point.warnings(&audience),
        })
    }

    async fn batches(
        &self,
        snapshot: &SqlSnapshot,
        point: &ReadPoint,
        sql: &str,
    ) -> Result<BoxStream<'static, Result<RecordBatch>>> {
        let query = (sql, point.zone.as_str(), None);
        let answer = snapshot.ask(&self.context, query, Duration::MAX).await?;
        Ok(Box::pin(answer.rows.map_err(failed)))
    }

    fn column_items(&self, point: &ReadPoint, exists: Expr, name: &str) -> Result<Purchases> {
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
        let table = point.named_table(rows.table.as_str())?;
        let column = column_named(&table, name)?;
        let Some(kind @ (ColumnType::Text | ColumnType::Int)) = table.queried_type(column) else {
            return Err(invalid(format!(
                "the column `{column}` must be of type text or int"
            )));
        };
        let caller = &self.context.caller;
        caller.note("table", &table.name);
        caller.note("column", column);
        // Callers without the `reveal` permission do not see these columns at all.
        if table.identifiers.iter().any(|(_, source)| source == column) {
            caller.note_reveal();
        }
        let selection = RowSelection {
            table: table.name.clone(),
            events: Vec::new(),
            filter: rows.filter.as_ref().map(print_scalar),
            days: None,
        };
        let source = selection.sql_source().map_err(invalid)?;
        let filter = selection
            .filter
            .map_or_else(String::new, |text| format!("({text}) AND "));
        let (table, column) = (quoted(&table.name), quoted(column));
        Ok(Purchases {
            sql: format!("SELECT oneid, CAST({column} AS TEXT) AS item {source}"),
            segment_start: format!("EXISTS (SELECT 1 FROM {table} WHERE {filter}{column} ="),
            is_numeric: kind == ColumnType::Int,
        })
    }

    fn tag_items(&self, point: &ReadPoint, name: String) -> Result<Purchases> {
        let tag = tag_slots(point, std::slice::from_ref(&name))?.pop();
        let tag = tag.filter(|tag| tag.kind == TagKind::Set);
        let tag = tag.ok_or_else(|| invalid(format!("the tag `{name}` must be of kind set")))?;
        self.context.caller.note("tags", &tag.name);
        let tag = quoted(&tag.name);
        Ok(Purchases {
            sql: format!("SELECT oneid, unnest({tag}) AS item FROM people"),
            segment_start: format!("has_any({tag},"),
            is_numeric: false,
        })
    }
}

impl Purchases {
    fn segment(&self, item: &str) -> String {
        let item = if self.is_numeric {
            item.to_owned()
        } else {
            literal(item)
        };
        format!("{} {item})", self.segment_start)
    }

    /// The items with the most people, after `first`.
    fn items_sql(&self, first: Option<&str>, limit: usize) -> String {
        let first = first.map_or_else(String::new, |item| format!("item <> {}, ", literal(item)));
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
                words += &format!(" WHEN {} THEN {}", literal(item), 1_i64 << bit);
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
    /// Adds rows of [`Purchases::combinations_sql`]; `None` if they have other types.
    fn add(&mut self, batch: &RecordBatch) -> Option<()> {
        let columns = batch
            .columns()
            .iter()
            .map(|column| column.as_primitive_opt::<Int64Type>());
        let columns: Vec<_> = columns.collect::<Option<_>>()?;
        let (people, words) = columns.split_first()?;
        for (row, people) in people.values().iter().enumerate() {
            let has = |at: &usize| words[at / WORD_BITS].value(row) & (1 << (at % WORD_BITS)) != 0;
            let items: Vec<usize> = (0..self.both.len()).filter(has).collect();
            let people = people.unsigned_abs();
            self.buyers += people;
            for item in &items {
                let both = &mut self.both[*item];
                items.iter().for_each(|also| both[*also] += people);
            }
        }
        Some(())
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

fn invalid(message: String) -> Error {
    Error::new(ErrorKind::Invalid, message)
}

fn unexpected() -> Error {
    Error::new(
        ErrorKind::Internal,
        "an affinity query returned an unexpected type",
    )
}
