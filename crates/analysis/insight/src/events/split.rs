//! Which columns and tags can split a result without identifying single people or rows.

use tagma_core::{
    ValueType,
    business_event::{self, Lines, columns},
    insight::EventSplit,
    message,
    schema::{ColumnType, Derivation, LineJoin, Name, TableSchema, TagKind},
    segment::{
        Bound, BoundBranch, ColumnRef, JoinedTable, Node, NodeKind, RowColumn, RowSource, Rows,
        Scalar, bind_branches,
    },
};

use super::{
    plan::{bind_error, invalid},
    table_plan::TableRows,
};
use crate::{Error, Result, Snapshot, value_search::note_column};

/// The type of a column of a table or business event, if it can split a result.
pub(crate) fn split_type(point: &dyn Snapshot, table: &Name, column: &Name) -> Result<ColumnType> {
    if !is_event(point, table) {
        let rows = &all_rows(table);
        let named = ColumnRef {
            table: None,
            name: column.clone(),
        };
        return Ok(TableRows { point, rows }.split(&named)?.column_type);
    }
    if column.as_str() == columns::OCCURRENCE {
        return Err(identifying(column));
    }
    let mut column_type = ColumnType::Text;
    for branch in branches_with(point, table, column)? {
        let value = &branch.values[0];
        let key = branch.rows.queries[0].occurrence.as_ref();
        if key.is_some_and(|key| key.columns == shown_columns(value)) {
            return Err(identifying(column));
        }
        column_type = check_split(point, &branch.rows.sources[0], value, column)?;
    }
    Ok(column_type)
}

/// Marks the response as containing raw identifiers if a business event's column can have them.
pub(crate) fn note_event_column(point: &dyn Snapshot, event: &Name, column: &Name) {
    match branches_with(point, event, column) {
        Ok(branches) => {
            for branch in branches {
                note_identifiers(point, &branch.rows.sources[0], &branch.values[0]);
            }
        }
        // Only SQL can read a composite key, a part of which may be an identifier.
        Err(_) => point.note_reveal(),
    }
}

pub(super) fn is_event(point: &dyn Snapshot, name: &Name) -> bool {
    point
        .catalog()
        .business_event_at(name.as_str(), point.index())
        .is_some()
}

fn all_rows(table: &Name) -> Rows {
    Rows {
        table: table.clone(),
        join: None,
        filter: None,
    }
}

fn branches_with(point: &dyn Snapshot, event: &Name, column: &Name) -> Result<Vec<BoundBranch>> {
    let values = [business_event::column(column)];
    let names = point.names();
    bind_branches(
        &all_rows(event),
        &values,
        Lines::WithRefunds,
        true,
        &*names,
        point.as_of(),
        point.zone(),
    )
    .map_err(bind_error)
}

/// Checks the value of a split called `name`, adds it to the audit record, and returns its type.
pub(super) fn check_split(
    point: &dyn Snapshot,
    source: &RowSource,
    value: &Node,
    name: &Name,
) -> Result<ColumnType> {
    let column_type = match value.value_type {
        ValueType::Text | ValueType::Null => ColumnType::Text,
        ValueType::Int => ColumnType::Int,
        ValueType::Bool => ColumnType::Bool,
        ValueType::Date => ColumnType::Date,
        _ => return Err(not_discrete(name)),
    };
    for place in shown_columns(value) {
        let column = &source.columns[place];
        let table = reference(source, column).map_or(&source.table, |join| &join.table);
        let (table, stored) = stored_column(table, &column.name);
        let is_key = !column.joined && table.key == [stored.clone()];
        if is_key || is_identifier(source, column) || is_unique_text(point, table, &stored) {
            return Err(identifying(name));
        }
        note_column(point, table, &stored);
    }
    Ok(column_type)
}

/// Marks the response as containing raw identifiers if `value` can be one. This includes sums,
/// because the sum of a single row is its value.
pub(super) fn note_identifiers(point: &dyn Snapshot, source: &RowSource, value: &Node) {
    let mut places = shown_columns(value).into_iter();
    if places.any(|place| is_identifier(source, &source.columns[place])) {
        point.note_reveal();
    }
}

