//! The tests, which report the shortest history that still fails.

use super::{
    history::History,
    run::{Expectations, compare},
};

const FEW_SEEDS: u64 = 3;
const FAILURES_SHOWN: usize = 3;

/// Removes the steps and the sends that a failure does not need, and describes the rest.
fn shortest_failure(mut history: History) -> String {
    let (last, mut fault) = compare(&history).unwrap_err();
    history.steps.truncate(last + 1);
    for keeps_step in [false, false, true] {
        for position in (0..history.steps.len()).rev() {
            let mut shorter = history.clone();
            if keeps_step {
                shorter.steps[position].1 = None;
            } else {
                shorter.steps.remove(position);
            }
            if let Err(failure) = compare(&shorter) {
                history = shorter;
                fault = failure.1;
            }
        }
    }
    let mut text = format!(
        "{fault} (orders: {:?}, needs agreement: {}), after",
        history.orders, history.needs_agreement
    );
    for (step, sends) in history.steps {
        let sends = sends.map(|topic| format!(", then sends with topic {topic:?}"));
        text += &format!("\n  {step:?}{}", sends.unwrap_or_default());
    }
    text
}

/// `TAGMA_SEED` names the first seed, and `TAGMA_SEEDS` their number.
fn compare_seeds(first: u64, count: u64) {
    let variable = |name| std::env::var(name).ok().map(|text| text.parse().unwrap());
    let chosen: Option<u64> = variable("TAGMA_SEED");
    let count = variable("TAGMA_SEEDS").unwrap_or(chosen.map_or(count, |_| 1));
    let first = chosen.unwrap_or(first);
    let mut total = Expectations::new();
    let mut failures = Vec::new();
    for seed in first..first + count {
        let history = History::random(seed);
        let Ok(expectations) = compare(&history) else {
            failures.push(format!("TAGMA_SEED={seed}: {}", shortest_failure(history)));
            if failures.len() == FAILURES_SHOWN {
                break;
            }
            continue;
        };
        for (expected, count) in expectations {
            *total.entry(expected).or_default() += count;
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    let [sent, withheld, open] =
        [Some(true), Some(false), None].map(|one| total.get(&one).copied().unwrap_or(0));
    let is_decisive = sent.min(withheld) > 5 * open;
    assert!(
        is_decisive || chosen.is_some(),
        "the model decides too little: {total:?}"
    );
}

#[test]
fn a_few_histories_follow_the_model() {
    compare_seeds(0, FEW_SEEDS);
}

#[test]
fn many_histories_follow_the_model() {
    compare_seeds(FEW_SEEDS, 100);
}

#[cfg(feature = "failpoints")]
#[test]
fn an_opt_out_that_stays_on_its_channel_is_found() {
    tagma_core::known_bug::is_found("bug.opt_outs_stay_on_their_channel", || {
        for seed in 0..FEW_SEEDS {
            compare(&History::random(seed)).unwrap();
        }
    });
}
