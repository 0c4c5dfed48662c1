//! Online lookups: their values, their limits, and what each caller sees when calls share plans and
//! batches.

use std::collections::BTreeSet;

use anyhow::{Context, Result};
use futures::future::try_join_all;
use serde_json::{Value, json};
use tagma_proto::{
    channel::connect,
    pb::profile::v1::{LookupRequest, profile_service_client::ProfileServiceClient},
};
use tagma_tests::harness::{free_address, words};
use tonic::{Code, Request};

use super::{
    budgets::zone_at_noon,
    ownership::{ask, denied, user},
    store::{Customer, RAW_PHONE, Session, Store},
};

const LOOKUP: &str = "profile.v1.ProfileService/Lookup";
const CONTAINS: &str = "segment.v1.SegmentService/Contains";

/// `overflows` cannot be evaluated for a customer who has spent anything.
const DOCUMENTS: &str = "
tag: order_count
kind: int
live: true
sql: SELECT oneid, count(*) AS value FROM orders GROUP BY oneid
---
tag: big_order
kind: int
sql: SELECT oneid, max(amount) AS value FROM orders WHERE amount > 10 GROUP BY oneid
---
segment: overflows
expr: spent * 9000000000000000000 * 9000000000000000000 * 9000000000000000000 > 0
---
{segment: listed, expr: list('golfers')}
";

/// The HTTP API of a server.
struct Http {
    url: String,
    client: reqwest::Client,
}

impl Http {
    async fn call(&self, session: &Session, method: &str, request: &Value) -> Result<Value> {
        let post = self.client.post(format!("{}/api/tagma.{method}", self.url));
        let post = post.bearer_auth(&session.token);
        let post = post.header("content-type", "application/json");
        let response = post.body(request.to_string()).send().await?;
        Ok(serde_json::from_slice(&response.bytes().await?)?)
    }
}

fn person(number: u64) -> String {
    format!("phone:{}", Customer(number).phone())
}

/// The result of `tagma lookup` for one customer.
fn lookup(session: &Session, number: u64, flags: &str) -> Result<Value> {
    Ok(ask(session, &format!("lookup {} {flags}", person(number)))?["people"][0].take())
}

fn records(store: &Store, filter: &str) -> Result<Vec<Value>> {
    let listed = ask(&store.admin, &format!("audit list --limit 1000 {filter}"))?;
    listed["records"].as_array().cloned().context("no records")
}

fn each_person_has_a_result(admin: &Session) -> Result<()> {
    let people = [1, 0, 9_998, 9_999, 1].map(person).join(" ");
    let names = "--tags Store,spent,big_order --segments north,overflows,illness_by_rows";
    let found = ask(admin, &format!("lookup {people} {names}"))?["people"].take();
    assert_eq!(found[0]["tags"], json!({"Store": "south", "spent": "7"}));
    let segments = json!({"north": false, "illness_by_rows": true});
    assert_eq!(found[0]["segments"], segments);
    assert!(found[0]["problems"]["overflows"].is_string(), "{found}");
    let segments = json!({"north": true, "overflows": false, "illness_by_rows": false});
    assert_eq!(found[1]["segments"], segments);
    let unknown = json!({"person": person(9_998), "oneid": null, "tags": {}, "segments": {}});
    assert_eq!(found[2], unknown);
    assert!(found[3]["problem"].to_string().contains("blocked"));
    assert_eq!(found[4], found[0]);
    for (arguments, hint) in [
        ("phone:13800130001 --tags spend", "spent"),
        ("phone:13800130001 --segments nort", "north"),
        ("fax:1 --tags spent", "declared types"),
    ] {
        let text = admin.fails("not_found", &words(&format!("lookup {arguments}")))?;
        assert!(text.contains(hint), "{text}");
    }
    Ok(())
}

