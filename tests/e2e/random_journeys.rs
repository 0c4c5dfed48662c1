//! Funnels and retention of random people, from the command line: against every chain that could
//! be made of their rows, and against sets.

use std::collections::BTreeSet;
use std::fmt::Write;

use anyhow::{Context, Result, ensure};
use rand::{RngExt, SeedableRng, rngs::StdRng, seq::IndexedRandom};
use serde_json::Value;
use tagma_core::segment::{FunnelMode, FunnelRule};
use tagma_core::time::print_timestamp;
use tagma_tests::findings::{Named, command, test_seed};
use tagma_tests::harness::{Client, Server};
use tagma_tests::oracle::order::{Event, funnel_level, retained};

const PEOPLE: usize = 150;
const ROWS: usize = 1_500;

/// What people do.
const ACTIONS: [&str; 4] = ["look", "try", "buy", "tell"];

/// Monday, 2026-05-04 UTC, and how many days things happen from then on.
const START: i64 = 1_777_852_800;
const DAYS: i64 = 56;

const HOUR: i64 = 3_600;

/// Rows in order of arrival, as many a day as makes some of one instant.
struct Row {
    person: usize,
    second: i64,
    action: usize,
}

#[test]
fn random_funnels_and_retentions_are_those_of_the_oracle() -> Result<()> {
    let seed = test_seed();
    let test = "random_funnels_and_retentions_are_those_of_the_oracle";
    let _named = Named::new(command("e2e", test, seed));
    let mut rng = StdRng::seed_from_u64(seed);
    let draw = |rng: &mut StdRng| Row {
        person: rng.random_range(0..PEOPLE),
        second: START + rng.random_range(0..DAYS * 4) * 6 * HOUR,
        action: rng.random_range(0..ACTIONS.len()),
    };
    let rows: Vec<Row> = (0..ROWS).map(|_| draw(&mut rng)).collect();
    let server = Server::start_with(&["--shards", "3", "--flush-rows", "200"])?;
    let client = server.client();
    let mut text = "person,at,action\n".to_owned();
    for Row {
        person,
        second,
        action,
    } in &rows
    {
        let at = print_timestamp(second * 1_000_000);
        writeln!(text, "p{person},{at},{}", ACTIONS[*action])?;
    }
    let file = server.file("events.csv", &text)?;
    let load = ["load", &file, "--table", "events", "--create"];
    let columns = ["--id", "person", "--time", "at", "--event", "action"];
    client.ask(&[&load[..], &columns].concat())?;
    for _ in 0..40 {
        funnel(client, &rows, &mut rng)?;
    }
    for (by, days) in [("day", 1), ("week", 7)] {
        retention(client, &rows, (by, days), &mut rng)?;
    }
    Ok(())
}

fn funnel(client: &Client, rows: &[Row], rng: &mut StdRng) -> Result<()> {
    let steps = rng.random_range(1..=ACTIONS.len());
    let rule = FunnelRule {
        window: rng.random_range(0..30) * 12 * HOUR,
        gap: rng
            .random_bool(0.3)
            .then(|| rng.random_range(0..10) * 12 * HOUR),
        modes: modes(rng),
    };
    let excluded = rng
        .random_bool(0.3)
        .then(|| rng.random_range(0..ACTIONS.len()));
    let conditions: Vec<BTreeSet<usize>> = (0..steps).map(|_| some_actions(rng)).collect();

    let mut arguments = vec!["funnel".to_owned()];
    arguments.extend(conditions.iter().map(condition));
    arguments.push("--table=events".to_owned());
    arguments.push(format!("--window={}s", rule.window));
    arguments.extend(rule.gap.map(|gap| format!("--gap={gap}s")));
    let names = rule.modes.iter().map(|mode| mode.name().replace('_', "-"));
    arguments.extend(names.map(|mode| format!("--mode={mode}")));
    let exclusion = excluded.map(|action| condition(&BTreeSet::from([action])));
    arguments.extend(exclusion.map(|condition| format!("--exclude={condition}")));
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let found = client.ask(&arguments)?;

    // A row is never two steps.
    let mut rule = rule;
    rule.modes.insert(FunnelMode::Once);
    let levels = (0..PEOPLE).map(|person| {
        let mut own: Vec<&Row> = rows.iter().filter(|row| row.person == person).collect();
        // Stable: arrival decides between equals.
        own.sort_by_key(|row| row.second);
        let event = |row: &&Row| Event {
            time: row.second * 1_000_000,
            holds: conditions
                .iter()
                .map(|step| step.contains(&row.action))
                .collect(),
            excludes: excluded == Some(row.action),
        };
        funnel_level(&rule, &own.iter().map(event).collect::<Vec<_>>())
    });
    let levels: Vec<usize> = levels.collect();
    let reached = |step: usize| levels.iter().filter(|level| **level >= step).count();
    let expected: Vec<usize> = (1..=steps).map(reached).collect();
    let told = counts(&found["steps"], "count")?;
    ensure!(
        told == expected,
        "{arguments:?}: {told:?}, the oracle has {expected:?}"
    );
    Ok(())
}

