//! The ranking of a load's identifier types, and whether its rows allow a unique member number.

use std::collections::{HashMap, HashSet};

use arrow::array::{Array, RecordBatch};
use tagma_core::schema::{
    Name, Normalizer,
    proposal::{IdentifierOutline, IdentifierRanking, IdentifierRole, rank_identifiers},
};
use tagma_proto::pb::catalog::v1::IdentifierType;

use super::row_key::hash_rows;
use crate::LoadOptions;

/// Contacts with several numbers from which they are no longer families, in number and in percent.
const SHARED_MIN: usize = 20;
const SHARED_PERCENT_MIN: usize = 20;

/// An identifier type that exists, or that a load would create.
pub(crate) fn outline(
    options: &LoadOptions,
    known: &[IdentifierType],
    name: &Name,
) -> IdentifierOutline {
    let stored = known.iter().find(|one| one.name == name.as_str());
    let normalizer = match stored {
        Some(stored) => Normalizer::ALL
            .into_iter()
            .find(|one| one.name() == stored.normalize),
        None => {
            let given = options
                .comparisons
                .iter()
                .find(|rule| rule.identifier == *name);
            given.map(|rule| rule.normalizer)
        }
    };
    let role = if options.devices.contains(name) {
        IdentifierRole::Device
    } else {
        IdentifierRole::of(name, normalizer)
    };
    IdentifierOutline {
        name: name.clone(),
        role,
        priority: stored.and_then(|stored| u16::try_from(stored.priority).ok()),
    }
}

/// Ranks the identifier types of the options.
pub(crate) fn ranking(options: &LoadOptions, known: &[IdentifierType]) -> IdentifierRanking {
    let own = options
        .ids
        .iter()
        .map(|id| outline(options, known, &id.identifier));
    let names = known.iter().filter_map(|one| Name::new(&one.name).ok());
    let stored = names.map(|name| outline(options, known, &name));
    rank_identifiers(&Vec::from_iter(own), &Vec::from_iter(stored))
}

/// How many contacts in some rows appear with several member numbers.
#[derive(Default)]
pub(crate) struct SharedContacts {
    /// By the hash of a contact: that of its first number, and whether it has had another.
    contacts: HashMap<u64, (u64, bool)>,
    /// The hashes of the numbers that have a contact.
    numbers: HashSet<u64>,
    pub(crate) rows: usize,
}

impl SharedContacts {
    pub(crate) fn add_all(&mut self, batch: &RecordBatch, member: &Name, contacts: &[Name]) {
        self.rows += batch.num_rows();
        for contact in contacts {
            self.add(batch, member, contact);
        }
    }

    fn add(&mut self, batch: &RecordBatch, member: &Name, contact: &Name) {
        let column = |name: &Name| batch.column_by_name(name.as_str());
        let (Some(members), Some(contacts)) = (column(member), column(contact)) else {
            return;
        };
        let numbers = hash_rows(std::slice::from_ref(members));
        let hashes = hash_rows(std::slice::from_ref(contacts));
        for (row, (number, hash)) in numbers.into_iter().zip(hashes).enumerate() {
            if members.is_valid(row) && contacts.is_valid(row) {
                let (first, is_shared) = self.contacts.entry(hash).or_insert((number, false));
                *is_shared |= *first != number;
                self.numbers.insert(number);
            }
        }
    }

    /// The number of contacts with several numbers.
    pub(crate) fn count(&self) -> usize {
        self.contacts.values().filter(|(_, shared)| *shared).count()
    }

    /// Whether the average number has at least two more contacts than there are `columns` of them.
    pub(crate) fn has_many_per_number(&self, columns: usize) -> bool {
        !self.numbers.is_empty() && self.contacts.len() >= (columns + 2) * self.numbers.len()
    }

    /// Whether so many are shared that the source issues a number per order or per visit.
    pub(crate) fn are_common(&self) -> bool {
        let shared = self.count();
        shared >= SHARED_MIN && shared * 100 >= self.contacts.len() * SHARED_PERCENT_MIN
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{ArrayRef, StringArray};

    use super::*;

    fn name(text: &str) -> Name {
        Name::new(text).expect("a name")
    }

    /// The type that would be unique, given the table's types and the existing ones.
    fn unique(ids: &str, known: &[(&str, &str, u32)]) -> Option<String> {
        let ids = ids.split(' ').map(|id| id.parse().expect("an id"));
        let options = LoadOptions {
            ids: ids.collect(),
            ..LoadOptions::new(name("t"))
        };
        let known = known.iter().map(|(name, rule, priority)| IdentifierType {
            name: (*name).to_owned(),
            normalize: (*rule).to_owned(),
            priority: *priority,
            ..IdentifierType::default()
        });
        let ranking = ranking(&options, &Vec::from_iter(known));
        let member = ranking.member_number?;
        ranking.can_be_unique.then(|| member.to_string())
    }

    #[test]
    fn only_a_new_member_number_that_can_be_the_strongest_is_unique() {
        let of = |ids, known| unique(ids, known).unwrap_or_default();
        assert_eq!(of("openid 客户编号 phone", &[]), "客户编号");
        assert_eq!(of("kundennummer email", &[]), "kundennummer");
        assert_eq!(of("card_no member_id", &[]), "member_id");
        assert_eq!(of("会员卡号", &[]), "会员卡号");
        assert_eq!(of("device_id union_id email", &[]), "");
        assert_eq!(of("tel member", &[("tel", "phone", 2)]), "member");
        assert_eq!(of("member", &[("tel", "phone", 1)]), "");
        assert_eq!(of("voucher member", &[("member", "trim", 1)]), "");
    }

    /// Whether numbers are issued too often if the first `shared` of `phones` have two each.
    fn are_common(phones: usize, shared: usize) -> bool {
        let rows = 0..phones + shared;
        let numbers = StringArray::from_iter_values(rows.clone().map(|row| row.to_string()));
        let contacts = StringArray::from_iter_values(rows.map(|row| (row % phones).to_string()));
        let columns: [(&str, ArrayRef); 2] = [("m", Arc::new(numbers)), ("p", Arc::new(contacts))];
        let batch = RecordBatch::try_from_iter(columns).expect("equal lengths");
        let mut contacts = SharedContacts::default();
        contacts.add(&batch, &name("m"), &name("p"));
        contacts.are_common()
    }

    #[test]
    fn families_share_few_phones_and_numbers_per_order_share_many() {
        assert!(!are_common(1, 1));
        assert!(!are_common(3_000, 150));
        assert!(are_common(100, 40));
    }
}
