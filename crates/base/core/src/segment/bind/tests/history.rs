//! Parsing, printing and lineage of `previous`, `at_version`, `path_step` and funnels over several
//! tables.

use crate::segment::{parse, print};

#[test]
fn history_functions_round_trip() {
    for text in [
        "previous(stage) <> stage",
        "has_any(previous(interests, 7), 'golf')",
        "at_version(\"end\", 1) IS NULL",
        "path_step(0, events, TRUE) IS NOT NULL",
        "path_step(-10, events, a = 1 OR b, label => lower(page), gap => 60, \
         occurrence => 'last', repeats => 'merge', where => NOT robot) = 'home'",
    ] {
        let tree = parse(text).unwrap_or_else(|error| panic!("{text}: {error}"));
        assert_eq!(print(&tree), text);
    }
}

#[test]
fn history_functions_report_their_inputs_to_lineage() {
    let tree = parse("previous(stage) = path_step(1, events, paid)").expect("valid");
    let names = [tree.tags(), tree.tables(), tree.columns()];
    let names = Vec::from_iter(names.iter().flatten().map(|name| name.as_str()));
    assert_eq!(names, ["stage", "events", "event", "paid"]);
}

#[test]
fn history_functions_reject_invalid_arguments() {
    for (text, expected) in [
        ("previous('stage')", "expected a tag name"),
        ("previous(stage, 0)", "1 to 1000 versions"),
        ("at_version(stage, -1)", "numbered from 1"),
        ("at_version(stage)", "wrong number of arguments"),
        (
            "EXISTS (SELECT 1 FROM t WHERE previous(a))",
            "inside a subquery",
        ),
        ("path_step(11, t, a)", "from -10 to 10"),
        ("path_step(1, t, a, repeats => 'no')", "'keep' or 'merge'"),
        (
            "path_step(1, t, path_step(1, t, a) = 'b')",
            "on a single row",
        ),
    ] {
        let message = parse(text).expect_err(text).to_string();
        assert!(message.contains(expected), "{text}: {message}");
    }
}

#[test]
fn only_a_whole_funnel_step_can_name_another_table() {
    let booked = "EXISTS (SELECT 1 FROM bookings WHERE paid)";
    let text = format!("funnel_step(60, events, seen, {booked}, exclude => {booked}) >= 2");
    let tree = parse(&text).expect("valid");
    assert_eq!(print(&tree), text);
    let tables = Vec::from_iter(tree.tables().into_iter().map(|name| name.as_str()));
    assert_eq!(tables, ["bookings", "events"]);

    for (arguments, expected) in [
        (format!("seen AND {booked}"), "cannot be nested"),
        (format!("seen, where => {booked}"), "cannot be nested"),
        (
            format!("EXISTS (SELECT 1 FROM t WHERE {booked})"),
            "cannot be nested",
        ),
        (
            "EXISTS (SELECT 1 FROM t JOIN p ON t.a = p.a)".to_owned(),
            "cannot have a JOIN",
        ),
    ] {
        let text = format!("funnel_step(60, events, {arguments}) > 0");
        let message = parse(&text).expect_err(&text).to_string();
        assert!(message.contains(expected), "{text}: {message}");
    }
}
