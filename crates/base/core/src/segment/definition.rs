//! A saved segment.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::tree::Expr;
use crate::schema::Name;

/// A declared segment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SegmentDefinition {
    /// Its name.
    pub name: Name,
    /// The expression as its author wrote it.
    pub text: String,
    /// The parsed expression.
    pub expr: Expr,
    /// Display name by language code (`zh`, `en`).
    pub display: BTreeMap<String, String>,
    /// Who is responsible for it, as free text.
    pub owner: Option<String>,
    /// A short description.
    pub description: Option<String>,
    /// The time zone of its dates and calendar functions; `None`: the cluster's.
    pub timezone: Option<String>,
    /// Whether the people who enter and leave it are tracked and reported.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub standing: bool,
}
