//! What each tag's values depend on, and which tags are refreshed automatically.
//!
//! The graph depends only on definitions, so it can be kept until they change.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    LogIndex,
    catalog::{Catalog, DataObject, Lineage, SAFE_DEFAULTS_LEVEL},
    journal::IDENTITIES,
    schema::{Name, TagDefinition, TagRefresh},
    sql_text::PEOPLE,
};

/// The part that a tag takes in automatic refreshes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum RefreshRole {
    /// It runs only on request or on its schedule.
    #[default]
    None,
    /// It runs after any change of its inputs: it has `refresh: on_load`, or such a tag reads it.
    Leads,
    /// It has no setting, and runs after any change of its inputs, with a longer delay.
    Implicit,
    /// Below [`SAFE_DEFAULTS_LEVEL`], it has no setting and runs after a refreshed input.
    Follows,
}

/// The inputs of one tag, including those of the segments and live tags that it reads.
#[derive(Debug, Clone, Default)]
pub(crate) struct TagNode {
    pub(crate) tables: BTreeSet<Name>,
    pub(crate) tags: BTreeSet<Name>,
    pub(crate) segments: BTreeSet<Name>,
    pub(crate) lists: BTreeSet<Name>,
    /// Whether a new person can get a value without a row in `tables`.
    pub(crate) reads_population: bool,
    pub(crate) reads_clock: bool,
    /// Whether each run builds on the values of the one before, as a running total does.
    reads_itself: bool,
    pub(crate) role: RefreshRole,
    /// Whether it runs when one of its events or metrics is redefined, whatever its role.
    pub(crate) follows_events: bool,
}

/// The business events and metrics that a tag reads, also through other tags and segments.
#[derive(Debug, Clone, Default)]
struct EventInputs {
    events: BTreeSet<Name>,
    metrics: BTreeSet<Name>,
}

/// The inputs of all tags that can be stale. Live and manual tags cannot.
#[derive(Debug, Clone, Default)]
pub struct RefreshGraph {
    pub(crate) nodes: BTreeMap<Name, TagNode>,
    /// Of every tag that reads an event, including live tags.
    event_inputs: BTreeMap<Name, EventInputs>,
}

impl RefreshGraph {
    /// The graph of a whole catalog's current definitions.
    pub fn new(catalog: &Catalog, lineage: &Lineage) -> Self {
        let tags = catalog.tags.values();
        let tags = tags.filter_map(|tag| tag.definitions.current());
        let tags: Vec<_> = tags
            .filter(|tag| !tag.live && tag.manual().is_none())
            .collect();
        let nodes = tags.iter();
        let nodes = nodes.map(|tag| (tag.name.clone(), TagNode::new(catalog, lineage, tag)));
        let mut graph = Self {
            nodes: nodes.collect(),
            event_inputs: BTreeMap::new(),
        };
        if !catalog.business_events.is_empty() {
            graph.add_events(catalog, lineage);
        }
        graph.assign_roles(catalog, lineage, &tags);
        graph
    }

    fn add_events(&mut self, catalog: &Catalog, lineage: &Lineage) {
        for tag in catalog
            .tags
            .values()
            .filter_map(|tag| tag.definitions.current())
        {
            let inputs = EventInputs::of(catalog, lineage, &tag.name);
            if inputs.events.is_empty() {
                continue;
            }
            self.event_inputs.insert(tag.name.clone(), inputs);
            if let Some(node) = self.nodes.get_mut(&tag.name) {
                node.follows_events = tag.refresh != Some(TagRefresh::Manual);
            }
        }
    }

    /// The business events that a tag reads, directly or not.
    pub fn events_of(&self, tag: &Name) -> impl Iterator<Item = &Name> {
        let inputs = self.event_inputs.get(tag).into_iter();
        inputs.flat_map(|inputs| &inputs.events)
    }

    /// The last entry after `since` that redefined an event or metric of a tag.
    pub(crate) fn event_change(
        &self,
        catalog: &Catalog,
        tag: &Name,
        since: LogIndex,
    ) -> Option<LogIndex> {
        let EventInputs { events, metrics } = self.event_inputs.get(tag)?;
        let events = events
            .iter()
            .map(|name| catalog.event_redefined_after(name, since));
        let metrics = metrics
            .iter()
            .map(|name| catalog.metric_redefined_after(name, since));
        events.chain(metrics).flatten().max()
    }

