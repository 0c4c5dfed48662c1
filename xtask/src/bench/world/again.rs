//! What has to hold of the demo's world once it is loaded: the same files again change nothing, and
//! the last one, taken back, leaves no trace.

use std::fs;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::sources::{SOURCES, load_source};
use crate::bench::subject::Subject;
use crate::demo::client::{Client, number};

/// Types of identifiers that the sources know people by.
const IDENTIFIERS: &str = "crm_id,unionid,openid,external_userid,phone,device";

/// Everything that loading changes, at one index.
#[derive(Debug)]
struct State {
    /// Of each table how many rows it has, and a sum over whose they are.
    tables: Vec<Value>,
    /// Everybody's OneID and identifiers, as CSV.
    people: Vec<u8>,
}

/// The index that questions are answered at.
pub(super) fn served_index(client: &Client) -> Result<u64> {
    number(&client.ask_quietly(&["count", "TRUE"])?, &["index"])
}

/// Loads all sources once more; seconds that it took.
///
/// # Errors
/// A file was taken again, or anything is otherwise afterwards.
pub(super) fn load_twice(subject: &Subject, client: &Client) -> Result<f64> {
    let before = State::at(subject, client, served_index(client)?)?;
    let started = Instant::now();
    for source in SOURCES {
        for load in load_source(subject, client, source)? {
            ensure!(
                load["already_loaded"] == true,
                "a file was loaded twice: {load}"
            );
        }
    }
    let seconds = started.elapsed().as_secs_f64();
    before.is_as_now(subject, client)?;
    println!("  loaded all files again in {seconds:.1} s: nothing changed");
    Ok(seconds)
}

/// Takes back the newest load, the only one since `index`; seconds that it took.
///
/// # Errors
/// Anything is otherwise afterwards than it was at that index.
pub(super) fn undo_last(subject: &Subject, client: &Client, index: u64) -> Result<f64> {
    let before = State::at(subject, client, index)?;
    let loads = client.ask_quietly(&["load", "list"])?;
    let loads = loads["loads"].as_array().into_iter().flatten();
    let last = loads.filter_map(|load| load["id"].as_u64()).max();
    let last = last.context("there is no load to undo")?.to_string();
    let started = Instant::now();
    let undone = client.ask_quietly(&["load", "undo", &last])?;
    let seconds = started.elapsed().as_secs_f64();
    before.is_as_now(subject, client)?;
    let of = |what| number(&undone, &[what]);
    println!(
        "  undid the last file in {seconds:.1} s: previous state restored ({} rows; {} people \
         removed, {} split)",
        of("rows")?,
        of("people_gone")?,
        of("people_parted")?
    );
    Ok(seconds)
}

impl State {
    fn at(subject: &Subject, client: &Client, index: u64) -> Result<Self> {
        let index = index.to_string();
        let mut tables = Vec::new();
        for table in SOURCES {
            let sql = format!("SELECT count(*) AS n, sum(oneid % 1000003) AS whose FROM {table}");
            tables.push(client.ask_quietly(&["sql", &sql, "--at", &index])?["rows"].take());
        }
        let name = format!("people-{index}.csv");
        let members = [
            "members",
            "TRUE",
            "--purpose=operations",
            "--identifiers",
            IDENTIFIERS,
        ];
        client.ask_quietly(&[&members[..], &["--at", &index, "--out", &name]].concat())?;
        let people = fs::read(subject.file(&name))?;
        fs::remove_file(subject.file(&name))?;
        Ok(Self { tables, people })
    }

    fn is_as_now(&self, subject: &Subject, client: &Client) -> Result<()> {
        let now = Self::at(subject, client, served_index(client)?)?;
        for ((table, then), now) in SOURCES.iter().zip(&self.tables).zip(&now.tables) {
            ensure!(then == now, "table `{table}` changed from {then} to {now}");
        }
        let [then, now] = [&self.people, &now.people].map(|csv| String::from_utf8_lossy(csv));
        let other = then.lines().zip(now.lines()).find(|(a, b)| a != b);
        ensure!(then == now, "people changed; first difference: {other:?}");
        Ok(())
    }
}
