//! Converts a declared table from its wire type to a schema.

use tagma_core::schema::{
    Column, ColumnType, Guests, KeyScope, Name, Parent, ParentLink, TableKind, TableSchema,
};
use tagma_proto::pb::catalog::v1 as pb;

/// The schema of a table from the response of `CatalogService.ListTables`.
pub(super) fn schema(table: pb::Table) -> Result<TableSchema, String> {
    let kind = TableKind::named(&table.kind)
        .ok_or_else(|| format!("table `{}` has unknown kind `{}`", table.name, table.kind))?;
    let columns = table.columns.iter().map(|column| {
        Ok(Column {
            name: name(&column.name)?,
            column_type: column_type(&column.r#type)?,
        })
    });
    let identifiers = table.identifiers.iter();
    let identifiers = identifiers.map(|of| Ok((name(&of.r#type)?, name(&of.column)?)));
    let mut schema = TableSchema {
        columns: columns.collect::<Result<_, String>>()?,
        time: optional(&table.time)?,
        event: optional(&table.event)?,
        timezone: Some(table.timezone).filter(|zone| !zone.is_empty()),
        identifiers: identifiers.collect::<Result<_, String>>()?,
        key_scope: KeyScope::named(&table.key_scope),
        key: table
            .key
            .iter()
            .map(|key| name(key))
            .collect::<Result<_, _>>()?,
        version: optional(&table.version)?,
        ..TableSchema::new(name(&table.name)?, kind)
    };
    // A child table that is derived from an array column of its parent has no stored rows.
    if let Some(parent) = table.parent.filter(|parent| parent.array.is_empty()) {
        let key = parent.columns.iter().map(|column| name(column));
        schema.parent = Some(Parent {
            table: name(&parent.table)?,
            link: ParentLink::Key(key.collect::<Result<_, _>>()?),
        });
        let time = Some(parent.time_type.as_str()).filter(|text| !text.is_empty());
        schema.add_child_columns(time.map(column_type).transpose()?);
    }
    if !table.guests_regrouped_by.is_empty() {
        let names = |texts: &[String]| {
            texts
                .iter()
                .map(|text| name(text))
                .collect::<Result<Vec<_>, _>>()
        };
        schema.guests = Some(Guests {
            regrouped_by: names(&table.guests_regrouped_by)?,
            ..Guests::new(names(&table.guests_by)?)
        });
        schema.add_arrival_column();
    }
    Ok(schema)
}

fn name(text: &str) -> Result<Name, String> {
    Name::new(text).map_err(|error| error.to_string())
}

fn optional(text: &str) -> Result<Option<Name>, String> {
    match text.is_empty() {
        true => Ok(None),
        false => name(text).map(Some),
    }
}

fn column_type(text: &str) -> Result<ColumnType, String> {
    ColumnType::named(text).ok_or_else(|| format!("`{text}` is not a column type"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn types_are_read_as_they_are_told() {
        assert_eq!(column_type("text"), Ok(ColumnType::Text));
        let decimal = ColumnType::Decimal {
            precision: 12,
            scale: 2,
        };
        assert_eq!(column_type("decimal(12,2)"), Ok(decimal));
        for bad in ["", "decimal", "decimal(1)", "decimal(x,2)", "money"] {
            assert!(column_type(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn a_table_is_read_whole() {
        let column = |name: &str, r#type: &str| pb::Column {
            name: name.to_owned(),
            r#type: r#type.to_owned(),
            ..pb::Column::default()
        };
        let table = pb::Table {
            name: "orders".to_owned(),
            kind: "keyed".to_owned(),
            columns: vec![column("paid_at", "timestamp"), column("amount", "int")],
            time: "paid_at".to_owned(),
            event: String::new(),
            identifiers: vec![pb::IdentifierColumn {
                r#type: "phone".to_owned(),
                column: "mobile".to_owned(),
                display_name: String::new(),
                added: false,
            }],
            timezone: String::new(),
            key: vec!["order_id".to_owned(), "line".to_owned()],
            version: "paid_at".to_owned(),
            ..pb::Table::default()
        };
        let schema = schema(table).expect("read");
        assert_eq!(schema.kind, TableKind::Keyed);
        assert_eq!(
            schema.key,
            ["order_id", "line"].map(|n| Name::new(n).expect("a name"))
        );
        assert_eq!(schema.version, Name::new("paid_at").ok());
        assert_eq!(schema.time, Name::new("paid_at").ok());
        assert_eq!((schema.event, schema.timezone), (None, None));
        assert_eq!((schema.columns.len(), schema.identifiers.len()), (2, 1));
    }
}
