//! The schema of a table that is made from files.

use std::{
    collections::{BTreeMap, HashMap},
    path::PathBuf,
};

use tagma_core::{
    Message, message,
    schema::{
        CLEAR_COLUMN, Column, ColumnType, DELETED_COLUMN, Guests, Name, NewColumn, Parent,
        ParentLink, ROW_KEY_COLUMN, TableKind, TableSchema,
    },
};

use super::{
    guess::{Example, Guess},
    next_file, plan, sensitivity,
};
use crate::{
    LoadError, LoadOptions,
    read::{
        header::excludes,
        scan::{Scan, ScannedColumn},
    },
};

/// A guess and where it comes from.
struct Found {
    name: Name,
    guess: Option<(Guess, Origin)>,
}

/// The file of a guess, and a value that made it.
struct Origin {
    file: PathBuf,
    example: Option<Example>,
}

/// The schema that holds the rows of all `scans`.
///
/// # Errors
/// Missing flags and columns; a column that is text in one file and something else in another.
pub(crate) fn infer(options: &LoadOptions, scans: &[Scan]) -> Result<TableSchema, LoadError> {
    let options = &next_file::completed(options);
    let kind = options.kind.unwrap_or(TableKind::Events);
    check_flags(options, kind)?;
    if options.ids.is_empty() && options.parent.is_none() && kind.is_of_people() {
        let message = message!(
            "identifier_required",
            "--create requires --id TYPE[=COLUMN], the column that identifies the person in each \
             row"
        );
        return Err(LoadError::Options(message));
    }
    scans.iter().try_for_each(|scan| check(options, scan))?;
    let mut columns = infer_columns(options, scans, |name| !is_deletion_flag(options, name))?;
    require_typed(options, &columns)?;
    if options.null_clears {
        columns.push(Column::new(
            Name::new(CLEAR_COLUMN).expect("it is a name"),
            ColumnType::Text,
        ));
    }
    let row_key = next_file::row_key_name();
    if options.key.contains(&row_key) && columns.iter().all(|column| column.name != row_key) {
        columns.push(Column::new(row_key, ColumnType::Text));
    }
    let link = Vec::from_iter(options.on.iter().map(|one| one.column.clone()));
    Ok(TableSchema {
        columns,
        time: options.time.clone(),
        event: options.event.clone(),
        timezone: options.timezone.clone(),
        identifiers: identifiers(options),
        keep_ids: options.keep_ids,
        sensitivity: options.sensitivity.clone(),
        key: options.key.clone(),
        version: options.version.clone(),
        display_names: display_names(options, scans),
        add_columns: options.add_columns,
        key_scope: next_file::implied_key_scope(options),
        parent: options.parent.clone().map(|table| Parent {
            table,
            link: ParentLink::Key(link),
        }),
        guests: (!options.guests_by.is_empty()).then(|| Guests::new(options.guests_by.clone())),
        next_file: options.next_file.clone(),
        required: options.required.clone(),
        ..TableSchema::new(options.table.clone(), kind)
    })
}

/// The columns of `scans` that `table` does not have.
///
/// # Errors
/// A column that is text in one file and something else in another.
pub(crate) fn new_columns(
    options: &LoadOptions,
    scans: &[Scan],
    table: &TableSchema,
) -> Result<Vec<NewColumn>, LoadError> {
    let known = plan::column_types(table);
    let columns = infer_columns(options, scans, |name| !known.contains_key(name))?;
    let mut headers = display_names(options, scans);
    let new = columns.into_iter().map(|column| NewColumn {
        display_name: headers.remove(&column.name),
        is_personal: sensitivity::is_personal(&column.name, scans),
        name: column.name,
        column_type: column.column_type,
    });
    Ok(new.collect())
}

