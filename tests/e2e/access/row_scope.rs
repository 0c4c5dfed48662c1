//! A row scope is intersected with every result, which is compared with a direct computation.

use std::{collections::BTreeSet, time::Duration};

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tagma_proto::{
    channel::connect,
    pb::segment::v1::{WatchRequest, WatchResponse, segment_service_client::SegmentServiceClient},
};
use tonic::{Code, Status, Streaming};

use super::store::{Customer, PEOPLE, Session, Store};

type Condition = fn(Customer) -> bool;

/// The second reads what its holder may not see; the third uses rows, a list and a ranking.
const SCOPES: [(&str, Condition); 3] = [
    ("segment('north')", |one| one.store() == "north"),
    ("illness = 'illness1'", |one| one.illness() == 1),
    (
        "list('golfers') AND top(spent, n => 700) \
         AND EXISTS (SELECT 1 FROM orders WHERE illness_drug <> 'illness0')",
        |one| one.hobby() == "golf" && one.spent() >= PEOPLE - 700 && one.illness() != 0,
    ),
];

const AUDIENCES: [(&str, Condition); 7] = [
    ("TRUE", |_| true),
    ("FALSE", |_| false),
    ("NOT store = 'south'", |one| one.store() != "south"),
    ("store = 'east' OR segment('spenders')", |one| {
        one.store() == "east" || one.spent() > 50
    }),
    ("NOT list('golfers')", |one| one.hobby() != "golf"),
    ("top(spent, n => 100)", |one| one.spent() >= PEOPLE - 100),
    ("(SELECT sum(amount) FROM orders) < 300", |one| {
        one.spent() < 300
    }),
];

fn check_counts(store: &Store, session: &Session, people: &[Customer]) -> Result<()> {
    for (expr, holds) in AUDIENCES {
        let members: Vec<Customer> = people.iter().copied().filter(|one| holds(*one)).collect();
        let counted = session.ask(&["count", expr, "--waterfall", "--at", &store.index])?;
        assert_eq!(counted["count"], members.len(), "{expr}");
        assert_eq!(counted["population"], people.len(), "{expr}");
        assert_eq!(counted["waterfall"][0]["count"], people.len(), "{expr}");
        let out = store.file("members.csv", "")?;
        session.ask(&[
            "members",
            expr,
            "--with",
            "spent",
            "--out",
            &out,
            "--overwrite",
        ])?;
        let text = std::fs::read_to_string(out)?;
        let listed = text
            .lines()
            .skip(1)
            .filter_map(|line| line.split(',').nth(1)?.parse().ok());
        let expected: BTreeSet<u64> = members.iter().map(|one| one.spent()).collect();
        assert_eq!(listed.collect::<BTreeSet<u64>>(), expected, "{expr}");
    }
    Ok(())
}

fn check_events(session: &Session, people: &[Customer]) -> Result<()> {
    let sales = |flags: &[&str]| {
        let fixed = [
            "events",
            "--table=orders",
            "--sum=amount",
            "--to=2026-01-02",
        ];
        session.ask(&[&fixed[..], flags].concat())
    };
    let spent = |holds: Condition| {
        let members = people.iter().filter(|one| holds(**one));
        members.map(|one| one.spent()).sum::<u64>().to_string()
    };
    let total = |series: &Value| series["current"]["total"]["value"].clone();
    assert_eq!(total(&sales(&[])?["all"]), spent(|_| true));
    let golfers = sales(&["--in=hobby = 'golf'", "--split-tag=hobby"])?;
    assert_eq!(
        total(&golfers["groups"][0]),
        spent(|one| one.hobby() == "golf")
    );
    for hidden in [
        "--split=illness_drug",
        "--split-tag=illness",
        "--where=illness_drug <> ''",
    ] {
        let error = sales(&[hidden]).err().context(hidden)?.to_string();
        assert!(error.contains("does not exist"), "{hidden}: {error}");
    }
    Ok(())
}

