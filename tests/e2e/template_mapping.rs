//! Project templates over a user's own files.

use std::fs;

use anyhow::{Context, Result};
use chrono::{Days, Utc};
use serde_json::Value;
use tagma_tests::harness::{Server, wait_until};

const LAYERS: [&str; 5] = ["new", "high_potential", "active", "at_risk", "dormant"];

fn day(ago: u64) -> String {
    (Utc::now().date_naive() - Days::new(ago)).to_string()
}

fn path(server: &Server, name: &str) -> String {
    server.folder().join(name).display().to_string()
}

fn load(server: &Server, table: &str, csv: &str, flags: &[&str]) -> Result<Value> {
    let file = path(server, "rows.csv");
    fs::write(&file, csv)?;
    let load = ["load", &file, "--table", table];
    server.client().ask(&[&load[..], flags].concat())
}

fn init(server: &Server, template: &str, directory: &str, flags: &[&str]) -> Result<Value> {
    let directory = path(server, directory);
    let init = ["init", "--use-tables", "--template", template, &directory];
    server.client().ask(&[&init[..], flags].concat())
}

fn names<'a>(answer: &'a Value, kind: &str, state: &str) -> Vec<&'a str> {
    let documents = answer["documents"].as_array().into_iter().flatten();
    let wanted = documents.filter(|one| one["kind"] == kind && one["state"] == state);
    wanted.filter_map(|one| one["name"].as_str()).collect()
}

fn layer_sizes(server: &Server) -> Result<Vec<u64>> {
    let size = |layer| server.client().count(&format!("segment('layer_{layer}')"));
    LAYERS.into_iter().map(size).collect()
}

/// K1 to K9 top up twice 700 days ago, with a gift and shipping. K0 is new, and K10 never paid. K1
/// and K2 spend most, K3 to K5 bought lately, K6 `lapsed` days ago, and the others never again.
fn members_and_receipts(lapsed: u64) -> Result<Server> {
    let server = Server::start_with(&["--shards", "1", "--timezone", "UTC"])?;
    let members = (0..11).map(|n| format!("K{n},客{n},{}\n", if n == 9 { 5000 } else { 0 }));
    let members = format!("客户编号,姓名,卡里还有\n{}", String::from_iter(members));
    let flags = ["--kind=attributes", "--id=客户编号", "--create"];
    load(&server, "会员档案", &members, &flags)?;
    let mut rows = "收费单号,收费时间,客户编号,项目名称,实收金额,状态\n".to_owned();
    for n in 1..10 {
        for order in ["A", "B"] {
            for line in ["储值卡充值,500", "面膜,0", "运费,10"] {
                rows += &format!("{order}{n},{},K{n},{line},已完成\n", day(700));
            }
        }
    }
    let recent = [100, 9000, 9000, 200, 300, 400, 50];
    for (n, amount) in recent.into_iter().enumerate() {
        let day = day(if n == 6 { lapsed } else { 10 });
        rows += &format!("C{n},{day},K{n},水光针,{amount},已完成\n");
    }
    rows += &format!("D7,{},K7,水光针,800,已取消\n", day(5));
    let flags = ["--id=客户编号", "--time=收费时间", "--create"];
    load(&server, "收银明细", &rows, &flags)?;
    Ok(server)
}

#[test]
fn members_and_receipts_give_each_template_layers_audiences_and_a_dashboard() -> Result<()> {
    let lapses = [
        ("clinic", 90),
        ("beauty", 150),
        ("retail", 90),
        ("health", 400),
    ];
    for (template, lapsed) in lapses {
        let server = members_and_receipts(lapsed)?;
        let client = server.client();
        let answer = init(&server, template, "project", &["--install"])?;
        assert!(!answer.to_string().contains("suitable columns"), "{answer}");
        assert_eq!(layer_sizes(&server)?, [1, 2, 3, 1, 3], "{template}");
        assert_eq!(client.count("favorite_product IS NOT NULL")?, 7);
        assert_eq!(client.count("favorite_product = '水光针'")?, 7);
        assert_eq!(client.count("next_offer = '水光针'")?, 11);
        assert_eq!(client.count("segment('layer_never_paid')")?, 1);
        assert_eq!(names(&answer, "template", "new"), ["member_overview"]);
        let dashboards = client.ask(&["get", "dashboard"])?;
        assert_eq!(dashboards["dashboards"][0]["name"], "business_dashboard");
        let campaigns = names(&answer, "campaign", "new");
        assert_eq!(campaigns.len(), LAYERS.len());
        client.fails_with(&["campaign", "start", "wake_dormant"], "`task_owner`")?;
        client.ask(&["tag", "set", "task_owner", "ann", "--person", "客户编号:K0"])?;
        for campaign in campaigns {
            let shown = client.ask(&["campaign", "show", campaign])?;
            assert_eq!(shown["state"], "draft");
            client.ask(&["campaign", "start", campaign])?;
        }
        let task = client.ask(&["campaign", "test", "wake_dormant"])?;
        assert!(task.to_string().contains("推荐您试试水光针"), "{task}");
    }
    Ok(())
}

