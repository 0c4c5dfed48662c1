//! Generates sequences and funnels. So that they often match, their conditions are ones that many
//! rows satisfy, and their durations are the time between two rows of a real person.

use rand::RngExt;
use tagma_core::{
    Value,
    schema::Name,
    segment::{
        ColumnRef, CompareOp, FunnelMode, FunnelRule, FunnelStep, Rows, Scalar, Sequence,
        SequencePattern,
    },
};

use super::{super::coverage::mode_name, Generator, value::Sort};

/// The item between two conditions of a pattern.
#[derive(Clone, Copy)]
enum Between {
    Nothing,
    Any,
    Run,
    Time,
}

const BETWEEN: [(&str, Between); 4] = [
    ("sequence", Between::Nothing),
    ("sequence any", Between::Any),
    ("sequence run", Between::Run),
    ("sequence time", Between::Time),
];

/// The coverage features of a funnel's options.
pub(super) const FUNNELS: [&str; 6] = [
    "funnel gap",
    "funnel exclude",
    "funnel strict_order",
    "funnel reentry",
    "funnel strict_increase",
    "funnel once",
];

impl Generator<'_> {
    /// A random `sequence` call nested at most `depth` levels deep. `depth` must be at least 2.
    pub(super) fn sequence(&mut self, depth: usize) -> Scalar {
        let rows = self.timed_rows();
        let count = self.rng.random_range(2..=3);
        let pattern = self.sequence_pattern(&rows, count);
        let conditions = (0..count).map(|_| self.row_condition(depth - 1)).collect();
        let filter = self.order_filter(depth);
        self.rows = None;
        Scalar::Sequence(Box::new(Sequence {
            pattern,
            table: rows.table,
            conditions,
            filter,
        }))
    }

    /// A random `funnel_step` call nested at most `depth` levels deep. `depth` must be at least 2.
    pub(super) fn funnel_step(&mut self, depth: usize) -> Scalar {
        let rows = self.timed_rows();
        let has_gap = self.is_drawn("funnel gap");
        let rule = FunnelRule {
            window: self.seconds_between(&rows),
            gap: has_gap.then(|| self.seconds_between(&rows)),
            modes: self.modes().into_iter().collect(),
        };
        let count = self.rng.random_range(2..=4);
        let steps = (0..count).map(|_| self.row_condition(depth - 1)).collect();
        let is_parted = self.is_drawn("funnel exclude");
        let exclusion = is_parted.then(|| self.row_condition(depth - 1));
        let filter = self.order_filter(depth);
        self.rows = None;
        Scalar::FunnelStep(Box::new(FunnelStep {
            rule,
            table: rows.table,
            steps,
            exclusion,
            filter,
        }))
    }

    /// Compares `funnel_step`, of at most `depth` levels (2 or more), with a number.
    pub(super) fn compare_steps(&mut self, depth: usize) -> Scalar {
        let steps = self.funnel_step(depth);
        let number = self.literal_like(&steps, Sort::Number);
        Scalar::Compare {
            op: self.pick(&[CompareOp::GtEq, CompareOp::Eq, CompareOp::Lt]),
            left: Box::new(steps),
            right: Box::new(Scalar::Literal(number)),
        }
    }

    /// Picks a table with a time column, and makes it the source of the conditions that follow.
    fn timed_rows(&mut self) -> Rows {
        let mut rows = self.source(true);
        rows.join = None;
        self.rows = Some(rows.clone());
        rows
    }

    /// A pattern of `conditions` items `(?N)`, mostly in order, with a random item or none between
    /// each two.
    fn sequence_pattern(&mut self, rows: &Rows, conditions: usize) -> SequencePattern {
        let mut text = String::new();
        for place in 1..=conditions {
            let number = match self.rng.random_bool(0.8) {
                true => place,
                false => self.rng.random_range(1..=conditions),
            };
            text += &format!("(?{number})");
            if place == conditions {
                break;
            }
            match self.choose(&BETWEEN) {
                Between::Nothing => {}
                Between::Any => text += ".",
                Between::Run => text += ".*",
                Between::Time => {
                    let operator = self.pick(&["<=", "<", ">=", ">", "=="]);
                    text += &format!("(?t{operator}{})", self.seconds_between(rows));
                    // A following `.` or `.*` does not change the row from which the time is
                    // measured.
                    text += self.pick(&["", "", ".", ".*"]);
                }
            }
        }
        SequencePattern::parse(&text).expect("a pattern")
    }

    /// A condition on a row, usually one that many rows satisfy.
    fn row_condition(&mut self, depth: usize) -> Scalar {
        match self.rng.random_range(0..10) {
            0..=1 => self.condition(depth, true),
            2..=3 => self.column(Sort::Bool),
            4 => Scalar::IsNull {
                value: Box::new(self.column(Sort::Number)),
                negated: true,
            },
            _ => {
                let left = self.column(Sort::Text);
                let right = Scalar::Literal(self.typed_literal_like(&left, Sort::Text));
                let op = match self.rng.random_bool(0.8) {
                    true => CompareOp::Eq,
                    false => CompareOp::NotEq,
                };
                let (left, right) = (Box::new(left), Box::new(right));
                Scalar::Compare { op, left, right }
            }
        }
    }

    fn order_filter(&mut self, depth: usize) -> Option<Scalar> {
        let has_one = self.is_drawn("order where");
        has_one.then(|| self.condition(depth - 1, true))
    }

    /// A random, valid combination of funnel modes, which may be empty.
    fn modes(&mut self) -> Vec<FunnelMode> {
        let mut modes = Vec::new();
        for (_, mode) in FunnelMode::NAMES {
            if self.is_drawn(mode_name(mode)) {
                modes.push(mode);
            }
        }
        if modes.contains(&FunnelMode::Reentry) && !modes.contains(&FunnelMode::StrictOrder) {
            modes.push(FunnelMode::StrictOrder);
        }
        modes
    }

    /// Decides whether to add an optional feature, more often if it is under-covered.
    fn is_drawn(&mut self, feature: &str) -> bool {
        let likely = if self.lags(feature) { 0.5 } else { 0.15 };
        self.rng.random_bool(likely)
    }

    /// The whole seconds between two rows of a sampled person, or a day if none is found.
    fn seconds_between(&mut self, rows: &Rows) -> i64 {
        let time = Scalar::Column(ColumnRef {
            table: Some(rows.table.clone()),
            name: Name::new("ts").expect("a name"),
        });
        for _ in 0..12 {
            if self.samples.is_empty() {
                break;
            }
            let samples = self.samples.clone();
            let person = self.pick(&samples);
            let moment = (self.index, self.as_of, self.zone);
            let values = self.world.row_values(rows, &time, person, moment);
            let values = values.unwrap_or_default().into_iter();
            let times: Vec<i64> = values.filter_map(instant).collect();
            if times.len() > 1 {
                let (from, to) = (self.pick(&times), self.pick(&times));
                return (from - to).abs() / 1_000_000;
            }
        }
        86_400
    }
}

fn instant(value: Value) -> Option<i64> {
    match value {
        Value::Timestamp(micros) => Some(micros),
        _ => None,
    }
}
