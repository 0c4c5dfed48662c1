//! Normalizes addresses and finds their owners by the cluster's identifier types.

use tagma_core::{OneId, schema::Normalizer};
use tagma_delivery::AddressRules;
use tagma_identity::{Normalized, TypeRule};

use crate::service::Context;

/// The phone and e-mail types at the time when a channel was opened.
pub(super) struct IdentifierRules {
    context: Context,
    phones: Vec<TypeRule>,
    emails: Vec<TypeRule>,
}

impl IdentifierRules {
    pub(super) fn new(context: Context) -> Self {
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
        let directory = &self.context.directory;
        self.phones.iter().chain(&self.emails).find_map(|rule| {
            let value = normalized(rule, address)?;
            let hash = rule.identifiers(directory.key(), &value).next()?.hash;
            Some(directory.snapshot().lookup(hash).ok()??.oneid)
        })
    }
}
