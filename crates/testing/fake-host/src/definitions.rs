//! Adds definitions, versions and lists to the catalog without validation, and binds their names.

use tagma_core::{
    AsOf, LogIndex, TagVersion,
    catalog::{Frozen, KeptList, ObjectRef, Published},
    document::{Document, parse_documents},
    error::{ServiceError as Error, ServiceResult as Result},
    schema::Name,
    segment::{Bound, Expr, RowScope, Scope, bind_within, parse},
};
use tagma_host::CatalogScope;

use crate::FakeNode;

impl FakeNode {
    /// Moves the catalog to its next index, and returns it.
    pub fn next_index(&mut self) -> LogIndex {
        self.catalog.applied = self.catalog.applied.next();
        self.catalog.applied
    }

    /// Defines tags, segments and tables at the next index.
    pub fn define(&mut self, yaml: &str) {
        let index = self.next_index();
        let catalog = &mut self.catalog;
        for document in parse_documents(yaml, "test.yaml").expect("valid documents") {
            match document {
                Document::Tag(tag) => {
                    let state = catalog.tags.entry(tag.name.clone()).or_default();
                    state.definitions.set(index, Some(tag));
                }
                Document::Segment(segment) => {
                    let history = catalog.segments.entry(segment.name.clone()).or_default();
                    history.set(index, Some(segment));
                }
                Document::Table(table) => {
                    let history = catalog.tables.entry(table.name.clone()).or_default();
                    history.set(index, Some(table));
                }
                other => panic!("{} is not supported", other.kind_name()),
            }
        }
    }

    /// Publishes the next version of a defined tag at the next index, without rows.
    pub fn publish(&mut self, tag: &str) -> &mut Published {
        let index = self.next_index();
        let tag = self.catalog.tags.get_mut(tag).expect("a defined tag");
        tag.versions.push_back(Published {
            version: TagVersion(tag.versions.len() as u64 + 1),
            index,
            source_index: index,
            as_of: AsOf(self.now),
            manifest: placeholder(index),
            definition: tag.definitions.current().expect("not deleted").clone(),
            rows: 0,
            rolled_back_to: None,
            reused: None,
            live: None,
            model_inputs: Vec::new(),
            past_day: None,
        });
        tag.versions.back_mut().expect("just added")
    }

    /// Creates a static list of a number of people at the next index, and returns that index.
    pub fn create_list(&mut self, name: Name, people: u64, frozen: Option<Frozen>) -> LogIndex {
        let index = self.next_index();
        let list = KeptList {
            entries: placeholder(index),
            identifiers: 0,
            people,
            changed: 0,
            frozen,
            creator: None,
        };
        let history = self.catalog.lists.entry(name).or_default();
        history.set(index, Some(list));
        index
    }

    /// The cluster's time zone.
    pub fn zone(&self) -> &str {
        self.catalog.zone_at(self.catalog.applied)
    }

    /// Binds expressions within the caller's row scope.
    pub fn bind(&self, exprs: &[&Expr]) -> Result<Bound> {
        let names = CatalogScope::new(&self.catalog, self.catalog.applied, self.zone());
        let exprs = Vec::from_iter(exprs.iter().map(|expr| (*expr, &names as &dyn Scope)));
        let expr = self.row_scope.map(|text| parse(text).expect("a row scope"));
        let scope = expr.as_ref().map(|expr| RowScope {
            expr,
            names: &names,
            as_of: AsOf(self.now),
            zone: self.zone(),
        });
        let bound = bind_within(&exprs, scope.as_ref(), AsOf(self.now), self.zone());
        bound.map_err(|error| Error::wrap(error.kind(), &error))
    }
}

/// A reference to an object that is never read.
fn placeholder(index: LogIndex) -> ObjectRef {
    let key = index.to_string();
    ObjectRef { key, bytes: 0 }
}
