//! What `--parent`, `--on` and `--guests-by` mean for a new table and for one that exists.

use tagma_client::{Connection, Failure};
use tagma_core::{
    Diagnostic, ErrorKind, Message,
    schema::{KeyScope, Name, TableKind, TableSchema},
    segment::nearest,
};
use tagma_proto::pb::catalog::v1::{ListTablesRequest, Table};

use super::{schema, target};
use crate::{LinkColumn, LoadError, LoadOptions, TypedColumn, read::scan::Scan};

/// The tables that the caller can write.
///
/// # Errors
/// As for every call.
pub(super) async fn listed_tables(connection: &Connection) -> Result<Vec<Table>, Failure> {
    let request = ListTablesRequest { for_writing: true };
    Ok(connection.list_tables(request).await?.tables)
}

/// The error for a table that is not among `tables`, with the nearest name.
pub(super) fn unknown_table(name: &Name, tables: &[Table], remedy: &str) -> Failure {
    let near = nearest(name.as_str(), tables.iter().map(|one| one.name.as_str()));
    let text = match near {
        Some(near) => {
            format!("table `{name}` does not exist; did you mean `{near}`? Otherwise {remedy}")
        }
        None => format!("table `{name}` does not exist: {remedy}"),
    };
    let message = Message::new(text, Diagnostic::unknown("table", name, near));
    Failure::local(ErrorKind::NotFound, message)
}

/// The options of a new table, with all that its parent decides.
///
/// # Errors
/// As for every call; a parent that does not fit the flags.
pub(crate) async fn completed_options(
    connection: &Connection,
    options: &LoadOptions,
) -> Result<LoadOptions, Failure> {
    let Some(name) = &options.parent else {
        return Ok(options.clone());
    };
    let tables = listed_tables(connection).await?;
    let Some(parent) = tables.iter().find(|table| table.name == name.as_str()) else {
        return Err(unknown_table(name, &tables, "create the parent first"));
    };
    Ok(child_options(options, &target::from_wire(parent)?)?)
}

fn invalid(text: String) -> LoadError {
    LoadError::Options(text.into())
}

/// The result has `on` in the order of the parent's key, and the types of that key.
fn child_options(options: &LoadOptions, parent: &TableSchema) -> Result<LoadOptions, LoadError> {
    let name = &parent.name;
    if options.kind.is_some_and(|kind| kind != TableKind::Keyed)
        || options.key_scope == Some(KeyScope::Person)
    {
        return Err(invalid(
            "a table with --parent is keyed, and its keys are table-wide: omit --kind and \
             --key-scope"
                .to_owned(),
        ));
    }
    if !parent.has_table_keys() {
        return Err(invalid(format!(
            "table `{name}` cannot be a parent without a unique key: run `tagma table convert \
             {name} --kind keyed --key COLUMN --key-scope table`"
        )));
    }
    let Some(columns) = in_key_order(&options.on, &parent.key) else {
        return Err(invalid(format!(
            "--on must give one column for each key column of `{name}`: {}",
            Vec::from_iter(parent.key.iter().map(|key| format!("--on COLUMN={key}"))).join(" ")
        )));
    };
    let mut child = LoadOptions {
        kind: Some(TableKind::Keyed),
        key_scope: Some(KeyScope::Table),
        timezone: parent.timezone.clone(),
        on: Vec::new(),
        ..options.clone()
    };
    let key = (parent.key.iter()).filter_map(|key| parent.column(key.as_str()));
    for (column, key) in columns.into_iter().zip(key) {
        let column_type = key.column_type;
        let mut given = options.types.iter();
        if given.any(|typed| typed.column == column && typed.column_type != column_type) {
            return Err(invalid(format!(
                "column `{column}` must be {column_type}, like the key of `{name}`: omit its --type"
            )));
        }
        child.types.push(TypedColumn {
            column: column.clone(),
            column_type,
        });
        let key = Some(key.name.clone());
        child.on.push(LinkColumn { column, key });
    }
    Ok(child)
}

/// The column of `on` for each of `key`; `None` unless each is used exactly once.
fn in_key_order(on: &[LinkColumn], key: &[Name]) -> Option<Vec<Name>> {
    if on.is_empty() {
        return Some(key.to_vec());
    }
    let mut columns = Vec::new();
    for (position, name) in key.iter().enumerate() {
        let is_named = |link: &&LinkColumn| link.key.as_ref().unwrap_or(&link.column) == name;
        let by_position = on.get(position).filter(|link| link.key.is_none());
        let column = &on.iter().find(is_named).or(by_position)?.column;
        if columns.contains(column) {
            return None;
        }
        columns.push(column.clone());
    }
    (columns.len() == on.len()).then_some(columns)
}

/// How an existing table differs from the flags, as the end of a sentence.
pub(super) fn difference(options: &LoadOptions, table: &TableSchema) -> Option<String> {
    let parent = table.parent.as_ref().map(|parent| &parent.table);
    let link = table.parent_key().unwrap_or_default();
    let is_other_parent = options.parent.is_some() && options.parent.as_ref() != parent;
    if is_other_parent || options.on.iter().any(|one| !link.contains(&one.column)) {
        let on = String::from_iter(link.iter().map(|column| format!(" --on {column}")));
        let own = parent.map(|parent| format!("has --parent {parent}{on}"));
        return Some(own.unwrap_or_else(|| "has no --parent".to_owned()));
    }
    let by = table.guests.as_ref().map(|guests| &guests.by);
    if options.guests_by.is_empty() || by == Some(&options.guests_by) {
        return None;
    }
    let flags = |by: &Vec<Name>| {
        let flags = by.iter().map(|column| format!(" --guests-by {column}"));
        format!("has{}", String::from_iter(flags))
    };
    Some(by.map_or_else(|| "has no --guests-by".to_owned(), flags))
}

