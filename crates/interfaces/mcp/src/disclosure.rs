//! Which stored values a result may show.
//!
//! The coordinator already hides identifier columns, and all that is derived from them. These rules
//! are for identifiers that were loaded as ordinary data, such as an e-mail address in an event's
//! property. Every stored value passes through them on its way into a result.

use serde_json::{Value, json};
use tagma_core::time::parse_timestamp;
use tagma_proto::pb::{
    catalog::v1::ListTablesRequest,
    insight::v1::{Group, group},
    tag::v1::{ListRequest, Tag, ValueLabel},
};

use crate::{
    call::{Result, ToolCall},
    personal_columns::PersonalColumns,
    tools::list_events,
};

/// How many people must have a value for it to be shown.
const PEOPLE_MIN: u64 = 2;

/// The same for a value that could be a member number or a local phone number, which a household
/// can share.
const CODE_PEOPLE_MIN: u64 = 5;

/// Digits, in any position, from which a value needs [`CODE_PEOPLE_MIN`] people.
const CODE_DIGITS: usize = 6;

/// Consecutive digits from which a value is taken for a phone, card or ID number.
const NUMBER_DIGITS: usize = 10;

/// The tags that the caller can see, which declare what their values are.
pub(crate) struct Disclosure<'a> {
    call: &'a ToolCall<'a>,
    pub(crate) tags: Vec<Tag>,
    pub(crate) personal: PersonalColumns,
}

impl<'a> Disclosure<'a> {
    pub(crate) async fn load(call: &'a ToolCall<'a>) -> Result<Self> {
        let tags = call.rpc(ListRequest::default()).await?.tags;
        let tables = call.rpc(ListTablesRequest::default()).await?.tables;
        let personal = PersonalColumns::find(&tags, &tables, &list_events(call).await?.events);
        Ok(Self {
            call,
            tags,
            personal,
        })
    }

    /// The tag with this name or display name.
    pub(crate) fn tag(&self, name: &str) -> Option<&Tag> {
        let name = name.to_lowercase();
        let is_shown_as = |tag: &&Tag| tag.display.values().any(|one| one.to_lowercase() == name);
        let named = self.tags.iter().find(|tag| tag.name == name);
        named.or_else(|| self.tags.iter().find(is_shown_as))
    }

    /// The declaration of a value in the definition of its tag.
    pub(crate) fn declared(&self, tag: &str, value: &str) -> Option<&ValueLabel> {
        self.tag(tag)?.values.iter().find(|one| one.value == value)
    }

    /// Whether a tag is declared to hold people's names or codes.
    pub(crate) fn is_personal_tag(&self, tag: &str) -> bool {
        self.tag(tag).is_some_and(|tag| !tag.text.is_empty())
    }

    /// Whether a tag holds names or codes, by its own declaration or as a copy.
    pub(crate) fn has_personal_values(&self, tag: &str) -> bool {
        self.tag(tag)
            .is_some_and(|tag| self.personal.has_tag(&tag.name))
    }

    /// Whether a tag with `text` may be made from this column: its SQL names the column and the
    /// table, or is unknown. Event names are never personal.
    pub(crate) fn is_personal_column(&self, table: &str, column: &str) -> bool {
        let (table, column) = (table.to_lowercase(), column.to_lowercase());
        let reads = |tag: &Tag| match &tag.sql_references {
            Some(sql) => sql.tables.contains(&table) && sql.columns.contains(&column),
            None => !tag.sql.is_empty(),
        };
        let mut personal = self.tags.iter().filter(|tag| !tag.text.is_empty());
        column != "event" && (personal.any(reads) || self.personal.has_column(&table, &column))
    }

    /// Whether a value of a tag, which so many people have, may be shown.
    pub(crate) fn shows(&self, tag: &str, value: &str, people: u64) -> bool {
        let is_declared = self.declared(tag, value).is_some();
        if self.is_personal_tag(tag) || (self.has_personal_values(tag) && !is_declared) {
            self.call.note_withheld();
            return false;
        }
        let is_bool = self.tag(tag).is_some_and(|tag| tag.kind == "bool");
        is_bool || is_declared || shows(self.call, value, Some(people))
    }

    /// A value or a bin of a tag as an object; `None` if it is withheld.
    pub(crate) fn group(&self, tag: &str, group: Option<&Group>, people: u64) -> Option<Value> {
        match group?.values.as_ref()? {
            group::Values::Value(value) => {
                let is_shown = self.shows(tag, value, people);
                is_shown.then(|| json!({"value": value}))
            }
            group::Values::Bin(_) if self.has_personal_values(tag) => {
                self.call.note_withheld();
                None
            }
            group::Values::Bin(bin) => {
                let low = shows(self.call, &bin.low, None).then_some(&bin.low);
                let high = shows(self.call, &bin.high, None).then_some(&bin.high);
                let end = if bin.closed { "at_most" } else { "below" };
                Some(json!({"at_least": low, end: high}))
            }
        }
    }
}

/// Whether a value without a declaration may be shown. `people` is `None` for one that describes no
/// person, such as a value of a reference table. The result mentions that something was withheld.
pub(crate) fn shows(call: &ToolCall<'_>, value: &str, people: Option<u64>) -> bool {
    let is_shown =
        people.is_none_or(|people| people >= people_min(value)) && !has_contact_details(value);
    if !is_shown {
        call.note_withheld();
    }
    is_shown
}

/// How many people must have this value for it to be shown.
fn people_min(value: &str) -> u64 {
    if digits(value) >= CODE_DIGITS && parse_timestamp(value).is_err() {
        CODE_PEOPLE_MIN
    } else {
        PEOPLE_MIN
    }
}

fn digits(text: &str) -> usize {
    text.chars().filter(|char| char.is_numeric()).count()
}

/// Whether a value contains an e-mail address or a long number, also one with separators.
fn has_contact_details(value: &str) -> bool {
    if parse_timestamp(value).is_ok() {
        return false;
    }
    let after_at = value.split_once('@').or_else(|| value.split_once("%40"));
    let is_in_number = |char: char| char.is_numeric() || " -()".contains(char);
    let mut numbers = value.split(|char| !is_in_number(char));
    after_at.is_some_and(|(_, domain)| domain.contains('.'))
        || numbers.any(|number| digits(number) >= NUMBER_DIGITS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_that_could_be_a_code_needs_more_people() {
        for value in ["M204817", "9123 4567", "415.555.0100"] {
            assert_eq!(people_min(value), CODE_PEOPLE_MIN, "{value}");
        }
        for value in ["上海", "store 12", "2026-05-17 10:00:00"] {
            assert_eq!(people_min(value), PEOPLE_MIN, "{value}");
        }
    }

    #[test]
    fn addresses_and_long_numbers_are_recognized_inside_a_value() {
        for value in [
            "li@example.com",
            "/signup?mail=li%40example.com",
            "13800138000",
            "+86 138-0013-8000",
            "(415) 555-0100",
            "回电１３８００１３８０００",
            "11010519491231002X",
        ] {
            assert!(has_contact_details(value), "{value}");
        }
        for value in [
            "上海",
            "@home",
            "12345678.90",
            "2026-05-17",
            "2026-05-17 10:00:00",
            "SKU-20260517",
        ] {
            assert!(!has_contact_details(value), "{value}");
        }
    }
}
