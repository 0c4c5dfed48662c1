//! Finds a person by OneID or identifier, and lists their identifiers.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;
use tagma_core::{
    Diagnostic, ErrorKind, LogIndex, OneId, catalog::Catalog, message, segment::Expr,
};
use tagma_identity::{Normalized, TypeRule};

use crate::{
    error::{Error, Result},
    sequencer::NamedIdentifier,
    service::{
        Context,
        read::{
            point::{ReadPoint, ReadRequest},
            selections,
        },
    },
};

/// Look-ups of people.
#[derive(Clone)]
pub(crate) struct IdentityService {
    context: Context,
}

/// The compiled [`TypeRule`] of each identifier type by name, with the index of the definitions
/// that it was made from. Compiling one normalizes its blocked values and builds its patterns.
#[derive(Default)]
struct TypeRules(Mutex<BTreeMap<String, (LogIndex, Arc<TypeRule>)>>);

/// A person as a user writes it: `type:value` or `oneid:N`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum PersonName {
    /// By OneID.
    OneId(OneId),
    /// By an identifier: its type's name and its raw value.
    Identifier(String, String),
}

/// A person with its identifiers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Identified {
    pub(crate) oneid: OneId,
    pub(crate) identifiers: Vec<(String, String)>,
    pub(crate) index: LogIndex,
}

impl PersonName {
    /// Whether a lookup by this name counts against the caller's daily budget. One by OneID always
    /// does, because OneIDs are consecutive.
    pub(in crate::service) fn is_charged(&self, context: &Context) -> bool {
        matches!(self, Self::OneId(_)) || !context.has_free_lookups()
    }

    /// Parses a person reference.
    ///
    /// # Errors
    /// Invalid for anything but `type:value` and `oneid:N`.
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let Some((kind, value)) = text.split_once(':') else {
            let message = message!(
                "invalid_person_reference",
                "`{text}` is not a valid person reference: use type:value (phone:138…) or oneid:N",
                text
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        };
        if kind.eq_ignore_ascii_case("oneid") {
            let id = value
                .trim()
                .parse()
                .map_err(|e: String| Error::new(ErrorKind::Invalid, e))?;
            return Ok(Self::OneId(id));
        }
        Ok(Self::Identifier(
            kind.trim().to_lowercase(),
            value.to_owned(),
        ))
    }
}

impl IdentityService {
    pub(crate) fn new(context: Context) -> Self {
        Self { context }
    }

    pub(in crate::service) fn context(&self) -> &Context {
        &self.context
    }

    /// The person to whom `name` resolves at `index`.
    ///
    /// # Errors
    /// NotFound for an unknown identifier or OneID, Invalid for a value that identifies nobody.
    /// A person outside the caller's row scope is not found. PermissionDenied beyond the caller's
    /// daily budget.
    pub(crate) async fn person(&self, name: &PersonName, index: LogIndex) -> Result<OneId> {
        let oneid = self.any_person(name, index).await?;
        if self.context.caller.row_scope().is_some() && !self.is_in_scope(oneid, index).await? {
            return Err(not_found(name, index));
        }
        self.disclose(name, oneid).await
    }

    /// As [`IdentityService::person`], but also checks that a OneID belongs to a person.
    pub(in crate::service) async fn existing_person(
        &self,
        name: &PersonName,
        index: LogIndex,
    ) -> Result<OneId> {
        let oneid = self.any_person(name, index).await?;
        if !self.is_in_scope(oneid, index).await? {
            return Err(not_found(name, index));
        }
        self.disclose(name, oneid).await
    }

    /// Records that the caller is about to see a person, in the audit log and the daily budget.
    pub(in crate::service) async fn disclose(
        &self,
        name: &PersonName,
        oneid: OneId,
    ) -> Result<OneId> {
        if name.is_charged(&self.context) {
            self.context.spend_people(&[oneid]).await?;
        }
        self.context.caller.note("oneid", oneid);
        Ok(oneid)
    }

    /// Whether a person exists and is in the caller's row scope, if there is one.
    pub(super) async fn is_in_scope(&self, person: OneId, index: LogIndex) -> Result<bool> {
        let read = ReadRequest::at_index(index);
        let point = ReadPoint::resolve(&self.context, &read).await?;
        if !point.catalog.shards.contains_key(&person.shard()) {
            return Ok(false);
        }
        let bound = point.bind_saved(&[&Expr::All])?;
        let question = selections::question(&self.context, &point, &bound).await?;
        let answer = self.context.router.person(&question, person).await?;
        Ok(answer.alive && answer.holds.first() == Some(&true))
    }

    /// As [`IdentityService::person`], but without the check of the row scope, the audit note and
    /// the charge to the daily budget.
    pub(in crate::service) async fn any_person(
        &self,
        name: &PersonName,
        index: LogIndex,
    ) -> Result<OneId> {
        match name {
            PersonName::OneId(oneid) => {
                let map = self.context.directory.snapshot();
                Ok(map.forest().alias_at(*oneid, index))
            }
            PersonName::Identifier(type_name, raw) => {
                let forms = self.forms(type_name, raw)?;
                self.map_reached(index).await?;
                let person = self.first_owner(&forms, index)?;
                person.ok_or_else(|| not_found(name, index))
            }
        }
    }

