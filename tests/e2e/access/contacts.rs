//! Display names, the search for people, and the phone numbers of staff tasks.

use std::fmt::Write;

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tagma_proto::{
    channel::connect,
    pb::{
        profile::v1::{GetNamesRequest, profile_service_client::ProfileServiceClient},
        segment::v1::{MembersRequest, segment_service_client::SegmentServiceClient},
    },
};
use tagma_tests::harness::{wait_until, words};

use super::{
    budgets::zone_at_noon,
    ownership::{ask, denied, user},
    store::{Session, Store},
};

/// Enough for each of three shards to scan its numbers, instead of returning all members.
const PEOPLE: u64 = 15_000;

/// The assignees of the first people. Person 3 has no phone number.
const OWNERS: [&str; 7] = ["amy", "amy", "north", "amy", "bo", "ann", "amy"];

const DEFINITIONS: &str = "
{identifier: card, priority: 1}
---
{identifier: phone, normalize: phone, region: CN, priority: 2}
---
table: members
kind: attributes
identifiers: {card: card, phone: mobile}
columns: {n: int, name: text, store: text, owner: text, wechat: text}
---
{tag: real_name, kind: text, text: name, source: members.name, sensitivity: sensitive}
---
tag: alias
kind: text
text: name
sql: SELECT oneid, concat('Guest ', n) AS value FROM members WHERE n < 10
---
{tag: store, kind: category, source: members.store}
---
{tag: owner, kind: category, source: members.owner}
---
{tag: n, kind: int, source: members.n}
";

const CAMPAIGN: &str = "
{channel: texts, kind: sandbox, address: members.mobile}
---
{channel: chat, kind: sandbox, address: members.wechat}
---
campaign: calls
audience: n < 7
start: {once: true}
steps: [{task: {assignee: owner, reason: '{{ n }}'}}]
";

/// Thirty people share each ending.
fn phone(n: u64) -> String {
    format!("139{:04}{}", n / 500, 1_000 + n % 500)
}

fn open() -> Result<Store> {
    let flags = format!("--daily-people 40 --timezone {}", zone_at_noon()?);
    let store = Store::empty(&words(&flags))?;
    let mut rows = "card,mobile,n,name,store,owner,wechat\n".to_owned();
    for n in 0..PEOPLE {
        let phone = if n == 3 { String::new() } else { phone(n) };
        let name = match n {
            1 => "",
            _ if n % 1_000 == 42 => "王芳",
            _ => "张伟",
        };
        let at = ["north", "south"][n as usize % 2];
        let owner = OWNERS.get(n as usize).unwrap_or(&"");
        writeln!(
            rows,
            "{},{phone},{n},{name},{at},{owner},w{n}",
            n + 1_000_000
        )?;
    }
    rows.push_str("1042,,15000,,south,,\n");
    store.apply(DEFINITIONS)?;
    store.load("members", "members.csv", &rows)?;
    ask(&store.admin, "tag run")?;
    Ok(store)
}

/// The numbers of the people on all pages, in the order of the pages.
fn found(session: &Session, text: &str, limit: usize) -> Result<Vec<u64>> {
    let (mut numbers, mut after, size) = (Vec::new(), "0".to_owned(), limit.to_string());
    while after != "null" {
        let flags = ["--with", "n", "--limit", &size, "--after", &after];
        let page = session.ask(&[&["people", text], flags.as_slice()].concat())?;
        for person in page["people"].as_array().context("no people")? {
            numbers.push(person["tags"]["n"].as_str().context("no n")?.parse()?);
        }
        after = page["next_after"].to_string();
    }
    Ok(numbers)
}

fn sorted(session: &Session, text: &str) -> Result<Vec<u64>> {
    let mut numbers = found(session, text, 20)?;
    numbers.sort_unstable();
    Ok(numbers)
}

fn person(session: &Session, n: u64) -> Result<Value> {
    let page = ask(session, &format!("people card:{}", n + 1_000_000))?;
    Ok(page["people"][0].clone())
}

fn searches_find_exactly_the_matches(admin: &Session) -> Result<()> {
    let all = ask(admin, "people")?;
    assert_eq!(all["total"], PEOPLE + 1);
    assert_eq!(all["people"].as_array().map(Vec::len), Some(20));
    assert_eq!(all["name_tags"], json!(["real_name", "alias"]));
    let mut pages = found(admin, "1042", 7)?;
    assert_eq!(pages.remove(0), PEOPLE, "the card 1042 comes first");
    pages.sort_unstable();
    assert_eq!(pages, Vec::from_iter((42..PEOPLE).step_by(500)));
    let wangs = Vec::from_iter((42..PEOPLE).step_by(1_000));
    assert_eq!(sorted(admin, "芳")?, wangs);
    assert_eq!(sorted(admin, "王 1042")?, wangs);
    assert_eq!(ask(admin, "people 王 --limit 2")?["total"], wangs.len());
    assert_eq!(sorted(admin, "gUEST 7")?, [7]);
    assert_eq!(sorted(admin, "+86 139 0001 1042")?, [542]);
    for nobody in ["042", "11042", "9000", "0001", "王 1043", "%", "'"] {
        assert_eq!(sorted(admin, nobody)?, [0; 0], "{nobody}");
    }
    let shown = |n| person(admin, n).map(|one| json!([one["name"], one["phone"]]));
    assert_eq!(shown(0)?, json!(["张伟", "+86139****1000"]));
    assert_eq!(shown(1)?, json!(["Guest 1", "+86139****1001"]));
    assert_eq!(shown(3)?, json!(["张伟", null]));
    Ok(())
}

