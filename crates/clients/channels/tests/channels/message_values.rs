//! Coupon codes and event properties in templates.

use serde_json::json;
use tagma_channels::{ContentTemplate, EventProperties, MessageValues, kind};
use tagma_core::Value;

/// Has a code `<POOL&1>` of every pool, and the event's properties if it is known.
struct Values(Option<Vec<(String, Value)>>);

impl MessageValues for Values {
    fn coupon(&self, pool: &str) -> Option<String> {
        Some(format!("<{pool}&1>"))
    }

    fn event(&self, name: &str) -> Value {
        EventProperties(self.0.as_deref().unwrap_or_default()).event(name)
    }

    fn lacks_event(&self) -> bool {
        self.0.is_none()
    }
}

/// The text and the used pools, or the reason for skipping. The only tag has the value `tag`.
fn render(source: &str, values: &Values) -> (String, Vec<String>) {
    ContentTemplate::check("text", source).expect(source);
    let content = json!({"text": source});
    let content = content.as_object().expect("an object");
    let template = ContentTemplate::compile(kind("sandbox").expect("a kind"), content);
    let tags = [Value::Text("tag".to_owned())];
    match template.expect(source).render_with(&tags, values) {
        Ok(rendered) => (rendered.content.text("text").to_owned(), rendered.coupons),
        Err(error) => (error.reason().to_owned(), Vec::new()),
    }
}

#[test]
fn a_pool_is_used_only_if_its_call_is_evaluated() {
    for (source, text, pools) in [
        (
            "{{coupon('A')}} {{ coupon(\"a\") }}",
            "<a&1> <a&1>",
            &["a"][..],
        ),
        (
            "{{ coupon('a') if not x else coupon('春') }}",
            "<春&1>",
            &["春"],
        ),
        ("{% if not x %}{{ coupon('a') }}{% endif %}-", "-", &[]),
        ("{% set c = coupon('a') | upper %}{{ c }}", "<A&1>", &["a"]),
        ("{{ coupon }}{# coupon('a') #}", "tag", &[]),
    ] {
        let (rendered, used) = render(source, &Values(None));
        assert_eq!(rendered, text, "{source}");
        assert_eq!(used, pools, "{source}");
    }
    for source in ["{{ coupon(x) }}", "{{ coupon('a' ~ x) }}", "{{ coupon() }}"] {
        let error = ContentTemplate::check("text", source).expect_err(source);
        assert!(error.to_string().contains("fixed string"), "{error}");
    }
}

#[test]
fn properties_of_an_event_are_like_tags() {
    let known = Values(Some(vec![
        ("门店".to_owned(), Value::Text("徐汇".to_owned())),
        ("amount".to_owned(), Value::Int(1_200)),
        ("at".to_owned(), Value::Timestamp(3_600_000_000)),
    ]));
    for (source, text, placeholder) in [
        ("{{ event.门店 }}", "徐汇", "[门店]"),
        ("{{ event.Amount | money }}", "1,200.00", "0.00"),
        ("{{ event.at | time }}", "01:00", "00:00"),
        ("{{ event.other }}", "missing_value", "[other]"),
        ("{{ event.other | default('-') }}", "-", "[other]"),
        ("{{ event }}", "tag", "tag"),
        ("{% set event = {'at': 1} %}{{ event.at }}", "1", "1"),
    ] {
        assert_eq!(render(source, &known).0, text, "{source}");
        assert_eq!(render(source, &Values(None)).0, placeholder, "{source}");
    }
}

#[test]
fn inputs_are_known_without_a_render_and_are_no_tags() {
    let source = "{% if a %}{{ coupon('Gifts') }}{{ event.Store }}{% endif %}{{ b.event.c }}";
    let inputs = ContentTemplate::inputs_of(source);
    assert_eq!(Vec::from_iter(inputs.coupons), ["gifts"]);
    assert_eq!(Vec::from_iter(inputs.event), ["store"]);
    assert_eq!(ContentTemplate::tags_of(source), ["a", "b"]);
}
