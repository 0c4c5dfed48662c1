//! Random trees and texts from a seed.

use std::collections::BTreeSet;

use crate::{
    schema::Name,
    segment::{
        Aggregate, ColumnRef, DatePart, FunnelMode, FunnelRule, FunnelStep, Join, Rows, Sequence,
        SequencePattern, Subquery,
        selection::Amount,
        tree::{ArithmeticOp, CompareOp, DateUnit, Expr, Interval, Literal, Scalar},
    },
    time::{DATE_MAX, DATE_MIN, TIMESTAMP_MAX, TIMESTAMP_MIN},
};

/// The tag names that generated trees use.
pub(in crate::segment) const TAGS: [&str; 10] = [
    "age",
    "ltv",
    "city",
    "is_vip",
    "birthday",
    "last_order",
    "城市",
    "order",
    "interests",
    "nickname",
];

const TEXTS: [&str; 8] = [
    "",
    "上海",
    "it's",
    "%a_b\\",
    "a\nb",
    "2024-01-31",
    "2024-01-31 10:00:00",
    "--x /* y */",
];

/// Columns of the table `events` in the binder's tests, and names that are clause keywords.
const COLUMNS: [&str; 10] = [
    "ts", "event", "sku", "amount", "qty", "price", "paid", "at", "from", "order",
];

/// SplitMix64.
pub(in crate::segment) struct Random(pub(in crate::segment) u64);

impl Random {
    pub(in crate::segment) fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    pub(in crate::segment) fn below(&mut self, bound: usize) -> usize {
        (self.next() % bound.max(1) as u64) as usize
    }

    fn flag(&mut self) -> bool {
        self.next() & 1 == 1
    }

