//! Top-N selections, samples and hash buckets. Selections sort the whole population.

use std::collections::BTreeSet;

use tagma_core::{
    OneId, Value,
    segment::{Amount, Expr, Scalar},
};

use super::{Evaluator, types::Type};
use crate::oracle::OracleError;

type People = BTreeSet<OneId>;

impl Evaluator<'_> {
    /// The evaluated people who are among the top `amount` of `within` by `metric`.
    pub(super) fn top(
        &self,
        metric: &Scalar,
        amount: Amount,
        within: &Expr,
    ) -> Result<People, OracleError> {
        let found = self.type_of(metric)?;
        if !matches!(found, Type::Number | Type::Date | Type::Timestamp) {
            return Err(OracleError::Mismatch(format!("top of {found:?}")));
        }
        let everybody = self.about_everybody();
        let values = everybody.values(metric)?;
        let ranked = everybody.people.iter().zip(values);
        let ranked = ranked.filter_map(|(person, value)| Some((-rank(&value)?, *person)));
        self.first(ranked.collect(), amount, &everybody.members(within)?)
    }

    /// The evaluated people who are in the hash sample of `within`.
    pub(super) fn sample(
        &self,
        amount: Amount,
        seed: u32,
        within: &Expr,
    ) -> Result<People, OracleError> {
        let within = self.about_everybody().members(within)?;
        let lots = within.iter().map(|person| (lot(seed, *person), *person));
        self.first(lots.collect(), amount, &within)
    }

    /// The evaluated people who are in hash bucket `number` of `of`.
    pub(super) fn bucket(&self, number: u32, of: u32, seed: u32) -> People {
        let is_in =
            |person: &OneId| (lot(seed, *person) * i128::from(of)) >> 64 == i128::from(number);
        self.people.iter().copied().filter(is_in).collect()
    }

    fn first(
        &self,
        mut ranked: Vec<(i128, OneId)>,
        amount: Amount,
        within: &People,
    ) -> Result<People, OracleError> {
        ranked.retain(|(_, person)| within.contains(person));
        ranked.sort_unstable();
        let all = ranked.len() as u128;
        let wanted = match amount {
            Amount::People(people) => u128::from(people),
            Amount::Percent(millionths) => (all * u128::from(millionths)).div_ceil(100_000_000),
        };
        let chosen = ranked.into_iter().take(wanted.min(all) as usize);
        let chosen: People = chosen.map(|(_, person)| person).collect();
        let asked = self.people.iter().copied();
        Ok(asked.filter(|person| chosen.contains(person)).collect())
    }

    fn about_everybody(&self) -> Self {
        Self {
            people: self.world.population(self.index).into_iter().collect(),
            ..self.clone()
        }
    }
}

/// A value's sort key. Unscaled digits suffice, as all values of a column have the same scale.
fn rank(value: &Value) -> Option<i128> {
    match value {
        Value::Int(number) => Some(*number),
        Value::Decimal { unscaled, .. } => Some(*unscaled),
        Value::Date(days) => Some((*days).into()),
        Value::Timestamp(micros) => Some((*micros).into()),
        _ => None,
    }
}

/// The documented sampling hash, computed with explicit arithmetic modulo 2⁶⁴.
fn lot(seed: u32, person: OneId) -> i128 {
    const MODULUS: u128 = 1 << 64;
    const STEP: u128 = 0x9e37_79b9_7f4a_7c15;
    let mix = |bits: u128| {
        let bits = (bits ^ bits >> 30) * 0xbf58_476d_1ce4_e5b9 % MODULUS;
        let bits = (bits ^ bits >> 27) * 0x94d0_49bb_1331_11eb % MODULUS;
        bits ^ bits >> 31
    };
    let stream = mix((u128::from(seed) + STEP) % MODULUS);
    let person = u128::from(person.get().cast_unsigned());
    mix((stream + person * STEP) % MODULUS).cast_signed()
}
