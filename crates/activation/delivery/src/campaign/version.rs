//! The versions of a started campaign's steps, and the counts on their steps and edges.
//!
//! Each step has a number, which names its deliveries and outcome rows, and which it keeps across
//! versions. Within a version, it also has a rank: its index in an order in which every edge leads
//! forward. Edits that change only texts, IDs or the order in the document change neither.

use std::{borrow::Cow, collections::BTreeMap};

use serde::{Deserialize, Serialize};
use tagma_core::OneId;

use super::{
    Arm, CampaignSpec, Start, Step,
    graph::{Edge, Graph, step_id},
    spec::event_conditions,
    state::{Member, Run},
};
use crate::{Error, Result, bucket};

/// The steps that the entries of one period follow.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Version {
    /// From 1.
    pub(super) number: u16,
    pub(super) created_at: i64,
    /// Whether the edges that its entries take have counts and outcome rows.
    pub(super) is_counted: bool,
    pub(super) entered: u64,
    /// By rank.
    pub(super) slots: Vec<Slot>,
    /// Empty in the current version, whose steps are those of [`Run::spec`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) steps: Vec<Step>,
    /// The properties of the starting event that its members store.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) properties: Vec<String>,
    /// Whether it is an earlier version that everyone has left. Its texts have been dropped.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_finished: bool,
}

/// The stored part of one step in one version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Slot {
    /// From 0.
    pub(super) number: usize,
    /// The index of the step in the version's document.
    pub(super) position: usize,
    pub(super) waiting: u64,
    /// The number of entries that have taken each edge.
    pub(super) taken: Vec<u64>,
    /// The number of entries that were at the step when they moved into this version, and out.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(super) moved_in: u64,
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(super) moved_out: u64,
}

fn is_zero<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// One version as a graph.
#[derive(Debug)]
pub(crate) struct Journey<'r> {
    /// By rank. People start at the first.
    pub(crate) nodes: Vec<Node<'r>>,
    /// The properties of the starting event that its members store.
    pub(crate) properties: &'r [String],
    /// The conditions on the starting event, by the number of their bit.
    pub(crate) conditions: Vec<&'r str>,
}

/// One step of a [`Journey`].
#[derive(Debug)]
pub(crate) struct Node<'r> {
    /// From 0.
    pub(crate) number: usize,
    pub(crate) id: String,
    pub(crate) step: &'r Step,
    /// Their targets are ranks.
    pub(crate) edges: Vec<Edge>,
}

/// The value of `variant` in the outcome rows of an entry. It is empty for the first version.
pub(super) fn version_label(version: u16) -> String {
    match version {
        0 | 1 => String::new(),
        later => format!("v{later}"),
    }
}

impl Version {
    /// A version without entries, whose steps have `numbers` in document order.
    pub(super) fn new(
        number: u16,
        now: i64,
        spec: &CampaignSpec,
        numbers: &[usize],
    ) -> Result<Self> {
        let graph = Graph::of(&spec.steps)?;
        let slot = |&position: &usize| Slot {
            number: numbers[position],
            position,
            waiting: 0,
            taken: vec![0; graph.edges[position].len()],
            moved_in: 0,
            moved_out: 0,
        };
        Ok(Self {
            number,
            created_at: now,
            is_counted: true,
            entered: 0,
            slots: graph.order.iter().map(slot).collect(),
            steps: Vec::new(),
            properties: spec.event_properties(),
            is_finished: false,
        })
    }

    /// Whether anyone has entered it, or has been moved to it.
    pub(super) fn is_used(&self) -> bool {
        self.entered > 0 || self.slots.iter().any(|slot| slot.moved_in > 0)
    }

    pub(super) fn active(&self) -> u64 {
        self.slots.iter().map(|slot| slot.waiting).sum()
    }

    pub(super) fn rank(&self, number: usize) -> Option<usize> {
        self.slots.iter().position(|slot| slot.number == number)
    }
}

impl<'r> Journey<'r> {
    /// The graph of `steps`, which `slots` order and number.
    pub(super) fn new(
        start: &Start,
        steps: &'r [Step],
        slots: &[Slot],
        properties: &'r [String],
    ) -> Result<Self> {
        let graph = Graph::of(steps)?;
        let rank = |position: usize| slots.iter().position(|slot| slot.position == position);
        let edge = |edge: &Edge| Edge {
            name: edge.name.clone(),
            to: edge.to.and_then(rank),
        };
        let node = |slot: &Slot| Node {
            number: slot.number,
            id: graph.ids[slot.position].clone(),
            step: &steps[slot.position],
            edges: graph.edges[slot.position].iter().map(edge).collect(),
        };
        Ok(Self {
            nodes: slots.iter().map(node).collect(),
            properties,
            conditions: event_conditions(start, steps),
        })
    }

