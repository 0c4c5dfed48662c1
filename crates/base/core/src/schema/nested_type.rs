//! The types of the lists, maps and structs that text columns hold as JSON, in Spark's spelling.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::ColumnType;

/// The maximum number of lists, maps and structs inside each other.
const DEPTH_MAX: usize = 16;

/// The type of a JSON value, such as `map<string,array<bigint>>`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NestedType {
    /// A single value inside one of the others.
    Scalar(ColumnType),
    /// A JSON array.
    Array(Box<Self>),
    /// A JSON object, with the types of its keys and its values.
    Map(ColumnType, Box<Self>),
    /// A JSON object with named fields.
    Struct(Vec<(String, Self)>),
}

impl NestedType {
    /// The list, map or struct that `text` spells, if it is one.
    pub fn named(text: &str) -> Option<Self> {
        Self::parse(text, DEPTH_MAX).filter(|own| !matches!(own, Self::Scalar(_)))
    }

    fn parse(text: &str, depth: usize) -> Option<Self> {
        let Some((kind, inner)) = text.split_once('<') else {
            return scalar(text).map(Self::Scalar);
        };
        let part = |text: &str| Self::parse(text, depth.checked_sub(1)?);
        let field = |text: &&str| {
            let (name, own) = text.split_once(':')?;
            Some((name.trim().trim_matches('`').to_owned(), part(own)?))
        };
        let mut open = 0;
        let parts = inner.trim_end().strip_suffix('>')?.split(|letter: char| {
            open += i32::from("<(".contains(letter)) - i32::from(">)".contains(letter));
            letter == ',' && open == 0
        });
        let kind = kind.trim().to_ascii_lowercase();
        Some(match (kind.as_str(), Vec::from_iter(parts).as_slice()) {
            ("array", [item]) => Self::Array(part(item)?.into()),
            ("map", [key, value]) => Self::Map(scalar(key)?, part(value)?.into()),
            ("struct", fields) => Self::Struct(fields.iter().map(field).collect::<Option<_>>()?),
            _ => return None,
        })
    }

    /// The type that holds the values of both: structs gain fields, and numbers are widened.
    pub fn merged(&self, other: &Self) -> Option<Self> {
        use ColumnType::{Float, Int, Text};
        Some(match (self, other) {
            (Self::Scalar(own), Self::Scalar(other)) => Self::Scalar(match (*own, *other) {
                (Int, Float) | (Float, Int) => Float,
                (own, other) if (own == Text) != (other == Text) => return None,
                (own, other) if own.fits_into(other) => other,
                (own, other) => other.fits_into(own).then_some(own)?,
            }),
            (Self::Array(own), Self::Array(other)) => Self::Array(own.merged(other)?.into()),
            (Self::Map(key, own), Self::Map(other_key, other)) if key == other_key => {
                Self::Map(*key, own.merged(other)?.into())
            }
            (Self::Struct(fields), Self::Struct(others)) => {
                let mut fields = fields.clone();
                for (name, other) in others {
                    match fields.iter_mut().find(|(known, _)| known == name) {
                        Some((_, own)) => *own = own.merged(other)?,
                        None => fields.push((name.clone(), other.clone())),
                    }
                }
                Self::Struct(fields)
            }
            _ => return None,
        })
    }
}

/// As in columns, all integers and floats have 64 bits.
fn scalar(text: &str) -> Option<ColumnType> {
    ColumnType::named(match text.trim().to_ascii_lowercase().as_str() {
        "boolean" => "bool",
        "tinyint" | "smallint" | "integer" | "bigint" => "int",
        "double" => "float",
        "string" => "text",
        other => other,
    })
}

impl fmt::Display for NestedType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Scalar(ColumnType::Bool) => f.write_str("boolean"),
            Self::Scalar(ColumnType::Int) => f.write_str("bigint"),
            Self::Scalar(ColumnType::Float) => f.write_str("double"),
            Self::Scalar(ColumnType::Text) => f.write_str("string"),
            Self::Scalar(other) => write!(f, "{other}"),
            Self::Array(item) => write!(f, "array<{item}>"),
            Self::Map(key, value) => write!(f, "map<{},{value}>", Self::Scalar(*key)),
            Self::Struct(fields) => {
                let fields = fields.iter().map(|(name, own)| format!("{name}:{own}"));
                write!(f, "struct<{}>", Vec::from_iter(fields).join(","))
            }
        }
    }
}
