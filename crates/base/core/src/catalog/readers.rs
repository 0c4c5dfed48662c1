//! The dependency graph of tables, business events, metrics, tags, segments and profile templates.
//!
//! This crate does not plan SQL, so the caller supplies the inputs of each tag's SQL.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{history::History, state::Catalog};
use crate::{
    business_event::{MetricDefinition, MetricRef},
    schema::{Name, TagDefinition, TemplateDefinition},
    segment::{Expr, references},
};

/// What the SQL of a tag reads.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SqlReads {
    /// The tables that it reads, except `people`.
    pub tables: BTreeSet<Name>,
    /// The tags that it reads.
    pub tags: BTreeSet<Name>,
    /// The (table, column) pairs that it reads. A column may be the alias `ts` or `event`.
    pub columns: BTreeSet<(Name, Name)>,
}

/// A kind of definition that reads others or is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[derive(strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum DefinitionKind {
    /// A table.
    Table,
    /// A tag.
    Tag,
    /// A saved segment.
    Segment,
    /// A profile template.
    Template,
    /// A saved view.
    View,
    /// A business event.
    BusinessEvent,
    /// A metric.
    Metric,
}

impl DefinitionKind {
    const ALL: [Self; 7] = [
        Self::Table,
        Self::Tag,
        Self::Segment,
        Self::Template,
        Self::View,
        Self::BusinessEvent,
        Self::Metric,
    ];

    /// The kind whose documents begin with this key.
    pub fn of_document(document: &str) -> Option<Self> {
        let mut kinds = Self::ALL.into_iter();
        kinds.find(|kind| kind.document() == document)
    }

    /// The key that its documents begin with.
    pub fn document(self) -> &'static str {
        self.into()
    }
}

/// A reference to a definition by kind and name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct DefinitionRef {
    /// The kind of the definition.
    pub kind: DefinitionKind,
    /// Its name.
    pub name: Name,
}

impl DefinitionRef {
    /// The definition of this kind and name.
    pub fn new(kind: DefinitionKind, name: &Name) -> Self {
        let name = name.clone();
        Self { kind, name }
    }

    pub(super) fn tag(name: Name) -> Self {
        let kind = DefinitionKind::Tag;
        Self { kind, name }
    }

    /// The definition of a metric: its own document or, for a built-in one, its business event.
    pub fn of_metric(metric: &MetricRef) -> Self {
        match &metric.event {
            Some(event) => Self::new(DefinitionKind::BusinessEvent, event),
            None => Self::new(DefinitionKind::Metric, &metric.name),
        }
    }

    /// The definition that a document declares; `None` for other kinds, such as identifier types.
    pub fn of_document(document: &str, name: &Name) -> Option<Self> {
        Some(Self::new(DefinitionKind::of_document(document)?, name))
    }
}

/// The dependencies between the definitions of a catalog.
#[derive(Debug, Clone, Default)]
pub(super) struct Readers {
    /// The direct readers of each definition.
    pub(super) direct: BTreeMap<DefinitionRef, BTreeSet<DefinitionRef>>,
    /// The direct inputs of each definition.
    pub(super) inputs: BTreeMap<DefinitionRef, BTreeSet<DefinitionRef>>,
}

impl Readers {
    /// The direct and indirect readers of the definitions in `read`. One of those is included only
    /// if it is such a reader itself.
    pub(super) fn of<'r>(
        &self,
        read: impl IntoIterator<Item = &'r DefinitionRef>,
    ) -> BTreeSet<DefinitionRef> {
        let mut found = BTreeSet::new();
        let mut open: Vec<DefinitionRef> = read.into_iter().cloned().collect();
        while let Some(read) = open.pop() {
            for reader in self.direct.get(&read).into_iter().flatten() {
                if found.insert(reader.clone()) {
                    open.push(reader.clone());
                }
            }
        }
        found
    }

    fn add(&mut self, reader: &DefinitionRef, reads: impl IntoIterator<Item = DefinitionRef>) {
        for read in reads.into_iter().filter(|read| read != reader) {
            let inputs = self.inputs.entry(reader.clone()).or_default();
            inputs.insert(read.clone());
            self.direct.entry(read).or_default().insert(reader.clone());
        }
    }
}

