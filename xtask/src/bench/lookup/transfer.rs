//! The time to receive many rows over the PostgreSQL protocol, compared with PostgreSQL itself.
//!
//! Both servers hold the people of the lookup benchmark. One client reads them in alternation. It
//! only frames the rows, so that a driver's cost does not hide a difference between the servers.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Instant;

use anyhow::{Result, ensure};

use super::people::{self, TABLE};
use super::postgres::{Postgres, PostgresConnection};
use crate::bench::report::{Figure, Report, Target, median};
use crate::bench::{Scale, Subject};
use crate::cargo::Workspace;
use crate::demo::client::Client;
use crate::demo::server::{Server, free_address};

/// The default number of rows.
pub(crate) const ROWS: u64 = 1_000_000;

/// The multiple of PostgreSQL's time that Tagma may take.
const RATIO_MAX: f64 = 2.0;

/// The format whose time may not exceed PostgreSQL's.
const COPY: &str = "binary COPY";

/// Tagma's table, the number of columns, and the format.
const CASES: [(&str, usize, &str); 7] = [
    (TABLE, 4, "text"),
    (TABLE, 20, "text"),
    (TABLE, 20, "binary"),
    (TABLE, 4, COPY),
    (TABLE, 20, COPY),
    ("people", 4, "text"),
    ("people", 20, "text"),
];

/// Loads both servers, and measures them.
pub(crate) fn measure(
    workspace: &Workspace,
    subject: &Subject,
    scale: &Scale,
    report: &mut Report,
) -> Result<()> {
    println!("\n==> postgres: {} rows over its protocol", scale.rows);
    let file = subject.file(people::FILE);
    people::write(&file, scale.rows, scale.seed)?;
    let postgres = Postgres::start(workspace, &file)?;
    let address = free_address()?;
    let flag = format!("--postgres={address}");
    let mut server = Server::start_with(subject.program(), &subject.file("transfer"), &[&flag])?;
    let client = Client::new(subject.program(), server.endpoint(), subject.folder());
    server.wait_until(|_| client.is_ready())?;
    people::load(&client)?;
    let mut connections = [PostgresConnection::open(address, "")?, postgres.open()?];
    for (table, columns, format) in CASES {
        let is_binary = format != "text";
        let mut names = people::tags()[..columns].to_vec();
        if is_binary {
            // Every fourth column is an integer, which has 8 bytes in Tagma.
            let integers = names.iter_mut().skip(2).step_by(4);
            integers.for_each(|name| *name = format!("CAST({name} AS bigint) AS {name}"));
        }
        let mut queries =
            [table, TABLE].map(|from| format!("SELECT {} FROM {from}", names.join(", ")));
        let mut ratio_max = RATIO_MAX;
        if format == COPY {
            queries = queries.map(|query| format!("COPY ({query}) TO STDOUT (FORMAT binary)"));
            ratio_max = 1.0;
        }
        let [tagma, peer] = compare(&mut connections, &queries, is_binary, scale)?;
        let what = format!("{columns} columns of {table}, {format}");
        report.add(
            Figure::new(what, tagma / peer, "times PostgreSQL's time")
                .target(Target::AtMost(ratio_max))
                .beside("Tagma, ms", tagma)
                .beside("PostgreSQL, ms", peer),
        );
    }
    server.stop()
}

/// The median milliseconds of each server. An untimed round first checks that their rows have the
/// same bytes, in any order.
fn compare(
    connections: &mut [PostgresConnection; 2],
    queries: &[String; 2],
    is_binary: bool,
    scale: &Scale,
) -> Result<[f64; 2]> {
    let mut sums = [0_u64; 2];
    for (side, sum) in sums.iter_mut().enumerate() {
        connections[side].for_each_row(&queries[side], is_binary, |row| {
            let mut hasher = DefaultHasher::new();
            row.hash(&mut hasher);
            *sum = sum.wrapping_add(hasher.finish());
        })?;
    }
    ensure!(sums[0] == sums[1], "the rows differ: {}", queries[0]);
    let mut times: [Vec<f64>; 2] = Default::default();
    for _ in 0..scale.runs {
        for (side, times) in times.iter_mut().enumerate() {
            let (started, mut rows) = (Instant::now(), 0);
            connections[side].for_each_row(&queries[side], is_binary, |_| rows += 1)?;
            times.push(started.elapsed().as_secs_f64() * 1e3);
            ensure!(rows == scale.rows, "{rows} rows: {}", queries[side]);
        }
    }
    Ok(times.map(median))
}
