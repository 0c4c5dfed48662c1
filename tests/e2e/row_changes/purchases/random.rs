//! The steps of a run, and the comparisons after each.

use anyhow::{Context, Result, ensure};
use rand::RngExt;
use tagma_tests::{
    findings::{Named, command, test_seed},
    harness::wait_until,
};

use super::history::{BY_MONTH, Shop};
use super::queries::{self, AS_OF, LIVE_TAGS, Query, RUN_TAGS, TAGS};
use super::sales::{Sale, Snapshot, select};
use crate::event_analysis::result_rows::{Rows, compare, extract};
use crate::row_changes::api::Api;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    Export,
    /// An export, which is then flushed, and whose repeated rows are moved to superseded runs.
    ExportAndSplit,
    Dump,
    Delete,
    Merge,
    Unmerge,
    UndoEarlier,
    UndoLatest,
    ChangeCatalogue,
    UndoCatalogue,
    Erase,
    Purge,
    Restart,
    ReadPast,
}

/// What is compared after a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Check {
    /// Every line of the event, everyone's live tags, and customers' pages.
    Lines,
    /// Also the other queries, and the other tags after a run.
    Everything,
}

/// Rows are flushed at first, stay in memory after one restart, and are flushed after the next.
const SHORT_RUN: [(Step, Check); 14] = [
    (Step::ExportAndSplit, Check::Everything),
    (Step::Restart, Check::Lines),
    (Step::Export, Check::Lines),
    (Step::Delete, Check::Lines),
    (Step::Merge, Check::Everything),
    (Step::ChangeCatalogue, Check::Lines),
    (Step::UndoEarlier, Check::Everything),
    (Step::Export, Check::Lines),
    (Step::Restart, Check::Lines),
    (Step::ReadPast, Check::Lines),
    (Step::Erase, Check::Lines),
    (Step::ExportAndSplit, Check::Everything),
    (Step::UndoLatest, Check::Lines),
    (Step::Merge, Check::Everything),
];

/// Rows return from months that were flushed before and after the merge, and from memory.
const UNMERGE_RUN: [Step; 21] = [
    Step::Merge,
    Step::Merge,
    Step::Merge,
    Step::ExportAndSplit,
    Step::Unmerge,
    Step::UndoLatest,
    Step::Export,
    Step::Restart,
    Step::Export,
    Step::Unmerge,
    Step::ReadPast,
    Step::Restart,
    Step::ExportAndSplit,
    Step::Unmerge,
    Step::Restart,
    Step::ReadPast,
    Step::Merge,
    Step::Unmerge,
    Step::Restart,
    Step::Erase,
    Step::Purge,
];

/// A long run continues the short one with steps drawn from these.
const RANDOM_STEPS: [Step; 18] = [
    Step::Export,
    Step::Export,
    Step::Export,
    Step::Export,
    Step::Dump,
    Step::Delete,
    Step::Merge,
    Step::Merge,
    Step::Unmerge,
    Step::UndoEarlier,
    Step::UndoEarlier,
    Step::UndoLatest,
    Step::ChangeCatalogue,
    Step::UndoCatalogue,
    Step::Erase,
    Step::Restart,
    Step::ReadPast,
    Step::ReadPast,
];

const RANDOM_STEP_COUNT: usize = 24;

/// The pages of one person in this many are compared after a step.
const PAGE_STRIDE: usize = 6;

#[test]
fn every_kind_of_change_gives_the_results_of_the_oracle() -> Result<()> {
    let test = "every_kind_of_change_gives_the_results_of_the_oracle";
    run(test, true, |_| SHORT_RUN.to_vec())
}

#[test]
fn long_histories_with_versions_give_the_results_of_the_oracle() -> Result<()> {
    let test = "long_histories_with_versions_give_the_results_of_the_oracle";
    run(test, true, long_run)
}

#[test]
fn long_histories_without_versions_give_the_results_of_the_oracle() -> Result<()> {
    let test = "long_histories_without_versions_give_the_results_of_the_oracle";
    run(test, false, long_run)
}

#[test]
fn unmerges_on_monthly_runs_give_the_results_of_the_oracle() -> Result<()> {
    let test = "unmerges_on_monthly_runs_give_the_results_of_the_oracle";
    run(test, true, |_| {
        UNMERGE_RUN.map(|step| (step, Check::Everything)).to_vec()
    })
}

/// The purge is last, because it changes what an undo brings back and which indexes are readable.
fn long_run(shop: &mut Shop) -> Vec<(Step, Check)> {
    let mut steps = SHORT_RUN.map(|(step, _)| step).to_vec();
    for _ in 0..RANDOM_STEP_COUNT {
        steps.push(RANDOM_STEPS[shop.random.random_range(0..RANDOM_STEPS.len())]);
    }
    steps.push(Step::Purge);
    Vec::from_iter(steps.into_iter().map(|step| (step, Check::Everything)))
}

fn run(test: &str, has_versions: bool, plan: fn(&mut Shop) -> Vec<(Step, Check)>) -> Result<()> {
    let seed = test_seed();
    let repeat = command("e2e", test, seed);
    let _named = Named::new(repeat.clone());
    let opened = Shop::open(seed, has_versions, BY_MONTH).and_then(define_tags);
    let mut shop = opened.with_context(|| format!("seed {seed}, before the first step"))?;
    let mut done = Vec::new();
    for (number, (step, check)) in plan(&mut shop).into_iter().enumerate() {
        let outcome = perform(&mut shop, step).and_then(|()| check_present(&mut shop, check));
        outcome.with_context(|| {
            format!("seed {seed}, step {number} ({step:?}) after {done:?}; repeat with {repeat}")
        })?;
        done.push(step);
    }
    Ok(())
}