impl Catalog {
    /// The definitions that read a table directly. `sql` has the inputs of tag SQL.
    pub fn table_readers(
        &self,
        table: &Name,
        sql: &BTreeMap<Name, SqlReads>,
    ) -> BTreeSet<DefinitionRef> {
        let table = DefinitionRef::new(DefinitionKind::Table, table);
        self.readers(sql).direct.remove(&table).unwrap_or_default()
    }

    /// The dependency graph of the current definitions. `sql` has the inputs of each SQL tag.
    pub(super) fn readers(&self, sql: &BTreeMap<Name, SqlReads>) -> Readers {
        use DefinitionKind::{BusinessEvent, Metric, Segment, Table, Tag, Template};
        let mut readers = Readers::default();
        for table in self.tables.values().filter_map(History::current) {
            let parent = table.parent.as_ref();
            let parent = parent.map(|parent| DefinitionRef::new(Table, &parent.table));
            readers.add(&DefinitionRef::new(Table, &table.name), parent);
        }
        for event in self.business_events.values().filter_map(History::current) {
            let tables = event.tables().into_iter();
            let tables = tables.map(|name| DefinitionRef::new(Table, name));
            readers.add(&DefinitionRef::new(BusinessEvent, &event.name), tables);
        }
        for metric in self.metrics.values().filter_map(History::current) {
            let reads = match &metric.definition {
                MetricDefinition::Measure(of) => vec![DefinitionRef::new(BusinessEvent, &of.event)],
                MetricDefinition::Formula(formula) => {
                    let operands = formula.columns().into_iter().map(MetricRef::from);
                    operands.map(|one| DefinitionRef::of_metric(&one)).collect()
                }
            };
            readers.add(&DefinitionRef::new(Metric, &metric.name), reads);
        }
        for tag in self.tags.values().filter_map(|t| t.definitions.current()) {
            let reads = self.read_by_tag(tag, sql.get(&tag.name));
            readers.add(&DefinitionRef::new(Tag, &tag.name), reads);
        }
        for segment in self.segments.values().filter_map(History::current) {
            let reader = DefinitionRef::new(Segment, &segment.name);
            readers.add(&reader, self.read_by(&segment.expr));
        }
        for template in self.templates.values().filter_map(History::current) {
            let reader = DefinitionRef::new(Template, &template.name);
            readers.add(&reader, self.read_by(&template.expr));
            readers.add(&reader, shown(template));
        }
        readers
    }

    fn read_by_tag(&self, tag: &TagDefinition, sql: Option<&SqlReads>) -> Vec<DefinitionRef> {
        use DefinitionKind::{Table, Tag};
        let rules = tag.conditions();
        let mut reads: Vec<DefinitionRef> = rules.flat_map(|expr| self.read_by(expr)).collect();
        let tables = tag.source.iter().map(|source| &source.table);
        let tables = tables.chain(sql.into_iter().flat_map(|sql| &sql.tables));
        reads.extend(tables.map(|name| DefinitionRef::new(Table, name)));
        reads.extend(tag.events.iter().map(|name| self.relation(name)));
        let tags = sql.into_iter().flat_map(|sql| &sql.tags);
        reads.extend(tags.map(|name| DefinitionRef::new(Tag, name)));
        reads
    }

    /// The definitions that an expression refers to directly.
    fn read_by(&self, expr: &Expr) -> Vec<DefinitionRef> {
        use DefinitionKind::{Segment, Tag};
        let tags = expr.tags().into_iter();
        let tags = tags.filter_map(|name| self.tag_called(name.as_str(), self.applied));
        let tags = tags.map(|tag| DefinitionRef::new(Tag, &tag.name));
        let tables = expr.tables().into_iter();
        let tables = tables.map(|name| self.relation(name));
        let metrics = expr.metrics().into_iter();
        let metrics = metrics.map(|metric| DefinitionRef::of_metric(&metric));
        let segments = references(expr).into_iter();
        let segments = segments.map(|name| DefinitionRef::new(Segment, name));
        tags.chain(tables).chain(metrics).chain(segments).collect()
    }
}

/// The tags, tables and segments that a template displays.
fn shown(template: &TemplateDefinition) -> Vec<DefinitionRef> {
    let of = |kind, names: Vec<&Name>| -> Vec<DefinitionRef> {
        let names = names.into_iter();
        names.map(|name| DefinitionRef::new(kind, name)).collect()
    };
    [
        of(DefinitionKind::Tag, template.tags()),
        of(DefinitionKind::Table, template.tables()),
        of(DefinitionKind::Segment, template.segments()),
    ]
    .concat()
}
