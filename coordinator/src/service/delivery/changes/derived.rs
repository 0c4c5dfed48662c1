//! Sources of business events that read a derived table: those with `lines`, `total` or
//! `yields_to`.
//!
//! A derived table has no versions. Over an `events` table it needs none, and is read as it is; a
//! line that precedes its order's row is new when that row arrives.
//! Over a `keyed` table, each version of a stored row is joined to the present derived rows of its
//! key. So an order starts to match with the lines that it has now, whenever they arrived.

use tagma_core::{
    ErrorKind, ToMessage, Value,
    business_event::{
        Branch, BusinessEvent, EventKind, EventRead, EventSource, Lines, YIELDED,
        columns::{AMOUNT, CLASS, EVENT, IS_COUNTED, TS},
        expand,
    },
    schema::{ColumnType, Derivation, LineJoin, LineLink, Name, POSITION, TableSchema},
    segment::{ColumnRef, Literal, Scalar},
    sql_text::quoted,
};

use super::source::{Line, MATCHES, Source, all_versions, is_in_sql};
use crate::{
    error::{Error, Result},
    service::delivery::{
        goals::{SEQ, add_arrival_column},
        people::PeopleReader,
    },
};

/// The column with the arrival number (`_seq`) of the derived row that a row version is joined to;
/// NULL if there is none.
const DERIVED_SEQ: &str = "_derived_seq";

/// The name of the derived table with the row of each order of a flat `events` table.
const ORDER_ROWS: &str = "_order_rows";

/// The extra columns of a source that reads a derived table. The numbers are column positions.
pub(super) struct DerivedRows {
    /// The column for whether the row version counts toward the business event, regardless of its
    /// lines and the query's filter.
    counts: usize,
    /// The column for whether the row version would count if its source did not yield the order to
    /// another source (`yields_to`).
    is_yielded: usize,
    /// The column with the arrival number (`_seq`) of the derived row.
    seq: usize,
    /// The columns that distinguish the derived rows of one row version.
    pub(super) line_identity: Vec<usize>,
    /// Where the order lines are stored; `None` if they arrive with their order's row.
    lines: Option<StoredLines>,
}

/// The lines of orders, if they can arrive separately from their order's row.
struct StoredLines {
    /// The keyed table of the lines. For a flat `events` table, [`ORDER_ROWS`].
    table: TableSchema,
    /// The positions of the source's columns that hold the `key` of `table`.
    key: Vec<usize>,
}

impl DerivedRows {
    pub(super) fn counts(&self, line: &Line) -> bool {
        line.holds(self.counts)
    }

    pub(super) fn is_yielded(&self, line: &Line) -> bool {
        line.holds(self.is_yielded)
    }

    /// The arrival number (`_seq`) of a row version's derived row; `None` if the stored row is not
    /// currently an order's row.
    pub(super) fn arrival(&self, line: &Line) -> Option<i64> {
        match line.cells[self.seq] {
            Value::Int(arrival) => Some(arrival as i64),
            _ => None,
        }
    }
}

impl Source {
    /// Makes `branch` read the derived table for this source. Returns the relation that
    /// replaces that table, if any, and the further columns that the branch must pass on.
    pub(super) fn add_derived(
        &mut self,
        reader: &PeopleReader,
        declared: &EventSource,
        branch: &mut Branch,
    ) -> Result<(Option<String>, Vec<String>)> {
        let mut table = branch.table.clone();
        add_arrival_column(&mut table);
        self.references.push(table);
        let seq = if self.is_keyed() { DERIVED_SEQ } else { SEQ };
        let mut derived = DerivedRows {
            counts: self.add_column(format!("(_selected AND {IS_COUNTED})")),
            is_yielded: self.add_column(format!("(\"{CLASS}\" = '{YIELDED}')")),
            seq: self.add_column(seq.to_owned()),
            line_identity: Vec::new(),
            lines: None,
        };
        let mut relation = None;
        let mut passed = Vec::new();
        if self.is_keyed() {
            relation = Some(versions_sql(&self.table, &branch.table));
            branch.table.time.clone_from(&self.table.time);
            self.columns[MATCHES] += &format!(" AND {DERIVED_SEQ} IS NOT NULL");
            if declared.has_orders() {
                read_order_from_version(reader, declared, branch)?;
            }
            if declared.lines.is_some() {
                let name = declared.lines_table().unwrap_or(&declared.table);
                let lines = reader.point.named_table(name.as_str())?;
                passed = self.add_lines(lines, &mut derived);
            }
            passed.push(DERIVED_SEQ.to_owned());
        } else if let Some(table) = order_rows(&branch.table) {
            let key = Vec::from_iter(self.add_stored(&table.key));
            let mut read = table.clone();
            read.key.clear();
            add_arrival_column(&mut read);
            self.references.push(read);
            derived.lines = Some(StoredLines { table, key });
        }
        self.derived = Some(derived);
        Ok((relation, passed))
    }

