//! The static lists of a history. Some of their identifiers become known only later, or never.

use std::collections::BTreeSet;

use rand::{RngExt, rngs::StdRng};

use super::rows::{crm, email};

/// The identifiers in a list, each given as the number of its person.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Listed {
    /// The people who are listed by customer number.
    pub(super) by_crm: BTreeSet<u32>,
    /// The people who are listed by email address.
    pub(super) by_email: BTreeSet<u32>,
}

impl Listed {
    /// Random entries for person numbers below `people`. Those people need not exist yet.
    pub(super) fn draw(people: u32, rng: &mut StdRng) -> Self {
        let share = rng.random_range(0.05..0.6);
        let mut some = || (0..people).filter(|_| rng.random_bool(share)).collect();
        Self {
            by_crm: some(),
            by_email: some(),
        }
    }

    /// The entries as they are written on a command line.
    pub fn entries(&self) -> Vec<String> {
        let by_crm = self.by_crm.iter().map(|one| format!("crm:{}", crm(*one)));
        let by_email = self.by_email.iter();
        let by_email = by_email.map(|one| format!("email:{}", email(*one).to_uppercase()));
        by_crm.chain(by_email).collect()
    }
}
