//! The lineage of the current definitions, from table columns to campaigns, as one caller sees it.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fmt,
};

use tagma_core::{
    ErrorKind,
    catalog::{Catalog, DataObject, DefinitionRef, History, Lineage},
    segment::nearest,
    time::MICROS_PER_DAY,
};

use crate::{Error, Host, Result, View, report::USAGE_DAYS};

const KINDS: [&str; 11] = [
    "table",
    "column",
    "list",
    "tag",
    "segment",
    "template",
    "channel",
    "campaign",
    "delivery",
    "business_event",
    "metric",
];

/// Printed as `KIND:NAME`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct NodeId {
    /// Such as `column`, `tag` or `campaign`.
    pub kind: &'static str,
    /// `TABLE.COLUMN` for a column.
    pub name: String,
}

impl NodeId {
    /// The ID of a node, which need not exist.
    pub fn new(kind: &'static str, name: impl ToString) -> Self {
        Self {
            kind,
            name: name.to_string(),
        }
    }

    fn defined(definition: &DefinitionRef) -> Self {
        Self::new(definition.kind.document(), &definition.name)
    }

    fn of(catalog: &Catalog, object: &DataObject) -> Self {
        match object {
            DataObject::Rows(name) | DataObject::Table(name) => {
                Self::defined(&catalog.relation(name))
            }
            // An event is one node, with all of its columns and built-in metrics.
            DataObject::Column(view, _)
                if catalog.table_at(view.as_str(), catalog.applied).is_none() =>
            {
                Self::defined(&catalog.relation(view))
            }
            DataObject::Metric(metric) => Self::defined(&DefinitionRef::of_metric(metric)),
            DataObject::Column(table, column) => {
                let schema = catalog.table_at(table.as_str(), catalog.applied);
                let schema = schema.filter(|schema| schema.column(column.as_str()).is_none());
                let aliased = schema.and_then(|schema| match column.as_str() {
                    "ts" => schema.time.as_ref(),
                    "event" => schema.event.as_ref(),
                    _ => None,
                });
                Self::new("column", format!("{table}.{}", aliased.unwrap_or(column)))
            }
            DataObject::Tag(name) => Self::new("tag", name),
            DataObject::Segment(name) => Self::new("segment", name),
            DataObject::List(name) => Self::new("list", name),
            DataObject::Template(name) => Self::new("template", name),
        }
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.kind, self.name)
    }
}

/// A channel, a campaign or a delivery.
#[derive(Debug, Clone)]
pub struct DeliveryNode {
    /// Its kind and name.
    pub id: NodeId,
    /// Empty if it has none.
    pub title: String,
    /// What it reads directly.
    pub inputs: BTreeSet<DataObject>,
    /// Whether the caller may see it.
    pub is_visible: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Node {
    pub(crate) display: BTreeMap<String, String>,
    pub(crate) inputs: BTreeSet<NodeId>,
    pub(crate) readers: BTreeSet<NodeId>,
    /// Whether it has a reader, even a hidden one.
    pub(crate) is_read: bool,
}

/// Every ID in a node's `inputs` and `readers` is a key of `nodes`.
#[derive(Debug)]
pub(crate) struct LineageGraph {
    pub(crate) nodes: BTreeMap<NodeId, Node>,
}

struct GraphBuilder<'a> {
    view: &'a dyn View,
    /// The visible nodes.
    nodes: BTreeMap<NodeId, Node>,
    /// (input, reader), including hidden ones.
    edges: Vec<(NodeId, NodeId)>,
}

/// The graph, with the deliveries that are active or recent.
pub(crate) async fn lineage_graph(host: &dyn Host, view: &dyn View) -> Result<LineageGraph> {
    let deliveries = host.deliveries().await?;
    let lineage = host.lineage(view.whole()).await;
    let mut graph = GraphBuilder {
        view,
        nodes: BTreeMap::new(),
        edges: Vec::new(),
    };
    graph.add_definitions(&lineage);
    let oldest = host.now() - i64::from(USAGE_DAYS) * MICROS_PER_DAY;
    for node in deliveries.nodes(&lineage, oldest).await? {
        let title = (!node.title.is_empty()).then(|| ("und".to_owned(), node.title));
        let display = node.is_visible.then(|| BTreeMap::from_iter(title));
        graph.add(node.id, display, &node.inputs);
    }
    Ok(graph.finish())
}

