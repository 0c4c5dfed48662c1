//! The tables, business events and metrics that other documents build on, read in a first pass.

use super::{
    error::{DocumentError, Fault},
    read::{Document, declared_tables, document},
    yaml::{Content, Root, Yaml, documents},
};
use crate::{
    business_event::{BusinessEvent, Definitions, Metric},
    catalog::{Catalog, History},
    schema::TableSchema,
};

/// The definitions that a set of files declares. If several have one name, the first is used.
#[derive(Debug, Clone, Default)]
pub struct Declarations {
    tables: Vec<TableSchema>,
    events: Vec<BusinessEvent>,
    metrics: Vec<Metric>,
}

impl Declarations {
    /// Collects the definitions from the texts of files. Errors are left for the parser to report.
    pub fn of(texts: &[&str]) -> Self {
        let mut declared = Self::default();
        for text in texts {
            declared.tables.extend(declared_tables(text));
            for (_, document) in events_and_metrics(text) {
                declared.add(document);
            }
        }
        declared.inherit();
        declared
    }

    /// Lets each child table inherit from its parent, if the parent is declared.
    fn inherit(&mut self) {
        for position in 0..self.tables.len() {
            let link = self.tables[position].parent.as_ref();
            let parent = link.and_then(|link| self.tables.iter().find(|t| t.name == link.table));
            if let Some(parent) = parent.cloned() {
                self.tables[position].inherit_from(&parent);
            }
        }
    }

    /// Adds a document, if it is a business event or a metric.
    pub fn add(&mut self, document: Document) {
        match document {
            Document::BusinessEvent(event) => self.events.push(*event),
            Document::Metric(metric) => self.metrics.push(*metric),
            _ => {}
        }
    }

    /// Adds the current definitions of a catalog, which those of the files override.
    pub fn add_stored(&mut self, catalog: &Catalog) {
        for table in &mut self.tables {
            if let Some(stored) = catalog.tables.get(&table.name).and_then(History::current) {
                table.keep_columns_of(stored);
            }
        }
        let tables = catalog.tables.values().filter_map(History::current);
        self.tables.extend(tables.cloned());
        self.inherit();
        let events = catalog.business_events_at(catalog.applied);
        self.events.extend(events.into_iter().cloned());
        let metrics = catalog.metrics_at(catalog.applied);
        self.metrics.extend(metrics.into_iter().cloned());
    }

    /// A scope that resolves names to these definitions.
    pub fn scope(&self) -> Definitions<'_> {
        Definitions {
            tables: &self.tables,
            events: &self.events,
            metrics: &self.metrics,
        }
    }

    /// The tables and the views of the valid business events, from which tags' kinds are inferred.
    pub fn relations(&self) -> Vec<TableSchema> {
        let view = |event: &BusinessEvent| event.full_schema(&self.scope()).ok();
        let views = self.events.iter().filter_map(view);
        self.tables.iter().cloned().chain(views).collect()
    }

    /// Checks the business events and metrics of a file against these definitions.
    ///
    /// # Errors
    /// The first problem of each document, with its line.
    pub fn check(&self, text: &str, file_name: &str) -> Result<(), DocumentError> {
        let mut faults = Vec::new();
        for (root, document) in events_and_metrics(text) {
            let checked = match &document {
                Document::BusinessEvent(event) => event.check(&self.scope()),
                Document::Metric(metric) => metric.check(&self.scope()),
                _ => Ok(()),
            };
            faults.extend(checked.err().map(|error| Fault {
                document: root.number,
                line: line_of(&root.tree, &error.path).unwrap_or(root.tree.line),
                problem: error.message.text,
                hint: None,
                diagnostic: Some(*error.message.diagnostic),
            }));
        }
        if faults.is_empty() {
            return Ok(());
        }
        let file = file_name.to_owned();
        Err(DocumentError { file, faults })
    }
}

/// The well-formed business events and metrics of a file, each with its YAML tree.
fn events_and_metrics(text: &str) -> Vec<(Root, Document)> {
    const KINDS: [&str; 2] = ["business_event", "metric"];
    if !KINDS.iter().any(|kind| text.contains(kind)) {
        return Vec::new();
    }
    let mut found = Vec::new();
    for root in documents(text, &mut Vec::new()) {
        if KINDS.iter().any(|kind| child(&root.tree, kind).is_some()) {
            let mut faults = Vec::new();
            let read = document(root.clone(), &[], &mut faults);
            found.extend(read.filter(|_| faults.is_empty()).map(|read| (root, read)));
        }
    }
    found
}

/// The line and the value of the map key or list position `step` in `tree`.
fn child<'y>(tree: &'y Yaml, step: &str) -> Option<(u32, &'y Yaml)> {
    match &tree.content {
        Content::Map(entries) => {
            let entry = entries.iter().find(|one| one.key.to_lowercase() == step)?;
            Some((entry.line, &entry.value))
        }
        Content::List(items) => {
            let item = items.get(step.parse::<usize>().ok()?)?;
            Some((item.line, item))
        }
        Content::Scalar(..) => None,
    }
}

/// The line of the longest prefix of `path` that the tree has.
fn line_of(tree: &Yaml, path: &[String]) -> Option<u32> {
    let (step, rest) = path.split_first()?;
    let (line, value) = child(tree, step)?;
    Some(line_of(value, rest).unwrap_or(line))
}
