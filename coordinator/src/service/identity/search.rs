//! Finds people by a value whose identifier type is not known.

use tagma_core::{ErrorKind, LogIndex, OneId, schema::IdentifierType};

use super::lookup::{IdentityService, PersonName};
use crate::error::{Error, Result};

const VALUE_CHARS_MAX: usize = 1_000;

/// The pseudo-type under which a value is tried as a OneID.
const ONEID: &str = "oneid";

/// The result of looking up a value under one type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LookupOutcome {
    Found(OneId),
    /// No person has the value, or that person is outside the caller's row scope.
    NotFound,
    /// The value is invalid or blocked for the type.
    Unusable,
}

/// A person who matches a value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FoundPerson {
    pub(crate) oneid: OneId,
    pub(crate) matched_types: Vec<String>,
    /// The type and value of each of the person's identifiers, masked as the caller requires.
    pub(crate) identifiers: Vec<(String, String)>,
}

/// The people who match a value, and the types that were tried.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct FoundPeople {
    pub(crate) people: Vec<FoundPerson>,
    pub(crate) tried: Vec<(String, LookupOutcome)>,
}

impl IdentityService {
    /// Looks up a value under every type, or under the one that it names as `type:value`.
    ///
    /// # Errors
    /// Invalid for an empty or overlong value; those of the identity map and of the workers.
    pub(crate) async fn find_people(&self, value: &str, index: LogIndex) -> Result<FoundPeople> {
        if value.trim().is_empty() || value.chars().count() > VALUE_CHARS_MAX {
            let message = format!("`value` must have 1 to {VALUE_CHARS_MAX} characters");
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        let context = self.context();
        let _permit = context.gates.counts.enter().await?;
        self.map_reached(index).await?;
        let (types, value) = self.types_to_try(value);
        let mut found = FoundPeople::default();
        for type_name in types {
            let outcome = self.try_type(&type_name, value, index).await?;
            found.tried.push((type_name.clone(), outcome));
            let LookupOutcome::Found(oneid) = outcome else {
                continue;
            };
            if let Some(known) = found.people.iter_mut().find(|one| one.oneid == oneid) {
                known.matched_types.push(type_name);
                continue;
            }
            let name = match type_name.as_str() {
                ONEID => PersonName::OneId(oneid),
                _ => PersonName::Identifier(type_name.clone(), value.to_owned()),
            };
            let person = self.resolve(&name, index).await?;
            found.people.push(FoundPerson {
                oneid,
                matched_types: vec![type_name],
                identifiers: person.identifiers,
            });
        }
        if found.people.len() > 1 {
            let oneids = found.people.iter().map(|one| one.oneid.to_string());
            let oneids: Vec<String> = oneids.collect();
            context.caller.note("oneid", oneids.join(","));
        }
        Ok(found)
    }

    /// The people in the caller's row scope who have a value, each with the first type that
    /// matched. The caller must charge and audit those whom it shows.
    ///
    /// # Errors
    /// Those of the identity map and of the workers.
    pub(in crate::service) async fn people_with(
        &self,
        value: &str,
        index: LogIndex,
    ) -> Result<Vec<(OneId, String)>> {
        self.map_reached(index).await?;
        let (types, value) = self.types_to_try(value);
        let mut people: Vec<(OneId, String)> = Vec::new();
        for type_name in types {
            if let LookupOutcome::Found(oneid) = self.try_type(&type_name, value, index).await?
                && people.iter().all(|known| known.0 != oneid)
            {
                people.push((oneid, type_name));
            }
        }
        Ok(people)
    }

    /// The names of the identifier types to try, and the value without a type prefix.
    fn types_to_try<'a>(&self, value: &'a str) -> (Vec<String>, &'a str) {
        let catalog = self.context().catalog();
        let mut declared: Vec<&IdentifierType> = catalog.identifiers.values().collect();
        declared.sort_by_key(|one| one.priority);
        let names = declared.into_iter().map(|one| one.name.to_string());
        let names: Vec<String> = names.chain([ONEID.to_owned()]).collect();
        let prefixed = value.split_once(':');
        match prefixed.map(|(prefix, rest)| (prefix.trim().to_lowercase(), rest)) {
            Some((prefix, rest)) if names.contains(&prefix) => (vec![prefix], rest),
            _ => (names, value),
        }
    }

    async fn try_type(
        &self,
        type_name: &str,
        value: &str,
        index: LogIndex,
    ) -> Result<LookupOutcome> {
        let person = if type_name == ONEID {
            let Ok(oneid) = value.trim().parse() else {
                return Ok(LookupOutcome::Unusable);
            };
            Some(self.any_person(&PersonName::OneId(oneid), index).await?)
        } else {
            match self.forms(type_name, value) {
                Ok(forms) => self.first_owner(&forms, index)?,
                Err(error) if error.kind() == ErrorKind::Invalid => {
                    return Ok(LookupOutcome::Unusable);
                }
                Err(error) => return Err(error),
            }
        };
        let Some(person) = person else {
            return Ok(LookupOutcome::NotFound);
        };
        Ok(if self.is_in_scope(person, index).await? {
            LookupOutcome::Found(person)
        } else {
            LookupOutcome::NotFound
        })
    }
}
