//! Generates booleans: comparisons, IN, BETWEEN, tests, and three-valued logic within a leaf.

use rand::RngExt;
use tagma_core::{
    Value,
    schema::TagKind,
    segment::{CompareOp, Literal, Scalar},
};

use super::{super::coverage::compare_name, Generator, order::FUNNELS, value::Sort};

#[derive(Clone, Copy)]
enum Form {
    Exists,
    Sequence,
    Tag,
    Compare,
    In(bool),
    Between(bool),
    Like(bool),
    IsNull(bool),
    Prefix,
    Contains,
    Has(bool),
    TextOrder,
    And,
    Or,
    Not,
    Case,
    Coalesce,
}

const FLAT: [(&str, Form); 16] = [
    ("tag bool", Form::Tag),
    ("compare number", Form::Compare),
    ("=", Form::Compare),
    ("in", Form::In(false)),
    ("not in", Form::In(true)),
    ("not in with null", Form::In(true)),
    ("between", Form::Between(false)),
    ("not between", Form::Between(true)),
    ("like", Form::Like(false)),
    ("not like", Form::Like(true)),
    ("is null", Form::IsNull(false)),
    ("is not null", Form::IsNull(true)),
    ("prefix", Form::Prefix),
    ("has_any", Form::Has(false)),
    ("has_all", Form::Has(true)),
    ("order of text", Form::TextOrder),
];

const OPERATORS: [CompareOp; 6] = [
    CompareOp::Eq,
    CompareOp::NotEq,
    CompareOp::Lt,
    CompareOp::LtEq,
    CompareOp::Gt,
    CompareOp::GtEq,
];

