//! Compares vectorized and person-by-person evaluation of conditions on row subquery results.

use std::cell::Cell;

use tagma_core::{
    Value, ValueType,
    number::division_scale,
    segment::{
        ArithmeticOp, Node, NodeKind,
        scalar::{self, EvalError, Input},
    },
};

use super::plans::{COMPARE, compare, literal, node};
use crate::{
    chunk::ChunkSet,
    eval::{RowAnswers, row_numbers::Block},
    testing::{Random, for_seeds},
};

const PEOPLE: u16 = 12;

/// The scale of each subquery's result.
const SCALES: [u8; 4] = [0, 0, 2, 5];

/// Subquery results by subquery and position, and the people who have rows.
struct Answers(Vec<Vec<Value>>, ChunkSet);

impl RowAnswers for Answers {
    fn met(&self) -> &ChunkSet {
        &self.1
    }

    fn answer(&self, query: usize, position: Option<u16>) -> Result<Value, EvalError> {
        Ok(position.map_or(Value::Null, |at| self.0[query][usize::from(at)].clone()))
    }
}

fn number_type(scale: u8) -> ValueType {
    match scale {
        0 => ValueType::Int,
        _ => ValueType::Decimal(scale),
    }
}

/// A random value: usually a small number, sometimes NULL, rarely near the limit of Int64 or of 38
/// digits.
fn random_number(random: &mut Random, scale: u8) -> Value {
    let unscaled = match random.below(150) {
        0 => *random.pick(&[i64::MIN.into(), i64::MAX.into(), 1 << 40, 10_i128.pow(37)]),
        1..20 => return Value::Null,
        20..100 => i128::from(random.between(-3, 3)) * 10_i128.pow(scale.into()),
        _ => random.between(-900, 900).into(),
    };
    match scale {
        0 => Value::Int(unscaled),
        _ => Value::Decimal { unscaled, scale },
    }
}

fn random_value(random: &mut Random, depth: u32) -> Node {
    if depth == 0 || random.one_in(3) {
        let query = random.below(SCALES.len() as u64) as usize;
        return match random.one_in(3) {
            true => literal(random_number(random, SCALES[query])),
            false => node(number_type(SCALES[query]), NodeKind::Rows(query)),
        };
    }
    let [left, right] = [(); 2].map(|()| random_value(random, depth - 1));
    let scales = (left.value_type.scale(), right.value_type.scale());
    let widest = scales.0.max(scales.1);
    let (op, scale) = match random.below(6) {
        0 => return node(number_type(widest), NodeKind::Coalesce(vec![left, right])),
        1 => {
            let otherwise = random.one_in(2).then(|| Box::new(left.clone()));
            let branches = [right, left].map(|value| (random_condition(random, depth - 1), value));
            let branches = branches.into();
            return node(
                number_type(widest),
                NodeKind::Case {
                    branches,
                    otherwise,
                },
            );
        }
        2 => (ArithmeticOp::Add, widest),
        3 => (ArithmeticOp::Sub, widest),
        4 => (ArithmeticOp::Mul, scales.0 + scales.1),
        _ => (ArithmeticOp::Div, division_scale()),
    };
    let (left, right) = (Box::new(left), Box::new(right));
    node(number_type(scale), NodeKind::Arithmetic { op, left, right })
}

fn random_condition(random: &mut Random, depth: u32) -> Node {
    let conditions = |random: &mut Random| [(); 2].map(|()| random_condition(random, depth - 1));
    let [value, low, high] = [(); 3].map(|()| Box::new(random_value(random, depth)));
    let negated = random.one_in(2);
    let kind = match random.below(8) {
        0 if depth > 0 => NodeKind::And(conditions(random).into()),
        1 if depth > 0 => NodeKind::Or(conditions(random).into()),
        2 if depth > 0 => NodeKind::Not(Box::new(random_condition(random, depth - 1))),
        3 if depth > 0 => NodeKind::Case {
            branches: vec![conditions(random).into()],
            otherwise: None,
        },
        4 => NodeKind::IsNull { value, negated },
        5 => NodeKind::Between {
            value,
            low,
            high,
            negated,
        },
        _ => return compare(*random.pick(&COMPARE), *value, *low),
    };
    node(ValueType::Bool, kind)
}

#[test]
fn a_block_gives_up_or_agrees_with_everybody_asked_alone() {
    let (decided, given_up) = (Cell::new(0), Cell::new(0));
    for_seeds(3_000, |random| {
        let of_query = |scale| (0..PEOPLE).map(|_| random_number(random, scale)).collect();
        let rows = &Answers(SCALES.map(of_query).into(), ChunkSet::default());
        let positions = &Vec::from_iter((0..PEOPLE).filter(|_| !random.one_in(4)));
        let condition = random_condition(random, 2);
        let mut found = ChunkSet::default();
        if !(Block { rows, positions }).add_matching(&condition, &mut found) {
            given_up.set(given_up.get() + 1);
            return;
        }
        decided.set(decided.get() + 1);
        let holds = |position: &u16| {
            let truth = scalar::matches(&condition, &mut |input| match input {
                Input::Rows(query) => rows.0[query][usize::from(*position)].clone(),
                _ => Value::Null,
            });
            truth.expect("what is an error for somebody is given up")
        };
        let expected = Vec::from_iter(positions.iter().copied().filter(holds));
        assert_eq!(Vec::from_iter(found.iter()), expected, "{condition:?}");
    });
    assert!(
        decided.get() >= given_up.get() / 2,
        "{decided:?}, {given_up:?}"
    );
}
