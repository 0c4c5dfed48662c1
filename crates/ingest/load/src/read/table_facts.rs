//! What detection needs to know about the table that a file is loaded into.

use std::collections::BTreeMap;

use tagma_core::schema::{ColumnType, Name, TableKind, TableSchema};

use super::scan::ScannedColumn;
use crate::{
    LoadOptions,
    table::{conventions::Evidence, plan::column_types},
};

/// The definition of the table, or what the flags say about a new one.
#[derive(Debug, Clone, Default)]
pub(crate) struct TableFacts {
    /// The types that are declared. Identifiers are text.
    pub(super) types: BTreeMap<Name, ColumnType>,
    pub(super) key: Vec<Name>,
    pub(super) version: Option<Name>,
    pub(super) is_attributes: bool,
    /// Whether loads may add decimal places to some column.
    pub(super) widens: bool,
    /// Its `decimal_mark` and `date_order`.
    pub(super) notation: Evidence,
}

impl TableFacts {
    /// The facts of `table`, or of the table that `options` would create.
    pub(crate) fn new(options: &LoadOptions, table: Option<&TableSchema>) -> Self {
        let Some(table) = table else {
            let typed = options.types.iter();
            let typed = typed.map(|typed| (typed.column.clone(), typed.column_type));
            let texts = options.ids.iter().map(|id| &id.column);
            let texts = texts.chain(&options.event);
            let texts = texts.map(|name| (name.clone(), ColumnType::Text));
            return Self {
                types: typed.chain(texts).collect(),
                key: options.key.clone(),
                version: options.version.clone(),
                is_attributes: options.kind == Some(TableKind::Attributes),
                widens: false,
                notation: Evidence::default(),
            };
        };
        let types = column_types(table).into_iter();
        Self {
            types: types.map(|(name, found)| (name.clone(), found)).collect(),
            key: table.key.clone(),
            version: table.version.clone(),
            is_attributes: table.kind == TableKind::Attributes,
            widens: !table.widen.is_empty(),
            notation: Evidence::declared(table.decimal_mark, table.date_order),
        }
    }

    /// The declared or inferred type of a column, if it is a type of numbers.
    pub(super) fn number_type(&self, column: &ScannedColumn) -> Option<ColumnType> {
        use ColumnType::{Decimal, Float, Int};
        let inferred = column.guess.map(|guess| guess.column_type);
        let found = self.types.get(&column.name).copied().or(inferred);
        found.filter(|found| matches!(found, Int | Decimal { .. } | Float))
    }
}
