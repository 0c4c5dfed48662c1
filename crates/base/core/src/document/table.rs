//! `table:` documents.

use std::collections::BTreeMap;

use super::{
    column_notes::{display_names, labels, patterns, sensitivity},
    fields::Fields,
    next_file::{check_next_file, next_file},
    related::{ParentClause, guests},
};
use crate::{
    message,
    schema::{
        CLEAR_COLUMN, Column, ColumnType, DateOrder, DecimalMark, HIDDEN_COLUMNS, KeyScope, MaxAge,
        Name, NestedType, TableKind, TableSchema,
    },
    segment::nearest,
};

/// The maximum number of columns in a key.
const KEY_COLUMNS_MAX: usize = 16;

/// Names under which the declared time and event columns can be read.
const TIME_ALIAS: &str = "ts";
const EVENT_ALIAS: &str = "event";

/// Reads the document. Errors are recorded in `fields`, and may make the result `None`. A parent is
/// looked up in `tables`.
pub(super) fn table(fields: &mut Fields<'_>, tables: &[TableSchema]) -> Option<TableSchema> {
    let name = fields.required_name("table");
    let parent = ParentClause::read(fields, tables);
    let kind = match &parent {
        Some(parent) => Some(parent.kind(fields)),
        None => kind(fields),
    };
    let (mut columns, nested_types) = columns(fields);
    if let Some(parent) = &parent {
        parent.check_columns(fields, &mut columns);
    }
    check_clear(fields, &columns, kind);
    let time = fields.optional_name("time");
    let event = fields.optional_name("event");
    let timezone = fields.timezone("timezone");
    let identifiers = match &parent {
        Some(_) => Vec::new(),
        None => identifiers(fields, kind),
    };
    let keep_ids = fields.flag("keep_ids").is_some_and(|(keep, _)| keep);
    let listed = columns.iter().map(|(column, _)| column.name.clone());
    let sources = identifiers.iter().map(|((_, source), _)| source.clone());
    let named: Vec<Name> = listed.chain(sources).collect();
    for (role, column_type) in [(&time, ColumnType::Timestamp), (&event, ColumnType::Text)] {
        if let Some((name, line)) = role {
            imply(&mut columns, &named, (name, *line), column_type);
        }
    }
    let (key, version) = key_and_version(fields, kind, &mut columns, &named);
    let patterns = patterns(fields, &columns);
    let sensitivity = sensitivity(fields, &columns);
    let display_names = display_names(fields, &columns, &identifiers);
    let labels = labels(fields, &columns, event.is_some());
    let add_columns = fields.flag("add_columns").is_some_and(|(add, _)| add);
    let key_scope = match &parent {
        Some(parent) => parent.key_scope(fields),
        None => key_scope(fields, kind),
    };
    let allows_guests = kind == Some(TableKind::Events) || key_scope == Some(KeyScope::Table);
    let guests = guests(fields, &columns, allows_guests);
    let marks = DecimalMark::ALL.map(|mark| (mark.name(), mark));
    let decimal_mark = fields.choice("decimal_mark", &marks);
    let orders = DateOrder::ALL.map(|order| (order.name(), order));
    let date_order = fields.choice("date_order", &orders);
    let max_age = max_age(fields, kind);
    let timely = [ColumnType::Timestamp, ColumnType::Date];
    check_role(fields, &columns, time.as_ref(), TIME_ALIAS, &timely);
    let textual = [ColumnType::Text];
    check_role(fields, &columns, event.as_ref(), EVENT_ALIAS, &textual);
    if keep_ids {
        check_kept(fields, &columns, &identifiers);
    } else {
        check_dropped(fields, &columns, &identifiers);
    }
    let widened = listed_columns(fields, "widen", &columns);
    let required = listed_columns(fields, "required", &columns);
    let next_file_line = fields.line_of("next_file");
    let next_file = next_file(fields, &columns);
    let mut table = TableSchema {
        columns: columns.into_iter().map(|(column, _)| column).collect(),
        time: time.map(|(name, _)| name),
        event: event.map(|(name, _)| name),
        timezone,
        identifiers: identifiers.into_iter().map(|(pair, _)| pair).collect(),
        keep_ids,
        key,
        version,
        patterns,
        sensitivity,
        display_names,
        labels,
        add_columns,
        key_scope,
        decimal_mark,
        date_order,
        max_age,
        guests,
        next_file,
        required,
        nested_types,
        ..TableSchema::new(name?, kind?)
    };
    if let Some(parent) = &parent {
        parent.attach(fields, &mut table)?;
    }
    check_next_file(fields, &table, next_file_line);
    // Ignore a column of `widen` that has since become text or a part of the key, for example.
    table.widen = widened
        .into_iter()
        .filter(|name| table.can_widen(name))
        .collect();
    Some(table)
}

