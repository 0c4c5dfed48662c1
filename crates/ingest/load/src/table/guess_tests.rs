//! Which values make which type.

use tagma_core::schema::ColumnType;

use super::*;

fn guess_of(values: &[&str], is_time: bool) -> String {
    let mut looks = ColumnObservations::default();
    let rules = InferenceRules {
        is_time,
        spelling: Spelling::default(),
    };
    values.iter().for_each(|value| looks.see(value, 1, rules));
    looks
        .guess()
        .map_or("nothing".to_owned(), |guess| guess.column_type.to_string())
}

#[test]
fn every_type_is_guessed_from_its_values() {
    let cases: &[(&[&str], &str)] = &[
        (&[], "nothing"),
        (&["true", "FALSE"], "bool"),
        (&["0", "-5", "9223372036854775807"], "int"),
        (&["9223372036854775808"], "text"),
        (&["00012"], "text"),
        (&["1", "00012"], "text"),
        (&["0"], "int"),
        (&["-0"], "text"),
        (&["+8613800138000"], "text"),
        (&["11.77", "12"], "decimal(18,2)"),
        (&["0.1234", ".5", "5."], "decimal(18,4)"),
        (&["123456789012345678", "0.5"], "decimal(38,1)"),
        (&["00.5"], "text"),
        (&["0.12345"], "float"),
        (&["1.5e-7", "2"], "float"),
        (&["12e4"], "text"),
        (&["1.234567890123450E+15", "7"], "int"),
        (&["."], "text"),
        (&["-"], "text"),
        (&["1998-06-30"], "date"),
        (&["19980630"], "int"),
        (&["1998-02-30"], "text"),
        (
            &["1998-06-30 08:00:00", "1998-06-30T08:00:00.5+08:00"],
            "timestamp",
        ),
        (&["1998-06-30", "1998-06-30 08:00:00"], "timestamp"),
        (&["1998/6/30", "1998年6月30日"], "date"),
        (&["1998/6/30 8:00"], "timestamp"),
        (&["1998.6.30"], "text"),
        (&["30/06/1998"], "text"),
        (&["1", "true"], "text"),
        (&["1", "1998-06-30"], "text"),
        (&["NaN"], "text"),
        (&["上海"], "text"),
        (&[" 1 ", "2"], "int"),
    ];
    for (values, expected) in cases {
        assert_eq!(guess_of(values, false), *expected, "{values:?}");
    }
}

#[test]
fn eight_digits_are_a_date_in_the_time_column_only() {
    assert_eq!(guess_of(&["19970101", "19980630"], true), "date");
    assert_eq!(
        guess_of(&["19970101", "1998-06-30 01:00"], true),
        "timestamp"
    );
    assert_eq!(guess_of(&["19970101", "19981330"], true), "text");
    assert_eq!(guess_of(&["19970101", "19981330"], false), "int");
    assert_eq!(guess_of(&["19970101", "1998.6.30"], true), "date");
}

#[test]
fn files_agree_on_the_wider_type_or_not_at_all() {
    let decimal = |precision, scale| Guess::declared(ColumnType::Decimal { precision, scale });
    let of = |column_type| Guess::declared(column_type);
    let cases = [
        (of(ColumnType::Int), of(ColumnType::Int), Some("int")),
        (of(ColumnType::Int), of(ColumnType::Float), Some("float")),
        (of(ColumnType::Int), decimal(12, 2), Some("decimal(38,2)")),
        (decimal(12, 2), decimal(12, 2), Some("decimal(12,2)")),
        (decimal(12, 2), decimal(12, 4), Some("decimal(18,4)")),
        (decimal(38, 0), decimal(38, 38), Some("float")),
        (
            of(ColumnType::Date),
            of(ColumnType::Timestamp),
            Some("timestamp"),
        ),
        (of(ColumnType::Int), of(ColumnType::Text), None),
        (of(ColumnType::Bool), of(ColumnType::Int), None),
    ];
    for (a, b, expected) in cases {
        for joined in [a.with(b), b.with(a)] {
            let joined = joined.map(|guess| guess.column_type.to_string());
            assert_eq!(joined.as_deref(), expected, "{a:?} {b:?}");
        }
    }
}

#[test]
fn files_agree_on_text_where_a_number_type_would_lose_values() {
    let guess = |values: &[&str], is_string: bool| {
        let mut looks = ColumnObservations::default();
        let see = match is_string {
            true => ColumnObservations::see_text,
            false => ColumnObservations::see,
        };
        for value in values {
            see(&mut looks, value, 1, InferenceRules::default());
        }
        looks.detect(ColumnContext {
            related: Evidence::default(),
            of_files: Evidence::default(),
            source: NumberSource::Typed,
            meaning: Meaning::Unknown,
            cell_types: CellTypes::default(),
        });
        looks.guess().expect("a type")
    };
    for (numbers, other) in [
        (guess(&["12"], true), "007"),
        (guess(&["1", "2", "3", "many"], false), "few"),
        (guess(&["1234567890123456789"], false), "0.123456"),
    ] {
        assert_eq!(numbers.column_type, ColumnType::Int);
        let joined = numbers.with(guess(&[other], false)).expect("a type");
        assert_eq!(joined.column_type, ColumnType::Text, "{other}");
    }
}

