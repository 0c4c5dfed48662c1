//! Letters that are older than they are kept.

use anyhow::{Result, ensure};
use tagma_tests::harness::{Server, wait_until};

use super::{NARROW, letters};

#[test]
fn letters_are_there_for_as_long_as_they_are_kept() -> Result<()> {
    let flags = ["--keep-dead-letters", "3s", "--flush-rows", "1"];
    let server = Server::start_with(&flags)?;
    server.apply(NARROW)?;
    let client = server.client();
    let file = server.file("a.csv", "phone,amount\np1,1\np2,2.5\n")?;
    let loaded = client.load_even_if_rejected(&["load", &file, "--table", "orders"])?;
    let index = loaded["loads"][0]["index"].to_string();
    ensure!(letters(client, &["--at", &index])?.len() == 1);
    wait_until("the letter has expired", || {
        Ok(match letters(client, &[])?.len() {
            0 => Ok(()),
            left => Err(format!("{left} letters")),
        })
    })?;
    let then = letters(client, &["--at", &index])?;
    ensure!(then.len() == 1, "an earlier index stays as it was");
    let replayed = client.ask(&["dead-letter", "replay"])?;
    ensure!(
        replayed["rows"] == 0 && replayed["staying"] == 0,
        "{replayed}"
    );
    ensure!(client.count("TRUE")? == 1);
    Ok(())
}
