//! Slots: decisions against an independent implementation, counts, impressions and access.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use serde_json::{Value, json};
use tagma_proto::{
    channel::connect,
    pb::slot::v1::{
        DecideRequest, Decision, RecordSlotEventsRequest, SlotEvent,
        slot_service_client::SlotServiceClient,
    },
};
use tagma_tests::harness::{wait_for_value, wait_until};
use tokio::runtime::Runtime;
use tonic::{Code, Status};

use super::store::{Customer, Session, Store};

/// An app's server.
struct App {
    runtime: Runtime,
    session: Session,
}

impl App {
    fn new(store: &Store, flags: &[&str]) -> Result<Self> {
        Ok(Self {
            runtime: Runtime::new()?,
            session: store.session(&[&["--role", "decider"], flags].concat())?,
        })
    }

    /// The decisions for each of `people`.
    fn decide_all(&self, people: &[String], slots: &[&str]) -> Result<Vec<Vec<Decision>>> {
        let _entered = self.runtime.enter();
        let mut client = SlotServiceClient::new(connect(&self.session.endpoint)?);
        let mut all = Vec::new();
        for person in people {
            let request = self.session.request(DecideRequest {
                person: person.clone(),
                slots: slots.iter().map(|slot| (*slot).to_owned()).collect(),
            })?;
            let response = self.runtime.block_on(client.decide(request))?;
            all.push(response.into_inner().decisions);
        }
        Ok(all)
    }

    fn decide(&self, person: &str, slot: &str) -> Result<Decision> {
        let mut all = self.decide_all(&[person.to_owned()], &[slot])?;
        Ok(all.remove(0).remove(0))
    }

    fn record(&self, kind: &str, decision: &Decision) -> Result<String> {
        let _entered = self.runtime.enter();
        let mut client = SlotServiceClient::new(connect(&self.session.endpoint)?);
        let events = vec![SlotEvent {
            token: decision.token.clone(),
            kind: kind.to_owned(),
        }];
        let request = self.session.request(RecordSlotEventsRequest { events })?;
        let response = self.runtime.block_on(client.record_slot_events(request))?;
        Ok(response.into_inner().results.remove(0))
    }
}

fn phone(customer: u64) -> String {
    format!("phone:{}", Customer(customer).phone())
}

fn count(session: &Session, expr: &str) -> Result<Value> {
    Ok(session.ask(&["count", expr, "--linearizable"])?["count"].take())
}

