//! A marketer uploads the next export, and staff read a customer's totals and orders.

use std::{collections::BTreeMap, fmt::Write};

use anyhow::{Context, Result};
use tagma_proto::{
    channel::connect,
    pb::{
        ingest::v1::{ListLoadsRequest, UploadTarget, ingest_service_client::IngestServiceClient},
        profile::v1::{
            PersonEventSummary, SpendGroup, SummarizePersonRequest, SummarizePersonResponse,
            TimelineEntry, TimelineRequest, profile_service_client::ProfileServiceClient,
        },
    },
};
use tonic::Code;

use super::store::{Session, Store};
use crate::uploads::api::{Files, new_table, rejection, table};

const DEFINITIONS: &str = "
identifier: member
---
table: lines
kind: keyed
key: [number, category]
time: at
identifiers: {member: member}
columns: {number: text, category: text, state: text, currency: text,
  paid: 'decimal(12,2)', back: 'decimal(12,2)'}
sensitivity: {paid: sensitive}
---
business_event: purchase
kind: purchase
sources:
  - table: lines
    where: category <> 'sample'
    occurrence: number
    amount: paid
    refunds: {column: back}
    status: {value: state, counted: [done], pending: [unpaid]}
    properties: {category: category}
";

const FIRST: &str = "member,at,number,category,state,paid,back,currency
ann,2026-01-10T10:00:00Z,A,food,done,100.00,0,USD
ann,2026-01-10T10:00:00Z,A,toys,done,30.50,0,USD
ann,2026-01-15T10:00:00Z,S,sample,done,0,0,USD
ann,2026-03-10T10:00:00Z,B,food,unpaid,60.00,0,USD
ann,2026-03-11T10:00:00Z,C,beds,unpaid,900.00,0,USD
bob,2026-03-12T10:00:00Z,D,beds,done,7.00,0,USD
bob,2026-03-13T10:00:00Z,F,food,done,9.00,0,EUR
";

const NEXT: &[u8] = b"member,at,number,category,state,paid,back,currency
ann,2026-03-10T10:00:00Z,B,food,done,60.00,10.00,usd
ann,2026-03-20T10:00:00Z,E,toys,lost,5.00,0,USD
";

async fn summaries(session: &Session, person: &str) -> Result<SummarizePersonResponse> {
    let request = SummarizePersonRequest {
        person: person.to_owned(),
        at: None,
    };
    let mut client = ProfileServiceClient::new(connect(&session.endpoint)?);
    let response = client.summarize_person(session.request(request)?).await?;
    Ok(response.into_inner())
}

async fn summary(session: &Session, person: &str) -> Result<PersonEventSummary> {
    let mut response = summaries(session, person).await?;
    response.events.pop().context("no event")
}

/// Ann's timeline: each order's key, amount and classes of lines, or `row`.
async fn timeline(session: &Session, page_size: u32) -> Result<Vec<String>> {
    let describe = |entry: TimelineEntry| match entry.occurrence {
        Some(order) => {
            let classes = Vec::from_iter(order.lines.into_iter().map(|line| line.status_class));
            format!("{}={} {}", order.key, order.amount, classes.join(","))
        }
        None => "row".to_owned(),
    };
    let mut client = ProfileServiceClient::new(connect(&session.endpoint)?);
    let mut request = TimelineRequest {
        person: "member:ann".to_owned(),
        occurrences: true,
        page_size,
        ..TimelineRequest::default()
    };
    let mut entries = Vec::new();
    loop {
        let page = client
            .timeline(session.request(request.clone())?)
            .await?
            .into_inner();
        entries.extend(page.entries.into_iter().map(describe));
        if page.next.is_empty() {
            return Ok(entries);
        }
        request.after = page.next;
    }
}