    pub(in crate::segment) fn pick<'a, T>(&mut self, items: &'a [T]) -> &'a T {
        &items[self.below(items.len())]
    }

    fn between(&mut self, low: i64, high: i64) -> i64 {
        let width = (i128::from(high) - i128::from(low) + 1) as u128;
        (i128::from(low) + (u128::from(self.next()) % width) as i128) as i64
    }

    fn text(&mut self) -> String {
        (*self.pick(&TEXTS)).to_owned()
    }

    fn name(&mut self) -> Name {
        let tag = *self.pick(&TAGS);
        Name::new(tag).expect("a name")
    }

    fn literal(&mut self, null: bool) -> Literal {
        match self.below(if null { 9 } else { 8 }) {
            0 => Literal::Bool(self.flag()),
            1 => Literal::Int(i128::from(self.between(-100, 100))),
            2 => Literal::Int(10_i128.pow(38) - 1 - i128::from(self.next())),
            3 => Literal::Decimal {
                unscaled: i128::from(self.between(-100_000, 100_000)),
                scale: self.below(12) as u8,
            },
            4 => Literal::Text(self.text()),
            5 => Literal::Date(self.between(DATE_MIN.into(), DATE_MAX.into()) as i32),
            6 => Literal::Timestamp(self.between(TIMESTAMP_MIN, TIMESTAMP_MAX)),
            7 => Literal::LocalTimestamp(self.between(TIMESTAMP_MIN, TIMESTAMP_MAX)),
            _ => Literal::Null,
        }
    }

    fn interval(&mut self) -> Interval {
        let edge = |edge: i64, value: i64, random: &mut Self| match random.below(8) {
            0 => edge,
            1..=4 => 0,
            _ => value,
        };
        let days = self.between(-400, 400);
        let micros = self.between(-99, 99) * *self.pick(&[1, 1_000, 60_000_000, 3_600_000_000]);
        Interval {
            months: edge(i32::MIN.into(), days / 30, self) as i32,
            days: edge(i32::MAX.into(), days, self) as i32,
            micros: edge(i64::MIN, micros, self),
        }
    }

    fn op(&mut self) -> CompareOp {
        use CompareOp::{Eq, Gt, GtEq, Lt, LtEq, NotEq};
        *self.pick(&[Eq, Eq, Eq, NotEq, Lt, LtEq, Gt, GtEq])
    }

    fn boxed(&mut self, depth: usize) -> Box<Scalar> {
        Box::new(self.scalar(depth))
    }

    /// A value that is not a bare NULL.
    fn side(&mut self, depth: usize) -> Box<Scalar> {
        match self.scalar(depth) {
            Scalar::Literal(Literal::Null) => Box::new(Scalar::Now),
            other => Box::new(other),
        }
    }

    fn scalars(&mut self, depth: usize) -> Vec<Scalar> {
        (0..self.below(4)).map(|_| self.scalar(depth)).collect()
    }

    /// A random value of at most `depth` levels. Its operands' types need not fit.
    pub(in crate::segment) fn scalar(&mut self, depth: usize) -> Scalar {
        if depth == 0 || self.below(6) == 0 {
            return match self.below(6) {
                0..=2 => Scalar::Tag(self.name()),
                3 => Scalar::Now,
                4 => Scalar::Today,
                _ => Scalar::Literal(self.literal(true)),
            };
        }
        let below = depth - 1;
        match self.below(21) {
            17 => self.subquery(below),
            19 => self.sequence(below),
            20 => self.funnel_step(below),
            18 => Scalar::Growth {
                current: self.boxed(below),
                base: self.boxed(below),
                infinite: self.flag(),
            },
            0 | 1 => Scalar::Compare {
                op: self.op(),
                left: self.side(below),
                right: match self.flag() {
                    true => Box::new(Scalar::Literal(self.literal(false))),
                    false => self.side(below),
                },
            },
            2 => Scalar::In {
                value: self.boxed(below),
                list: (0..self.below(4)).map(|_| self.literal(true)).collect(),
                negated: self.flag(),
            },
            3 => Scalar::Between {
                value: self.boxed(below),
                low: self.boxed(below),
                high: self.boxed(below),
                negated: self.flag(),
            },
            4 => Scalar::Like {
                value: self.boxed(below),
                pattern: self.text(),
                negated: self.flag(),
            },
            5 => Scalar::IsNull {
                value: self.boxed(below),
                negated: self.flag(),
            },
            6 => Scalar::And(self.scalars(below)),
            7 => Scalar::Or(self.scalars(below)),
            8 => Scalar::Not(self.boxed(below)),
            9 => Scalar::Arithmetic {
                op: *self.pick(&[
                    ArithmeticOp::Add,
                    ArithmeticOp::Sub,
                    ArithmeticOp::Mul,
                    ArithmeticOp::Div,
                ]),
                left: self.boxed(below),
                right: self.boxed(below),
            },
            10 => Scalar::Shift {
                value: self.boxed(below),
                by: self.interval(),
            },
            _ => self.function(below),
        }
    }

    fn function(&mut self, below: usize) -> Scalar {
        use DateUnit::{Day, Hour, Minute, Month, Quarter, Week, Year};
        match self.below(10) {
            8 => Scalar::DatePart {
                part: self.pick(&DatePart::NAMES).1,
                value: self.boxed(below),
            },
            9 => Scalar::DaysUntilAnniversary(self.boxed(below)),
            0 => Scalar::DateTrunc {
                unit: *self.pick(&[Year, Quarter, Month, Week, Day, Hour, Minute]),
                value: self.boxed(below),
            },
            1 => Scalar::DaysBetween {
                from: self.boxed(below),
                to: self.boxed(below),
            },
            2 => Scalar::Lower(self.boxed(below)),
            3 => Scalar::Prefix {
                value: self.boxed(below),
                start: self.text(),
            },
            4 => Scalar::Contains {
                value: self.boxed(below),
                part: self.text(),
            },
            5 => Scalar::Has {
                value: self.boxed(below),
                texts: (0..=self.below(3)).map(|_| self.text()).collect(),
                all: self.flag(),
            },
            6 => Scalar::Case {
                branches: (0..self.below(3))
                    .map(|_| (self.scalar(below), self.scalar(below)))
                    .collect(),
                otherwise: self.flag().then(|| self.boxed(below)),
            },
            _ => Scalar::Coalesce(self.scalars(below)),
        }
    }

    fn subquery(&mut self, below: usize) -> Scalar {
        use Aggregate::{Avg, Count, CountDistinct, First, Last, Max, Min, Sum};
        let filter = self.flag().then(|| self.of_row(below));
        let named = |text: &str| Name::new(text).expect("a name");
        let join = (self.below(3) == 0).then(|| Join {
            table: named("products"),
            on: vec![(named("sku"), named("sku"))],
            through: None,
        });
        let rows = Rows {
            table: named("events"),
            join,
            filter,
        };
        if self.below(3) == 0 {
            return Scalar::Exists(Box::new(rows));
        }
        let aggregate = *self.pick(&[Count, CountDistinct, Sum, Min, Max, Avg, First, Last]);
        let all = aggregate == Count && self.flag();
        let argument = (!all).then(|| self.of_row(below.min(1)));
        Scalar::Subquery(Box::new(Subquery {
            aggregate,
            argument,
            rows,
        }))
    }

    fn sequence(&mut self, below: usize) -> Scalar {
        const PATTERNS: [&str; 4] = [
            "(?1)",
            "(?1)(?2)",
            "(?2).*(?t<=86400)(?1)",
            "(?1)..(?t==0)(?1).",
        ];
        let pattern = SequencePattern::parse(self.pick::<&str>(&PATTERNS)).expect("a pattern");
        Scalar::Sequence(Box::new(Sequence {
            pattern,
            table: Name::new("events").expect("a name"),
            conditions: (0..2 + self.below(3)).map(|_| self.of_row(below)).collect(),
            filter: self.flag().then(|| self.of_row(below)),
        }))
    }

    fn funnel_step(&mut self, below: usize) -> Scalar {
        let mut modes: BTreeSet<FunnelMode> = FunnelMode::NAMES
            .iter()
            .filter_map(|(_, mode)| (self.below(3) == 0).then_some(*mode))
            .collect();
        if modes.contains(&FunnelMode::Reentry) {
            modes.insert(FunnelMode::StrictOrder);
        }
        Scalar::FunnelStep(Box::new(FunnelStep {
            rule: FunnelRule {
                window: self.between(0, 1_000_000),
                gap: self.flag().then(|| self.between(0, 100_000)),
                modes,
            },
            table: Name::new("order").expect("a name"),
            steps: (0..=self.below(4)).map(|_| self.of_row(below)).collect(),
            exclusion: self.flag().then(|| self.of_row(below)),
            filter: self.flag().then(|| self.of_row(below)),
        }))
    }

    /// A random expression over one row, with columns in place of tags and subqueries.
    fn of_row(&mut self, depth: usize) -> Scalar {
        let mut value = self.scalar(depth);
        self.name_columns(&mut value);
        value
    }

    fn name_columns(&mut self, value: &mut Scalar) {
        let is_outer = matches!(
            value,
            Scalar::Tag(_)
                | Scalar::Subquery(_)
                | Scalar::Exists(_)
                | Scalar::Sequence(_)
                | Scalar::FunnelStep(_)
                | Scalar::Column(_)
        );
        if is_outer {
            let table = (self.below(8) == 0).then_some("events");
            let named = |text: &str| Name::new(text).expect("a name");
            let column = *self.pick(&COLUMNS);
            *value = Scalar::Column(ColumnRef {
                table: table.map(named),
                name: named(column),
            });
        }
        value.each_child_mut(&mut |child| self.name_columns(child));
    }

    /// A set of at most that depth.
    pub(in crate::segment) fn expr(&mut self, depth: usize) -> Expr {
        if depth == 0 || self.below(3) == 0 {
            return match self.below(14) {
                0 => Expr::All,
                1 => Expr::Nothing,
                2 => Expr::Segment(self.name()),
                4 => Expr::List(self.name()),
                3 => {
                    let of = self.below(12) as u32 + 1;
                    Expr::Bucket {
                        number: self.below(of as usize) as u32,
                        of,
                        seed: self.next() as u32,
                    }
                }
                _ => Expr::Leaf(self.scalar(depth.min(4))),
            };
        }
        let items = |random: &mut Self| {
            (0..random.below(5))
                .map(|_| random.expr(depth - 1))
                .collect()
        };
        match self.below(12) {
            0..=3 => Expr::And(items(self)),
            4..=7 => Expr::Or(items(self)),
            8 | 9 => Expr::Not(Box::new(self.expr(depth - 1))),
            10 => Expr::Top {
                metric: self.scalar(2),
                amount: self.amount(),
                within: Box::new(self.expr(depth - 1)),
            },
            _ => Expr::Sample {
                amount: self.amount(),
                seed: self.next() as u32,
                within: Box::new(self.expr(depth - 1)),
            },
        }
    }

    fn amount(&mut self) -> Amount {
        match self.flag() {
            true => Amount::People(self.next().max(1)),
            false => Amount::Percent(self.next() as u32 % Amount::WHOLE + 1),
        }
    }

    /// A random sequence of the language's tokens, mixed with invalid ones.
    pub(in crate::segment) fn soup(&mut self) -> String {
        const WORDS: [&str; 52] = [
            "age", "城市", "\"x y\"", "'text'", "''", "'", "\"", "`a`", "1", "-1", "1.5", "1e5",
            "0x1f", ".", "..", "(", ")", "((", "))", ",", ";", "=", "==", "<>", "!=", "<", ">=",
            "+", "-", "--", "/*", "*/", "*", "/", "%", "AND", "OR", "NOT", "IN", "BETWEEN", "LIKE",
            "IS", "NULL", "TRUE", "CASE", "WHEN", "THEN", "ELSE", "END", "INTERVAL", "DATE",
            "now()",
        ];
        const MORE: [&str; 27] = [
            "segment('a')",
            "lower(",
            "SELECT",
            "EXISTS",
            "(SELECT count(*) FROM events",
            "WHERE",
            "FROM",
            "JOIN products ON events.sku = products.sku",
            "EXISTS (SELECT 1 FROM events)",
            "(SELECT sum(qty) FROM events) > 3",
            "growth(1, 2)",
            "sequence('(?1).*(?2)', events, a, b)",
            "sequence('(?1)', events,",
            "funnel_step(60, events, a, b, mode => 'once') >= 1",
            "growth(",
            "on_zero => 'infinite'",
            "events.qty",
            "\u{3000}",
            "\u{0}",
            "é",
            "$$a$$",
            "/*!x*/",
            "N'x'",
            "U&'\\0041'",
            "TIMESTAMP '2024-01-01'",
            "INTERVAL '1 day'",
            "current_date",
        ];
        let mut text = String::new();
        for _ in 0..self.below(24) {
            let word = match self.below(8) {
                0 => *self.pick(&MORE),
                1 => {
                    let letter = char::from_u32(self.next() as u32 % 0x11_0000).unwrap_or('x');
                    text.push(letter);
                    continue;
                }
                _ => *self.pick(&WORDS),
            };
            text.push_str(word);
            if self.below(5) != 0 {
                text.push(' ');
            }
        }
        text
    }
}