/// Checks that each `--exclude` and `--rename` applies to some file. A misspelled `--exclude` would
/// otherwise load the column.
///
/// # Errors
/// [`LoadError::Options`].
pub(crate) fn require_matched(options: &LoadOptions, scans: &[&Scan]) -> Result<(), LoadError> {
    let excluded = || scans.iter().flat_map(|scan| &scan.excluded);
    let columns = || scans.iter().flat_map(|scan| &scan.columns);
    let exclude = options.exclude.iter();
    let exclude = exclude.filter(|rule| !excluded().any(|header| excludes(rule, header)));
    let rename = options.rename.iter();
    let rename = rename.filter(|rule| !columns().any(|column| column.name == rule.to));
    let exclude = exclude.map(|rule| ("--exclude", rule));
    let mut unmatched = exclude.chain(rename.map(|rule| ("--rename", &rule.from)));
    match unmatched.next().filter(|_| !scans.is_empty()) {
        Some((flag, column)) => Err(LoadError::Options(message!(
            "missing_column",
            "{flag} refers to column `{column}`, which is not in any file",
            flag,
            column
        ))),
        None => Ok(()),
    }
}

/// The stored columns of `scans` that are `wanted`, with the types that hold all their values.
///
/// # Errors
/// A column that is text in one file and something else in another.
fn infer_columns(
    options: &LoadOptions,
    scans: &[Scan],
    wanted: impl Fn(&Name) -> bool,
) -> Result<Vec<Column>, LoadError> {
    let (mut columns, mut positions) = (Vec::new(), HashMap::new());
    for scan in scans {
        for column in scan.columns.iter().filter(|column| wanted(&column.name)) {
            let name = &column.name;
            if !options.keep_ids && options.ids.iter().any(|id| id.column == *name) {
                continue;
            }
            let position = *positions.entry(name).or_insert_with(|| {
                let (name, guess) = (name.clone(), None);
                columns.push(Found { name, guess });
                columns.len() - 1
            });
            add(options, &mut columns[position], scan, column)?;
        }
    }
    Ok(columns.into_iter().map(stored).collect())
}

/// Whether a column marks the rows to delete, and is not stored. A new events table stores it.
fn is_deletion_flag(options: &LoadOptions, name: &Name) -> bool {
    name.as_str() == DELETED_COLUMN && options.kind.is_some_and(|kind| kind != TableKind::Events)
}

/// The first header of each column whose name differs from it.
fn display_names(options: &LoadOptions, scans: &[Scan]) -> BTreeMap<Name, String> {
    let columns = scans.iter().rev().flat_map(|scan| &scan.columns);
    let columns = columns.filter(|column| !is_deletion_flag(options, &column.name));
    let named = |column: &ScannedColumn| Some((column.name.clone(), column.display_name.clone()?));
    columns.filter_map(named).collect()
}

/// Checks that the flags that a kind needs are there, and none that it has no use for.
fn check_flags(options: &LoadOptions, kind: TableKind) -> Result<(), LoadError> {
    let refuse = |message: Message| Err(LoadError::Options(message));
    let name = kind.name();
    if options.parent.is_some() && options.key.is_empty() {
        return refuse(Message::from(
            "no key was detected, and --parent with --version requires --key COLUMN: repeat it \
             for each column that identifies a row, such as the order and the line number",
        ));
    }
    if kind.has_key() && options.key.is_empty() {
        return refuse(message!(
            "key_required",
            "--create --kind {kind} requires --key COLUMN: a row replaces the row with the same \
             key",
            kind = name
        ));
    }
    if options.null_clears && kind != TableKind::Attributes {
        return refuse(message!(
            "clears_need_attributes",
            "--null-clears requires --kind attributes: a table of kind {kind} stores nulls as they \
             are",
            kind = name
        ));
    }
    let is_keyed = !options.key.is_empty() || options.version.is_some();
    if is_keyed && !kind.has_key() {
        return refuse(message!(
            "key_not_applicable",
            "--key and --version require --kind keyed or reference, not {kind}",
            kind = name
        ));
    }
    if !kind.is_of_people() && (options.keep_ids || !options.ids.is_empty()) {
        return refuse(message!(
            "identifier_not_applicable",
            "--id and --keep-ids do not apply to a {kind} table, whose rows do not belong to \
             people: omit them, or use --kind keyed",
            kind = name
        ));
    }
    let is_dropped = |column: &&Name| options.ids.iter().any(|id| id.column == **column);
    let mut needed = options.key.iter().chain(&options.version);
    match needed.find(is_dropped).filter(|_| !options.keep_ids) {
        None => Ok(()),
        Some(column) => refuse(message!(
            "identifier_as_key",
            "`{column}` is an identifier column, which is not stored in the table: add --keep-ids \
             to store it",
            column
        )),
    }
}

