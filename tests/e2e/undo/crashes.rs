//! Killed between any two steps of undoing a load, the next leader finishes it, once.

use anyhow::{Context, Result, ensure};
use tagma_store::CRASH_POINTS;
use tagma_tests::harness::Server;

use super::files::DEFINITIONS;
use super::sight::look;

/// Rows of people who are known by phone, by card, and by both.
fn rows(numbers: std::ops::Range<u32>, known_by: impl Fn(u32) -> String) -> String {
    let rows = numbers.map(|n| format!("{},{n},r1\n", known_by(n)));
    format!("phone,card,mail,amount,code\n{}", rows.collect::<String>())
}

#[test]
fn a_crash_while_a_load_is_undone_changes_no_answer() -> Result<()> {
    skip_without_crash_points!();
    let mut server = Server::start_with(&["--shards", "2", "--flush-rows", "50"])?;
    let folder = server.folder().to_owned();
    server.apply(DEFINITIONS)?;
    let phones = server.file("phones.csv", &rows(0..40, |n| format!("p{n},,")))?;
    let cards = server.file("cards.csv", &rows(0..40, |n| format!(",c{n},")))?;
    server
        .client()
        .ask(&["load", &phones, &cards, "--table", "orders"])?;
    let before = look(server.client(), &folder)?;
    for (number, point) in (0..).zip(CRASH_POINTS.iter().filter(|n| n.starts_with("undo."))) {
        // Joins some, creates others, and names identifiers that nobody else does.
        let both = rows(0..60, |n| format!("p{n},c{},m{number}-{n}", n + number));
        server.load("orders", &format!("both-{number}.csv"), &both)?;
        let listed = server.client().ask(&["load", "list"])?;
        let id = listed["loads"][0]["id"]
            .as_u64()
            .context("no ID")?
            .to_string();
        server.crash_during(point, &["load", "undo", &id])?;
        let again = server.client().ask(&["load", "undo", &id])?;
        ensure!(again["already_undone"] == true, "{point}: {again}");
        let changed = (&again["people_gone"], &again["people_parted"]);
        let parted = 40 - number;
        ensure!(changed.0 == 20 && changed.1 == parted, "{point}: {again}");
        let after = look(server.client(), &folder)?;
        ensure!(
            after == before,
            "{point}: {after:#?} instead of {before:#?}"
        );
    }
    Ok(())
}
