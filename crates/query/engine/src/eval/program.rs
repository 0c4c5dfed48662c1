//! A plan compiled against the sections of one shard, which the evaluator runs.

use std::sync::Arc;

use tagma_core::{
    id::PeopleList,
    segment::{Node, Predicate},
};

use super::{Error, computed::MemoRange, domain::ValueSet, interval::IntervalSet, rows::RowLeaves};
use crate::section::TagSection;

/// The sections of a plan's tags in one shard, by slot; `None` for a tag without a version.
pub type Sections = Vec<Option<Arc<TagSection>>>;

/// A compiled segment for one shard. Immutable; share it between threads.
#[derive(Debug)]
pub struct Program {
    /// The parts of the top-level intersection, in written order.
    pub(super) conjuncts: Vec<Step>,
    /// The same intersection, in the form and order in which it is cheapest to evaluate.
    pub(super) ordered: Vec<Step>,
    /// Leaves that are computed person by person.
    pub(super) computed: Vec<ComputedLeaf>,
    /// The conjuncts as the plan bound them, for single-person evaluation.
    pub(super) predicates: Vec<Predicate>,
    /// The tags' sections, by their slot in the plan.
    pub(super) sections: Sections,
    /// The leaves that have row subqueries.
    pub(super) rows: Arc<RowLeaves>,
}

/// A compiled set expression: one node of the tree that the evaluator runs.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Step {
    All,
    Nothing,
    And(Vec<Step>),
    Or(Vec<Step>),
    Not(Box<Step>),
    /// People whose raw value is in `set`. For a set tag, `set` has all raw values or none.
    Values {
        slot: usize,
        set: ValueSet,
        /// The raw values that are not in `set`.
        rest: IntervalSet,
    },
    /// People whose bool tag is in one of these states.
    Bool {
        slot: usize,
        set: BoolSet,
    },
    /// People whose set has one, or all, of the strings with these codes.
    Has {
        slot: usize,
        /// The strings' dictionary codes; never empty.
        codes: Vec<u32>,
        all: bool,
    },
    /// People whose OneID is below `end`.
    Below {
        end: i64,
    },
    /// The people of an explicit list.
    People {
        people: PeopleList,
    },
    /// People whose sampling hash is within the inclusive range `lots`.
    Lots {
        seed: u32,
        lots: (u64, u64),
    },
    /// People for whom `Program::computed[leaf]` is TRUE.
    Computed {
        leaf: usize,
    },
    /// People who match leaf number `leaf` of `Program::rows`.
    Rows {
        leaf: usize,
    },
}

/// A set of the three states of a bool tag.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct BoolSet {
    pub(super) yes: bool,
    pub(super) no: bool,
    pub(super) null: bool,
}

/// A leaf that no kernel can evaluate.
#[derive(Debug)]
pub(super) struct ComputedLeaf {
    pub(super) node: Node,
    /// The slots of the tags that it reads, ascending.
    pub(super) slots: Vec<usize>,
    /// Whether it may fail for some person. If so, it is computed for every living person.
    pub(super) may_fail: bool,
    /// Set if its results can be cached: it reads one tag with a small range of values, or only one
    /// calendar field of a tag.
    pub(super) memo: Option<MemoRange>,
}

impl Step {
    /// People whose value in `slot` is in `set`.
    pub(super) fn values(slot: usize, set: ValueSet) -> Self {
        let rest = set.raws.complement();
        Self::Values { slot, set, rest }
    }
}

impl Program {
    /// Attaches the computed members of the leaves that have row subqueries.
    ///
    /// # Errors
    /// [`Error::Rows`] if `rows` has the leaves of another plan.
    pub fn with_rows(self, rows: Arc<RowLeaves>) -> Result<Self, Error> {
        match rows.are_those_of(&self.rows) {
            true => Ok(Self { rows, ..self }),
            false => Err(Error::Rows),
        }
    }

    /// Number of parts of the top-level intersection: the steps of a waterfall.
    pub fn conjuncts(&self) -> usize {
        self.conjuncts.len()
    }

    /// The section of a slot; `None` where the tag has no published version.
    pub(crate) fn section(&self, slot: usize) -> Option<&TagSection> {
        self.sections.get(slot)?.as_deref()
    }
}
