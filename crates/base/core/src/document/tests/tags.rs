//! Documents of tags.

use super::*;

fn only_tag(text: &str) -> TagDefinition {
    let documents = parse_documents(text, "f").unwrap_or_else(|error| panic!("{error}"));
    match documents.as_slice() {
        [Document::Tag(tag)] => tag.clone(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn tags_may_be_rules_or_a_column() {
    let rules = "tag: t\nkind: category\nrules:\n- when: ltv >= 5000 AND NOT lapsed\n  \
                 value: loyal\n- {when: 'TRUE', value: new}\n";
    let tag = only_tag(rules);
    assert_eq!((tag.sql.as_str(), tag.rules.len()), ("", 2));
    assert_eq!(tag.rules[0].when, "ltv >= 5000 AND NOT lapsed");
    assert_eq!(print(&tag.rules[0].expr), tag.rules[0].when);
    assert_eq!(tag.rules[1].value, Value::Text("new".into()));
    assert_eq!(tag.rules[1].line, 6);
    let column = only_tag("tag: t\nkind: text\nsource: Profile.City\n");
    assert_eq!(
        column.sql,
        "SELECT oneid, \"city\" AS value FROM \"profile\""
    );
    assert_eq!(column.source.expect("a column").to_string(), "profile.city");
    let set = only_tag("tag: t\nkind: set\nrules: [{when: 'TRUE', value: [b, a, b]}]\n");
    let texts = ["a", "b"].map(str::to_owned).to_vec();
    assert_eq!(set.rules[0].value, Value::Set(texts));
}

#[test]
fn a_dialect_is_stored_with_the_sql() {
    let tag = only_tag("tag: t\nkind: int\ndialect: spark\nsql: SELECT 1\n");
    assert_eq!(tag.sql, "SET dialect = spark;\nSELECT 1");
    assert_eq!(
        tag,
        only_tag("tag: t\nkind: int\nsql: set DIALECT=Spark; SELECT 1")
    );
    for (keys, problem) in [
        ("dialect: hive\nsql: SELECT 1", "one of spark, mysql"),
        ("dialect: spark\nsource: a.b", "applies only to `sql`"),
        (
            "sql: SET dialect = mysql; SELECT 1\ndialect: spark",
            "another dialect",
        ),
        (
            "aggregate: {table: t, function: count, refunds: a <}",
            "`refunds`:",
        ),
        (
            "aggregate: {table: t, function: count_days, order: id}",
            "`order` does not",
        ),
    ] {
        refused(&format!("tag: t\nkind: int\n{keys}\n"), 3, &[problem]);
    }
    let both = "tag: t\nrfm: {table: t, amount: a, order: id, count: days}";
    refused(both, 2, &["`count` cannot be combined with `order`"]);
}

#[test]
fn tags_that_are_computed_per_person_may_be_live() {
    let sql = "tag: t\nkind: int\nsql: SELECT 1\n";
    assert!(!only_tag(sql).live);
    assert!(!only_tag(&format!("{sql}live: false\n")).live);
    assert!(only_tag(&format!("{sql}live: true\n")).live);
    refused(&format!("{sql}live: x\n"), 4, &["expected true or false"]);
    for method in [
        "source: profile.city",
        "rules: [{when: spent > 1, value: high}]",
        "preference: {table: orders, column: item}",
    ] {
        let tag = only_tag(&format!("tag: t\nkind: category\nlive: true\n{method}\n"));
        assert!(tag.live, "{method}");
    }
    refused(
        "tag: t\nlive: true\nlookalike: {source: is_vip, tags: [age, city]}\n",
        2,
        &["trained on all people, so it cannot be live", "`schedule`"],
    );
}

#[test]
fn a_schedule_is_cron() {
    let text = "tag: t\nkind: int\nsql: x\nschedule: ";
    let tag = only_tag(&format!("{text}'0 3 * * *'\n"));
    assert_eq!(tag.schedule.as_deref(), Some("0 3 * * *"));
    let hint = "'0 3 * * *' is every day at 03:00";
    refused(
        &format!("{text}daily\n"),
        4,
        &["invalid value `daily` for `schedule`", hint],
    );
}

#[test]
fn tests_of_tags_print_as_they_are_written() {
    let tests = [
        "range: {min: 0}",
        "range: {min: -3, max: 7}",
        "coverage: {min: 0.3}",
        "coverage: {min: 0, max: 0.25}",
        "rows: {min: 1000}",
        "drift: {psi_max: 0.2}",
        "accepted: [1, 2]",
    ];
    let items = tests.map(|test| format!("- {test}\n")).concat();
    let tag = only_tag(&format!(
        "tag: t\nkind: int\nsql: x\non_missing: keep_last\ntests:\n{items}"
    ));
    let told: Vec<String> = tag.tests.iter().map(ToString::to_string).collect();
    assert_eq!(told, tests);
    assert_eq!(tag.on_missing, OnMissing::KeepLast);
}

#[test]
fn faults_of_tests_name_test_and_line() {
    let head = "tag: t\nkind: category\nsql: x\ntests:\n- ";
    for (test, part) in [
        (
            "{range: {min: 0}}",
            "test 1: the `range` test does not apply to a tag of kind category",
        ),
        (
            "{coverage: {min: x}}",
            "invalid value `x` for `coverage.min`; expected a number such as 0.3",
        ),
        (
            "{coverage: {least: 1}}",
            "unknown key `coverage.least`; expected min or max",
        ),
        (
            "{rows: {min: few}}",
            "invalid value `few` for `rows.min`; expected a number of people",
        ),
        ("{accepted: []}", "`accepted` must list at least one value"),
        ("{drift: {}}", "`drift` is empty"),
        ("{unique: true}", "unknown test type"),
        (
            "{coverage: {min: 0.1}, drift: {psi_max: 1}}",
            "several tests: coverage and drift",
        ),
    ] {
        refused(&format!("{head}{test}\n"), 5, &[part]);
    }
}

#[test]
fn faults_of_rules_name_rule_and_line() {
    let rule = |kind: &str, rule: &str| {
        format!("tag: t\nkind: {kind}\nrules:\n- {{when: 'TRUE', value: 1}}\n- {rule}\n")
    };
    for (kind, text, parts) in [
        (
            "int",
            "{when: a ==, value: 1}",
            ["rule 2: `when`: line 1, column 3", "`=`"],
        ),
        (
            "int",
            "{when: a, value: x}",
            ["rule 2: `x` is not a valid value", "64-bit integer"],
        ),
        (
            "int",
            "{when: a}",
            ["rule 2: the key `value` is missing", "every rule"],
        ),
        (
            "int",
            "{value: 3}",
            ["rule 2: the key `when` is missing", ""],
        ),
        (
            "int",
            "{wen: a, when: b, value: 1}",
            ["rule 2: unknown key `wen`", "`when`"],
        ),
        (
            "int",
            "'a = 1'",
            ["rule 2 must be a map", "{when: condition, value: value}"],
        ),
        (
            "decimal(3,1)",
            "{when: a, value: 1.25}",
            ["`1.25` is not a valid value", "decimal(3,1)"],
        ),
        (
            "timestamp",
            "{when: a, value: 2026-01-01}",
            ["is not a valid value", "offset"],
        ),
    ] {
        let text = rule(kind, text);
        let error = parse_documents(&text, "f").expect_err(&text);
        let fault = error.faults.iter().find(|fault| fault.line == 5);
        let told = fault.map(ToString::to_string).unwrap_or_default();
        for part in parts {
            assert!(told.contains(part), "{text}\n{error}");
        }
    }
    let both = "tag: t\nkind: int\nsql: x\nsource: a.b\n";
    refused(
        both,
        4,
        &["`source` cannot be combined with `sql`", "keep only one"],
    );
    refused(
        "tag: t\nkind: int\nsource: a\n",
        3,
        &["expected table.column"],
    );
    refused(
        "tag: t\nkind: int\nrules: []\n",
        3,
        &["must be a non-empty list of maps"],
    );
}

#[test]
fn a_tag_says_who_may_see_it() {
    let text = "tag: t\nkind: int\nsql: SELECT 1\nsensitivity: ";
    let read = |word: &str| {
        let documents = parse_documents(&format!("{text}{word}\n"), "f").expect("good");
        match documents.as_slice() {
            [Document::Tag(tag)] => tag.clone(),
            other => panic!("{other:?}"),
        }
    };
    for word in ["public", "internal", "sensitive", "restricted"] {
        let tag = read(word);
        assert_eq!(tag.sensitivity.name(), word);
        let kept = serde_json::to_value(&tag).expect("json");
        // The default is not stored, so older definitions without the key read as internal.
        assert_eq!(kept.get("sensitivity").is_some(), word != "internal");
        let back: TagDefinition = serde_json::from_value(kept).expect("just written");
        assert_eq!(back, tag);
    }
    refused(
        &format!("{text}zzzz\n"),
        4,
        &[
            "invalid value `zzzz` for `sensitivity`",
            "expected one of public",
        ],
    );
}

#[test]
fn tags_are_checked() {
    refused("tag: t\nsql: SELECT 1\n", 1, &["`kind` is missing"]);
    refused("tag: t\nkind: int\n", 1, &["`sql` is missing"]);
    refused("tag: t\nkind: int\nsql: ''\n", 3, &["`sql` is empty"]);
    for kind in ["set", "text"] {
        let text = format!("tag: t\nkind: {kind}\nsql: x\n");
        assert!(parse_documents(&text, "f").is_ok(), "{kind}");
    }
    refused(
        "tag: t\nkind: list\nsql: x\n",
        2,
        &["unknown kind `list`", "bool, category, set, int"],
    );
    refused(
        "tag: t\nkind: boool\nsql: x\n",
        2,
        &["unknown kind", "did you mean `bool`?"],
    );
    refused(
        "tag: t\nkind: decimal(19,2)\nsql: x\n",
        2,
        &["invalid decimal type", "1 to 18"],
    );
    refused(
        "tag: t\nkind: decimal(4,5)\nsql: x\n",
        2,
        &["invalid decimal type"],
    );
    refused(
        "tag: a b\nkind: int\nsql: x\n",
        1,
        &["`a b` is not a valid name"],
    );
    refused(
        "tag: t\nkind: int\nsql: x\nlevel: top\n",
        4,
        &["invalid value `top` for `level`", "base, derived"],
    );
    refused(
        "tag: t\nkind: int\nsql: x\nhistory: 0\n",
        4,
        &["an integer from 1 to"],
    );
    refused(
        "tag: t\nkind: int\nsql: x\nschedule:\n",
        4,
        &["`schedule` has no value"],
    );
    refused(
        "tag: t\nkind: int\nsql: x\nowner: [a]\n",
        4,
        &["a single value, not a list or map"],
    );
    refused(
        "tag: t\nkind: int\nsql: x\ndisplay: Name\n",
        4,
        &["`display` must be a map"],
    );
    refused(
        "tag: t\nkind: int\nsql: x\ntimezone: Asia/Shangai\n",
        4,
        &["Asia/Shanghai"],
    );
}

#[test]
fn refresh_text_and_values_are_read_and_written() {
    use crate::{document::ToDocument, schema::UniqueText};

    let rules = "tag: t\nkind: category\nrules: [{when: a, value: new}, {when: b, value: old}]\n";
    let labeled = "values: [{value: old, display: {zh: 老客}}, {value: lost}]";
    for keys in ["refresh: on_load", "text: name", "values: [b, a]", labeled] {
        let tag = only_tag(&format!("{rules}{keys}\n"));
        assert_eq!(only_tag(&tag.to_document().to_yaml()), tag, "{keys}");
        assert_eq!(tag.refreshes_on_load(), keys.starts_with("refresh"));
        assert_eq!(tag.text == Some(UniqueText::Name), keys.starts_with("text"));
    }
    let layer = only_tag(&format!("{rules}concept: layer\n"));
    assert_eq!(only_tag(&layer.to_document().to_yaml()), layer);
    let ordered = only_tag(&format!("{rules}{labeled}\n")).ordered_values();
    let values: Vec<&str> = ordered.iter().map(|one| one.value.as_str()).collect();
    assert_eq!(values, ["old", "lost", "new"]);
    assert_eq!(ordered[0].display["zh"], "老客");

    for (keys, problem) in [
        (
            "kind: date\nconcept: balance",
            "does not apply to kind date",
        ),
        ("kind: int\nconcept: balanse", "did you mean `balance`"),
        ("kind: int\ntext: name", "does not apply to kind int"),
        ("kind: decimal(9,2)\ntext: code", "does not apply to kind"),
        ("kind: int\nvalues: [1]", "category and set"),
        ("kind: set\nvalues: [a, b, a]", "lists `a` twice"),
        ("kind: int\nlive: true\nrefresh: on_load", "always current"),
        ("kind: int\nrefresh: onload", "did you mean `on_load`"),
    ] {
        let error = parse_documents(&format!("tag: t\nsql: SELECT 1\n{keys}\n"), "f");
        let error = error.expect_err(keys).to_string();
        assert!(error.contains(problem), "{error}");
    }
}
