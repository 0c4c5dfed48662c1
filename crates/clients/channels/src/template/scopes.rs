//! The open blocks of a template, and the local variables that they define.

use std::collections::BTreeSet;

/// The blocks around a position in a template.
#[derive(Default)]
pub(super) struct Scopes<'s> {
    open: Vec<Block<'s>>,
    visible: BTreeSet<&'s str>,
    /// All names so far, also those of closed blocks: a variable outlives the `if` that set it.
    assigned: BTreeSet<&'s str>,
    /// The `elif` branches of all open blocks.
    branches: usize,
}

#[derive(Default)]
struct Block<'s> {
    names: Vec<&'s str>,
    branches: usize,
}

impl<'s> Scopes<'s> {
    pub(super) fn depth(&self) -> usize {
        self.open.len()
    }

    pub(super) fn branches(&self) -> usize {
        self.branches
    }

    pub(super) fn is_local(&self, name: &str) -> bool {
        self.visible.contains(name)
    }

    pub(super) fn may_be_local(&self, name: &str) -> bool {
        self.assigned.contains(name)
    }

    pub(super) fn define(&mut self, name: &'s str) {
        self.assigned.insert(name);
        if self.visible.insert(name)
            && let Some(block) = self.open.last_mut()
        {
            block.names.push(name);
        }
    }

    pub(super) fn enter(&mut self) {
        self.open.push(Block::default());
    }

    /// Starts the next branch of the innermost block.
    pub(super) fn branch(&mut self, is_elif: bool) {
        if let Some(block) = self.open.last_mut() {
            for name in block.names.drain(..) {
                self.visible.remove(name);
            }
            block.branches += usize::from(is_elif);
            self.branches += usize::from(is_elif);
        }
    }

    pub(super) fn leave(&mut self) {
        self.branch(false);
        self.branches -= self.open.pop().map_or(0, |block| block.branches);
    }
}
