//! Adds the tags and tables of the language guide to the store, for its first customers.
//!
//! Identifiers that are loaded as ordinary data contain a marker.

use std::fmt::Write;

use anyhow::{Context, Result};
use chrono::{DateTime, Duration, Utc};

use super::super::store::{Customer, Store};

pub(super) const SHOPPERS: u64 = 300;

pub(super) const MARKER: &str = "private";

/// The start of every card number.
pub(super) const CARD: &str = "770077";

const DEFINITIONS: &str = "
table: profiles
kind: attributes
identifiers: {phone: mobile}
columns:
  {city: text, ltv: int, last_order: timestamp, is_vip: bool, birthday: date, interest: text,
   full_name: text, card: int, backup_phone: int, nickname: text}
---
table: events
kind: events
time: at
event: action
identifiers: {phone: mobile}
columns: {action: text, at: timestamp, amount: int, sku: text, referrer: text, device: text}
---
table: products
kind: reference
key: [sku]
columns: {sku: text, brand: text}
---
tag: city
kind: category
source: profiles.city
display: {zh: 城市}
values: [{value: 上海, display: {en: Shanghai}}]
---
tag: ltv
source: profiles.ltv
display: {zh: 客户终身价值, en: Lifetime value}
---
tag: last_order
source: profiles.last_order
description: 最近一次到店消费的时间
---
tag: is_vip
source: profiles.is_vip
---
tag: birthday
source: profiles.birthday
---
tag: interests
kind: set
sql: SELECT oneid, interest AS value FROM profiles
---
tag: full_name
kind: category
sql: SELECT oneid, trim(full_name) AS value FROM profiles
text: name
---
tag: card
source: profiles.card
text: code
---
tag: name_copy
kind: category
source: profiles.full_name
---
tag: card_copy
source: profiles.card
---
tag: backup_phone
source: profiles.backup_phone
---
tag: nickname
kind: category
source: profiles.nickname
---
segment: churned
expr: last_order < now() - INTERVAL '180 days'
display: {zh: 流失客户}
---
channel: box
kind: sandbox
address: members.mobile
";

pub(super) fn city(shopper: u64) -> &'static str {
    ["上海", "上海", "杭州", "北京"][(shopper % 4) as usize]
}

pub(super) fn ltv(shopper: u64) -> u64 {
    shopper * 50
}

pub(super) fn idle_days(shopper: u64) -> u64 {
    shopper % 5 * 50 + 10
}

pub(super) fn is_vip(shopper: u64) -> bool {
    shopper % 10 == 2
}

/// Each is 200, for a product of the brand Lee. Every shopper views, and every second one carts.
pub(super) fn payments(shopper: u64) -> u64 {
    [3, 0, 0, 0, 1, 0, 0, 0][(shopper % 8) as usize]
}

pub(super) fn count(is_member: impl Fn(u64) -> bool) -> u64 {
    (0..SHOPPERS).filter(|shopper| is_member(*shopper)).count() as u64
}

pub(super) fn open() -> Result<Store> {
    let store = Store::open(&["--http=127.0.0.1:0"])?;
    let admin = &store.admin;
    store.apply(DEFINITIONS)?;
    let now = DateTime::<Utc>::from(std::time::SystemTime::now());
    for (table, rows) in [
        ("profiles", profiles(now)?),
        ("events", events(now)?),
        ("products", "sku,brand\njeans,Lee\nshirt,Gap\n".to_owned()),
    ] {
        store.load(table, "rows.csv", &rows)?;
    }
    admin.ask(&["tag", "run"])?;
    admin.ask(&["segment", "freeze", "ltv < 500", "--as", "staff"])?;
    Ok(store)
}

/// Sends a message to the northern shoppers, by nickname, and returns the delivery's ID.
pub(super) fn deliver(store: &Store) -> Result<String> {
    let delivery = "
audience: store = 'north' AND ltv >= 0
channel: box
content: {text: Hi}
layer: nickname
goal: {table: events, where: action = 'pay', value: amount}
";
    let file = store.file("delivery.yaml", delivery)?;
    let created = store.admin.ask(&["deliver", "-f", &file, "--wait"])?;
    Ok(created["id"].as_str().context("no ID")?.to_owned())
}

fn profiles(now: DateTime<Utc>) -> Result<String> {
    let mut rows = "mobile,city,ltv,last_order,is_vip,birthday,interest,full_name,card,\
                    backup_phone,nickname\n"
        .to_owned();
    for shopper in 0..SHOPPERS {
        let last_order = (now - Duration::days(idle_days(shopper) as i64)).to_rfc3339();
        let birthday = now + Duration::days([3, 100][(shopper % 2) as usize]);
        let birthday = format!("1992{}", &birthday.date_naive().to_string()[4..]);
        let interest = ["skincare", "makeup", "makeup"][(shopper % 3) as usize];
        let (phone, name) = (Customer(shopper).phone(), shopper % 7);
        writeln!(
            rows,
            "{phone},{},{},{last_order},{},{birthday},{interest},{MARKER} name {name},\
             {CARD}{shopper},{phone},{MARKER}_nickname_{shopper}",
            city(shopper),
            ltv(shopper),
            is_vip(shopper),
        )?;
    }
    Ok(rows)
}

fn events(now: DateTime<Utc>) -> Result<String> {
    let mut rows = "mobile,action,at,amount,sku,referrer,device\n".to_owned();
    for shopper in 0..SHOPPERS {
        let mut actions = vec![("view", 0)];
        actions.extend(shopper.is_multiple_of(2).then_some(("cart", 0)));
        actions.extend((0..payments(shopper)).map(|_| ("pay", 200)));
        for (minute, (action, amount)) in (0..).zip(actions) {
            let at = (now - Duration::days(5) + Duration::minutes(minute)).to_rfc3339();
            let (phone, friend) = (Customer(shopper).phone(), shopper % 3);
            writeln!(
                rows,
                "{phone},{action},{at},{amount},jeans,{MARKER}{friend}@example.com,\
                 {MARKER}_device_{shopper}"
            )?;
        }
    }
    Ok(rows)
}
