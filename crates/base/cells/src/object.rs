//! One line as the cells of a row.
//!
//! `serde_json` says whether the line is an object at all; members of what it has approved of are
//! then cut out as they stand there, since numbers must keep every digit.

use std::{borrow::Cow, fmt};

use serde::{
    Deserialize, Deserializer,
    de::{IgnoredAny, MapAccess, Visitor},
};
use tagma_core::schema::{CLEAR_COLUMN, Name};

use super::members::{Members, compact, without_nan};

/// Objects within objects.
const DEPTH_MAX: usize = 16;

/// The value of one column in one row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Cell<'a> {
    /// No value.
    Null,
    /// A text without its quotes.
    Text(Cow<'a, str>),
    /// As it stands there: no digit is lost.
    Number(&'a str),
    /// A truth value.
    Bool(bool),
    /// An array, or an object that is kept whole, as JSON text without white space.
    Json(Cow<'a, str>),
}

impl<'a> Cell<'a> {
    /// The text that a column reads; `None` for null. `accepts_json` is true for a text column that
    /// holds no identifiers.
    ///
    /// # Errors
    /// An array or object for any other column, as the end of a sentence about the key.
    pub fn into_text(self, accepts_json: bool) -> Result<Option<Cow<'a, str>>, &'static str> {
        Ok(Some(match self {
            Self::Null => return Ok(None),
            Self::Text(text) => text,
            Self::Number(number) => Cow::Borrowed(number),
            Self::Bool(true) => Cow::Borrowed("true"),
            Self::Bool(false) => Cow::Borrowed("false"),
            Self::Json(json) if accepts_json => json,
            Self::Json(json) if json.starts_with('[') => return Err("contains an array"),
            Self::Json(_) => return Err("contains an object"),
        }))
    }
}

/// The column for a path of keys: `a.b` is `a_b`, and `properties.$city` is `properties__city`.
pub fn key_column(path: &str) -> Option<Name> {
    let joined = Name::new(&path.replace('.', "_")).ok();
    joined.or_else(|| crate::column_name(path))
}

/// Appends the cells of the object that `line` is, in order, each under the keys that lead to it,
/// joined by points. What `{"$clear": true}` takes away stands behind them, as the one cell of
/// [`CLEAR_COLUMN`].
///
/// # Errors
/// What is no object.
pub fn cells<'a>(line: &'a str, cells: &mut Vec<(Cow<'a, str>, Cell<'a>)>) -> Result<(), String> {
    cells_for(line, &mut |_| false, cells)
}

/// As [`cells`], for known columns: a nested object is one [`Cell::Json`] if `has_column` is true
/// for its path and for no path inside it.
///
/// # Errors
/// A line that is not an object.
pub fn cells_for<'a>(
    line: &'a str,
    has_column: &mut dyn FnMut(&str) -> bool,
    cells: &mut Vec<(Cow<'a, str>, Cell<'a>)>,
) -> Result<(), String> {
    let checked = serde_json::from_str::<Object>(line);
    let checked = checked.or_else(|_| serde_json::from_str(&without_nan(line)));
    checked.map_err(|error| without_line(&error))?;
    let mut flattener = Flattener {
        has_column,
        cells,
        cleared: Vec::new(),
    };
    flattener.flatten(line, None, 1)?;
    let cleared = flattener.cleared;
    if !cleared.is_empty() {
        let cleared = Cell::Text(Cow::Owned(cleared.join(",")));
        cells.push((Cow::Borrowed(CLEAR_COLUMN), cleared));
    }
    Ok(())
}

/// Checks that a text is JSON, in which `NaN` is allowed.
///
/// # Errors
/// The first syntax error.
pub fn check_json(text: &str) -> Result<(), String> {
    let checked = serde_json::from_str::<IgnoredAny>(text);
    let checked = checked.or_else(|_| serde_json::from_str(&without_nan(text)));
    checked.map(drop).map_err(|error| error.to_string())
}

