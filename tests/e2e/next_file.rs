//! Later exports give a table the state of their source: ranges of dates and complete lists.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    time::{Duration, SystemTime},
};

use anyhow::{Context, Result};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use serde_json::Value;
use tagma_proto::{
    channel::connect,
    pb::ingest::v1::{self as pb, ingest_service_client::IngestServiceClient, value::Kind},
};
use tagma_tests::{
    findings::{Named, command, test_seed},
    harness::Server,
};

const TABLES: &str = "\
identifier: member
priority: 1
---
table: till
kind: keyed
key: [_row_key]
key_scope: table
time: sold_on
identifiers: {member: member}
guests: {by: receipt}
columns: {sold_on: date, store: text, receipt: text, amount: int}
next_file: range
range_scope: [store]
---
table: cards
kind: keyed
key: [card]
key_scope: table
identifiers: {member: member}
columns: {card: text, sessions: int}
next_file: complete
---
table: orders
kind: keyed
key: [id]
key_scope: table
time: sold_on
identifiers: {member: member}
columns: {id: int, sold_on: date}
next_file: range
---
table: items
key: [_row_key]
parent: {table: orders, on: {order_id: id}}
columns: {_row_key: text, order_id: int, amount: int}
next_file: changes
---
table: payments
key: [_row_key]
parent: {table: orders, on: {order_id: id}}
columns: {_row_key: text, order_id: int, paid_on: date, amount: int}
next_file: changes
";
const ORDERS_HEADER: &str = "member,sold_on,id\n";
const HEADER: &str = "member,sold_on,store,receipt,amount\n";
const STORES: [&str; 2] = ["north", "south"];

/// A line of a receipt. Member 0 is a guest.
#[derive(Debug, Clone, Copy)]
struct Line {
    member: u32,
    receipt: u32,
    amount: u32,
}

