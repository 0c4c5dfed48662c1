//! Errors of binding an expression tree to a plan.

use crate::{
    Message, ToMessage,
    diagnostic::Diagnostic,
    error::ErrorKind,
    id::TagVersion,
    limits::{
        SEGMENT_DEPTH_MAX, SEGMENT_NESTED_BYTES_MAX, SEGMENT_NODES_MAX, SEGMENT_SELECTIONS_MAX,
    },
    schema::Name,
    segment::measure::TreeError,
    time::TimeError,
};

/// Maximum number of characters of an expression that a message quotes.
const SHOWN: usize = 120;

/// Errors of binding.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BindError {
    /// The tree is malformed or exceeds a limit.
    #[error("invalid segment")]
    Tree(#[source] TreeError),
    /// The zone does not exist.
    #[error("invalid segment time zone")]
    Zone(#[source] TimeError),
    /// `as_of` or its local day is outside years 1 to 9999.
    #[error("invalid `as_of`")]
    AsOf(#[source] TimeError),
    /// The caller's row scope cannot be bound. Its names may be hidden from the caller.
    #[error(
        "your row scope cannot be evaluated at this log index: use a newer index, or ask an admin \
         to correct the scope"
    )]
    RowScope,
    /// No such tag.
    #[error("tag `{name}` does not exist{}", hint(nearest.as_deref()))]
    UnknownTag {
        /// The requested name, in lower case.
        name: Name,
        /// The nearest known name.
        nearest: Option<String>,
    },
    /// The tag version has expired or was never published.
    #[error(
        "version {version} of tag `{name}` has expired or was never published: `tagma tag history` \
         lists the retained versions"
    )]
    UnknownVersion {
        /// The tag.
        name: Name,
        /// The requested version.
        version: TagVersion,
    },
    /// No such segment.
    #[error("segment `{name}` does not exist{}", hint(nearest.as_deref()))]
    UnknownSegment {
        /// The requested name, in lower case.
        name: Name,
        /// The nearest known name.
        nearest: Option<String>,
    },
    /// No such list.
    #[error("list `{name}` does not exist{}", hint(nearest.as_deref()))]
    UnknownList {
        /// The requested name, in lower case.
        name: Name,
        /// The nearest known name.
        nearest: Option<String>,
    },
    /// No such table.
    #[error("table `{name}` does not exist{}", hint(nearest.as_deref()))]
    UnknownTable {
        /// The requested name, in lower case.
        name: Name,
        /// The nearest known name.
        nearest: Option<String>,
    },
    /// No such column in the tables of a subquery.
    #[error(
        "column `{name}` does not exist in {tables}{}",
        column_hint(nearest.as_deref(), *is_tag)
    )]
    UnknownColumn {
        /// The requested name, in lower case.
        name: Name,
        /// The tables that were searched.
        tables: String,
        /// The nearest known name.
        nearest: Option<String>,
        /// Whether a tag has the name.
        is_tag: bool,
    },
    /// A segment that contains itself.
    #[error("segment `{}` refers to itself: {}", first(names), arrows(names))]
    Cycle {
        /// The segments of the cycle, starting and ending with the same name.
        names: Vec<Name>,
    },
    /// With its nested segments the expression is too large.
    #[error(
        "the expression has more than {SEGMENT_NODES_MAX} nodes after expanding nested segments; \
         the limit is exceeded in segment `{name}`"
    )]
    Nodes {
        /// The segment.
        name: Name,
    },
    /// With its nested segments the expression is too deep.
    #[error(
        "the expression is nested deeper than {SEGMENT_DEPTH_MAX} levels after expanding nested \
         segments; the limit is exceeded in segment `{name}`"
    )]
    Depth {
        /// The segment.
        name: Name,
    },
    /// Its nested segments have too many bytes of strings.
    #[error(
        "the nested segments have more than {SEGMENT_NESTED_BYTES_MAX} bytes of strings, counted \
         for each use; the limit is exceeded in segment `{name}`"
    )]
    Strings {
        /// The segment.
        name: Name,
    },
    /// The expression uses `top()` and `sample()` too many times.
    #[error(
        "the expression uses top() and sample() more than {SEGMENT_SELECTIONS_MAX} times, \
         including nested segments"
    )]
    Selections,
    /// A business event or a metric cannot be used.
    #[error("{0}")]
    Definition(Message),
    /// A type mismatch.
    #[error("{problem} in `{}`{}", shown(fragment), after(hint.as_deref()))]
    Type {
        /// The part of the expression, printed.
        fragment: String,
        /// A description of the mismatch.
        problem: String,
        /// How to fix it.
        hint: Option<String>,
    },
    /// A literal that is not a valid date or timestamp.
    #[error("invalid literal in `{}`", shown(fragment))]
    Literal {
        /// The part of the expression, printed.
        fragment: String,
        /// The underlying error.
        #[source]
        source: TimeError,
    },
}

