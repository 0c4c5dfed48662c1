//! A person's funnel level: the length of the longest chain of rows that the funnel's rule allows.

use tagma_core::segment::{FunnelMode, FunnelRule};

use super::{Event, SECOND};

/// The number of steps in the longest allowed chain of rows; 0 if no row satisfies the first step.
pub fn funnel_level(rule: &FunnelRule, rows: &[Event]) -> usize {
    let starts = (0..rows.len()).filter(|row| rows[*row].holds[0]);
    let levels = starts.map(|start| longest(rule, rows, &[start]));
    levels.max().unwrap_or(0)
}

/// The length of the longest chain that starts with `chain`, a list of row indexes.
fn longest(rule: &FunnelRule, rows: &[Event], chain: &[usize]) -> usize {
    let next = (0..rows.len()).filter(|next| may_follow(rule, rows, chain, *next));
    let levels = next.map(|next| longest(rule, rows, &[chain, &[next]].concat()));
    levels.max().unwrap_or(chain.len())
}

/// Whether row `next` may be the next step of a chain.
fn may_follow(rule: &FunnelRule, rows: &[Event], chain: &[usize], next: usize) -> bool {
    let (first, last, steps) = (chain[0], chain[chain.len() - 1], chain.len());
    if next < last || rows[next].holds.get(steps) != Some(&true) {
        return false;
    }
    let has = |mode| rule.modes.contains(&mode);
    let passed = |since: usize| rows[next].time - rows[since].time;
    let between = || rows[last..next].iter().skip(1);
    let is_behind = |row: &Event| row.holds[..steps].contains(&true);
    let is_let_pass = |row: &Event| has(FunnelMode::Reentry) && is_behind(row);

    passed(first) <= rule.window * SECOND
        && rule.gap.is_none_or(|gap| passed(last) <= gap * SECOND)
        && !between().any(|row| row.excludes)
        && (!has(FunnelMode::Once) || next != last)
        && (!has(FunnelMode::StrictIncrease) || passed(last) > 0)
        && (!has(FunnelMode::StrictOrder) || between().all(is_let_pass))
}
