//! [`Choices`]: the tables and columns that the user has chosen for concepts.

use std::collections::BTreeMap;

use tagma_core::{
    ErrorKind, Message,
    business_event::EventKind,
    catalog::Catalog,
    error::{ServiceError, ServiceResult as Result},
    message,
    schema::{Name, TableSchema},
};

use super::{MappedField, parts::concept_display};
use crate::events::can_be_source;

/// The kinds of event that parts read.
pub(super) const EVENT_KINDS: [EventKind; 4] = [
    EventKind::Purchase,
    EventKind::Consumption,
    EventKind::Visit,
    EventKind::Booking,
];

/// The columns of a purchase or consumption that can be chosen.
pub(super) const EVENT_COLUMNS: [&str; 4] = ["amount", "product", "category", "store"];

/// The columns of the members' table that can be chosen.
pub(super) const MEMBER_COLUMNS: [&str; 10] = [
    "name",
    "consent",
    "balance",
    "remaining_sessions",
    "consultant",
    "home_store",
    "member_level",
    "joined_on",
    "gender",
    "birthday",
];

/// The choices by their keys, such as `purchase.amount`. An empty target means none.
#[derive(Debug, Default)]
pub struct Choices {
    targets: BTreeMap<String, String>,
}

impl Choices {
    /// Reads the choices.
    ///
    /// # Errors
    /// Invalid for an unknown key.
    pub fn new(given: &BTreeMap<String, String>) -> Result<Self> {
        if let Some(key) = given.keys().find(|key| !is_known_key(key)) {
            return Err(invalid(message!(
                "mapping_unknown_key",
                "the template reads no table, column or event `{key}`",
                key
            )));
        }
        let targets = given.clone();
        Ok(Self { targets })
    }

    /// The tables that are chosen for kinds of event that the catalog lacks. The caller should
    /// propose those events from their rows.
    pub fn event_tables(&self, catalog: &Catalog) -> Vec<(EventKind, Name)> {
        let chosen = EVENT_KINDS.into_iter().filter_map(|kind| {
            let name = Name::new(self.targets.get(kind.name())?).ok()?;
            let table = catalog.table_at(name.as_str(), catalog.applied)?;
            let is_undefined = catalog.event_of_kind(kind).is_none();
            (is_undefined && can_be_chosen(table)).then_some((kind, name))
        });
        chosen.collect()
    }

    pub(super) fn has(&self, key: &str) -> bool {
        self.targets.contains_key(key)
    }

    /// The chosen candidate, or else the proposed one.
    pub(super) fn target(
        &self,
        key: &str,
        candidates: &[&Name],
        proposed: Option<&Name>,
    ) -> Result<Option<Name>> {
        let Some(choice) = self.targets.get(key) else {
            return Ok(proposed.cloned());
        };
        let name = choice.to_lowercase();
        let found = candidates.iter().copied().find(|one| one.as_str() == name);
        if found.is_some() || choice.is_empty() {
            return Ok(found.cloned());
        }
        Err(invalid(if candidates.is_empty() {
            message!(
                "mapping_no_candidates",
                "`{key}` cannot be mapped to `{choice}`: nothing of a suitable type exists",
                key,
                choice
            )
        } else {
            message!(
                "mapping_unsuitable",
                "`{key}` cannot be mapped to `{choice}`: choose one of {candidates}",
                key,
                choice,
                candidates = field(key, candidates, None).candidates.join(", ")
            )
        }))
    }
}

/// Whether `key` names a concept's table or column.
fn is_known_key(key: &str) -> bool {
    let parts = key.split_once('.');
    let columns: &[&str] = match parts.map_or(key, |(concept, _)| concept) {
        "members" => &MEMBER_COLUMNS,
        "purchase" | "consumption" => &EVENT_COLUMNS,
        "visit" | "booking" => &[],
        _ => return false,
    };
    parts.is_none_or(|(_, column)| columns.contains(&column))
}

pub(super) fn field(key: &str, candidates: &[&Name], target: Option<&Name>) -> MappedField {
    MappedField {
        key: key.to_owned(),
        display: concept_display(key),
        target: target.map(Name::to_string),
        candidates: candidates.iter().map(|name| name.to_string()).collect(),
    }
}

/// A template may count each row of a chosen table, which then needs a time of its own.
pub(super) fn can_be_chosen(table: &TableSchema) -> bool {
    can_be_source(table) && table.time.is_some()
}

fn invalid(message: Message) -> ServiceError {
    ServiceError::new(ErrorKind::Invalid, message)
}