fn listed_columns(
    fields: &mut Fields<'_>,
    key: &'static str,
    columns: &[(Column, u32)],
) -> Vec<Name> {
    let mut names = Vec::new();
    for (text, line) in fields.lines(key) {
        match columns
            .iter()
            .find(|(one, _)| one.name.as_str() == text.to_lowercase())
        {
            Some((column, _)) => names.push(column.name.clone()),
            None => fields.fault(
                line,
                format!("`{key}` lists `{text}`, which is not in `columns`"),
                "",
            ),
        }
    }
    names
}

fn kind(fields: &mut Fields<'_>) -> Option<TableKind> {
    let (text, line) = fields.required_text("kind")?;
    let kind = TableKind::named(&text.to_ascii_lowercase());
    if kind.is_none() {
        let kinds = TableKind::ALL.map(TableKind::name);
        let hint = match nearest(&text, kinds) {
            Some(near) => format!("did you mean `{near}`?"),
            None => format!("expected one of {}", kinds.join(", ")),
        };
        fields.fault(line, format!("invalid value `{text}` for `kind`"), &hint);
    }
    kind
}

fn columns(fields: &mut Fields<'_>) -> (Vec<(Column, u32)>, BTreeMap<Name, NestedType>) {
    let mut nested_types = BTreeMap::new();
    let mut columns: Vec<(Column, u32)> = Vec::new();
    for (name, type_text, line) in fields.map("columns").unwrap_or_default() {
        let nested = NestedType::named(&type_text);
        let column_type = match nested {
            Some(_) => Some(ColumnType::Text),
            None => fields.column_type(&type_text, line),
        };
        let (Some(name), Some(column_type)) = (fields.name(&name, line), column_type) else {
            continue;
        };
        if HIDDEN_COLUMNS.contains(&name.as_str()) {
            fields.fault(
                line,
                message!(
                    "reserved_column",
                    "the column name `{column}` is reserved",
                    column = name
                ),
                "rename it",
            );
        } else if columns.iter().any(|(column, _)| column.name == name) {
            fields.fault(
                line,
                message!(
                    "duplicate_column",
                    "duplicate column `{column}`",
                    column = name
                ),
                "names are case-insensitive",
            );
        } else {
            nested_types.extend(nested.map(|nested| (name.clone(), nested)));
            columns.push((Column { name, column_type }, line));
        }
    }
    (columns, nested_types)
}

/// Checks that `_clear` is declared only as a text column of an `attributes` table.
fn check_clear(fields: &mut Fields<'_>, columns: &[(Column, u32)], kind: Option<TableKind>) {
    let mut columns = columns.iter();
    let found = columns.find(|(column, _)| column.name.as_str() == CLEAR_COLUMN);
    let Some((column, line)) = found else {
        return;
    };
    let is_attributes = kind.is_none_or(|kind| kind == TableKind::Attributes);
    if column.column_type != ColumnType::Text || !is_attributes {
        let problem = format!(
            "the column name `{CLEAR_COLUMN}` is reserved for the list of columns that a row clears"
        );
        let hint = "it must be a text column in a table of kind attributes; otherwise rename it";
        fields.fault(*line, problem, hint);
    }
}

pub(super) type Mapped = ((Name, Name), u32);

fn identifiers(fields: &mut Fields<'_>, kind: Option<TableKind>) -> Vec<Mapped> {
    let line = fields.line_of("identifiers");
    let written = fields.map("identifiers");
    if kind.is_some_and(|kind| !kind.is_of_people()) {
        if written.is_some() {
            let problem =
                "a reference table cannot have `identifiers`: its rows do not belong to people";
            fields.fault(line, problem, "remove `identifiers`, or use `kind: keyed`");
        }
        return Vec::new();
    }
    if written.as_ref().is_none_or(Vec::is_empty) {
        let hint = "map identifier types to columns, for example {phone: mobile}";
        fields.fault(
            fields.first_line(),
            message!("identifier_required", "a table needs `identifiers`"),
            hint,
        );
    }
    let mut mapped: Vec<Mapped> = Vec::new();
    for (identifier, column, line) in written.unwrap_or_default() {
        let pair = (fields.name(&identifier, line), fields.name(&column, line));
        let (Some(identifier), Some(column)) = pair else {
            continue;
        };
        if mapped.iter().any(|((known, _), _)| *known == identifier) {
            let problem = format!("duplicate identifier type `{identifier}`");
            fields.fault(line, problem, "names are case-insensitive");
            continue;
        }
        mapped.push(((identifier, column), line));
    }
    mapped
}

