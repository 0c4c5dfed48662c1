//! Hashed forms of identifier types: their checks, their inherited rules, and the re-resolution
//! that gives existing people their digests (ADR 120).

use super::super::{
    command::ApplyDocuments,
    outcome::{Change, Refusal},
    state::Catalog,
};
use crate::{
    error::ErrorKind,
    id::LogIndex,
    message,
    schema::{HashOf, IdentifierType, Normalizer, PhoneSpelling},
};

impl Catalog {
    /// The hashed forms that the documents add.
    pub fn new_hashed_forms<'d>(&self, documents: &'d ApplyDocuments) -> Vec<&'d IdentifierType> {
        let is_new = |form: &&IdentifierType| match self.declared_identifier(form.name.as_str()) {
            Some(known) => known.hash_of.is_none() && !documents.keep_identifiers,
            None => true,
        };
        let forms = documents.identifiers.iter();
        let forms = forms.filter(|one| one.hash_of.is_some());
        forms.filter(is_new).collect()
    }

    /// Declares the identifier types of the documents. A new hashed form starts a re-resolution if
    /// there are people.
    pub(super) fn declare_identifiers(
        &mut self,
        index: LogIndex,
        documents: &ApplyDocuments,
    ) -> Result<Vec<Change>, Refusal> {
        let added = self.new_hashed_forms(documents);
        let mut changes = Vec::new();
        for new in &documents.identifiers {
            if !documents.keep_identifiers {
                self.check_form_is_kept(new)?;
            }
            changes.push(self.declare_identifier(new, documents.keep_identifiers)?);
        }
        for form in self.identifiers.clone().values() {
            if let Some(hash_of) = &form.hash_of {
                let inherited = form.with_rules_of(self.plain_type(form, hash_of)?);
                if inherited != *form {
                    self.identifiers.insert(form.name.clone(), inherited);
                }
            }
        }
        if let Some(form) = added.first().filter(|_| self.people.created > 0) {
            self.check_rules_rest(form.name.as_str())?;
            self.begin_reresolution(index);
        }
        Ok(changes)
    }

    fn declared_identifier(&self, name: &str) -> Option<&IdentifierType> {
        let known = self.identifiers.get(name);
        known.filter(|known| !self.deleted_identifiers.contains(&known.name))
    }

    /// Rejects changing or removing a hashed form, because people and rows already have its
    /// digests.
    fn check_form_is_kept(&self, new: &IdentifierType) -> Result<(), Refusal> {
        let known = self.identifiers.get(&new.name);
        let Some((known, hash_of)) = known.and_then(|one| Some((one, one.hash_of.as_ref()?)))
        else {
            return Ok(());
        };
        if known.is_same_form(new) {
            return Ok(());
        }
        let message = message!(
            "hashed_form_changed",
            "identifier type `{name}` is a hashed form of `{plain}`, so its `normalize`, `hash_of` \
             and `spelling` cannot be changed or removed: people already have its digests; \
             declare a new identifier type for another form",
            name = new.name,
            plain = hash_of.identifier
        );
        Err(Refusal::new(ErrorKind::Conflict, message))
    }

    /// The plain type whose values `form` hashes, or an error if the declaration is invalid.
    fn plain_type(
        &self,
        form: &IdentifierType,
        hash_of: &HashOf,
    ) -> Result<&IdentifierType, Refusal> {
        let (name, plain) = (&form.name, &hash_of.identifier);
        let mut others = self.identifiers.values().filter(|one| one.name != *name);
        let same = others.find(|one| one.is_same_form(form));
        let declared = self.declared_identifier(plain.as_str());
        let Some(declared) = declared.filter(|one| !one.normalize.is_digest()) else {
            let message = message!(
                "hashed_form_without_plain_type",
                "`hash_of` of identifier type `{name}` must name a declared type whose values are \
                 not digests, and `{plain}` is none",
                name,
                plain
            );
            return Err(Refusal::new(ErrorKind::Invalid, message));
        };
        let has_phones = declared.normalize == Normalizer::Phone;
        let message = match (hash_of.spelling, same) {
            (None, _) if has_phones => message!(
                "hashed_form_without_spelling",
                "identifier type `{name}` hashes phone numbers, so it needs `spelling`: national \
                 (13800138000), e164 (+8613800138000) or e164_digits (8613800138000)",
                name
            ),
            (Some(_), _) if !has_phones => message!(
                "hashed_form_with_spelling",
                "`spelling` of identifier type `{name}` applies only to phone numbers: remove it, \
                 and the normalized values of `{plain}` are hashed",
                name,
                plain
            ),
            (Some(PhoneSpelling::National), _) if declared.region.is_none() => message!(
                "hashed_form_without_region",
                "identifier type `{name}` hashes national numbers, but `{plain}` has no `region`: \
                 use the spelling e164 or e164_digits",
                name,
                plain
            ),
            (_, Some(other)) => message!(
                "hashed_form_repeated",
                "identifier types `{name}` and `{other}` are the same hashed form of `{plain}`: \
                 use one type for all sources that supply it",
                name,
                other = other.name,
                plain
            ),
            _ => return Ok(declared),
        };
        Err(Refusal::new(ErrorKind::Invalid, message))
    }
}
