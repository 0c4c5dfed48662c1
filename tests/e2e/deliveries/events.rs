//! Campaigns that start on rows: which rows are new, and what steps can read and write.

use anyhow::Result;
use tagma_core::time::{print_date, print_timestamp};
use tagma_tests::harness::wait_until;

use super::shop::{Shop, text};

const DOCUMENTS: &str = "
table: bookings
kind: keyed
key: [id]
key_scope: table
time: at
identifiers: {member_no: member_no}
columns: {id: int, at: timestamp, status: text, store: text}
---
table: visits
kind: events
time: day
identifiers: {member_no: member_no}
columns: {day: date, booking: text}
---
tag: came
kind: bool
manual: true
---
campaign: booked
start: {event: {table: bookings, where: status = 'booked', key: id, cancel: 'FALSE'}}
steps:
  - send: {channel: hook, content: {text: 'Booking {{ event.id }} at {{ event.store }}'}}
  - wait_for: {table: visits, key: booking, timeout: 1d, then: '3'}
    next: end
  - set_tag: {tag: came, value: true}
  - send: {channel: hook, content: {text: 'Came to {{ event.id }}'}}
    if: came
---
campaign: ordered
start: {event: {table: orders, max_age: 1h}}
reentry: 1s
steps:
  - branch: [{name: big, event: amount >= 500, then: '2'}]
    next: end
  - send: {channel: hook, content: {text: 'Order of {{ event.amount }}'}}
";

#[test]
fn only_new_rows_start_a_journey() -> Result<()> {
    let (mut server, shop) = Shop::on_server(10)?;
    let parts = [keyed_rows, appended_rows, timeless_rows, wrong_documents];
    let outcome = parts.iter().try_for_each(|part| part(&shop));
    outcome.map_err(|error| server.process().failure(&format!("{error:#}")))
}

pub(super) fn now() -> Result<i64> {
    Ok(std::time::UNIX_EPOCH.elapsed()?.as_micros().try_into()?)
}

/// Checks the messages since the last call. Rows are read in order, so a wrong message for an
/// earlier row would be among them.
pub(super) fn expect_texts(shop: &Shop, expected: &[&str]) -> Result<()> {
    wait_until("the messages arrive", || {
        let found = shop.hook.state().received.len();
        let has_all = found >= expected.len();
        Ok(has_all.then_some(()).ok_or(format!("{found} messages")))
    })?;
    let received = std::mem::take(&mut shop.hook.state().received);
    let texts = received.iter().map(|one| text(&one.content["text"]));
    let mut texts = texts.collect::<Result<Vec<_>>>()?;
    texts.sort_unstable();
    assert_eq!(texts, expected);
    Ok(())
}

pub(super) fn undo_last_load(shop: &Shop) -> Result<()> {
    let id = shop.run("load list", &[])?["loads"][0]["id"].to_string();
    shop.run("load undo", &[&id]).map(drop)
}

fn keyed_rows(shop: &Shop) -> Result<()> {
    let at = print_timestamp(now()?);
    let load = |rows: &[(u32, u32, &str)]| {
        let rows = rows.iter();
        let rows = rows.map(|(n, id, status)| format!("M{n},{id},{at},{status},S{id}\n"));
        let csv = format!("member_no,id,at,status,store\n{}", String::from_iter(rows));
        shop.load("bookings", &csv)
    };
    shop.channel("hook", "webhook", "")?;
    shop.apply(DOCUMENTS)?;
    load(&[(0, 1, "booked"), (1, 2, "draft"), (2, 3, "booked")])?;
    load(&[(2, 3, "cancelled")])?;
    shop.run("campaign start booked", &[])?;
    // An undo and a merge bring old rows, and a dump repeats them with one update and one new row.
    undo_last_load(shop)?;
    shop.run("identity merge member_no:M0 member_no:M3", &[])?;
    load(&[(0, 1, "booked"), (1, 2, "booked"), (1, 4, "booked")])?;
    expect_texts(shop, &["Booking 2 at S2", "Booking 4 at S4"])?;
    load(&[(1, 2, "moved")])?;
    load(&[(1, 2, "booked"), (4, 5, "booked")])?;
    expect_texts(shop, &["Booking 5 at S5"])?;
    // Tomorrow, in any time zone, so that the test does not depend on the time of day.
    let day = print_date(i32::try_from(now()? / 86_400_000_000)? + 2);
    let visits = format!("member_no,day,booking\nM1,{day},4\nM1,{day},5\nM4,2020-01-01,5\n");
    shop.load("visits", &visits)?;
    expect_texts(shop, &["Came to 4"])?;
    assert_eq!(shop.run("count came", &[])?["count"], 1);
    let campaign = shop.run("campaign show booked", &[])?;
    assert_eq!(
        (&campaign["entered"], &campaign["active"]),
        (&3.into(), &2.into())
    );
    Ok(())
}

