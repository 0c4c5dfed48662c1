//! Loading the sources, with rows a second while it goes on.

use std::io::{IsTerminal, Write};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::reference::World;
use super::run::Stand;
use crate::demo::client::{list, number};
use crate::demo::text::{thousands, took};

/// Tables of people, in the order in which a company would connect its sources.
const SOURCES: [&str; 5] = [
    "crm_members",
    "miniapp_events",
    "appointments",
    "visits",
    "wecom_contacts",
];

/// What became of all rows.
pub(super) struct Loaded {
    /// Rows in the files of all sources, including the rejected ones.
    pub(super) rows: u64,
    /// Rows that went to the dead letters.
    pub(super) rejected: u64,
    pub(super) elapsed: Duration,
}

/// Loads reference tables and sources; `made` are the rows that each table has in the files.
pub(super) fn sources(stand: &Stand, made: &Value) -> Result<Loaded> {
    println!("\n==> load the sources");
    for table in ["stores", "projects"] {
        let file = format!("clinic/reference/{table}.csv");
        stand.client.ask(&["load", &file, "--table", table])?;
    }
    let started = Instant::now();
    let (mut all, mut rejected) = (0, 0);
    for table in SOURCES {
        let rows = number(made, &[table])?;
        rejected += source(stand, table, rows)?;
        all += rows;
    }
    let loaded = Loaded {
        rows: all,
        rejected,
        elapsed: started.elapsed(),
    };
    println!(
        "  total: {} rows in {}, {} rows/s; {} dead letters (no usable identifier)",
        thousands(loaded.rows),
        took(loaded.elapsed),
        thousands(loaded.rows_per_second()),
        thousands(loaded.rejected)
    );
    Ok(loaded)
}

/// Loads the folder of a source; answers how many rows went to the dead letters.
fn source(stand: &Stand, table: &str, rows: u64) -> Result<u64> {
    let folder = format!("clinic/{table}");
    let started = Instant::now();
    let arguments = ["load", &folder, "--table", table];
    let answer = thread::scope(|scope| {
        let loading = scope.spawn(|| stand.client.ask(&arguments));
        while !loading.is_finished() {
            thread::park_timeout(Duration::from_millis(500));
            tell_progress(stand, table, rows, started);
        }
        loading.join()
    });
    let answer = answer.ok().context("the load thread panicked")??;
    let loads = list(&answer, "loads")?;
    let sum = |field: &str| -> u64 { loads.iter().filter_map(|load| load[field].as_u64()).sum() };
    let (taken, rejected) = (sum("rows"), sum("rejected"));
    ensure!(
        taken + rejected == rows,
        "{table}: loaded {taken} rows and {rejected} dead letters, but the files have {rows} rows"
    );
    let elapsed = started.elapsed();
    println!(
        "  {:>9} rows in {:>8}, {:>7} rows/s, {} people created",
        thousands(rows),
        took(elapsed),
        thousands((rows as f64 / elapsed.as_secs_f64()) as u64),
        thousands(sum("created"))
    );
    Ok(rejected)
}

/// A line that is written over, on a terminal only.
fn tell_progress(stand: &Stand, table: &str, rows: u64, started: Instant) {
    let mut out = std::io::stdout();
    if !out.is_terminal() {
        return;
    }
    let Ok(answer) = stand.client.ask_quietly(&["table", "list"]) else {
        return;
    };
    let tables = answer["tables"].as_array().cloned().unwrap_or_default();
    let known = tables.iter().find(|known| known["name"] == table);
    let so_far = known.and_then(|known| known["rows"].as_u64()).unwrap_or(0);
    let rate = so_far as f64 / started.elapsed().as_secs_f64();
    // Blanks at the end cover a longer line before.
    let line = format!(
        "  {} of {} rows, {} rows/s",
        thousands(so_far),
        thousands(rows),
        thousands(rate as u64)
    );
    // A closed terminal leaves nobody to tell.
    let _told = write!(out, "\r{line:<60}\r").and_then(|()| out.flush());
}

impl Loaded {
    /// Throughput over all sources.
    pub(super) fn rows_per_second(&self) -> u64 {
        (self.rows as f64 / self.elapsed.as_secs_f64()) as u64
    }

    /// Rows that name nobody are those that the files have.
    pub(super) fn compare(&self, world: &World) -> Result<()> {
        ensure!(
            self.rejected == world.rows_of_nobody,
            "found {} dead letters, but the files have {} rows without a usable identifier",
            self.rejected,
            world.rows_of_nobody
        );
        Ok(())
    }
}
