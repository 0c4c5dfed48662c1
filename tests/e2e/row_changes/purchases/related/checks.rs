//! Replays a history on one server, and collects the results that differ from the oracle's.

use std::collections::BTreeSet;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use tagma_tests::harness::Peer;

use super::history::Entry;
use super::model::{GUEST, State};
use super::questions::{self, Question, SUMMARY, TIMELINE};
use super::store::{Form, Setup, Store};
use super::{charts::charts, duckdb};
use crate::event_analysis::result_rows::{Rows, compare};
use crate::row_changes::purchases::{
    queries::{AS_OF, RUN_TAGS, expected_summary, summary_rows, timeline_rows},
    random::{Check, cells, result_rows},
    sales::select,
};

/// The pages of one person in this many are compared after a change.
const PAGE_STRIDE: usize = 8;

/// The result that a query must have.
struct Expected<'a> {
    rows: &'a [String],
    duckdb: &'a str,
}

struct Replay {
    store: Store,
    peer: Option<Peer>,
    /// Names the server and the last change.
    place: String,
    /// A query is reported only the first time that it fails.
    failed: BTreeSet<String>,
    reports: Vec<String>,
}

/// A report for each query that had a wrong result, and for the error that ended the replay.
#[allow(clippy::print_stderr, reason = "shows the progress of a long run")]
pub(super) fn replay(
    form: Form,
    setup: Setup,
    entries: &[Entry],
    peer: Option<Peer>,
) -> Vec<String> {
    let store = match Store::open(form, setup) {
        Ok(store) => store,
        Err(error) => return vec![format!("{form:?}, before the first change: {error:#}")],
    };
    let mut replay = Replay {
        store,
        peer,
        place: String::new(),
        failed: BTreeSet::new(),
        reports: Vec::new(),
    };
    for (position, entry) in entries.iter().enumerate() {
        replay.place = format!("{form:?}, change {position} ({:?})", entry.step);
        let started = Instant::now();
        let performed = replay.store.perform(entry);
        let changing = started.elapsed();
        let reports = replay.reports.len();
        if let Err(error) = performed.and_then(|()| replay.check(entry, position)) {
            replay.reports.push(format!("{}: {error:#}", replay.place));
            break;
        }
        let checking = started.elapsed() - changing;
        let place = &replay.place;
        eprintln!("{place}: {changing:.1?}, checked in {checking:.1?}");
        for report in &replay.reports[reports..] {
            eprintln!("{report}");
        }
        if reports == 0 && !replay.reports.is_empty() {
            let change = format!("{} was {:?}", replay.place, entry.change);
            replay.reports.push(change);
        }
    }
    replay.reports
}

impl Replay {
    fn check(&mut self, entry: &Entry, position: usize) -> Result<()> {
        if entry.check == Check::Everything {
            let mut arguments = vec!["tag", "run", AS_OF];
            arguments.extend(RUN_TAGS);
            if let Err(error) = self.store.api.ask(&arguments) {
                self.report("tag run", &format!("{error:#}"));
            }
        }
        let state = &entry.state;
        let index = self.store.index()?;
        let oneids = self.store.oneids(index)?;
        check_merges(state, &oneids)?;
        if let Some(peer) = &mut self.peer {
            duckdb::load(peer, state, &oneids)?;
        }
        let everyone = BTreeSet::from_iter(oneids.iter().copied());
        let all = state.sales(&oneids);
        let sales = select(&all, |sale| sale.oneid != GUEST);
        let mut asked = vec![
            questions::lines(&all),
            questions::items(state, &oneids, self.store.form),
            questions::live_tags(&everyone, &sales),
        ];
        if entry.check == Check::Everything {
            ensure!(!sales.is_empty(), "the oracle has no sales to compare");
            asked.push(questions::run_tags(&everyone, &sales));
            asked.extend(questions::statements(&all));
            asked.extend(questions::audiences(&sales));
            asked.extend(charts(&all));
        }
        for Question { query, duckdb } in &asked {
            let found = result_rows(&self.store.api, query, index);
            let rows = &query.expected;
            let name = format!("tagma {:?} {AS_OF}", query.arguments);
            self.compare(&name, found, &Expected { rows, duckdb })?;
        }
        let people = oneids.iter().skip(position % PAGE_STRIDE);
        for oneid in people.step_by(PAGE_STRIDE) {
            self.check_page(state, &oneids, *oneid, index)?;
        }
        Ok(())
    }

    fn check_page(&mut self, state: &State, oneids: &[i64], oneid: i64, index: u64) -> Result<()> {
        let own = format!("WITH own AS (FROM all_lines WHERE oneid = {oneid})");
        let summary = self.store.api.summary(oneid, index);
        let found = summary.map(|summary| cells(&summary_rows(&summary)));
        let expected = Expected {
            rows: &expected_summary(&select(&state.sales(oneids), |sale| sale.oneid == oneid)),
            duckdb: &format!("{own} {SUMMARY}"),
        };
        self.compare("the summary on a customer's page", found, &expected)?;
        let entries = self.store.api.occurrences(oneid, index);
        let found = entries.map(|entries| cells(&timeline_rows(entries)));
        let expected = Expected {
            rows: &questions::expected_timeline(state, oneids, oneid),
            duckdb: &format!("{own} {TIMELINE}"),
        };
        self.compare("the timeline on a customer's page", found, &expected)
    }

    /// Reports a wrong result. Fails only if DuckDB does, or the server has exited.
    fn compare(&mut self, name: &str, found: Result<Rows>, expected: &Expected<'_>) -> Result<()> {
        let found = match found {
            Ok(found) => found,
            Err(error) => {
                // Otherwise each remaining query would be retried until its timeout.
                self.store.api.server.process().check_running()?;
                self.report(name, &format!("{error:#}"));
                return Ok(());
            }
        };
        let mut references = vec![("the oracle", cells(expected.rows))];
        if let Some(peer) = &mut self.peer {
            let text = peer.ask(expected.duckdb).context("DuckDB failed")?;
            let rows = Vec::from_iter(text.lines().map(|line| line.replace('\t', "|")));
            references.push(("DuckDB", cells(&rows)));
        }
        let mut problems = Vec::new();
        for (reference, rows) in references {
            if let Err(error) = compare(found.clone(), rows.clone()) {
                problems.push(format!("differs from {reference}: {error:#}"));
                problems.push(format!("  {reference}: {}", listing(&rows)));
            }
        }
        if !problems.is_empty() {
            problems.push(format!("  Tagma: {}", listing(&found)));
            self.report(name, &problems.join("\n"));
        }
        Ok(())
    }

    fn report(&mut self, name: &str, problem: &str) {
        if self.failed.insert(name.to_owned()) {
            let report = format!("{}: {name}\n{problem}", self.place);
            self.reports.push(report);
        }
    }
}

/// Two people must have the same OneID exactly if the history has merged them.
fn check_merges(state: &State, oneids: &[i64]) -> Result<()> {
    let merged = &state.representatives;
    let pairs = BTreeSet::from_iter(merged.iter().zip(oneids)).len();
    ensure!(
        pairs == BTreeSet::from_iter(merged).len() && pairs == BTreeSet::from_iter(oneids).len(),
        "the people {merged:?} have the OneIDs {oneids:?}"
    );
    Ok(())
}

fn listing(rows: &[Vec<String>]) -> String {
    let mut rows = Vec::from_iter(rows.iter().map(|row| row.join("|")));
    rows.sort();
    rows.join("  ")
}
