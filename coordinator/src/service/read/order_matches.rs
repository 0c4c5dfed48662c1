//! Finds the orders that two sources of a business event share, and the orders of refunds, across
//! owners (ADR 143). The queries join rows of different people, so they are global.

use std::time::Duration;

use arrow::array::{AsArray, RecordBatch};
use futures::TryStreamExt;
use tagma_core::{
    ErrorKind, ToMessage,
    business_event::{
        Branch, BusinessEvent, EventRead, EventSource, Lines, MatchedOrders, OrderKeys, column,
        columns::{AMOUNT, HAS_ORDER, IS_COUNTED, OCCURRENCE, TS},
        expand,
    },
    id::{GUEST_SLOTS, Owners},
    schema::{Column, Name, TableSchema},
};
use tagma_sql::tables::order_hashes;

use super::{
    global_sql::{SqlSnapshot, failed},
    internal_sql::{literal, value},
    order_queries::stored_form,
    point::ReadPoint,
};
use crate::{
    error::{Error, Result},
    service::Context,
};

/// The maximum number of orders that one comparison finds. Every query of the event carries them.
const ORDERS_MAX: usize = 100_000;
/// The columns of a key are selected under this name and their position.
const KEY_PREFIX: &str = "_key";

/// The lines of one source, or its refund lines, of people and guests.
struct SourceLines {
    /// Selects `oneid`, the event's columns, and those of the key.
    sql: String,
    /// The number of columns of the key.
    width: usize,
    derived: Vec<TableSchema>,
}

struct Search<'a> {
    context: &'a Context,
    point: &'a ReadPoint,
}

/// Whether `event` has two sources that can share an order, or refunds that name their orders.
pub(in crate::service) fn can_match(event: &BusinessEvent) -> bool {
    !comparable_pairs(event).is_empty() || event.sources.iter().any(has_keyed_refunds)
}

fn has_keyed_refunds(source: &EventSource) -> bool {
    source.has_refund_lines()
        && source.has_key()
        && source.refund_table().is_none_or(EventSource::has_key)
}

/// The positions of the sources that can share an order. Without an amount, equal numbers on one
/// day are too likely to be a coincidence. Two sources of one table have different lines.
fn comparable_pairs(event: &BusinessEvent) -> Vec<[usize; 2]> {
    let mut pairs = Vec::new();
    for (first, one) in event.sources.iter().enumerate() {
        for (second, other) in event.sources.iter().enumerate().skip(first + 1) {
            let is_default = one.table != other.table && one.has_amount() && other.has_amount();
            if one.has_key() && other.has_key() && (is_default || is_declared(one, other)) {
                pairs.push([first, second]);
            }
        }
    }
    pairs
}

/// Whether one of the sources has `yields_to` the other.
fn is_declared(one: &EventSource, other: &EventSource) -> bool {
    one.yields_to.as_ref() == Some(&other.name) || other.yields_to.as_ref() == Some(&one.name)
}

/// The number of sources that `source` yields to, directly or not.
fn yield_depth(event: &BusinessEvent, source: &EventSource) -> usize {
    let next = |own: &&EventSource| {
        event
            .sources
            .iter()
            .find(|one| own.yields_to.as_ref() == Some(&one.name))
    };
    std::iter::successors(next(&source), next)
        .take(event.sources.len())
        .count()
}

/// The matched orders of each source of `event`.
///
/// # Errors
/// Invalid if the event does not fit its tables; those of the workers.
#[tagma_macros::boxed]
pub(in crate::service) async fn matched_orders(
    context: &Context,
    point: &ReadPoint,
    event: &BusinessEvent,
) -> Result<Vec<MatchedOrders>> {
    let search = Search { context, point };
    let mut yielded = vec![Vec::new(); event.sources.len()];
    let mut all = vec![MatchedOrders::default(); event.sources.len()];
    for pair in comparable_pairs(event) {
        let [first, second] = pair.map(|position| &event.sources[position]);
        let first_yields = rank(event, first) > rank(event, second);
        let yielding = pair[usize::from(!first_yields)];
        let is_declared = is_declared(first, second);
        let mut shared = search.shared_orders(event, pair, is_declared).await?;
        let mut is_full = shared.len() == ORDERS_MAX;
        if is_full && !is_declared {
            // So many equal orders are no coincidence: one source has the other's numbers.
            if event.sources[yielding].yields_to.is_none() && all[yielding].copied_source.is_none()
            {
                let copied = if first_yields { second } else { first };
                all[yielding].copied_source = Some(copied.name.clone());
                shared.clear();
            }
            // The event's check reports the orders of one owner that still count twice.
            let of_two_owners = search.shared_orders(event, pair, true).await?;
            is_full = of_two_owners.len() == ORDERS_MAX;
            shared.extend(of_two_owners);
        }
        all[yielding].is_partial |= is_full;
        for (hash, first_yields) in shared {
            yielded[pair[usize::from(!first_yields)]].push(hash);
        }
    }
    for ((source, yielded), matched) in event.sources.iter().zip(yielded).zip(&mut all) {
        matched.yielded = OrderKeys::new(yielded);
        if has_keyed_refunds(source) {
            let refunded = search.refunded_orders(&alone(event, source)).await?;
            let counted = refunded.iter().filter(|(_, counts)| *counts);
            matched.is_partial |= refunded.len() == ORDERS_MAX;
            matched.counted = OrderKeys::new(counted.map(|(hash, _)| *hash).collect());
            matched.refunded = OrderKeys::new(refunded.into_iter().map(|(hash, _)| hash).collect());
        }
    }
    Ok(all)
}

