//! PostgreSQL's casts: its names of types, its rounding, and the casts between OIDs and names.

use sqlparser::ast::{
    Array, ArrayElemTypeDef, BinaryOperator, CastKind, CharacterLength, DataType as T,
    ExactNumberInfo, Expr, ObjectNamePart, TimezoneInfo, Value,
};
use tagma_core::sql_text::string_literal;

use super::calls::is_null_literal;
use super::expressions::{
    bare, braced_elements, cast_to, integer, is_int4_literal, is_unbound, marked, operation,
};
use super::query::Translator;
use super::rows::{SCHEMAS, name_oid};
use super::types::{format_type_sql, type_oid};
use super::views::is_view;
use crate::guard::error::{Error, place_of, refused};
use crate::guard::syntax::{as_string, call, null, string, take};
use crate::session::postgres::Kind;
use crate::session::{CATALOG, SCHEMA};

fn cast(expr: Expr, data_type: T) -> Expr {
    Expr::Cast {
        kind: CastKind::Cast,
        expr: Box::new(expr),
        data_type,
        array: false,
        format: None,
    }
}

/// The name of a type that the parser does not know, in lowercase.
fn custom_name(data_type: &T) -> String {
    match data_type {
        T::Regclass => "regclass".to_owned(),
        T::Custom(name, _) => {
            let last = name.0.last().and_then(ObjectNamePart::as_ident);
            last.map_or_else(String::new, |name| name.value.to_lowercase())
        }
        _ => String::new(),
    }
}

/// Tagma's name of a type.
fn own_type(data_type: T) -> T {
    match (custom_name(&data_type).as_str(), data_type) {
        ("oid" | "xid", _) => T::BigInt(None),
        (_, T::Int2(_)) => T::SmallInt(None),
        (_, T::Int(_) | T::Int4(_)) => T::Integer(None),
        (_, T::Int8(_)) => T::BigInt(None),
        ("name" | "char" | "bpchar", _) | (_, T::JSON | T::JSONB | T::Uuid) => T::Text,
        (_, T::Char(length) | T::Character(length) | T::CharacterVarying(length)) => {
            T::Varchar(length)
        }
        (_, T::Float4 | T::Float(ExactNumberInfo::Precision(..=24))) => T::Real,
        (_, T::Float(_) | T::Float8 | T::Double(_)) => T::DoublePrecision,
        (_, T::Decimal(digits) | T::Dec(digits)) => T::Numeric(digits),
        (_, other) => other,
    }
}

/// For a result of [`own_type`].
fn kind_of(data_type: &T) -> Option<Kind> {
    use TimezoneInfo::{Tz, WithTimeZone, WithoutTimeZone};
    Some(match data_type {
        T::SmallInt(_) => Kind::Int2,
        T::Integer(_) => Kind::Int4,
        T::BigInt(_) => Kind::Int8,
        T::Numeric(_) => Kind::Numeric,
        T::Real => Kind::Float4,
        T::DoublePrecision => Kind::Float8,
        T::Date => Kind::Date,
        T::Timestamp(_, Tz | WithTimeZone) => Kind::Timestamptz,
        T::Timestamp(..) => Kind::Timestamp,
        T::Time(None | Some(6), TimezoneInfo::None | WithoutTimeZone) => Kind::Time,
        T::Interval {
            fields: None,
            precision: None,
        } => Kind::Interval,
        T::Bool | T::Boolean => Kind::Bool,
        T::Text | T::Varchar(_) => Kind::Text,
        _ => return None,
    })
}

/// A cast of a single value. Literals stay literals, which LIMIT, LIKE and many functions require.
fn scalar_cast(mut value: Expr, kind: Kind) -> Expr {
    if let Expr::Value(own) = bare(&mut value) {
        match (&mut own.value, kind) {
            (Value::SingleQuotedString(text), Kind::Text) => return string(text.as_str()),
            (Value::Number(digits, _), Kind::Text) if digits.parse::<i64>().is_ok() => {
                return string(digits.as_str());
            }
            (Value::Number(digits, is_long), Kind::Int8) if digits.parse::<i64>().is_ok() => {
                *is_long = true;
                return value;
            }
            _ => {}
        }
    }
    if kind == Kind::Int4 && is_int4_literal(&value) {
        return value;
    }
    cast_to(value, kind)
}

/// Tagma has no type that pads strings and ignores their trailing spaces. A cast to `char(n)` is
/// accepted only for a constant that needs neither, as in the catalog queries of clients.
fn check_unpadded(value: &mut Expr, data_type: &T) -> Result<(), Error> {
    let length = match data_type {
        T::Char(length) | T::Character(length) => match length {
            Some(CharacterLength::IntegerLength { length, .. }) => Some(*length),
            _ => Some(1),
        },
        T::Custom(_, length) if custom_name(data_type) == "bpchar" => {
            length.first().and_then(|own| own.parse::<u64>().ok())
        }
        _ => return Ok(()),
    };
    let value = bare(value);
    let fits = |text: &str| {
        !text.ends_with(' ') && length.is_none_or(|own| own == text.chars().count() as u64)
    };
    if is_unbound(value) || as_string(value).is_some_and(fits) {
        return Ok(());
    }
    let instead = "use varchar(n), or rpad(s, n) to pad a string";
    Err(refused("a cast to `char(n)`", place_of(&*value), instead))
}

