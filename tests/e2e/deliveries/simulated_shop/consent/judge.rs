//! Who must get marketing and who must not, by what each customer has said and where.
//!
//! A refusal holds until the customer agrees later, and a STOP until her phone is opted in. Where
//! the judge cannot tell which came later, or who spoke, it accepts both a message and none.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};

pub(super) const CUSTOMERS: usize = 60;
/// Below this number, customers 0 and 1 share a phone, as do 2 and 3, and so on.
pub(super) const SHARING: usize = 24;

/// The number of a customer's phone.
pub(super) fn phone_of(customer: usize) -> usize {
    if customer < SHARING {
        customer & !1
    } else {
        customer
    }
}

fn users_of(phone: usize) -> impl Iterator<Item = usize> {
    (0..CUSTOMERS).filter(move |&customer| phone_of(customer) == phone)
}

/// Where a choice is made.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Place {
    /// A customer's account in the sheet that has the time of each change.
    Dated(usize),
    /// The same in the sheet without times.
    Undated(usize),
    /// A phone: by a link, a reply, staff or the API.
    Phone(usize),
}

impl Place {
    pub(super) fn all_of(customer: usize) -> [Self; 3] {
        [
            Self::Dated(customer),
            Self::Undated(customer),
            Self::Phone(phone_of(customer)),
        ]
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Choice {
    Agrees,
    Refuses,
    Unclear,
}

#[derive(Default)]
pub(super) struct Judge {
    /// Only the places where someone has ever refused.
    pub(super) choices: BTreeMap<Place, Choice>,
    /// The phones whose two accounts are known to be one person's.
    pub(super) merged: BTreeSet<usize>,
    /// The phones that a reply or the API has opted out, which no sheet can reverse.
    pub(super) stopped: BTreeSet<usize>,
    /// What has happened at each place, for the report of a failure.
    history: BTreeMap<Place, Vec<String>>,
    /// The number of messages that were rightly withheld, and that reached a former refuser.
    pub(super) withheld: usize,
    pub(super) regained: usize,
}

impl Judge {
    pub(super) fn record(&mut self, place: Place, choice: Choice, how: &str) {
        self.choices.insert(place, choice);
        let history = self.history.entry(place).or_default();
        history.push(format!("{choice:?}: {how}"));
    }

    /// A real change of mind, which also answers the customer's refusals in other places.
    pub(super) fn agree(&mut self, place: Place, how: &str) {
        match place {
            // Without a time, it looks like an old sheet that is loaded again.
            Place::Undated(_) => return,
            Place::Dated(customer) => self.agree_in_sheet(customer),
            Place::Phone(phone) => {
                self.stopped.remove(&phone);
                let is_shared = phone < SHARING && !self.merged.contains(&phone);
                let choice = if is_shared {
                    Choice::Unclear
                } else {
                    Choice::Agrees
                };
                self.end_refusals(&Vec::from_iter(users_of(phone)), choice);
            }
        }
        self.record(place, Choice::Agrees, how);
    }

    /// A dated yes ends the person's earlier refusals, unless its load is undone.
    pub(super) fn agree_in_sheet(&mut self, customer: usize) {
        self.end_refusals(&self.accounts_of(customer), Choice::Unclear);
    }

    fn end_refusals(&mut self, customers: &[usize], choice: Choice) {
        for place in customers.iter().copied().flat_map(Place::all_of) {
            let is_stopped = matches!(place, Place::Phone(phone) if self.stopped.contains(&phone));
            if !is_stopped && self.choices.get(&place) == Some(&Choice::Refuses) {
                self.record(place, choice, "agreed elsewhere");
            }
        }
    }

    fn accounts_of(&self, customer: usize) -> Vec<usize> {
        let phone = phone_of(customer);
        if self.merged.contains(&phone) {
            users_of(phone).collect()
        } else {
            vec![customer]
        }
    }

    /// The server has lost an agreement, or has reason to doubt it.
    pub(super) fn doubt(&mut self, place: Place, why: &str) {
        if self.choices.get(&place) == Some(&Choice::Agrees) {
            self.record(place, Choice::Unclear, why);
        }
    }

    fn choices_of(&self, customers: &[usize]) -> Vec<Choice> {
        let places = customers.iter().copied().flat_map(Place::all_of);
        let choices = places.filter_map(|place| self.choices.get(&place));
        choices.copied().collect()
    }

    fn story(&self, phone: usize) -> String {
        let places = BTreeSet::from_iter(users_of(phone).flat_map(Place::all_of));
        let stories = self.history.iter().filter(|one| places.contains(one.0));
        format!("{:?}", Vec::from_iter(stories))
    }

    /// Judges one send to everyone, which has reached `recipients`.
    pub(super) fn check(&mut self, recipients: &[usize]) -> Result<()> {
        for &customer in recipients {
            let phone = phone_of(customer);
            let accounts = self.accounts_of(customer);
            ensure!(
                !self.choices_of(&accounts).contains(&Choice::Refuses),
                "forbidden: M{customer} has refused: {}",
                self.story(phone)
            );
        }
        for phone in BTreeSet::from_iter((0..CUSTOMERS).map(phone_of)) {
            let choices = self.choices_of(&Vec::from_iter(users_of(phone)));
            let is_reached = recipients.iter().any(|&one| phone_of(one) == phone);
            let is_clear = choices.iter().all(|&choice| choice == Choice::Agrees);
            ensure!(
                is_reached || !is_clear,
                "missing: M{phone} agrees: {}",
                self.story(phone)
            );
            self.withheld += usize::from(!is_reached && choices.contains(&Choice::Refuses));
            self.regained += usize::from(is_clear && !choices.is_empty());
        }
        Ok(())
    }
}