    /// The tags that can become due.
    pub(crate) fn automatic(&self) -> impl Iterator<Item = &Name> {
        let nodes = self.nodes.iter();
        let nodes = nodes.filter(|(_, node)| node.role != RefreshRole::None || node.follows_events);
        nodes.map(|(name, _)| name)
    }

    /// Whether a tag runs when its inputs change.
    pub fn is_automatic(&self, tag: &Name) -> bool {
        let node = self.nodes.get(tag);
        node.is_some_and(|node| node.role != RefreshRole::None)
    }

    /// A tag's setting, or else its default. A scheduled, live or manual tag has no default.
    pub fn refresh_of(&self, tag: &TagDefinition) -> Option<TagRefresh> {
        let node = self.nodes.get(&tag.name).filter(|_| tag.schedule.is_none());
        let default = node.map(|node| match node.role {
            RefreshRole::None | RefreshRole::Follows => TagRefresh::Manual,
            RefreshRole::Leads | RefreshRole::Implicit => TagRefresh::OnLoad,
        });
        tag.refresh.or(default)
    }

    /// The tags that refresh after a run of `tags`, because they read them, directly or not.
    pub fn readers_of(&self, tags: &BTreeSet<Name>) -> BTreeSet<Name> {
        let mut readers = BTreeSet::new();
        loop {
            let is_known = |tag: &Name| tags.contains(tag) || readers.contains(tag);
            let found = self.nodes.iter().filter(|(name, node)| {
                node.role != RefreshRole::None && !is_known(name) && node.tags.iter().any(is_known)
            });
            let found = Vec::from_iter(found.map(|(name, _)| name.clone()));
            if found.is_empty() {
                return readers;
            }
            readers.extend(found);
        }
    }

    /// Whether a tag reads its own values, other than through another tag.
    pub fn reads_itself(&self, tag: &Name) -> bool {
        self.nodes.get(tag).is_some_and(|node| node.reads_itself)
    }

    /// Whether a tag reads its own values, directly or through other tags.
    fn is_recursive(&self, tag: &Name) -> bool {
        let mut seen = BTreeSet::new();
        let mut open = vec![tag];
        while let Some(name) = open.pop() {
            let inputs = self.nodes.get(name).into_iter().flat_map(|one| &one.tags);
            open.extend(inputs.filter(|input| seen.insert(*input)));
        }
        self.nodes[tag].reads_itself || seen.contains(tag)
    }

    /// A tag with a schedule or with `refresh: manual` keeps its own timing, and ends a chain.
    /// Without a setting, so does a model, and a tag for which the number of runs matters.
    fn assign_roles(&mut self, catalog: &Catalog, lineage: &Lineage, tags: &[&TagDefinition]) {
        let has_default = catalog.level >= SAFE_DEFAULTS_LEVEL;
        let compared = catalog.compared_since_upgrade();
        let is_manual = |tag: &TagDefinition| {
            tag.is_model_output(&lineage.summaries().of_tag(tag))
                || compared.contains(&tag.name)
                || self.is_recursive(&tag.name)
        };
        let free = tags.iter();
        let free = free.filter(|tag| tag.refresh.is_none() && tag.schedule.is_none());
        let free = free.filter(|tag| !has_default || !is_manual(tag));
        let mut free: BTreeSet<Name> = free.map(|tag| tag.name.clone()).collect();
        let on_load = tags.iter().filter(|tag| tag.refreshes_on_load());
        let mut open: Vec<Name> = on_load.map(|tag| tag.name.clone()).collect();
        while let Some(node) = open.pop().and_then(|name| self.nodes.get_mut(&name)) {
            node.role = RefreshRole::Leads;
            open.extend(node.tags.iter().filter_map(|input| free.take(input)));
        }
        if has_default {
            for name in free {
                self.nodes.entry(name).or_default().role = RefreshRole::Implicit;
            }
            return;
        }
        loop {
            let follows = |name: &&Name| {
                let mut inputs = self.nodes[*name].tags.iter();
                inputs.any(|input| self.is_automatic(input))
            };
            let followers: Vec<Name> = free.iter().filter(follows).cloned().collect();
            if followers.is_empty() {
                return;
            }
            for name in followers {
                free.remove(&name);
                self.nodes.entry(name).or_default().role = RefreshRole::Follows;
            }
        }
    }
}

