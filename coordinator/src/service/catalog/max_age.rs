//! Checks of maximum ages: who may shorten one, how many rows that deletes, and which tags and
//! segments read further back than a table keeps its rows.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use tagma_core::{
    AsOf, ErrorKind, Message, Value,
    access::Permission,
    catalog::{ApplyDocuments, Catalog},
    message,
    schema::{ColumnType, MaxAge, Name, TableKind, TableSchema, TagDefinition},
    segment::{CompareOp, Expr, Node, NodeKind, RowSource, bind},
    sql_text::{count_in, quoted},
    time::{MICROS_PER_DAY, print_date, print_timestamp},
};
use tagma_sql::analyse::summarize;

use super::definitions::CatalogService;
use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::{
        authz::View,
        read::{internal_sql::select_with_guests, point::ReadPoint},
        staging::staged::StagedCatalog,
    },
};

/// The time limit for counting the rows that a new limit deletes.
const COUNT_TIMEOUT: Duration = Duration::from_secs(30);

/// The SQL of tags is planned with `now()` at the start of 1970, so a time bound before this value
/// was computed from `now()`, and is an offset from the current time.
const RELATIVE_BOUNDS_END_US: i64 = 366 * MICROS_PER_DAY;

/// A table that is read, and the earliest time that is read; `None`: any.
type TableRead = (Name, Option<i64>);

/// Finds out how far back definitions read once documents are applied.
struct ReadAnalysis<'a> {
    service: &'a CatalogService,
    staged: StagedCatalog<'a>,
    /// The tables that have a maximum age, by name.
    tables: BTreeMap<&'a Name, &'a TableSchema>,
    zone: &'a str,
    now_us: i64,
}

impl CatalogService {
    /// Checks the maximum ages that `documents` change or depend on. Returns warnings.
    ///
    /// # Errors
    /// PermissionDenied if a shorter limit deletes rows, and the caller lacks the `load`
    /// permission. Conflict if a limit is shortened without a plan, or the time column changes
    /// under a limit.
    pub(super) async fn check_max_ages(
        &self,
        view: &View,
        documents: &ApplyDocuments,
        is_unplanned: bool,
    ) -> Result<Vec<Message>> {
        let (catalog, mut warnings, mut shortened) = (view.visible(), Vec::new(), BTreeSet::new());
        for new in &documents.tables {
            let Some(old) = catalog.table_at(new.name.as_str(), catalog.applied) else {
                continue;
            };
            if old.max_age.is_some() && new.max_age.is_some() && old.time != new.time {
                let message = message!(
                    "time_with_max_age",
                    "changing the time column of table `{table}` could make its rows expire: \
                     remove `max_age`, change the column, and set the limit again",
                    table = new.name
                );
                return Err(Error::new(ErrorKind::Conflict, message));
            }
            if let Some(max_age) = new.max_age
                && MaxAge::is_shortened(old.max_age, new.max_age)
            {
                self.context.caller.require(Permission::Load)?;
                shortened.insert(&new.name);
                let warning = self.deletion_warning(view, new, max_age).await;
                // An outdated document must not undo a limit that was raised elsewhere.
                if is_unplanned && old.max_age.is_some() {
                    let message = message!(
                        "max_age_unplanned",
                        "{warning}: confirm the shorter limit with `tagma max-age table`, or \
                         apply a saved plan",
                        warning
                    );
                    return Err(Error::new(ErrorKind::Conflict, message));
                }
                warnings.push(warning);
            } else if let (Some(max_age), None) = (old.max_age, new.max_age) {
                warnings.push(message!(
                    "max_age_removed",
                    "table `{table}` loses `max_age: {max_age}`, so its rows are kept for ever \
                     from now on; expired rows return only within their grace period",
                    table = new.name,
                    max_age
                ));
            }
        }
        let rest = catalog.without(&documents.removed);
        warnings.extend(self.reader_warnings(&rest, documents, &shortened).await?);
        Ok(warnings)
    }

