//! `Graph`: the edges between the steps of a document, checked to be connected and acyclic.

use tagma_core::message;

use super::Step;
use crate::{Error, Result};

/// The target of an edge by which people finish the campaign.
pub const END: &str = "end";
/// The edge that people follow when no other applies.
pub(super) const NEXT: &str = "next";
/// The edge of `wait_for` when the event happens.
pub(super) const THEN: &str = "then";
/// The edge of `wait_until` without a date.
pub(super) const MISSING: &str = "missing";
const ID_CHARS_MAX: usize = 64;

/// An edge from a step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Edge {
    /// `next`, `then`, `missing`, or the name of a branch or arm.
    pub name: String,
    /// The index of the step that it leads to. `None`: the end.
    pub to: Option<usize>,
}

/// The steps of a document as a graph. Indexes are positions in the document, from 0.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Graph {
    /// The ID of each step.
    pub ids: Vec<String>,
    /// The edges from each step. Branches and arms are in their order, and `next` is last.
    pub edges: Vec<Vec<Edge>>,
    /// The steps in an order in which every edge leads forward; otherwise as in the document.
    pub order: Vec<usize>,
}

/// The ID of the step at a position, from 0.
pub fn step_id(steps: &[Step], position: usize) -> String {
    let id = steps[position].id.clone();
    id.unwrap_or_else(|| (position + 1).to_string())
}

/// Adds the ID of a step to an error.
pub fn in_step(id: &str, error: &Error) -> Error {
    let message = message!("in_step", "step {step}: {error}", step = id, error);
    Error::new(error.kind(), message)
}

/// The name and the written target of each edge of a step.
fn written_edges(step: &Step) -> Vec<(&str, Option<&str>)> {
    let branches = step.branch.iter().map(|one| (&one.name, &one.then));
    let named = branches.chain(step.split.iter().map(|one| (&one.name, &one.then)));
    let mut edges = Vec::from_iter(named.map(|(name, to)| (name.as_str(), Some(to.as_str()))));
    if let Some(wait) = &step.wait_for {
        edges.push((THEN, Some(wait.then.as_str())));
    }
    if let Some(wait) = step.wait_until.as_ref().filter(|wait| wait.has_date()) {
        edges.push((MISSING, Some(wait.missing.as_deref().unwrap_or(END))));
    }
    if step.split.is_empty() {
        edges.push((NEXT, step.next.as_deref()));
    }
    edges
}

impl Graph {
    /// Resolves the edges of `steps`.
    ///
    /// # Errors
    /// `Invalid`, with the ID of the step: a wrong or repeated ID, an unknown target, a cycle, a
    /// step that no edge reaches, or a click on a message that cannot have been sent.
    pub fn of(steps: &[Step]) -> Result<Self> {
        let mut graph = Self {
            ids: Vec::from_iter((0..steps.len()).map(|position| step_id(steps, position))),
            edges: Vec::new(),
            order: Vec::new(),
        };
        for position in 0..steps.len() {
            graph.check_id(position)?;
        }
        for (position, step) in steps.iter().enumerate() {
            let edges = written_edges(step).into_iter().map(|(name, target)| {
                let to = match target {
                    None => Some(position + 1).filter(|&next| next < steps.len()),
                    Some(END) => None,
                    Some(target) => Some(graph.target(position, target)?),
                };
                let name = name.to_owned();
                Ok(Edge { name, to })
            });
            let edges = edges.collect::<Result<_>>()?;
            graph.edges.push(edges);
        }
        graph.sort()?;
        for (position, step) in steps.iter().enumerate() {
            let Some(id) = step.wait_for.as_ref().and_then(|wait| wait.click.as_ref()) else {
                continue;
            };
            let sender = graph.target(position, id)?;
            if steps[sender].send.is_none() || !graph.successors(sender)[position] {
                let problem = message!(
                    "click_without_message",
                    "`click` must name a `send` step that comes before this one, and `{id}` is not",
                    id
                );
                return Err(graph.error(position, problem));
            }
        }
        Ok(graph)
    }

    /// The position of the step with an ID.
    pub fn position(&self, id: &str) -> Option<usize> {
        self.ids.iter().position(|one| one == id)
    }

    fn error(&self, position: usize, problem: tagma_core::Message) -> Error {
        in_step(&self.ids[position], &Error::invalid(problem))
    }

    fn check_id(&self, position: usize) -> Result<()> {
        let id = &self.ids[position];
        let is_allowed = |one: char| one.is_alphanumeric() || one == '_' || one == '-';
        let is_valid = (1..=ID_CHARS_MAX).contains(&id.chars().count()) && id != END;
        let problem = if !is_valid || !id.chars().all(is_allowed) {
            message!(
                "invalid_step_id",
                "an `id` has 1 to {limit} letters, digits, `_` and `-`, and cannot be `end`",
                limit = ID_CHARS_MAX
            )
        } else if self.position(id) != Some(position) {
            message!(
                "duplicate_step_id",
                "another step has this ID: give each step an `id` of its own"
            )
        } else {
            return Ok(());
        };
        Err(self.error(position, problem))
    }

    fn target(&self, from: usize, id: &str) -> Result<usize> {
        self.position(id).ok_or_else(|| {
            let problem = message!("unknown_step", "there is no step with the ID `{id}`", id);
            self.error(from, problem)
        })
    }

    /// For each step, whether a path of at least one edge leads to it from `from`.
    fn successors(&self, from: usize) -> Vec<bool> {
        let (mut found, mut open) = (vec![false; self.ids.len()], vec![from]);
        while let Some(position) = open.pop() {
            for to in self.edges[position].iter().filter_map(|edge| edge.to) {
                if !std::mem::replace(&mut found[to], true) {
                    open.push(to);
                }
            }
        }
        found
    }

    fn sort(&mut self) -> Result<()> {
        let count = self.ids.len();
        let successors = Vec::from_iter((0..count).map(|from| self.successors(from)));
        // Every cycle has an edge that leads backwards in the document, which is the likely fault.
        for (from, edges) in self.edges.iter().enumerate() {
            let mut targets = edges.iter().filter_map(|edge| edge.to);
            if let Some(to) = targets.find(|&to| to <= from && successors[to][from]) {
                let problem = message!(
                    "step_cycle",
                    "it leads back to step {to}, which makes a cycle: a person takes each step at \
                     most once, so use `reentry` to repeat a campaign",
                    to = self.ids[to]
                );
                return Err(self.error(from, problem));
            }
        }
        if let Some(position) = (1..count).find(|&position| !successors[0][position]) {
            let problem = message!(
                "unreachable_step",
                "it is unreachable: no path leads to it from the first step, so connect it or \
                 remove it"
            );
            return Err(self.error(position, problem));
        }
        let mut open = Vec::from_iter(0..count);
        let is_free = |open: &[usize], to: usize| open.iter().all(|&from| !successors[from][to]);
        while let Some(index) = open.iter().position(|&to| is_free(&open, to)) {
            self.order.push(open.remove(index));
        }
        Ok(())
    }
}
