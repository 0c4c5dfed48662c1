//! Columns of a query, and the statement that writes them as text.
//!
//! Owns how values are written: as `cells` reads them, and the same whatever the session is set to.

use tagma_core::schema::ColumnType;
use tokio_postgres::{Column, types::Type};

use super::Query;

/// No value, apart from the empty text: no text begins so.
pub(crate) const NULL: &str = "\u{1}N";

/// Digits of a decimal.
const PRECISION_MAX: u8 = 38;

/// Of a `numeric(p,s)`, what its type modifier is greater by.
const MODIFIER_BASE: i32 = 4;

/// The statement that copies the rows of `query`, which has these columns.
///
/// Rows without an order are sorted by all that is written of them: a database gives the same rows
/// in another order from time to time, and a load is known by its text.
pub(super) fn copy_statement(query: &Query, columns: &[Column]) -> String {
    let (mut places, mut texts, mut names) = (Vec::new(), Vec::new(), Vec::new());
    for (number, column) in columns.iter().enumerate() {
        let place = format!("c{number}");
        let name = column.name().replace('"', "\"\"");
        texts.push(format!("{} AS {place}", written(&place, column.type_())));
        names.push(format!("{place} AS \"{name}\""));
        places.push(place);
    }
    let order = if query.is_ordered {
        ""
    } else {
        " ORDER BY r::text COLLATE \"C\""
    };
    format!(
        "COPY (SELECT {} FROM (SELECT {} FROM (\n{}\n) AS q({})) AS r{order}) TO STDOUT \
         (FORMAT csv, HEADER, NULL '{NULL}')",
        names.join(", "),
        texts.join(", "),
        query.text,
        places.join(", "),
    )
}

/// What gives the same text of a value whatever the session is set to.
fn written(place: &str, column_type: &Type) -> String {
    match *column_type {
        // As text it is `true`, in a copy `t`; and `char(9)` has the blanks that fill it up.
        Type::BOOL | Type::BPCHAR => format!("{place}::text"),
        // The session's zone is left to the query, which may ask for `current_date`.
        Type::TIMESTAMPTZ => format!("({place} AT TIME ZONE 'UTC')::text || '+00'"),
        _ => place.to_owned(),
    }
}

/// The type of a table's column that takes the values of this one; `None`: the values say.
pub(super) fn declared(column: &Column) -> Option<ColumnType> {
    Some(match *column.type_() {
        Type::BOOL => ColumnType::Bool,
        Type::INT2 | Type::INT4 | Type::INT8 => ColumnType::Int,
        Type::FLOAT4 | Type::FLOAT8 => ColumnType::Float,
        Type::NUMERIC => return decimal(column.type_modifier()),
        Type::DATE => ColumnType::Date,
        Type::TIMESTAMP | Type::TIMESTAMPTZ => ColumnType::Timestamp,
        _ => ColumnType::Text,
    })
}

fn decimal(modifier: i32) -> Option<ColumnType> {
    let packed = u32::try_from(modifier.checked_sub(MODIFIER_BASE)?).ok()?;
    let (precision, scale) = (packed >> 16, packed & 0xffff);
    let precision = u8::try_from(precision).ok()?;
    let scale = u8::try_from(scale).ok()?;
    let fits = precision <= PRECISION_MAX && scale <= precision;
    fits.then_some(ColumnType::Decimal { precision, scale })
}