async fn large_batches_work_up_to_the_limits(admin: &Session) -> Result<()> {
    let client = ProfileServiceClient::new(connect(&admin.endpoint)?);
    let call = async |people: u64, tags: usize| {
        let mut request = Request::new(LookupRequest {
            typed: false,
            people: (0..people).map(person).collect(),
            tags: vec!["spent".to_owned(); tags],
            segments: vec!["listed".to_owned()],
            at: None,
        });
        let bearer = format!("Bearer {}", admin.token).parse()?;
        request.metadata_mut().insert("authorization", bearer);
        anyhow::Ok(client.clone().lookup(request).await)
    };
    let found = call(1_000, 1).await??.into_inner().people;
    assert_eq!(found.len(), 1_000);
    for (customer, found) in Customer::all().zip(found) {
        assert_eq!(found.tags["spent"], customer.spent().to_string());
        assert_eq!(found.segments["listed"], customer.hobby() == "golf");
    }
    for (people, tags) in [(0, 1), (1_001, 1), (1, 501), (1_000, 100)] {
        let code = call(people, tags).await?.err().map(|error| error.code());
        assert_eq!(code, Some(Code::InvalidArgument), "{people}, {tags}");
    }
    Ok(())
}

/// Repeated people and tags count, because each gets its own copy of a value.
fn responses_are_bounded_in_bytes(store: &Store) -> Result<()> {
    store.apply("{tag: remark, kind: text, manual: true}")?;
    store.admin.ask(&[
        "tag",
        "set",
        "remark",
        &"x".repeat(60_000),
        "--person",
        &person(10),
    ])?;
    let remark = &lookup(&store.admin, 10, "--tags remark --linearizable")?["tags"]["remark"];
    assert_eq!(remark.as_str().map(str::len), Some(60_000));
    let many = format!(
        "lookup {} --tags {}",
        vec![person(10); 30].join(" "),
        ["remark"; 10].join(",")
    );
    assert!(
        store
            .admin
            .fails("invalid", &words(&many))?
            .contains("16 MiB")
    );
    Ok(())
}

/// Three callers send the same requests concurrently, which must not mix their grants or people.
async fn concurrent_callers_keep_their_grants(store: &Store, http: &Http) -> Result<()> {
    let token = |name: &str, flags: &str| {
        let command = format!("token create {name} --role service {flags}");
        let secret = ask(&store.admin, &command)?["secret"].take();
        anyhow::Ok(Session {
            token: secret.as_str().context("no secret")?.to_owned(),
            ..store.admin.clone()
        })
    };
    let app = token("app", "--clearance sensitive")?;
    let north = token("north", "--clearance sensitive --scope store='north'")?;
    let uncleared = token("uncleared", "--clearance internal")?;
    let check = async |customer: Customer| {
        let (name, is_north) = (person(customer.0), customer.store() == "north");
        let request = json!({"people": [name], "tags": ["spent", "wealth"], "segments": ["north"]});
        let condition = json!({"person": name, "expr": "spent > 100"});
        let (all, scoped, hidden, contains, scoped_contains) = futures::try_join!(
            http.call(&app, LOOKUP, &request),
            http.call(&north, LOOKUP, &request),
            http.call(&uncleared, LOOKUP, &request),
            http.call(&app, CONTAINS, &condition),
            http.call(&north, CONTAINS, &condition),
        )?;
        let (found, wealth) = (&all["people"][0], format!("wealth{}", customer.0 % 2));
        let tags = json!({"spent": customer.spent().to_string(), "wealth": wealth});
        assert_eq!(found["tags"], tags, "{all}");
        assert_eq!(found["segments"], json!({"north": is_north}));
        assert_eq!(hidden["code"], "not_found", "{hidden}");
        assert_eq!(contains["contains"], customer.spent() > 100);
        assert_eq!(contains["oneid"], found["oneid"]);
        if is_north {
            assert_eq!(&scoped["people"][0], found);
            assert_eq!(scoped_contains["contains"], contains["contains"]);
        } else {
            let unknown =
                json!({"oneid": "0", "tags": {}, "segments": {}, "problem": "", "problems": []});
            assert_eq!(scoped["people"][0], unknown);
            assert_eq!(scoped_contains["code"], "not_found");
        }
        anyhow::Ok(found["oneid"].as_str().context("no OneID")?.to_owned())
    };
    let oneids = try_join_all(Customer::all().take(30).map(check)).await?;
    check_audit_records(store, "app", oneids.iter())?;
    check_audit_records(store, "north", oneids.iter().step_by(3))
}

