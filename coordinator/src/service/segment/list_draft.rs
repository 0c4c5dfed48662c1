//! Collects the entries of an uploaded list. Identifiers are kept only as hashes.

use std::collections::BTreeMap;

use tagma_core::{
    ErrorKind, Message, OneId, catalog::Catalog, limits::LIST_IDENTIFIERS_MAX, message,
};
use tagma_identity::{Entries, HashKey, IdentifierHash, TypeRule, listed::hash_values};

use crate::{
    error::{Error, Result},
    service::identity::lookup::type_rule,
};

/// The maximum number of rejected entries that are reported individually.
const SAMPLE_MAX: usize = 10;

/// The type name for entries that are OneIDs.
const ONEID: &str = "oneid";

/// The entries of an uploaded static list that have been received so far.
#[derive(Default)]
pub(crate) struct ListDraft {
    rules: BTreeMap<String, TypeRule>,
    identifiers: Vec<IdentifierHash>,
    digests: Vec<IdentifierHash>,
    people: Vec<OneId>,
    /// The number of entries that cannot identify a person.
    pub(crate) rejected: u64,
    /// The first few rejected entries, each with the reason.
    pub(crate) sample: Vec<(String, Message)>,
}

impl ListDraft {
    /// Adds values of one identifier type. Those that cannot identify a person count as rejected.
    ///
    /// # Errors
    /// NotFound for an unknown type; Invalid if the list would have too many identifiers.
    pub(in crate::service) fn take(
        &mut self,
        (catalog, key): (&Catalog, &HashKey),
        type_name: &str,
        values: &[String],
    ) -> Result<()> {
        let type_name = type_name.trim().to_lowercase();
        if type_name == ONEID {
            for value in values {
                match known_person(catalog, value) {
                    Ok(person) => self.people.push(person),
                    Err(reason) => self.reject(&type_name, value, reason),
                }
            }
            return Ok(());
        }
        if !self.rules.contains_key(&type_name) {
            let rule = type_rule(catalog, &type_name)?;
            self.rules.insert(type_name.clone(), rule);
        }
        let rule = &self.rules[&type_name];
        for (value, reason) in
            hash_values(rule, key, values, &mut self.identifiers, &mut self.digests)
        {
            self.reject(&type_name, value, reason);
        }
        if self.identifiers.len() > LIST_IDENTIFIERS_MAX {
            let message = message!(
                "list_too_long",
                "a list can have at most {limit} identifiers",
                limit = LIST_IDENTIFIERS_MAX
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        Ok(())
    }

    /// The entries, without duplicates.
    pub(super) fn into_entries(self) -> Entries {
        Entries::new(self.identifiers, self.people).with_digests(self.digests)
    }

    fn reject(&mut self, type_name: &str, value: &str, reason: Message) {
        self.rejected += 1;
        if self.sample.len() < SAMPLE_MAX {
            let shown: String = value.chars().take(64).collect();
            let entry = format!("{type_name}:{shown}");
            self.sample.push((entry, reason));
        }
    }
}

fn known_person(catalog: &Catalog, value: &str) -> std::result::Result<OneId, Message> {
    let person: OneId = value
        .trim()
        .parse()
        .map_err(|_: String| message!("invalid_oneid", "not a valid OneID"))?;
    let next = &catalog.people.next_ordinal;
    let next = next.get(usize::from(person.shard().get()) - 1);
    let is_known = next.is_some_and(|next| person.ordinal() < *next);
    is_known
        .then_some(person)
        .ok_or_else(|| message!("unknown_oneid", "no person has this OneID"))
}

#[cfg(test)]
mod tests {
    use tagma_core::{
        ShardId,
        catalog::PeopleCounters,
        schema::{IdentifierType, Name},
    };

    use super::*;
    use crate::testing::documents;

    fn catalog() -> Catalog {
        let defined = documents("identifier: phone\nnormalize: phone\nregion: CN\n");
        let phone: IdentifierType = defined.identifiers[0].clone();
        let mut catalog = Catalog {
            people: PeopleCounters {
                created: 3,
                next_ordinal: [2, 1].into_iter().collect(),
                shard_additions: Vec::new(),
            },
            ..Catalog::default()
        };
        catalog.identifiers.insert(phone.name.clone(), phone);
        catalog
    }

    #[test]
    fn spellings_are_one_entry_and_what_identifies_nobody_is_told() {
        let (catalog, key) = (catalog(), HashKey::from_bytes(&[5; 32]).expect("a key"));
        let mut draft = ListDraft::default();
        let texts = |texts: &[&str]| texts.iter().map(|t| (*t).to_owned()).collect::<Vec<_>>();
        let phones = texts(&["13800138000", "+86 138 0013 8000", "", "138****8000"]);
        draft
            .take((&catalog, &key), "Phone", &phones)
            .expect("declared");
        let second = OneId::new(ShardId::new(2).expect("a shard"), 0);
        let next = OneId::new(ShardId::new(2).expect("a shard"), 1);
        let people = texts(&[&second.to_string(), &next.to_string(), "x"]);
        draft
            .take((&catalog, &key), "oneid", &people)
            .expect("no type");
        assert_eq!((draft.rejected, draft.sample.len()), (4, 4));
        let error = draft.take((&catalog, &key), "fone", &phones);
        assert_eq!(error.expect_err("undeclared").kind(), ErrorKind::NotFound);
        let entries = draft.into_entries();
        assert_eq!(entries.identifiers().len(), 1);
        assert!(entries.people().iter().eq([second]));
        assert!(Name::new("phone").is_ok());
    }
}
