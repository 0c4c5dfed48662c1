//! The check for stored columns that a source no longer has, shared by files, connectors and change
//! streams. Each of them decides whether its source had a column, and says how to continue.

use arrow::{array::AsArray, datatypes::Int64Type};
use tagma_client::{Connection, Failure};
use tagma_core::{
    Message, message,
    schema::{Column, ColumnType, Name, TableSchema},
    segment::nearest,
};
use tagma_proto::pb::segment::v1::{CountRequest, ReadAt};

use crate::{
    query::{QueryOptions, query},
    read::header::excludes,
};

/// A column of the source that may be a stored one under a new name.
pub(crate) struct RenameCandidate {
    pub(crate) name: Name,
    /// `None`: unknown.
    pub(crate) column_type: Option<ColumnType>,
}

/// Stored columns that have disappeared from a source.
pub(crate) struct MissingColumns {
    /// Never empty.
    columns: Vec<Name>,
    /// Those that have a likely new name, each with that name.
    pub(crate) renames: Vec<(Name, Name)>,
}

impl MissingColumns {
    /// `None` if there are no `columns`.
    pub(crate) fn new(columns: &[Column], mut candidates: Vec<RenameCandidate>) -> Option<Self> {
        let mut pairs = Vec::new();
        for column in columns {
            for candidate in &candidates {
                if let Some(rank) = rename_rank(column, candidate) {
                    pairs.push((rank, column.name.clone(), candidate.name.clone()));
                }
            }
        }
        pairs.sort_by_key(|(rank, ..)| *rank);
        let mut renames: Vec<(Name, Name)> = Vec::new();
        for (_, old, new) in pairs {
            let is_free = candidates.iter().any(|one| one.name == new);
            if is_free && renames.iter().all(|(known, _)| *known != old) {
                candidates.retain(|one| one.name != new);
                renames.push((old, new));
            }
        }
        let columns = Vec::from_iter(columns.iter().map(|column| column.name.clone()));
        (!columns.is_empty()).then_some(Self { columns, renames })
    }

    /// The names of the columns.
    pub(crate) fn names(&self) -> Vec<&str> {
        self.columns.iter().map(Name::as_str).collect()
    }

    /// Why rows are held. `remedy` says how to continue.
    pub(crate) fn message(&self, table: &Name, remedy: &str) -> Message {
        let columns = self.names().join("`, `");
        if self.renames.is_empty() {
            return message!(
                "columns_disappeared",
                "the source no longer has `{columns}`, so its rows are held and table `{table}` \
                 keeps its values: {remedy}",
                columns,
                table,
                remedy
            );
        }
        let renames = self.renames.iter();
        let renames = Vec::from_iter(renames.map(|(old, new)| format!("{old} → {new}")));
        message!(
            "columns_renamed",
            "the source no longer has `{columns}` (probably renamed: {renames}), so its rows are \
             held and table `{table}` keeps its values: {remedy}",
            columns,
            renames = renames.join(", "),
            table,
            remedy
        )
    }
}

/// How likely `candidate` is the new name of `column`; 0 is the most likely. `None`: it is not.
fn rename_rank(column: &Column, candidate: &RenameCandidate) -> Option<u8> {
    use ColumnType::{Date, Decimal, Float, Int, Text, Timestamp};
    let old = column.name.as_str();
    let new = candidate.name.as_str();
    if new.contains(old) || nearest(old, [new]).is_some() {
        return Some(0);
    }
    match (column.column_type, candidate.column_type) {
        (stored, Some(found)) if stored == found => Some(1),
        (Decimal { .. }, Some(Decimal { .. })) => Some(1),
        (Int | Float | Decimal { .. }, Some(Int | Float | Decimal { .. }))
        | (Date | Timestamp, Some(Date | Timestamp)) => Some(2),
        (Text, _) | (_, None) => Some(3),
        _ => None,
    }
}

