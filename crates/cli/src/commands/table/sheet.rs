//! A table and its last loads as tables for people.

use tagma_client::thousands;
use tagma_core::quality::Share;

use super::{
    load_response::{ColumnProfileAnswer, LoadAnswer},
    response::{ColumnAnswer, TableAnswer},
};
use crate::output::Grid;

/// Columns with their meaning, and what the last load's file held in each.
pub(super) fn columns(table: &TableAnswer, last: Option<&LoadAnswer>) -> Grid {
    let heading = [
        "column",
        "type",
        "meaning",
        "nulls",
        "different",
        "min",
        "max",
        "frequent",
        "refused",
    ];
    let identifiers = table.identifiers.iter().map(|identifier| {
        let meaning = format!("identifier {}", identifier.r#type);
        (identifier.column.clone(), "text".to_owned(), meaning)
    });
    let is_kept = |column: &ColumnAnswer| table.identifiers.iter().any(|i| i.column == column.name);
    let stored = table.columns.iter().filter(|column| !is_kept(column));
    let stored = stored.map(|column| {
        (
            column.name.clone(),
            column
                .nested_type
                .as_ref()
                .unwrap_or(&column.r#type)
                .clone(),
            meaning(table, column),
        )
    });
    let Some(last) = last else {
        let mut grid = Grid::new(&heading[..3]);
        identifiers
            .chain(stored)
            .for_each(|(name, kind, meaning)| grid.row([name, kind, meaning]));
        return grid;
    };
    let mut grid = Grid::new(&heading);
    for (name, kind, meaning) in identifiers.chain(stored) {
        let [nulls, different, least, greatest, frequent, refused] = held(last, &name);
        grid.row([
            name, kind, meaning, nulls, different, least, greatest, frequent, refused,
        ]);
    }
    grid
}

/// What values of columns look like, and how many of the last load's file do not.
pub(super) fn patterns(table: &TableAnswer, last: Option<&LoadAnswer>) -> Option<Grid> {
    let mut grid = Grid::new(&["column", "pattern", "unlike it"]);
    for column in &table.columns {
        let Some(pattern) = &column.pattern else {
            continue;
        };
        let profile = last.and_then(|last| last.column(&column.name));
        let unlike = profile.and_then(|profile| profile.unlike);
        let unlike = unlike.map_or_else(|| "-".to_owned(), thousands);
        grid.row([column.name.clone(), pattern.clone(), unlike]);
    }
    let has_any = table.columns.iter().any(|column| column.pattern.is_some());
    has_any.then_some(grid)
}

/// The columns that have a sensitivity; `None` if there are none.
pub(super) fn sensitivities(table: &TableAnswer) -> Option<Grid> {
    let mut grid = Grid::new(&["column", "sensitivity"]);
    for column in &table.columns {
        if let Some(level) = &column.sensitivity {
            grid.row([column.name.clone(), level.clone()]);
        }
    }
    let mut columns = table.columns.iter();
    columns
        .any(|column| column.sensitivity.is_some())
        .then_some(grid)
}

/// The columns that have a display name; `None` if there are none.
pub(super) fn display_names(table: &TableAnswer) -> Option<Grid> {
    let is_stored = |name: &String| table.columns.iter().any(|column| column.name == *name);
    let identifiers = table.identifiers.iter().filter(|i| !is_stored(&i.column));
    let identifiers = identifiers.map(|i| (&i.column, &i.display_name));
    let stored = table.columns.iter().map(|c| (&c.name, &c.display_name));
    let mut grid = None;
    for (name, display_name) in identifiers.chain(stored) {
        if let Some(display_name) = display_name {
            let grid = grid.get_or_insert_with(|| Grid::new(&["column", "display name"]));
            grid.row([name.clone(), display_name.clone()]);
        }
    }
    grid
}

fn meaning(table: &TableAnswer, column: &ColumnAnswer) -> String {
    let is = |named: &Option<String>| named.as_ref() == Some(&column.name);
    let mut parents = table.parent.iter();
    let roles = [
        (table.key.contains(&column.name), "key"),
        (
            parents.any(|one| one.on.contains(&column.name)),
            "parent key",
        ),
        (table.guests_by.contains(&column.name), "groups guests"),
        (is(&table.version), "version"),
        (is(&table.time), "time, also ts"),
        (is(&table.event), "also event"),
    ];
    let roles = roles.into_iter().filter(|(is_so, _)| *is_so);
    let meaning: Vec<&str> = roles.map(|(_, role)| role).collect();
    meaning.join(", ")
}

/// What the file held in a column: nothing where it did not have it.
fn held(last: &LoadAnswer, name: &str) -> [String; 6] {
    let Some(column) = last.column(name) else {
        return ["-"; 6].map(str::to_owned);
    };
    let value = |value: &Option<String>| value.clone().unwrap_or_default();
    [
        Share::new(column.nulls, last.profile.profiled_rows).to_string(),
        different(column),
        value(&column.min),
        value(&column.max),
        frequent(column),
        thousands(column.refused),
    ]
}

fn different(column: &ColumnProfileAnswer) -> String {
    match column.is_exact {
        true => thousands(column.distinct),
        false => format!("~{}", thousands(column.distinct)),
    }
}

fn frequent(column: &ColumnProfileAnswer) -> String {
    let top = column.top.iter();
    let top: Vec<String> = top
        .map(|frequent| format!("{} ({})", frequent.value, thousands(frequent.rows)))
        .collect();
    top.join(", ")
}

/// Of how many rows the last load could make people, by identifier type.
pub(super) fn identifiers(last: &LoadAnswer) -> Option<Grid> {
    let mut grid = Grid::new(&["identifier", "usable", "empty", "blocked", "no normal form"]);
    for coverage in &last.identifiers {
        let share = |part| Share::new(part, coverage.rows).to_string();
        grid.row([
            coverage.r#type.clone(),
            share(coverage.usable),
            share(coverage.empty),
            share(coverage.blocked),
            share(coverage.invalid),
        ]);
    }
    (!last.identifiers.is_empty()).then_some(grid)
}

/// Rows of the last load that went to the dead letters.
pub(super) fn refused(last: &LoadAnswer) -> Option<Grid> {
    let mut grid = Grid::new(&["refused because", "rows"]);
    for refused in &last.refused {
        grid.row([refused.reason.clone(), thousands(refused.rows)]);
    }
    (!last.refused.is_empty()).then_some(grid)
}

/// The last loads, newest first.
pub(super) fn loads(loads: &[LoadAnswer]) -> Grid {
    let mut grid = Grid::new(&[
        "load", "file", "finished", "index", "rows", "rejected", "people", "flagged",
    ]);
    for load in loads {
        grid.row([
            load.id.to_string(),
            load.file.clone(),
            load.finished_at.0.clone(),
            load.index.to_string(),
            thousands(load.rows),
            thousands(load.rejected),
            thousands(load.created),
            load.flagged().to_string(),
        ]);
    }
    grid
}

/// What is flagged in the last load, a line each behind a blank one; none where nothing is.
pub(super) fn drift(last: &LoadAnswer) -> Vec<String> {
    let Some(drift) = &last.drift else {
        return Vec::new();
    };
    let heading = format!(
        "load {} differs from load {} ({}):",
        last.id, drift.since, drift.file
    );
    let flagged = drift.flagged.iter();
    let flagged = flagged.map(|flagged| format!("  {}", flagged.message));
    [String::new(), heading]
        .into_iter()
        .chain(flagged)
        .collect()
}
