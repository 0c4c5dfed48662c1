//! How rows change the sales and orders of a business event. The event's own SQL expansion runs
//! over the rows, which are written into the query as literals.

use std::collections::BTreeMap;

use tagma_core::{
    Value,
    business_event::{
        Branch, BusinessEvent, EventRead, Expansion, Lines,
        columns::{AMOUNT, EVENT, OCCURRENCE, TS},
        expand,
    },
    number::Decimal,
    schema::{ColumnType, Name, TableSchema},
    segment::Scope,
    sql_text::quoted,
};

use super::{
    figures::numbers,
    rows::{EffectRow, RowChange, RowLayout, literal_lists},
};
use crate::service::read::internal_sql::literal;
use crate::service::{Context, read::point::ReadPoint};

/// The branches of a business event's SQL expansion that read one table.
pub(super) struct SalesPlan(Expansion);

/// What a load adds to a business event's totals.
pub(super) struct SalesChange {
    pub(super) sales: Decimal,
    pub(super) orders: Decimal,
}

/// A query for the sales and orders of some rows.
struct TotalsQuery {
    sql: String,
    is_removed: bool,
}

impl SalesPlan {
    /// The plan for the rows of `table`; `None` if their effect cannot be computed from them alone,
    /// as when the event joins them to another table.
    pub(super) fn new(event: &BusinessEvent, scope: &dyn Scope, table: &Name) -> Option<Self> {
        let read = EventRead::new(&[OCCURRENCE, AMOUNT], Lines::Counted);
        let mut expansion = expand(event, scope, &read).ok()?;
        for branch in &expansion.branches {
            let mut inputs = Vec::from_iter(&branch.references);
            if branch.table.derivation.is_some() {
                inputs.extend(branch.table.stored_tables());
            }
            if inputs.iter().any(|input| input.name == *table) {
                return None;
            }
        }
        expansion
            .branches
            .retain(|branch| branch.rows.table == *table);
        // If no branch reads the table, its effect is known only if it holds refunds: they leave
        // the sales unchanged.
        let mut refunds = event
            .sources
            .iter()
            .filter_map(|source| source.refund_table());
        let is_known = !expansion.branches.is_empty() || refunds.any(|one| one.table == *table);
        is_known.then_some(Self(expansion))
    }

    /// As [`Self::new`], but an order with a total and child lines counts as one line with that
    /// total. This misses only the lines of orders whose total is NULL.
    pub(super) fn for_estimate(
        event: &BusinessEvent,
        scope: &dyn Scope,
        table: &Name,
    ) -> Option<Self> {
        let mut flat = event.clone();
        for source in &mut flat.sources {
            let parent = scope.table(source.table.as_str())?;
            let has_row_per_order = parent.has_table_keys()
                && (source.occurrence.is_empty() || source.occurrence == parent.key);
            if has_row_per_order && source.total.is_some() && source.lines_table().is_some() {
                source.amount = source.total.take();
                source.lines = None;
                source.occurrence = parent.key;
            }
        }
        if !flat.tables().contains(table) {
            return Some(Self(Expansion {
                columns: Vec::new(),
                branches: Vec::new(),
            }));
        }
        Self::new(&flat, scope, table)
    }

    /// Whether the table's rows cannot change the event's sales or orders, as for a table of
    /// refunds.
    pub(super) fn changes_nothing(&self) -> bool {
        self.0.branches.is_empty()
    }

    /// The columns of `table` that this plan's queries may read.
    pub(super) fn stored_columns(&self, table: &TableSchema) -> Vec<Name> {
        let sql = self.0.sql();
        let names = table.columns.iter().map(|column| &column.name);
        let named = names.filter(|name| sql.contains(&quoted(name)));
        named
            .chain(&table.time)
            .chain(&table.event)
            .cloned()
            .collect()
    }

    /// The totals of the added rows minus those of the removed ones, which with `replaces` are all
    /// stored rows. `None` if a query fails.
    #[tagma_macros::boxed]
    pub(super) async fn change(
        &self,
        context: &Context,
        point: &ReadPoint,
        layout: &RowLayout<'_>,
        change: &RowChange,
        replaces: bool,
    ) -> Option<SalesChange> {
        let mut sales = Decimal::ZERO;
        let mut orders = Decimal::ZERO;
        for query in self.queries(layout, change, replaces) {
            let mut totals = numbers(context, point, &query.sql).await?;
            if query.is_removed {
                totals = totals.into_iter().map(Decimal::neg).collect();
            }
            sales = sales.add(*totals.first()?).ok()?;
            orders = orders.add(*totals.get(1)?).ok()?;
        }
        Some(SalesChange { sales, orders })
    }

