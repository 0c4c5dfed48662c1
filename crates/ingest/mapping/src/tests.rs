//! The shipped templates, mapped to tables like those of a first upload.

use std::collections::BTreeMap;

use tagma_core::{
    business_event::BusinessEvent,
    document::{Document, declared_tables, parse_documents},
    schema::{Name, TagKind},
};

use crate::{Destination, DocumentState, MappedDocument, MappedProject, Template};

const UPLOADED: &str = "
table: 会员名单
kind: attributes
identifiers: {phone: 手机号}
columns: {姓名: text, 城市: text, 注册门店: text, 注册日期: date, 同意营销: bool}
---
table: 订单明细
kind: keyed
key: [订单号, 商品名称]
time: 下单时间
identifiers: {phone: 手机号}
columns: {订单号: text, 下单时间: timestamp, 门店: text, 品类: text, 商品名称: text, 数量: int,
  优惠金额: int, 实付金额_元: float}
";

const WEB: &str = "
table: web
kind: events
time: at
event: action
identifiers: {phone: phone}
columns: {at: timestamp, action: text, order: text, total: int}
";

const PAID: &str = "
business_event: paid
kind: purchase
sources:
  - name: till
    table: 订单明细
    occurrence: 订单号
    amount: 实付金额_元
    status: {value: 状态, counted: [已完成]}
    lookups: [{table: 目录, on: {商品名称: 名称}}]
    properties: {类目: 目录.类目}
";

macro_rules! template {
    ($name:literal) => {{
        macro_rules! file {
            ($file:literal) => {
                include_str!(concat!(
                    "../../../interfaces/demo/templates/",
                    $name,
                    "/",
                    $file,
                    ".yaml"
                ))
            };
        }
        let definitions = [
            file!("tables"),
            file!("events"),
            file!("tags"),
            file!("segments"),
            file!("profiles"),
        ];
        Template::parse(&definitions, &[file!("campaigns"), file!("dashboards")]).unwrap()
    }};
}

fn destination(tables: &str) -> Destination {
    Destination {
        tables: declared_tables(tables),
        allows_campaigns: true,
        ..Destination::default()
    }
}

fn choices(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    let owned = |(key, value): &(&str, &str)| ((*key).to_owned(), (*value).to_owned());
    pairs.iter().map(owned).collect()
}

fn targets(mapped: &MappedProject) -> Vec<String> {
    let mut found = Vec::new();
    for table in &mapped.tables {
        for field in [&table.table]
            .into_iter()
            .chain(&table.columns)
            .chain(&table.events)
        {
            found.push(format!(
                "{}={}",
                field.key,
                field.target.as_deref().unwrap_or("")
            ));
        }
    }
    found
}

fn find<'m>(mapped: &'m MappedProject, name: &str) -> &'m MappedDocument {
    mapped
        .documents
        .iter()
        .find(|one| one.name == name)
        .expect(name)
}

/// The JSON of a new document, or its state, and the keys of what is missing.
fn outcome<'m>(mapped: &'m MappedProject, name: &str) -> (String, Vec<&'m str>) {
    let document = find(mapped, name);
    let state = match &document.state {
        DocumentState::New(node) => node.to_json(),
        other => format!("{other:?}"),
    };
    (
        state,
        document
            .missing
            .iter()
            .map(|one| one.key.as_str())
            .collect(),
    )
}

#[track_caller]
fn check(mapped: &MappedProject, name: &str, part: &str, missing: &[&str]) {
    let (state, found) = outcome(mapped, name);
    assert!(state.contains(part), "{state}");
    assert_eq!(found, missing);
}