/// Of two sources, that with the lower rank counts an order: the one that yields to fewer others,
/// and then one with refunds.
fn rank(event: &BusinessEvent, source: &EventSource) -> (usize, bool) {
    (yield_depth(event, source), !source.has_refund_lines())
}

/// An event with only `source`, and with all of its orders.
fn alone(event: &BusinessEvent, source: &EventSource) -> BusinessEvent {
    let source = EventSource {
        yields_to: None,
        matched: MatchedOrders::default(),
        ..source.clone()
    };
    BusinessEvent::new(event.name.clone(), event.kind, vec![source])
}

impl Search<'_> {
    /// The orders whose key, day and amount agree in two sources, each with whether the first one
    /// yields it. With equal ranks, the source that knows the customer counts, and then the first.
    /// If `shards_compare`, the orders that have one owner in both are omitted.
    async fn shared_orders(
        &self,
        event: &BusinessEvent,
        pair: [usize; 2],
        shards_compare: bool,
    ) -> Result<Vec<(u64, bool)>> {
        let sources = pair.map(|position| &event.sources[position]);
        let mut both = alone(event, sources[0]);
        both.sources.extend(alone(event, sources[1]).sources);
        let stored = stored_form(&both, &self.point.catalog.event_scope(self.point.index));
        // Most sources number their orders differently, and this is far cheaper than the join.
        let mut ranges = Vec::new();
        for source in 0..2 {
            let lines = self.lines(&stored, source, false, &[], Lines::Counted)?;
            let sql = format!(
                "SELECT min({OCCURRENCE}), max({OCCURRENCE}) FROM ({}) AS own_lines",
                lines.sql
            );
            let batches = self.select(lines.derived, &sql).await?;
            let Some(row) = batches.iter().find(|batch| batch.num_rows() > 0) else {
                return Ok(Vec::new());
            };
            let [min, max] = [value(row.column(0), 0)?, value(row.column(1), 0)?];
            ranges.push(format!(
                "{OCCURRENCE} BETWEEN {} AND {}",
                literal(&min),
                literal(&max)
            ));
        }
        let has_amounts = sources.iter().all(|source| source.has_amount());
        let read: &[&str] = if has_amounts { &[TS, AMOUNT] } else { &[TS] };
        let first = self.lines(&both, 0, false, read, Lines::Counted)?;
        let second = self.lines(&both, 1, false, read, Lines::Counted)?;
        if first.width != second.width {
            return Ok(Vec::new());
        }
        let amount = if has_amounts {
            format!("sum({AMOUNT})")
        } else {
            "1".to_owned()
        };
        let orders = |lines: &SourceLines| {
            format!(
                "SELECT {OCCURRENCE}, {keys}, max(oneid) AS owner, CAST(min({TS}) AS DATE) AS \
                 order_day, {amount} AS total FROM ({sql}) AS own_lines WHERE {ranges} \
                 GROUP BY {OCCURRENCE}, {keys}",
                keys = lines.keys(""),
                sql = lines.sql,
                ranges = ranges.join(" AND ")
            )
        };
        let [first_rank, second_rank] = sources.map(|source| rank(event, source));
        let first_yields = if first_rank == second_rank {
            format!(
                "a.owner < {guests} AND b.owner >= {guests}",
                guests = GUEST_SLOTS.end
            )
        } else {
            (first_rank > second_rank).to_string()
        };
        let is_needed = if shards_compare {
            "a.owner <> b.owner"
        } else {
            "a.total <> 0"
        };
        let sql = format!(
            "SELECT {first_yields} AS flag, {keys} FROM ({a}) AS a JOIN ({b}) AS b ON \
             a.{OCCURRENCE} = b.{OCCURRENCE} WHERE a.order_day = b.order_day AND \
             a.total = b.total AND {is_needed} ORDER BY a.order_day DESC, a.{OCCURRENCE} \
             LIMIT {ORDERS_MAX}",
            keys = first.keys("a."),
            a = orders(&first),
            b = orders(&second)
        );
        self.flagged_orders([first.derived, second.derived].concat(), &sql)
            .await
    }

    /// The orders of the refunds whose own person or guest lacks them, each with whether it counts.
    /// `event` has one source.
    async fn refunded_orders(&self, event: &BusinessEvent) -> Result<Vec<(u64, bool)>> {
        let stored = stored_form(event, &self.point.catalog.event_scope(self.point.index));
        let refunds = self.lines(&stored, 0, true, &[HAS_ORDER], Lines::All)?;
        let unmatched = format!(
            "SELECT {OCCURRENCE} FROM ({}) AS refund_lines WHERE NOT {HAS_ORDER} AND {OCCURRENCE} \
             IS NOT NULL",
            refunds.sql
        );
        let any = self
            .select(refunds.derived.clone(), &format!("{unmatched} LIMIT 1"))
            .await?;
        if any.iter().all(|batch| batch.num_rows() == 0) {
            return Ok(Vec::new());
        }
        let orders = self.lines(&stored, 0, false, &[IS_COUNTED], Lines::All)?;
        let sql = format!(
            "SELECT bool_or(b.{IS_COUNTED}) AS flag, {keys} FROM ({unmatched} GROUP BY \
             {OCCURRENCE}) AS a JOIN ({b}) AS b ON a.{OCCURRENCE} = b.{OCCURRENCE} GROUP BY {keys} \
             ORDER BY flag, {keys} LIMIT {ORDERS_MAX}",
            keys = orders.keys("b."),
            b = orders.sql
        );
        self.flagged_orders([refunds.derived, orders.derived].concat(), &sql)
            .await
    }

    fn lines(
        &self,
        event: &BusinessEvent,
        source: usize,
        is_refund: bool,
        columns: &[&str],
        lines: Lines,
    ) -> Result<SourceLines> {
        let scope = self.point.catalog.event_scope(self.point.index);
        let read = EventRead::new(&[columns, &[OCCURRENCE]].concat(), lines);
        let expansion = expand(event, &scope, &read);
        let mut expansion =
            expansion.map_err(|error| Error::new(ErrorKind::Invalid, error.to_message()))?;
        let is_wanted = |one: &Branch| one.source_number == source && one.is_refund == is_refund;
        let mut branch = expansion
            .branches
            .into_iter()
            .find(is_wanted)
            .expect("the event has these lines");
        add_key_columns(&mut branch, &mut expansion.columns);
        let mut found = SourceLines {
            sql: branch.sql(&expansion.columns, &[]),
            width: branch.occurrence.len(),
            derived: Vec::from_iter(
                branch
                    .table
                    .derivation
                    .as_ref()
                    .map(|_| branch.table.clone()),
            ),
        };
        if let Some(guests) = branch
            .table
            .unowned(Owners::Guests)
            .filter(|_| branch.has_guests)
        {
            let relation = format!("\"{}\"", guests.name);
            found.sql += &format!(
                " UNION ALL {}",
                branch.sql_over(&relation, &expansion.columns, &[])
            );
            found.derived.push(guests);
        }
        Ok(found)
    }

    /// Runs a query for a flag and the columns of a key, and returns the key's hash with the flag.
    async fn flagged_orders(
        &self,
        derived: Vec<TableSchema>,
        sql: &str,
    ) -> Result<Vec<(u64, bool)>> {
        let mut orders = Vec::new();
        for batch in self.select(derived, sql).await? {
            let hashes = order_hashes(&batch.columns()[1..]);
            let hashes = hashes.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
            let flags = hashes.into_iter().zip(batch.column(0).as_boolean());
            orders.extend(flags.filter_map(|(hash, flag)| Some((hash?, flag == Some(true)))));
        }
        Ok(orders)
    }

    async fn select(&self, derived: Vec<TableSchema>, sql: &str) -> Result<Vec<RecordBatch>> {
        let point = self.point;
        let mut snapshot = SqlSnapshot::at(
            &point.catalog,
            (point.index, point.as_of),
            &point.cluster_zone,
        );
        snapshot.published.clear();
        snapshot.manifests.clear();
        snapshot.declare(derived);
        let query = (sql, point.zone.as_str(), None);
        let answer = snapshot.ask(self.context, query, Duration::MAX).await?;
        answer.rows.map_err(failed).try_collect().await
    }
}

impl SourceLines {
    /// The list of the key's columns, each after `qualifier`.
    fn keys(&self, qualifier: &str) -> String {
        Vec::from_iter((0..self.width).map(|part| format!("{qualifier}{KEY_PREFIX}{part}")))
            .join(", ")
    }
}

/// Makes `branch` read each column of its key, and adds those to `columns`.
fn add_key_columns(branch: &mut Branch, columns: &mut Vec<Column>) {
    for (part, stored) in branch.occurrence.iter().enumerate() {
        let name = Name::new(&format!("{KEY_PREFIX}{part}")).expect("a valid name");
        let column_type = branch
            .table
            .queried_type(stored)
            .expect("the source was checked");
        branch.columns.insert(name.clone(), column(stored));
        columns.push(Column { name, column_type });
    }
}
