//! What a caller's grant permits, and what no grant does.

use anyhow::{Context, Result};
use serde_json::{Value, json};

use super::{
    super::{
        matrix::ROLES,
        store::{Customer, RAW_PHONE, Store},
    },
    assistant::{Assistant, texts, tool_call},
    shoppers::{CARD, MARKER, count},
    tools::{FUNNEL, LAPSED, PAYMENTS, is_lapsed},
};

/// Each tool with the permissions that it needs, and arguments that name nothing hidden.
fn calls(delivery: &str) -> [(&'static str, &'static str, Value); 13] {
    let draft = json!({"expression": LAPSED, "title": "Lapsed"});
    [
        ("segment_language", "", json!({})),
        (
            "search_tags",
            "browse",
            json!({"query": "illness wealth 0"}),
        ),
        ("search_values", "browse count", json!({"tag": "hobby"})),
        ("describe_tables", "browse", json!({})),
        ("search_audiences", "browse", json!({})),
        ("count_audience", "count", json!({"expression": LAPSED})),
        ("save_draft_audience", "count define_segments", draft),
        (
            "explain_audience",
            "count",
            json!({"expression": LAPSED, "limit": 200}),
        ),
        (
            "compare_audiences",
            "count",
            json!({"expressions": [LAPSED, "is_vip"]}),
        ),
        ("analyze_funnel", "count", json!({"funnel": FUNNEL})),
        ("analyze_events", "count", json!({"rows": PAYMENTS})),
        ("list_campaigns", "deliver", json!({})),
        (
            "campaign_report",
            "deliver count",
            json!({"delivery": delivery}),
        ),
    ]
}

fn assert_no_identifier(tool: &str, result: &Value) {
    let text = result.to_string();
    for marker in [RAW_PHONE, MARKER, CARD, "rawid"] {
        assert!(!text.contains(marker), "{tool} has `{marker}`: {text}");
    }
}

pub(super) fn each_role_can_call_the_tools_of_its_permissions(
    store: &Store,
    admin: &Assistant,
    delivery: &str,
) -> Result<()> {
    let list = json!({"jsonrpc": "2.0", "id": 1, "method": "tools/list"}).to_string();
    let listed: Value = serde_json::from_str(&admin.send(admin.request(&list))?.2)?;
    let tools = calls(delivery).map(|(tool, ..)| tool);
    assert_eq!(texts(&listed["result"]["tools"], "name"), tools);
    for (role, permissions, clearance) in ROLES.into_iter().chain([("collector", "collect", 1)]) {
        let assistant = admin.with(store.session(&["--role", role])?);
        let has = |needed: &str| permissions.split_whitespace().any(|one| one == needed);
        let mut seen = String::new();
        for (tool, needs, arguments) in calls(delivery) {
            let result = assistant.attempt(tool, arguments)?;
            let expected = (!needs.split_whitespace().all(has)).then_some("permission_denied");
            let kind = result["error"]["kind"].as_str();
            assert_eq!(kind, expected, "{role} calls {tool}: {result}");
            assert_no_identifier(tool, &result);
            seen.push_str(&result.to_string());
        }
        assert_eq!(seen.contains("wealth"), clearance >= 2, "{role}: {seen}");
        assert_eq!(seen.contains("illness"), clearance >= 3, "{role}: {seen}");
    }
    Ok(())
}

pub(super) fn even_an_admin_gets_no_identifier(admin: &Assistant) -> Result<()> {
    let mut calls = vec![("search_tags", json!({"query": "priv 1380 7700 name nick"}))];
    for tag in [
        "full_name",
        "name_copy",
        "card",
        "card_copy",
        "backup_phone",
        "nickname",
    ] {
        let tags = json!([tag]);
        calls.extend([
            ("search_values", json!({"tag": tag})),
            ("search_values", json!({"tag": tag, "query": "7"})),
            (
                "explain_audience",
                json!({"expression": LAPSED, "tags": tags}),
            ),
            (
                "compare_audiences",
                json!({"expressions": ["ltv = 0", "ltv < 1"], "tags": tags}),
            ),
            ("analyze_funnel", json!({"funnel": FUNNEL, "tags": tags})),
        ]);
    }
    for (table, column) in [
        ("events", "referrer"),
        ("events", "device"),
        ("profiles", "full_name"),
    ] {
        let guess = format!("EXISTS (SELECT 1 FROM {table} WHERE {column} = 'priv')");
        calls.push(("count_audience", json!({"expression": guess})));
        calls.push(("search_values", json!({"table": table, "column": column})));
    }
    calls.extend([
        (
            "count_audience",
            json!({"expression": "nickname = 'priv' OR full_name = 'priv'"}),
        ),
        (
            "analyze_events",
            json!({"rows": PAYMENTS, "split_column": "referrer"}),
        ),
        (
            "analyze_events",
            json!({"rows": PAYMENTS, "split_column": "device"}),
        ),
        (
            "analyze_events",
            json!({"rows": PAYMENTS, "split_tag": "nickname"}),
        ),
    ]);
    let by_name = json!({
        "rows": "EXISTS (SELECT 1 FROM profiles)",
        "time_column": "last_order",
        "split_column": "full_name",
    });
    calls.push(("analyze_events", by_name));
    for (tool, arguments) in calls {
        let result = admin.call(tool, arguments.clone())?;
        assert_no_identifier(tool, &result);
        assert!(result["withheld"].is_string(), "{arguments}: {result}");
    }
    a_code_cannot_be_summed(admin)?;
    raw_identifiers_do_not_exist(admin)
}

