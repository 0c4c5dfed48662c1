//! Words that cannot be names without quotes, and the functions that exist.

/// Keywords, which must be double-quoted to be used as names.
const WORDS: [&str; 24] = [
    "and",
    "or",
    "not",
    "in",
    "between",
    "like",
    "ilike",
    "is",
    "null",
    "true",
    "false",
    "case",
    "when",
    "then",
    "else",
    "end",
    "interval",
    "date",
    "timestamp",
    "select",
    "exists",
    "cast",
    "escape",
    "with",
];

/// Other dialects' keywords for the current time, each with its replacement.
const CLOCKS: [(&str, &str); 5] = [
    ("current_date", "today()"),
    ("current_timestamp", "now()"),
    ("current_time", "now()"),
    ("localtimestamp", "now()"),
    ("localtime", "now()"),
];

/// Words that begin or end a clause of a subquery: quoted where they are names there.
const CLAUSES: [&str; 25] = [
    "as",
    "by",
    "cross",
    "distinct",
    "except",
    "fetch",
    "from",
    "full",
    "group",
    "having",
    "inner",
    "intersect",
    "join",
    "left",
    "limit",
    "natural",
    "offset",
    "on",
    "order",
    "qualify",
    "right",
    "union",
    "using",
    "where",
    "window",
];

/// Functions of the language.
pub(super) const FUNCTIONS: [&str; 30] = [
    "segment",
    "list",
    "now",
    "today",
    "date_trunc",
    "days_between",
    "days_until_anniversary",
    "year",
    "quarter",
    "month",
    "day",
    "day_of_week",
    "hour",
    "date_part",
    "extract",
    "lower",
    "prefix",
    "contains",
    "has_any",
    "has_all",
    "coalesce",
    "growth",
    "sequence",
    "funnel_step",
    "path_step",
    "previous",
    "at_version",
    "top",
    "sample",
    "bucket",
];

/// Whether the lower-cased word needs quotes to be a name.
pub(super) fn is_reserved(word: &str) -> bool {
    WORDS.contains(&word) || clock(word).is_some()
}

/// Whether the lower-cased word needs quotes to be a name in a subquery.
pub(super) fn is_clause(word: &str) -> bool {
    CLAUSES.contains(&word)
}

/// The replacement for another dialect's current-time keyword, such as `current_date`.
pub(super) fn clock(word: &str) -> Option<&'static str> {
    let found = CLOCKS.iter().find(|(name, _)| *name == word);
    found.map(|(_, instead)| *instead)
}
