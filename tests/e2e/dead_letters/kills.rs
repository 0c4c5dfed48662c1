//! Killed between any two steps of reading letters again, each is a row once.

use anyhow::{Result, ensure};
use tagma_store::CRASH_POINTS;
use tagma_tests::harness::Server;

use super::{NARROW, WIDE, letters};

/// Letters of a file: more than one page of them.
const EACH: usize = 2_500;

#[test]
fn each_letter_is_a_row_once_whenever_the_server_is_killed() -> Result<()> {
    skip_without_crash_points!();
    let mut server = Server::start_with(&["--shards", "2"])?;
    server.apply(NARROW)?;
    let points = CRASH_POINTS
        .iter()
        .filter(|name| name.starts_with("commit."));
    let points: Vec<&&str> = points.collect();
    let mut files = Vec::new();
    for number in 0..points.len() {
        let rows = (0..EACH).map(|row| format!("p{number}-{row},{row}.5\n"));
        // Where no row fits, a file is refused: one that does.
        let text = format!("phone,amount\nq{number},1\n{}", rows.collect::<String>());
        let file = server.file(&format!("{number}.csv"), &text)?;
        server
            .client()
            .load_even_if_rejected(&["load", &file, "--table", "orders"])?;
        files.push(file);
    }
    server.apply(WIDE)?;
    for (point, file) in points.iter().zip(&files) {
        let replay = ["dead-letter", "replay", "--source", file];
        server.crash_during(point, &replay)?;
        let again = server.client().ask(&replay)?;
        ensure!(again["staying"] == 0, "{point}: {again}");
        ensure!(letters(server.client(), &["--source", file])?.is_empty());
    }
    let client = server.client();
    client.ask(&["tag", "run"])?;
    let all = (points.len() * (EACH + 1)) as u64;
    let (people, once) = (client.count("TRUE")?, client.count("orders = 1")?);
    ensure!(
        people == all && once == all,
        "{people} people, {once} of {all} rows once"
    );
    Ok(())
}