fn a_code_cannot_be_summed(admin: &Assistant) -> Result<()> {
    let arguments = json!({
        "rows": "EXISTS (SELECT 1 FROM profiles)",
        "time_column": "last_order",
        "measure": "sum",
        "column": "card",
        "audience": "ltv = 0",
    });
    let error = admin.error("analyze_events", arguments)?;
    assert!(error.to_string().contains("names or codes"), "{error}");
    Ok(())
}

fn raw_identifiers_do_not_exist(admin: &Assistant) -> Result<()> {
    // The command line shows these to the same token.
    let shown = admin
        .session
        .ask(&["sql", "SELECT rawid_copy FROM people"])?;
    assert!(shown.to_string().contains(RAW_PHONE));
    let hidden = [
        json!({"tag": "rawid_copy"}),
        json!({"table": "members", "column": "mobile"}),
    ];
    for arguments in hidden {
        let over_http = admin.attempt("search_values", arguments.clone())?;
        let lines = admin.on_standard_input(&[tool_call(1, "search_values", &arguments)])?;
        assert_eq!(lines[0]["result"]["structuredContent"], over_http);
        let message = over_http["error"]["message"].to_string();
        assert!(message.contains("does not exist"), "{over_http}");
    }
    Ok(())
}

pub(super) fn a_scoped_caller_sees_the_same_as_through_grpc(
    store: &Store,
    admin: &Assistant,
) -> Result<()> {
    let session = store.session(&["--role", "marketer", "--scope", "store = 'north'"])?;
    let scoped = admin.with(session.clone());
    let arguments = json!({"expression": LAPSED});
    let counted = scoped.call("count_audience", arguments.clone())?;
    let expected = count(|one| is_lapsed(one) && Customer(one).store() == "north");
    assert_eq!(counted["count"], expected);
    let through_grpc = session.ask(&["count", LAPSED])?;
    for key in ["count", "population"] {
        assert_eq!(counted[key], through_grpc[key]);
    }
    let lines = scoped.on_standard_input(&[tool_call(1, "count_audience", &arguments)])?;
    assert_eq!(lines[0]["result"]["structuredContent"]["count"], expected);

    let tags = scoped.call("search_tags", json!({"limit": 200}))?;
    let through_grpc = session.ask(&["tag", "list"])?;
    assert_eq!(
        texts(&tags["tags"], "name"),
        texts(&through_grpc["tags"], "name")
    );
    let tables = scoped.call("describe_tables", json!({}))?;
    let through_grpc = session.ask(&["table", "list"])?;
    let through_grpc = through_grpc["tables"].as_array().context("no tables")?;
    for (position, table) in through_grpc.iter().enumerate() {
        let columns = json!(texts(&table["columns"], "name"));
        assert_eq!(tables["tables"][position]["columns"], columns);
    }
    let members = scoped.call("describe_tables", json!({"table": "members"}))?;
    assert_eq!(
        texts(&members["columns"], "name"),
        ["store", "age", "hobby"]
    );
    assert_eq!(members["summary"]["people"], counted["population"]);

    let stores = scoped.call("search_values", json!({"tag": "store"}))?;
    assert_eq!(texts(&stores["values"], "value"), ["north"]);
    let outside = scoped.call("count_audience", json!({"expression": "store = 'south'"}))?;
    assert_eq!(
        texts(&outside["unknown_values"][0]["nearest"], "value"),
        ["north"]
    );

    let draft = scoped.call(
        "save_draft_audience",
        json!({"expression": LAPSED, "title": "北区"}),
    )?;
    assert_eq!(draft["count"], expected);
    let actor = session.ask(&["whoami"])?["actor"].clone();
    let changes = store
        .admin
        .ask(&["audit", "list", "--category", "change"])?;
    let newest = &changes["records"][0];
    assert_eq!(
        json!([newest["actor"], newest["action"]]),
        json!([actor, "CatalogService/Apply"])
    );
    assert_eq!(newest["address"], "127.0.0.1");
    Ok(())
}
