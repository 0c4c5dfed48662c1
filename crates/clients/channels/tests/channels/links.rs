//! Links with parameters in templates.

use serde_json::json;
use tagma_channels::{ContentTemplate, LinkBuilder, MessageValues, kind};
use tagma_core::Value;

struct Links;

impl MessageValues for Links {
    fn link(&self, url: &str) -> Option<LinkBuilder> {
        let url = url.to_owned();
        Some(Box::new(move |parameters| {
            let pairs = parameters.iter().map(|one| format!("|{}={}", one.0, one.1));
            format!("{url}{}", String::from_iter(pairs))
        }))
    }

    fn coupon(&self, _: &str) -> Option<String> {
        Some("C1".to_owned())
    }
}

/// The field `url`, which escapes values, for a template over at most one tag.
fn render(source: &str, tag: Value) -> String {
    ContentTemplate::check("url", source).expect(source);
    let content = json!({"text": "Hi", "url": source});
    let (kind, content) = (kind("sandbox").expect("a kind"), content.as_object());
    let template = ContentTemplate::compile(kind, content.expect("an object")).expect(source);
    match template.render_with(&[tag], &Links) {
        Ok(one) => format!("{} {:?}", one.content.text("url"), one.coupons),
        Err(error) => error.reason().to_owned(),
    }
}

#[test]
fn parameters_are_expressions() {
    let text = |text: &str| Value::Text(text.to_owned());
    let amount = Value::Decimal {
        unscaled: 1_200,
        scale: 2,
    };
    for (arguments, tag, expected) in [
        ("id=x", text("a b"), "https://a.test/|id=a b []"),
        ("z=x, a=2 * 3", amount, "https://a.test/|a=6|z=12 []"),
        ("id=姓名 | upper", text("li"), "https://a.test/|id=LI []"),
        (
            "id=x | default('n')",
            Value::Null,
            "https://a.test/|id=n []",
        ),
        ("c=coupon('p')", Value::Null, "https://a.test/|c=C1 [\"p\"]"),
        ("id=x", Value::Null, "missing_value"),
        ("id=x", text(&"a".repeat(1_000)), "template_error"),
    ] {
        let source = format!("{{{{ link('https://a.test/', {arguments}) }}}}");
        assert_eq!(render(&source, tag), expected, "{source}");
    }
    let last = "{{ link('https://a.test/l/AB', id=1) | split('/') | last | safe }}";
    assert_eq!(render(last, Value::Null), "AB|id=1 []");
}

#[test]
fn the_target_is_always_a_literal() {
    let source = "{{ link('https://a.test/', id=x) }}";
    assert_eq!(ContentTemplate::tags_of(source), ["x"]);
    let links = ContentTemplate::inputs_of(source).links;
    assert_eq!(Vec::from_iter(links), ["https://a.test/"]);
    for arguments in [
        "x, id=1",
        "'https://a.test/' ~ x, id=1",
        "'https://a.test/', x",
        "'https://a.test/', id=1, x",
        "'https://a.test/', 编号=1",
        "'javascript:a', id=1",
    ] {
        let source = format!("{{{{ link({arguments}) }}}}");
        let error = ContentTemplate::check("text", &source).expect_err(&source);
        assert!(error.to_string().contains("`link` needs"), "{error}");
    }
}
