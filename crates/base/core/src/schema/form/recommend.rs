//! The structure of a `recommend` tag, and its SQL.
//!
//! A scalar subquery trains the model. Global SQL evaluates it first and passes the result to the
//! shards, which rank the items for their own people.

use serde::{Deserialize, Serialize};

use super::{definition::RowSelection, sql::nested};
use crate::{
    schema::{Name, TagKind},
    sql_text::{quoted, string_literal},
};

/// The settings of a `recommend` tag.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecommendForm {
    /// The column whose values are the items.
    pub column: Name,
    /// What joins several recommendations in a `text` tag; `None`: a comma and a space.
    pub separator: Option<String>,
    /// Which items a person gets, and how they are worded.
    pub options: RecommendOptions,
}

/// The options of the SQL function `recommend`, which takes them as JSON.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RecommendOptions {
    /// The number of items per person.
    pub top: u32,
    /// The tags that the model reads besides purchases.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tags: Vec<Name>,
    /// The items that may be recommended; empty: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub only: Vec<String>,
    /// Whether a person can get an item that they have bought.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub include_bought: bool,
    /// Templates that turn each recommended item into a sentence; `None`: the tag holds only items.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reasons: Option<ReasonTexts>,
}

/// The wording of a recommendation, by its strongest cause.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReasonTexts {
    /// The text if an earlier purchase is the cause. It may use `{item}` and `{because}`.
    pub purchase: String,
    /// The text if a tag's value is the cause. It may use `{item}`, `{because}` and `{tag}`.
    /// `None`: tags are never named.
    pub tag: Option<String>,
    /// The text without a personal cause. It may use `{item}`.
    pub default: String,
}

impl RecommendForm {
    pub(super) fn inferred_kind(&self) -> TagKind {
        if self.options.reasons.is_some() || self.separator.is_some() {
            TagKind::Text
        } else if self.options.top > 1 {
            TagKind::Set
        } else {
            TagKind::Category
        }
    }

    /// Whether the tag can have this kind, and the kinds that it can have.
    pub(super) fn fits(&self, kind: TagKind) -> (bool, &'static str) {
        use TagKind::{Category, Set, Text};
        match self.inferred_kind() {
            Category => (
                matches!(kind, Category | Set | Text),
                "category, set or text",
            ),
            Set => (matches!(kind, Set | Text), "set or text"),
            _ => (kind == Text, "text"),
        }
    }

    pub(super) fn sql(&self, rows: &RowSelection, kind: TagKind) -> Result<String, String> {
        let purchases = nested(&format!(
            "SELECT oneid, collect_set(CAST({} AS TEXT)) AS items\n{}\nGROUP BY oneid",
            quoted(&self.column),
            rows.source(true, Some(&self.column))?
        ));
        let (mut tags, mut inputs) = (String::new(), "items".to_owned());
        for (number, tag) in (1..).zip(&self.options.tags) {
            tags += &format!(", people.{} AS tag_{number}", quoted(tag));
            inputs += &format!(", tag_{number}");
        }
        let people = nested(&format!(
            "SELECT people.oneid, bought.items{tags}\n\
             FROM people LEFT JOIN {purchases} bought ON bought.oneid = people.oneid"
        ));
        let options = serde_json::to_string(&self.options).map_err(|error| error.to_string())?;
        let mut value = format!(
            "recommend(\n  \
             (SELECT recommendation_model(oneid, {inputs}) FROM model_inputs \
             WHERE items IS NOT NULL),\n  {}, {inputs}\n)",
            string_literal(&options)
        );
        if kind != TagKind::Set {
            let separator = string_literal(self.separator.as_deref().unwrap_or(", "));
            value = format!("array_to_string({value}, {separator})");
        }
        Ok(format!(
            "WITH model_inputs AS {people}\nSELECT oneid, {value} AS value\nFROM model_inputs"
        ))
    }
}
