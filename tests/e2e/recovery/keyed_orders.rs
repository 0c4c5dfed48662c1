//! A journey on keyed orders, whose buyers include people who have refused its messages.

use std::{fs, time::UNIX_EPOCH};

use anyhow::{Result, ensure};
use tagma_core::time::print_timestamp;
use tagma_tests::harness::wait_until;

use super::{orders::Orders, site::Site};

const DEFINITIONS: &str = "
table: web_orders
kind: keyed
key: [id]
key_scope: table
version: updated
time: created
identifiers: {email: email}
columns: {id: text, contact: text, status: text, created: timestamp, updated: timestamp}
---
channel: offers
kind: sandbox
address: web_orders.contact
";

const JOURNEY: &str = r#"
campaign: offer
start: {event: {table: web_orders, where: "status = 'paid'", key: id}}
steps: [{send: {channel: offers, content: {text: Offer}}}]
"#;

/// The people who refuse under the release, and during the roll. Each pair has one who buys during
/// the roll, and one who buys after it.
pub(super) const EARLY_REFUSERS: &str = "early-during early-after";
pub(super) const LATE_REFUSERS: &str = "late-during late-after";

pub(super) fn start(shop: &Orders) -> Result<()> {
    shop.apply(DEFINITIONS)?;
    shop.apply(JOURNEY)?;
    shop.run("campaign start offer").map(drop)
}

pub(super) fn refuse(shop: &Orders, people: &str) -> Result<()> {
    let line = format!("consent set offers opted_out {people}");
    let arguments = Vec::from_iter(line.split(' '));
    shop.client.until_done(&arguments).map(drop)
}

/// A person who has not refused, and the two refusers of `stage`, each place an order and pay it.
/// Checks that only the first one gets the offer. `round` counts the calls from 1.
pub(super) fn buy(site: &Site, shop: &Orders, stage: &str, round: u64) -> Result<()> {
    let path = site.cluster.folder().join("web-orders.csv");
    let now = || {
        anyhow::Ok(print_timestamp(
            UNIX_EPOCH.elapsed()?.as_micros().try_into()?,
        ))
    };
    let created = now()?;
    for status in ["placed", "paid"] {
        let updated = now()?;
        let rows = ["willing", "early", "late"].map(|kind| {
            let name = format!("{kind}-{stage}");
            format!("{name},{name}@example.com,{name},{status},{created},{updated}\n")
        });
        let header = "id,email,contact,status,created,updated";
        fs::write(&path, format!("{header}\n{}", rows.concat()))?;
        let file = path.to_string_lossy();
        shop.client
            .until_done(&["load", &file, "--table=web_orders"])?;
    }
    let count = "SELECT count(DISTINCT oneid) AS n FROM delivery_outcomes WHERE campaign = 'offer'";
    wait_until(
        "the journey has skipped the refusers, and sent the offer",
        || {
            let skipped = shop.number(&format!("{count} AND reason = 'opted_out'"))?;
            let delivered = shop.number(&format!("{count} AND outcome = 'delivered'"))?;
            ensure!(delivered <= round, "a refuser got the offer");
            let is_done = skipped == 2 * round && delivered == round;
            Ok(is_done
                .then_some(())
                .ok_or(format!("{skipped} skipped, {delivered} delivered")))
        },
    )?;
    let orders = shop.number("SELECT count(*) AS n FROM web_orders")?;
    ensure!(orders == 3 * round, "{orders} orders");
    Ok(())
}