    async fn deletion_warning(&self, view: &View, new: &TableSchema, max_age: MaxAge) -> Message {
        let table = &new.name;
        let Some(time) = &new.time else {
            return message!(
                "max_age_by_arrival",
                "`max_age: {max_age}` permanently deletes the rows of table `{table}` that arrived \
                 longer ago than that, because the table has no time column",
                max_age,
                table
            );
        };
        let counting = tokio::time::timeout(COUNT_TIMEOUT, self.count_expiring(view, new));
        match counting.await.ok().flatten() {
            Some((expired, rows)) => message!(
                "max_age_deletes_rows",
                "`max_age: {max_age}` permanently deletes {expired} of the {rows} rows of table \
                 `{table}`, by their `{time}`",
                max_age,
                expired,
                rows,
                table,
                time
            ),
            None => message!(
                "max_age_deletes_uncounted",
                "`max_age: {max_age}` permanently deletes the rows of table `{table}` whose \
                 `{time}` is older than that",
                max_age,
                table,
                time
            ),
        }
    }

    /// The number of rows that the new limit expires, and the total; `None` if they cannot be
    /// counted.
    async fn count_expiring(&self, view: &View, new: &TableSchema) -> Option<(u64, u64)> {
        // A query of such a table sees only each person's latest time, but each value expires by
        // its own.
        if new.kind == TableKind::Attributes {
            return None;
        }
        let (context, index, now_us) = (&self.context, view.whole().applied, now_micros());
        let time = new.column(new.time.as_ref()?.as_str())?;
        let due = view
            .whole()
            .due_cutoffs(std::slice::from_ref(new), &[], now_us);
        let (_, cutoff) = due.iter().find(|(table, _)| *table == new.name)?;
        let limit = cutoff.time_limit();
        let limit = limit.filter(|_| context.caller.sees_statistics())?;
        let limit = match time.column_type {
            ColumnType::Date => format!("DATE '{}'", print_date(i32::try_from(limit).ok()?)),
            _ => format!("CAST('{}' AS TIMESTAMP)", print_timestamp(limit)),
        };
        let (time, from) = (quoted(&time.name), quoted(&new.name));
        let sql = format!(
            "SELECT count(CASE WHEN {time} < {limit} THEN 1 END) AS expired, count(*) AS total \
             FROM {from}"
        );
        context.served_at(index, COUNT_TIMEOUT).await.ok()?;
        let point = ReadPoint::at(context, view, (index, AsOf(now_us)), "UTC");
        let rows = select_with_guests(context, &point, &sql).await.ok()?;
        rows.first().map(|row| (count_in(row, 0), count_in(row, 1)))
    }

    /// Warns about the tags and segments that may read further back than a table keeps its rows:
    /// all readers of the `shortened` tables, and the new or changed readers of the others.
    async fn reader_warnings(
        &self,
        catalog: &Catalog,
        documents: &ApplyDocuments,
        shortened: &BTreeSet<&Name>,
    ) -> Result<Vec<Message>> {
        let current = catalog.tables.values().filter_map(|table| table.current());
        let tables = current.chain(&documents.tables);
        let mut tables = BTreeMap::from_iter(tables.map(|table| (&table.name, table)));
        tables.retain(|_, table| catalog.max_age_of(table).is_some());
        if tables.is_empty() {
            return Ok(Vec::new());
        }
        let (zone, now) = (self.context.cluster()?.zone, catalog.applied);
        let analysis = ReadAnalysis {
            service: self,
            staged: StagedCatalog::new(catalog, documents, &zone),
            tables,
            zone: &zone,
            now_us: now_micros(),
        };
        let mut readers: BTreeMap<(Name, &str), BTreeSet<&str>> = BTreeMap::new();
        let mut add = |kind, name, is_changed: bool, reads: Vec<TableRead>| {
            for read in reads {
                if (is_changed || shortened.contains(&read.0)) && analysis.exceeds(catalog, &read) {
                    readers.entry((read.0, kind)).or_default().insert(name);
                }
            }
        };
        let tags = catalog.tags.values();
        let tags = tags.filter_map(|tag| tag.definitions.current());
        let tags = BTreeMap::from_iter(tags.chain(&documents.tags).map(|tag| (&tag.name, tag)));
        for (name, tag) in tags {
            let is_changed = catalog.tag_at(name.as_str(), now) != Some(tag);
            if is_changed || !shortened.is_empty() {
                add("tag", name.as_str(), is_changed, analysis.of_tag(tag).await);
            }
        }
        let segments = catalog.segments.values().filter_map(|one| one.current());
        let segments = segments.chain(&documents.segments);
        for (name, segment) in BTreeMap::from_iter(segments.map(|one| (&one.name, one))) {
            let is_changed = catalog.segment_at(name.as_str(), now) != Some(segment);
            if is_changed || !shortened.is_empty() {
                let reads = analysis.of_expression(&Expr::Segment(name.clone()));
                add("segment", name.as_str(), is_changed, reads);
            }
        }
        let warnings = readers.into_iter().filter_map(|((table, kind), names)| {
            Some(message!(
                "reads_beyond_max_age",
                "table `{table}` keeps rows for {max_age}, but these {kind}s may read further \
                 back, and will see only the remaining rows: {names}",
                max_age = catalog.max_age_of(analysis.tables.get(&table)?)?,
                table = &table,
                kind,
                names = Vec::from_iter(names).join(", ")
            ))
        });
        Ok(warnings.collect())
    }
}

