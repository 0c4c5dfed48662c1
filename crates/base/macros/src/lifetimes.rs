//! Gives names to the elided lifetimes of a type.

use syn::{
    Lifetime, ParenthesizedGenericArguments, TypeFnPtr, TypeReference, parse_quote,
    visit_mut::{self, VisitMut},
};

/// Names each elided lifetime by its number, and collects the names.
pub(crate) struct ElidedLifetimes<F> {
    name: F,
    pub(crate) named: Vec<Lifetime>,
}

impl<F: Fn(usize) -> Lifetime> ElidedLifetimes<F> {
    pub(crate) fn new(name: F) -> Self {
        let named = Vec::new();
        Self { name, named }
    }
}

impl<F: Fn(usize) -> Lifetime> VisitMut for ElidedLifetimes<F> {
    fn visit_type_reference_mut(&mut self, reference: &mut TypeReference) {
        reference.lifetime.get_or_insert_with(|| parse_quote!('_));
        visit_mut::visit_type_reference_mut(self, reference);
    }

    fn visit_lifetime_mut(&mut self, lifetime: &mut Lifetime) {
        if lifetime.ident == "_" {
            *lifetime = (self.name)(self.named.len());
            self.named.push(lifetime.clone());
        }
    }

    // The lifetimes in `Fn(&T)` and `fn(&T)` belong to those functions.
    fn visit_parenthesized_generic_arguments_mut(&mut self, _: &mut ParenthesizedGenericArguments) {
    }

    fn visit_type_fn_ptr_mut(&mut self, _: &mut TypeFnPtr) {}
}
