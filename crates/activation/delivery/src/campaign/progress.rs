//! The counts on the steps and edges of a campaign, and the expressions that select their people.
//!
//! An entry has one `advanced` row for each edge that it takes. It has reached a step if it took
//! an edge to it, and is still there if it has neither taken an edge from it nor exited.

use std::collections::BTreeMap;

use tagma_core::{Message, sql_text::string_literal, time::print_timestamp};

use super::{
    CampaignSpec,
    graph::{END, Graph},
    moves::{MOVED_IN, MOVED_OUT},
    state::Run,
    version::{Journey, Version, version_label},
};
use crate::Result;

/// The progress of one step of a campaign. An expression is empty if its number is 0 or unknown.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StepProgress {
    /// The step's ID.
    pub id: String,
    /// Name to show to users, or empty.
    pub title: String,
    /// The value of `step` in its outcome rows, from 1; 0 in a draft.
    pub number: u32,
    /// The key that says what the step does, such as `send`.
    pub kind: &'static str,
    /// Whether `reached`, `exited` and the edges are known.
    pub is_counted: bool,
    /// Number of entries that are at the step now.
    pub waiting: u64,
    /// Segment expression for their people.
    pub waiting_expr: String,
    /// Number of entries that have arrived at the step.
    pub reached: u64,
    /// Segment expression for their people.
    pub reached_expr: String,
    /// Number of entries that left the campaign at the step, by no edge.
    pub exited: u64,
    /// Segment expression for their people.
    pub exited_expr: String,
    /// The edges from the step.
    pub edges: Vec<EdgeProgress>,
    /// IDs of the step's delivery and of its fallback's.
    pub deliveries: Vec<String>,
    /// Why its messages are not leaving, or empty.
    pub problem: Message,
}

/// The progress of one edge.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EdgeProgress {
    /// `next`, `then`, `missing`, or the name of a branch or arm.
    pub name: String,
    /// ID of the step that it leads to, or `end`.
    pub to: String,
    /// Number of entries that have taken it.
    pub people: u64,
    /// Segment expression for their people, or empty.
    pub expr: String,
}

/// The steps of a document, without counts.
pub(super) fn uncounted_steps(spec: &CampaignSpec) -> Result<Vec<StepProgress>> {
    let graph = Graph::of(&spec.steps)?;
    let steps = spec.steps.iter().zip(&graph.ids).zip(&graph.edges);
    let steps = steps.map(|((step, id), edges)| StepProgress {
        id: id.clone(),
        title: step.title.clone(),
        kind: step.kind(),
        edges: Vec::from_iter(edges.iter().map(|edge| EdgeProgress {
            name: edge.name.clone(),
            to: edge.to.map_or(END, |to| &graph.ids[to]).to_owned(),
            ..EdgeProgress::default()
        })),
        ..StepProgress::default()
    });
    Ok(steps.collect())
}

const ENTRY: &str = "event IN ('entered', 'held_out')";

fn edge_rows(number: usize, name: &str) -> String {
    let step = number + 1;
    let name = string_literal(name);
    format!("event = 'advanced' AND step = {step} AND reason = {name}")
}

/// The source of a campaign's own rows in a subquery, up to the last `AND`.
fn own_rows(table: &str, run: &Run) -> String {
    let name = string_literal(&run.spec.name);
    let since = print_timestamp(run.started_at);
    format!("{table} WHERE campaign = {name} AND ts >= TIMESTAMP '{since}' AND")
}

/// Sums the counts of versions.
pub(super) struct Counter<'r> {
    run: &'r Run,
    /// See [`own_rows`].
    rows: String,
    versions: Vec<(&'r Version, Journey<'r>)>,
}

impl<'r> Counter<'r> {
    pub(super) fn new(table: &str, run: &'r Run, versions: &'r [Version]) -> Result<Self> {
        let journey = |version: &'r Version| Ok((version, run.journey(version.number)?));
        Ok(Self {
            run,
            rows: own_rows(table, run),
            versions: versions.iter().map(journey).collect::<Result<_>>()?,
        })
    }

    /// Restricts a condition on rows to the entries of some versions.
    fn within(&self, condition: &str, versions: &[u16]) -> String {
        if versions.len() == self.versions.len() {
            return condition.to_owned();
        }
        let later = versions.iter().filter(|&&version| version > 1);
        let later = Vec::from_iter(later.map(|&version| string_literal(&version_label(version))));
        let terms = [
            versions.contains(&1).then(|| "variant IS NULL".to_owned()),
            (!later.is_empty()).then(|| format!("variant IN ({})", later.join(", "))),
        ];
        let terms = Vec::from_iter(terms.into_iter().flatten());
        format!("{condition} AND ({})", terms.join(" OR "))
    }