#[test]
fn a_new_source_upgrades_the_parts_that_were_not_edited() -> Result<()> {
    let server = members_and_receipts(90)?;
    let client = server.client();
    init(&server, "clinic", "first", &["--install"])?;
    let again = init(&server, "clinic", "again", &["--dry-run"])?;
    let states = again["documents"].as_array().context("documents")?;
    let is_settled = |one: &Value| one["state"] == "exists" || one["state"] == "left_out";
    assert!(states.iter().all(is_settled), "{again}");

    let own = "{tag: credit, source: 会员档案.卡里还有}\n---\n\
               {tag: visits_365d, aggregate: {table: purchase, days: 360, function: count}}";
    fs::write(path(&server, "own.yaml"), own)?;
    client.ask(&["apply", "-f", &path(&server, "own.yaml")])?;
    let header = "划扣单号,划扣时间,客户编号,项目名称,划扣金额,状态\n";
    let rows = format!("{header}H1,{},K8,光子嫩肤,0,正常\n", day(3));
    let flags = ["--id=客户编号", "--time=划扣时间", "--create"];
    load(&server, "划扣记录", &rows, &flags)?;
    let flags = ["--install", "--map=members.balance=卡里还有"];
    let answer = init(&server, "clinic", "second", &flags)?;
    let upgraded = names(&answer, "tag", "outdated");
    for tag in ["credit", "last_visit", "customer_layer", "next_offer"] {
        assert!(upgraded.contains(&tag), "{answer}");
    }
    assert!(names(&answer, "tag", "exists").contains(&"visits_365d"));
    assert_eq!(names(&answer, "tag", "new"), [""; 0]);
    assert_eq!(names(&answer, "view", "new"), ["consumed_30d"]);
    assert!(names(&answer, "view", "outdated").contains(&"business_dashboard"));
    assert_eq!(client.count("favorite_product = '光子嫩肤'")?, 1);
    // K9 has a balance, and only K8 was treated.
    assert_eq!(layer_sizes(&server)?, [1, 1, 1, 0, 7]);

    let rows = format!("{header}H2,{},K7,光子嫩肤,300,正常\n", day(90));
    load(&server, "划扣记录", &rows, &[])?;
    wait_until("the layers follow the upload", || {
        let sizes = layer_sizes(&server)?;
        let has_followed = sizes == [1, 1, 1, 1, 6];
        Ok(has_followed.then_some(()).ok_or(format!("{sizes:?}")))
    })
}

#[test]
fn choices_steer_the_purchase_and_other_tables_fit_beside_it() -> Result<()> {
    let server = Server::start_with(&["--shards", "1"])?;
    let client = server.client();
    let rows = ["100,70,completed", "900,1,refunded", "500,1,cancelled"];
    let rows = rows.map(|row| format!("ann,{},{row}\n", day(2))).concat();
    let flags = ["--id=id", "--time=at", "--create"];
    let csv = format!("id,at,amount,margin,status\n{rows}");
    load(&server, "till", &csv, &flags)?;

    let health = path(&server, "health");
    client.ask(&["init", "--template", "health", &health, "--install"])?;
    assert_eq!(client.count("TRUE")?, 1);
    assert_eq!(client.count("EXISTS (SELECT 1 FROM checkups)")?, 0);
    let note = |answer: &Value, text: &str| answer["notes"].to_string().contains(text);
    let flags = ["--dry-run", "--map=purchase=till"];
    let answer = init(&server, "retail", "saved", &flags)?;
    assert!(note(&answer, "`package_order` already defines"), "{answer}");

    let server = Server::start_with(&["--shards", "1"])?;
    let client = server.client();
    load(&server, "till", &csv, &["--id=id", "--time=at", "--create"])?;
    for (choice, expected) in [
        ("--map=purchase.amount=status", "one of amount, margin"),
        ("--map=purchase.amonut=margin", "reads no table"),
    ] {
        let wrong = ["init", "--template=retail", "--map=purchase=till", choice];
        client.fails_with(&wrong, expected)?;
    }
    let csv = format!(
        "id,at,status\nann,{0},completed\nann,{0},cancelled\n",
        day(1)
    );
    load(&server, "door", &csv, &["--id=id", "--time=at", "--create"])?;
    let flags = [
        "--install",
        "--map=visit=door",
        "--map=purchase=till",
        "--map=purchase.amount=margin",
    ];
    init(&server, "retail", "retail", &flags)?;
    assert_eq!(client.count("total_spend = 70 AND visits_365d = 1")?, 1);
    let shown = client.ask(&["campaign", "show", "wake_dormant"])?;
    assert_eq!(shown["title"], "Wake dormant customers");
    Ok(())
}
