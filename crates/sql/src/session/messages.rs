//! DataFusion's messages in the terms of SQL: no Arrow type names and no internal prefixes.

use std::sync::LazyLock;

use arrow::datatypes::DataType;
use datafusion::common::DataFusionError;
use regex::Regex;
use tagma_core::ErrorKind;

use super::classify::kind_of;

/// Applied in order.
const REPLACEMENTS: [(&str, &str); 21] = [
    (
        r"(Error during planning|Schema error|SQL error|Execution error|Arrow error): ",
        "",
    ),
    (
        r"(Cast|Compute|Parser|Invalid argument) error: |type_coercion\ncaused by\n",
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

static PATTERNS: LazyLock<[(Regex, &str); 21]> = LazyLock::new(|| {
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

/// The error of a running query, reworded if the query itself is at fault.
pub(crate) fn reworded(error: DataFusionError) -> DataFusionError {
    if kind_of(&error) == ErrorKind::Invalid {
        DataFusionError::Execution(reason_of(&error))
    } else {
        error
    }
}