    pub(crate) fn rank(&self, number: usize) -> Result<usize> {
        let rank = self.nodes.iter().position(|node| node.number == number);
        rank.ok_or_else(|| Error::corrupt("a member of a campaign is at an unknown step"))
    }

    pub(crate) fn node(&self, number: usize) -> Result<&Node<'r>> {
        Ok(&self.nodes[self.rank(number)?])
    }

    pub(crate) fn by_id(&self, id: &str) -> Option<&Node<'r>> {
        self.nodes.iter().find(|node| node.id == id)
    }

    /// Whether a branch reads the condition with this bit.
    pub(super) fn branches_on(&self, bit: usize) -> bool {
        let mut branches = self.nodes.iter().flat_map(|node| &node.step.branch);
        branches.any(|branch| branch.event.as_deref() == Some(self.conditions[bit]))
    }
}

impl Run {
    /// The number of the version that new entries take.
    pub(crate) fn version(&self) -> u16 {
        self.versions.last().map_or(1, |version| version.number)
    }

    /// The versions, oldest first, also of a campaign that stores none.
    pub(super) fn all_versions(&self) -> Cow<'_, [Version]> {
        if !self.versions.is_empty() {
            return Cow::Borrowed(&self.versions);
        }
        let slot = |(number, &waiting): (usize, &u64)| Slot {
            number,
            position: number,
            waiting,
            taken: vec![0],
            moved_in: 0,
            moved_out: 0,
        };
        Cow::Owned(vec![Version {
            number: 1,
            created_at: self.started_at,
            is_counted: false,
            entered: self.entered,
            slots: self.waiting.iter().enumerate().map(slot).collect(),
            steps: Vec::new(),
            properties: Vec::new(),
            is_finished: false,
        }])
    }

    fn stored_version(&self, number: u16) -> Option<&Version> {
        self.versions.iter().rfind(|one| one.number == number)
    }

    /// The document's steps in one version.
    pub(super) fn steps_of(&self, version: u16) -> &[Step] {
        match self.stored_version(version) {
            Some(earlier) if !earlier.steps.is_empty() => &earlier.steps,
            _ => &self.spec.steps,
        }
    }

    /// One version as a graph.
    pub(crate) fn journey(&self, version: u16) -> Result<Journey<'_>> {
        let (start, steps) = (&self.spec.start, self.steps_of(version));
        match self.stored_version(version) {
            Some(stored) => Journey::new(start, steps, &stored.slots, &stored.properties),
            None if self.versions.is_empty() => {
                Journey::new(start, steps, &self.all_versions()[0].slots, &[])
            }
            None => Err(Error::corrupt("a version of a campaign is missing")),
        }
    }

    /// The numbers of the current version, and of the earlier ones that still have people.
    pub(crate) fn live_versions(&self) -> Vec<u16> {
        let versions = self.all_versions();
        let live = versions.iter().filter(|version| !version.is_finished);
        live.map(|version| version.number).collect()
    }

    /// The step with a number, as the newest version has it. `None`: its only version was dropped.
    pub(crate) fn step(&self, number: usize) -> Option<&Step> {
        if self.versions.is_empty() {
            return self.spec.steps.get(number);
        }
        self.versions.iter().rev().find_map(|version| {
            let position = version.slots[version.rank(number)?].position;
            self.steps_of(version.number).get(position)
        })
    }

    /// The ID and the newest form of the steps of all versions, by number.
    pub(crate) fn numbered_steps(&self) -> BTreeMap<usize, (String, &Step)> {
        let mut all = BTreeMap::new();
        for version in self.all_versions().iter() {
            let steps = self.steps_of(version.number);
            for slot in &version.slots {
                let id = step_id(steps, slot.position);
                all.insert(slot.number, (id, &steps[slot.position]));
            }
        }
        all
    }

    /// The document with the steps of all live versions: everything that the campaign still reads
    /// or sends. Its steps are not a graph.
    pub(crate) fn live_spec(&self) -> CampaignSpec {
        let mut spec = self.spec.clone();
        spec.steps.extend(self.earlier_steps().cloned());
        spec
    }

    /// The steps of the earlier versions that still have people.
    pub(super) fn earlier_steps(&self) -> impl Iterator<Item = &Step> {
        let live = self.versions.iter().filter(|one| !one.is_finished);
        live.flat_map(|version| &version.steps)
    }

    /// The rank of a step in a version that has it.
    pub(super) fn rank(&self, version: u16, number: usize) -> Option<usize> {
        match self.stored_version(version) {
            Some(version) => version.rank(number),
            None => Some(number).filter(|&number| number < self.waiting.len()),
        }
    }

    /// The version in which a member has first taken or skipped a step, if it has.
    pub(crate) fn passed_in(&self, member: &Member, number: usize) -> Option<u16> {
        let earlier = member.earlier_paths.iter().copied();
        let mut paths = earlier.chain([(member.version, member.path())]);
        let found = paths.find(|&(version, path)| {
            let rank = self.rank(version, number);
            rank.is_some_and(|rank| (path >> rank) & 1 == 1)
        });
        found.map(|(version, _)| version)
    }

    /// Whether a member has taken or skipped a step.
    pub(crate) fn has_passed(&self, member: &Member, number: usize) -> bool {
        self.passed_in(member, number).is_some()
    }

    /// Whether an edit has removed a step, and has put no other form of it in its place.
    pub(crate) fn is_removed(&self, number: usize) -> bool {
        self.successors.get(&number) == Some(&None)
    }

    /// The index of the arm that a member has taken at a split, if the member has passed it.
    pub(crate) fn arm_of(&self, member: &Member, number: usize) -> Option<usize> {
        let has_passed = self.has_passed(member, number);
        let step = has_passed.then(|| self.step(number))??;
        self.draw_arm(number, &step.split, member.oneid)
    }

    /// A person gets the same arm on every entry, so that the arms have different people.
    pub(super) fn draw_arm(&self, number: usize, arms: &[Arm], oneid: OneId) -> Option<usize> {
        let total = arms.iter().map(|arm| u64::from(arm.weight)).sum();
        let draw = bucket(&format!("{}/{}", self.id, number + 1), oneid, total);
        let mut end = 0;
        arms.iter().position(|arm| {
            end += u64::from(arm.weight);
            draw < end
        })
    }

    fn version_mut(&mut self, number: u16) -> Option<&mut Version> {
        self.versions.iter_mut().rfind(|one| one.number == number)
    }

    pub(super) fn slot_mut(&mut self, member: &Member) -> Option<&mut Slot> {
        let mut slots = self.version_mut(member.version)?.slots.iter_mut();
        slots.find(|slot| slot.number == member.step())
    }

    pub(super) fn count_entry(&mut self, member: &Member) {
        self.entered += 1;
        if let Some(version) = self.version_mut(member.version) {
            version.entered += 1;
        }
    }

    /// Counts an active member at its step.
    pub(super) fn count_arrival(&mut self, member: &Member) {
        self.waiting[member.step()] += 1;
        if let Some(slot) = self.slot_mut(member) {
            slot.waiting += 1;
        }
    }

    /// Reverts [`Self::count_arrival`].
    pub(super) fn count_exit(&mut self, member: &Member) {
        self.waiting[member.step()] -= 1;
        if let Some(slot) = self.slot_mut(member) {
            slot.waiting -= 1;
        }
    }

    /// Counts that an entry has taken an edge. Returns whether the version has such counts.
    pub(super) fn count_edge(&mut self, version: u16, rank: usize, edge: usize) -> bool {
        let version = self.version_mut(version).filter(|one| one.is_counted);
        version
            .map(|one| one.slots[rank].taken[edge] += 1)
            .is_some()
    }

    /// Records that no one is at a step any more.
    pub(super) fn count_end(&mut self) {
        self.waiting.fill(0);
        for version in &mut self.versions {
            version.slots.iter_mut().for_each(|slot| slot.waiting = 0);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Never edit the bytes.
    #[test]
    fn the_stored_forms_do_not_change() {
        let old = b"\x96\xcf\0\0\0\x01\0\0\0\x01\x05\xc2\xa1x\x02\xa5ready";
        let new = b"\x9a\xcf\0\0\0\x01\0\0\0\x01\x05\xc2\xa1x\x02\xa5ready\x90\x03\x05\xc4\0";
        for (bytes, expected) in [(&old[..], (1, 0b11)), (&new[..], (3, 0b101))] {
            let member: Member = rmp_serde::from_slice(bytes).unwrap();
            assert_eq!((member.version, member.path()), expected);
            assert_eq!(rmp_serde::to_vec(&member).unwrap(), bytes);
        }
        let json = concat!(
            r#"{"number":2,"created_at":9,"is_counted":true,"entered":4,"#,
            r#""slots":[{"number":3,"position":0,"waiting":0,"taken":[4]}],"#,
            r#""steps":[{"id":"a","wait":"1d"}],"properties":["store"],"is_finished":true}"#
        );
        let version: Version = serde_json::from_str(json).unwrap();
        assert_eq!(crate::codec::to_json(&version), json);
    }
}