impl ReadAnalysis<'_> {
    /// Whether a read starts before the table's maximum age. A day's margin allows for time zones.
    fn exceeds(&self, catalog: &Catalog, (table, earliest_us): &TableRead) -> bool {
        let table = self.tables.get(table);
        let max_age = table.and_then(|table| catalog.max_age_of(table));
        let limit = max_age.map(|age| self.now_us - age.micros() - MICROS_PER_DAY);
        limit.is_some_and(|limit| earliest_us.is_none_or(|earliest| earliest < limit))
    }

    async fn of_tag(&self, tag: &TagDefinition) -> Vec<TableRead> {
        if tag.has_conditions() {
            let reads = tag.conditions().flat_map(|expr| self.of_expression(expr));
            return reads.collect();
        }
        let mut mentioned = summarize(tag.executed_sql()).tables;
        let derived = self.staged.derived_tables(&[tag.executed_sql()]);
        mentioned.extend(derived.iter().map(order_table));
        mentioned.retain(|table| self.tables.contains_key(table));
        if mentioned.is_empty() {
            return Vec::new();
        }
        let Ok(query) = self.staged.query(self.service.context.sql.sql(), tag).await else {
            return mentioned.into_iter().map(|table| (table, None)).collect();
        };
        let reads = query.scans.iter().filter_map(|scan| {
            let name = Name::new(&scan.table).ok()?;
            let orders = derived.iter().find(|table| table.name == name);
            let table = self.tables.get(&orders.map_or(name, order_table))?;
            let names = table.time.iter().flat_map(|time| [time.as_str(), "ts"]);
            let bound = names.filter_map(|name| scan.earliest_us.get(name)).max();
            let earliest_us = bound.map(|bound| match *bound {
                ..RELATIVE_BOUNDS_END_US => self.now_us.saturating_add(*bound),
                absolute => absolute,
            });
            Some((table.name.clone(), earliest_us))
        });
        reads.collect()
    }

    fn of_expression(&self, expr: &Expr) -> Vec<TableRead> {
        let Ok((plan, _)) = bind(expr, &self.staged, AsOf(self.now_us), self.zone) else {
            return Vec::new();
        };
        let reads = plan.rows.queries.iter().map(|query| {
            let source = &plan.rows.sources[query.source];
            let tests = query.tests.iter().chain(&query.checks);
            let earliest_us = tests.filter_map(|test| lower_bound(source, test)).max();
            (order_table(&source.table), earliest_us)
        });
        reads.collect()
    }
}

/// The stored table whose maximum age limits the rows of `table`.
fn order_table(table: &TableSchema) -> Name {
    let stored = table.stored_tables().first().copied();
    stored.unwrap_or(table).name.clone()
}

/// The earliest time of the rows for which `test` is true, if it has one, in microseconds.
fn lower_bound(source: &RowSource, test: &Node) -> Option<i64> {
    let (column, constant) = match &test.kind {
        NodeKind::Compare { op, left, right } => match op {
            CompareOp::Gt | CompareOp::GtEq | CompareOp::Eq => (left, right),
            CompareOp::Lt | CompareOp::LtEq => (right, left),
            CompareOp::NotEq => return None,
        },
        NodeKind::Between {
            value,
            low,
            negated: false,
            ..
        } => (value, low),
        _ => return None,
    };
    let (NodeKind::Column(place), NodeKind::Literal(value)) = (&column.kind, &constant.kind) else {
        return None;
    };
    let column = source.columns.get(*place).filter(|column| !column.joined)?;
    match value {
        _ if source.table.time.as_ref() != Some(&column.name) => None,
        Value::Timestamp(micros) => Some(*micros),
        Value::Date(days) => Some(i64::from(*days) * MICROS_PER_DAY),
        _ => None,
    }
}