impl ToMessage for BindError {
    fn to_message(&self) -> Message {
        Message::new(crate::error::chain(self), self.diagnostic())
    }
}

impl BindError {
    /// For an unknown column, records whether a tag has that name, for the hint.
    pub(super) fn or_tag(mut self, has_tag: impl FnOnce() -> bool) -> Self {
        if let Self::UnknownColumn { is_tag, .. } = &mut self {
            *is_tag = has_tag();
        }
        self
    }

    /// Always `Invalid`: the expression is at fault.
    pub fn kind(&self) -> ErrorKind {
        ErrorKind::Invalid
    }

    /// The error as a code with parameters, which clients can translate.
    pub fn diagnostic(&self) -> Diagnostic {
        match self {
            Self::Tree(error) => error.diagnostic(),
            Self::Zone(error) | Self::AsOf(error) => *error.to_message().diagnostic,
            Self::Definition(message) => (*message.diagnostic).clone(),
            Self::RowScope => Diagnostic::new("invalid_row_scope"),
            Self::UnknownTag { name, nearest } => {
                Diagnostic::unknown("tag", name, nearest.as_ref())
            }
            Self::UnknownVersion { name, version } => Diagnostic::new("unknown_tag_version")
                .with("tag", name)
                .with("version", version),
            Self::UnknownSegment { name, nearest } => {
                Diagnostic::unknown("segment", name, nearest.as_ref())
            }
            Self::UnknownList { name, nearest } => {
                Diagnostic::unknown("list", name, nearest.as_ref())
            }
            Self::UnknownTable { name, nearest } => {
                Diagnostic::unknown("table", name, nearest.as_ref())
            }
            Self::UnknownColumn {
                name, is_tag: true, ..
            } => Diagnostic::new("tag_in_subquery").with("name", name),
            Self::UnknownColumn { name, nearest, .. } => {
                Diagnostic::unknown("column", name, nearest.as_ref())
            }
            Self::Cycle { names } => Diagnostic::new("segment_cycle").with("path", arrows(names)),
            Self::Nodes { .. } => {
                Diagnostic::new("too_many_nodes").with("limit", SEGMENT_NODES_MAX)
            }
            Self::Depth { .. } => Diagnostic::new("too_deep").with("limit", SEGMENT_DEPTH_MAX),
            Self::Strings { .. } => {
                Diagnostic::new("too_long").with("limit", SEGMENT_NESTED_BYTES_MAX)
            }
            Self::Selections => {
                Diagnostic::new("too_many_selections").with("limit", SEGMENT_SELECTIONS_MAX)
            }
            Self::Type {
                fragment,
                problem,
                hint,
            } => Diagnostic::new("type_mismatch")
                .with("fragment", shown(fragment))
                .with("problem", problem)
                .with_optional("hint", hint.as_ref()),
            Self::Literal { fragment, .. } => {
                Diagnostic::new("invalid_time").with("fragment", shown(fragment))
            }
        }
    }
}

fn hint(nearest: Option<&str>) -> String {
    nearest.map_or(String::new(), |name| format!("; did you mean `{name}`?"))
}

fn column_hint(nearest: Option<&str>, is_tag: bool) -> String {
    match is_tag {
        true => {
            "; it is a tag, which a subquery cannot read: move the condition outside the subquery"
                .to_owned()
        }
        false => hint(nearest),
    }
}

fn after(hint: Option<&str>) -> String {
    hint.map_or(String::new(), |hint| format!("; {hint}"))
}

fn shown(fragment: &str) -> String {
    if fragment.chars().count() <= SHOWN {
        return fragment.to_owned();
    }
    let cut: String = fragment.chars().take(SHOWN).collect();
    format!("{cut}…")
}

fn first(names: &[Name]) -> &str {
    names.first().map_or("", Name::as_str)
}

fn arrows(names: &[Name]) -> String {
    let names: Vec<&str> = names.iter().map(Name::as_str).collect();
    names.join(" → ")
}