/// A timestamp that is rounded to this many places of a second.
fn rounded_time(time: Expr, places: u64) -> Expr {
    let micros = 10_u32.pow(6 - places as u32);
    let interval = |micros: u32| string(format!("{micros} microseconds"));
    let later = operation(time, BinaryOperator::Plus, interval(micros / 2));
    marked(call(
        "date_bin",
        vec![interval(micros), later, string("2000-01-01")],
    ))
}

impl Translator<'_> {
    pub(super) fn cast(&mut self, whole: &mut Expr) -> Result<(), Error> {
        if let Expr::Cast {
            kind: CastKind::Cast | CastKind::DoubleColon,
            expr,
            data_type,
            array: false,
            format: None,
        } = whole
        {
            *whole = self.converted(take(expr), data_type.clone())?;
        }
        Ok(())
    }

    pub(super) fn converted(&mut self, mut value: Expr, data_type: T) -> Result<Expr, Error> {
        let name = custom_name(&data_type);
        if ["regclass", "regtype", "regnamespace", "regproc"].contains(&name.as_str()) {
            return self.object_cast(value, &name);
        }
        match data_type {
            T::JSON | T::JSONB | T::Uuid => {
                let name = format!("postgres_{data_type}").to_lowercase();
                return Ok(call(&name, vec![scalar_cast(value, Kind::Text)]));
            }
            _ => check_unpadded(&mut value, &data_type)?,
        }
        let data_type = own_type(data_type);
        if let T::Array(ArrayElemTypeDef::SquareBracket(element, _)) = data_type {
            return self.converted_array(value, *element);
        }
        let Some(kind) = kind_of(&data_type) else {
            return Ok(cast(value, data_type));
        };
        let is_constant = is_unbound(&value) || matches!(bare(&mut value), Expr::Value(_));
        let mut value = scalar_cast(value, kind);
        if kind == Kind::Text && self.has_subtypes && !is_constant {
            value = call("postgres_text", vec![value]);
        }
        Ok(match data_type {
            T::Varchar(Some(CharacterLength::IntegerLength { length, .. })) => {
                call("left", vec![value, integer(length)])
            }
            T::Numeric(digits) if digits != ExactNumberInfo::None => cast(value, data_type),
            T::Timestamp(Some(places @ ..6), _) => rounded_time(value, places),
            _ => value,
        })
    }

    fn converted_array(&mut self, mut value: Expr, element_type: T) -> Result<Expr, Error> {
        let elements = match bare(&mut value) {
            Expr::Array(array) => Some(std::mem::take(&mut array.elem)),
            other => braced_elements(other),
        };
        if let Some(elements) = elements {
            let mut elem = Vec::new();
            for element in elements {
                elem.push(self.converted(element, element_type.clone())?);
            }
            let is_empty = elem.is_empty();
            value = Expr::Array(Array { elem, named: true });
            if !is_empty {
                return Ok(value);
            }
        }
        check_unpadded(&mut value, &element_type)?;
        let element_type = Box::new(own_type(element_type));
        let array_type = T::Array(ArrayElemTypeDef::SquareBracket(element_type, None));
        Ok(cast(value, array_type))
    }

    /// A cast to `regclass` or the like. A constant name becomes an OID, which clients compare, and
    /// any other value becomes a name, which clients print.
    fn object_cast(&mut self, mut value: Expr, kind: &str) -> Result<Expr, Error> {
        if let Some(name) = as_string(bare(&mut value)).map(str::to_owned) {
            return self.object_oid(&name, kind).ok_or_else(|| {
                let what = format!("the {kind} `{name:.60}`");
                refused(what, place_of(&value), "it does not exist")
            });
        }
        // A statement is described with NULL in place of a name.
        if is_null_literal(bare(&mut value)) {
            return Ok(null());
        }
        let names: Vec<(u32, &str)> = match kind {
            "regtype" => return self.fill(&format_type_sql(), &["t", "m"], vec![value, null()]),
            "regclass" => {
                let tables = self.tables().iter();
                tables.map(|table| (table.oid, &*table.name)).collect()
            }
            "regnamespace" => SCHEMAS.to_vec(),
            _ => return Ok(cast(value, T::Text)),
        };
        let branches = names
            .iter()
            .map(|(oid, name)| format!("WHEN '{oid}' THEN {}", string_literal(name)));
        let branches = branches.collect::<Vec<_>>().join(" ");
        let sql = format!("CASE CAST(x AS TEXT) {branches} ELSE CAST(x AS TEXT) END");
        self.fill(&sql, &["x"], vec![value])
    }

    /// The OID of the object with this name; `None` if the caller can see none.
    pub(super) fn object_oid(&self, name: &str, kind: &str) -> Option<Expr> {
        let parts = name.split('.').map(|part| match part.strip_prefix('"') {
            Some(quoted) => quoted.trim_end_matches('"').to_owned(),
            None => part.to_lowercase(),
        });
        let mut parts: Vec<String> = parts.collect();
        let last = parts.pop()?;
        let is_in = |schema: &str| parts.iter().all(|part| part == schema || part == CATALOG);
        let oid = match kind {
            // The catalog has the names of functions in place of their OIDs.
            "regproc" => return Some(string(last)),
            "regtype" => type_oid(name)?,
            "regnamespace" => SCHEMAS.iter().find(|(_, own)| *own == last)?.0,
            _ if is_view(&last) && is_in("pg_catalog") => name_oid(&last),
            _ => {
                let mut tables = self.tables().iter();
                tables.find(|own| own.name == last && is_in(SCHEMA))?.oid
            }
        };
        Some(integer(oid.into()))
    }
}
