//! Documents of tags with a form, such as `aggregate` or `rfm`.

use super::*;

const TABLE: &str = "table: orders\nkind: events\nidentifiers: {phone: phone}\n\
                     columns: {item: text, amount: 'decimal(30,3)'}\n";

#[test]
fn the_kind_follows_from_a_table_anywhere_in_the_file() {
    let tags = "tag: a\naggregate: {table: orders, function: avg, column: amount}\n---\n\
                tag: b\nlast: {table: orders, column: item}\n---\n\
                tag: c\nkind: text\nlast: {table: orders, column: item}\n---\n";
    let documents = parse_documents(&format!("{tags}{TABLE}"), "a.yaml").expect("valid");
    let kinds = documents.iter().filter_map(|document| match document {
        Document::Tag(tag) => Some(tag.kind.to_string()),
        _ => None,
    });
    assert_eq!(Vec::from_iter(kinds), ["decimal(18,3)", "category", "text"]);
}

#[test]
fn invalid_recommendations_are_rejected() {
    for (keys, problem) in [
        ("top: 2}\nkind: category", "expected the kind set or text"),
        ("separator: ' '}\nkind: set", "expected the kind text"),
        ("reasons: {purchase: a}}", "the key `default` is missing"),
        ("reasons: {purchase: a, default: '{tag}'}}", "placeholder"),
    ] {
        let text = format!("tag: t\nrecommend: {{table: t, column: a, {keys}\n");
        refused(&text, 2, &[problem]);
    }
}

#[test]
fn invalid_forms_are_rejected_with_their_key() {
    let bins = |bins: &str| format!("aggregate: {{table: t, function: count, bins: [{bins}]}}");
    let forms = [
        ("aggregate: count", "`aggregate` must be a map"),
        ("aggregate: {table: t}", "the key `function` is missing"),
        ("aggregate: {table: t, function: sum}", "requires `column`"),
        (
            "aggregate: {table: t, function: count, column: a}",
            "takes no `column`",
        ),
        (
            "aggregate: {table: t, function: sum, column: a}",
            "no column `t.a`",
        ),
        (
            "first: {table: t, value: date, column: a}",
            "cannot be combined",
        ),
        ("first: {table: t, days: 0}", "invalid value `0` for `days`"),
        ("last: {table: t, wher: a}", "did you mean `where`?"),
        (
            "last: {table: t, where: 'growth(a, b) > 1'}",
            "not supported",
        ),
        ("last: {table: t}\nkind: int", "expected the kind timestamp"),
        (
            "preference: {table: t, column: a, top: 2}\nkind: category",
            "kind set",
        ),
        (
            "rfm: {table: t, amount: a, recency: p100}",
            "from p1 to p99",
        ),
        (
            "rfm: {table: t, amount: a, classes: [a, b]}",
            "exactly eight",
        ),
        (&bins("{value: a}"), "2 to 100"),
        (
            &bins("{value: a}, {value: b}"),
            "except the last must have `below`",
        ),
        (
            &bins("{below: 1, value: a}, {below: 2, value: b}"),
            "the last must not",
        ),
        (
            &bins("{below: 1 OR 1, value: a}, {value: b}"),
            "expected a number",
        ),
        (
            &bins("{below: 2, value: a}, {below: 2.0, value: b}, {value: c}"),
            "must ascend",
        ),
    ];
    for (form, problem) in forms {
        refused(&format!("tag: t\n{form}\n"), 2, &[problem]);
    }
}
