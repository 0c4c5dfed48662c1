//! Letters in files, mended and loaded.

use std::fs;

use anyhow::{Result, ensure};
use tagma_tests::harness::Server;

use super::NARROW;

#[test]
fn rows_that_could_not_be_read_are_mended_as_they_came() -> Result<()> {
    let server = Server::start()?;
    server.apply(NARROW)?;
    let client = server.client();
    let long = "7".repeat(9 << 20);
    let rows = format!("phone,amount\np1,10\np2,a lot\np3,1,2\np4,{long}\np5");
    let file = server.file("a.csv", &rows)?;
    client.load_even_if_rejected(&["load", &file, "--table", "orders"])?;
    ensure!(client.count("TRUE")? == 1);

    let out = server.folder().join("rest.csv");
    let out = &*out.to_string_lossy();
    let raw = client.ask(&["dead-letter", "export", "--raw", "--out", out])?;
    ensure!(raw["rows"] == 2 && raw["left_out"] == 2, "{raw}");
    ensure!(raw["too_long"] == 1, "{raw}");
    let came = fs::read_to_string(out)?;
    ensure!(came == "p3,1,2\np5\n", "{came}");

    fs::write(out, came.replace("1,2", "12").replace("p5", "p5,5"))?;
    let headless = ["--no-header", "--columns", "phone,amount"];
    client.ask(&[&["load", out, "--table", "orders"], &headless[..]].concat())?;
    let mended = "(SELECT sum(amount) FROM orders) IN (12, 5)";
    ensure!(client.count("TRUE")? == 3 && client.count(mended)? == 2);

    let read = client.ask(&["dead-letter", "export", "--out", out, "--overwrite"])?;
    ensure!(read["rows"] == 1 && read["left_out"] == 3, "{read}");
    ensure!(fs::read_to_string(out)?.contains("a lot"));
    Ok(())
}

#[test]
fn a_row_beyond_the_limit_is_kept_whole_and_replayed() -> Result<()> {
    let server = Server::start()?;
    let client = server.client();
    let long = "y".repeat(3 << 20);
    let rows = format!("phone,note\np1,short\np2,{long}\n");
    let file = server.file("a.csv", &rows)?;
    client.ask(&[
        "load", &file, "--table", "notes", "--create", "--id", "phone",
    ])?;
    ensure!(client.count("TRUE")? == 1);

    client.ask(&["dead-letter", "replay", "--table", "notes"])?;
    ensure!(client.count("TRUE")? == 2);
    let longest = client.ask(&["sql", "SELECT max(length(note)) AS n FROM notes"])?;
    ensure!(longest.to_string().contains("3145728"), "{longest}");
    Ok(())
}