impl Generator<'_> {
    /// A random boolean. `inner` allows AND, OR and NOT, which at the top of a leaf would be set
    /// operators.
    pub(super) fn condition(&mut self, depth: usize, inner: bool) -> Scalar {
        if depth == 0 {
            return self.tag(Sort::Bool);
        }
        if let Some(rows) = self.number_of_rows(depth) {
            return rows;
        }
        let mut forms = FLAT.to_vec();
        if self.rows.is_some() {
            // No column holds sets.
            forms.retain(|(_, form)| !matches!(form, Form::Has(_)));
        }
        if self.has_rows() {
            forms.push(("exists", Form::Exists));
        }
        if self.has_rows() && depth > 1 {
            forms.push(("sequence", Form::Sequence));
        }
        forms.push(("contains", Form::Contains));
        if depth > 1 {
            forms.push(("compare timestamp", Form::Compare));
            forms.extend([("case", Form::Case), ("coalesce", Form::Coalesce)]);
        }
        if depth > 1 && inner {
            let logic = [
                ("leaf and", Form::And),
                ("leaf or", Form::Or),
                ("leaf not", Form::Not),
            ];
            forms.extend(logic);
        }
        let below = depth - 1;
        let logic = ["leaf and", "leaf or", "leaf not"]
            .iter()
            .any(|form| self.lags(form));
        if logic && depth > 1 && !inner && self.rng.random_bool(0.2) {
            return self.case(Sort::Bool, depth);
        }
        match self.choose(&forms) {
            Form::Exists => self.exists(depth),
            Form::Sequence => self.sequence(depth),
            Form::Tag => self.tag(Sort::Bool),
            Form::Compare => self.compare(below),
            Form::In(negated) => self.is_in(below, negated),
            Form::Between(negated) => self.between(below, negated),
            Form::Like(negated) => self.like(below, negated),
            Form::IsNull(negated) => {
                let sort = if self.rows.is_none() && self.rng.random_bool(0.2) {
                    Sort::Set
                } else {
                    self.sort()
                };
                let value = match sort {
                    Sort::Bool => self.tag(sort),
                    other => self.value(other, below),
                };
                let value = Box::new(value);
                Scalar::IsNull { value, negated }
            }
            Form::Prefix => self.prefix(below),
            Form::Contains => self.contains(below),
            Form::Has(all) => self.has(all),
            Form::TextOrder => self.text_order(),
            Form::And => Scalar::And(self.operands(below, true)),
            Form::Or => Scalar::Or(self.operands(below, false)),
            Form::Not => Scalar::Not(Box::new(self.condition(below, true))),
            Form::Case => self.case(Sort::Bool, depth),
            Form::Coalesce => self.coalesce(Sort::Bool, depth),
        }
    }

    /// `has_any` or `has_all` with strings from one person's set, and sometimes one from another's.
    fn has(&mut self, all: bool) -> Scalar {
        let tag = self.tag(Sort::Set);
        let mut texts = self.texts_of(&tag);
        texts.truncate(self.rng.random_range(1..=3));
        if self.rng.random_bool(if all { 0.1 } else { 0.3 }) {
            texts.extend(self.texts_of(&tag).into_iter().take(1));
        }
        if self.rng.random_bool(0.1) {
            texts.push("nobody has it".to_owned());
        }
        let value = Box::new(tag);
        Scalar::Has { value, texts, all }
    }

    /// The strings of a random person's set, starting at a random one.
    fn texts_of(&mut self, tag: &Scalar) -> Vec<String> {
        let mut texts = match self.sample(tag) {
            Value::Set(texts) => texts,
            _ => vec!["a".to_owned()],
        };
        let first = self.rng.random_range(0..texts.len());
        texts.rotate_left(first);
        texts
    }

    /// An order comparison of a text tag or column with values sampled from people.
    fn text_order(&mut self) -> Scalar {
        let left = match self.rows.is_some() {
            true => self.column(Sort::Text),
            false => self.tag_where(|kind| kind == TagKind::Text),
        };
        let mut literal = || {
            let literal = self.literal_like(&left, Sort::Text);
            Box::new(Scalar::Literal(literal))
        };
        let (low, high) = (literal(), literal());
        if self.rng.random_bool(0.3) {
            let (low, high) = if low <= high {
                (low, high)
            } else {
                (high, low)
            };
            return Scalar::Between {
                value: Box::new(left),
                low,
                high,
                negated: self.rng.random_bool(0.3),
            };
        }
        let op = self.pick(&OPERATORS[2..]);
        Scalar::Compare {
            op,
            left: Box::new(left),
            right: low,
        }
    }

    fn sort(&mut self) -> Sort {
        let sorts = [
            ("compare bool", Sort::Bool),
            ("compare number", Sort::Number),
            ("compare text", Sort::Text),
            ("compare date", Sort::Date),
            ("compare timestamp", Sort::Timestamp),
        ];
        self.choose(&sorts)
    }

    /// Occasionally compares growth or a funnel step with a number, more often if under-covered.
    fn number_of_rows(&mut self, depth: usize) -> Option<Scalar> {
        if !self.has_rows() || depth < 2 {
            return None;
        }
        let likely = |lags| if lags { 0.2 } else { 0.05 };
        let lags = self.lags("growth") || self.lags("growth infinite");
        if self.rng.random_bool(likely(lags)) {
            return Some(self.compare_growth(depth - 1));
        }
        let lags = FUNNELS.iter().any(|feature| self.lags(feature));
        let is_drawn = depth > 2 && self.rng.random_bool(likely(lags));
        is_drawn.then(|| self.compare_steps(depth - 1))
    }

    fn compare(&mut self, depth: usize) -> Scalar {
        let sort = self.sort();
        let ordered = matches!(sort, Sort::Number | Sort::Date | Sort::Timestamp);
        let operators = if ordered {
            &OPERATORS[..]
        } else {
            &OPERATORS[..2]
        };
        let operators: Vec<_> = operators
            .iter()
            .map(|op| (compare_name(*op), *op))
            .collect();
        let op = self.choose(&operators);
        let left = match sort {
            Sort::Bool => self.tag(sort),
            other => self.value(other, depth),
        };
        let right = self.other_side(&left, sort, depth);
        // Sometimes put the literal on the left.
        let (left, right) = match &right {
            Scalar::Literal(_) if self.rng.random_bool(0.1) => (right, left),
            _ => (left, right),
        };
        let (left, right) = (Box::new(left), Box::new(right));
        Scalar::Compare { op, left, right }
    }

    /// The other operand of a comparison: usually a literal near a value of `left`, else any value.
    fn other_side(&mut self, left: &Scalar, sort: Sort, depth: usize) -> Scalar {
        if self.rng.random_bool(0.7) {
            return Scalar::Literal(self.literal_like(left, sort));
        }
        let sort = self.relative(sort);
        match sort {
            Sort::Bool => self.tag(sort),
            other => {
                let depth = self.part_depth(1, depth);
                self.value(other, depth)
            }
        }
    }

    /// The type to compare `sort` with: the same, but dates and timestamps are sometimes mixed.
    fn relative(&mut self, sort: Sort) -> Sort {
        match sort {
            Sort::Date if self.rng.random_bool(0.3) => Sort::Timestamp,
            Sort::Timestamp if self.rng.random_bool(0.3) => Sort::Date,
            other => other,
        }
    }

    fn is_in(&mut self, depth: usize, negated: bool) -> Scalar {
        let sort = self.sort();
        let value = match sort {
            Sort::Bool => self.tag(sort),
            other => self.value(other, depth),
        };
        let count = self.rng.random_range(1..=6);
        let mut list: Vec<Literal> = (0..count)
            .map(|_| self.literal_like(&value, sort))
            .collect();
        // A NULL in the list matters mostly for NOT IN, and other conditions often hide its effect,
        // so it is added more often there.
        let share = match (negated, self.lags("not in with null")) {
            (true, true) => 0.7,
            (true, false) => 0.5,
            (false, _) => 0.1,
        };
        if self.rng.random_bool(share) {
            list.push(Literal::Null);
        }
        let value = Box::new(value);
        Scalar::In {
            value,
            list,
            negated,
        }
    }

    fn between(&mut self, depth: usize, negated: bool) -> Scalar {
        let sorts = [
            ("compare number", Sort::Number),
            ("compare date", Sort::Date),
            ("compare timestamp", Sort::Timestamp),
        ];
        let sort = self.choose(&sorts);
        let value = self.value(sort, depth);
        let mut ends = [
            self.other_side(&value, sort, depth),
            self.other_side(&value, sort, depth),
        ];
        // Usually put the lower bound first, judging by a sampled value of each.
        let first = self.sample(&ends[0]).partial_cmp(&self.sample(&ends[1]));
        if first == Some(std::cmp::Ordering::Greater) && self.rng.random_bool(0.9) {
            ends.swap(0, 1);
        }
        let [low, high] = ends.map(Box::new);
        let value = Box::new(value);
        Scalar::Between {
            value,
            low,
            high,
            negated,
        }
    }

    /// Two or three operands of a three-valued connective, flattened.
    fn operands(&mut self, depth: usize, and: bool) -> Vec<Scalar> {
        let mut parts = Vec::new();
        for part in 0..self.rng.random_range(2..=3) {
            let depth = self.part_depth(part, depth);
            match self.condition(depth, true) {
                Scalar::And(inner) if and => parts.extend(inner),
                Scalar::Or(inner) if !and => parts.extend(inner),
                other => parts.push(other),
            }
        }
        parts
    }
}