/// Rejects files for a new table that name no person but have the key of another table, and
/// proposes that table as their parent.
///
/// # Errors
/// As for every call; the error of such files.
pub(crate) async fn propose_parent(
    connection: &Connection,
    options: &LoadOptions,
    scans: Vec<&Scan>,
) -> Result<(), Failure> {
    let Some(first) = scans.first().filter(|_| options.parent.is_none()) else {
        return Ok(());
    };
    let is_identified = scans.iter().any(|scan| has_identifier(options, scan));
    if is_identified || options.kind.is_some_and(|kind| !kind.is_of_people()) {
        return Ok(());
    }
    let tables = listed_tables(connection).await?;
    let headings = first.headings();
    let Some(flags) = tables.iter().find_map(|one| parent_flags(one, &headings)) else {
        return Ok(());
    };
    let Err(error) = schema::infer(options, std::slice::from_ref(*first)) else {
        return Ok(());
    };
    let text = format!("{error}. If the rows belong to those of another table, use {flags}");
    Err(Failure::invalid(text).with_diagnostic(error.diagnostic()))
}

fn has_identifier(options: &LoadOptions, scan: &Scan) -> bool {
    let headings = scan.headings();
    options.ids.iter().any(|id| headings.contains(&id.column))
}

/// The flags that make `table` the parent of a file, if the file seems to have its key.
fn parent_flags(table: &Table, headings: &[Name]) -> Option<String> {
    if KeyScope::named(&table.key_scope) != Some(KeyScope::Table) || table.parent.is_some() {
        return None;
    }
    let mut flags = format!("--parent {}", table.name);
    for key in &table.key {
        let holds_key = |column: &&Name| match key.as_str() {
            // The file's own `id` is that of its rows.
            "id" => is_id_of(column.as_str(), &table.name),
            key => column.as_str() == key,
        };
        flags += &format!(" --on {}", headings.iter().find(holds_key)?);
    }
    Some(flags)
}

/// Whether a column is named like `order_id`, and the table like `orders` or `raw_order`.
fn is_id_of(column: &str, table: &str) -> bool {
    let subject = column.strip_suffix("id").unwrap_or_default();
    let subject = subject.trim_end_matches('_');
    let mut endings = ["", "s", "es"].into_iter();
    !subject.is_empty() && endings.any(|ending| table.ends_with(&format!("{subject}{ending}")))
}

#[cfg(test)]
mod tests {
    use tagma_core::{document::declared_tables, schema::ColumnType};

    use super::*;

    fn names(text: &str) -> Vec<Name> {
        let names = text.split_whitespace();
        Vec::from_iter(names.map(|name| Name::new(name).expect("a name")))
    }

    fn links(text: &str) -> Vec<LinkColumn> {
        let links = text.split_whitespace();
        Vec::from_iter(links.map(|link| link.parse().expect("a link")))
    }

    #[test]
    fn link_columns_are_matched_by_flag_then_name_then_position() {
        for (on, expected) in [
            ("", Some("shop num")),
            ("num shop", Some("shop num")),
            ("a b", Some("a b")),
            ("b=num a=shop", Some("a b")),
            ("a", None),
            ("a b c", None),
            ("a=shop b=shop", None),
            ("num b", None),
        ] {
            let found = in_key_order(&links(on), &names("shop num"));
            assert_eq!(found, expected.map(names), "{on}");
        }
    }

    #[test]
    fn a_link_column_gets_the_type_of_the_parents_key() {
        let text = "table: orders\nkind: keyed\nkey: [id]\nkey_scope: table\n\
                    identifiers: {card: who}\ncolumns: {id: text}";
        let mut parent = declared_tables(text).remove(0);
        let mut options = LoadOptions {
            parent: names("orders").pop(),
            on: links("order_id"),
            ..LoadOptions::new(names("items").remove(0))
        };
        let child = child_options(&options, &parent).expect("it fits");
        assert_eq!(child.on, links("order_id=id"));
        assert_eq!(child.types[0].column.as_str(), "order_id");
        assert_eq!(child.types[0].column_type, ColumnType::Text);
        options.types = vec!["order_id=int".parse().expect("a type")];
        let error = child_options(&options, &parent).expect_err("the types differ");
        assert!(error.to_string().contains("must be text"), "{error}");
        parent.key_scope = None;
        let error = child_options(&options, &parent).expect_err("the key is per person");
        assert!(error.to_string().contains("--key-scope table"), "{error}");
    }

    #[test]
    fn a_parent_is_proposed_only_for_a_file_with_its_key() {
        for (key, headings, expected) in [
            ("orderid", "orderid productid", Some("orderid")),
            ("id", "id order_id amount", Some("order_id")),
            ("id", "id paid store_id", None),
            ("order_id", "id amount", None),
        ] {
            let table = Table {
                name: "raw_orders".to_owned(),
                key: vec![key.to_owned()],
                key_scope: "table".to_owned(),
                ..Table::default()
            };
            let expected = expected.map(|column| format!("--parent raw_orders --on {column}"));
            assert_eq!(parent_flags(&table, &names(headings)), expected);
        }
    }
}
