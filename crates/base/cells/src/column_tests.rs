//! What is a value of which type.

use arrow::datatypes::{Date32Type, TimestampMicrosecondType};
use arrow::{
    array::{Array, AsArray},
    util::display::array_value_to_string,
};

use super::*;
use crate::DateOrder;

fn rules(column_type: ColumnType) -> CellRules {
    CellRules::new(column_type, time::zone("Asia/Shanghai").expect("known"))
}

fn read(column_type: ColumnType, text: &str) -> Result<String, String> {
    let mut builder = ColumnBuilder::new(rules(column_type));
    builder.append(text).map_err(|problem| problem.text)?;
    let array = builder.finish();
    Ok(array_value_to_string(&array, 0).expect("a value"))
}

const MONEY: ColumnType = ColumnType::Decimal {
    precision: 6,
    scale: 2,
};

#[test]
fn values_are_read() {
    assert_eq!(read(ColumnType::Bool, "True").as_deref(), Ok("true"));
    assert_eq!(read(ColumnType::Int, " -7").as_deref(), Ok("-7"));
    assert_eq!(read(ColumnType::Float, "1e3").as_deref(), Ok("1000.0"));
    // As a sheet says it.
    let long = read(ColumnType::Int, "-1.234567890123450E+15");
    assert_eq!(long.as_deref(), Ok("-1234567890123450"));
    assert_eq!(read(MONEY, "9999.99").as_deref(), Ok("9999.99"));
    assert_eq!(read(MONEY, "1.500").as_deref(), Ok("1.50"));
    assert_eq!(read(ColumnType::Text, " 上海 ").as_deref(), Ok(" 上海 "));
    assert_eq!(
        read(ColumnType::Date, "1998-06-30").as_deref(),
        Ok("1998-06-30")
    );
}

#[test]
fn wrong_values_are_named_with_the_reason() {
    let cases = [
        (ColumnType::Bool, "1", "`1` is neither true nor false"),
        (ColumnType::Int, "1.5", "`1.5` is not a 64-bit integer"),
        (
            ColumnType::Int,
            "9223372036854775808",
            "`9223372036854775808` is not a 64-bit integer",
        ),
        (ColumnType::Float, "NaN", "`NaN` is not finite"),
        (ColumnType::Float, "1e999", "`1e999` is not finite"),
        (ColumnType::Float, "x", "`x` is not a number"),
        (MONEY, "abc", "`abc` is not a decimal number"),
        (
            MONEY,
            "1.505",
            "`1.505` is too precise or too large for decimal(6,2)",
        ),
        (
            MONEY,
            "10000.00",
            "`10000.00` is too precise or too large for decimal(6,2)",
        ),
        (
            ColumnType::Date,
            "30.06.1998",
            "`30.06.1998` is not a date: expected YYYY-MM-DD",
        ),
        (
            ColumnType::Date,
            "19980630",
            "`19980630` is not a date: expected YYYY-MM-DD",
        ),
    ];
    for (column_type, text, reason) in cases {
        assert_eq!(read(column_type, text), Err(reason.to_owned()));
    }
    let error = read(ColumnType::Timestamp, "1998-06-31 00:00:00").expect_err("no such day");
    assert!(
        error.starts_with("`1998-06-31 00:00:00` is not a timestamp"),
        "{error}"
    );
}

#[test]
fn a_wrong_value_leaves_a_null_so_that_columns_stay_level() {
    let mut builder = ColumnBuilder::new(rules(ColumnType::Int));
    assert!(builder.append("x").is_err());
    builder.append("1").expect("an integer");
    builder.append_null();
    let array = builder.finish();
    assert_eq!((array.len(), array.null_count()), (3, 2));
}

#[test]
fn times_without_offset_are_local() {
    for text in [
        "1998-07-01 08:00:00",
        "1998-07-01T00:00:00Z",
        "1998-07-01 02:00+02",
    ] {
        let mut builder = ColumnBuilder::new(rules(ColumnType::Timestamp));
        builder.append(text).expect("a time");
        let array = builder.finish();
        let micros = array.as_primitive::<TimestampMicrosecondType>().value(0);
        assert_eq!(micros, 899_251_200_000_000, "{text}");
    }
}

#[test]
fn dates_and_times_are_read_as_spreadsheets_write_them() {
    let date = |text| read(ColumnType::Date, text);
    for text in [
        "1998/6/30",
        "1998年6月30日",
        "1998-06-30 00:00:00",
        "1998/6/30 0:00",
    ] {
        assert_eq!(date(text).as_deref(), Ok("1998-06-30"), "{text}");
    }
    assert!(date("1998-06-30 08:00:00").is_err());
    assert!(date("1998-06-30T00:00:00Z").is_err());
    let local = read(ColumnType::Timestamp, "1998/7/1 8:00");
    assert_eq!(local, read(ColumnType::Timestamp, "1998-07-01 08:00:00"));
    assert!(read(ColumnType::Timestamp, "1998/6/31 8:00").is_err());
}

#[test]
fn numbers_and_dates_are_read_as_their_source_says() {
    let spelling = Spelling {
        thousands: Some(','),
        date_order: Some(DateOrder::DayFirst),
        ..Spelling::default()
    };
    let read = |column_type, text: &str| {
        let mut builder = ColumnBuilder::new(CellRules {
            spelling,
            ..rules(column_type)
        });
        builder.append(text).map_err(|problem| problem.text)?;
        let array = builder.finish();
        Ok::<_, String>(array_value_to_string(&array, 0).expect("a value"))
    };
    assert_eq!(read(ColumnType::Int, "1,234").as_deref(), Ok("1234"));
    assert_eq!(read(MONEY, "1,234.5").as_deref(), Ok("1234.50"));
    assert_eq!(
        read(ColumnType::Date, "30/06/1998").as_deref(),
        Ok("1998-06-30")
    );
    let reason = "`1,23` is not a number with `,` as the thousands separator";
    assert_eq!(read(MONEY, "1,23"), Err(reason.to_owned()));
}

#[test]
fn identifiers_are_what_they_were_before_a_spreadsheet() {
    let mut builder = ColumnBuilder::new(CellRules {
        is_identifier: true,
        ..rules(ColumnType::Text)
    });
    builder.append("13800138000.0").expect("a number");
    let refused = builder.append("1.38E+10").expect_err("digits are gone");
    let start = "`1.38E+10` is a number that has lost digits";
    assert!(refused.starts_with(start), "{refused}");
    let array = builder.finish();
    let texts = array.as_string::<i32>();
    assert_eq!((texts.value(0), texts.is_null(1)), ("13800138000", true));
    // Only of people: other texts stay as they are.
    assert_eq!(read(ColumnType::Text, "1.0").as_deref(), Ok("1.0"));
}

#[test]
fn compact_dates_are_dates_where_they_are_allowed() {
    let compact = CellRules {
        has_compact_dates: true,
        ..rules(ColumnType::Date)
    };
    let mut builder = ColumnBuilder::new(compact);
    builder.append("19700102").expect("a date");
    builder.append("1970-01-03").expect("a date");
    assert!(builder.append("19701301").is_err());
    let array = builder.finish();
    let days = array.as_primitive::<Date32Type>();
    assert_eq!((days.value(0), days.value(1)), (1, 2));
    assert_eq!(parse_compact_date("1970010１"), None);
}