    fn queries(
        &self,
        layout: &RowLayout<'_>,
        change: &RowChange,
        replaces: bool,
    ) -> Vec<TotalsQuery> {
        let mut queries = Vec::new();
        for branch in &self.0.branches {
            let mut removed = relations(layout, branch, &change.removed);
            removed.extend(replaces.then(|| quoted(&layout.table.name)));
            let added = relations(layout, branch, &change.added);
            for (relations, is_removed) in [(added, false), (removed, true)] {
                queries.extend(relations.iter().map(|relation| TotalsQuery {
                    sql: totals_sql(&branch.sql_over(relation, &self.0.columns, &[])),
                    is_removed,
                }));
            }
        }
        queries
    }
}

fn totals_sql(lines: &str) -> String {
    format!(
        "SELECT coalesce(sum(total), 0), coalesce(sum(n), 0) FROM (SELECT sum({AMOUNT}) AS total, \
         CASE WHEN {OCCURRENCE} IS NULL THEN count(*) ELSE 1 END AS n FROM ({lines}) AS \
         event_lines GROUP BY oneid, {OCCURRENCE}) AS order_totals"
    )
}

/// SQL subqueries that together contain `rows`. The lines of one order are in the same subquery.
pub(super) fn relations(
    layout: &RowLayout<'_>,
    branch: &Branch,
    rows: &[EffectRow],
) -> Vec<String> {
    let key = Vec::from_iter(
        branch
            .occurrence
            .iter()
            .filter_map(|name| layout.position(name)),
    );
    let mut items = Vec::new();
    let mut orders: BTreeMap<(Option<i64>, Vec<&Value>), Vec<String>> = BTreeMap::new();
    for row in rows {
        let owner = row
            .owner
            .map_or(Value::Null, |owner| Value::Int(owner.into()));
        let literals = Vec::from_iter([&owner].into_iter().chain(&row.values).map(literal));
        let tuple = format!("({})", literals.join(","));
        let order = Vec::from_iter(key.iter().map(|position| &row.values[*position]));
        if order.is_empty() || order.iter().any(|part| part.is_null()) {
            items.push(tuple);
        } else {
            orders.entry((row.owner, order)).or_default().push(tuple);
        }
    }
    items.extend(orders.into_values().map(|lines| lines.join(",")));
    let columns = select_list(layout);
    let lists = literal_lists(items).into_iter();
    Vec::from_iter(lists.map(|list| format!("(SELECT {columns} FROM (VALUES {list}) AS planned)")))
}

/// Gives the columns of `VALUES` the names and types that SQL sees in the table.
fn select_list(layout: &RowLayout<'_>) -> String {
    let table = layout.table;
    let item = |position: usize, column_type: ColumnType, name: &str| {
        let sql_type = match column_type {
            ColumnType::Bool => "BOOLEAN".to_owned(),
            ColumnType::Int => "BIGINT".to_owned(),
            ColumnType::Float => "DOUBLE".to_owned(),
            ColumnType::Text => "VARCHAR".to_owned(),
            other => other.to_string().to_uppercase(),
        };
        format!("CAST(column{} AS {sql_type}) AS \"{name}\"", position + 2)
    };
    let mut items = vec!["CAST(column1 AS BIGINT) AS oneid".to_owned()];
    for (position, name) in layout.columns.iter().enumerate() {
        let column_type = table.queried_type(name).unwrap_or(ColumnType::Text);
        items.push(item(position, column_type, name.as_str()));
    }
    let aliases = [
        (TS, &table.time, ColumnType::Timestamp),
        (EVENT, &table.event, ColumnType::Text),
    ];
    for (alias, source, column_type) in aliases {
        let position = source.as_ref().and_then(|name| layout.position(name));
        if let Some(position) = position.filter(|_| table.column(alias).is_none()) {
            items.push(item(position, column_type, alias));
        }
    }
    items.join(", ")
}
