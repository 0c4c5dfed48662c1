//! The in-memory state of the service areas, stored by type so that `Context` need not import them.

use std::{
    any::{Any, TypeId},
    collections::HashMap,
    sync::Arc,
};

use parking_lot::Mutex;

type AnyState = Arc<dyn Any + Send + Sync>;

/// One value of each type, created when it is first used.
#[derive(Default)]
pub(crate) struct AreaStates(Mutex<HashMap<TypeId, AnyState>>);

impl AreaStates {
    /// The value of type `T`. Give each state a type of its own: two uses of one type share it.
    pub(super) fn get<T: Default + Send + Sync + 'static>(&self) -> Arc<T> {
        let state = self.get_or_create(TypeId::of::<T>(), || Arc::new(T::default()));
        let Ok(state) = state.downcast() else {
            unreachable!("a state is stored under its own type");
        };
        state
    }

    fn get_or_create(&self, key: TypeId, create: fn() -> AnyState) -> AnyState {
        Arc::clone(self.0.lock().entry(key).or_insert_with(create))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicI64, AtomicU64, Ordering::Relaxed};

    use super::*;

    #[test]
    fn each_type_has_one_value_per_coordinator() {
        let (states, other) = (AreaStates::default(), AreaStates::default());
        states.get::<AtomicU64>().store(7, Relaxed);
        assert_eq!(states.get::<AtomicU64>().load(Relaxed), 7);
        assert_eq!(states.get::<AtomicI64>().load(Relaxed), 0);
        assert_eq!(other.get::<AtomicU64>().load(Relaxed), 0);
    }
}