    /// Adds the columns that identify an order line, and returns their names.
    fn add_lines(&mut self, table: TableSchema, derived: &mut DerivedRows) -> Vec<String> {
        let is_array = table.parent_array().is_some();
        let mut key = Vec::from_iter(table.key.iter().map(Name::as_str));
        if is_array {
            key = vec![POSITION];
        }
        // These columns are NULL on the adjustment line.
        let joined = |name: &&str| format!("{}{name}", LineJoin::LINE_PREFIX);
        let names = Vec::from_iter(key.iter().map(joined));
        for name in &names {
            let column = self.add_column(format!("\"{name}\""));
            derived.line_identity.push(column);
        }
        if table.parent_key().is_some() && table.name != self.table.name {
            let mut versions = all_versions(&table);
            add_arrival_column(&mut versions);
            self.references.push(versions);
        }
        if !is_array {
            let key = derived.line_identity.clone();
            derived.lines = Some(StoredLines { table, key });
        }
        names
    }

    fn stored_lines(&self) -> Option<&StoredLines> {
        self.derived.as_ref()?.lines.as_ref()
    }

    /// A query for the people who have rows or order lines with a `_seq` of at least `first`.
    pub(super) fn arrived_people_sql(&self, first: i64) -> String {
        let mut tables = vec![&self.table.name];
        let lines = self.stored_lines().filter(|_| self.is_keyed());
        tables.extend(lines.map(|lines| &lines.table.name));
        tables.dedup();
        let people = |name| format!("SELECT oneid FROM {} WHERE {SEQ} >= {first}", quoted(name));
        Vec::from_iter(tables.into_iter().map(people)).join(" UNION ALL ")
    }

    /// Adds the last column `_position` to the query `starts`: the greater of the order's and the
    /// line's arrival numbers (`_seq`). The condition `among` selects the people of `starts`.
    /// `None` if lines always arrive with their order.
    ///
    /// A line arrives when it is first stored under its order's person and time. Loading the same
    /// line again does not change that, but a copy that moves it to its order does.
    pub(super) fn positioned_sql(&self, starts: &str, among: &str) -> Option<String> {
        let StoredLines { table, key } = self.stored_lines()?;
        let own_key = Vec::from_iter(table.key.iter().map(quoted)).join(", ");
        let mut place = own_key.clone();
        if let Some(parent_key) = table.parent_key() {
            let columns = parent_key.iter().chain(&table.time);
            for column in columns.filter(|column| !table.key.contains(column)) {
                place += &format!(", {}", quoted(column));
            }
        }
        let mut on = "line_starts.oneid = line_arrivals.oneid".to_owned();
        for (column, name) in key.iter().zip(&table.key) {
            on += &format!(
                " AND line_starts._c{column} = line_arrivals.{}",
                quoted(name)
            );
        }
        let arrivals = format!(
            "SELECT oneid, {own_key}, max(_placed) AS _appeared FROM (SELECT oneid, {own_key}, \
             min({SEQ}) AS _placed FROM {} WHERE {among} GROUP BY oneid, {place}) AS line_places \
             GROUP BY oneid, {own_key}",
            quoted(&table.name)
        );
        Some(format!(
            "SELECT * FROM (SELECT line_starts.*, CASE WHEN _appeared > line_starts._arrival THEN \
             _appeared ELSE line_starts._arrival END AS _position FROM ({starts}) AS line_starts \
             LEFT JOIN ({arrivals}) AS line_arrivals ON {on}) AS positioned"
        ))
    }

    /// The arrival number (`_seq`) by which a newly matching row version is ordered: its
    /// `_position` if order lines can arrive separately, and otherwise its own.
    pub(super) fn position(&self, start: &Line) -> i64 {
        match (self.stored_lines(), start.cells.last()) {
            (Some(_), Some(Value::Int(position))) => *position as i64,
            _ => start.arrival,
        }
    }

    /// For a source that reads a derived table, adds the OneID ranges of the matching people to a
    /// `condition` on stored columns. Without them, shards would derive the whole table.
    pub(super) async fn narrowed(
        &self,
        reader: &PeopleReader,
        condition: String,
    ) -> Result<String> {
        if self.derived.is_none() {
            return Ok(condition);
        }
        let mut rows = format!("SELECT oneid, {SEQ}");
        let columns = self.table.columns.iter();
        for column in columns.filter(|column| is_in_sql(&self.table, column)) {
            rows += &format!(
                ", {} AS {}",
                quoted(&column.name),
                self.stored(&column.name)
            );
        }
        let table = quoted(&self.table.name);
        let sql = format!("SELECT oneid FROM ({rows} FROM {table}) AS own_rows WHERE {condition}");
        Ok(match self.people_ranges(reader, &sql).await? {
            Some(people) => format!("{people} AND {condition}"),
            None => condition,
        })
    }
}

