//! Tests of valid and invalid documents.

mod forms;
mod related;
mod tables;
mod tags;
mod written;

use super::*;
use crate::{
    ErrorKind,
    schema::{
        ColumnType, IdentifierType, LimitWindow, Name, Normalizer, OnMissing, PersonLimit,
        Sensitivity, TableKind, TagDefinition, TagKind, TagLevel,
    },
    segment::print,
    value::Value,
};

const GOOD: &str = "\
# people
identifier: phone
normalize: phone
region: cn
priority: 1
unique: false
blocked: ['13800138000', 00000]
---
table: Orders
kind: events
time: paid_at
event: what
timezone: Asia/Shanghai
identifiers: {phone: Mobile, crm_id: member_no}
columns:
  paid_at: timestamp
  what: text
  amount: 'decimal(12,2)'
  qty: int
---
---
tag: ltv
kind: decimal(18,2)
level: business
category: 消费/价值
owner: growth
display: {zh: 累计消费, en: Lifetime value}
description: 'Sum: of paid orders'
sql: |
  SELECT oneid, sum(amount) AS value
  FROM orders GROUP BY oneid
timezone: Asia/Shanghai
on_missing: empty
history: 7
---
segment: vip_sleeping
display: {zh: 沉睡高价值}
expr: ltv >= 5000 AND last_order < now() - INTERVAL '180 days'
standing: false
";

#[test]
fn all_kinds_are_read() {
    let documents = parse_documents(GOOD, "good.yaml").expect("good");
    let [
        Document::Identifier(phone),
        Document::Table(orders),
        Document::Tag(ltv),
        Document::Segment(vip),
    ] = documents.as_slice()
    else {
        panic!("{documents:?}");
    };
    assert_eq!(phone.normalize, Some(Normalizer::Phone));
    assert_eq!(phone.region.as_deref(), Some("CN"));
    assert_eq!(phone.blocked, ["13800138000", "00000"]);
    let kept = phone.clone().into_type(3, 1);
    assert_eq!(
        (kept.number, kept.normalize_version, kept.priority),
        (3, 1, 1)
    );
    assert_eq!(
        (orders.name.as_str(), orders.kind),
        ("orders", TableKind::Events)
    );
    let columns: Vec<&str> = orders.columns.iter().map(|c| c.name.as_str()).collect();
    assert_eq!(columns, ["paid_at", "what", "amount", "qty"]);
    let decimal = ColumnType::Decimal {
        precision: 12,
        scale: 2,
    };
    assert_eq!(orders.columns[2].column_type, decimal);
    let pairs: Vec<(&str, &str)> = orders
        .identifiers
        .iter()
        .map(|(i, c)| (i.as_str(), c.as_str()))
        .collect();
    assert_eq!(pairs, [("phone", "mobile"), ("crm_id", "member_no")]);
    assert_eq!(ltv.level, TagLevel::Business);
    assert_eq!(ltv.on_missing, OnMissing::Empty);
    assert_eq!(ltv.history, 7);
    assert_eq!(ltv.display["zh"], "累计消费");
    assert_eq!(ltv.description.as_deref(), Some("Sum: of paid orders"));
    assert!(ltv.sql.starts_with("SELECT") && ltv.sql.ends_with("oneid"));
    let kind = TagKind::Decimal {
        precision: 18,
        scale: 2,
    };
    assert_eq!(ltv.kind, kind);
    assert_eq!(print(&vip.expr), vip.text);
    assert_eq!(documents[3].kind_name(), "segment");
    assert_eq!(documents[3].name().as_str(), "vip_sleeping");
}

#[test]
fn what_is_left_out_has_its_default() {
    let text = "tag: t\nkind: int\nsql: SELECT 1\n---\nidentifier: crm_id\n";
    let documents = parse_documents(text, "f").expect("good");
    let Document::Tag(tag) = &documents[0] else {
        panic!("no tag");
    };
    assert_eq!((tag.level, tag.history), (TagLevel::Derived, 30));
    assert_eq!(tag.sensitivity, Sensitivity::Internal);
    let Document::Identifier(spec) = &documents[1] else {
        panic!("no identifier");
    };
    assert_eq!((spec.normalize, spec.priority), (None, None));
    assert_eq!(parse_documents("", "f"), Ok(Vec::new()));
    assert_eq!(
        parse_documents("---\n# nothing\n---\n", "f"),
        Ok(Vec::new())
    );
}

