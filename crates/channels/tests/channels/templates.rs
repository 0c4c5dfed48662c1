//! Compiling and rendering content.

use serde_json::{Value as Json, json};
use tagma_channels::{ChannelError, ContentTemplate, kind};
use tagma_core::Value;

fn compile(name: &str, content: Json) -> Result<ContentTemplate, ChannelError> {
    ContentTemplate::compile(kind(name)?, content.as_object().expect("an object"))
}

fn text(value: &str) -> Value {
    Value::Text(value.to_owned())
}

/// The rendered text of a template over at most one tag, or the reason for skipping the person.
fn render(source: &str, value: Value) -> String {
    let template = compile("sandbox", json!({"text": source})).expect(source);
    let content = template.render(&[value], None);
    content.map_or_else(
        |error| error.reason().to_owned(),
        |content| content.text("text").to_owned(),
    )
}

#[test]
fn a_missing_value_needs_a_fallback() {
    for (source, expected) in [
        ("Hi {{ x }}", "missing_value"),
        ("Hi {{ x | upper }}", "missing_value"),
        ("Hi {{ x + 1 }}", "missing_value"),
        ("Hi {{ x ~ '!' }}", "missing_value"),
        ("Hi {{ x | default('there') }}", "Hi there"),
        ("Hi{% if x %} {{ x }}{% endif %}", "Hi"),
        ("{% if x %}{{ x }}{% endif %}", "missing_value"),
    ] {
        assert_eq!(render(source, Value::Null), expected, "{source}");
        assert_eq!(render(source, text("")), expected, "{source}");
    }
}

#[test]
fn values_keep_their_types() {
    let amount = |unscaled| Value::Decimal { unscaled, scale: 2 };
    let set = Value::Set(vec!["a".to_owned(), "b".to_owned()]);
    for (source, value, expected) in [
        ("{{ x + 1 }}", Value::Int(41), "42"),
        ("{{ x }}", amount(120_000), "1200"),
        (
            "{{ x }} {{ '%.2f' | format(x) }}",
            amount(1_250),
            "12.5 12.50",
        ),
        ("{{ 'high' if x > 9.5 else 'low' }}", amount(1_000), "high"),
        ("{{ 'yes' if x else 'no' }}", Value::Bool(false), "no"),
        ("{{ x }}", Value::Date(1), "1970-01-02"),
        ("{{ x | join('、') }}", set, "a、b"),
        ("{{ x }}", text("{{ 1 + 1 }}"), "{{ 1 + 1 }}"),
    ] {
        assert_eq!(render(source, value), expected, "{source}");
    }
}

#[test]
fn the_tags_of_a_template_are_listed() {
    let source = "{# 注释's #}{% for item in Items %}{{ item }}{% endfor %}{{ 姓名 | default('}}顾客') }}\
                  {% raw %}{{ 原样 }}{% endraw %}{{ range }}";
    let data = json!({"n": 7, "c": "{{ 城市2 }}"});
    let content = json!({"text": source, "url": "{{ unsubscribe_url }}", "data": data});
    let template = compile("webhook", content).unwrap();
    assert_eq!(template.tags(), ["items", "range", "城市2", "姓名"]);
    assert!(template.uses_unsubscribe_url());
    let values = [
        Value::Set(vec!["a".to_owned()]),
        text("r"),
        text("上海"),
        Value::Null,
    ];
    let content = template
        .render(&values, Some("https://tagma.example/u/1"))
        .unwrap();
    let expected = json!({
        "text": "a}}顾客{{ 原样 }}r", "url": "https://tagma.example/u/1", "data": {"n": "7", "c": "上海"},
    });
    assert_eq!(content.to_json(), expected);
}

#[test]
fn each_field_is_escaped_for_its_use() {
    let value = [text("<b>&\r\nBcc: x")];
    let content = json!({"subject": "{{ x }}", "text": "{{ x }}", "html": "<p>{{ x }}</p>"});
    let content = compile("email", content)
        .unwrap()
        .render(&value, None)
        .unwrap();
    assert_eq!(content.text("subject"), "<b>&  Bcc: x");
    assert_eq!(content.text("text"), "<b>&\r\nBcc: x");
    assert_eq!(content.text("html"), "<p>&lt;b&gt;&amp;\r\nBcc: x</p>");
    let content = json!({"text": "t", "url": "https://shop.example/?q={{ x }}"});
    let content = compile("webhook", content)
        .unwrap()
        .render(&[text("a&b=/ 中")], None)
        .unwrap();
    assert_eq!(
        content.text("url"),
        "https://shop.example/?q=a%26b%3D%2F%20%E4%B8%AD"
    );
}

#[test]
fn length_and_work_are_limited() {
    assert_eq!(render("{{ x }}", text(&"中".repeat(5_461))).len(), 16_383);
    assert_eq!(render("{{ x }}", text(&"中".repeat(5_462))), "too_long");
    let loops =
        "{% for a in x %}{% for b in x %}{% for c in x %}{% endfor %}{% endfor %}{% endfor %}";
    assert_eq!(
        render(loops, Value::Set(vec!["a".to_owned(); 1_000])),
        "template_error"
    );
    assert_eq!(render("{{ x * 90000000 }}", text("a")), "template_error");
}

#[test]
fn wrong_content_is_rejected_before_any_render() {
    for (content, expected) in [
        (json!({}), "`text` is required"),
        (
            json!({"text": "a", "body": "b"}),
            "unknown content field `body`",
        ),
        (json!({"text": "a\n{{ name"}), "line 2 of `text`"),
        (json!({"text": "{% include 'other' %}"}), "syntax error"),
        (json!({"text": "a", "data": {"k": []}}), "a map of strings"),
        (
            json!({"text": "a".repeat(20_000)}),
            "longer than 16384 bytes",
        ),
        (json!({"text": "a".repeat(300_000)}), "at most 64 fields"),
    ] {
        let error = compile("sandbox", content).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn fuel_is_not_shared_between_renders() {
    let source = "{{ name | default('顾客') }}，您在{{ city }}有 {{ points }} 积分";
    let template = compile("webhook", json!({"title": "{{ name }}", "text": source})).unwrap();
    for points in 0..100_000 {
        let content = template.render(&[text("上海"), text("王芳"), Value::Int(points)], None);
        assert_eq!(
            content.unwrap().text("text"),
            format!("王芳，您在上海有 {points} 积分")
        );
    }
}
