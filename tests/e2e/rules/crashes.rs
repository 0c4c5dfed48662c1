//! Killed between any two steps of resolving people anew, the next leader finishes it, once.

use anyhow::{Result, ensure};
use tagma_store::CRASH_POINTS;

use super::preview::{FREE, compare, foretell, start};
use crate::undo::sight::look;

#[test]
fn a_crash_while_people_are_resolved_anew_changes_no_answer() -> Result<()> {
    skip_without_crash_points!();
    let mut server = start(&["--shards", "2", "--flush-rows", "50"], FREE)?;
    let (client, folder) = (server.client().clone(), server.folder().to_owned());
    let rows: String = (0..60)
        .map(|n| format!(",c{n},m{},{n},r1\n", n / 3))
        .collect();
    let text = format!("phone,card,mail,amount,code\n{rows}");
    server.load("orders", "orders.csv", &text)?;
    let one = look(&client, &folder)?;
    let mut apart = None;
    for (number, point) in (0..).zip(CRASH_POINTS.iter().filter(|n| n.starts_with("reresolve."))) {
        let is_tightened = number % 2 == 0;
        let said = if is_tightened {
            ["", "unique: true", ""]
        } else {
            FREE
        };
        let foretold = foretell(&client, &folder, said)?;
        server.crash_during(point, &["identity", "re-resolve"])?;
        // It goes on by itself, and may have ended before it is asked for.
        let done = client.ask(&["identity", "re-resolve"])?;
        if done["people_changed"] != 0 {
            compare(&foretold, &done)?;
        }
        let found = look(&client, &folder)?;
        let expected = match is_tightened {
            true => apart.get_or_insert_with(|| found.clone()),
            false => &one,
        };
        ensure!(
            found == *expected,
            "{point}: {found:#?} instead of {expected:#?}"
        );
        ensure!(
            client.count("TRUE")? == if is_tightened { 60 } else { 20 },
            "{point}"
        );
    }
    Ok(())
}
