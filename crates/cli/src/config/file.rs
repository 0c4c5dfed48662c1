//! The configuration file: one YAML map from keys to scalars or lists of scalars.
//!
//! Scalars keep their spelling, because each flag parses its own value.

use serde_saphyr::granit_parser::{Event, Parser, ScalarStyle};

/// One key of the file.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) key: String,
    /// The key's line, from 1.
    pub(super) line: usize,
    /// One scalar or the items of a list. Empty for `null` and `[]`, which leave the key unset.
    pub(super) values: Vec<String>,
}

/// A mistake in the file.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct SyntaxError {
    pub(super) line: usize,
    pub(super) message: String,
}

/// What the parser expects next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Expecting {
    Map,
    Key,
    Value,
    Item,
    End,
}

/// Parses the file. An empty file has no entries.
///
/// # Errors
/// Invalid YAML, a repeated key, or anything but one flat map.
pub(super) fn parse(text: &str) -> Result<Vec<Entry>, SyntaxError> {
    let mut parser = Parser::new_from_str(text.strip_prefix('\u{feff}').unwrap_or(text));
    let (mut entries, mut expecting) = (Vec::new(), Expecting::Map);
    while let Some(event) = parser.next_event() {
        let (event, span) = event.map_err(|error| SyntaxError {
            line: error.marker().line(),
            message: error.info(),
        })?;
        let line = span.start.line();
        expecting = step(&mut entries, expecting, event, line)
            .map_err(|message| SyntaxError { line, message })?;
    }
    Ok(entries)
}

fn step(
    entries: &mut Vec<Entry>,
    expecting: Expecting,
    event: Event<'_>,
    line: usize,
) -> Result<Expecting, String> {
    let is_null = matches!(&event, Event::Scalar { value, style: ScalarStyle::Plain { .. }, .. }
        if ["", "~", "null"].contains(&&**value));
    match (expecting, event) {
        (_, Event::Alias { .. } | Event::UnresolvedAlias { .. }) => {
            Err("YAML aliases are not supported".to_owned())
        }
        (Expecting::Map | Expecting::End, _) if is_null => Ok(expecting),
        (Expecting::Map, Event::MappingStart { .. }) => Ok(Expecting::Key),
        (Expecting::Key, Event::MappingEnd { .. }) => Ok(Expecting::End),
        (Expecting::Key, Event::Scalar { value: key, .. }) => {
            if let Some(first) = entries.iter().find(|entry| entry.key == key) {
                return Err(format!("`{key}` is already set on line {}", first.line));
            }
            let (key, values) = (key.into_owned(), Vec::new());
            entries.push(Entry { key, line, values });
            Ok(Expecting::Value)
        }
        (Expecting::Value | Expecting::Item, Event::Scalar { value, .. }) => {
            if let Some(entry) = entries.last_mut().filter(|_| !is_null) {
                entry.values.push(value.into_owned());
            }
            if expecting == Expecting::Item {
                return Ok(Expecting::Item);
            }
            Ok(Expecting::Key)
        }
        (Expecting::Value, Event::SequenceStart { .. }) => Ok(Expecting::Item),
        (Expecting::Item, Event::SequenceEnd { .. }) => Ok(Expecting::Key),
        (_, Event::Scalar { .. } | Event::SequenceStart { .. } | Event::MappingStart { .. }) => {
            Err(
                "expected one flat map from flag names to values, such as `sql-memory: 2GiB`"
                    .to_owned(),
            )
        }
        _ => Ok(expecting),
    }
}