/// The columns of `table` that a source with the columns `names` lacks, unless `exclude` accepts
/// that. Columns that Tagma fills, or that other checks require, are omitted.
pub(crate) fn absent_columns(
    table: &TableSchema,
    names: &[Name],
    exclude: &[String],
) -> Vec<Column> {
    let is_absent = |name: &Name| {
        !names.contains(name)
            && !exclude.iter().any(|rule| excludes(rule, name.as_str()))
            && table.structural_columns().all(|own| own != name)
            && table.source_of_unparsed(name).is_none()
    };
    let columns = table.source_columns();
    let columns = columns.filter(|column| is_absent(&column.name));
    columns.cloned().collect()
}

/// Those of `columns` in which `table` has a value now.
///
/// # Errors
/// Those of an SQL query.
pub(crate) async fn with_values(
    connection: &Connection,
    table: &Name,
    columns: Vec<Column>,
) -> Result<Vec<Column>, Failure> {
    if columns.is_empty() {
        return Ok(columns);
    }
    // An earlier index may not have a column that was just added.
    let request = CountRequest {
        expression: Some("TRUE".to_owned().into()),
        at: Some(ReadAt {
            linearizable: true,
            ..ReadAt::default()
        }),
        ..CountRequest::default()
    };
    let options = QueryOptions {
        log_index: connection.count(request).await?.log_index,
        ..QueryOptions::default()
    };
    let names = Vec::from_iter(columns.iter().map(|column| &column.name));
    let counts = count_values(connection, table, &names, options).await?;
    let filled = columns.into_iter().zip(counts);
    let filled = filled.filter(|(_, count)| *count > 0);
    Ok(filled.map(|(column, _)| column).collect())
}

/// The number of values in each of `columns`.
///
/// # Errors
/// Those of an SQL query.
async fn count_values(
    connection: &Connection,
    table: &Name,
    columns: &[&Name],
    options: QueryOptions,
) -> Result<Vec<u64>, Failure> {
    let counts = Vec::from_iter(columns.iter().map(|name| format!("count(\"{name}\")")));
    let sql = format!("SELECT {} FROM \"{table}\"", counts.join(", "));
    let batches = query(connection, sql, options).await?;
    let mut counts = Vec::new();
    for column in batches.iter().flat_map(|batch| batch.columns()) {
        let count = column.as_primitive_opt::<Int64Type>();
        counts.push(count.map_or(0, |count| count.value(0).unsigned_abs()));
    }
    Ok(counts)
}

#[cfg(test)]
mod tests {
    use ColumnType::{Date, Float, Int, Text};

    use super::*;

    fn renames(stored: &[(&str, ColumnType)], new: &[(&str, ColumnType)]) -> Vec<String> {
        let name = |text: &str| Name::new(text).expect("a name");
        let stored = stored
            .iter()
            .map(|&(text, column_type)| Column::new(name(text), column_type));
        let new = new.iter().map(|&(text, column_type)| RenameCandidate {
            name: name(text),
            column_type: Some(column_type),
        });
        let missing = MissingColumns::new(&Vec::from_iter(stored), new.collect());
        let renames = missing.expect("a column is missing").renames.into_iter();
        renames.map(|(old, new)| format!("{old} {new}")).collect()
    }

    #[test]
    fn a_new_name_is_found_by_its_spelling_and_then_by_its_type() {
        let amount = [("amount", Float)];
        let by_name = renames(&amount, &[("fee", Float), ("paid_amount", Int)]);
        assert_eq!(by_name, ["amount paid_amount"]);
        let by_type = renames(&amount, &[("memo", Text), ("n", Int), ("total", Float)]);
        assert_eq!(by_type, ["amount total"]);
        assert!(renames(&amount, &[("memo", Text), ("day", Date)]).is_empty());
        let one_for_two = renames(&[("note", Text), ("amount", Float)], &[("total", Float)]);
        assert_eq!(one_for_two, ["amount total"]);
    }
}
