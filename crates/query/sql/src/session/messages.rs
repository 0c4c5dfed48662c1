//! DataFusion's messages in the terms of SQL: no Arrow type names and no internal prefixes.

use std::sync::LazyLock;

use arrow::datatypes::DataType;
use datafusion::common::DataFusionError;
use regex::Regex;
use tagma_core::{Diagnostic, ErrorKind};

use super::build::{CATALOG, SCHEMA};
use crate::errors::kind_of;

/// Applied in order.
const REPLACEMENTS: [(&str, &str); 23] = [
    (
        r"(?s)^.*does not support logical expression (?:ScalarSubquery|Exists|InSubquery)\(.*",
        "this subquery is not supported here: write it as a JOIN",
    ),
    (
        r"(Error during planning|Schema error|SQL error|Execution error|Arrow error): ",
        "",
    ),
    (
        r"(Cast|Compute|Parser|Invalid argument) error: |type_coercion\ncaused by\n",
        "",
    ),
    (
        r"External error: .*?the shard cannot execute the SQL: (the SQL failed: )?",
        "",
    ),
    (r"Optimizer rule '\w+' failed\ncaused by\n", ""),
    (
        r"(?s)^.*Fail to find the coerced type.*argument types '(.*?)'\..*",
        "the arguments of $1 have no common type: CAST them to one type",
    ),
    (
        r"(?s)Function '\w+' user-defined coercion failed with: (.*?)\.? No function matches.*",
        "$1",
    ),
    (r"Function '\w+' user-defined coercion failed with: ", ""),
    (
        r"(?s)^.*(No function matches the given name and argument types '.*?')\..*",
        "$1: CAST them",
    ),
    (r#"\b(?:Large)?Utf8(?:View)?\("(.*?)"\)"#, "'$1'"),
    (
        r"\b(?:U?Int\d+|Float\d+|Boolean|Utf8)\((-?[\d.]+|true|false|NULL)\)",
        "$1",
    ),
    (r"\bDecimal\d+\((-?[\d.]+),\d+,-?\d+\)", "$1"),
    (r"\bDecimal(?:128|256)\b", "DECIMAL"),
    (r"\bU?Int(?:8|16|32|64)\b", "BIGINT"),
    (r"\bFloat(?:16|32|64)\b", "DOUBLE"),
    (r"\b(?:Large)?Utf8(?:View)?\b", "TEXT"),
    (
        r"`unnest_element`(.*) it requires .*",
        "UNNEST$1 it requires an array",
    ),
    (r"\bBoolean\b", "BOOLEAN"),
    (r"\bDate(?:32|64)\b", "DATE"),
    (
        r"\bTimestamp\([^()]*(?:\([^()]*\))?\)|\bTimestampMicrosecond\b",
        "TIMESTAMP",
    ),
    (r"\bInterval\(\w+\)", "INTERVAL"),
    (r#"\bIntervalMonthDayNano\("[^"]*"\)"#, "INTERVAL"),
    (r"\b(?:Large)?List\(", "ARRAY("),
];

static PATTERNS: LazyLock<[(Regex, &str); REPLACEMENTS.len()]> = LazyLock::new(|| {
    REPLACEMENTS.map(|(pattern, to)| (Regex::new(pattern).expect("a constant pattern"), to))
});

/// `text` with the names and literals of SQL in place of Arrow's.
pub(crate) fn in_sql_terms(text: &str) -> String {
    let replace =
        |text: String, (pattern, to): &(Regex, &str)| pattern.replace_all(&text, *to).into_owned();
    PATTERNS.iter().fold(text.to_owned(), replace)
}

/// Types as a list in a message.
pub(crate) fn type_list(types: &[DataType]) -> String {
    let names: Vec<String> = types.iter().map(ToString::to_string).collect();
    in_sql_terms(&names.join(", "))
}

/// What is wrong with a query, for its author.
pub(crate) fn reason_of(error: &DataFusionError) -> String {
    in_sql_terms(&error.strip_backtrace())
}

/// The most common results of [`reason_of`] for translation. DataFusion gives them only as text.
pub(crate) fn planning_diagnostic(reason: &str) -> Diagnostic {
    let line = reason.lines().next().unwrap_or_default();
    let between = |start: &str, end: &str| -> Option<String> {
        let (_, rest) = line.split_once(start)?;
        rest.split_once(end).map(|(found, _)| found.to_owned())
    };
    let nearest = between("Did you mean '", "'?");
    if let Some(rest) = line.strip_prefix("No field named ") {
        let name = rest.split_once(". ").map_or(rest, |(name, _)| name);
        Diagnostic::unknown("column", name.trim_end_matches('.'), nearest)
    } else if let Some(name) = missing_table(line) {
        Diagnostic::unknown("table", name, nearest)
    } else if let Some(name) = between("column \"", "\" must appear in the GROUP BY") {
        Diagnostic::new("sql_not_grouped").with("column", name)
    } else if let Some(name) = line.strip_prefix("Ambiguous reference to unqualified field ") {
        Diagnostic::new("sql_ambiguous_column").with("column", name)
    } else {
        Diagnostic::default()
    }
}

/// The table that does not exist, if that is what a result of [`reason_of`] reports.
pub(crate) fn missing_table(reason: &str) -> Option<&str> {
    let (_, rest) = reason.split_once("table '")?;
    let (name, _) = rest.split_once("' not found")?;
    let schema = format!("{CATALOG}.{SCHEMA}.");
    Some(name.strip_prefix(schema.as_str()).unwrap_or(name))
}

/// The error of a running query, reworded if the query itself is at fault.
pub(crate) fn reworded(error: DataFusionError) -> DataFusionError {
    if kind_of(&error) == ErrorKind::Invalid {
        DataFusionError::Execution(reason_of(&error))
    } else {
        error
    }
}