pub(super) fn define_tags(shop: Shop) -> Result<Shop> {
    apply_tags(&shop.api)?;
    Ok(shop)
}

pub(super) fn apply_tags(api: &Api) -> Result<()> {
    api.apply(TAGS)?;
    for tag in LIVE_TAGS {
        wait_until("the tag is live", || {
            let shown = api.ask(&["tag", "show", tag])?;
            let is_live = shown["tag"]["live_index"].is_u64();
            Ok(is_live.then_some(()).ok_or(shown.to_string()))
        })?;
    }
    Ok(())
}

fn perform(shop: &mut Shop, step: Step) -> Result<()> {
    match step {
        Step::Export => shop.export(false),
        Step::ExportAndSplit => export_and_split(shop),
        Step::Dump => shop.export(true),
        Step::Delete => shop.delete(),
        Step::Merge => shop.merge(),
        Step::Unmerge => shop.unmerge(),
        Step::UndoEarlier => shop.undo(false),
        Step::UndoLatest => shop.undo(true),
        Step::ChangeCatalogue => shop.change_catalogue(),
        Step::UndoCatalogue => shop.undo_catalogue(),
        Step::Erase => shop.erase(),
        Step::Purge => shop.api.ask(&["privacy", "purge", "--wait"]).map(drop),
        Step::Restart => shop.restart(),
        Step::ReadPast => check_past(shop),
    }
}

/// The split proves that queries read flushed and rewritten runs.
pub(super) fn export_and_split(shop: &mut Shop) -> Result<()> {
    shop.export(false)?;
    let server = &shop.api.server;
    wait_until("repeated rows are in superseded runs", || {
        let rows = server.metric("tagma_worker_superseded_rows_total")?;
        Ok((rows > 0.0).then_some(()).ok_or(format!("{rows} rows")))
    })
}

pub(super) fn check_present(shop: &mut Shop, check: Check) -> Result<()> {
    if check == Check::Everything {
        let mut arguments = vec!["tag", "run", AS_OF];
        arguments.extend(RUN_TAGS);
        shop.api.ask(&arguments)?;
    }
    let snapshot = shop.snapshot()?;
    check_snapshot(shop, &snapshot, check)?;
    if check == Check::Everything {
        let tags = queries::run_tags(&snapshot.people(), &snapshot.sales());
        check_query(shop, &tags, snapshot.index)?;
        // A tag that groups by order or category has another plan if it runs alone.
        let lone = ["favorite", "largest_order"][shop.past.len() % 2];
        shop.api.ask(&["tag", "run", "--force", AS_OF, lone])?;
        let checked = check_query(shop, &tags, shop.snapshot()?.index);
        checked.with_context(|| format!("after a run of {lone} alone"))?;
    }
    shop.past.push(snapshot);
    Ok(())
}

/// Reads a random state from the earlier half of those that are readable.
pub(super) fn check_past(shop: &mut Shop) -> Result<()> {
    let position = shop.random.random_range(0..shop.past.len().div_ceil(2));
    let checked = check_snapshot(shop, &shop.past[position], Check::Everything);
    checked.context("at an earlier index")
}

/// Compares everything that needs no tag run.
fn check_snapshot(shop: &Shop, snapshot: &Snapshot, check: Check) -> Result<()> {
    let sales = snapshot.sales();
    ensure!(!sales.is_empty(), "the oracle has no sales to compare");
    let mut all = vec![
        queries::lines(&sales),
        queries::live_tags(&snapshot.people(), &sales),
    ];
    if check == Check::Everything {
        all.extend(queries::statements(snapshot, &sales));
        all.extend(queries::audiences(&sales));
        all.extend(queries::analyses(&sales));
    }
    // Pages are read before and after the scans that keep blocks and row masks.
    check_pages(shop, snapshot, &sales)?;
    for query in &all {
        check_query(shop, query, snapshot.index)?;
    }
    check_pages(shop, snapshot, &sales)
}

fn check_pages(shop: &Shop, snapshot: &Snapshot, sales: &[Sale]) -> Result<()> {
    let people = snapshot.people().into_iter();
    let skipped = shop.past.len() % PAGE_STRIDE;
    for oneid in people.skip(skipped).step_by(PAGE_STRIDE) {
        let context = || format!("the page of {oneid} at {}", snapshot.index);
        let summary = shop.api.summary(oneid, snapshot.index);
        let found = queries::summary_rows(&summary.with_context(context)?);
        let expected = queries::expected_summary(&select(sales, |sale| sale.oneid == oneid));
        compare(cells(&found), cells(&expected)).with_context(context)?;
        let entries = shop.api.occurrences(oneid, snapshot.index);
        let found = queries::timeline_rows(entries.with_context(context)?);
        let expected = queries::expected_timeline(snapshot, sales, oneid);
        compare(cells(&found), cells(&expected)).with_context(context)?;
    }
    Ok(())
}

fn check_query(shop: &Shop, query: &Query, index: u64) -> Result<()> {
    let found = result_rows(&shop.api, query, index)?;
    compare(found, cells(&query.expected))
        .with_context(|| format!("tagma {:?} at {index}", query.arguments))
}

pub(super) fn result_rows(api: &Api, query: &Query, index: u64) -> Result<Rows> {
    let at = format!("--at={index}");
    let mut arguments = Vec::from_iter(query.arguments.iter().map(String::as_str));
    let is_live = arguments.iter().any(|one| one.contains(LIVE_TAGS[0]));
    arguments.push(&at);
    arguments.extend((!is_live).then_some(AS_OF));
    extract(&api.ask(&arguments)?, &query.shape)
}

pub(super) fn cells(rows: &[String]) -> Rows {
    let split = |row: &String| Vec::from_iter(row.split('|').map(str::to_owned));
    rows.iter().map(split).collect()
}