impl EventInputs {
    fn of(catalog: &Catalog, lineage: &Lineage, tag: &Name) -> Self {
        let now = catalog.applied;
        let mut found = Self::default();
        let mut seen = BTreeSet::new();
        let mut open = vec![DataObject::Tag(tag.clone())];
        while let Some(input) = open.pop() {
            if !seen.insert(input.clone()) {
                continue;
            }
            match &input {
                DataObject::Tag(name) => {
                    let tag = catalog.tag_at(name.as_str(), now).into_iter();
                    found
                        .events
                        .extend(tag.flat_map(|tag| &tag.events).cloned());
                    open.extend(lineage.tag_inputs(name));
                }
                DataObject::Segment(name) => {
                    let segment = catalog.segment_at(name.as_str(), now).into_iter();
                    open.extend(segment.flat_map(|one| lineage.inputs_of(&one.expr)));
                }
                DataObject::Metric(metric) => {
                    found
                        .metrics
                        .extend(metric.event.is_none().then(|| metric.name.clone()));
                    open.extend(lineage.with_inputs(vec![input.clone()]));
                }
                DataObject::Table(name) => {
                    let event = catalog.business_event_at(name.as_str(), now);
                    found.events.extend(event.map(|event| event.name.clone()));
                }
                _ => {}
            }
        }
        found
    }
}

impl TagNode {
    /// Whether it reads the clock, or rows that have a time.
    pub(crate) fn reads_time(&self, catalog: &Catalog) -> bool {
        let has_time = |name: &Name| {
            let table = catalog.table_at(name.as_str(), catalog.applied);
            table.is_some_and(|table| table.stored_tables().iter().any(|one| one.time.is_some()))
        };
        self.reads_clock || self.tables.iter().any(has_time)
    }

    fn new(catalog: &Catalog, lineage: &Lineage, tag: &TagDefinition) -> Self {
        let mut conditions = tag.conditions();
        let mut node = Self {
            reads_population: reads_population(lineage, tag),
            reads_clock: lineage.summaries().of_tag(tag).time.reads_clock()
                || tag.model().is_some()
                || conditions.any(|expr| expr.time_use().reads_clock()),
            ..Self::default()
        };
        let mut open = Vec::from_iter(lineage.tag_inputs(&tag.name));
        while let Some(input) = open.pop() {
            match input {
                DataObject::Rows(table)
                | DataObject::Table(table)
                | DataObject::Column(table, _) => {
                    match catalog.business_event_at(table.as_str(), catalog.applied) {
                        Some(event) => node.tables.extend(event.tables().into_iter().cloned()),
                        None => node.tables.extend([table]),
                    }
                }
                DataObject::Tag(name) if name != tag.name => {
                    let Some(input) = catalog.tag_at(name.as_str(), catalog.applied) else {
                        continue;
                    };
                    if node.tags.insert(name) && input.live {
                        node.reads_population |= reads_population(lineage, input);
                        open.extend(lineage.tag_inputs(&input.name));
                    }
                }
                DataObject::Segment(name) => {
                    let segment = catalog.segment_at(name.as_str(), catalog.applied);
                    if let Some(segment) = segment.filter(|_| node.segments.insert(name)) {
                        node.reads_clock |= segment.expr.time_use().reads_clock();
                        open.extend(lineage.inputs_of(&segment.expr));
                    }
                }
                DataObject::List(name) => {
                    node.lists.insert(name);
                }
                DataObject::Tag(_) => node.reads_itself = true,
                DataObject::Template(_) | DataObject::Metric(_) => {}
            }
        }
        node
    }
}

/// Whether a run of `tag` for a past day can give other values than a run for today: it reads the
/// clock, rows with a time or its own values, directly or through other tags.
pub fn depends_on_time(catalog: &Catalog, lineage: &Lineage, tag: &Name) -> bool {
    let mut seen = BTreeSet::new();
    let mut open = vec![tag.clone()];
    while let Some(name) = open.pop() {
        let Some(tag) = catalog.tag_at(name.as_str(), catalog.applied) else {
            continue;
        };
        let node = TagNode::new(catalog, lineage, tag);
        if node.reads_itself || node.reads_time(catalog) {
            return true;
        }
        open.extend(
            node.tags
                .into_iter()
                .filter(|input| seen.insert(input.clone())),
        );
    }
    false
}

/// Two built-in tables have rows for a person who has none in any other table.
fn reads_population(lineage: &Lineage, tag: &TagDefinition) -> bool {
    let sql = lineage.summaries().of_tag(tag);
    tag.has_conditions() || sql.may_read(PEOPLE) || sql.may_read(IDENTITIES)
}
