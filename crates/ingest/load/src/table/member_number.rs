//! Which identifier of a table is its member number, of which a person has only one.
//!
//! Any identifier that is not a contact, a device or an account on a platform is a candidate. The
//! values decide whether it is issued once per customer.

use std::collections::HashMap;

use arrow::array::{Array, RecordBatch};
use tagma_core::schema::{Name, Normalizer};
use tagma_proto::pb::catalog::v1::IdentifierType;

use super::row_key::hash_rows;
use crate::{IdColumn, LoadOptions};

/// Parts of the names of contacts, without underscores.
const CONTACTS: &str = "phone mobile mail 手机 电话 邮箱";
/// Likewise, of other identifiers of which one person can have several.
const NOT_NUMBERS: &str = "device cookie anonymous distinct visitor session idfa oaid imei openid \
                           unionid externaluserid wechat 设备 访客 匿名 微信";
/// A member can have several cards, so another candidate is preferred.
const CARDS: &str = "card 卡";

/// Contacts with several numbers from which they are no longer families, in number and in percent.
const SHARED_MIN: usize = 20;
const SHARED_PERCENT_MIN: usize = 20;

fn contains_any(name: &Name, parts: &str) -> bool {
    let flat = name.as_str().replace('_', "");
    parts.split(' ').any(|part| flat.contains(part))
}

/// The identifier types that exist, and those that a load would create.
pub(crate) struct Types<'a> {
    pub(crate) options: &'a LoadOptions,
    pub(crate) known: &'a [IdentifierType],
}

impl Types<'_> {
    fn known(&self, name: &Name) -> Option<&IdentifierType> {
        self.known.iter().find(|one| one.name == name.as_str())
    }

    /// Whether a type holds phone numbers or e-mail addresses, or their digests.
    pub(crate) fn is_contact(&self, name: &Name) -> bool {
        use Normalizer::{Email, Md5, Phone, Sha256};
        let mut rules = self.options.comparisons.iter();
        let given = rules.find(|rule| rule.identifier == *name);
        let rule = match self.known(name) {
            Some(known) => known.normalize.as_str(),
            None => given.map_or("", |rule| rule.normalizer.name()),
        };
        let contacts = [Phone, Email, Md5, Sha256].map(Normalizer::name);
        contacts.contains(&rule) || contains_any(name, CONTACTS)
    }

    fn is_candidate(&self, name: &Name) -> bool {
        !self.is_contact(name) && !contains_any(name, NOT_NUMBERS)
    }

    /// The likeliest member number among the identifiers of the options.
    pub(crate) fn member_number(&self) -> Option<&IdColumn> {
        let ids = self.options.ids.iter();
        let candidates = ids.filter(|id| self.is_candidate(&id.identifier));
        candidates.min_by_key(|id| {
            let name = &id.identifier;
            (self.known(name).is_none(), contains_any(name, CARDS))
        })
    }

    /// Whether `member` is new and can be stronger than the identifiers that people share.
    /// Otherwise `unique` would drop the member number from a row, and keep the shared identifier.
    pub(crate) fn can_be_unique(&self, member: &Name) -> bool {
        let in_table = |name: &Name| self.options.ids.iter().any(|id| id.identifier == *name);
        let strongest = self.known.iter().filter(|one| one.priority == 1);
        let mut strongest = strongest.filter_map(|one| Name::new(&one.name).ok());
        self.known(member).is_none()
            && strongest.all(|name| self.is_candidate(&name) && !in_table(&name))
    }
}

/// How many contacts in some rows appear with several member numbers.
#[derive(Default)]
pub(crate) struct SharedContacts {
    /// By the hash of a contact: that of its first number, and whether it has had another.
    contacts: HashMap<u64, (u64, bool)>,
}

impl SharedContacts {
    pub(crate) fn add_all(&mut self, batch: &RecordBatch, member: &Name, contacts: &[Name]) {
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
            }
        }
    }

    /// Whether so many are shared that the source issues a number per order or per visit.
    pub(crate) fn are_common(&self) -> bool {
        let shared = self.contacts.values().filter(|(_, shared)| *shared).count();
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
        let types = Types {
            options: &options,
            known: &Vec::from_iter(known),
        };
        let member = &types.member_number()?.identifier;
        types.can_be_unique(member).then(|| member.to_string())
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