    /// The owner, at `index`, of the first of an identifier's `forms` that has one.
    pub(in crate::service) fn first_owner(
        &self,
        forms: &[NamedIdentifier],
        index: LogIndex,
    ) -> Result<Option<OneId>> {
        let owners = forms.iter();
        let mut owners = owners.map(|form| self.context.directory.person_at(form.hash, index));
        owners.find_map(Result::transpose).transpose()
    }

    /// Waits until the identity map has reached `index`, and the last erasure, which applies to
    /// every index.
    pub(super) async fn map_reached(&self, index: LogIndex) -> Result<()> {
        let index = index.max(self.context.catalog().erasures.last);
        self.context.directory.reached_soon(index).await
    }

    /// The person to whom `name` resolves at `index`, with all their identifiers.
    ///
    /// # Errors
    /// As [`IdentityService::person`], or if the query to the shard fails.
    pub(crate) async fn resolve(&self, name: &PersonName, index: LogIndex) -> Result<Identified> {
        let oneid = self.person(name, index).await?;
        let catalog = self.context.catalog();
        let found = self
            .context
            .router
            .identifiers(&catalog, index, oneid)
            .await?;
        let mut identifiers = found.ok_or_else(|| not_found(&PersonName::OneId(oneid), index))?;
        let masker = self.context.masker();
        for (identifier_type, value) in &mut identifiers {
            masker.mask(identifier_type, value);
        }
        Ok(Identified {
            oneid,
            identifiers,
            index,
        })
    }

    /// As [`type_rule`], cached until a definition changes.
    pub(in crate::service) fn type_rule(&self, type_name: &str) -> Result<Arc<TypeRule>> {
        let (catalog, rules) = (self.context.catalog(), self.context.state::<TypeRules>());
        if let Some((defined, rule)) = rules.0.lock().get(type_name)
            && *defined == catalog.defined
        {
            return Ok(Arc::clone(rule));
        }
        let rule = Arc::new(type_rule(&catalog, type_name)?);
        let entry = (catalog.defined, Arc::clone(&rule));
        rules.0.lock().insert(type_name.to_owned(), entry);
        Ok(rule)
    }

    /// [`IdentityService::identifier`], followed by its digests.
    pub(in crate::service) fn forms(
        &self,
        type_name: &str,
        raw: &str,
    ) -> Result<Vec<NamedIdentifier>> {
        let (rule, key) = (self.type_rule(type_name)?, self.context.directory.key());
        let mut forms = vec![self.identifier(type_name, raw)?];
        for form in rule.forms() {
            if let Some((identifier, value)) = form.identifier(key, &forms[0].value) {
                forms.push(NamedIdentifier {
                    kind: form.name().to_string(),
                    value,
                    hash: identifier.hash,
                });
            }
        }
        Ok(forms)
    }

    /// Normalises and hashes an identifier, whether or not a person has it.
    ///
    /// # Errors
    /// NotFound for an unknown type, Invalid for a value that identifies nobody.
    pub(in crate::service) fn identifier(
        &self,
        type_name: &str,
        raw: &str,
    ) -> Result<NamedIdentifier> {
        let rule = self.type_rule(type_name)?;
        let normalized = rule.normalize(raw);
        let is_blocked = matches!(normalized, Normalized::Blocked(_));
        let value = match normalized {
            Normalized::Value(value) => value,
            Normalized::Empty => {
                return Err(Error::new(
                    ErrorKind::Invalid,
                    message!("empty_identifier", "the identifier value must not be empty"),
                ));
            }
            Normalized::Blocked(reason) | Normalized::Invalid(reason) => {
                let reason = rule.explain(is_blocked, reason);
                let message = message!(
                    "unusable_identifier",
                    "`{identifier}:{value}` is not a usable identifier: it is {reason}",
                    identifier = type_name,
                    value = raw,
                    reason
                );
                return Err(Error::new(ErrorKind::Invalid, message));
            }
        };
        let key = self.context.directory.key();
        Ok(NamedIdentifier {
            kind: type_name.to_owned(),
            hash: key.hash(rule.number(), value.as_bytes()),
            value: value.to_string(),
        })
    }
}

fn not_found(name: &PersonName, index: LogIndex) -> Error {
    let message = match name {
        PersonName::OneId(oneid) => format!("no person has OneID {oneid} at index {index}"),
        PersonName::Identifier(type_name, raw) => {
            format!("no person has the identifier {type_name}:{raw} at index {index}")
        }
    };
    Error::new(ErrorKind::NotFound, message).with_diagnostic(Diagnostic::new("unknown_person"))
}

/// How values of a type are normalised.
///
/// # Errors
/// NotFound for an unknown type. The message lists the declared types.
pub(in crate::service) fn type_rule(catalog: &Catalog, type_name: &str) -> Result<TypeRule> {
    let Some(declared) = catalog.identifiers.get(type_name) else {
        let known: Vec<&str> = catalog
            .identifiers
            .keys()
            .map(|name| name.as_str())
            .collect();
        let message = message!(
            "unknown_identifier_type",
            "identifier type `{name}` does not exist; declared types: {known}",
            name = type_name,
            known = known.join(", ")
        );
        return Err(Error::new(ErrorKind::NotFound, message));
    };
    TypeRule::among(declared, &catalog.identifiers).map_err(|e| Error::wrap(e.kind(), &e))
}