/// Loads orders, some of which the table has already.
fn append_orders(shop: &Shop, csv: &str) -> Result<()> {
    let file = shop.file("rows.csv", csv)?;
    shop.run("load --append --table orders", &[&file]).map(drop)
}

fn appended_rows(shop: &Shop) -> Result<()> {
    let at = print_timestamp(now()?);
    let old = format!("member_no,amount,at\nM5,501,{at}\n");
    shop.load("orders", &old)?;
    shop.run("campaign start ordered", &[])?;
    shop.run("campaign pause ordered", &[])?;
    let rows = format!("{old}M6,502,2020-01-01T00:00:00Z\nM7,499,{at}\nM8,503,{at}\n");
    append_orders(shop, &rows)?;
    shop.run("campaign resume ordered", &[])?;
    expect_texts(shop, &["Order of 503"])?;
    undo_last_load(shop)?;
    append_orders(shop, &format!("{rows}M9,504,{at}\n"))?;
    expect_texts(shop, &["Order of 504"])?;
    assert_eq!(shop.run("campaign show ordered", &[])?["entered"], 3);
    Ok(())
}

/// A row whose time is null counts from its arrival.
fn timeless_rows(shop: &Shop) -> Result<()> {
    shop.load("visits", "member_no,day,booking\nM4,,5\n")?;
    expect_texts(shop, &["Came to 5"])?;
    let rows = "member_no,amount,at\nM0,1,\n";
    shop.load("orders", &format!("{rows}M1,505,\n"))?;
    expect_texts(shop, &["Order of 505"])?;
    // Another campaign has not seen the old rows, which only their other columns identify.
    let later = DOCUMENTS.rsplit("---").next().unwrap_or_default();
    shop.apply(&later.replace("ordered", "later"))?;
    shop.run("campaign end ordered", &[])?;
    shop.run("campaign start later", &[])?;
    append_orders(shop, &format!("{rows}M1,505,\nM1,506,\n"))?;
    expect_texts(shop, &["Order of 506"])?;
    assert_eq!(shop.run("campaign show later", &[])?["entered"], 1);
    Ok(())
}

fn wrong_documents(shop: &Shop) -> Result<()> {
    let hello = "send: {channel: hook, content: {text: '{{ event.amout }}'}}";
    let wait = "wait_for: {table: visits, where: bookin = 'a', timeout: 1d, then: end}";
    for (table, step, expected) in [
        ("customers", "wait: 1d", "of kind attributes"),
        ("orders", hello, "`amout` does not exist in `orders`"),
        ("orders", wait, "bookin"),
        ("orders", "set_tag: {tag: tier, value: a}", "is computed"),
        ("orders", "set_tag: {tag: came, value: perhaps}", "perhaps"),
    ] {
        let document = format!(
            "campaign: wrong\nstart: {{event: {{table: {table}}}}}\nsteps:\n  - id: it\n    {step}"
        );
        let path = shop.file("wrong.yaml", &document)?;
        let rejection = match shop.client.refused(&["apply", "-f", &path]) {
            Ok(rejection) => rejection,
            Err(_) => shop.client.refused(&["campaign", "start", "wrong"])?,
        };
        assert!(rejection.message.contains(expected), "{rejection:?}");
    }
    Ok(())
}
