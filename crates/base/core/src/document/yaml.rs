//! YAML text → trees of scalars, lists and maps with their lines.
//!
//! Scalars keep their spelling: `00012` stays what it is. Aliases and YAML tags are rejected.
//! Nesting is bounded, so that trees are safe to walk and drop.

use std::collections::BTreeSet;

use serde_saphyr::granit_parser::{Event, Parser, ScalarStyle, Span};

use super::{
    error::{FAULTS_MAX, Fault},
    retyped::repaired,
};
use crate::limits::DOCUMENTS_MAX;

/// The maximum nesting depth of lists and maps. A campaign needs nine levels.
const DEPTH_MAX: usize = 12;

/// The maximum number of scalars, lists and maps in a document.
pub(super) const VALUES_MAX: usize = 50_000;

/// A node of a YAML tree.
#[derive(Debug, Clone)]
pub(super) struct Yaml {
    /// Line of its start, from 1.
    pub(super) line: u32,
    pub(super) content: Content,
}

#[derive(Debug, Clone)]
pub(super) enum Content {
    /// Text, and whether it was written without quotes.
    Scalar(String, bool),
    List(Vec<Yaml>),
    Map(Vec<Entry>),
}

/// A key of a map with its value.
#[derive(Debug, Clone)]
pub(super) struct Entry {
    pub(super) key: String,
    pub(super) line: u32,
    pub(super) value: Yaml,
}

/// A document: its number in the file from 1, and its tree.
#[derive(Clone)]
pub(super) struct Root {
    pub(super) number: u32,
    pub(super) tree: Yaml,
}

/// Reads all documents. Empty ones are numbered but omitted, and malformed ones add errors.
pub(super) fn documents(text: &str, faults: &mut Vec<Fault>) -> Vec<Root> {
    let is_valid = |roots: &[Root], found: &[Fault]| {
        found.is_empty()
            && roots
                .iter()
                .all(|root| matches!(root.tree.content, Content::Map(_)))
    };
    let known = faults.len();
    let roots = parse(text, faults);
    if !is_valid(&roots, &faults[known..]) {
        let mut remaining = Vec::new();
        let retyped = parse(&repaired(text), &mut remaining);
        if is_valid(&retyped, &remaining) {
            faults.truncate(known);
            return retyped;
        }
    }
    roots
}

fn parse(text: &str, faults: &mut Vec<Fault>) -> Vec<Root> {
    let mut parser = Parser::new_from_str(text);
    let mut builder = Builder::default();
    let mut roots = Vec::new();
    loop {
        let problem = match parser.next_event() {
            None => break,
            Some(Ok((event, span))) => match builder.take(event, span) {
                Ok(root) => {
                    roots.extend(root);
                    continue;
                }
                Err(problem) => problem,
            },
            Some(Err(error)) => Problem {
                line: error.marker().line(),
                what: error.info(),
            },
        };
        faults.push(problem.in_document(builder.number.max(1)));
        builder.open.clear();
        if faults.len() > FAULTS_MAX || builder.number as usize > DOCUMENTS_MAX {
            break;
        }
        match parser.proceed_next_document() {
            Ok(true) => {}
            Ok(false) => break,
            Err(error) => {
                let problem = Problem {
                    line: error.marker().line(),
                    what: error.info(),
                };
                faults.push(problem.in_document(builder.number + 1));
                break;
            }
        }
    }
    roots
}

struct Problem {
    line: usize,
    what: String,
}

impl Problem {
    fn in_document(self, document: u32) -> Fault {
        Fault {
            document,
            line: u32::try_from(self.line).unwrap_or(u32::MAX),
            problem: self.what,
            hint: None,
            diagnostic: None,
        }
    }
}

/// A list or map that is not closed yet.
enum Open {
    List(u32, Vec<Yaml>),
    /// A map's line, its entries, the key whose value comes next, and all of its keys so far.
    Map(u32, Vec<Entry>, Option<(String, u32)>, BTreeSet<String>),
}

#[derive(Default)]
struct Builder {
    number: u32,
    open: Vec<Open>,
    /// The number of finished values in the current document.
    values: usize,
    /// Whether to ignore the next null, which YAML gives as the value of `2)` in `{a:
    /// decimal(18,2)}`.
    skips_null: bool,
}

