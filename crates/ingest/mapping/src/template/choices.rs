//! [`Choices`]: the tables and columns that the user has chosen for concepts.

use std::collections::BTreeMap;

use tagma_core::{
    ErrorKind, Message,
    business_event::EventKind,
    catalog::Catalog,
    document::declared_tables,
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
    /// One for each choice that has no effect.
    pub(super) notes: Vec<Message>,
}

impl Choices {
    /// Reads the choices. A key can also name a table, column or event of the template's sample
    /// project, whose YAML files are `sample`, as in version 0.4.
    ///
    /// # Errors
    /// Invalid for an unknown key.
    pub fn new(given: &BTreeMap<String, String>, sample: &[&str]) -> Result<Self> {
        let tables = Vec::from_iter(sample.iter().flat_map(|text| declared_tables(text)));
        let mut choices = Self::default();
        for (key, target) in given {
            let (table, column) = key.split_once('.').unwrap_or((key, ""));
            let name = table.split(':').next().unwrap_or(table);
            let declared = tables.iter().find(|one| one.name.as_str() == name);
            let is_released =
                declared.is_some_and(|one| column.is_empty() || one.column(column).is_some());
            let concept = match table {
                "crm_members" => "members",
                "orders" | "store_sales" | "visits" => "purchase",
                // An online shop's orders were the purchase if there were no others.
                "online_events" if given.get("store_sales").is_some_and(String::is_empty) => {
                    "purchase"
                }
                "appointments" => "booking",
                other => other,
            };
            if let Some(current) = current_key(concept, column) {
                let known = choices.targets.entry(current).or_default();
                if known.is_empty() {
                    known.clone_from(target);
                }
            } else if is_released {
                choices.notes.push(message!(
                    "mapping_obsolete_key",
                    "the choice for `{key}` no longer has an effect, because templates read only \
                     business events and concept tags: define an event or tag for it instead",
                    key
                ));
            } else {
                return Err(invalid(message!(
                    "mapping_unknown_key",
                    "the template reads no table, column or event `{key}`",
                    key
                )));
            }
        }
        Ok(choices)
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

/// The key of a concept's table or column, which may have the name that it had in version 0.4.
fn current_key(concept: &str, column: &str) -> Option<String> {
    let column = match (concept, column) {
        ("members", "store" | "store_id") => "home_store",
        (_, "store_id") => "store",
        (_, "project" | "package") => "product",
        (_, "marketing_consent") => "consent",
        (_, "stored_value") => "balance",
        (_, "sessions_left") => "remaining_sessions",
        (_, "manager") => "consultant",
        (_, "level") => "member_level",
        (_, "register_date") => "joined_on",
        _ => column,
    };
    let columns: &[&str] = match concept {
        "members" => &MEMBER_COLUMNS,
        "purchase" | "consumption" => &EVENT_COLUMNS,
        "visit" | "booking" => &[],
        _ => return None,
    };
    if column.is_empty() {
        return Some(concept.to_owned());
    }
    let is_known = columns.contains(&column);
    is_known.then(|| format!("{concept}.{column}"))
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
