//! Checks that the operations on one key are linearizable: some order of them, in which each takes
//! effect between its call and its return, explains all their results.
//!
//! The search is that of Wing and Gong ("Testing and verifying concurrent objects", 1993) with
//! Lowe's memoization ("Testing for linearizability", 2017). An operation is removed from the list
//! of calls and returns when the current value allows its result. Reaching the return of an
//! operation that is still in the list makes the search backtrack.

use std::collections::{HashMap, HashSet};

use super::Violation;
use crate::chaos::history::{Input, Operation, Output};

/// The number of search states after which a key is reported as undecided.
const TRIES_MAX: usize = 1_000_000;

/// The violation, if any, in the operations on `key`, which initially has no value.
pub fn not_linearizable(key: &str, operations: &[Operation]) -> Option<Violation> {
    let operations = bounded(operations);
    let mut line = Line::of(&operations);
    let mut tried: HashSet<(Vec<u64>, Option<u64>)> = HashSet::new();
    let mut taken = vec![0_u64; operations.len().div_ceil(64)];
    let mut value = None;
    // Operations in the order that is tried, each with the value before it.
    let mut order: Vec<(usize, Option<u64>)> = Vec::new();
    let mut explained = 0;
    let mut event = line.after(HEAD);
    while line.after(HEAD) != HEAD {
        let (operation, is_call) = line.event(event);
        if !is_call {
            explained = explained.max(order.len());
            let Some((last, before)) = order.pop() else {
                return Some(Violation::NotLinearizable(key.to_owned(), explained));
            };
            value = before;
            flip(&mut taken, last);
            line.put_back(last);
            event = line.after(call(last));
            continue;
        }
        if let Some(next) = step(value, &operations[operation]) {
            flip(&mut taken, operation);
            if tried.insert((taken.clone(), next)) {
                order.push((operation, value));
                value = next;
                line.take_out(operation);
                event = line.after(HEAD);
                continue;
            }
            flip(&mut taken, operation);
        }
        if tried.len() > TRIES_MAX {
            return Some(Violation::Undecided(key.to_owned()));
        }
        event = line.after(event);
    }
    None
}

/// Gives a return time to writes with an unknown outcome. Otherwise each could take effect at any
/// later time, and would double the search space.
///
/// A write of a unique value took effect before the first read of that value returned. If it was
/// never read, the write can be dropped. This applies only to keys with plain reads and writes.
fn bounded(operations: &[Operation]) -> Vec<Operation> {
    let is_plain = |operation: &Operation| matches!(operation.input, Input::Read | Input::Write(_));
    if !operations.iter().all(is_plain) {
        return operations.to_vec();
    }
    let mut writers: HashMap<u64, usize> = HashMap::new();
    let mut readers: HashMap<u64, u64> = HashMap::new();
    for operation in operations {
        if let Input::Write(value) = operation.input {
            *writers.entry(value).or_default() += 1;
        }
        if let Some((at, Output::Value(Some(value)))) = operation.returned {
            let first = readers.entry(value).or_insert(at);
            *first = at.min(*first);
        }
    }
    let bounded = operations.iter().filter_map(|operation| {
        let mut operation = *operation;
        if let (Input::Write(value), None) = (operation.input, operation.returned)
            && writers[&value] == 1
        {
            operation.returned = Some((*readers.get(&value)?, Output::Done));
        }
        Some(operation)
    });
    bounded.collect()
}

/// The value after an operation; `None` if its result is impossible for `value`.
fn step(value: Option<u64>, operation: &Operation) -> Option<Option<u64>> {
    let output = operation.returned.map(|(_, output)| output);
    let may_be = |told: Output| output.is_none_or(|output| output == told);
    let (told, next) = match (operation.input, value) {
        (Input::Read, value) => (Output::Value(value), value),
        (Input::Write(new), _) | (Input::Create(new), None) => (Output::Done, Some(new)),
        (Input::Add(more), Some(value)) => (Output::Done, Some(value + more)),
        (Input::Create(_), Some(_)) | (Input::Add(_), None) => (Output::Refused, value),
    };
    may_be(told).then_some(next)
}

fn flip(taken: &mut [u64], operation: usize) {
    taken[operation / 64] ^= 1 << (operation % 64);
}

/// The list's sentinel, before the first event and after the last.
const HEAD: usize = 0;

/// The list node of an operation's call.
fn call(operation: usize) -> usize {
    2 * operation + 1
}

/// The list node of an operation's return.
fn end(operation: usize) -> usize {
    2 * operation + 2
}

/// The calls and returns in time order, as a circular doubly linked list.
struct Line {
    after: Vec<usize>,
    before: Vec<usize>,
}

impl Line {
    fn of(operations: &[Operation]) -> Self {
        let mut events: Vec<(u64, bool, usize)> = Vec::new();
        for (number, operation) in operations.iter().enumerate() {
            // An operation with an unknown outcome may take effect at any later time.
            let returned = operation.returned.map_or(u64::MAX, |(at, _)| at);
            events.push((operation.called, false, call(number)));
            events.push((returned, true, end(number)));
        }
        // Calls before returns of the same moment: they may have overlapped.
        events.sort_unstable();
        let mut line = Self {
            after: vec![HEAD; events.len() + 1],
            before: vec![HEAD; events.len() + 1],
        };
        let mut last = HEAD;
        for (_, _, event) in events {
            line.join(last, event);
            last = event;
        }
        line.join(last, HEAD);
        line
    }

    fn after(&self, event: usize) -> usize {
        self.after[event]
    }

    /// The number of a list node's operation, and whether the node is its call.
    fn event(&self, event: usize) -> (usize, bool) {
        ((event - 1) / 2, event % 2 == 1)
    }

    fn join(&mut self, first: usize, second: usize) {
        self.after[first] = second;
        self.before[second] = first;
    }

    fn take_out(&mut self, operation: usize) {
        for event in [call(operation), end(operation)] {
            self.join(self.before[event], self.after[event]);
        }
    }

    /// Undoes `take_out`. Operations must be put back in reverse order.
    fn put_back(&mut self, operation: usize) {
        for event in [end(operation), call(operation)] {
            let (before, after) = (self.before[event], self.after[event]);
            self.join(before, event);
            self.join(event, after);
        }
    }
}

#[cfg(test)]
#[path = "operations_tests.rs"]
mod tests;
