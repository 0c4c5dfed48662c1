//! The binder's view of the catalog: the tags, segments, lists, tables, business events and metrics
//! at one log index.

use crate::{
    business_event::{BusinessEvent, Metric},
    catalog::FEATURE_LEVEL,
    meanings::AtLevel,
    schema::TableSchema,
    segment::{
        plan::TagSlot,
        tree::Expr,
        version::{VersionChoice, VersionLookup},
    },
};

/// A saved segment as the binder needs it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SavedSegment {
    /// Its tree.
    pub expr: Expr,
    /// Zone of its calendar. `None`: the zone that the outermost expression was bound with; a scope
    /// that knows the cluster's zone fills it in here.
    pub zone: Option<String>,
}

/// Looks up definitions at one log index. The binder passes names in lower case.
pub trait Scope {
    /// The tag with that name, or else the only tag with that display name.
    fn tag(&self, _name: &str) -> Option<TagSlot> {
        None
    }
    /// A version of the tag whose newest version is `newest`. The default suits scopes that only
    /// check types; a scope whose plans are evaluated must override it.
    fn tag_version(&self, newest: &TagSlot, _choice: VersionChoice) -> VersionLookup {
        VersionLookup::Found(newest.clone())
    }
    /// All tag names, for hints.
    fn tag_names(&self) -> Vec<String> {
        Vec::new()
    }
    /// The saved segment of that name.
    fn segment(&self, _name: &str) -> Option<SavedSegment> {
        None
    }
    /// All segment names, for hints.
    fn segment_names(&self) -> Vec<String> {
        Vec::new()
    }
    /// The names of all static lists.
    fn list_names(&self) -> Vec<String> {
        Vec::new()
    }
    /// The table of that name. Without a `timezone` its dates are local to the zone that the
    /// outermost expression was bound with; a scope that knows the cluster's fills it in.
    fn table(&self, name: &str) -> Option<TableSchema>;
    /// All table names, for hints.
    fn table_names(&self) -> Vec<String>;
    /// The time zone of the query, if the scope knows it. By default that is the cluster's.
    fn query_zone(&self) -> Option<&str> {
        None
    }
    /// The feature level, which selects the semantics: see [`crate::meanings`].
    fn level(&self) -> u32 {
        FEATURE_LEVEL
    }
    /// This scope with the semantics of feature level `level`.
    fn at_level(&self, level: u32) -> AtLevel<'_>
    where
        Self: Sized,
    {
        AtLevel {
            scope: self,
            level,
            zone: None,
        }
    }
    /// The business event of that name. It is not among the tables.
    fn business_event(&self, _name: &str) -> Option<BusinessEvent> {
        None
    }
    /// The names of all business events, for hints.
    fn business_event_names(&self) -> Vec<String> {
        Vec::new()
    }
    /// The stored metric of that name.
    fn metric(&self, _name: &str) -> Option<Metric> {
        None
    }
    /// The names of all stored metrics, for hints.
    fn metric_names(&self) -> Vec<String> {
        Vec::new()
    }
}