#[test]
fn numbers_with_a_comma_are_numbers_where_that_is_said() {
    let guess = |values: &[&str]| {
        let mut looks = ColumnObservations::default();
        let rules = InferenceRules {
            is_time: false,
            spelling: Spelling {
                decimal_comma: true,
                ..Spelling::default()
            },
        };
        values.iter().for_each(|value| looks.see(value, 1, rules));
        looks.guess().map(|guess| guess.column_type.to_string())
    };
    assert_eq!(
        guess(&["1,5", "-,25", "3"]).as_deref(),
        Some("decimal(18,2)")
    );
    assert_eq!(guess(&["1"]).as_deref(), Some("int"));
    assert_eq!(guess(&["1.5"]).as_deref(), Some("text"));
    assert_eq!(guess(&["1.234,5"]).as_deref(), Some("text"));
    assert_eq!(guess_of(&["1,5"], false), "text");
}

#[test]
fn flags_that_would_make_values_of_texts_are_told() {
    let hint = |values: &[&str]| {
        let mut looks = ColumnObservations::default();
        for (row, value) in (1..).zip(values) {
            looks.see(value, row, InferenceRules::default());
        }
        looks.hint().map(|hint| hint.text)
    };
    let told = |value: &str, row: u64, flags: &str| {
        let cause = match (flags.contains(" or "), flags.contains("date")) {
            (false, _) => "",
            (true, true) => "is ambiguous, because every day is 12 or less: it ",
            (true, false) => "is ambiguous, because the comma can mark decimals or thousands: it ",
        };
        Some(format!(
            "`{value}` in row {row} {cause}can be parsed with {flags}"
        ))
    };
    let either = "--decimal-comma or --thousands ,";
    assert_eq!(hint(&["1,234"]), told("1,234", 1, either));
    assert_eq!(hint(&["1", "1,5"]), told("1,5", 2, "--decimal-comma"));
    let both = "--decimal-comma --thousands .";
    assert_eq!(hint(&["1,5", "1.234,5"]), told("1,5", 1, both));
    assert_eq!(
        hint(&["1,234,567", "5.5"]),
        told("1,234,567", 1, "--thousands ,")
    );
    let either = "--date-order dmy or --date-order mdy";
    assert_eq!(hint(&["01/02/2026"]), told("01/02/2026", 1, either));
    let day = hint(&["01/02/2026", "31/01/2026 8:30"]);
    assert_eq!(day, told("01/02/2026", 1, "--date-order dmy"));
    let nothing = "`NULL` in row 2 can be read as null with --null-value '' --null-value 'NULL'";
    assert_eq!(hint(&["7", "NULL"]).as_deref(), Some(nothing));
    for texts in [
        &["上海"][..],
        &["00012"],
        &["7"],
        &["1,5", "上海"],
        &["01/02/2026", "1,5"],
    ] {
        assert_eq!(hint(texts), None, "{texts:?}");
    }
}

#[test]
fn few_values_that_make_a_text_of_a_column_are_named() {
    let doubt = |values: &[&str]| {
        let mut looks = ColumnObservations::default();
        for (row, value) in (1..).zip(values) {
            looks.see(value, row, InferenceRules::default());
        }
        looks.doubt().map(|doubt| doubt.text)
    };
    let mut values = vec!["7"; 20];
    assert_eq!(doubt(&values), None);
    values.push("a lot");
    let expected = "is inferred as text: besides int values, it contains `a lot` in row 21";
    assert_eq!(doubt(&values).as_deref(), Some(expected));
    values.push("00012");
    let expected = "is inferred as text: besides int values, it contains `a lot` in row 21 (and 1 \
                    more like it)";
    assert_eq!(doubt(&values).as_deref(), Some(expected));
    let expected = "is inferred as text: besides int values, it contains `9223372036854775808` in \
                    row 2, too large for a 64-bit integer";
    assert_eq!(
        doubt(&["1", "9223372036854775808"]).as_deref(),
        Some(expected)
    );
    let expected = "is inferred as text: besides bool values, it contains `1` in row 2";
    assert_eq!(doubt(&["true", "1"]).as_deref(), Some(expected));
    // Codes with leading zeros are as usual as those without.
    assert_eq!(doubt(&["1", "00012", "2"]), None);
    assert_eq!(doubt(&["a", "b"]), None);
}
