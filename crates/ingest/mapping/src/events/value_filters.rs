//! The strings that definitions compare the text columns of a table with.

use std::collections::BTreeSet;

use tagma_core::{
    catalog::Catalog,
    schema::{Name, TableSchema},
    segment::{Expr, Literal, Scalar},
    sql_summary::SqlSummaries,
};

use super::words::{data_columns, is_text};

/// A tag or business event that may compare a text column with constants.
#[derive(Debug, Clone)]
pub struct ValueFilter {
    /// The column.
    pub column: Name,
    /// All strings in the definition.
    pub strings: BTreeSet<String>,
}

/// The filters of the current tags and events on the columns of a table.
pub fn value_filters(
    catalog: &Catalog,
    sql: &SqlSummaries,
    table: &TableSchema,
) -> Vec<ValueFilter> {
    let mut filters = Vec::new();
    let mut add = |names: BTreeSet<&Name>, strings: BTreeSet<String>| {
        let has_alias = names.iter().any(|name| name.as_str() == "event");
        let is_read = |name: &Name| {
            names.contains(&name) || (has_alias && table.event.as_ref() == Some(name))
        };
        let columns = data_columns(table).filter(|one| is_text(one.column_type));
        let columns = columns.filter(|one| !strings.is_empty() && is_read(&one.name));
        filters.extend(columns.map(|column| ValueFilter {
            column: column.name.clone(),
            strings: strings.clone(),
        }));
    };
    let tags = catalog.tags.values();
    for tag in tags.filter_map(|tag| tag.definitions.current()) {
        let summary = sql.of_tag(tag);
        if summary.tables.contains(&table.name) && tag.events.is_empty() {
            add(summary.columns.iter().collect(), summary.strings.clone());
        }
        for expr in tag
            .conditions()
            .filter(|expr| expr.tables().contains(&&table.name))
        {
            add(expr.columns(), strings_in(expr));
        }
    }
    for event in catalog.business_events_at(catalog.applied) {
        let parts = event.parts().filter(|part| part.table == table.name);
        for expr in parts.filter_map(|part| part.filter.clone()).map(Expr::Leaf) {
            add(expr.columns(), strings_in(&expr));
        }
    }
    filters
}

fn strings_in(expr: &Expr) -> BTreeSet<String> {
    let literals = expr.values().into_iter().flat_map(|value| match value {
        Scalar::Literal(literal) => std::slice::from_ref(literal),
        Scalar::In { list, .. } => list.as_slice(),
        _ => &[],
    });
    let strings = literals.filter_map(|literal| match literal {
        Literal::Text(text) => Some(text.clone()),
        _ => None,
    });
    strings.collect()
}