#[track_caller]
fn refused(text: &str, line: u32, parts: &[&str]) {
    let error = parse_documents(text, "bad.yaml").expect_err(text);
    assert_eq!(error.kind(), ErrorKind::Invalid);
    assert_eq!(error.file, "bad.yaml");
    let message = error.to_string();
    let fault = &error.faults[0];
    assert_eq!(fault.line, line, "{text}: {message}");
    for part in parts {
        assert!(message.contains(part), "{text}: {message}");
    }
}

#[test]
fn keys_are_known_or_refused() {
    let tag = "tag: t\nkind: int\nsql: SELECT 1\n";
    refused(
        &format!("{tag}ownr: me\n"),
        4,
        &["unknown key `ownr`", "did you mean `owner`?"],
    );
    refused(
        &format!("{tag}zzzzz: me\n"),
        4,
        &[
            "unknown key `zzzzz`",
            "keys are tag, live, refresh, kind, sql",
        ],
    );
    refused(
        &format!("{tag}on_missing: keep\n"),
        4,
        &["invalid value `keep` for `on_missing`"],
    );
    refused(&format!("{tag}kind: int\n"), 4, &["duplicate key `kind`"]);
    refused(
        "segment: s\nexpr: 'TRUE'\nstanding: often\n",
        3,
        &["`standing`"],
    );
}

#[test]
fn a_template_says_what_is_shown_of_whom() {
    let shown = "sections:\n- {heading: 价值, tags: [LTV, city]}\n- heading: 到店\n  \
                 tables: [orders]\n  segments: [vip]\n";
    let text = format!("template: VIP\npriority: 5\nwhen: ltv >= 5000\n{shown}");
    let documents = parse_documents(&text, "a.yaml").expect("good");
    let [Document::Template(vip)] = documents.as_slice() else {
        panic!("{documents:?}");
    };
    assert_eq!((vip.name.as_str(), vip.priority), ("vip", 5));
    assert_eq!(print(&vip.expr), "ltv >= 5000");
    let tags: Vec<&str> = vip.tags().into_iter().map(Name::as_str).collect();
    assert_eq!(tags, ["ltv", "city"]);
    assert_eq!(vip.sections[1].heading, "到店");
    let everybody = parse_documents(&format!("template: all\n{shown}"), "a.yaml").expect("good");
    let [Document::Template(all)] = everybody.as_slice() else {
        panic!("{everybody:?}");
    };
    assert_eq!((&all.when, &all.expr), (&None, &crate::segment::Expr::All));
    refused("template: t\n", 1, &["`sections` is missing"]);
    refused(
        "template: t\nsections:\n- {heading: a}\n",
        3,
        &["section 1: the section is empty"],
    );
    refused(
        &format!("template: t\nwhen: a ==\n{shown}"),
        2,
        &["`when`: "],
    );
}

#[test]
fn identifiers_and_segments_are_checked() {
    refused(
        "identifier: a\nnormalize: phon\n",
        2,
        &["did you mean `phone`?"],
    );
    refused(
        "identifier: a\nregion: CHN\nnormalize: phone\n",
        2,
        &["two-letter country code"],
    );
    refused(
        "identifier: a\nregion: CN\nnormalize: trim\n",
        2,
        &["only to phone numbers"],
    );
    refused("identifier: a\npriority: 0\n", 2, &["1 to 1000"]);
    refused(
        "identifier: a\nblocked: x, y\n",
        2,
        &["`blocked` must be a list"],
    );
    refused("segment: s\n", 1, &["`expr` is missing"]);
    refused(
        "segment: s\nexpr: age == 1\n",
        2,
        &["`expr`: line 1, column 5", "use `=` for equality"],
    );
}

