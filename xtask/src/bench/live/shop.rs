//! The members and events of a shop, each a function of the seed and its number.

use std::fs;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::bench::parquet::{Column, Rows, Table};
use crate::bench::subject::{Cluster, Subject};
use crate::demo::client::number;
use crate::random::Random;

/// The first people have the level `probe`, and no event except the one that is timed.
pub(super) const PROBES: u64 = 300;
pub(super) const CHANNELS: [&str; 3] = ["app", "store", "web"];
const LEVELS: [&str; 4] = ["basic", "silver", "gold", "platinum"];
const ITEMS: u32 = 200;
const HISTORY_SECONDS: u32 = 730 * 86_400;

/// One message in this many of the stream changes a member's attributes.
const IDENTIFY_ONE_IN: u64 = 20;

const TABLES: &str = "identifier: user_id
unique: true
---
identifier: anonymous_id
---
table: shop_events
kind: events
identifiers: {user_id: user_id, anonymous_id: anonymous_id}
time: ts
event: event
columns: {message_id: text, received_at: timestamp, item: text, channel: text,
  amount: 'decimal(12,2)'}
---
table: shop_users
kind: attributes
identifiers: {user_id: user_id, anonymous_id: anonymous_id}
time: ts
columns: {message_id: text, received_at: timestamp, _clear: text, level: text, city: text,
  nickname: text}
";

const USERS: Table = Table {
    name: "shop_users",
    columns: &[
        ("user_id", Column::Text),
        ("ts", Column::Timestamp),
        ("level", Column::Text),
        ("city", Column::Text),
        ("nickname", Column::Text),
    ],
};

const EVENTS: Table = Table {
    name: "shop_events",
    columns: &[
        ("user_id", Column::Text),
        ("ts", Column::Timestamp),
        ("event", Column::Text),
        ("item", Column::Text),
        ("channel", Column::Text),
        ("amount", Column::Cents),
    ],
};

/// Events below `history` are loaded from a file, and the later ones are streamed.
#[derive(Clone, Copy)]
pub(super) struct Shop {
    pub(super) people: u64,
    pub(super) history: u64,
    pub(super) seed: u64,
}

struct Event {
    person: u64,
    name: &'static str,
    item: u32,
    channel: &'static str,
    cents: u32,
    /// Only for the history.
    age_seconds: u32,
}

pub(super) fn user_id(person: u64) -> String {
    format!("u{person}")
}

/// The first purchase of a probe.
pub(super) fn probe_message(probe: u64) -> Value {
    json!({
        "type": "track", "messageId": format!("probe-{probe}"), "userId": user_id(probe),
        "event": "pay", "properties": {"item": "item_0", "channel": "app", "amount": 9.5},
    })
}

impl Shop {
    /// Events are spread evenly over the people, so the stream changes every chunk.
    fn event(self, number: u64) -> Event {
        let mut random = Random::of_item(self.seed, number);
        Event {
            person: PROBES + random.next() % (self.people - PROBES),
            name: ["pay", "pay", "view", "view", "cart"][random.below(5) as usize],
            item: random.below(ITEMS).min(random.below(ITEMS)),
            channel: CHANNELS[random.below(3) as usize],
            cents: 100 + random.below(300) * random.below(300),
            age_seconds: random.below(HISTORY_SECONDS),
        }
    }

    fn is_identify(self, number: u64) -> bool {
        number >= self.history && number.is_multiple_of(IDENTIFY_ONE_IN)
    }

    /// A message of the stream, which gets the time of its arrival.
    pub(super) fn message(self, position: u64) -> Value {
        let number = self.history + position;
        let event = self.event(number);
        let (id, user) = (format!("m{number}"), user_id(event.person));
        if self.is_identify(number) {
            let level = LEVELS[event.cents as usize % LEVELS.len()];
            let traits = json!({"level": level, "nickname": format!("renamed {number}")});
            return json!({"type": "identify", "messageId": id, "userId": user, "traits": traits});
        }
        let properties = json!({
            "item": format!("item_{}", event.item),
            "channel": event.channel,
            "amount": f64::from(event.cents) / 100.0,
        });
        json!({
            "type": "track", "messageId": id, "userId": user, "event": event.name,
            "properties": properties,
        })
    }

    /// The people with at least two purchases, after `streamed` messages.
    pub(super) fn repeat_buyers(self, streamed: u64) -> u64 {
        let mut purchases = vec![0_u8; self.people as usize];
        let numbers = (0..self.history + streamed).filter(|number| !self.is_identify(*number));
        for event in numbers.map(|number| self.event(number)) {
            let own = &mut purchases[event.person as usize];
            *own = own.saturating_add(u8::from(event.name == "pay"));
        }
        purchases.iter().filter(|own| **own >= 2).count() as u64
    }

    /// Declares the tables, and loads the members and the history.
    pub(super) fn load(self, subject: &Subject, cluster: &Cluster) -> Result<()> {
        cluster.client.apply(TABLES)?;
        let now = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs();
        let ago = |seconds: u32| (now - u64::from(seconds)).cast_signed() * 1_000_000;
        load(subject, cluster, &USERS, self.people, &|person, rows| {
            let mut random = Random::of_item(!self.seed, person);
            let level = LEVELS[random.below(4).min(random.below(4)) as usize];
            rows.text(Some(&user_id(person)));
            rows.int(ago(HISTORY_SECONDS));
            rows.text(Some(if person < PROBES { "probe" } else { level }));
            rows.text(Some(&format!("city_{}", random.below(300))));
            let nickname = random.percent(10).then(|| format!("member {person}"));
            rows.text(nickname.as_deref());
        })?;
        load(subject, cluster, &EVENTS, self.history, &|number, rows| {
            let event = self.event(number);
            rows.text(Some(&user_id(event.person)));
            rows.int(ago(event.age_seconds));
            rows.text(Some(event.name));
            rows.text(Some(&format!("item_{}", event.item)));
            rows.text(Some(event.channel));
            rows.int(event.cents.into());
        })
    }
}

fn load(
    subject: &Subject,
    cluster: &Cluster,
    table: &Table,
    count: u64,
    write_row: &dyn Fn(u64, &mut Rows),
) -> Result<()> {
    let path = subject.file(&format!("{}.parquet", table.name));
    let mut rows = Rows::create(&path, table)?;
    for number in 0..count {
        write_row(number, &mut rows);
        rows.end_row()?;
    }
    rows.finish()?;
    let loaded = cluster.client.load(&path, &["--table", table.name])?;
    ensure!(
        number(&loaded, &["loads", "0", "rows"])? == count,
        "{loaded}"
    );
    Ok(fs::remove_file(path)?)
}