    fn exists(&self, condition: &str) -> String {
        format!("EXISTS (SELECT 1 FROM {} ({condition}))", self.rows)
    }

    fn has_more(&self, condition: &str, than: &str) -> String {
        let count = |condition| format!("(SELECT count(*) FROM {} ({condition}))", self.rows);
        format!("{} > {}", count(condition), count(than))
    }

    /// The expression for the people who have entered one version, or any.
    pub(super) fn entered_expr(&self, only: Option<u16>) -> String {
        self.exists(&only.map_or(ENTRY.to_owned(), |only| self.within(ENTRY, &[only])))
    }

    /// The steps of `version` in the order of its document `spec`, with the counts of its own
    /// entries, or of those of all versions.
    pub(super) fn steps(
        &self,
        version: &Version,
        spec: &CampaignSpec,
        is_total: bool,
    ) -> Result<Vec<StepProgress>> {
        let mut steps = uncounted_steps(spec)?;
        let only = (!is_total).then_some(version.number);
        for slot in &version.slots {
            let step = &mut steps[slot.position];
            step.number = slot.number as u32 + 1;
            step.deliveries = self.run.step_deliveries(slot.number);
            self.count(step, slot.number, only);
        }
        Ok(steps)
    }

    fn count(&self, step: &mut StepProgress, number: usize, only: Option<u16>) {
        let versions = self.versions.iter().filter_map(|(version, journey)| {
            let is_wanted = only.is_none_or(|only| only == version.number);
            Some((
                *version,
                journey,
                version.rank(number).filter(|_| is_wanted)?,
            ))
        });
        let versions = Vec::from_iter(versions);
        step.waiting = versions.iter().map(|one| one.0.slots[one.2].waiting).sum();
        step.is_counted = versions.iter().all(|one| one.0.is_counted);
        if !step.is_counted {
            return;
        }
        let mut arrivals: BTreeMap<String, Vec<u16>> = BTreeMap::new();
        let mut departed = 0;
        for &(version, journey, rank) in &versions {
            if rank == 0 {
                step.reached += version.entered;
                arrivals
                    .entry(ENTRY.into())
                    .or_default()
                    .push(version.number);
            }
            // An entry that is moved stays at its step, so the totals do not change.
            let own = &version.slots[rank];
            if only.is_some() {
                step.reached += own.moved_in;
                departed += own.moved_out;
            }
            if only.is_some() && own.moved_in > 0 {
                let rows = format!("event = '{MOVED_IN}' AND step = {}", number + 1);
                arrivals.entry(rows).or_default().push(version.number);
            }
            let nodes = journey.nodes.iter().zip(&version.slots);
            let edges = nodes.flat_map(|(node, slot)| {
                let edges = node.edges.iter().zip(&slot.taken);
                edges.map(move |(edge, &taken)| (node, edge, taken))
            });
            for (node, edge, taken) in edges {
                if edge.to == Some(rank) {
                    step.reached += taken;
                    let rows = edge_rows(node.number, &edge.name);
                    arrivals.entry(rows).or_default().push(version.number);
                } else if node.number == number {
                    departed += taken;
                    let own = step.edges.iter_mut().filter(|own| own.name == edge.name);
                    own.for_each(|own| own.people += taken);
                }
            }
        }
        step.exited = step.reached.saturating_sub(step.waiting + departed);
        let arrivals = arrivals.iter().map(|(rows, all)| self.within(rows, all));
        self.add_expressions(step, number, only, &Vec::from_iter(arrivals).join(" OR "));
    }

    fn add_expressions(
        &self,
        step: &mut StepProgress,
        number: usize,
        only: Option<u16>,
        arrivals: &str,
    ) {
        let own = |rows: String| only.map_or(rows.clone(), |only| self.within(&rows, &[only]));
        let at_step = |events: &str| own(format!("event IN ({events}) AND step = {}", number + 1));
        let is_earlier = only.is_some_and(|only| only != self.run.version());
        let advanced = if is_earlier {
            format!("'advanced', '{MOVED_OUT}'")
        } else {
            "'advanced'".to_owned()
        };
        if step.reached > 0 {
            step.reached_expr = self.exists(arrivals);
        }
        if step.waiting > 0 {
            step.waiting_expr = self.has_more(arrivals, &at_step(&format!("{advanced}, 'exited'")));
        }
        // The people who were at a step when the campaign ended have no row for leaving it.
        if step.exited > 0 && self.run.has_ended() {
            step.exited_expr = self.has_more(arrivals, &at_step(&advanced));
        } else if step.exited > 0 {
            step.exited_expr = self.exists(&at_step("'exited'"));
        }
        for edge in step.edges.iter_mut().filter(|edge| edge.people > 0) {
            edge.expr = self.exists(&own(edge_rows(number, &edge.name)));
        }
    }
}
