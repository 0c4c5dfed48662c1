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

fn rejection(source: &str) -> String {
    let compiled = compile("sandbox", json!({"text": source}));
    compiled.expect_err("beyond a limit").to_string()
}

#[test]
fn nesting_is_limited_before_compiling() {
    let chain = |part: &str, count| format!("{{{{ x{} }}}}", part.repeat(count));
    let nested = |open: &str, close: &str, count| open.repeat(count) + "x" + &close.repeat(count);
    let brackets = |count| format!("{{{{ {} }}}}", nested("(", ")", count));
    let blocks = |count| nested("{% if x %}", "{% endif %}", count);
    let branches = |count| {
        let branches = "{% elif not x %}".repeat(count);
        format!("{{% if not x %}}{branches}{{% else %}}last{{% endif %}}")
    };
    for (source, expected) in [
        (chain("+1", 256), "257"),
        (chain("*1", 256), "1"),
        (brackets(32), "1"),
        (blocks(32), "x"),
        (branches(500), "last"),
    ] {
        // The stack of a server's threads.
        let thread = std::thread::Builder::new().stack_size(16 << 20);
        let rendered = thread.spawn(move || render(&source, Value::Int(1)));
        assert_eq!(rendered.unwrap().join().unwrap(), expected);
    }
    for part in [
        "+1", "|e", ".a", "[0]", " or 1", "~1or 1", " if 1", " is odd",
    ] {
        for count in [257, 20_000] {
            assert!(rejection(&chain(part, count)).contains("at most 256 operators"));
        }
    }
    for (source, expected) in [
        (format!("{{{{ {}1 }}}}", "not ".repeat(50_000)), "256"),
        (
            format!("{{% set {} = 1 %}}", nested("(", ")", 50_000)),
            "32",
        ),
        (brackets(33), "at most 32 levels"),
        (blocks(33), "at most 32 levels"),
        (branches(501), "at most 500 `elif`"),
        (
            format!("{{{{ [{}] }}}}", "1,".repeat(5_000)),
            "at most 10000",
        ),
        ("{% set not = [1] %}".to_owned(), "cannot be the name"),
    ] {
        let error = rejection(&source);
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn no_value_grows_without_fuel() {
    let doubled = |start: &str, step: &str| {
        let steps = format!("{{% set a = {step} %}}").repeat(60);
        format!("{{% set a = {start} %}}{steps}{{{{ a }}}}")
    };
    for source in [
        "{{ [1] * 99999999 }}",
        "{{ 99999999 * [1] }}",
        "{{ 99999999. // 1 * (1,) | list ~ '' }}",
        "{{ 2 in [1] * 99999999 }}",
        "{{ [1] * 99999999 == [1] * 99999999 }}",
        "{{ [1] | batch(9999, [1] | batch(9999, [1] | batch(9999, 1))) }}",
        "{% filter batch(9999, 'a' * 999999) %}a{% endfilter %}",
        "{{ ('a' * 9999) | list | map('default', 'b' * 999999) | join('c' * 999999) }}",
        "{{ ('a' * 99999) | replace('a', 'b' * 99999) }}",
        "{{ '%999999999s' | format(1) }}",
        &doubled("[1]", "[a, a]"),
        &doubled("[1]", "a, a"),
        &doubled("[1]", "a + a"),
        &doubled("[1]", "a | chain(a)"),
        &doubled("1", "{1: a, 2: a}"),
        &doubled("1", "[a]"),
        &doubled("'a'", "a ~ a"),
    ] {
        let source = format!("{{{{ x }}}}{source}");
        assert_eq!(render(&source, text("a")), "template_error", "{source}");
    }
    assert_eq!(render(&doubled("[]", "a + a"), Value::Null), "[]");
}

#[test]
fn guards_do_not_change_results() {
    let set = || Value::Set(vec!["a".to_owned(), "b".to_owned()]);
    for (source, value, expected) in [
        ("{{ 2 * -x ** 2 * 3 - 1 }}", Value::Int(2), "23"),
        ("{{- '=' * x -}} !", Value::Int(2), "==!"),
        (
            "{{ x * 2 if x is divisibleby x else 0 }}",
            Value::Int(2),
            "4",
        ),
        (
            "{{ x not in [1] and not(x is odd) and 'y' }}",
            Value::Int(2),
            "y",
        ),
        (
            "{% set m = {'a': (x, 2)} %}{{ m.a[0] * m['a'].1 }}",
            Value::Int(3),
            "6",
        ),
        (
            "{% with a = x, b = a * 2 %}{{ b }}{% endwith %}",
            Value::Int(2),
            "4",
        ),
        ("{% set x = x + 1 %}{{ x }}", Value::Int(2), "3"),
        (
            "{% set a | upper %}{{ x }}{% endset %}{{ a }}",
            text("b"),
            "B",
        ),
        (
            "{% filter replace('a', x) %}aa{% endfilter %}",
            text("b"),
            "bb",
        ),
        (
            "{{ '%s%s' | format(*x) }} {{ x | sort(reverse=true) | first }}",
            set(),
            "ab b",
        ),
        (
            "{% for a in x if a > 'a' %}{{ loop.cycle(a, 1) }}{% endfor %}",
            set(),
            "b",
        ),
        (
            "{% for a, b in x | zip(x) %}{{ a ~ b }}{% endfor %}",
            set(),
            "aabb",
        ),
        (
            "{{ x[5:7] | int }}月{{ x[8:10] | int }}日",
            Value::Date(33),
            "2月3日",
        ),
        ("a{{ x[5:7] }}", Value::Null, "missing_value"),
    ] {
        ContentTemplate::check("text", source).expect(source);
        assert_eq!(ContentTemplate::tags_of(source), ["x"], "{source}");
        assert_eq!(render(source, value), expected, "{source}");
    }
}

#[test]
fn tags_are_found_in_a_template_that_cannot_be_compiled() {
    let source = format!(
        "{{{{ 1{} }}}}{{{{ Secret | nothing }}}}",
        "+1".repeat(60_000)
    );
    assert_eq!(ContentTemplate::tags_of(&source), ["secret"]);
}

#[test]
fn dates_and_times_are_formatted_in_a_time_zone() {
    let in_zone = |name: &str, source: &str, value: &Value| {
        ContentTemplate::check("text", source).expect(source);
        let template = compile("sandbox", json!({"text": source})).expect(source);
        let template = template.in_zone(tagma_core::time::zone(name).unwrap());
        let content = template.render(std::slice::from_ref(value), None);
        content.map_or_else(|e| e.reason().to_owned(), |c| c.text("text").to_owned())
    };
    // 2027-03-04T22:30:00Z, and 2027-03-05.
    let time = Value::Timestamp(1_804_199_400_000_000);
    let date = Value::Date(20_882);
    for (source, value, expected) in [
        ("{{ x }}", &time, "2027-03-05 06:30:00"),
        ("{{ x | date }} {{ x | time }}", &time, "2027-03-05 06:30"),
        (
            "{{ x | datetime(zone='Europe/Berlin') }}",
            &time,
            "2027-03-04 23:30",
        ),
        (
            "{% set y = x %}{{ y | time('%H:%M %:z', zone='UTC') }}",
            &time,
            "22:30 +00:00",
        ),
        ("{{ x | date('%-m月%-d日') }}", &date, "3月5日"),
        (
            "{{ x | date(format='%a %d.%m.%Y', zone='America/Lima') }}",
            &date,
            "Fri 05.03.2027",
        ),
        ("{{ '2027-03-04T22:30:00Z' | time }}", &Value::Null, "06:30"),
        ("{{ x | date | default('soon') }}", &Value::Null, "soon"),
        ("{{ x | date }}", &Value::Null, "missing_value"),
        ("{{ x | time }}", &date, "template_error"),
        ("{{ x | date }}", &text("tomorrow"), "template_error"),
    ] {
        assert_eq!(
            in_zone("Asia/Shanghai", source, value),
            expected,
            "{source}"
        );
    }
    // 2026-10-25T01:30:00Z is the second 02:30 of that night in Berlin.
    let repeated = Value::Timestamp(1_792_891_800_000_000);
    let source = "{{ x | time }} {{ x | time(zone='UTC') }}";
    assert_eq!(in_zone("Europe/Berlin", source, &repeated), "02:30 01:30");
}

#[test]
fn money_is_exact() {
    let amount = |unscaled, scale| Value::Decimal { unscaled, scale };
    let large = || amount(1_234_567_890_123_456_789, 2);
    for (source, value, expected) in [
        ("{{ x | money }}", amount(1_990, 2), "19.90"),
        ("{{ x | money }}", Value::Int(0), "0.00"),
        ("{{ x | money('¥') }}", amount(-150_000, 2), "-¥1,500.00"),
        ("{{ x | money }}", amount(999_995, 3), "1,000.00"),
        ("{{ x | money }}", amount(-1_005, 3), "-1.01"),
        ("{{ x | money }}", amount(-4, 3), "0.00"),
        ("{{ x | money }}", large(), "12,345,678,901,234,567.89"),
        (
            "{{ x | default(0) | money(thousands='') }}",
            large(),
            "12345678901234567.89",
        ),
        (
            "{{ x | money(decimals=0) }}",
            amount(1_234_567, 1),
            "123,457",
        ),
        (
            "{{ x | money(thousands='.', point=',') }} €",
            amount(123_450, 2),
            "1.234,50 €",
        ),
        ("{{ (x * 1.1) | money }}", amount(115, 2), "1.27"),
        ("{{ -x | money }}", amount(250, 2), "-2.50"),
        ("{{ x | money if x > 1 }}", amount(250, 2), "2.50"),
        ("{{ x | default(0) | money }}", Value::Null, "0.00"),
        ("{{ x | money }}", Value::Null, "missing_value"),
        ("{{ x | money }}", text("much"), "template_error"),
    ] {
        ContentTemplate::check("text", source).expect(source);
        assert_eq!(render(source, value), expected, "{source}");
    }
}

#[test]
fn unknown_names_are_rejected_without_a_render() {
    for (source, expected) in [
        (
            "a\n{% if x %}{{ x | nope }}{% endif %}",
            "line 2 of `text`: unknown filter `nope`",
        ),
        (
            "{{ x | dateformat }}",
            "use `date`, `time`, `datetime` or `money`",
        ),
        ("{% filter nope %}{% endfilter %}", "unknown filter `nope`"),
        ("{{ x | map('nope') }}", "unknown filter `nope`"),
        ("{{ x is not nope }}", "unknown test `nope`"),
        ("{{ x | select('nope') }}", "unknown test `nope`"),
        ("{{ x | rejectattr('a', 'nope') }}", "unknown test `nope`"),
        ("{{ range(x) }}", "unknown function `range`"),
        ("{{ x.upper() }}", "unknown function `upper`"),
        ("{{ x | date('%Q') }}", "unknown `%` code"),
        ("{{ x | time(zone='Mars') }}", "Mars"),
        ("{{ x | money(digits=1) }}", "digits"),
        ("{{ x | money(thousands='.') }}", "must differ"),
    ] {
        let error = ContentTemplate::check("text", source).expect_err(source);
        assert!(error.to_string().contains(expected), "{error}");
    }
    // A stored message still renders for people who do not reach the filter.
    let stored = "Hi{% if x %}{{ x | nope }}{% endif %}";
    assert_eq!(render(stored, Value::Null), "Hi");
}