/// The places of the columns that a value is made of, without those that it only tests.
pub(super) fn shown_columns(value: &Node) -> Vec<usize> {
    match &value.kind {
        NodeKind::Column(place) => vec![*place],
        _ if value.value_type == ValueType::Bool => Vec::new(),
        _ => value
            .operands()
            .into_iter()
            .flat_map(shown_columns)
            .collect(),
    }
}

/// For a column of a lookup, the place of that lookup's key, which is NULL only without a match.
pub(super) fn match_column(source: &mut RowSource, place: usize) -> Option<usize> {
    let lookup = source.columns[place].lookup?;
    let join = &source.lookups[lookup];
    let name = join.on.first()?.1.clone();
    let column_type = join.table.column(name.as_str())?.column_type;
    Some(source.place(RowColumn {
        joined: true,
        lookup: Some(lookup),
        name,
        column_type,
    }))
}

fn reference<'a>(source: &'a RowSource, column: &RowColumn) -> Option<&'a JoinedTable> {
    match column.lookup {
        Some(lookup) => source.lookups.get(lookup),
        None => source.join.as_ref().filter(|_| column.joined),
    }
}

/// The table and column of the catalog that a column of a derived table copies.
fn stored_column<'a>(table: &'a TableSchema, name: &Name) -> (&'a TableSchema, Name) {
    match table.derivation.as_deref() {
        Some(Derivation::Unowned { table: rows, .. } | Derivation::Facts { rows, .. }) => {
            stored_column(rows, name)
        }
        Some(Derivation::Lines(join)) => {
            let of_line = name.as_str().strip_prefix(LineJoin::LINE_PREFIX);
            let of_line = of_line.and_then(|own| Name::new(own).ok());
            match join.lines.as_ref().zip(of_line) {
                Some((lines, own)) => stored_column(&lines.rows.sources[0].table, &own),
                None => stored_column(&join.orders.rows.sources[0].table, name),
            }
        }
        Some(Derivation::Elements { .. }) | None => (table, name.clone()),
    }
}

/// Whether the column has identifiers, or is joined to one that has.
fn is_identifier(source: &RowSource, column: &RowColumn) -> bool {
    let is_own = |name: &Name| {
        let (table, stored) = stored_column(&source.table, name);
        table.identifiers.iter().any(|(_, own)| *own == stored)
    };
    match reference(source, column) {
        Some(join) => join
            .on
            .iter()
            .any(|(own, other)| *other == column.name && is_own(own)),
        None => is_own(&column.name),
    }
}

/// Whether a tag declares that the column has names or codes.
fn is_unique_text(point: &dyn Snapshot, table: &TableSchema, column: &Name) -> bool {
    let catalog = point.catalog();
    let index = point.index();
    let names = catalog.tag_names_at(index).into_iter();
    let tags = names.filter_map(|name| catalog.tag_at(name.as_str(), index));
    let mut sources = tags
        .filter(|tag| tag.text.is_some())
        .filter_map(|tag| tag.source.as_ref());
    sources.any(|source| source.table == table.name && source.column == *column)
}

/// Adds the tag of a split to the audience.
pub(super) fn split_tag(
    point: &dyn Snapshot,
    name: &Name,
    bound: &mut Bound,
) -> Result<(EventSplit, Scalar)> {
    let slot = point.add_tags(bound, &[name.to_string()])?[0] as usize;
    let tag = &bound.tags[slot];
    let definition = point.catalog().tag_at(tag.name.as_str(), point.index());
    if tag.kind == TagKind::Text || definition.is_some_and(|tag| tag.text.is_some()) {
        return Err(identifying(&tag.name));
    }
    let is_discrete = matches!(
        tag.kind,
        TagKind::Category | TagKind::Int | TagKind::Bool | TagKind::Date
    );
    if !is_discrete {
        return Err(not_discrete(&tag.name));
    }
    point.note("tags", tag.name.as_str());
    point.note_tags(&mut std::iter::once(&tag.name));
    Ok((EventSplit::Tag(slot), Scalar::Tag(tag.name.clone())))
}

fn identifying(name: &Name) -> Error {
    invalid(message!(
        "events_split_unique",
        "cannot split by `{name}`, whose values identify single people or rows: choose a category",
        name,
    ))
}

fn not_discrete(name: &Name) -> Error {
    invalid(message!(
        "events_split_type",
        "cannot split by `{name}`: it must hold one text, integer, boolean or date",
        name,
    ))
}
