//! Short histories and questions about them, so dense that every answer is frequent.

use std::collections::BTreeSet;

use rand::{RngExt, rngs::StdRng, seq::IndexedRandom};
use tagma_core::segment::{FunnelMode, FunnelRule, SequencePattern};
use tagma_tests::oracle::order::Event;

/// Conditions that a row may satisfy.
pub(super) const CONDITIONS: usize = 4;

/// Those that patterns name; rows of the others alone are not seen.
pub(super) const NAMED: usize = 3;

/// Instants on which rows fall.
const SECONDS: i64 = 12;

/// Rows of one person; no two are of one instant unless `ties`.
pub(super) fn history(ties: bool, rng: &mut StdRng) -> Vec<Event> {
    let count = rng.random_range(1..=8);
    let mut seconds = BTreeSet::new();
    while seconds.len() < count {
        seconds.insert(rng.random_range(0..SECONDS));
    }
    let mut seconds: Vec<i64> = seconds.into_iter().collect();
    if ties {
        seconds.iter_mut().for_each(|second| *second /= 2);
    }
    let event = |second: i64| Event {
        time: second * 1_000_000,
        holds: conditions(rng),
        excludes: ties && rng.random_bool(0.1),
    };
    seconds.into_iter().map(event).collect()
}

/// Mostly one condition, sometimes none or several.
fn conditions(rng: &mut StdRng) -> Vec<bool> {
    let mut holds = vec![false; CONDITIONS];
    let mut is_left = rng.random_bool(0.85);
    while is_left {
        holds[rng.random_range(0..CONDITIONS)] = true;
        is_left = rng.random_bool(0.25);
    }
    holds
}

/// The same rows with the first conditions alone.
pub(super) fn narrowed(rows: &[Event], conditions: usize) -> Vec<Event> {
    let narrow = |row: &Event| Event {
        holds: row.holds[..conditions].to_vec(),
        ..row.clone()
    };
    rows.iter().map(narrow).collect()
}

/// Two to four conditions with up to two items between each and the next.
pub(super) fn pattern(rng: &mut StdRng) -> SequencePattern {
    let condition = |rng: &mut StdRng| format!("(?{})", rng.random_range(1..=NAMED));
    let loose = |rng: &mut StdRng| if rng.random_bool(0.5) { "." } else { ".*" };
    let mut text = String::new();
    if rng.random_bool(0.1) {
        text += loose(rng);
    }
    text += &condition(rng);
    for _ in 0..rng.random_range(1..=3) {
        for _ in 0..*[0, 1, 1, 1, 2].choose(rng).unwrap_or(&1) {
            match rng.random_bool(0.3) {
                true => text += loose(rng),
                false => text += &time(rng),
            }
        }
        text += &condition(rng);
    }
    if rng.random_bool(0.1) {
        text += loose(rng);
    }
    SequencePattern::parse(&text).expect("a pattern")
}

fn time(rng: &mut StdRng) -> String {
    let operator = ["<=", "<", ">=", ">", "=="].choose(rng).unwrap_or(&"<=");
    format!("(?t{operator}{})", rng.random_range(0..=6))
}

/// A rule of the given modes.
pub(super) fn rule(modes: &[FunnelMode], gap: bool, rng: &mut StdRng) -> FunnelRule {
    FunnelRule {
        window: rng.random_range(1..SECONDS),
        gap: gap.then(|| rng.random_range(0..=6)),
        modes: modes.iter().copied().collect(),
    }
}

/// Any modes that go together.
pub(super) fn modes(rng: &mut StdRng) -> Vec<FunnelMode> {
    let mut modes: Vec<FunnelMode> = FunnelMode::NAMES.map(|(_, mode)| mode).to_vec();
    modes.retain(|_| rng.random_bool(0.4));
    let is_strict = modes.contains(&FunnelMode::StrictOrder);
    modes.retain(|mode| is_strict || *mode != FunnelMode::Reentry);
    modes
}