#[test]
fn files_are_checked_as_a_whole() {
    refused("a\n", 1, &["must be a YAML map"]);
    refused(
        "tga: t\n",
        1,
        &["cannot determine the document type", "did you mean `tag`?"],
    );
    refused("tag: t\nsegment: s\n", 1, &["tag and segment", "put `---`"]);
    let twice = "segment: s\nexpr: 'TRUE'\n---\nsegment: S\nexpr: 'FALSE'\n";
    refused(
        twice,
        4,
        &["document 2", "segment `s` is defined more than once"],
    );
    refused("tag: &a t\nowner: *a\n", 2, &["aliases are not supported"]);
    refused("tag: !!str t\n", 1, &["tags are not supported"]);
    refused(&("[".repeat(20) + &"]".repeat(20)), 1, &["nested deeper"]);
    assert!(parse_documents(&"[".repeat(100_000), "f").is_err());
    assert!(parse_documents(&"- ".repeat(100_000), "f").is_err());
    refused("tag: {a: 1\n", 1, &["document 1", "unclosed bracket"]);
}

#[test]
fn everything_that_is_wrong_is_said_at_once() {
    let text = "tag: t\nkind: inte\nownr: me\nhistory: x\n---\nbroken: [1\n---\nsegment: s\n";
    let error = parse_documents(text, "bad.yaml").expect_err("bad");
    let lines: Vec<(u32, u32)> = error.faults.iter().map(|f| (f.document, f.line)).collect();
    assert_eq!(
        lines,
        [(1, 1), (1, 2), (1, 3), (1, 4), (2, 6), (3, 8)],
        "{error}"
    );
    assert!(
        error
            .to_string()
            .starts_with("bad.yaml:1: document 1: the key `sql` is missing; define the tag")
    );
}

#[test]
fn no_text_panics() {
    const PARTS: [&str; 24] = [
        "tag: ",
        "t",
        "\n",
        "---\n",
        "...\n",
        "- ",
        "[",
        "]",
        "{",
        "}",
        ": ",
        "'",
        "\"",
        "|\n",
        "  ",
        "&a ",
        "*a",
        "!!str ",
        "%YAML 1.2\n",
        "#",
        "?",
        "\u{feff}",
        "\u{0}",
        "expr: x == 1\n",
    ];
    for seed in 0..20_000_u64 {
        let mut state = seed;
        let mut text = String::new();
        for _ in 0..12 {
            state = state
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(seed | 1);
            text.push_str(PARTS[(state >> 33) as usize % PARTS.len()]);
        }
        let _ = parse_documents(&text, "f");
    }
}

#[test]
fn the_examples_are_good() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/examples/cdnow/");
    for file in ["tags.yaml", "segments.yaml"] {
        let text = std::fs::read_to_string(format!("{folder}{file}")).expect("the example");
        let documents = parse_documents(&text, file).unwrap_or_else(|error| panic!("{error}"));
        assert!(documents.len() >= 5, "{file}");
    }
}