impl Builder {
    fn take(&mut self, event: Event<'_>, span: Span) -> Result<Option<Root>, Problem> {
        let line = span.start.line();
        let problem = |what: &str| Problem {
            line,
            what: what.to_owned(),
        };
        let line = u32::try_from(line).unwrap_or(u32::MAX);
        match event {
            Event::DocumentStart { .. } => {
                self.number += 1;
                self.values = 0;
                if self.number as usize > DOCUMENTS_MAX {
                    let what = format!("a file can have at most {DOCUMENTS_MAX} documents");
                    return Err(problem(&what));
                }
                Ok(None)
            }
            Event::Scalar { tag: Some(_), .. }
            | Event::SequenceStart { tag: Some(_), .. }
            | Event::MappingStart { tag: Some(_), .. } => {
                Err(problem("YAML tags are not supported"))
            }
            Event::Alias { .. } | Event::UnresolvedAlias { .. } => {
                Err(problem("YAML aliases are not supported"))
            }
            Event::Scalar { value, style, .. } => {
                let plain = matches!(style, ScalarStyle::Plain { .. });
                self.scalar(value.into_owned(), plain, line)
            }
            Event::SequenceStart { .. } => self.enter(Open::List(line, Vec::new()), line),
            Event::MappingStart { .. } => {
                self.enter(Open::Map(line, Vec::new(), None, BTreeSet::new()), line)
            }
            Event::SequenceEnd { .. } | Event::MappingEnd { .. } => match self.open.pop() {
                Some(Open::List(line, items)) => self.node(line, Content::List(items)),
                Some(Open::Map(line, entries, ..)) => self.node(line, Content::Map(entries)),
                None => Err(problem("unexpected end of a list or map")),
            },
            _ => Ok(None),
        }
    }

    fn enter(&mut self, open: Open, line: u32) -> Result<Option<Root>, Problem> {
        if self.open.len() >= DEPTH_MAX {
            return Err(Problem {
                line: line as usize,
                what: format!("the document is nested deeper than {DEPTH_MAX} levels"),
            });
        }
        if let Some(Open::Map(_, _, None, _)) = self.open.last() {
            return Err(Problem {
                line: line as usize,
                what: String::from("a list or map cannot be used as a key"),
            });
        }
        self.open.push(open);
        Ok(None)
    }

    fn scalar(&mut self, text: String, plain: bool, line: u32) -> Result<Option<Root>, Problem> {
        if std::mem::take(&mut self.skips_null) && plain && is_null(&text) {
            return Ok(None);
        }
        if let Some(Open::Map(_, entries, key @ None, keys)) = self.open.last_mut() {
            // Between braces, YAML splits `decimal(18,2)` at the comma, so join the parts again.
            if let Some(Content::Scalar(start, true)) =
                entries.last_mut().map(|one| &mut one.value.content)
                && is_split_decimal(start, &text)
            {
                *start += &format!(",{text}");
                self.skips_null = true;
                return Ok(None);
            }
            if !keys.insert(text.clone()) {
                return Err(Problem {
                    line: line as usize,
                    what: format!("duplicate key `{text}`"),
                });
            }
            *key = Some((text, line));
            return Ok(None);
        }
        self.node(line, Content::Scalar(text, plain))
    }

    /// Adds a finished node to the enclosing list or map, or returns it if it is a root.
    fn node(&mut self, line: u32, content: Content) -> Result<Option<Root>, Problem> {
        self.values += 1;
        if self.values > VALUES_MAX {
            return Err(Problem {
                line: line as usize,
                what: too_many_values(),
            });
        }
        let value = Yaml { line, content };
        match self.open.last_mut() {
            None => {
                let empty = matches!(&value.content, Content::Scalar(text, true)
                    if is_null(text));
                return Ok((!empty).then_some(Root {
                    number: self.number,
                    tree: value,
                }));
            }
            Some(Open::List(_, items)) => items.push(value),
            Some(Open::Map(_, entries, key, _)) => {
                if let Some((key, line)) = key.take() {
                    entries.push(Entry { key, line, value });
                }
            }
        }
        Ok(None)
    }
}

fn is_split_decimal(start: &str, end: &str) -> bool {
    let is_number = |text: &str| text.trim().parse::<u8>().is_ok();
    end.strip_suffix(')').is_some_and(is_number)
        && start.split_once('(').is_some_and(|(name, digits)| {
            name.trim().eq_ignore_ascii_case("decimal") && is_number(digits)
        })
}

/// Parses `true`, `yes` or `on`, or their opposites, in any letter case.
pub(super) fn boolean(text: &str) -> Option<bool> {
    match text.to_ascii_lowercase().as_str() {
        "true" | "yes" | "on" => Some(true),
        "false" | "no" | "off" => Some(false),
        _ => None,
    }
}

pub(super) fn too_many_values() -> String {
    format!("a document can have at most {VALUES_MAX} values")
}

/// Whether an unquoted scalar means null.
pub(super) fn is_null(plain: &str) -> bool {
    matches!(plain, "" | "~" | "null" | "Null" | "NULL")
}