/// The records of a token's 30 lookups list exactly these people.
fn check_audit_records<'a>(
    store: &Store,
    token: &str,
    oneids: impl Iterator<Item = &'a String>,
) -> Result<()> {
    let records = records(store, &format!("--actor token:{token} --action Lookup"))?;
    let (mut calls, mut listed) = (0, BTreeSet::new());
    for record in &records {
        let detail = |name: &str| record["details"][name].as_str().unwrap_or_default();
        assert_eq!(
            [detail("tags"), detail("segments")],
            ["spent,wealth", "north"]
        );
        assert!(!record.to_string().contains(RAW_PHONE), "{record}");
        calls += detail("calls").parse::<u64>()?;
        listed.extend(detail("oneids").split_terminator(',').map(str::to_owned));
    }
    assert_eq!((calls, listed), (30, oneids.cloned().collect()));
    Ok(())
}

async fn budgets_and_reveals_apply(store: &Store) -> Result<()> {
    let bo = user(store, "bo", "--role staff").await?;
    let command = |numbers: [u64; 3]| format!("lookup {}", numbers.map(person).join(" "));
    ask(&bo, &command([1, 2, 9_998]))?;
    denied(&bo, &command([2, 3, 4]), "needs 2 and 1 are left")?;
    ask(&bo, &command([1, 2, 3]))?;

    // A program's lookups by identifier are free, and those by OneID are not.
    let program = store.session(&words("--role service --deny export"))?;
    let mut oneids = Vec::new();
    for number in 0..4 {
        let oneid = lookup(&program, number, "--tags spent")?["oneid"].take();
        oneids.push(format!("oneid:{oneid}"));
    }
    denied(&program, &format!("lookup {}", oneids.join(" ")), "needs 4")?;

    for _ in 0..2 {
        let found = lookup(&store.admin, 5, "--tags rawid_copy")?;
        assert!(found["tags"].to_string().contains(RAW_PHONE), "{found}");
    }
    let reveals = records(store, "--action Lookup --category reveal")?;
    assert_eq!(reveals.len(), 2);
    Ok(())
}

fn changes_are_visible_to_the_next_call(store: &Store) -> Result<()> {
    let (admin, flags) = (&store.admin, "--tags order_count --segments north");
    let before = ask(admin, &format!("lookup {} {flags}", person(6)))?;
    assert_eq!(before["people"][0]["tags"]["order_count"], "1");
    let order = format!("mobile,at,amount\n{},2026-01-03,5\n", Customer(6).phone());
    let file = store.file("order.csv", &order)?;
    admin.ask(&["load", &file, "--table", "orders"])?;
    store.apply("{segment: north, expr: store = 'east'}")?;
    let after = lookup(admin, 6, &format!("{flags} --linearizable"))?;
    assert_eq!(after["tags"]["order_count"], "2");
    assert_eq!(after["segments"]["north"], false);
    let earlier = format!("{flags} --at {}", before["index"]);
    assert_eq!(lookup(admin, 6, &earlier)?, before["people"][0]);

    ask(
        admin,
        &format!("identity merge {} {}", person(6), person(7)),
    )?;
    let merged = lookup(admin, 7, &format!("{flags} --linearizable"))?;
    assert_eq!(merged["oneid"], after["oneid"]);
    assert_eq!(merged["tags"]["order_count"], "3");

    let oneid = lookup(admin, 8, flags)?["oneid"].take();
    ask(admin, &format!("privacy erase {} --yes", person(8)))?;
    for flags in [flags, &earlier] {
        let command = format!("lookup {} oneid:{oneid} {flags}", person(8));
        let found = ask(admin, &command)?["people"].take();
        let shown = json!([found[0]["oneid"], found[1]["oneid"], found[1]["tags"]]);
        assert_eq!(shown, json!([null, null, {}]));
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn lookups_are_exact_current_and_within_the_grant() -> Result<()> {
    let (address, zone) = (free_address()?, zone_at_noon()?);
    let flags = format!("--http {address} --daily-people 3 --timezone {zone}");
    let store = Store::open(&words(&flags))?;
    let http = Http {
        url: format!("http://{address}"),
        client: crate::http_client::builder().no_proxy().build()?,
    };
    store.apply(DOCUMENTS)?;
    ask(&store.admin, "tag run")?;
    ask(&store.admin, "count TRUE --linearizable")?;
    each_person_has_a_result(&store.admin)?;
    large_batches_work_up_to_the_limits(&store.admin).await?;
    concurrent_callers_keep_their_grants(&store, &http).await?;
    budgets_and_reveals_apply(&store).await?;
    changes_are_visible_to_the_next_call(&store)?;
    responses_are_bounded_in_bytes(&store)
}