/// Reads `key` and `version`, which only keyed and reference tables may have.
fn key_and_version(
    fields: &mut Fields<'_>,
    kind: Option<TableKind>,
    columns: &mut Vec<(Column, u32)>,
    named: &[Name],
) -> (Vec<Name>, Option<Name>) {
    let lines = ["key", "version"].map(|key| fields.line_of(key));
    let written = fields.lines("key");
    let version = fields.optional_name("version");
    let Some(kind) = kind else {
        return (Vec::new(), None);
    };
    if !kind.has_key() {
        let given = [!written.is_empty(), version.is_some()];
        let given = ["key", "version"].into_iter().zip(lines).zip(given);
        for ((what, line), _) in given.filter(|(_, is_given)| *is_given) {
            let problem = format!("a table of kind {} cannot have `{what}`", kind.name());
            fields.fault(line, problem, "remove it, or use `kind: keyed`");
        }
        return (Vec::new(), None);
    }
    if written.is_empty() {
        let problem = message!(
            "key_required",
            "a {kind} table needs a `key`",
            kind = kind.name()
        );
        let hint = "list the columns that uniquely identify a row, for example [order_id, line]";
        fields.fault(lines[0], problem, hint);
    }
    let key = key(fields, written, columns, named);
    let version = version.map(|(name, line)| {
        imply(columns, named, (&name, line), ColumnType::Timestamp);
        let hint = "the version column must be of type int, decimal, date, timestamp or text";
        check_column(
            fields,
            columns,
            (&name, line),
            hint,
            ColumnType::fits_version,
        );
        name
    });
    (key, version)
}

fn key_scope(fields: &mut Fields<'_>, kind: Option<TableKind>) -> Option<KeyScope> {
    let line = fields.line_of("key_scope");
    let scopes = KeyScope::ALL.map(|scope| (scope.name(), scope));
    let scope = fields.choice("key_scope", &scopes)?;
    if let Some(kind) = kind.filter(|kind| *kind != TableKind::Keyed) {
        let problem = format!("a table of kind {} cannot have `key_scope`", kind.name());
        fields.fault(line, problem, "remove it, or use `kind: keyed`");
    }
    Some(scope)
}

fn max_age(fields: &mut Fields<'_>, kind: Option<TableKind>) -> Option<MaxAge> {
    let (text, line) = fields.text("max_age")?;
    if kind == Some(TableKind::Reference) {
        let problem = message!(
            "reference_max_age",
            "a reference table cannot have `max_age`: its rows do not belong to people"
        );
        fields.fault(line, problem, "remove it");
    }
    let max_age = text.parse::<MaxAge>();
    max_age.map_err(|error| fields.fault(line, error, "")).ok()
}

fn key(
    fields: &mut Fields<'_>,
    written: Vec<(String, u32)>,
    columns: &mut Vec<(Column, u32)>,
    named: &[Name],
) -> Vec<Name> {
    let mut key: Vec<Name> = Vec::new();
    for (text, line) in written {
        let Some(name) = fields.name(&text, line) else {
            continue;
        };
        imply(columns, named, (&name, line), ColumnType::Text);
        let hint = "a key column cannot be a float: use decimal or text";
        check_column(fields, columns, (&name, line), hint, ColumnType::fits_key);
        if key.contains(&name) {
            let problem = format!("the column `{name}` appears twice in the key");
            fields.fault(line, problem, "names are case-insensitive");
        } else if key.len() == KEY_COLUMNS_MAX {
            let problem = message!(
                "too_many_key_columns",
                "the key has more than {limit} columns",
                limit = KEY_COLUMNS_MAX
            );
            fields.fault(line, problem, "");
            break;
        } else {
            key.push(name);
        }
    }
    key
}

