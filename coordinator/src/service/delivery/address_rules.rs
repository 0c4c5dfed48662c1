//! Normalizes addresses and finds their owners by the cluster's identifier types.

use tagma_core::{OneId, schema::Normalizer};
use tagma_delivery::AddressRules;
use tagma_identity::{Normalized, TypeRule};

use crate::service::Context;

/// The rules of the phone and e-mail identifier types, as they were when this value was created.
pub(in crate::service) struct IdentifierRules {
    context: Context,
    phones: Vec<TypeRule>,
    emails: Vec<TypeRule>,
}

impl IdentifierRules {
    pub(in crate::service) fn new(context: Context) -> Self {
        let catalog = context.catalog();
        let rules = |normalizer: Normalizer| {
            let types = catalog
                .identifiers
                .values()
                .filter(|one| one.normalize == normalizer);
            Vec::from_iter(types.filter_map(|one| TypeRule::among(one, &catalog.identifiers).ok()))
        };
        Self {
            phones: rules(Normalizer::Phone),
            emails: rules(Normalizer::Email),
            context,
        }
    }
}

fn normalized(rule: &TypeRule, address: &str) -> Option<String> {
    match rule.normalize(address) {
        Normalized::Value(value) => Some(value.into_owned()),
        _ => None,
    }
}

impl AddressRules for IdentifierRules {
    fn phone(&self, address: &str) -> Option<String> {
        self.phones
            .iter()
            .find_map(|rule| normalized(rule, address))
    }

    fn owner(&self, address: &str) -> Option<OneId> {
        let mut rules = self.phones.iter().chain(&self.emails);
        rules.find_map(|rule| owner(&self.context, rule, address))
    }
}

fn owner(context: &Context, rule: &TypeRule, text: &str) -> Option<OneId> {
    let directory = &context.directory;
    let value = normalized(rule, text)?;
    let hash = rule.identifiers(directory.key(), &value).next()?.hash;
    Some(directory.snapshot().lookup(hash).ok()??.oneid)
}

/// Returns a function that finds the person who has a string as an identifier of any type. It finds
/// no one if several people have it.
pub(crate) fn person_finder(context: &Context) -> impl Fn(&str) -> Option<OneId> + Send + Sync {
    let catalog = context.catalog();
    let types = catalog.identifiers.values();
    let rules = types.filter_map(|one| TypeRule::among(one, &catalog.identifiers).ok());
    let rules = Vec::from_iter(rules);
    let index = catalog.applied;
    move |text: &str| {
        let map = context.directory.snapshot();
        let owners = rules.iter().filter_map(|rule| owner(context, rule, text));
        let mut people = owners.map(|oneid| map.forest().alias_at(oneid, index));
        let first = people.next()?;
        people.all(|other| other == first).then_some(first)
    }
}