async fn upload_as_marketer(store: &Store) -> Result<()> {
    let flags = [
        "--role",
        "marketer",
        "--permit",
        "upload",
        "--clearance",
        "sensitive",
    ];
    // Without the permission, and without the clearance for the amounts.
    for given in [2, 4] {
        let session = store.session(&flags[..given])?;
        let files = Files::new(&session.endpoint, Some(&session.token))?;
        let id = files.stage("next.csv", NEXT).await?;
        assert_eq!(
            rejection(files.start(&id, table("lines"), false).await).0,
            Code::PermissionDenied
        );
    }
    let marketer = store.session(&flags)?;
    let files = Files::new(&marketer.endpoint, Some(&marketer.token))?;
    let id = files.stage("next.csv", NEXT).await?;
    let replace = UploadTarget {
        replace: true,
        ..table("lines")
    };
    let delete = UploadTarget {
        delete: true,
        ..table("lines")
    };
    for target in [replace, delete, new_table("more", "member")] {
        assert_eq!(
            rejection(files.start(&id, target, false).await).0,
            Code::PermissionDenied
        );
    }
    let preview = files.preview(&id, None, Some(table("lines"))).await?;
    assert_eq!(preview.target_problem, None);
    assert_eq!(files.load(&id, table("lines")).await?.rows, 2);

    let id = files
        .stage(
            "marks.csv",
            b"member,number,category,_deleted\nann,A,food,true\n",
        )
        .await?;
    files.start(&id, table("lines"), false).await?;
    let failure = files.ended(&id).await?.failure.context("no failure")?;
    assert!(failure.message.contains("only add rows"), "{failure:?}");

    let mut request = marketer.request(ListLoadsRequest::default())?;
    request
        .metadata_mut()
        .insert("tagma-upload-job", "1".parse()?);
    let mut ingest = IngestServiceClient::new(connect(&marketer.endpoint)?);
    let denied = ingest.list_loads(request).await.err();
    assert_eq!(
        denied.map(|status| status.code()),
        Some(Code::PermissionDenied)
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn staff_see_the_orders_that_a_marketer_has_uploaded() -> Result<()> {
    let store = Store::empty(&[])?;
    let admin = &store.admin;
    // An upload needs a class for each of its statuses.
    let classified = DEFINITIONS.replace("[unpaid]", "[unpaid, lost]");
    store.apply(&classified)?;
    store.load("lines", "first.csv", FIRST)?;
    upload_as_marketer(&store).await?;
    store.apply(DEFINITIONS)?;
    admin.ask(&["count", "TRUE", "--linearizable"])?;
    let listed = admin.ask(&["table", "list"])?;
    assert_eq!(listed["tables"][0]["rows"], 9);
    assert_eq!(listed["tables"][0]["rows_in_effect"], 8);

    let scope = "EXISTS (SELECT 1 FROM lines WHERE category = 'toys')";
    let cleared = store.session(&[
        "--role",
        "staff",
        "--clearance",
        "sensitive",
        "--scope",
        scope,
    ])?;
    assert_eq!(
        rejection(summary(&cleared, "member:bob").await).0,
        Code::NotFound
    );
    let groups = |groups: &[SpendGroup]| {
        Vec::from_iter(
            groups
                .iter()
                .map(|one| format!("{}={}", one.value, one.net_amount)),
        )
    };
    let ann = summary(&cleared, "member:ann").await?;
    assert_eq!([ann.occurrences, ann.excluded_lines], [2, 1]);
    assert_eq!(
        [ann.amount, ann.refund, ann.net_amount],
        ["190.50", "10.00", "180.50"]
    );
    assert!(!ann.mixes_currencies);
    let unscoped = store.session(&["--role", "staff", "--clearance", "sensitive"])?;
    let bob = summary(&unscoped, "member:bob").await?;
    assert!(bob.mixes_currencies && bob.months.is_empty(), "{bob:?}");
    assert_eq!(bob.net_amount, "");
    assert_eq!(groups(&bob.favourites), ["beds=", "food="]);
    // 2026-03-10T10:00:00Z
    assert_eq!(ann.last_unix_us, Some(1_773_136_800_000_000));
    assert_eq!(groups(&ann.months), ["2026-01=130.50", "2026-03=50.00"]);
    assert_eq!(groups(&ann.favourites), ["food=150.00", "toys=30.50"]);
    let expected = [
        "E= unclassified",
        "C= pending",
        "B=60.00 counted",
        "row",
        "A=130.50 counted,counted",
    ];
    for page_size in [1, 2, 50] {
        assert_eq!(timeline(&cleared, page_size).await?, expected);
    }

    let staff = store.session(&["--role", "staff"])?;
    let ann = summary(&staff, "member:ann").await?;
    assert_eq!(ann.occurrences, 2);
    assert!(
        ann.net_amount.is_empty() && ann.months.is_empty(),
        "{ann:?}"
    );
    assert_eq!(groups(&ann.favourites), ["food=", "toys="]);
    assert_eq!(timeline(&staff, 50).await?[4], "A= counted,counted");
    Ok(())
}

const CLINIC: &str = "
identifier: member
---
{table: till, kind: events, time: paid_on, identifiers: {member: member},
  columns: {paid_on: date, product: text, category: text, paid: int}}
---
{table: sessions, kind: events, time: used_on, identifiers: {member: member},
  columns: {used_on: date, product: text}}
---
{business_event: purchase, kind: purchase,
  sources: [{table: till, amount: paid, properties: {product: product, category: category}}]}
---
{business_event: consumption, kind: consumption,
  sources: [{table: sessions, properties: {product: product}}]}
---
{tag: prepaid, kind: int, concept: balance, sensitivity: sensitive,
  sql: 'SELECT oneid, sum(paid) AS value FROM till GROUP BY oneid'}
---
{tag: last_paid, kind: date, concept: last_visit,
  sql: 'SELECT oneid, max(paid_on) AS value FROM till GROUP BY oneid'}
";

#[tokio::test(flavor = "multi_thread")]
async fn a_summary_has_holdings_one_last_visit_and_no_top_up_as_a_favourite() -> Result<()> {
    let store = Store::empty(&[])?;
    let admin = &store.admin;
    store.apply(CLINIC)?;
    let till = "member,paid_on,product,category,paid
ann,2026-01-10,储值卡充值,卡项,20000
ann,2026-01-11,水光针,注射,900
";
    let sessions = "member,used_on,product\nann,2026-03-10,光子嫩肤\n";
    for (table, rows) in [("till", till), ("sessions", sessions)] {
        store.load(table, "rows.csv", rows)?;
    }
    admin.ask(&["tag", "run", "prepaid", "last_paid"])?;
    admin.ask(&["count", "TRUE", "--linearizable"])?;

    let ann = summaries(admin, "member:ann").await?;
    assert_eq!(ann.visit_event, "consumption");
    assert_eq!(Vec::from_iter(ann.concepts.keys()), ["balance"]);
    assert_eq!(ann.concepts["balance"].value.as_deref(), Some("20900"));
    let favourites = ann.events.iter().flat_map(|event| &event.favourites);
    let favourites = Vec::from_iter(favourites.map(|group| group.value.as_str()));
    assert_eq!(favourites, ["注射", "光子嫩肤"]);
    let staff = store.session(&["--role", "staff"])?;
    assert!(summaries(&staff, "member:ann").await?.concepts.is_empty());
    Ok(())
}

/// Each form of refunds, two sources, a lookup, dates, and keys and amounts of several types.
const VARIED: &str = "
identifier: member
---
{table: products, kind: reference, key: [code], columns: {code: int, category: text}}
---
table: lines
kind: keyed
key: [id]
identifiers: {member: member}
columns: {id: int, at: timestamp, number: text, sku: int, state: text, currency: text,
  paid: 'decimal(12,2)', back: 'decimal(12,3)'}
---
table: receipts
kind: events
time: sold_on
identifiers: {member: member}
columns: {sold_on: date, till: text, receipt: int, item: text, cents: int}
---
table: returns
kind: events
time: returned_on
identifiers: {member: member}
columns: {returned_on: date, receipt: int, cents: int, state: text, kilos: float}
---
business_event: purchase
kind: purchase
sources:
  - table: lines
    time: at
    occurrence: number
    amount: paid
    status: {value: state, counted: [done], pending: [unpaid], refunded: [returned]}
    refunds: {column: back}
    lookups: [{table: products, on: {sku: code}}]
    properties: {category: products.category, currency: currency}
  - table: receipts
    where: cents > 0
    occurrence: receipt
    amount: cents * 0.01
    refunds: {table: returns, occurrence: receipt, amount: cents * 0.01}
    properties: {category: item}
---
business_event: till_sale
kind: purchase
sources:
  - table: receipts
    occurrence: [till, receipt]
    amount: cents
    refunds: {where: cents < 0}
    properties: {category: item}
---
business_event: weighing
sources:
  - table: returns
    amount: kilos
    status: {value: state, counted: [weighed], cancelled: [faulty]}
";

/// `m0` has more orders than a summary or a timeline keeps in memory, and `m6` more categories.
/// `m5` has only a refund.
fn load_varied(store: &Store) -> Result<()> {
    // The cycles have coprime lengths, so that their values meet in many combinations.
    let pick = |values: &'static str, row: usize| {
        let values = Vec::from_iter(values.split(','));
        values[row % values.len()]
    };
    let mut lines = "member,id,at,number,sku,state,currency,paid,back\n".to_owned();
    let mut receipts = "member,sold_on,till,receipt,item,cents\n".to_owned();
    for row in 0..240 {
        let member = row % 4 + 1;
        let at = pick(
            "2026-01-31T15:59:59Z,2026-01-31T16:00:00Z,,2025-12-31T20:00:00Z,2026-04-02T01:00:00Z",
            row,
        );
        let number = pick("1,2,,A,B,3,C,D,E,F,G,H,I", row);
        let state = pick("done,done,unpaid,done,lost,returned,done", row);
        let currency = pick("CNY,cny,,USD", if member == 1 { row / 4 } else { row % 3 });
        let amounts = pick(
            "10.50;,10.50;10.500,;,0;0,3.25;-0.125,7;0,7;,7;0,10.50;0",
            row,
        );
        let amounts = amounts.replace(';', ",");
        let sku = row % 11;
        writeln!(
            lines,
            "m{member},{row},{at},{number},{sku},{state},{currency},{amounts}"
        )?;
        if row < 60 {
            let day = pick("2026-02-01,2026-01-31,2026-05-01", row);
            let key = pick("a;1,a;2,b;1,;1,a;", row).replace(';', ",");
            let item = pick("c1,Tea,,tea,茶,cup,pot", row);
            let cents = pick("700,700,-700,0,350,350,-100,700,1050,700,700", row);
            writeln!(receipts, "m{member},{day},{key},{item},{cents}")?;
        }
    }
    for row in 1_000..11_500 {
        let at = format!("2026-0{}-01T00:00:00Z", row % 9 + 1);
        writeln!(lines, "m0,{row},{at},W{row},{},done,CNY,0.10,", row % 11)?;
    }
    for row in 0..10_100 {
        // The first 50 items have a second line, after the limit has been reached.
        let item = row % 10_050;
        let cents = 100 + row % 3;
        writeln!(receipts, "m6,2026-02-01,a,1,item{item},{cents}")?;
    }
    let products = "code,category\n0,c0\n1,c1\n2,c2\n3,c3\n4,c4\n5,c5\n6,C6\n7,c0\n8,\n";
    let returns = "member,returned_on,receipt,cents,state,kilos
m1,2025-11-01,1,300,weighed,2.5
m1,2026-02-01,2,40,faulty,1e30
m2,2026-07-01,99,-50,weighed,
m3,2026-02-01,,25,weighed,1
m5,2026-03-01,1,900,weighed,1
";
    let admin = &store.admin;
    store.apply(VARIED)?;
    for (table, rows) in [
        ("products", products),
        ("lines", lines.as_str()),
        ("receipts", receipts.as_str()),
        ("returns", returns),
    ] {
        let file = store.file("rows.csv", rows)?;
        admin.ask(&["load", &file, "--table", table, "--no-duplicate-check"])?;
    }
    admin.ask(&["count", "TRUE", "--linearizable"]).map(drop)
}

/// The rows of `SELECT values FROM rest` as text, by OneID. NULL is `0`.
fn by_person(session: &Session, values: &[&str], rest: &str) -> Result<BTreeMap<i64, Vec<String>>> {
    let texts = values
        .iter()
        .map(|value| format!("coalesce(CAST({value} AS VARCHAR), '0')"));
    let text = Vec::from_iter(texts).join(" || ' ' || ");
    let mut sql = format!("SELECT CAST(oneid AS VARCHAR) AS person, {text} AS line FROM {rest}");
    // The amounts of a purchase have several currencies, which are converted at a rate of 1.
    if rest.starts_with("purchase ") {
        for amount in ["amount", "refund", "net_amount"] {
            let converted =
                format!("sum(CASE currency WHEN 'USD' THEN {amount} ELSE {amount} END)");
            sql = sql.replace(&format!("sum({amount})"), &converted);
        }
    }
    let result = session.ask(&["sql", &sql])?;
    let mut people = BTreeMap::<i64, Vec<String>>::new();
    for row in result["rows"].as_array().context("no rows")? {
        let person = row["person"].as_str().context("no person")?.parse()?;
        let line = row["line"].as_str().context("no line")?;
        people.entry(person).or_default().push(line.to_owned());
    }
    Ok(people)
}

fn compare_with_views(session: &Session, people: &[(i64, &PersonEventSummary)]) -> Result<()> {
    let event = &people[0].1.business_event;
    let span = ["count(*)", "unix_micros(min(ts))", "unix_micros(max(ts))"];
    let spans = by_person(
        session,
        &span,
        &format!("{event}_occurrences GROUP BY oneid"),
    )?;
    let sums = ["sum(amount)", "sum(refund)", "sum(net_amount)"];
    let sums = by_person(session, &sums, &format!("{event} GROUP BY oneid"))?;
    let lines = "sum(CASE WHEN is_refund THEN 0 ELSE 1 END)";
    let oneids = Vec::from_iter(people.iter().map(|(oneid, _)| oneid.to_string())).join(", ");
    let groups = |key: &str, rest: &str| {
        let filter = format!("oneid IN ({oneids}) AND {key} IS NOT NULL");
        let rest = format!("{event} WHERE {filter} GROUP BY oneid, {key} {rest}");
        by_person(session, &[key, "sum(net_amount)", lines], &rest)
    };
    let months = groups("to_char(ts, '%Y-%m')", "ORDER BY 2")?;
    let ranked = format!(
        "HAVING sum(net_amount) > 0 OR sum(refund) = 0 \
         ORDER BY sum(net_amount) DESC, {lines} DESC, category"
    );
    let favourites = groups("category", &ranked)?;
    let described = |groups: &[SpendGroup]| {
        let describe = |one: &SpendGroup| format!("{} {} {}", one.value, one.net_amount, one.lines);
        Vec::from_iter(groups.iter().map(describe))
    };
    for (oneid, found) in people {
        let rows = |all: &BTreeMap<i64, Vec<String>>| all.get(oneid).cloned().unwrap_or_default();
        let totals = |all| rows(all).pop().unwrap_or_else(|| "0 0 0".to_owned());
        let first = found.first_unix_us.unwrap_or(0);
        let last = found.last_unix_us.unwrap_or(0);
        let span = format!("{} {first} {last}", found.occurrences);
        assert_eq!(span, totals(&spans), "{found:?}");
        if found.mixes_currencies {
            assert_eq!([&found.amount, &found.refund, &found.net_amount], [""; 3]);
            continue;
        }
        let amounts = format!("{} {} {}", found.amount, found.refund, found.net_amount);
        assert_eq!(amounts, totals(&sums), "{found:?}");
        assert_eq!(described(&found.months), rows(&months), "{found:?}");
        let mut best = rows(&favourites);
        best.truncate(5);
        assert_eq!(described(&found.favourites), best, "{found:?}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn summaries_agree_with_the_sql_views() -> Result<()> {
    let store = Store::empty(&["--timezone", "Asia/Shanghai"])?;
    let admin = &store.admin;
    load_varied(&store)?;
    let mut people = Vec::new();
    for number in 0..6 {
        people.push(summaries(admin, &format!("member:m{number}")).await?);
    }
    for event in 0..2 {
        let found = Vec::from_iter(people.iter().map(|one| (one.oneid, &one.events[event])));
        compare_with_views(admin, &found)?;
    }
    let excluded =
        "lines WHERE state = 'lost' OR (state = 'done' AND \"at\" IS NULL) GROUP BY oneid";
    let excluded = by_person(admin, &["count(*)"], excluded)?;
    assert_eq!(excluded.len(), 4);
    for (number, person) in people.iter().enumerate() {
        let purchase = &person.events[0];
        let expected = excluded
            .get(&person.oneid)
            .map_or("0", |rows| rows[0].as_str());
        assert_eq!(purchase.excluded_lines.to_string(), expected);
        assert_eq!(purchase.mixes_currencies, number == 1, "{purchase:?}");
    }
    // The cancelled line's 1e30 does not fit the amount's type.
    assert_eq!(people[1].events[2].amount, "2.500000000");
    let walk_in = &people[0].events[0];
    assert_eq!(walk_in.occurrences, 10_500);
    assert_eq!(walk_in.net_amount, "1050.000");
    let refunded = &people[5].events[0];
    assert_eq!(refunded.first_unix_us, None);
    assert_eq!(refunded.net_amount, "-9.000");
    let favourites = &summaries(admin, "member:m6").await?.events[0].favourites;
    let describe = |one: &SpendGroup| format!("{} {} {}", one.value, one.net_amount, one.lines);
    let expected = [11, 14, 17, 2, 20].map(|item| format!("item{item} 2.040 2"));
    assert_eq!(Vec::from_iter(favourites.iter().map(describe)), expected);

    let request = TimelineRequest {
        person: "member:m0".to_owned(),
        occurrences: true,
        occurrences_only: true,
        ..TimelineRequest::default()
    };
    let mut client = ProfileServiceClient::new(connect(&admin.endpoint)?);
    let page = client.timeline(admin.request(request)?).await?;
    assert!(page.into_inner().entries.is_empty());
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn an_event_that_lists_thousands_of_skus_breaks_no_summary() -> Result<()> {
    let store = Store::empty(&[])?;
    let admin = &store.admin;
    let with_skus = |count: u32| {
        let skus = Vec::from_iter((0..count).map(|sku| format!("'sku{sku}'"))).join(", ");
        let condition = format!("category IN ({skus})");
        let definitions = DEFINITIONS.replace("category <> 'sample'", &condition);
        store.file("shop.yaml", &definitions)
    };
    let rejected = admin.fails("invalid", &["apply", "-f", &with_skus(9_950)?])?;
    assert!(rejected.contains("reference table"), "{rejected}");
    admin.ask(&["apply", "-f", &with_skus(3_000)?])?;
    // With more than 10,000 orders, a summary reads the event's SQL view.
    let mut rows = "member,at,number,category,state,paid,back,currency\n".to_owned();
    for (member, orders) in [("ann", 2), ("till", 10_001)] {
        for order in 0..orders {
            writeln!(
                rows,
                "{member},2026-01-10T10:00:00Z,{member}{order},sku7,done,1,0,USD"
            )?;
        }
    }
    rows.push_str("ann,2026-01-10T10:00:00Z,other,unlisted,done,1,0,USD\n");
    store.load("lines", "rows.csv", &rows)?;
    admin.ask(&["count", "TRUE", "--linearizable"])?;
    let staff = store.session(&["--role", "staff", "--clearance", "sensitive"])?;
    assert_eq!(summary(&staff, "member:ann").await?.occurrences, 2);
    assert_eq!(summary(&staff, "member:till").await?.occurrences, 10_001);
    Ok(())
}
