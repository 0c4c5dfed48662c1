//! Binds `top` and `sample`, whose members depend on the data of all shards.

use super::{
    error::BindError,
    family::{Family, family},
    set::Binder,
};
use crate::{
    limits::SEGMENT_SELECTIONS_MAX,
    segment::{
        plan::Predicate,
        selection::{Amount, Order, Selection},
        tree::Scalar,
    },
};

impl Binder<'_> {
    /// Binds `top()`: the people with the highest values of `metric`.
    pub(super) fn top(
        &mut self,
        metric: &Scalar,
        amount: Amount,
        within: Predicate,
    ) -> Result<Predicate, BindError> {
        let value = self.value(metric, None)?;
        match family(value.value_type) {
            Family::Number | Family::Time => self.first(Order::Greatest(value), amount, within),
            _ => {
                let problem = format!("top() cannot rank by a value of type {}", value.value_type);
                let hint = "rank people by a number, a date or a timestamp";
                Err(Self::misfit(metric, problem, hint))
            }
        }
    }

    /// Selects the first `amount` people of `within` in the order `by`.
    pub(super) fn first(
        &mut self,
        by: Order,
        amount: Amount,
        within: Predicate,
    ) -> Result<Predicate, BindError> {
        self.selections += 1;
        if self.selections > SEGMENT_SELECTIONS_MAX {
            return Err(BindError::Selections);
        }
        let selection = Selection { by, amount, within };
        Ok(Predicate::Selected(Box::new(selection)))
    }
}