type Audience = (&'static str, fn(Customer) -> bool);

const AUDIENCES: [Audience; 6] = [
    ("", |_| true),
    ("segment('north')", |one| one.store() == "north"),
    ("hobby = 'golf'", |one| one.hobby() == "golf"),
    ("spent > 800 OR store = 'east'", |one| {
        one.spent() > 800 || one.store() == "east"
    }),
    ("NOT spent > 300", |one| one.spent() <= 300),
    ("big_order IS NOT NULL", |one| one.spent() > 900),
];

/// Only customers who have spent more than 900 have this tag.
const BIG_ORDER: &str = "
tag: big_order
kind: int
sql: SELECT oneid, max(amount) AS value FROM orders WHERE amount > 900 GROUP BY oneid
";

struct RandomOffer {
    name: String,
    audience: Audience,
    priority: u32,
    weight: u64,
    has_ended: bool,
    needs_big_order: bool,
}

struct RandomSlot {
    name: String,
    offers: Vec<RandomOffer>,
    holdout: u64,
}

/// The thousandth of a person's hash, by the formula in the reference of segments.
fn thousandth(seed: u64, oneid: u64) -> u64 {
    const STEP: u64 = 0x9e37_79b9_7f4a_7c15;
    let mix = |mut bits: u64| {
        bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        bits ^ (bits >> 31)
    };
    let hash = mix(mix(seed.wrapping_add(STEP)).wrapping_add(oneid.wrapping_mul(STEP)));
    ((u128::from(hash) * 1_000) >> 64) as u64
}

impl RandomSlot {
    fn new(number: u64, random: &mut StdRng) -> Self {
        let offers = (0..5).map(|position| RandomOffer {
            name: format!("offer{position}"),
            audience: AUDIENCES[random.random_range(0..AUDIENCES.len())],
            priority: random.random_range(1..=3),
            weight: random.random_range(1..=7),
            has_ended: random.random_bool(0.15),
            needs_big_order: random.random_bool(0.25),
        });
        Self {
            name: format!("random{number}"),
            offers: offers.collect(),
            holdout: number % 3 * 13,
        }
    }

    fn document(&self) -> String {
        let offers = Vec::from_iter(self.offers.iter().map(|offer| {
            let tag = if offer.needs_big_order {
                "big_order"
            } else {
                "spent"
            };
            let until = if offer.has_ended {
                "2020-01-01"
            } else {
                "2999-01-01"
            };
            json!({
                "name": offer.name, "audience": offer.audience.0, "priority": offer.priority,
                "weight": offer.weight, "until": until,
                "content": {"text": format!("{{{{ {tag} }}}}")},
            })
        }));
        let default = json!({"text": "default"});
        json!({"slot": self.name, "offers": offers, "holdout": self.holdout, "default": default})
            .to_string()
    }

    /// The offer that a customer gets, or "", and those that they lose to a higher one.
    fn expected(&self, customer: Customer, oneid: u64) -> (&str, Vec<&str>) {
        let hash = blake3::hash(self.name.as_bytes());
        let bytes = hash.as_bytes();
        let seed = u64::from(u32::from_le_bytes([bytes[0], bytes[1], bytes[2], 0]));
        let eligible = self.offers.iter();
        let eligible = eligible.filter(|offer| !offer.has_ended && (offer.audience.1)(customer));
        let highest = eligible.clone().map(|offer| offer.priority).min();
        let (top, lost): (Vec<&RandomOffer>, Vec<&RandomOffer>) =
            eligible.partition(|offer| Some(offer.priority) == highest);
        let total: u64 = top.iter().map(|offer| offer.weight).sum();
        let mut sum = 0;
        let drawn = top.into_iter().find(|offer| {
            sum += offer.weight;
            thousandth(seed + 1, oneid) < sum * 1_000 / total
        });
        let shown = drawn
            .filter(|offer| !offer.needs_big_order || customer.spent() > 900)
            .filter(|_| thousandth(seed, oneid) >= self.holdout * 10);
        let lost = lost.into_iter().map(|offer| offer.name.as_str());
        (
            shown.map_or("", |offer| offer.name.as_str()),
            lost.collect(),
        )
    }
}

#[test]
fn decisions_equal_an_independent_implementation_and_add_up_to_the_counts() -> Result<()> {
    let store = Store::open(&[])?;
    let mut random = StdRng::seed_from_u64(87);
    let slots = Vec::from_iter((0..9).map(|number| RandomSlot::new(number, &mut random)));
    let documents = Vec::from_iter(slots.iter().map(RandomSlot::document));
    store.apply(&format!("{BIG_ORDER}---\n{}", documents.join("\n---\n")))?;
    store.admin.ask(&["tag", "run"])?;
    let people = Vec::from_iter(Customer::all().map(|customer| phone(customer.0)));
    let refusing = [
        "privacy",
        "refuse",
        "personalization",
        &people[0],
        &people[1],
    ];
    store.admin.ask(&refusing)?;
    count(&store.admin, "TRUE")?;
    let mut oneids = Vec::new();
    for batch in people.chunks(600) {
        let mut lookup = vec!["lookup", "--tags", "store"];
        lookup.extend(batch.iter().map(String::as_str));
        let found = store.admin.ask(&lookup)?;
        for person in found["people"].as_array().context("no people")? {
            oneids.push(
                person["oneid"]
                    .to_string()
                    .trim_matches('"')
                    .parse::<u64>()?,
            );
        }
    }
    let names = Vec::from_iter(slots.iter().map(|slot| slot.name.as_str()));
    let decided = App::new(&store, &[])?.decide_all(&people, &names)?;
    for (position, slot) in slots.iter().enumerate() {
        let mut got: BTreeMap<&str, u64> = BTreeMap::new();
        let mut lost: BTreeMap<&str, u64> = BTreeMap::new();
        for (customer, decisions) in Customer::all().zip(&decided) {
            let (offer, outranked) = match customer.0 {
                0 | 1 => ("", Vec::new()),
                number => slot.expected(customer, oneids[number as usize]),
            };
            let text = match offer {
                "" => "default".to_owned(),
                _ => customer.spent().to_string(),
            };
            let decision = &decisions[position];
            let found = (decision.offer.as_str(), &decision.content["text"]);
            assert_eq!(found, (offer, &text), "{customer:?} in {}", slot.document());
            *got.entry(offer).or_default() += 1;
            for name in outranked {
                *lost.entry(name).or_default() += 1;
            }
        }
        let shown = store.admin.ask(&["slot", "show", &slot.name])?;
        assert_eq!(shown["default"]["count"], got[""], "{shown}");
        for (number, offer) in slot.offers.iter().enumerate() {
            for (key, totals) in [("people", &got), ("lost", &lost)] {
                let total = totals.get(offer.name.as_str()).copied().unwrap_or(0);
                assert_eq!(
                    shown["offers"][number][key]["count"], total,
                    "{key}: {shown}"
                );
            }
        }
        let first = &shown["offers"][0]["people"];
        let expr = first["expr"].as_str().context("no expression")?;
        let agreeing = format!("({expr}) AND spent NOT IN (0, 7)");
        assert_eq!(count(&store.admin, &agreeing)?, first["count"]);
    }
    Ok(())
}

const HOME: &str = "
tag: order_count
kind: int
live: true
sql: SELECT oneid, count(*) AS value FROM orders GROUP BY oneid
---
slot: home
offers:
  - {name: thanks, audience: order_count >= 2, content: {text: '{{ order_count }} orders'}}
  - {name: gift, cap: {impressions: 2, within: 7d}, content: {text: Gift}}
default: {text: New}
goal: {table: orders, value: amount}
";

const SHOWN: &str = "EXISTS (SELECT 1 FROM delivery_outcomes WHERE event = 'offer_shown')";

/// Waits until the outcomes table has exactly one person with this many impressions.
fn expect_impressions(store: &Store, impressions: u32) -> Result<()> {
    let rows = "SELECT count(*) FROM delivery_outcomes WHERE event = 'offer_shown'";
    wait_for_value("the impressions are in the table", 1, || {
        count(&store.admin, &format!("({rows}) = {impressions}"))
    })
}

#[test]
fn impressions_and_purchases_change_the_offer() -> Result<()> {
    let store = Store::open(&[])?;
    let admin = &store.admin;
    store.apply(HOME)?;
    admin.ask(&["tag", "run"])?;
    let app = App::new(&store, &[])?;
    for unknown in ["", "phone:13900000000"] {
        let decision = app.decide(unknown, "home")?;
        assert_eq!(decision.content["text"], "New");
        assert_eq!(app.record("impression", &decision)?, "ignored");
    }
    let person = phone(5);
    let first = app.decide(&person, "home")?;
    assert_eq!(app.record("impression", &first)?, "recorded");
    assert_eq!(app.record("impression", &first)?, "repeated");
    expect_impressions(&store, 1)?;
    let second = app.decide(&person, "home")?;
    assert_eq!([&first.offer, &second.offer], ["gift", "gift"]);
    assert_eq!(app.record("click", &second)?, "recorded");
    expect_impressions(&store, 2)?;
    assert_eq!(count(admin, SHOWN)?, 1);
    let explained = admin.ask(&["slot", "decide", &person])?["slots"][0].take();
    assert_eq!(explained["reason"], "no_offer");
    assert_eq!(explained["offers"][1]["status"], "capped");

    let order = format!("mobile,at,amount\n{},2026-01-03,9\n", Customer(5).phone());
    store.load("orders", "order.csv", &order)?;
    wait_until("the purchase changes the offer", || {
        let decision = app.decide(&person, "home")?;
        let has_changed = decision.content["text"] == "2 orders";
        Ok(has_changed.then_some(()).ok_or(decision.offer))
    })?;
    let gift = admin.ask(&["slot", "report", "home"])?["offers"][1].take();
    assert_eq!([&gift["impressions"], &gift["clicks"]], [2, 1]);
    let reached = gift["reach"]["expr"].as_str().context("no expression")?;
    assert_eq!(count(admin, reached)?, 1);

    let export = admin.ask(&["privacy", "export", &person])?;
    assert!(export.to_string().contains("offer_clicked"), "{export}");
    let third = app.decide(&person, "home")?;
    admin.ask(&["privacy", "erase", "--yes", "--purge", &person])?;
    assert_eq!(app.record("impression", &third)?, "ignored");
    assert_eq!(
        admin.ask(&["slot", "report", "home"])?["total"]["impressions"],
        0
    );

    check_definitions(&store)?;
    check_sensitivity(&store, &app)
}

fn check_definitions(store: &Store) -> Result<()> {
    let admin = &store.admin;
    for (offer, cause) in [
        ("audience: spnet > 1", "spnet"),
        ("content: {text: '{{ nickname }}'}", "nickname"),
        ("audience: wealth = 'wealth0'", "`sensitivity`"),
        ("audience: segment('illness_nested')", "`sensitivity`"),
        ("content: {text: '{{ wealth }}'}", "`sensitivity`"),
    ] {
        let document = format!("slot: wrong\noffers: [{{name: a, {offer}}}]\n");
        let path = store.file("wrong.yaml", &document)?;
        let text = admin.fails("invalid", &["apply", "-f", &path])?;
        assert!(text.contains(cause), "{text}");
        let names_offer = text.contains("slot `wrong`: offer `a`: ");
        assert_eq!(names_offer, cause != "`sensitivity`", "{text}");
    }
    let before = admin.ask(&["get", "slot", "home"])?;
    store.apply(before["yaml"].as_str().context("no YAML")?)?;
    assert_eq!(admin.ask(&["get", "slot", "home"])?, before);
    let sql = "SELECT oneid, count(*) AS value FROM orders WHERE amount > 0 GROUP BY oneid";
    let tag = format!("tag: order_count\nkind: int\nlive: true\nsql: {sql}\n");
    let planned = admin.ask(&["plan", "-f", &store.file("tag.yaml", &tag)?])?;
    let slot = json!({"kind": "slot", "name": "home", "title": null, "reads": ["tag order_count"]});
    assert_eq!(planned["deliveries"], json!([slot]));
    let text = admin.fails("conflict", &["tag", "delete", "order_count"])?;
    assert!(text.contains("slot home"), "{text}");
    admin.ask(&["delete", "slot", "home"])?;
    admin.ask(&["tag", "delete", "order_count"]).map(drop)
}

fn check_sensitivity(store: &Store, app: &App) -> Result<()> {
    let rich =
        "slot: rich\nsensitivity: sensitive\noffers: [{name: a, audience: wealth IS NOT NULL}]";
    let stores = "slot: stores\noffers: [{name: a, content: {text: '{{ store }}'}}]";
    store.apply(&format!("{rich}\n---\n{stores}"))?;
    let error = app
        .decide(&phone(6), "rich")
        .expect_err("above the clearance");
    let code = error.downcast_ref::<Status>().map(Status::code);
    assert_eq!(code, Some(Code::NotFound));
    let cleared = App::new(store, &["--clearance", "sensitive"])?;
    assert_eq!(
        cleared.record("impression", &cleared.decide(&phone(6), "rich")?)?,
        "recorded"
    );
    expect_impressions(store, 1)?;
    assert_eq!(count(&store.session(&["--role", "marketer"])?, SHOWN)?, 0);

    assert_eq!(
        cleared.decide(&phone(6), "stores")?.content["text"],
        "north"
    );
    store.apply("{tag: store, kind: category, source: members.store, sensitivity: sensitive}")?;
    assert_eq!(cleared.decide(&phone(6), "stores")?.offer, "");
    Ok(())
}