#[test]
fn two_uploads_get_the_store_half_of_retail() {
    let mapped = template!("retail")
        .map(&destination(UPLOADED), &choices(&[]))
        .unwrap();
    let expected = "members=会员名单 members.name=姓名 members.store=注册门店 members.joined_on=注册日期 \
                    members.consent=同意营销 store_sales=订单明细 store_sales.store=门店 \
                    store_sales.category=品类 store_sales.amount=实付金额_元 online_events=";
    assert_eq!(targets(&mapped).join(" "), expected);
    check(
        &mapped,
        "home_store",
        r#""source":"会员名单.注册门店""#,
        &[],
    );
    check(&mapped, "store_rfm", "source IN ('订单明细')", &[]);
    check(&mapped, "follow_up", r#""table":"purchase""#, &[]);
    let online = ["online_events"];
    for name in [
        "online_spend",
        "online_only",
        "online_to_store",
        "online_conversion",
    ] {
        check(&mapped, name, "LeftOut", &online);
    }
    check(&mapped, "purchase", r#""amount":"实付金额_元""#, &online);
    check(&mapped, "days_since_purchase", r#""table":"purchase""#, &[]);
    let tiles = r#"{"view":"revenue_by_store","width":6,"height":2},{"view":"store_repurchase""#;
    check(&mapped, "retail_dashboard", tiles, &online);
    check(
        &mapped,
        "revenue_by_store",
        r#""split_column":"store""#,
        &[],
    );
    let eligible = r#""eligible":{"table":"purchase""#;
    check(&mapped, "predicted_churn", eligible, &[]);
}

#[test]
fn a_missing_column_leaves_out_its_dependents() {
    let none = choices(&[("members.consent", "")]);
    let mapped = template!("retail")
        .map(&destination(UPLOADED), &none)
        .unwrap();
    for name in ["marketing_consent", "follow_up", "predicted_sensitivity"] {
        check(&mapped, name, "LeftOut", &["members.consent"]);
    }
    assert!(mapped.documents.iter().all(|one| one.kind != "channel"));
}

#[test]
fn events_are_renamed_or_stand_for_every_row() {
    let mut existing = destination(&format!("{UPLOADED}---{WEB}"));
    let events = ["page_view", "purchase"].map(str::to_owned).to_vec();
    existing.events.insert(Name::new("web").unwrap(), events);
    let chosen = choices(&[
        ("online_events.category", "ORDER"),
        ("store_sales", "订单明细"),
    ]);
    let mapped = template!("retail").map(&existing, &chosen).unwrap();
    check(&mapped, "online_spend", "source IN ('web')", &[]);
    let cart = ["online_events:cart"];
    check(
        &mapped,
        "online_interest",
        r#""event":["page_view"]"#,
        &cart,
    );
    check(&mapped, "online_conversion", "LeftOut", &cart);
    check(&mapped, "purchase", "event = 'purchase'", &[]);
    check(&mapped, "purchase", r#""category":"\"order\"""#, &[]);

    let chosen = choices(&[("online_events", "web"), ("online_events:cart", "it's")]);
    let mapped = template!("retail").map(&existing, &chosen).unwrap();
    let steps = "web, event = 'page_view', event = 'it''s', event = 'purchase'";
    check(&mapped, "online_conversion", steps, &[]);

    let chosen = choices(&[("online_events", "订单明细")]);
    let mapped = template!("retail").map(&existing, &chosen).unwrap();
    check(&mapped, "online_spend", "source IN ('订单明细')", &[]);
    check(&mapped, "store_spend", "LeftOut", &["store_sales"]);
}

#[test]
fn existing_definitions_are_kept_and_used_if_their_kind_fits() {
    let mut existing = destination(UPLOADED);
    existing.tags.insert("online_spend".into(), TagKind::Int);
    existing.tags.insert("home_store".into(), TagKind::Bool);
    existing.others.insert(("segment", "high_value".into()));
    let template = template!("retail");
    let mapped = template.map(&existing, &choices(&[])).unwrap();
    check(&mapped, "online_spend", "Exists", &[]);
    check(&mapped, "high_value", "Exists", &[]);
    check(&mapped, "online_only", "shopping_channel", &[]);
    check(&mapped, "follow_up", "LeftOut", &["home_store"]);
    let conflicts = ["tag home_store", "tag online_spend", "segment high_value"];
    assert_eq!(template.conflicts(&existing), conflicts);

    (existing.allows_campaigns, existing.has_name_tag) = (false, true);
    let mapped = template.map(&existing, &choices(&[])).unwrap();
    check(&mapped, "member_name", "Exists", &[]);
    assert_eq!(
        find(&mapped, "follow_up").missing[0].kind.name(),
        "permission"
    );
}

#[test]
fn health_values_stay_sensitive_and_sample_tests_are_dropped() {
    let table = "{table: t, kind: events, time: at, identifiers: {id: id}, \
                 columns: {at: date, 收缩压: int, 肤质: text}}";
    let mapped = template!("health").map(&destination(table), &choices(&[("checkups", "t")]));
    check(
        &mapped.unwrap(),
        "systolic",
        r#""sensitivity":"sensitive""#,
        &[],
    );
    let mapped = template!("beauty").map(&destination(table), &choices(&[("skin_tests", "t")]));
    let (json, _) = outcome(&mapped.unwrap(), "skin_type");
    assert!(json.contains("肤质") && !json.contains("tests"), "{json}");
}

#[test]
fn wrong_choices_are_rejected() {
    let template = template!("retail");
    let orders = ("online_events", "订单明细");
    for (chosen, id) in [
        (&[("sales", "订单明细")][..], "mapping_unknown_key"),
        (&[("members", "订单明细")], "mapping_unsuitable"),
        (&[("store_sales.amount", "门店")], "mapping_unsuitable"),
        (&[orders, ("online_events:view", "a")], "mapping_unsuitable"),
        (
            &[
                orders,
                ("online_events:view", "*"),
                ("online_events:cart", "*"),
            ],
            "mapping_same_event",
        ),
    ] {
        let error = template.map(&destination(UPLOADED), &choices(chosen));
        let message = tagma_core::ToMessage::to_message(&error.unwrap_err());
        assert_eq!(message.diagnostic.id, id);
    }
}

/// Orders with a catalogue, and a purchase over them.
fn shop() -> (Destination, BusinessEvent) {
    let catalogue =
        "{table: 目录, kind: reference, key: [名称], columns: {名称: text, 类目: text}}";
    let tables = format!(
        "{}---{WEB}---\n{catalogue}",
        UPLOADED.replace("品类", "状态")
    );
    let Document::BusinessEvent(event) = parse_documents(PAID, "paid.yaml").unwrap().remove(0)
    else {
        panic!("not an event");
    };
    (destination(&tables), *event)
}

#[test]
fn a_saved_purchase_is_used_as_it_is() {
    let (mut existing, event) = shop();
    existing.business_events.push(event);
    let template = template!("retail");
    let chosen = choices(&[
        ("store_sales.amount", "数量"),
        ("online_events:order", "pay"),
    ]);
    assert!(
        template
            .undefined_purchase_tables(&existing, &chosen)
            .unwrap()
            .is_empty()
    );
    let mapped = template.map(&existing, &chosen).unwrap();
    check(&mapped, "paid", "Exists", &[]);
    check(
        &mapped,
        "retail_revenue",
        r#"["paid.sales","paid.net_sales"]"#,
        &[],
    );
    check(&mapped, "store_rfm", "source IN ('till')", &[]);
    check(&mapped, "categories_bought", r#"\"类目\" AS category"#, &[]);
    check(&mapped, "revenue_by_store", "LeftOut", &["store"]);
    check(&mapped, "online_spend", "LeftOut", &["web"]);
    assert_eq!(mapped.notes[1].diagnostic.id, "template_amount_defined");
}

#[test]
fn a_proposed_purchase_keeps_its_statuses_and_yields_to_a_choice() {
    let (mut existing, event) = shop();
    existing.proposed_purchase = Some(event);
    let chosen = choices(&[("store_sales.amount", "数量"), ("online_events", "")]);
    let mapped = template!("retail").map(&existing, &chosen).unwrap();
    for part in [
        r#""confirmed":false"#,
        "已完成",
        "订单号",
        r#""amount":"数量""#,
    ] {
        check(&mapped, "purchase", part, &["online_events"]);
    }
}