/// Identifier types with their columns, as the flags give them.
pub(crate) fn identifiers(options: &LoadOptions) -> Vec<(Name, Name)> {
    options
        .ids
        .iter()
        .map(|id| (id.identifier.clone(), id.column.clone()))
        .collect()
}

/// Checks that a file has the columns that the flags name, times where times are needed, and none
/// that the flags make.
///
/// # Errors
/// The first that is missing or in the way.
pub(crate) fn check(options: &LoadOptions, scan: &Scan) -> Result<(), LoadError> {
    plan::refuse_own_clears(options, scan)?;
    require_named(options, scan)?;
    let is_time = |column: &&ScannedColumn| options.time.as_ref() == Some(&column.name);
    match scan.columns.iter().find(is_time) {
        Some(column) if declared(options, &column.name).is_none() => require_time(scan, column),
        _ => Ok(()),
    }
}

/// What the flags say about columns that would rather be something else: for people.
pub(crate) fn doubts(options: &LoadOptions, scan: &Scan) -> Vec<String> {
    let mut doubts = Vec::new();
    for column in &scan.columns {
        let name = &column.name;
        if name.as_str() == DELETED_COLUMN {
            if !is_deletion_flag(options, name) {
                doubts.push(format!(
                    "column `{name}` is stored like any other, because an events table cannot \
                     delete rows; use --kind keyed or --kind attributes to delete them"
                ));
            }
            continue;
        }
        if is_text(options, name) || declared(options, name).is_some() {
            continue;
        }
        let inferred = column.guess.map(|guess| guess.column_type);
        let told = match (&column.hint, &column.doubt) {
            (Some(hint), _) => format!("is inferred as text: {hint}"),
            (None, Some(doubt)) if inferred != Some(ColumnType::Text) => {
                format!("{doubt}; use --type {name}=text to load every value as text instead")
            }
            (None, Some(doubt)) => {
                format!(
                    "{doubt}; use --type {name}=TYPE to store such rows as dead letters instead"
                )
            }
            (None, None) => {
                let Some(serials) = column.serial_dates() else {
                    continue;
                };
                let time = if inferred == Some(ColumnType::Int) {
                    "date"
                } else {
                    "timestamp"
                };
                format!("{serials}; if so, create the table with --type {name}={time}")
            }
        };
        doubts.push(format!("`{}`: column `{name}` {told}", scan.file.display()));
    }
    doubts
}

/// The type that the flags give a column.
fn declared(options: &LoadOptions, name: &Name) -> Option<ColumnType> {
    let typed = options.types.iter().find(|typed| typed.column == *name);
    typed.map(|typed| typed.column_type)
}

/// Whether a column is text whatever it holds.
fn is_text(options: &LoadOptions, name: &Name) -> bool {
    options.ids.iter().any(|id| id.column == *name) || options.event.as_ref() == Some(name)
}

fn require_typed(options: &LoadOptions, columns: &[Column]) -> Result<(), LoadError> {
    for typed in &options.types {
        if !columns.iter().any(|found| found.name == typed.column) {
            return Err(LoadError::Options(message!(
                "missing_column",
                "--type refers to column `{column}`, which is not in any file",
                column = typed.column
            )));
        }
    }
    Ok(())
}