fn check_insights(session: &Session, people: &[Customer]) -> Result<()> {
    check_events(session, people)?;
    let golfers = people.iter().filter(|one| one.hobby() == "golf").count();
    let spenders = people.iter().filter(|one| one.spent() > 50).count();
    let affinity = |column| ["affinity", "--table=orders", column, "--in=hobby = 'golf'"];
    assert_eq!(
        session.ask(&affinity("--column=amount"))?["buyers"],
        golfers
    );
    assert!(session.ask(&affinity("--column=illness_drug")).is_err());
    let spread = session.ask(&["distribution", "hobby"])?;
    assert_eq!([&spread["count"], &spread["population"]], [people.len(); 2]);
    let groups = spread["tags"][0]["groups"].as_array().context("groups")?;
    let golf = groups.iter().find(|group| group["value"] == "golf");
    assert_eq!(golf.context("golf")?["count"], golfers);
    let tgi = session.ask(&["tgi", "store", "--in", "hobby = 'golf'"])?;
    assert_eq!([&tgi["target"], &tgi["baseline"]], [golfers, people.len()]);
    let compared = session.ask(&["compare", "hobby = 'golf'", "segment('spenders')"])?;
    assert_eq!(compared["audiences"][1]["count"], spenders);
    assert_eq!(compared["population"], people.len());
    let diff = session.ask(&["segment", "diff", "hobby = 'golf'", "spenders"])?;
    assert_eq!([&diff["before"], &diff["after"]], [golfers, spenders]);
    let funnel = [
        "funnel",
        "amount > 50",
        "amount < 0",
        "--table",
        "orders",
        "--window",
        "1d",
    ];
    assert_eq!(session.ask(&funnel)?["steps"][0]["count"], spenders);
    let lists = session.ask(&["list", "show", "golfers"])?.to_string();
    assert!(lists.contains(&format!(":{golfers},")), "{lists}");
    // Statistics describe all people.
    let tag = session.ask(&["tag", "show", "spent"])?.to_string();
    assert!(!tag.contains(":1200") && !tag.contains("\"1199\""), "{tag}");
    assert!(
        !session
            .ask(&["table", "list"])?
            .to_string()
            .contains(":1200")
    );
    Ok(())
}

fn check_sql(session: &Session, people: &[Customer]) -> Result<()> {
    let sum: u64 = people.iter().map(|one| one.spent()).sum();
    let maximum = people
        .iter()
        .map(|one| one.spent())
        .max()
        .context("people")?;
    let count = people.len() as u64;
    for (sql, expected) in [
        ("SELECT count(*) n FROM people", count),
        ("SELECT count(*) n FROM members WHERE age = 30", count),
        ("SELECT sum(amount) n FROM orders", sum),
        ("SELECT (SELECT max(spent) FROM people) n", maximum),
        (
            "SELECT count(*) n FROM orders a JOIN orders b ON a.amount = b.amount",
            count,
        ),
    ] {
        let rows = session.ask(&["sql", sql])?;
        let found = rows["rows"][0]["n"].to_string();
        assert_eq!(
            found.trim_matches('"'),
            expected.to_string(),
            "{sql}: {rows}"
        );
    }
    Ok(())
}

fn check_people(session: &Session, is_in: Condition) -> Result<()> {
    let reference = |one: Customer| format!("phone:{}", one.phone());
    let inside = reference(Customer::all().find(|one| is_in(*one)).context("inside")?);
    let outside = reference(
        Customer::all()
            .find(|one| !is_in(*one))
            .context("outside")?,
    );
    let unknown = reference(Customer(PEOPLE));
    for command in [
        &["profile"][..],
        &["identity", "resolve"],
        &["identity", "explain"],
        &["contains", "TRUE", "--person"],
        &["explain", "spent > 0", "--person"],
    ] {
        let found = session.ask(&[command, &[&inside]].concat())?.to_string();
        assert!(!found.contains("illness"), "{found}");
        // The index at the end of the message can change between the calls.
        let message = |person: &str| -> Result<String> {
            let text = session.fails("not_found", &[command, &[person]].concat())?;
            Ok(text
                .replace(person, "")
                .replace(|char: char| char.is_ascii_digit(), ""))
        };
        assert_eq!(message(&outside)?, message(&unknown)?);
    }
    let many = session.ask(&["segment", "of", &inside, &outside])?;
    assert!(many["people"][0]["oneid"].is_i64());
    assert_eq!(
        [&many["people"][1]["oneid"], &many["people"][1]["segments"]],
        [&Value::Null, &json!([])]
    );
    Ok(())
}

/// Neither errors, rankings nor the caller's clock disclose anything about people outside a scope.
fn check_side_channels(store: &Store) -> Result<()> {
    let north = store.session(&["--role", "marketer", "--scope", "store = 'north'"])?;
    let huge = "9".repeat(38);
    for metric in ["spent", "(SELECT sum(amount) FROM orders)"] {
        let overflow =
            |at: &str| format!("CASE WHEN store = '{at}' THEN {metric} + {huge} END > 0");
        north.fails("invalid", &["count", &overflow("north")])?;
        assert_eq!(north.ask(&["count", &overflow("south")])?["count"], 0);
    }
    // The customer who spent 1 is in another store, and would come first.
    let best = "top(spent, n => 1, within => spent <= 1)";
    assert_eq!(north.ask(&["count", best])?["count"], 1);
    let recent = "EXISTS (SELECT 1 FROM orders WHERE at > now() - INTERVAL '1 day')";
    let late = store.session(&["--role", "admin", "--scope", recent])?;
    let earlier = ["count", recent, "--as-of", "2020-01-01T00:00:00Z"];
    assert_eq!(store.admin.ask(&earlier)?["count"], PEOPLE);
    assert_eq!(late.ask(&earlier)?["count"], 0);
    store.apply("{tag: vip, source: members.age, refresh: manual}")?;
    let others = store.session(&["--role", "marketer", "--scope", "NOT vip > 0"])?;
    assert!(
        others
            .fails("invalid", &["count", "TRUE"])?
            .contains("row scope")
    );
    Ok(())
}