async fn names(session: &Session, oneids: &[i64]) -> Result<Vec<(i64, String)>> {
    let oneids = oneids.to_vec();
    let request = session.request(GetNamesRequest { oneids, at: None })?;
    let mut client = ProfileServiceClient::new(connect(&session.endpoint)?);
    let names = client.get_names(request).await?.into_inner().names;
    Ok(names.into_iter().map(|one| (one.oneid, one.name)).collect())
}

/// How many of the first three people a page with their phone numbers has.
async fn displayed(session: &Session) -> Result<u64> {
    let request = session.request(MembersRequest {
        expression: Some("n < 3".to_owned().into()),
        identifiers: vec!["phone".to_owned()],
        limit: 100,
        for_display: true,
        ..MembersRequest::default()
    })?;
    let mut client = SegmentServiceClient::new(connect(&session.endpoint)?);
    let mut pages = client.members(request).await?.into_inner();
    Ok(pages.message().await?.context("no page")?.count)
}

/// The audit records of an actor, once there are `count` of them.
fn audited(store: &Store, filter: &str, count: usize) -> Result<Vec<Value>> {
    wait_until("the requests are audited", || {
        let listed = ask(&store.admin, &format!("audit list {filter}"))?;
        let records = listed["records"].as_array().cloned();
        Ok(records
            .filter(|all| all.len() == count)
            .ok_or(listed.to_string()))
    })
}

/// `bo` is staff of the northern store, and below the clearance of real names.
async fn searches_keep_to_the_grant(store: &Store, bo: &Session) -> Result<()> {
    denied(bo, "people", "list_members")?;
    assert_eq!(sorted(bo, "王")?, [0; 0]);
    assert_eq!(sorted(bo, "guest")?, [0, 2, 4, 6, 8]);
    assert_eq!(sorted(bo, &phone(1))?, [0; 0]);
    let page = ask(bo, "people 1042 --limit 100")?;
    assert_eq!(page["total"], 30, "the card 1042 is in the south");
    assert_eq!(page["name_tags"], json!(["alias"]));
    denied(bo, "people 1044", "needs 20 and 5 are left")?;

    let oneid = |n| person(&store.admin, n)?["oneid"].as_i64().context("no ID");
    let oneids = [oneid(2)?, oneid(1)?, oneid(42)?, 7];
    assert_eq!(names(bo, &oneids).await?, [(oneids[0], "Guest 2".into())]);
    let charges = audited(store, "--actor bo --action Budget/People", 3)?;
    let costs = charges.iter().map(|one| one["details"]["cost"].clone());
    assert_eq!(Vec::from_iter(costs), ["20", "30", "5"]);
    let records = audited(store, "--actor bo --action SearchPeople", 6)?;
    let kinds = records.iter().map(|one| one["details"]["search"].as_str());
    let expected = ["last_digits", "last_digits", "identifier", "name", "name"];
    assert_eq!(Vec::from_iter(kinds.flatten()), expected);
    for details in records.iter().map(|one| &one["details"]) {
        let mut keys = details.as_object().into_iter().flat_map(|all| all.keys());
        let is_known = |key: &String| ["search", "people", "oneids"].contains(&key.as_str());
        assert!(keys.all(is_known), "{details}");
    }
    audited(store, "--actor bo --action GetNames", 1).map(drop)
}

/// The open tasks that a caller lists, by the number of their person.
fn states(session: &Session) -> Result<Vec<String>> {
    let listed = ask(session, "task list")?;
    let tasks = listed["tasks"].as_array().context("no tasks")?.iter();
    let state = |task: &Value| format!("{} {}", task["reason"], task["phone_state"]);
    let mut states = Vec::from_iter(tasks.map(|task| state(task).replace('"', "")));
    states.sort_unstable();
    Ok(states)
}