#[test]
fn limits_of_identifiers_are_read_and_printed() {
    let read = |text: &str| match parse_documents(text, "a.yaml").expect("good").remove(0) {
        Document::Identifier(spec) => spec,
        other => panic!("{other:?}"),
    };
    let limit = |window| {
        Some(PersonLimit {
            per_person: 3,
            window,
        })
    };
    let windows = [
        ("", LimitWindow::Ever),
        (", window: ever", LimitWindow::Ever),
        (", window: daily", LimitWindow::Days(1)),
        (", window: weekly", LimitWindow::Days(7)),
        (", window: monthly", LimitWindow::Days(30)),
        (", window: annually", LimitWindow::Days(365)),
        (", window: 12", LimitWindow::Days(12)),
    ];
    for (text, window) in windows {
        let spec = read(&format!("identifier: a\nlimit: {{per_person: 3{text}}}\n"));
        assert_eq!(spec.limit, limit(window), "{text}");
        assert_eq!((spec.unique, spec.quarantine), (None, 50));
        assert_eq!(read(&spec.to_string()), spec);
    }
    let spec = read(
        "identifier: 微信id\nnormalize: phone\nregion: CN\npriority: 7\nunique: true\n\
         quarantine: 4\nblocked: ['a\"b', \"x\\ny\", '']\nblocked_patterns: ['1[0-9]+\\.']\n",
    );
    assert_eq!((spec.unique, spec.quarantine), (Some(true), 4));
    assert_eq!(spec.blocked_patterns, [r"1[0-9]+\."]);
    assert_eq!(read(&spec.to_string()), spec);
    let declared = spec.clone().into_type(3, 1);
    assert_eq!((declared.unique, declared.quarantine), (true, 4));
    assert_eq!(declared.blocked_patterns, spec.blocked_patterns);
    let mut old = serde_json::to_value(&declared).expect("json");
    for key in ["limit", "unique", "quarantine", "blocked_patterns"] {
        old.as_object_mut().expect("a map").remove(key);
    }
    let old: IdentifierType = serde_json::from_value(old).expect("without the later fields");
    assert_eq!((old.limit, old.unique, old.quarantine), (None, false, 50));
}

#[test]
fn the_default_sharing_limit_depends_on_the_normalizer_version() {
    let cases = [
        ("", 1, (1, None)),
        ("", 2, (2, Some(20))),
        ("normalize_version: 2", 1, (2, Some(20))),
        ("normalize_version: 1", 2, (1, None)),
        ("sharing_limit: off", 2, (2, None)),
        ("sharing_limit: 7", 1, (1, Some(7))),
        ("allowed: ['0']", 1, (1, None)),
    ];
    let parse = |text: &str| parse_documents(text, "a.yaml");
    for (keys, default_version, expected) in cases {
        let documents = parse(&format!("identifier: a\n{keys}\n")).expect("valid");
        let [Document::Identifier(spec)] = documents.as_slice() else {
            panic!("{documents:?}");
        };
        assert_eq!(parse(&spec.to_string()).expect("valid"), documents);
        let kept = spec.clone().into_type(1, default_version);
        let found = (kept.normalize_version, kept.sharing_limit);
        assert_eq!(found, expected, "{keys}");
    }
    for keys in [
        "sharing_limit: 0",
        "sharing_limit: on",
        "normalize_version: 3",
    ] {
        let error = parse(&format!("identifier: a\n{keys}\n")).expect_err("invalid");
        assert!(error.to_string().contains("integer from 1 to"), "{error}");
    }
}

#[test]
fn limits_of_identifiers_are_checked() {
    let cases: [(&str, u32, &[&str]); 9] = [
        ("limit: 3", 2, &["`limit` must be a map", "{per_person: 3"]),
        (
            "limit: {window: ever}",
            2,
            &["`limit.per_person` is missing"],
        ),
        (
            "limit: {per_person: 0}",
            2,
            &["invalid value `0`", "1 to 1000000"],
        ),
        (
            "limit: {per_person: 1, window: weakly}",
            2,
            &["did you mean `weekly`?"],
        ),
        (
            "limit: {per_person: 1, window: 0}",
            2,
            &["invalid value `0` for `limit.window`", "number of days"],
        ),
        (
            "limit: {per_persn: 1}",
            2,
            &[
                "unknown key `limit.per_persn`",
                "did you mean `per_person`?",
            ],
        ),
        (
            "limit: {per_person: 1}\nunique: true",
            3,
            &[
                "`unique: true` cannot be combined with `limit`",
                "remove `limit`",
            ],
        ),
        (
            "quarantine: 0",
            2,
            &["invalid value `0` for `quarantine`", "an integer"],
        ),
        (
            "blocked_patterns:\n  - fine\n  - '['",
            4,
            &[
                "`[` is not a valid regular expression",
                "use a regular expression",
            ],
        ),
    ];
    for (text, line, parts) in cases {
        refused(&format!("identifier: a\n{text}\n"), line, parts);
    }
}
