//! A run that is killed at any of its points publishes once or not at all, and leaves no file.

use anyhow::{Context, Result, ensure};
use tagma_store::CRASH_POINTS;
use tagma_tests::harness::{Server, wait_until};

use super::{cancel::SPENT, shop::Shop};

/// What nothing names is deleted at once, not an hour later.
const FLAGS: [&str; 6] = [
    "--shards",
    "2",
    "--clean-interval",
    "20ms",
    "--clean-window",
    "1ms",
];

fn versions(shop: &Shop) -> Result<usize> {
    let shown = shop.show("spent")?;
    let versions = shown["versions"].as_array().context("no versions")?;
    Ok(versions.len())
}

#[test]
fn a_killed_run_publishes_once_or_not_at_all_and_leaves_no_file() -> Result<()> {
    skip_without_crash_points!();
    let mut shop = Shop::over(Server::start_with(&FLAGS)?, SPENT)?;
    shop.sell(&["a,2026-01-01,soap,3", "b,2026-01-01,soap,4"].map(str::to_owned))?;
    shop.client().ask(&["tag", "run", "--force"])?;
    let of_first = shop.stored()?;
    shop.client().ask(&["tag", "run", "--force"])?;
    let of_each = shop.stored()? - of_first;
    let points = CRASH_POINTS.iter().filter(|n| n.starts_with("publish."));
    for point in points {
        let before = versions(&shop)?;
        shop.server.process().stop()?;
        shop.server.relaunch(Some(&format!("{point}=1*return")))?;
        ensure!(shop.server.ready_or_ended()?, "{point}: ended too early");
        let client = shop.client().clone();
        let process = shop.server.process();
        client.try_ask(&["tag", "run", "--force"], || {
            Ok(process.ended()?.is_some())
        })?;
        process.wait_for_crash(point)?;

        shop.server.restart()?;
        let after = versions(&shop)?;
        let is_taken = *point == "publish.after_propose";
        ensure!(
            after == before + usize::from(is_taken),
            "{point}: {before} versions before, {after} after"
        );
        ensure!(shop.client().count("spent = 3 OR spent = 4")? == 2);
        wait_until("only what is published is stored", || {
            let (found, expected) = (shop.stored()?, of_first + (after - 1) * of_each);
            Ok(if found == expected {
                Ok(())
            } else {
                Err(format!("{point}: {found} files, not {expected}"))
            })
        })?;
    }
    Ok(())
}