impl GraphBuilder<'_> {
    /// `display` is `None` for a hidden node.
    fn add(
        &mut self,
        id: NodeId,
        display: Option<BTreeMap<String, String>>,
        inputs: &BTreeSet<DataObject>,
    ) {
        for input in inputs {
            self.edges
                .push((NodeId::of(self.view.whole(), input), id.clone()));
        }
        if let Some(display) = display {
            self.nodes.insert(
                id,
                Node {
                    display,
                    ..Node::default()
                },
            );
        }
    }

    fn define(
        &mut self,
        object: &DataObject,
        display: Option<&BTreeMap<String, String>>,
        inputs: &BTreeSet<DataObject>,
    ) {
        let display = (!self.view.hides(object)).then(|| display.cloned().unwrap_or_default());
        self.add(NodeId::of(self.view.whole(), object), display, inputs);
    }

    fn add_definitions(&mut self, lineage: &Lineage) {
        let (view, nothing) = (self.view, BTreeSet::new());
        for table in view.visible().tables.values().filter_map(History::current) {
            let whole = DataObject::Table(table.name.clone());
            self.define(&whole, Some(&table.labels.display), &nothing);
            for column in &table.columns {
                let object = DataObject::Column(table.name.clone(), column.name.clone());
                self.define(
                    &object,
                    table.labels.columns.get(&column.name),
                    &[whole.clone()].into(),
                );
            }
        }
        let catalog = view.whole();
        for event in catalog.business_events_at(catalog.applied) {
            let inputs = event.lineage().into_iter().flat_map(|(_, inputs)| inputs);
            let object = DataObject::Table(event.name.clone());
            self.define(&object, Some(&event.display), &inputs.collect());
        }
        for metric in catalog.metrics_at(catalog.applied) {
            let inputs = BTreeSet::from_iter(metric.inputs());
            let object = DataObject::stored_metric(metric.name.clone());
            self.define(&object, Some(&metric.display), &inputs);
        }
        for name in catalog.list_names_at(catalog.applied) {
            self.define(&DataObject::List(name.clone()), None, &nothing);
        }
        for tag in catalog
            .tags
            .values()
            .filter_map(|tag| tag.definitions.current())
        {
            self.define(
                &DataObject::Tag(tag.name.clone()),
                Some(&tag.display),
                &lineage.tag_inputs(&tag.name),
            );
        }
        for segment in catalog.segments.values().filter_map(History::current) {
            let object = DataObject::Segment(segment.name.clone());
            self.define(
                &object,
                Some(&segment.display),
                &lineage.inputs_of(&segment.expr),
            );
        }
        for template in catalog.templates.values().filter_map(History::current) {
            let mut inputs = lineage.inputs_of(&template.expr);
            inputs.extend(template.tags().into_iter().cloned().map(DataObject::Tag));
            inputs.extend(
                template
                    .segments()
                    .into_iter()
                    .cloned()
                    .map(DataObject::Segment),
            );
            self.define(
                &DataObject::Template(template.name.clone()),
                Some(&template.display),
                &inputs,
            );
        }
    }

    fn finish(mut self) -> LineageGraph {
        self.edges
            .retain(|(input, reader)| input != reader && self.nodes.contains_key(input));
        // An edge from a table says nothing more if the reader has one from a column of it.
        let implied = BTreeSet::from_iter(self.edges.iter().filter_map(|(input, reader)| {
            let (table, _) = input.name.split_once('.')?;
            Some((NodeId::new("table", table), reader.clone()))
        }));
        self.edges.retain(|edge| !implied.contains(edge));
        for (input, reader) in self.edges {
            let is_visible = self.nodes.contains_key(&reader);
            if let Some(node) = self.nodes.get_mut(&input) {
                node.is_read = true;
                node.readers.extend(is_visible.then(|| reader.clone()));
            }
            if let Some(node) = self.nodes.get_mut(&reader) {
                node.inputs.insert(input);
            }
        }
        LineageGraph { nodes: self.nodes }
    }
}

impl Node {
    /// Its inputs for a negative direction, and otherwise its readers.
    pub(crate) fn next(&self, direction: i32) -> &BTreeSet<NodeId> {
        if direction < 0 {
            &self.inputs
        } else {
            &self.readers
        }
    }
}

impl LineageGraph {
    /// The node for `KIND:NAME`, `TABLE.COLUMN` or the name of a tag.
    pub(crate) fn find(&self, text: &str) -> Result<NodeId> {
        let bare = if text.contains('.') { "column" } else { "tag" };
        let (kind, name) = text.split_once(':').unwrap_or((bare, text));
        let Some(kind) = KINDS.into_iter().find(|known| *known == kind) else {
            let message = format!("unknown kind `{kind}`: use one of {}", KINDS.join(", "));
            return Err(Error::new(ErrorKind::Invalid, message));
        };
        let ids = || self.nodes.keys().filter(|id| id.kind == kind);
        let found = ids().find(|id| id.name == name || id.name == name.to_lowercase());
        found.cloned().ok_or_else(|| {
            Error::unknown(kind, name, nearest(name, ids().map(|id| id.name.as_str())))
        })
    }

    /// The distance of each node within `depth` steps: negative upstream, positive downstream.
    pub(crate) fn around(&self, start: &NodeId, depth: u32) -> BTreeMap<NodeId, i32> {
        let mut found = BTreeMap::from([(start.clone(), 0)]);
        let mut open = VecDeque::from([(start, 1_i32), (start, -1)]);
        while let Some((id, distance)) = open.pop_front() {
            for next in self.nodes[id].next(distance) {
                if distance.unsigned_abs() <= depth && !found.contains_key(next) {
                    found.insert(next.clone(), distance);
                    open.push_back((next, distance + distance.signum()));
                }
            }
        }
        found
    }
}
