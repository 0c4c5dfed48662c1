//! A document as a tree with ordered keys, which prints as JSON and as YAML.

use serde::{Serialize, Serializer};

/// Words that YAML parsers interpret as a boolean or as null.
const KEYWORDS: [&str; 9] = ["true", "false", "null", "yes", "no", "on", "off", "y", "n"];

/// A part of a document.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Node {
    /// A string.
    Text(String),
    /// A non-negative integer.
    Number(u32),
    /// A boolean.
    Flag(bool),
    /// NULL, as an item of a list.
    Null,
    /// A list.
    List(Vec<Node>),
    /// A map, with its keys in document order.
    Map(Vec<(String, Node)>),
}

impl Serialize for Node {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Text(text) => serializer.serialize_str(text),
            Self::Number(number) => serializer.serialize_u32(*number),
            Self::Flag(flag) => serializer.serialize_bool(*flag),
            Self::Null => serializer.serialize_unit(),
            Self::List(items) => serializer.collect_seq(items),
            Self::Map(entries) => {
                serializer.collect_map(entries.iter().map(|(key, value)| (key, value)))
            }
        }
    }
}

impl Node {
    /// The tree as JSON on one line.
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("all keys are strings")
    }

    /// The tree as a YAML document.
    pub fn to_yaml(&self) -> String {
        let mut out = String::new();
        self.write_block(&mut out, "");
        out
    }

    /// The tree as YAML on one line.
    pub(super) fn inline(&self) -> String {
        match self {
            Self::Text(text) => scalar(text, true),
            Self::Number(number) => number.to_string(),
            Self::Flag(flag) => flag.to_string(),
            Self::Null => "null".to_owned(),
            Self::List(items) => {
                let items: Vec<String> = items.iter().map(Self::inline).collect();
                format!("[{}]", items.join(", "))
            }
            Self::Map(entries) => {
                let entry = |(key, value): &(String, Self)| {
                    format!("{}: {}", scalar(key, true), value.inline())
                };
                let entries: Vec<String> = entries.iter().map(entry).collect();
                format!("{{{}}}", entries.join(", "))
            }
        }
    }

    /// Writes whole lines, each starting with `indent`.
    fn write_block(&self, out: &mut String, indent: &str) {
        let deeper = format!("{indent}  ");
        match self {
            Self::Map(entries) => {
                for (key, value) in entries {
                    out.push_str(&format!("{indent}{}:", scalar(key, false)));
                    value.write_value(out, &deeper);
                }
            }
            Self::List(items) => {
                for item in items {
                    let mut block = String::new();
                    item.write_block(&mut block, &deeper);
                    out.push_str(&format!("{indent}- {}", block.trim_start_matches(' ')));
                }
            }
            _ => out.push_str(&format!("{indent}{}\n", self.inline())),
        }
    }

    /// Writes what follows the colon of a key.
    fn write_value(&self, out: &mut String, indent: &str) {
        match self {
            Self::Text(text) if fits_literal_block(text) => {
                out.push_str(" |-\n");
                for line in text.lines() {
                    out.push_str(&format!("{indent}{line}\n"));
                }
            }
            Self::Text(text) => out.push_str(&format!(" {}\n", scalar(text, false))),
            _ if self.is_short() => out.push_str(&format!(" {}\n", self.inline())),
            _ => {
                out.push('\n');
                self.write_block(out, indent);
            }
        }
    }

    /// Whether it is written on one line: it has no nested list or map, and at most 60 characters.
    fn is_short(&self) -> bool {
        let is_scalar = |node: &Self| !matches!(node, Self::List(_) | Self::Map(_));
        let is_flat = match self {
            Self::List(items) => items.iter().all(is_scalar),
            Self::Map(entries) => entries.iter().all(|(_, value)| is_scalar(value)),
            _ => true,
        };
        is_flat && self.inline().chars().count() <= 60
    }
}

fn needs_escape(letter: char) -> bool {
    letter.is_control()
        || matches!(
            letter,
            '\u{2028}' | '\u{2029}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}'
        )
}

fn fits_literal_block(text: &str) -> bool {
    text.contains('\n')
        && text.trim() == text
        && text.chars().all(|c| c == '\n' || !needs_escape(c))
}

/// A YAML scalar for `text`. It is unquoted only if every parser would read the same string.
fn scalar(text: &str, is_inline: bool) -> String {
    let is_special = |c: char| needs_escape(c) || ":#".contains(c);
    let is_flow = |c: char| ",[]{}?".contains(c);
    let is_plain = text.starts_with(|c: char| c.is_alphabetic() || c == '_')
        && text.trim() == text
        && !text.contains(is_special)
        && !(is_inline && text.contains(is_flow))
        && !KEYWORDS.contains(&text.to_lowercase().as_str());
    if is_plain {
        return text.to_owned();
    }
    let escaped = text.chars().map(|letter| match letter {
        '"' | '\\' => format!("\\{letter}"),
        '\n' => "\\n".to_owned(),
        _ if needs_escape(letter) => format!("\\u{:04x}", u32::from(letter)),
        _ => letter.to_string(),
    });
    format!("\"{}\"", escaped.collect::<String>())
}