/// Adds a column that a key such as `time` or `key` refers to but `columns` lacks, with
/// `column_type`. It is not added if its name equals or resembles a hidden column or one of
/// `named`, the listed and identifier columns: that is an unstored identifier or a likely typo.
/// The added columns may resemble each other.
pub(super) fn imply(
    columns: &mut Vec<(Column, u32)>,
    named: &[Name],
    (name, line): (&Name, u32),
    column_type: ColumnType,
) {
    let is_there = columns.iter().any(|(column, _)| column.name == *name);
    let known = named.iter().map(Name::as_str).chain(HIDDEN_COLUMNS);
    let known: Vec<&str> = known.collect();
    let is_known = known.contains(&name.as_str()) || nearest(name.as_str(), known).is_some();
    if !is_there && !is_known {
        let name = name.clone();
        columns.push((Column { name, column_type }, line));
    }
}

/// The hint for an unknown column: the most similar name if there is one, and `else_write`.
fn instead(columns: &[(Column, u32)], name: &Name, else_write: &str) -> String {
    let known = columns.iter().map(|(column, _)| column.name.as_str());
    match nearest(name.as_str(), known) {
        Some(near) => format!("did you mean `{near}`? If not, {else_write}"),
        None => else_write.to_owned(),
    }
}

/// Checks that a referenced column is stored, and that `fits` accepts its type.
pub(super) fn check_column(
    fields: &mut Fields<'_>,
    columns: &[(Column, u32)],
    (name, line): (&Name, u32),
    hint: &str,
    fits: impl Fn(ColumnType) -> bool,
) {
    match columns.iter().find(|(column, _)| column.name == *name) {
        None => {
            let add = "add it to `columns`, or set `keep_ids: true` if it is an identifier column";
            let hint = instead(columns, name, add);
            fields.fault(
                line,
                message!(
                    "unknown_name",
                    "unknown column `{name}`",
                    name,
                    kind = "column"
                ),
                &hint,
            );
        }
        Some((column, _)) if !fits(column.column_type) => {
            let problem = message!(
                "unfit_key_column",
                "the column `{name}` is of type {found}",
                name,
                found = column.column_type
            );
            fields.fault(line, problem, hint);
        }
        Some(_) => {}
    }
}

/// Checks that the time or event column exists and has a valid type, and that no other column has
/// the name of its alias.
fn check_role(
    fields: &mut Fields<'_>,
    columns: &[(Column, u32)],
    role: Option<&(Name, u32)>,
    alias: &str,
    types: &[ColumnType],
) {
    let Some((name, line)) = role else {
        return;
    };
    match columns.iter().find(|(column, _)| column.name == *name) {
        None => {
            let hint = instead(columns, name, "add it to `columns`");
            fields.fault(
                *line,
                message!(
                    "unknown_name",
                    "unknown column `{name}`",
                    name,
                    kind = "column"
                ),
                &hint,
            );
        }
        Some((column, _)) if !types.contains(&column.column_type) => {
            let hint = match alias {
                TIME_ALIAS => "the `time` column must be a timestamp or a date",
                _ => "the `event` column must be text",
            };
            fields.fault(
                *line,
                message!(
                    "wrong_column_type",
                    "the column `{name}` has the wrong type",
                    name
                ),
                hint,
            );
        }
        Some(_) => {}
    }
    let other = columns
        .iter()
        .find(|(column, _)| column.name.as_str() == alias);
    if let Some((column, line)) = other.filter(|(column, _)| column.name != *name) {
        let problem = message!(
            "column_shadows_alias",
            "the column name `{column}` conflicts with the built-in alias of `{name}`",
            column = column.name,
            name
        );
        fields.fault(*line, problem, "rename it");
    }
}

/// Identifiers are written as text, so a kept identifier column cannot have another type.
fn check_kept(fields: &mut Fields<'_>, columns: &[(Column, u32)], identifiers: &[Mapped]) {
    for (column, line) in columns {
        let mut sources = identifiers.iter().map(|((_, source), _)| source);
        if column.column_type != ColumnType::Text && sources.any(|source| *source == column.name) {
            let problem = message!(
                "identifier_not_text",
                "the identifier column `{column}` must be text",
                column = column.name
            );
            fields.fault(*line, problem, "change its type to `text`");
        }
    }
}

/// Without `keep_ids`, identifier columns are not stored, so `columns` must not list them.
fn check_dropped(fields: &mut Fields<'_>, columns: &[(Column, u32)], identifiers: &[Mapped]) {
    for ((_, source), line) in identifiers {
        if columns.iter().any(|(column, _)| column.name == *source) {
            let problem = format!("the identifier column `{source}` is also in `columns`");
            fields.fault(
                *line,
                problem,
                "remove it from `columns`, or set `keep_ids: true`",
            );
        }
    }
}
