//! Date parts and anniversaries: spellings, time zones and errors.

use super::world::{NOW, World, bound, plan, refused};
use crate::segment::{Predicate, bind, parse, print};

#[test]
fn every_spelling_has_one_canonical_text() {
    for (text, canonical) in [
        ("MONTH(x) = 3", "month(x) = 3"),
        ("date_part('Quarter', x) = 3", "quarter(x) = 3"),
        ("EXTRACT(YEAR FROM x) = 3", "year(x) = 3"),
        ("extract('isodow' from x) = 3", "day_of_week(x) = 3"),
        ("extract(dow FROM x) = 3", "date_part('dow', x) = 3"),
        ("day(x) = 1 OR extract(day FROM x) = 2", "day(x) IN (1, 2)"),
        (
            "(SELECT max(extract(hour FROM ts)) FROM t) > 3",
            "(SELECT max(hour(ts)) FROM t) > 3",
        ),
    ] {
        let tree = parse(text).unwrap_or_else(|error| panic!("{text}: {error}"));
        assert_eq!(print(&tree), canonical);
    }
}

#[test]
fn the_function_names_are_not_reserved() {
    let text = "month = 3 AND extract AND segment('day') AND day(day) = year";
    assert_eq!(print(&parse(text).expect("valid")), text);
}

#[test]
fn parts_are_local_to_the_time_zone_of_the_segment() {
    // It is Friday 17 May, 10:30 in Shanghai, and Thursday 16 May, 22:30 in New York.
    let shanghai = "day(today()) = 17 AND hour(now()) = 10 AND day_of_week(now()) = 5 \
                    AND days_until_anniversary('1990-05-17') = 0";
    assert_eq!(plan(shanghai).root, Predicate::All);
    let new_york = "day(today()) = 16 AND hour(now()) = 22 AND day_of_week(now()) = 4 \
                    AND days_until_anniversary('1990-05-17') = 1 \
                    AND days_until_anniversary(TIMESTAMP '1990-05-17T01:00:00Z') = 0";
    let tree = parse(new_york).expect("valid");
    let (direct, _) = bind(&tree, &World::empty(), NOW, "America/New_York").expect("valid");
    assert_eq!(direct.root, Predicate::All);
    let segments = vec![("abroad", new_york.to_owned(), Some("America/New_York"))];
    let nested = bound(&World { segments }, "segment('abroad')").expect("valid");
    assert_eq!(nested.root, Predicate::All);
}

#[test]
fn invalid_uses_are_explained() {
    refused("month(age) = 1", &["a date or timestamp is required"]);
    refused("days_until_anniversary(city) = 0", &["date or timestamp"]);
    refused("hour(birthday) = 1", &["`birthday` is a date"]);
    for (text, expected) in [
        ("month() = 1", "usage: month(time)"),
        ("date_part('mont', x) = 1", "did you mean 'month'?"),
        ("extract(doy FROM x) = 1", "unknown date part `doy`"),
        ("extract(doy FROM x) = 1", "valid units are year, quarter"),
        ("extract(month, x) = 1", "usage: extract(month FROM time)"),
        ("extract(", "expected a date part followed by FROM"),
        ("dayofweek(x) = 1", "1 for Monday and 7 for Sunday"),
    ] {
        let message = parse(text).expect_err(text).to_string();
        assert!(message.contains(expected), "{text}: {message}");
    }
}