/// The lines of each store and day of March.
type Till = BTreeMap<(&'static str, u32), Vec<Line>>;

struct Shop(Server);

impl Shop {
    fn start() -> Result<Self> {
        let shop = Self(Server::start_with(&["--shards=2"])?);
        shop.0.apply(TABLES)?;
        Ok(shop)
    }

    /// Returns the file's report.
    fn load(&self, table: &str, csv: &str, flags: &[&str]) -> Result<Value> {
        let file = self.0.file("export.csv", csv)?;
        let mut arguments = vec!["load", &file, "--table", table];
        arguments.extend(flags);
        Ok(self.0.client().ask(&arguments)?["loads"][0].take())
    }

    fn undo_last_load(&self) -> Result<()> {
        let listed = self.0.client().ask(&["load", "list"])?;
        let id = listed["loads"][0]["id"].to_string().replace('"', "");
        self.0.client().ask(&["load", "undo", &id])?;
        Ok(())
    }

    /// Leaves an export of `orders` as if it was killed after the rows of its first part. Returns
    /// the files of its parts.
    fn interrupt(&self, parts: &[&str], is_closed: bool) -> Result<Vec<String>> {
        // An undone load reveals the digests by which the command recognizes the files.
        let files = parts
            .iter()
            .enumerate()
            .map(|(number, csv)| self.0.file(&format!("part-{number}.csv"), csv));
        let files: Vec<String> = files.collect::<Result<_>>()?;
        let mut command = vec!["load", "--table=orders", "--allow-deletions"];
        command.extend(files.iter().map(String::as_str));
        self.0.client().ask(&command)?;
        let listed = self.0.client().ask(&["load", "list"])?;
        for position in 0..parts.len() {
            self.0.client().ask(&[
                "load",
                "undo",
                &listed["loads"][position]["id"].to_string().replace('"', ""),
            ])?;
        }
        let row = |line: &str| {
            let cells = ORDERS_HEADER.trim().split(',').zip(line.split(','));
            let values = cells.map(|(name, text)| {
                let number = text.parse::<i64>().map(Kind::IntValue);
                let kind = number.unwrap_or_else(|_| Kind::TextValue(text.to_owned()));
                (name.to_owned(), pb::Value { kind: Some(kind) })
            });
            pb::Row {
                values: values.collect(),
            }
        };
        tokio::runtime::Runtime::new()?.block_on(async {
            let mut ingest = IngestServiceClient::new(connect(self.0.client().endpoint())?);
            let request = pb::ListLoadsRequest {
                table: "orders".to_owned(),
                ..pb::ListLoadsRequest::default()
            };
            let undone = ingest
                .list_loads(request)
                .await?
                .into_inner()
                .loads
                .remove(parts.len() - 1);
            let open = pb::OpenLoadRequest {
                table: undone.table,
                mapping: undone.mapping,
                content: undone.content,
                file: undone.file,
                file_bytes: undone.file_bytes,
                has_valid_row_keys: true,
                covers: true,
                export_digest: undone.export_digest,
            };
            let opened = ingest.open_load(open).await?.into_inner();
            let load = opened.load.context("no load")?;
            let write = pb::WriteRequest {
                producer: load.producer,
                epoch: load.epoch,
                sequence: 1,
                table: "orders".to_owned(),
                first_row: 1,
                rows: parts[0].lines().skip(1).map(row).collect(),
                ..pb::WriteRequest::default()
            };
            ingest.write(write).await?;
            if is_closed {
                let close = pb::CloseLoadRequest {
                    producer: load.producer,
                    epoch: load.epoch,
                    sequences: 1,
                    ..pb::CloseLoadRequest::default()
                };
                ingest.close_load(close).await?;
            }
            Ok(files)
        })
    }

    /// The values of an integer expression, in order.
    fn numbers(&self, expression: &str, table: &str) -> Result<Vec<u32>> {
        let sql = format!("SELECT {expression} AS n FROM {table} ORDER BY 1");
        let result = self.0.client().ask(&["sql", &sql])?;
        let mut numbers = Vec::new();
        for row in result["rows"].as_array().context("no rows")? {
            numbers.push(row["n"].to_string().replace('"', "").parse()?);
        }
        Ok(numbers)
    }

    /// As [`lines_of`]. A receipt belongs to one member, store and day.
    fn lines(&self) -> Result<Vec<u32>> {
        self.numbers("CAST(receipt AS BIGINT) * 100 + amount", "till")
    }
}

fn lines_of(till: &Till) -> Vec<u32> {
    let lines = till.values().flatten();
    let mut numbers = Vec::from_iter(lines.map(|line| line.receipt * 100 + line.amount));
    numbers.sort_unstable();
    numbers
}

fn export(till: &Till) -> String {
    let mut csv = HEADER.to_owned();
    for ((store, day), lines) in till {
        for line in lines {
            let member = match line.member {
                0 => String::new(),
                number => format!("m{number}"),
            };
            let Line {
                receipt, amount, ..
            } = line;
            csv += &format!("{member},2026-03-{day:02},{store},{receipt},{amount}\n");
        }
    }
    csv
}

/// Three receipts, some of which have the same line twice.
fn sell(rng: &mut StdRng, first_receipt: u32) -> Vec<Line> {
    let mut lines = Vec::new();
    for receipt in first_receipt..first_receipt + 3 {
        let line = Line {
            member: rng.random_range(0..4),
            receipt,
            amount: rng.random_range(1..50),
        };
        lines.extend(vec![line; rng.random_range(1..=2)]);
    }
    lines
}

/// Voids or corrects a line. The first line of a day stays, so no export is held.
fn amend(rng: &mut StdRng, lines: &mut Vec<Line>) {
    if lines.len() > 1 {
        let position = rng.random_range(1..lines.len());
        if rng.random_bool(0.5) {
            lines.remove(position);
        } else {
            lines[position].amount += 1;
        }
    }
}

#[test]
fn any_sequence_of_exports_gives_the_final_state() -> Result<()> {
    let seed = test_seed();
    let test = "any_sequence_of_exports_gives_the_final_state";
    let _named = Named::new(command("e2e", test, seed));
    let mut rng = StdRng::seed_from_u64(seed);
    let shop = Shop::start()?;
    let mut source = Till::new();
    let mut last_days = [0_u32; 2];
    let mut exports = Vec::new();
    for _ in 0..10 {
        let before = lines_of(&source);
        let mut exported = Till::new();
        let chosen: &[usize] = [&[0][..], &[1], &[0, 1]][rng.random_range(0..3_usize)];
        for &number in chosen {
            let store = STORES[number];
            last_days[number] += 1;
            let today = last_days[number];
            let first_receipt = (today * 2 + number as u32) * 10;
            source.insert((store, today), sell(&mut rng, first_receipt));
            let first = rng.random_range(1..=today);
            for _ in 0..2 {
                let day = rng.random_range(first..=today);
                amend(&mut rng, source.entry((store, day)).or_default());
            }
            let days = source.range((store, first)..=(store, today));
            exported.extend(days.map(|(key, lines)| (*key, lines.clone())));
        }
        let csv = export(&exported);
        let loaded = shop.load("till", &csv, &[])?;
        assert_eq!(loaded["rows"], lines_of(&exported).len(), "seed {seed}");
        assert_eq!(shop.lines()?, lines_of(&source), "seed {seed}");
        if rng.random_bool(0.4) {
            shop.undo_last_load()?;
            assert_eq!(shop.lines()?, before, "seed {seed}");
            shop.load("till", &csv, &[])?;
        }
        exports.push(csv);
        let repeated = &exports[rng.random_range(0..exports.len())];
        assert_eq!(shop.load("till", repeated, &[])?["already_loaded"], true);
        assert_eq!(shop.lines()?, lines_of(&source), "seed {seed}");
    }
    Ok(())
}

#[test]
fn an_older_export_is_held_and_another_store_is_untouched() -> Result<()> {
    let shop = Shop::start()?;
    let newer = "m1,2026-03-01,north,1,10\nm1,2026-03-02,north,2,20\nm2,2026-03-01,south,3,30\n";
    shop.load("till", &format!("{HEADER}{newer}"), &[])?;
    let older = format!("{HEADER}m1,2026-03-01,north,1,11\n");
    assert!(shop.load("till", &older, &["--yes"]).is_err());
    assert_eq!(shop.lines()?, [110, 220, 330]);
    shop.load("till", &older, &["--allow-deletions"])?;
    assert_eq!(shop.lines()?, [111, 220, 330]);
    let late = format!("{HEADER}m1,2026-03-01,north,4,40\n");
    shop.load("till", &late, &["--append"])?;
    assert_eq!(shop.lines()?, [111, 220, 330, 440]);
    Ok(())
}

#[test]
fn a_complete_list_replaces_the_table_once() -> Result<()> {
    let shop = Shop::start()?;
    let sessions = || shop.numbers("sessions", "cards");
    let first = "member,card,sessions\nm1,a,6\nm2,b,1\nm3,c,9\n";
    let second = "member,card,sessions\nm1,a,3\nm3,c,9\n";
    shop.load("cards", first, &[])?;
    shop.load("cards", second, &["--allow-deletions"])?;
    assert_eq!(sessions()?, [3, 9]);
    assert_eq!(shop.load("cards", first, &[])?["already_loaded"], true);
    assert_eq!(sessions()?, [3, 9]);
    shop.undo_last_load()?;
    assert_eq!(sessions()?, [1, 6, 9]);
    Ok(())
}

#[test]
fn an_older_complete_list_is_held() -> Result<()> {
    let shop = Shop::start()?;
    let client = shop.0.client();
    let sessions = || shop.numbers("sessions", "cards");
    let list = |day: u32, left: u32| {
        let csv = format!("member,card,sessions\nm1,a,{left}\n");
        shop.0.file(&format!("cards_202603{day:02}.csv"), &csv)
    };
    client.ask(&["load", &list(21, 3)?, "--table=cards"])?;
    let older = list(14, 6)?;
    for flag in ["--dry-run", "--yes"] {
        let held = client.refused_after_output(&["load", &older, "--table=cards", flag])?;
        assert!(held.message.contains("cards_20260321.csv"), "{held:?}");
    }
    assert_eq!(sessions()?, [3]);
    client.ask(&["load", &older, "--table=cards", "--allow-deletions"])?;
    assert_eq!(sessions()?, [6]);
    // The list of the 21st is replaced, so it holds nothing.
    client.ask(&["load", &list(15, 5)?, "--table=cards"])?;
    assert_eq!(sessions()?, [5]);
    client.ask(&["load", &list(7, 9)?, "--table=cards", "--replace"])?;
    assert_eq!(sessions()?, [9]);
    Ok(())
}

#[test]
fn a_stored_date_in_the_future_holds_no_correction() -> Result<()> {
    let shop = Shop::start()?;
    let unchanged = format!("{HEADER}m1,2026-03-01,north,3,30\n");
    let first = format!("{unchanged}m1,2026-03-01,north,1,10\nm1,2062-03-01,north,2,20\n");
    shop.load("till", &first, &[])?;
    let second = format!("{unchanged}m1,2026-03-01,north,1,11\n");
    shop.load("till", &second, &[])?;
    assert_eq!(shop.lines()?, [111, 220, 330]);
    Ok(())
}

#[test]
fn a_till_without_line_numbers_is_created_without_a_key() -> Result<()> {
    let shop = Shop::start()?;
    let header = "member,sold_at,amount\n";
    let first = "m1,2026-03-01 09:00:00,5\nm1,2026-03-02 09:00:00,7\nm1,2026-03-02 10:00:00,8\n";
    let flags = [
        "--create",
        "--id=member",
        "--time=sold_at",
        "--next-file=range",
    ];
    shop.load("sales", &format!("{header}{first}"), &flags)?;
    let second = "m1,2026-03-02 09:00:00,7\nm2,2026-03-03 09:00:00,9\nm2,2026-03-03 09:00:00,9\n";
    shop.load("sales", &format!("{header}{second}"), &[])?;
    assert_eq!(shop.numbers("amount", "sales")?, [5, 7, 9, 9]);
    Ok(())
}

/// An export of orders of one day.
fn orders(ids: impl IntoIterator<Item = u32>) -> String {
    let mut csv = ORDERS_HEADER.to_owned();
    csv.extend(ids.into_iter().map(|id| format!("m1,2026-03-01,{id}\n")));
    csv
}

#[test]
fn the_lines_of_a_repeated_order_replace_its_stored_lines() -> Result<()> {
    let shop = Shop::start()?;
    let load = |lines: &str, flags: &[&str]| {
        shop.load("items", &format!("order_id,amount\n{lines}"), flags)
    };
    let lines = || shop.numbers("order_id * 100 + amount", "items");
    shop.load("orders", &orders(1..=3), &[])?;
    load("1,10\n2,20\n2,20\n2,21\n", &[])?;
    assert_eq!(load("2,20\n2,22\n3,30\n", &[])?["rows"], 3);
    assert_eq!(lines()?, [110, 220, 222, 330]);
    shop.undo_last_load()?;
    assert_eq!(lines()?, [110, 220, 220, 221]);
    // Without a line in common, the file may as well continue the order.
    assert!(load("2,23\n", &["--yes"]).is_err());
    assert!(load("1,10\n2,23\n", &["--yes"]).is_err());
    let changes = "order_id,amount,_deleted\n2,21,true\n2,23,false\n";
    assert!(shop.load("items", changes, &["--yes"]).is_err());
    load("2,23\n", &["--append"])?;
    assert_eq!(lines()?, [110, 220, 220, 221, 223]);
    load("2,24\n", &["--allow-deletions"])?;
    assert_eq!(lines()?, [110, 224]);

    // Exports by the date of payment overlap, and the later one lacks the deposit.
    let pay = |rows: &str, flag: &str| {
        let csv = format!("order_id,paid_on,amount\n{rows}");
        shop.load("payments", &csv, &[flag])
    };
    pay("1,2026-03-01,5\n1,2026-03-08,6\n", "--yes")?;
    let later = "1,2026-03-08,6\n1,2026-03-15,7\n";
    assert!(pay(later, "--yes").is_err());
    pay(later, "--append")?;
    assert_eq!(shop.numbers("amount", "payments")?, [5, 6, 7]);
    Ok(())
}

#[test]
fn a_list_that_was_modified_earlier_is_held() -> Result<()> {
    let shop = Shop::start()?;
    let load = |left: u32, days_ago: u64, flag: &str| -> Result<Value> {
        let csv = format!("member,card,sessions\nm1,a,{left}\n");
        let path = shop.0.file("cards.csv", &csv)?;
        let modified = SystemTime::now() - Duration::from_secs(days_ago * 86_400);
        let file = File::options().write(true).open(&path)?;
        file.set_modified(modified)?;
        shop.0.client().ask(&["load", &path, "--table=cards", flag])
    };
    load(6, 14, "--yes")?;
    load(3, 7, "--yes")?;
    assert!(load(5, 10, "--yes").is_err());
    assert_eq!(shop.numbers("sessions", "cards")?, [3]);
    load(5, 10, "--allow-deletions")?;
    assert_eq!(shop.numbers("sessions", "cards")?, [5]);
    Ok(())
}

#[test]
fn a_confirmed_range_counts_no_rejected_row_and_is_no_problem() -> Result<()> {
    let shop = Shop::start()?;
    let client = shop.0.client();
    shop.load("orders", &orders(1..=40), &[])?;
    let few = orders([1, 41]) + ",2026-03-01,42\n";
    let file = shop.0.file("few.csv", &few)?;
    let done = client.ask(&["load", &file, "--table=orders", "--allow-deletions"])?;
    assert_eq!(done["loads"][0]["rejected"], 1);
    assert_eq!(done["range"]["added"], 1);
    assert_eq!(done["range"]["deleted"], 39);
    let shown = client.ask(&["table", "show", "orders"])?;
    assert!(shown["problems"][0].is_null(), "{shown}");
    Ok(())
}

#[test]
fn an_interrupted_range_resumes_with_its_deletions() -> Result<()> {
    let shop = Shop::start()?;
    let ids = || shop.numbers("id", "orders");
    shop.load("orders", &orders(1..=3), &[])?;
    // Beside its own rows, the file would shorten its last day, and be held.
    let second = orders([1, 2, 4]);
    shop.interrupt(&[&second], false)?;
    assert_eq!(shop.load("orders", &second, &[])?["rows"], 3);
    assert_eq!(ids()?, [1, 2, 4]);
    shop.undo_last_load()?;
    assert_eq!(ids()?, [1, 2, 3]);

    // After another export, resuming would delete order 6 and not restore order 5.
    let third = orders([1, 2, 5]);
    shop.interrupt(&[&third], false)?;
    shop.load("orders", &orders([1, 2, 6]), &["--allow-deletions"])?;
    let failure = shop
        .load("orders", &third, &["--allow-deletions"])
        .unwrap_err();
    assert!(
        format!("{failure:#}").contains("tagma load undo"),
        "{failure:#}"
    );
    assert_eq!(ids()?, [1, 2, 6]);
    Ok(())
}

#[test]
fn an_interrupted_export_is_completed_only_with_all_of_its_files() -> Result<()> {
    for is_closed in [false, true] {
        let shop = Shop::start()?;
        let ids = || shop.numbers("id", "orders");
        shop.load("orders", &orders(1..=5), &[])?;
        let parts = shop.interrupt(&[&orders([1, 2]), &orders([3, 4])], is_closed)?;
        let broken = shop.0.file("broken.csv", "who,what\nann,1\n")?;

        let load = |rest: &[&str]| {
            let command = [&["load", "--table=orders", &parts[0]], rest].concat();
            shop.0.client().ask(&command)
        };
        for rest in [&[][..], &[&broken, "--allow-deletions"]] {
            assert!(load(rest).is_err());
            assert_eq!(ids()?, [1, 2, 3, 4, 5]);
        }
        assert_eq!(load(&[&parts[1]])?["range"]["deleted"], 1);
        assert_eq!(ids()?, [1, 2, 3, 4]);
    }
    Ok(())
}

#[test]
fn an_interrupted_export_is_checked_again_after_any_change() -> Result<()> {
    let shop = Shop::start()?;
    let ids = || shop.numbers("id", "orders");
    let load = |files: &[&str]| {
        let command = [&["load", "--table=orders"], files].concat();
        shop.0.client().ask(&command)
    };
    shop.load("orders", &orders(1..=5), &[])?;
    let parts = shop.interrupt(&[&orders([1, 2]), &orders([3, 4])], true)?;
    // Alone, this export would be accepted: it replaces order 5 by order 6.
    let changed = shop.0.file("changed.csv", &orders([3, 4, 6]))?;
    assert!(load(&[&parts[0], &changed]).is_err());
    assert_eq!(ids()?, [1, 2, 3, 4, 5]);

    // Completing it must not delete the rows of an export that was interrupted later.
    let saved = |part: usize| {
        shop.0
            .file(&format!("{part}.csv"), &fs::read_to_string(&parts[part])?)
    };
    let earlier = [saved(0)?, saved(1)?];
    shop.interrupt(&[&orders([7, 8]), &orders([9])], true)?;
    assert!(load(&[&earlier[0], &earlier[1]]).is_err());
    assert_eq!(ids()?, [1, 2, 3, 4, 5, 7, 8]);
    Ok(())
}