/// If the lines of `derived` are the rows of its orders' table: a table with only the row that
/// gives each order its status and total. Its `key` identifies a person's order.
fn order_rows(derived: &TableSchema) -> Option<TableSchema> {
    let join = match derived.derivation.as_deref()? {
        Derivation::Facts { rows, .. } => return order_rows(rows),
        Derivation::Lines(join) if join.lines.is_some() && join.link == LineLink::SameTable => join,
        _ => return None,
    };
    let orders = LineJoin {
        lines: None,
        ..join.clone()
    };
    let mut columns = derived.columns.clone();
    columns.retain(|column| !column.name.as_str().starts_with(LineJoin::LINE_PREFIX));
    let name = Name::new(ORDER_ROWS).expect("a valid name");
    Some(TableSchema {
        key: join.key.clone(),
        ..derived.derived(name, columns, Derivation::Lines(orders))
    })
}

/// A subquery with the columns of `derived`, in which those of `stored` come from its versions.
fn versions_sql(stored: &TableSchema, derived: &TableSchema) -> String {
    let mut own = vec!["oneid", SEQ];
    let columns = stored.columns.iter().filter(|one| is_in_sql(stored, one));
    own.extend(columns.map(|column| column.name.as_str()));
    for (implicit, column) in [(TS, &stored.time), (EVENT, &stored.event)] {
        if column.is_some() && !own.contains(&implicit) {
            own.push(implicit);
        }
    }
    let of_version = |name: &&str| format!("own_rows.\"{name}\" AS \"{name}\"");
    let mut items = Vec::from_iter(own.iter().map(of_version));
    for column in &derived.columns {
        let name = column.name.as_str();
        if own.contains(&name) || !is_in_sql(stored, column) {
            continue;
        }
        let mut value = format!("derived_rows.\"{name}\"");
        // A version without a derived row must still say whether it counted.
        if column.column_type == ColumnType::Bool && !name.starts_with(LineJoin::LINE_PREFIX) {
            value = format!("coalesce({value}, FALSE)");
        }
        items.push(format!("{value} AS \"{name}\""));
    }
    let mut on = "own_rows.oneid = derived_rows.oneid".to_owned();
    for name in stored.key.iter().map(quoted) {
        on += &format!(" AND own_rows.{name} = derived_rows.{name}");
    }
    format!(
        "(SELECT {}, derived_rows.{SEQ} AS {DERIVED_SEQ} FROM {} AS own_rows LEFT JOIN {} AS \
         derived_rows ON {on})",
        items.join(", "),
        quoted(&stored.name),
        quoted(&derived.name)
    )
}

/// Makes `branch` compute the source's `where` and `total` for each version. The derived table has
/// applied them to the current one.
fn read_order_from_version(
    reader: &PeopleReader,
    declared: &EventSource,
    branch: &mut Branch,
) -> Result<()> {
    let is_visible = |total: &Scalar| *total != Scalar::Literal(Literal::Null);
    let source = EventSource {
        filter: declared.filter.clone(),
        time: declared.time.clone(),
        amount: declared.total.clone().filter(is_visible),
        lookups: declared.lookups.clone(),
        ..EventSource::new(declared.table.clone())
    };
    let column = if source.has_amount() { AMOUNT } else { TS };
    let event = BusinessEvent::new(declared.name.clone(), EventKind::Other, vec![source]);
    let scope = reader.point.catalog.event_scope(reader.point.index);
    let expansion = expand(&event, &scope, &EventRead::new(&[column], Lines::All));
    let expansion =
        expansion.map_err(|error| Error::new(ErrorKind::Invalid, error.to_message()))?;
    let order = &expansion.branches[0];
    branch.rows.filter.clone_from(&order.rows.filter);
    for (lookup, table) in order.lookups.iter().zip(&order.references) {
        if branch.lookups.iter().all(|own| own.table != lookup.table) {
            branch.lookups.push(lookup.clone());
            branch.references.push(table.clone());
        }
    }
    let Some(total) = order.columns.get(AMOUNT) else {
        return Ok(());
    };
    let replace = |read: &ColumnRef| {
        let current = Scalar::Column(read.clone());
        match (&read.table, read.name.as_str()) {
            (None, LineJoin::ORDER_AMOUNT) => Scalar::Coalesce(vec![total.clone(), current]),
            (None, LineJoin::AMOUNT) if declared.lines.is_none() => total.clone(),
            _ => current,
        }
    };
    for value in branch.columns.values_mut() {
        *value = value.map_columns(&replace);
    }
    Ok(())
}