async fn only_the_assignee_reveals_a_number(store: &Store, bo: &Session) -> Result<()> {
    let (admin, amy) = (&store.admin, user(store, "amy", "--role staff").await?);
    let ann = user(store, "ann", "--role marketer").await?;
    store.apply(CAMPAIGN)?;
    ask(&ann, "campaign start calls")?;
    let tasks = wait_until("the tasks exist", || {
        let listed = ask(admin, "task list")?;
        let tasks = listed["tasks"].as_array().cloned();
        Ok(tasks.filter(|all| all.len() == 7).ok_or(listed.to_string()))
    })?;
    let task = |n: &str| tasks.iter().find(|task| task["reason"] == n);
    let id = |n| task(n).and_then(|task| task["id"].as_str()).unwrap_or("");
    let call = |n| format!("task call {}", id(n));
    let listed = ask(&amy, "task list")?.to_string();
    assert!(listed.contains("Guest 0") && listed.contains("+86139****1000"));
    assert!(!listed.contains("张伟") && !listed.contains(&phone(0)));
    assert_eq!(task("0").context("no task")?["name"], "张伟");

    assert_eq!(ask(&amy, &call("0"))?["phone"], "+8613900001000");
    let records = audited(store, "--actor amy --category reveal", 1)?;
    let oneid = person(admin, 0)?["oneid"].to_string();
    assert_eq!(
        records[0]["details"],
        json!({"id": id("0"), "oneid": oneid})
    );
    assert_eq!(ask(bo, &call("2"))?["phone"], "+8613900001002");
    assert_eq!(states(bo)?, ["2 available", "4 available"]);
    for (session, n) in [(&amy, "2"), (&ann, "0"), (&ann, "5")] {
        denied(session, &call(n), "only the assignee")?;
    }
    for (session, n) in [(&amy, "4"), (bo, "0")] {
        let text = session.fails("not_found", &words(&call(n)))?;
        assert!(text.contains("does not exist"), "{text}");
    }
    let text = amy.fails("not_found", &words(&call("3")))?;
    assert!(text.contains("no phone number is stored"), "{text}");

    ask(admin, &format!("consent set texts opted_out {}", phone(1)))?;
    assert_eq!(displayed(&ann).await?, 3);
    let program = store.session(&words("--role marketer --deny send_service"))?;
    assert_eq!(displayed(&program).await?, 2);
    ask(admin, "consent set texts opted_out --person card:1000003")?;
    ask(admin, "consent set chat opted_out --person card:1000006")?;
    ask(&amy, &format!("task complete {} reached", id("0")))?;
    let expected = ["1 opted_out", "3 not_stored", "6 available"];
    assert_eq!(states(&amy)?, expected);
    for (session, n) in [(&amy, "0"), (&amy, "1"), (admin, "1")] {
        session.fails("conflict", &words(&call(n)))?;
    }
    // An opt-out by person follows them to a number that it did not name.
    let file = store.file("new.csv", "card,mobile\n1000003,13700000003\n")?;
    admin.ask(&["load", &file, "--table", "members"])?;
    ask(admin, &format!("consent set texts opted_in {}", phone(1)))?;
    let expected = ["1 available", "3 opted_out", "6 available"];
    assert_eq!(states(&amy)?, expected);

    // The member list decides the number, whatever a receipt says later.
    let till = "{table: till, kind: keyed, key: [id], identifiers: {card: card, phone: mobile}, \
                columns: {id: text}}";
    store.apply(till)?;
    let receipt = "card,mobile,id\n1000006,13700000006,a\n";
    store.load("till", "till.csv", receipt)?;
    assert_eq!(ask(&amy, &call("6"))?["phone"], "+8613900001006");
    for number in ["13600000006", "13900001006"] {
        let rows = format!("card,mobile\n1000006,{number}\n");
        store.load("members", "new.csv", &rows)?;
        assert_eq!(ask(&amy, &call("6"))?["phone"], format!("+86{number}"));
    }
    let deletion = "card,mobile,_deleted\n1000006,13700000006,true\n";
    store.load("members", "deletion.csv", deletion)?;
    assert_eq!(ask(admin, &call("6"))?["phone"], "+8613600000006");
    Ok(())
}

async fn identity_changes_apply_at_once(admin: &Session) -> Result<()> {
    let before = ask(admin, "people 1100")?["index"].to_string();
    ask(admin, &format!("identity unbind phone:{}", phone(100)))?;
    let oneid = |n| person(admin, n)?["oneid"].as_i64().context("no OneID");
    let oneids = [oneid(200)?, oneid(1_042)?];
    ask(admin, "identity merge card:1000200 card:1001042")?;
    let total = |flags: &str| ask(admin, &format!("people 1100 --limit 100 {flags}"));
    assert_eq!(total("--linearizable")?["total"], 29);
    assert_eq!(total(&format!("--at {before}"))?["total"], 30);
    let merged = ask(admin, "people 1042 --limit 100")?;
    let mut people = merged["people"].as_array().into_iter().flatten();
    let survivor = people.find(|one| one["oneid"] == oneids[0]);
    assert_eq!(survivor.context("no match")?["phone"], "+86139****1042");
    let expected = oneids.map(|oneid| (oneid, "张伟".to_owned()));
    assert_eq!(names(admin, &oneids).await?, expected);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn people_are_found_named_and_called_within_the_grant() -> Result<()> {
    let store = open()?;
    let bo = user(&store, "bo", "--role staff --scope store='north'").await?;
    searches_find_exactly_the_matches(&store.admin)?;
    searches_keep_to_the_grant(&store, &bo).await?;
    only_the_assignee_reveals_a_number(&store, &bo).await?;
    identity_changes_apply_at_once(&store.admin).await
}
