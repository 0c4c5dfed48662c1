//! The column annotations of a `table:` document: patterns, sensitivity and display names.

use std::collections::BTreeMap;

use super::{
    fields::Fields,
    table::{Mapped, check_column},
};
use crate::schema::{Column, ColumnType, Name, Sensitivity, TableLabels, ValuePattern};

/// Reads `patterns`: the regular expressions for the expected values of text columns.
pub(super) fn patterns(fields: &mut Fields<'_>, columns: &[(Column, u32)]) -> Vec<(Name, String)> {
    let mut patterns: Vec<(Name, String)> = Vec::new();
    let written = fields.map_like("patterns", "for example {postcode: '[0-9]{6}'}");
    for (column, pattern, line) in written.unwrap_or_default() {
        let Some(name) = fields.name(&column, line) else {
            continue;
        };
        let is_text = |column_type: ColumnType| column_type == ColumnType::Text;
        check_column(
            fields,
            columns,
            (&name, line),
            "patterns apply only to text columns",
            is_text,
        );
        if let Err(error) = ValuePattern::new(&pattern) {
            fields.fault(line, error.to_string(), "");
        } else if patterns.iter().any(|(known, _)| *known == name) {
            let problem = format!("the column `{name}` has two patterns");
            fields.fault(line, problem, "names are case-insensitive");
        } else {
            patterns.push((name, pattern));
        }
    }
    patterns
}

/// Reads `sensitivity`: the sensitivity of the columns that declare one.
pub(super) fn sensitivity(
    fields: &mut Fields<'_>,
    columns: &[(Column, u32)],
) -> Vec<(Name, Sensitivity)> {
    let mut levels: Vec<(Name, Sensitivity)> = Vec::new();
    let written = fields.map_like("sensitivity", "for example {income: sensitive}");
    for (column, text, line) in written.unwrap_or_default() {
        let Some(name) = fields.name(&column, line) else {
            continue;
        };
        check_column(fields, columns, (&name, line), "", |_| true);
        let Some(level) = Sensitivity::from_name(&text) else {
            let known = Sensitivity::ALL.map(Sensitivity::name).join(", ");
            let problem = format!("invalid sensitivity `{text}` for the column `{name}`");
            fields.fault(line, problem, &format!("expected one of {known}"));
            continue;
        };
        if levels.iter().any(|(known, _)| *known == name) {
            let problem = format!("the column `{name}` has two sensitivities");
            fields.fault(line, problem, "names are case-insensitive");
        } else {
            levels.push((name, level));
        }
    }
    levels
}

/// Reads `display_names`, for stored columns and identifier columns.
pub(super) fn display_names(
    fields: &mut Fields<'_>,
    columns: &[(Column, u32)],
    identifiers: &[Mapped],
) -> BTreeMap<Name, String> {
    let mut names = BTreeMap::new();
    let written = fields.map_like("display_names", "for example {order_no: 'Order No.'}");
    for (column, text, line) in written.unwrap_or_default() {
        let Some(name) = fields.name(&column, line) else {
            continue;
        };
        if !identifiers.iter().any(|((_, source), _)| *source == name) {
            check_column(fields, columns, (&name, line), "", |_| true);
        }
        if text.is_empty() {
            let problem = format!("the display name of the column `{name}` is empty");
            fields.fault(line, problem, "remove it");
        } else if names.insert(name.clone(), text).is_some() {
            let problem = format!("the column `{name}` has two display names");
            fields.fault(line, problem, "names are case-insensitive");
        }
    }
    names
}

/// Reads the display names by language: of the table, its stored columns and its event names.
pub(super) fn labels(
    fields: &mut Fields<'_>,
    columns: &[(Column, u32)],
    has_event: bool,
) -> TableLabels {
    let mut labels = TableLabels {
        display: fields.display(),
        ..TableLabels::default()
    };
    for (column, names, line) in fields.displays("column_display") {
        if let Some(name) = fields.name(&column, line) {
            check_column(fields, columns, (&name, line), "", |_| true);
            labels.columns.insert(name, names);
        }
    }
    if !has_event && fields.has("event_display") {
        let line = fields.line_of("event_display");
        fields.fault(line, "`event_display` requires `event`", "");
    }
    for (event, names, _) in fields.displays("event_display") {
        labels.events.insert(event, names);
    }
    labels
}