/// Whether an object says that there is no value any more.
fn clears(object: &str) -> bool {
    let mut members = Members::of(object);
    members.next() == Some(("\"$clear\"", "true")) && members.next().is_none()
}

/// Collects the cells of one line.
struct Flattener<'a, 'r> {
    has_column: &'r mut dyn FnMut(&str) -> bool,
    cells: &'r mut Vec<(Cow<'a, str>, Cell<'a>)>,
    cleared: Vec<String>,
}

impl<'a> Flattener<'a, '_> {
    fn flatten(
        &mut self,
        object: &'a str,
        above: Option<&str>,
        depth: usize,
    ) -> Result<(), String> {
        for (key, value) in Members::of(object) {
            let key = text(key)?;
            let path = match above {
                Some(above) => Cow::Owned(format!("{above}.{key}")),
                None => key,
            };
            if !value.starts_with('{') {
                let cell = cell(value).map_err(|error| format!("key `{path}`: {error}"))?;
                self.cells.push((path, cell));
            } else if clears(value) {
                let name = key_column(&path).map_or_else(|| path.to_string(), String::from);
                self.cleared.push(name);
            } else if self.is_whole(value, &path, depth) {
                self.cells.push((path, Cell::Json(compact(value))));
            } else if depth == DEPTH_MAX {
                return Err(format!(
                    "key `{path}` contains objects nested deeper than {DEPTH_MAX}"
                ));
            } else {
                self.flatten(value, Some(&path), depth + 1)?;
            }
        }
        Ok(())
    }

    /// An empty object has no cells, so it is null in any column.
    fn is_whole(&mut self, object: &str, path: &str, depth: usize) -> bool {
        (self.has_column)(path)
            && Members::of(object).next().is_some()
            && !self.has_column_inside(object, path, depth)
    }

    fn has_column_inside(&mut self, object: &str, above: &str, depth: usize) -> bool {
        Members::of(object).any(|(key, value)| {
            let path = format!("{above}.{}", text(key).unwrap_or_default());
            let is_object = value.starts_with('{') && depth < DEPTH_MAX;
            (self.has_column)(&path) || is_object && self.has_column_inside(value, &path, depth + 1)
        })
    }
}

fn cell(raw: &str) -> Result<Cell<'_>, String> {
    Ok(match raw.as_bytes().first() {
        Some(b'"') => Cell::Text(text(raw)?),
        Some(b'[') => Cell::Json(compact(raw)),
        Some(b'n' | b'N') => Cell::Null,
        Some(b't') => Cell::Bool(true),
        Some(b'f') => Cell::Bool(false),
        _ => Cell::Number(raw),
    })
}

/// Everything is on one line: only the column says where.
fn without_line(error: &serde_json::Error) -> String {
    let text = error.to_string();
    match text.split_once(" at line ") {
        Some((what, _)) => format!("{what} at character {}", error.column()),
        None => text,
    }
}

fn text(raw: &str) -> Result<Cow<'_, str>, String> {
    let text: Text<'_> = serde_json::from_str(raw).map_err(|error| without_line(&error))?;
    Ok(text.0)
}

/// Any object, passed over.
struct Object;

impl<'de> Deserialize<'de> for Object {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Any;
        impl<'de> Visitor<'de> for Any {
            type Value = Object;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Object, A::Error> {
                while map.next_entry::<IgnoredAny, IgnoredAny>()?.is_some() {}
                Ok(Object)
            }
        }
        deserializer.deserialize_map(Any)
    }
}

/// A text, copied only where it holds escapes.
#[derive(Deserialize)]
#[serde(transparent)]
struct Text<'a>(#[serde(borrow)] Cow<'a, str>);

#[cfg(test)]
mod tests {
    use super::*;