fn require_named(options: &LoadOptions, scan: &Scan) -> Result<(), LoadError> {
    let headings = scan.headings();
    let ids = options
        .ids
        .iter()
        .map(|id| (&id.column, format!("is required by --id {}", id.identifier)));
    let time = options
        .time
        .iter()
        .map(|name| (name, "is required by --time".to_owned()));
    let event = options
        .event
        .iter()
        .map(|name| (name, "is required by --event".to_owned()));
    let key = options
        .key
        .iter()
        .filter(|name| name.as_str() != ROW_KEY_COLUMN)
        .map(|name| (name, "is required by --key".to_owned()));
    let version = options
        .version
        .iter()
        .map(|name| (name, "is required by --version".to_owned()));
    let links = (options.on.iter()).map(|one| (&one.column, "is required by --on".to_owned()));
    let guests = options.guests_by.iter();
    let guests = guests.map(|name| (name, "is required by --guests-by".to_owned()));
    let named = ids.chain(time).chain(event).chain(key).chain(version);
    for (name, role) in links.chain(named).chain(guests) {
        plan::require(&scan.file, &headings, name, &role)?;
    }
    Ok(())
}

fn add(
    options: &LoadOptions,
    known: &mut Found,
    scan: &Scan,
    column: &ScannedColumn,
) -> Result<(), LoadError> {
    let guess = match declared(options, &column.name) {
        Some(declared) => Some(Guess::declared(declared)),
        None if is_text(options, &column.name) => Some(Guess::declared(ColumnType::Text)),
        None if options.time.as_ref() == Some(&column.name) => column.guess.map(as_time),
        None => column.guess,
    };
    let new = guess.map(|guess| {
        let origin = Origin {
            file: scan.file.clone(),
            example: column.example.clone(),
        };
        (guess, origin)
    });
    known.guess = match (known.guess.take(), new) {
        (Some((a, first)), Some((b, second))) => match a.with(b) {
            Some(wider) => Some((wider, first)),
            None => {
                let first_type = a.column_type.to_string();
                let second_type = b.column_type.to_string();
                return Err(differ(
                    &column.name,
                    (first_type, first),
                    (second_type, second),
                ));
            }
        },
        (a, b) => a.or(b),
    };
    Ok(())
}

/// A time column that its source declares as a number or a string holds timestamps.
fn as_time(guess: Guess) -> Guess {
    match guess.column_type {
        ColumnType::Date => guess,
        _ => Guess::declared(ColumnType::Timestamp),
    }
}

fn differ(name: &Name, first: (String, Origin), second: (String, Origin)) -> LoadError {
    let shown = |origin: &Origin, which: &str| match &origin.example {
        Some(Example { row, value }) => format!("`{value}` in row {row} of the {which} file"),
        None => format!("declared in the schema of the {which} file"),
    };
    LoadError::TypesDiffer {
        name: name.as_str().into(),
        examples: format!(
            "{}, {}",
            shown(&first.1, "first"),
            shown(&second.1, "second")
        )
        .into(),
        first_type: first.0.into(),
        first: first.1.file,
        second_type: second.0.into(),
        second: second.1.file,
    }
}

fn require_time(scan: &Scan, column: &ScannedColumn) -> Result<(), LoadError> {
    let found = match (
        &column.odd_time,
        column.guess.map(|guess| guess.column_type),
    ) {
        (Some(Example { row, value }), _) => format!("`{value}` in row {row}"),
        (None, Some(ColumnType::Bool)) => ColumnType::Bool.to_string(),
        (None, Some(_)) => return Ok(()),
        (None, None) => "no values".to_owned(),
    };
    Err(LoadError::NoTime {
        file: scan.file.clone(),
        name: column.name.to_string(),
        found,
        hint: column.hint.as_ref().map(ToString::to_string),
    })
}

/// Nothing is known about a column without values: text takes everything.
fn stored(found: Found) -> Column {
    Column::new(
        found.name,
        found
            .guess
            .map_or(ColumnType::Text, |(guess, _)| guess.column_type),
    )
}

#[cfg(test)]
#[path = "schema_tests.rs"]
mod tests;
