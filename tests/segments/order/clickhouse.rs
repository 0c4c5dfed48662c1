//! `sequenceMatch` and `windowFunnel` of ClickHouse beside the oracle and the engine.

use std::collections::BTreeMap;
use std::fmt::Write;

use anyhow::Result;
use rand::{RngExt, SeedableRng, rngs::StdRng};
use tagma_core::segment::{
    FunnelMode::{self, Once, Reentry, StrictIncrease, StrictOrder},
    FunnelRule, SequencePattern,
};
use tagma_tests::findings::test_seed;
use tagma_tests::harness::Peer;
use tagma_tests::oracle::order::{Event, funnel_level, has_sequence};

use super::{
    draw::{self, CONDITIONS, NAMED, narrowed},
    engine,
    same::{self, Rule},
};
use crate::seeds::{Named, command};

/// Questions, and histories that each is asked about: 100,000 in all.
const QUESTIONS: usize = 400;
const HISTORIES: usize = 250;

/// Options of `windowFunnel`, what Tagma calls them, and where they mean the same.
const MODES: [(&str, &[FunnelMode], Rule); 7] = [
    ("", &[], same::always),
    (", 'strict_once'", &[Once], same::always),
    (
        ", 'strict_once', 'strict_increase'",
        &[StrictIncrease],
        same::always,
    ),
    (
        ", 'strict_increase'",
        &[StrictIncrease],
        same::one_step_a_row,
    ),
    (", 'strict_order'", &[StrictOrder], same::no_step_twice),
    (
        ", 'strict_order', 'strict_once'",
        &[StrictOrder, Once],
        same::no_step_twice,
    ),
    (
        ", 'strict_order', 'allow_reentry'",
        &[StrictOrder, Reentry],
        same::no_step_early,
    ),
];

/// How often each answer to each kind of question was compared.
type Compared = BTreeMap<(&'static str, usize), u64>;

#[test]
fn clickhouse_finds_the_same_order_in_100_000_histories() -> Result<()> {
    let Some(mut peer) = Peer::clickhouse()? else {
        println!("skipped: needs {}", Peer::NEEDS);
        return Ok(());
    };
    let seed = test_seed();
    let test = "clickhouse_finds_the_same_order_in_100_000_histories";
    let _named = Named::new(command(test, seed));
    let mut rng = StdRng::seed_from_u64(seed);
    peer.ask("CREATE TABLE rows (person UInt32, t UInt32, holds UInt8) ENGINE = Memory")?;
    let mut compared = Compared::new();
    for _ in 0..QUESTIONS {
        let question = Question::draw(&mut rng);
        let histories: Vec<Vec<Event>> = (0..HISTORIES)
            .map(|_| draw::history(false, &mut rng))
            .collect();
        let answers = question.ask(&mut peer, &histories)?;
        for (rows, answers) in histories.iter().zip(answers) {
            question.compare(rows, &answers, &mut compared);
        }
    }
    for what in ["pattern"]
        .into_iter()
        .chain(MODES.map(|(options, ..)| options))
    {
        let counts = compared
            .range((what, 0)..=(what, CONDITIONS))
            .map(|(_, count)| *count);
        let counts: Vec<u64> = counts.collect();
        let is_wide = counts.len() >= 2 && counts.iter().take(3).all(|count| *count >= 500);
        assert!(is_wide, "`{what}` was hardly compared: {counts:?}");
    }
    Ok(())
}

struct Question {
    pattern: SequencePattern,
    steps: usize,
    /// In the order of [`MODES`].
    rules: Vec<FunnelRule>,
}

impl Question {
    fn draw(rng: &mut StdRng) -> Self {
        let pattern = loop {
            let pattern = draw::pattern(rng);
            if same::pattern(pattern.items()) {
                break pattern;
            }
        };
        Self {
            pattern,
            steps: rng.random_range(2..=CONDITIONS),
            rules: MODES
                .map(|(_, modes, _)| draw::rule(modes, false, rng))
                .to_vec(),
        }
    }

    /// ClickHouse's answers about each history: the pattern's, then one of each mode.
    fn ask(&self, peer: &mut Peer, histories: &[Vec<Event>]) -> Result<Vec<Vec<usize>>> {
        peer.ask("TRUNCATE TABLE rows")?;
        let mut insert = "INSERT INTO rows VALUES ".to_owned();
        for (person, rows) in histories.iter().enumerate() {
            for row in rows {
                let holds = row
                    .holds
                    .iter()
                    .rev()
                    .fold(0_u8, |bits, holds| bits * 2 + u8::from(*holds));
                write!(insert, "({person},{},{holds}),", row.time / 1_000_000)?;
            }
        }
        peer.ask(insert.trim_end_matches(','))?;
        let conditions = |count: usize| {
            let bits = (0..count).map(|bit| format!(", bitTest(holds, {bit})"));
            bits.collect::<String>()
        };
        let mut select = format!(
            "SELECT sequenceMatch('{}')(t{})",
            self.pattern,
            conditions(NAMED)
        );
        for ((options, ..), rule) in MODES.iter().zip(&self.rules) {
            let steps = conditions(self.steps);
            write!(select, ", windowFunnel({}{options})(t{steps})", rule.window)?;
        }
        let answers = peer.ask(&(select + " FROM rows GROUP BY person ORDER BY person"))?;
        answers.lines().map(numbers).collect()
    }

    fn compare(&self, rows: &[Event], answers: &[usize], compared: &mut Compared) {
        let seen = narrowed(rows, NAMED);
        let found = has_sequence(self.pattern.items(), &seen);
        let text = &self.pattern;
        assert_eq!(
            answers[0],
            usize::from(found),
            "{text} in {seen:?}: ClickHouse, the oracle"
        );
        assert_eq!(
            engine::has_sequence(text, &seen),
            found,
            "{text} in {seen:?}: the engine, both"
        );
        *compared.entry(("pattern", answers[0])).or_default() += 1;

        let rows = narrowed(rows, self.steps);
        let modes = MODES.iter().zip(&self.rules).zip(&answers[1..]);
        for (((options, _, is_same), rule), answer) in modes {
            let level = funnel_level(rule, &rows);
            let found = engine::funnel_level(rule, self.steps, &rows);
            assert_eq!(found, level, "{rule:?} of {rows:?}: the engine, the oracle");
            if is_same(&rows) {
                assert_eq!(
                    *answer, level,
                    "{rule:?} of {rows:?}: ClickHouse, both others"
                );
                *compared.entry((*options, level)).or_default() += 1;
            }
        }
    }
}

/// The fields of a line.
fn numbers(line: &str) -> Result<Vec<usize>> {
    line.split('\t').map(|field| Ok(field.parse()?)).collect()
}
