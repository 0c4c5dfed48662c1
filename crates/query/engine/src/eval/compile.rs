//! Compiles the set expression of a bound plan into a [`Program`].

use std::{collections::BTreeMap, sync::Arc};

use tagma_core::segment::{Node, Plan, Predicate, TagSlot};

use super::{
    Error, Program,
    computed::MemoRange,
    estimate::Estimate,
    fallible::may_fail,
    leaf::{LeafCompiler, slots_of},
    program::{ComputedLeaf, Step},
    rows::RowLeaves,
};
use crate::section::TagSection;

impl Program {
    /// Compiles a plan for one shard; `sections[slot]` is the section of `plan.tags[slot]` in it,
    /// `None` where the tag has no published version.
    ///
    /// # Errors
    /// [`Error::KindMismatch`] or [`Error::NoSuchSlot`] if the sections do not match the plan,
    /// [`Error::Section`] if a dictionary cannot be read.
    pub fn compile(plan: &Plan, sections: &[Option<Arc<TagSection>>]) -> Result<Self, Error> {
        let conjuncts = match &plan.root {
            Predicate::And(parts) => parts.as_slice(),
            root => std::slice::from_ref(root),
        };
        Self::compile_steps(conjuncts, &plan.tags, sections)
    }

    /// Compiles the intersection of `steps`, which [`super::Evaluator::steps`] counts one by one.
    ///
    /// # Errors
    /// As [`Program::compile`].
    pub fn compile_steps(
        steps: &[Predicate],
        tags: &[TagSlot],
        sections: &[Option<Arc<TagSection>>],
    ) -> Result<Self, Error> {
        check_kinds(tags, sections)?;
        let mut compiler = Compiler {
            leaves: LeafCompiler::new(sections),
            computed: Vec::new(),
            rows: RowLeaves::of(steps),
        };
        let conjuncts: Vec<Step> = steps
            .iter()
            .map(|step| compiler.predicate(step))
            .collect::<Result<_, _>>()?;
        Ok(Self {
            ordered: cheapest_first(conjuncts.clone(), sections),
            conjuncts,
            computed: compiler.computed,
            predicates: steps.to_vec(),
            sections: sections.to_vec(),
            rows: Arc::new(compiler.rows),
        })
    }
}

fn check_kinds(tags: &[TagSlot], sections: &[Option<Arc<TagSection>>]) -> Result<(), Error> {
    for (slot, tag) in tags.iter().enumerate() {
        match sections.get(slot) {
            None => {
                return Err(Error::NoSuchSlot {
                    slot,
                    given: sections.len(),
                });
            }
            Some(Some(section)) if section.kind() != tag.kind => {
                return Err(Error::KindMismatch {
                    tag: tag.name.clone(),
                    expected: tag.kind,
                    found: section.kind(),
                });
            }
            Some(_) => {}
        }
    }
    Ok(())
}

struct Compiler<'a> {
    leaves: LeafCompiler<'a>,
    computed: Vec<ComputedLeaf>,
    rows: RowLeaves,
}

impl Compiler<'_> {
    fn predicate(&mut self, predicate: &Predicate) -> Result<Step, Error> {
        Ok(match predicate {
            Predicate::All => Step::All,
            Predicate::Nothing => Step::Nothing,
            Predicate::And(parts) => {
                intersection(cheapest_first(self.all(parts)?, self.leaves.sections))
            }
            Predicate::Or(parts) => union(self.all(parts)?),
            Predicate::Not(inner) => complement(self.predicate(inner)?),
            Predicate::Below(end) => Step::Below { end: *end },
            Predicate::Lots { seed, first, last } => Step::Lots {
                seed: *seed,
                lots: (*first, *last),
            },
            Predicate::People(people) => Step::People {
                people: people.clone(),
            },
            Predicate::Held(_) | Predicate::Listed(_) | Predicate::Selected(_) => {
                return Err(Error::Undecided);
            }
            Predicate::Leaf(node) => {
                let slots = slots_of(node);
                let given = self.leaves.sections.len();
                if let Some(slot) = slots.iter().copied().find(|slot| *slot >= given) {
                    return Err(Error::NoSuchSlot { slot, given });
                }
                if let Some(leaf) = self.rows.find(node) {
                    return Ok(Step::Rows { leaf });
                }
                match self.leaves.compile(node, &slots)? {
                    Some(step) => step,
                    None => self.computed_leaf(node, slots),
                }
            }
        })
    }

    fn all(&mut self, parts: &[Predicate]) -> Result<Vec<Step>, Error> {
        parts.iter().map(|part| self.predicate(part)).collect()
    }

    fn computed_leaf(&mut self, node: &Node, slots: Vec<usize>) -> Step {
        let sections = self.leaves.sections;
        let memo = match slots.as_slice() {
            [slot] => sections[*slot]
                .as_deref()
                .and_then(|section| MemoRange::of(node, section)),
            _ => None,
        };
        self.computed.push(ComputedLeaf {
            may_fail: may_fail(node, sections),
            node: node.clone(),
            slots,
            memo,
        });
        Step::Computed {
            leaf: self.computed.len() - 1,
        }
    }
}

/// The parts of an intersection, cheapest and most selective first. Conditions on the values of one
/// tag are merged, so that `x >= 1 AND x <= 9` scans the codes once.
fn cheapest_first(steps: Vec<Step>, sections: &[Option<Arc<TagSection>>]) -> Vec<Step> {
    let mut merged: Vec<Step> = Vec::with_capacity(steps.len());
    let mut by_slot = BTreeMap::new();
    for step in steps {
        if let Step::Values { slot, set, .. } = &step {
            let index = *by_slot.entry(*slot).or_insert(merged.len());
            if let Some(Step::Values { set: earlier, .. }) = merged.get(index) {
                merged[index] = Step::values(*slot, earlier.intersection(set));
                continue;
            }
        }
        merged.push(step);
    }
    let rank = |step| (Estimate::of(&step, sections).rank(), step);
    let mut ranked: Vec<(f64, Step)> = merged.into_iter().map(rank).collect();
    ranked.sort_by(|a, b| a.0.total_cmp(&b.0));
    ranked.into_iter().map(|(_, step)| step).collect()
}

/// A simplified AND. Dropping a step hides no error, as computed leaves stay in
/// `Program::computed`.
fn intersection(steps: Vec<Step>) -> Step {
    if steps.contains(&Step::Nothing) {
        return Step::Nothing;
    }
    let mut steps: Vec<_> = steps
        .into_iter()
        .filter(|step| *step != Step::All)
        .collect();
    match steps.len() {
        0 => Step::All,
        1 => steps.remove(0),
        _ => Step::And(steps),
    }
}

fn union(steps: Vec<Step>) -> Step {
    if steps.contains(&Step::All) {
        return Step::All;
    }
    let mut steps: Vec<_> = steps
        .into_iter()
        .filter(|step| *step != Step::Nothing)
        .collect();
    match steps.len() {
        0 => Step::Nothing,
        1 => steps.remove(0),
        _ => Step::Or(steps),
    }
}

/// A simplified NOT: constants, double negations and value sets are negated directly.
fn complement(step: Step) -> Step {
    match step {
        Step::All => Step::Nothing,
        Step::Nothing => Step::All,
        Step::Not(inner) => *inner,
        Step::Values { slot, set, .. } => Step::values(slot, set.complement()),
        Step::Bool { slot, set } => Step::Bool {
            slot,
            set: set.complement(),
        },
        step => Step::Not(Box::new(step)),
    }
}