    fn read(line: &str) -> Result<String, String> {
        let mut found = Vec::new();
        cells(line, &mut found)?;
        let shown = found.iter().map(|(path, cell)| format!("{path}={cell:?}"));
        Ok(shown.collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn objects_are_flat_and_numbers_exact() {
        let line = concat!(
            r#"{"id":12345678901234567890123,"x":{"y":1.50,"z":{"w":null}},"s":"a\n上","#,
            r#""t":true,"l":[1,{"a":2}],"e":{}}"#
        );
        let expected = concat!(
            r#"id=Number("12345678901234567890123") x.y=Number("1.50") x.z.w=Null "#,
            r#"s=Text("a\n上") t=Bool(true) l=Json("[1,{\"a\":2}]")"#
        );
        assert_eq!(read(line).as_deref(), Ok(expected));
    }

    #[test]
    fn what_is_taken_away_stands_in_a_column_of_its_own() {
        let line = r#"{"a":{"$clear":true},"b":1,"Ä":{"d":{ "$clear" : true }},"e":{"$clear":0}}"#;
        let expected = r#"b=Number("1") e.$clear=Number("0") _clear=Text("a,ä_d")"#;
        assert_eq!(read(line).as_deref(), Ok(expected));
    }

    #[test]
    fn an_object_is_kept_whole_for_a_column_of_its_own() {
        let line = r#"{"m": {"x": [1, "a b"]}, "a": {"b": 1}, "e": {}, "c": {"$clear": true}}"#;
        let mut found = Vec::new();
        let mut has_column = |path: &str| ["m", "a", "a.b", "e", "c"].contains(&path);
        cells_for(line, &mut has_column, &mut found).expect("an object");
        let map = Cell::Json(r#"{"x":[1,"a b"]}"#.into());
        let expected = [
            ("m".into(), map.clone()),
            ("a.b".into(), Cell::Number("1")),
            (CLEAR_COLUMN.into(), Cell::Text("c".into())),
        ];
        assert_eq!(found, expected);
        assert_eq!(map.into_text(false), Err("contains an object"));
    }

    #[test]
    fn a_bare_nan_is_null() {
        let found = read(r#"{"a":NaN,"b":[NaN, "NaN"],"c":"NaN"}"#);
        let expected = r#"a=Null b=Json("[null,\"NaN\"]") c=Text("NaN")"#;
        assert_eq!(found.as_deref(), Ok(expected));
        for line in [r#"{"a":NaN1}"#, r#"{"a":-NaN}"#, r#"{"a":1NaN}"#, "{NaN:1}"] {
            assert!(read(line).is_err(), "{line}");
        }
    }

    #[test]
    fn keys_become_column_names() {
        for (path, name) in [
            ("Address.City", "address_city"),
            ("a._b", "a__b"),
            ("a.1.", "a_1_"),
            ("properties.$city", "properties__city"),
            ("First Name", "first_name"),
        ] {
            assert_eq!(key_column(path).map(String::from).as_deref(), Some(name));
        }
    }

    #[test]
    fn what_is_no_object_is_told() {
        let error = |line: &str| read(line).expect_err("no object");
        assert_eq!(
            error("[1]"),
            "invalid type: sequence, expected an object at character 0"
        );
        assert_eq!(
            error(r#"{"a":1"#),
            "EOF while parsing an object at character 6"
        );
        assert_eq!(error(r#"{"a":1} x"#), "trailing characters at character 9");
        assert_eq!(error(r#"{"a":01}"#), "invalid number at character 7");
        assert!(error(r#"{"a":"\ud800"}"#).starts_with("key `a`: "));
        let deep = r#"{"a":"#.repeat(17) + "1" + &"}".repeat(17);
        assert!(error(&deep).ends_with("contains objects nested deeper than 16"));
        let deeper = r#"{"a":"#.repeat(100_000) + "1" + &"}".repeat(100_000);
        assert!(error(&deeper).ends_with("contains objects nested deeper than 16"));
    }
}
