//! Predictions from orders that are not completed yet, and from visitors who expire.

use std::fmt::Write;

use anyhow::Result;
use rand::{RngExt, SeedableRng, rngs::StdRng};
use tagma_core::time::print_date;
use tagma_tests::harness::Server;

const TODAY: i32 = 20_000;

const DEFINITIONS: &str = "
identifier: id
---
identifier: device
---
{table: orders, kind: events, time: at, identifiers: {id: id}, columns: {at: date, state: text}}
---
{table: views, kind: events, time: at, identifiers: {device: device}, columns: {at: date}}
---
tag: will_buy
predict:
  table: orders
  where: state = 'completed'
  horizon: 14
";

/// Each customer buys often for 40 days. An order is completed after a week.
fn orders() -> Result<String> {
    let mut csv = "id,at,state\n".to_owned();
    let mut random = StdRng::seed_from_u64(1);
    for person in 0..1_000 {
        let first = TODAY - random.random_range(1..=100);
        for day in (first..TODAY).take(40).filter(|_| random.random_bool(0.2)) {
            let state = if day < TODAY - 7 { "completed" } else { "sent" };
            writeln!(csv, "p{person},{},{state}", print_date(day))?;
        }
    }
    writeln!(csv, "new,{},sent", print_date(TODAY - 2))?;
    Ok(csv)
}

#[test]
fn the_latest_buyers_are_scored_and_only_unexpired_visits_are_examples() -> Result<()> {
    let server = Server::start_with(&["--shards", "2", "--timezone", "UTC"])?;
    let ask = |command: &str| server.client().run(command);
    // The cutoff of 70 days ago is given up. That of 63 days ago leaves visits 16 of the 80 days.
    // These visits precede the cutoff of validation.
    let [recent, old] = [16, 17].map(|age| print_date(TODAY - 21 - age));
    let views = format!("device,at\nrecent,{recent}\nold,{old}\n");
    for (command, name, text) in [
        ("apply -f", "shop.yaml", DEFINITIONS.to_owned()),
        ("load --table orders", "orders.csv", orders()?),
        ("load --table views", "views.csv", views),
    ] {
        let path = server.file(name, &text)?;
        ask(&format!("{command} {path}"))?;
    }
    ask("max-age set --anonymous 80d --anonymous-types device --yes")?;
    let today = print_date(TODAY);
    ask(&format!("tag run will_buy --as-of {today}T06:00:00Z"))?;

    let model = ask("tag model will_buy")?;
    assert_eq!(model["cutoff"], today);
    assert_eq!(
        model["predict"]["validation_cutoff"],
        print_date(TODAY - 21)
    );
    assert!(
        model["warnings"].to_string().contains("only 16 days"),
        "{model}"
    );
    let score = |person: &str| -> Result<Option<f64>> {
        let found = ask(&format!("tag explain will_buy {person}"))?;
        Ok(found["score"].as_str().map(str::parse::<f64>).transpose()?)
    };
    // The true probability is 0.96.
    assert!(score("id:new")? > Some(0.8));
    assert!(score("device:recent")?.is_some());
    assert!(score("device:old")?.is_some());
    let buyers = format!(
        "EXISTS (SELECT 1 FROM orders WHERE at < DATE '{}')",
        print_date(TODAY - 21)
    );
    assert_eq!(
        model["predict"]["model"]["people"],
        server.client().count(&buyers)? + 1
    );
    Ok(())
}
