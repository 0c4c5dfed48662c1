//! Which derived tables a SQL text names, and which stored tables and columns they read.

use std::collections::BTreeSet;

use tagma_core::{
    catalog::SqlReads,
    schema::{Derivation, LineJoin, Name, TableSchema},
    segment::LinePlan,
};

/// A table and one of its columns.
type ColumnName = (Name, Name);

/// Whether `sql` may name a derived table of a business event. This cheap test avoids deriving the
/// tables for every SQL text.
pub(in crate::service) fn may_name_derived(sql: &str) -> bool {
    sql.contains("_order") || sql.contains("_refund")
}

/// Whether generated SQL, which writes names in lower case, may read `table`.
pub(in crate::service) fn is_named_in(table: &TableSchema, sql: &str) -> bool {
    has_word(sql, table.name.as_str())
}

/// Whether `word` occurs in `text` other than as a part of a longer name.
pub(in crate::service) fn has_word(text: &str, word: &str) -> bool {
    let is_in_name = |one: char| one.is_alphanumeric() || one == '_';
    text.match_indices(word).any(|(start, _)| {
        !text[..start].ends_with(is_in_name) && !text[start + word.len()..].starts_with(is_in_name)
    })
}

/// Replaces the `derived` tables in `reads` by the catalog's tables and columns that they read.
pub(in crate::service) fn resolve_reads(reads: &mut SqlReads, derived: &[TableSchema]) {
    for table in derived {
        if !reads.tables.remove(&table.name) {
            continue;
        }
        let mut inputs = row_inputs(table);
        for (_, column) in reads.columns.iter().filter(|(own, _)| *own == table.name) {
            inputs.extend(column_inputs(table, column));
        }
        reads.columns.retain(|(own, _)| *own != table.name);
        let stored = table.stored_tables().into_iter();
        reads.tables.extend(stored.map(|one| one.name.clone()));
        let others = inputs.iter().map(|(own, _)| own.clone());
        reads.tables.extend(others);
        reads.columns.extend(inputs);
    }
}

/// The columns of the catalog's tables from which a column of `table` is computed.
pub(in crate::service) fn column_inputs(
    table: &TableSchema,
    column: &Name,
) -> BTreeSet<ColumnName> {
    match table.derivation.as_deref() {
        None | Some(Derivation::Elements { .. }) => {
            BTreeSet::from([(table.name.clone(), column.clone())])
        }
        Some(Derivation::Unowned { table, .. }) => column_inputs(table, column),
        Some(Derivation::Lines(join)) => joined_inputs(table, join, column),
        Some(Derivation::Facts { rows, facts }) => {
            let is_own = table.column(column.as_str()).is_some();
            if !is_own || rows.column(column.as_str()).is_some() {
                return column_inputs(rows, column);
            }
            let mut inputs = BTreeSet::new();
            for one in facts {
                if !column.as_str().starts_with(one.prefix.as_str()) {
                    continue;
                }
                inputs.extend(one.orders.iter().flat_map(plan_inputs));
                for (own, other) in &one.on {
                    inputs.extend(column_inputs(rows, own));
                    inputs.extend(
                        one.orders
                            .iter()
                            .flat_map(|plan| source_inputs(plan, other)),
                    );
                }
            }
            inputs
        }
    }
}

fn joined_inputs(table: &TableSchema, join: &LineJoin, column: &Name) -> BTreeSet<ColumnName> {
    let mut orders = join.orders.rows.sources.iter();
    let is_copied = orders.any(|source| source.table.column(column.as_str()).is_some());
    if is_copied || table.column(column.as_str()).is_none() {
        return source_inputs(&join.orders, column);
    }
    let of_line = column.as_str().strip_prefix(LineJoin::LINE_PREFIX);
    let of_line = of_line.and_then(|name| Name::new(name).ok());
    match join.lines.as_ref().zip(of_line) {
        Some((lines, name)) => source_inputs(lines, &name),
        None => {
            let plans = join.lines.iter().chain([&join.orders]);
            plans.flat_map(plan_inputs).collect()
        }
    }
}

/// The columns that decide which rows `table` has. An adjustment line depends on the amounts.
fn row_inputs(table: &TableSchema) -> BTreeSet<ColumnName> {
    match table.derivation.as_deref() {
        None | Some(Derivation::Elements { .. }) => BTreeSet::new(),
        Some(Derivation::Unowned { table, .. }) => row_inputs(table),
        Some(Derivation::Facts { rows, .. }) => row_inputs(rows),
        Some(Derivation::Lines(join)) => {
            let plans = join.lines.iter().chain([&join.orders]);
            let mut inputs = BTreeSet::from_iter(plans.flat_map(plan_inputs));
            for column in join.key.iter().chain([&join.time]) {
                inputs.extend(source_inputs(&join.orders, column));
            }
            inputs
        }
    }
}

fn source_inputs(plan: &LinePlan, column: &Name) -> BTreeSet<ColumnName> {
    let sources = plan.rows.sources.iter();
    let inputs = sources.flat_map(|source| column_inputs(&source.table, column));
    inputs.collect()
}

fn plan_inputs(plan: &LinePlan) -> BTreeSet<ColumnName> {
    let mut inputs = BTreeSet::new();
    for source in &plan.rows.sources {
        for column in source.stored_columns() {
            inputs.extend(column_inputs(&source.table, column));
        }
        for reference in source.references().map(|join| &join.table) {
            let joined = source.columns.iter().filter(|column| column.joined);
            let names = joined.map(|column| &column.name).chain(&reference.key);
            let own = names.filter(|name| reference.column(name.as_str()).is_some());
            inputs.extend(own.map(|name| (reference.name.clone(), name.clone())));
        }
    }
    inputs
}

#[cfg(test)]
mod tests {
    use tagma_core::business_event::Definitions;

    use super::*;
    use crate::testing::documents;

    #[test]
    fn a_longer_name_does_not_name_a_table() {
        for (sql, expected) in [
            ("FROM \"_order0_buy\"", true),
            ("FROM _order0_buy_all JOIN _order0_buy", true),
            ("FROM _order0_buy_all", false),
            ("FROM _order0_buy线上", false),
            ("FROM last_order0_buy", false),
        ] {
            assert_eq!(has_word(sql, "_order0_buy"), expected, "{sql}");
        }
    }

    #[test]
    fn a_read_of_a_derived_table_names_the_stored_columns() {
        let documents = documents(
            "{table: sales, kind: events, time: at, identifiers: {member: member}, \
             columns: {num: text, paid: int, price: int, sku: text, note: text}}\n---\n\
             {business_event: sale, sources: [{table: sales, occurrence: num, total: paid, \
             lines: {amount: price, properties: {sku: sku}}}]}",
        );
        let scope = Definitions {
            tables: &documents.tables,
            ..Definitions::default()
        };
        let derived = documents.business_events[0].derived_tables(&scope).unwrap();
        let name = |text: &str| Name::new(text).unwrap();
        let mut reads = SqlReads {
            tables: BTreeSet::from([name("_order0_sale")]),
            columns: BTreeSet::from([(name("_order0_sale"), name("_line_sku"))]),
            tags: BTreeSet::new(),
        };
        resolve_reads(&mut reads, &derived);
        assert_eq!(reads.tables, BTreeSet::from([name("sales")]));
        let expected = ["at", "num", "paid", "price", "sku"].map(|one| (name("sales"), name(one)));
        assert_eq!(reads.columns, BTreeSet::from(expected));
    }
}
