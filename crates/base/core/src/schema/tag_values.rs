//! The settings of a tag that do not affect its values: when it runs, and how its values are shown.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Computation, TagDefinition, TagForm, TagKind};
use crate::value::Value;

/// Whether the leader runs a tag when its inputs change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TagRefresh {
    /// It runs after its inputs have changed, and daily if it depends on the date.
    OnLoad,
    /// It never runs because of changed inputs, not even with a tag that it reads or that reads it.
    Manual,
}

impl TagRefresh {
    /// As it is written in a document.
    pub fn name(self) -> &'static str {
        match self {
            Self::OnLoad => "on_load",
            Self::Manual => "manual",
        }
    }
}

/// The sort of values in a tag that identifies something, instead of grouping or measuring people.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UniqueText {
    /// The person's name.
    Name,
    /// A member number, an address or other unique text.
    Code,
}

impl UniqueText {
    /// As it is written in a document.
    pub fn name(self) -> &'static str {
        match self {
            Self::Name => "name",
            Self::Code => "code",
        }
    }

    /// Whether a tag of this kind can hold such values.
    pub fn fits(self, kind: TagKind) -> bool {
        match kind {
            TagKind::Text | TagKind::Category => true,
            TagKind::Int | TagKind::Decimal { scale: 0, .. } => self == Self::Code,
            _ => false,
        }
    }
}

/// A value of a category or set tag, with its labels.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ValueLabel {
    /// The value as it is stored, and as expressions spell it.
    pub value: String,
    /// Labels by language code.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub display: BTreeMap<String, String>,
}

impl TagDefinition {
    /// Whether it has `refresh: on_load`.
    pub fn refreshes_on_load(&self) -> bool {
        self.refresh == Some(TagRefresh::OnLoad)
    }

    /// Whether its values identify something, as names or member numbers do, instead of grouping
    /// people.
    pub fn is_unique_text(&self) -> bool {
        self.kind == TagKind::Text || self.text.is_some()
    }

    /// The known values of a category or set tag in display order: those of `values`, and then
    /// those of its rules, bins, RFM classes or manual choices.
    pub fn ordered_values(&self) -> Vec<ValueLabel> {
        if !matches!(self.kind, TagKind::Category | TagKind::Set) {
            return Vec::new();
        }
        let mut seen: BTreeSet<&String> = self.values.iter().map(|one| &one.value).collect();
        let implied = self.implied_values().into_iter();
        let implied = implied.filter(|value| seen.insert(value));
        let implied = implied.map(|value| ValueLabel {
            value: value.clone(),
            display: BTreeMap::new(),
        });
        self.values.iter().cloned().chain(implied).collect()
    }

    fn implied_values(&self) -> Vec<&String> {
        match self.form.as_deref() {
            Some(TagForm::Manual(form)) => form.values.iter().collect(),
            Some(TagForm::Rows(form)) => match &form.computation {
                Computation::Aggregate(form) => form.bins.iter().map(|bin| &bin.value).collect(),
                Computation::Rfm(form) => form.classes.iter().chain(&form.non_buyers).collect(),
                _ => Vec::new(),
            },
            _ => {
                let values = self.rules.iter().flat_map(|rule| match &rule.value {
                    Value::Text(text) => std::slice::from_ref(text),
                    Value::Set(texts) => texts.as_slice(),
                    _ => &[],
                });
                values.collect()
            }
        }
    }
}
