//! Profile templates: what a profile shows, and for which people.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Name;
use crate::segment::Expr;

/// A declared profile template.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TemplateDefinition {
    /// Its name.
    pub name: Name,
    /// If several templates match a person, the lowest number wins, and then the first name.
    pub priority: u32,
    /// The condition for the people it applies to, as written; `None` means all people.
    pub when: Option<String>,
    /// The parsed form of `when`.
    pub expr: Expr,
    /// Display name by language code (`zh`, `en`).
    pub display: BTreeMap<String, String>,
    /// The responsible person or team.
    pub owner: Option<String>,
    /// What it is for, in a sentence.
    pub description: Option<String>,
    /// What is shown, in this order.
    pub sections: Vec<TemplateSection>,
}

/// One section of a profile, with its heading.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TemplateSection {
    /// The heading.
    pub heading: String,
    /// Tags whose values are shown.
    pub tags: Vec<Name>,
    /// Tables of people whose newest rows are shown.
    pub tables: Vec<Name>,
    /// Saved segments that are listed if the person is a member.
    pub segments: Vec<Name>,
}

impl TemplateDefinition {
    /// Every tag that is shown, each once, in order.
    pub fn tags(&self) -> Vec<&Name> {
        self.shown(|section| &section.tags)
    }

    /// Every table that is shown, each once, in order.
    pub fn tables(&self) -> Vec<&Name> {
        self.shown(|section| &section.tables)
    }

    /// Every segment that is shown, each once, in order.
    pub fn segments(&self) -> Vec<&Name> {
        self.shown(|section| &section.segments)
    }

    fn shown(&self, of: impl Fn(&TemplateSection) -> &Vec<Name>) -> Vec<&Name> {
        let mut names: Vec<&Name> = Vec::new();
        for name in self.sections.iter().flat_map(of) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        names
    }
}