async fn watch(session: &Session) -> Result<Streaming<WatchResponse>> {
    let request = session.request(WatchRequest {
        segment: "spenders".to_owned(),
        since: None,
    })?;
    let mut client = SegmentServiceClient::new(connect(&session.endpoint)?);
    Ok(client.watch(request).await?.into_inner())
}

#[tokio::test(flavor = "multi_thread")]
async fn scoped_results_equal_the_intersection() -> Result<()> {
    let store = Store::open(&[])?;
    // Stays open, so that a scoped watch would share its polls if it could.
    let mut unscoped = watch(&store.admin).await?;
    let all = unscoped
        .message()
        .await?
        .context("a message")?
        .entered
        .len();
    assert_eq!(all as u64, PEOPLE - 51);
    for (scope, is_in) in SCOPES {
        let (session, id) = store.token(&["--role", "engineer", "--scope", scope])?;
        let people: Vec<Customer> = Customer::all().filter(|one| is_in(*one)).collect();
        check_counts(&store, &session, &people)?;
        check_insights(&session, &people)?;
        check_sql(&session, &people)?;
        check_people(&session, is_in)?;
        let planned = store.file("plan.yaml", "segment: planned\nexpr: 'TRUE'\n")?;
        let plan = session.ask(&["plan", "-f", &planned])?;
        assert_eq!(
            [&plan["population"], &plan["segments"][0]["after"]],
            [people.len(); 2]
        );
        for command in [
            &["tag", "run"][..],
            &["dead-letter", "list"],
            &["load", "list"],
        ] {
            assert!(
                session
                    .fails("permission_denied", command)?
                    .contains("row scope")
            );
        }
        let mut changes = watch(&session).await?;
        let entered = changes.message().await?.context("a message")?.entered;
        assert_eq!(
            entered.len(),
            people.iter().filter(|one| one.spent() > 50).count()
        );
        // Revoking the token ends the open stream too.
        store.admin.ask(&["token", "revoke", &id])?;
        let ended = tokio::time::timeout(Duration::from_secs(5), async {
            while changes.message().await?.is_some() {}
            Ok::<(), Status>(())
        });
        assert_eq!(
            ended.await?.map_err(|status| status.code()),
            Err(Code::Unauthenticated)
        );
    }
    check_side_channels(&store)
}

#[test]
fn a_scope_follows_the_data_of_its_tag() -> Result<()> {
    const DEFINITIONS: &str = "
identifier: member
---
{table: members, kind: attributes, identifiers: {member: id}, columns: {store: text}}
---
{tag: store, kind: category, source: members.store}
";
    let store = Store::empty(&[])?;
    let file = store.file("all.yaml", DEFINITIONS)?;
    store.admin.ask(&["apply", "-f", &file])?;
    let load = |rows: &str| -> Result<Value> {
        store.load("members", "members.csv", &format!("id,store\n{rows}"))
    };
    load("ann,north\nbo,north\n")?;
    let north = store.session(&["--role=marketer", "--scope=store = 'north'"])?;
    assert_eq!(north.ask(&["count", "TRUE"])?["count"], 2);
    load("ann,north\nbo,south\n")?;
    assert_eq!(north.ask(&["count", "TRUE"])?["count"], 1);
    Ok(())
}

#[test]
fn no_load_replaces_the_order_of_another_customer_unseen() -> Result<()> {
    let store = Store::empty(&[])?;
    let orders = |name: &str, rows: &str| {
        store.file(name, &format!("order_no,member,paid_at,amount\n{rows}"))
    };
    let south = orders("south.csv", "1,a,2026-03-01,10\n2,b,2026-03-02,20\n")?;
    let create = ["--id=member", "--time=paid_at", "--create"];
    let load = ["load", &south, "--table=orders"];
    store.admin.ask(&[&load[..], &create[..]].concat())?;
    let scoped = store.session(&["--role=engineer", "--scope=FALSE"])?;
    let north = orders("north.csv", "1,x,2026-03-08,70\n")?;
    let load = ["load", &north, "--table=orders"];
    scoped.fails("permission_denied", &load)?;
    let held = store.admin.fails("conflict", &load)?;
    assert!(
        held.contains("would replace an earlier row with another time"),
        "{held}"
    );
    Ok(())
}