fn modes(rng: &mut StdRng) -> BTreeSet<FunnelMode> {
    let choices: [&[FunnelMode]; 6] = [
        &[],
        &[FunnelMode::Once],
        &[FunnelMode::StrictIncrease],
        &[FunnelMode::StrictOrder],
        &[FunnelMode::StrictOrder, FunnelMode::Reentry],
        &[
            FunnelMode::StrictOrder,
            FunnelMode::Reentry,
            FunnelMode::Once,
        ],
    ];
    let chosen = choices.choose(rng).copied().unwrap_or_default();
    chosen.iter().copied().collect()
}

/// One or two.
fn some_actions(rng: &mut StdRng) -> BTreeSet<usize> {
    let count = rng.random_range(1..=2);
    (0..count)
        .map(|_| rng.random_range(0..ACTIONS.len()))
        .collect()
}

fn condition(actions: &BTreeSet<usize>) -> String {
    let names = actions
        .iter()
        .map(|action| format!("'{}'", ACTIONS[*action]));
    format!("event IN ({})", names.collect::<Vec<_>>().join(", "))
}

/// By periods of so many days, the last of which is the present one.
fn retention(client: &Client, rows: &[Row], by: (&str, i64), rng: &mut StdRng) -> Result<()> {
    let (name, days) = by;
    let periods = (DAYS / days).min(31);
    let first_day = DAYS - periods * days;
    let [first, again] = [some_actions(rng), some_actions(rng)];
    let as_of = print_timestamp((START + DAYS * 24 * HOUR - 1) * 1_000_000);
    let (first_text, again_text) = (condition(&first), condition(&again));
    let arguments = [
        "retention",
        "--table",
        "events",
        "--first",
        &first_text,
        "--again",
        &again_text,
        "--by",
        name,
        "--periods",
        &periods.to_string(),
        "--as-of",
        &as_of,
    ];
    let found = client.ask(&arguments)?;

    let did = |actions: &BTreeSet<usize>, period: i64| {
        let is_in = |row: &&Row| {
            let day = (row.second - START) / (24 * HOUR) - first_day;
            day.div_euclid(days) == period && actions.contains(&row.action)
        };
        let people = rows.iter().filter(is_in).map(|row| row.person);
        people.collect::<BTreeSet<usize>>()
    };
    let cohorts = found["cohorts"].as_array().context("no cohorts")?;
    ensure!(cohorts.len() as i64 == periods, "{found}");
    for (period, cohort) in (0..periods).zip(cohorts) {
        let people = did(&first, period);
        let later: Vec<_> = (period..periods).map(|later| did(&again, later)).collect();
        let expected = retained(&people, &later);
        let told = cohort["returned"].as_array().context("nobody returned")?;
        let told: Vec<Option<u64>> = told.iter().map(Value::as_u64).collect();
        let expected: Vec<Option<u64>> = expected.iter().map(|count| Some(*count as u64)).collect();
        let what = format!("{arguments:?}, period {period}: {cohort}");
        ensure!(cohort["count"] == people.len() as u64, "{what}");
        ensure!(told == expected, "{what}, the oracle has {expected:?}");
    }
    Ok(())
}

/// A number of each element.
fn counts(list: &Value, name: &str) -> Result<Vec<usize>> {
    let list = list.as_array().context("no list")?;
    let count = |element: &Value| Some(element[name].as_u64()? as usize);
    let counts: Option<Vec<usize>> = list.iter().map(count).collect();
    counts.with_context(|| format!("no `{name}` in {list:?}"))
}
