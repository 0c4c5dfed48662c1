//! Column-level lineage, and the confidentiality labels that follow from it.
//!
//! Owns the rule that a definition inherits the label of everything that it reads. Old snapshots
//! and tag versions stay readable, so every retained definition counts, not only the current one.
//! In the other direction, a column gets the sensitivity of a confidential tag that copies it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{
    SAFE_DEFAULTS_LEVEL,
    readers::{DefinitionRef, Readers, SqlReads},
    state::{Catalog, Published, TagState},
};
use crate::{
    access::Label,
    business_event::{Metric, MetricRef},
    id::LogIndex,
    schema::{Name, POSITION, ParentLink, Sensitivity, TableSchema, TagDefinition},
    segment::{Expr, lists, parse, references},
    sql_summary::SqlSummaries,
};

/// Something that has a confidentiality label. The views of business events count as tables.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DataObject {
    /// The existence of a table's rows: as confidential as its least confidential column.
    Rows(Name),
    /// A table as queries read it, which requires its time, event, key and version columns.
    Table(Name),
    /// A table's column.
    Column(Name, Name),
    /// A tag.
    Tag(Name),
    /// A saved segment.
    Segment(Name),
    /// A static list.
    List(Name),
    /// A profile template.
    Template(Name),
    /// A metric.
    Metric(MetricRef),
}

/// What each object reads, and its effective label.
#[derive(Debug, Clone, Default)]
pub struct Lineage {
    inputs: BTreeMap<DataObject, BTreeSet<DataObject>>,
    labels: BTreeMap<DataObject, Label>,
    /// For each lower-cased display name, the tags that have or had it.
    displayed: BTreeMap<String, BTreeSet<Name>>,
    /// The dependencies of the current definitions only.
    current: Readers,
    /// What the current definition of each tag reads directly.
    tag_inputs: BTreeMap<Name, BTreeSet<DataObject>>,
    summaries: SqlSummaries,
}

impl TagState {
    /// Every retained definition, including those that retained versions were computed by.
    pub fn retained_definitions(&self) -> impl Iterator<Item = &TagDefinition> {
        let published = self.versions.iter().map(|version| &version.definition);
        self.definitions.values().chain(published)
    }

    /// The highest label declared by any tag that had this name, using each tag's last definition.
    fn declared_label(&self) -> Label {
        let mut label = Label::LOWEST;
        let mut is_last = true;
        for (_, definition) in self.definitions.iter().rev() {
            if let Some(definition) = definition.filter(|_| is_last) {
                label = label.join(Label::of(definition.sensitivity));
            }
            is_last = definition.is_none();
        }
        label
    }
}

/// The label that a tag's retained versions have inherited from tables that were deleted since.
fn deleted_label(catalog: &Catalog, name: &Name, tag: &TagState) -> Label {
    let has_version_before = |index| tag.versions.iter().any(|one| one.source_index < index);
    let deletions = catalog.table_deletions.values();
    let read = deletions.filter(|deletion| has_version_before(deletion.undone.index));
    let labels = read.filter_map(|deletion| deletion.tag_labels.get(name).copied());
    let trashed = catalog.trash.values();
    let trashed = trashed.filter(|table| has_version_before(table.index));
    let labels = labels.chain(trashed.filter_map(|table| table.tag_labels.get(name).copied()));
    labels.fold(Label::LOWEST, Label::join)
}

impl Catalog {
    /// The last entry that published the input columns of a predicted tag's model. It changes
    /// lineage although no definition changes.
    pub fn last_model_inputs(&self) -> LogIndex {
        let newest = self.tags.values().filter_map(|tag| tag.versions.back());
        let models = newest.filter(|version| !version.model_inputs.is_empty());
        models.map(|one| one.index).max().unwrap_or_default()
    }

    /// The columns that get the sensitivity of `tag`, if that is above `internal`: the column that
    /// it copies, and the column with that one's unparsed values. Structural columns, such as the
    /// key, are exempt, because hiding one would hide its whole table.
    pub fn columns_raised_by(&self, tag: &TagDefinition) -> Vec<DataObject> {
        let applies = self.level >= SAFE_DEFAULTS_LEVEL && tag.sensitivity > Sensitivity::Internal;
        let Some(source) = tag.source.as_ref().filter(|_| applies) else {
            return Vec::new();
        };
        let Some(table) = self.tables.get(&source.table).and_then(|all| all.current()) else {
            return Vec::new();
        };
        let mut raised = Vec::new();
        for name in table.columns.iter().map(|column| &column.name) {
            let is_copied = *table.source_of_unparsed(name).unwrap_or(name) == source.column;
            if is_copied && table.structural_columns().all(|column| column != name) {
                raised.push(DataObject::Column(table.name.clone(), name.clone()));
            }
        }
        raised
    }

    /// A copy of `table` in which each column is at least as sensitive as
    /// [`Self::columns_raised_by`] requires for the current tags.
    pub fn with_raised_levels(&self, table: &TableSchema) -> TableSchema {
        let mut levels = BTreeMap::from_iter(table.sensitivity.iter().cloned());
        let tags = self.tags.values();
        for tag in tags.filter_map(|tag| tag.definitions.current()) {
            for raised in self.columns_raised_by(tag) {
                if let DataObject::Column(of, column) = raised
                    && of == table.name
                {
                    let level = levels.entry(column).or_default();
                    *level = tag.sensitivity.max(*level);
                }
            }
        }
        let mut raised = table.clone();
        raised.sensitivity = levels.into_iter().collect();
        raised
    }
}

/// The tables and columns that a tag version's model selected as inputs. No definition lists them.
fn read_by_model(version: &Published) -> impl Iterator<Item = DataObject> + '_ {
    version.model_inputs.iter().flat_map(|input| {
        let column = DataObject::Column(input.table.clone(), input.column.clone());
        [DataObject::Table(input.table.clone()), column]
    })
}

impl Lineage {
    /// The lineage of a catalog. `sql` has the inputs of tag SQL, by its text.
    pub fn of(catalog: &Catalog, sql: &BTreeMap<String, SqlReads>) -> Self {
        let mut lineage = Self::default();
        for tag in catalog
            .tags
            .values()
            .flat_map(|tag| tag.definitions.values())
        {
            for display in tag.display.values() {
                let tags = lineage.displayed.entry(display.to_lowercase());
                tags.or_default().insert(tag.name.clone());
            }
        }
        for table in catalog.tables.values().filter_map(|table| table.current()) {
            lineage.add_table(table);
        }
        for child in catalog.tables.values().filter_map(|table| table.current()) {
            let link = child.parent.as_ref();
            if let Some(parent) = link.and_then(|link| catalog.tables.get(&link.table)?.current()) {
                lineage.add_parent(child, parent);
            }
        }
        lineage.raise_copied_columns(catalog);
        lineage.add_events(catalog);
        for (name, tag) in &catalog.tags {
            let definitions = tag.retained_definitions();
            let inputs = definitions.flat_map(|tag| lineage.read_by_tag(tag, sql));
            let learned = tag.versions.iter().flat_map(read_by_model);
            let inputs = inputs.chain(learned).collect();
            let label = tag.declared_label().join(deleted_label(catalog, name, tag));
            lineage.add(DataObject::Tag(name.clone()), label, inputs);
            if let Some(current) = tag.definitions.current() {
                let mut inputs = lineage.read_by_tag(current, sql);
                let newest = tag.versions.back().filter(|_| current.model().is_some());
                inputs.extend(newest.into_iter().flat_map(read_by_model));
                lineage.tag_inputs.insert(name.clone(), inputs);
            }
        }
        for (name, segment) in &catalog.segments {
            let inputs = lineage.read_by_all(segment.values().map(|segment| &segment.expr));
            lineage.add(DataObject::Segment(name.clone()), Label::LOWEST, inputs);
        }
        for (name, template) in &catalog.templates {
            let inputs = lineage.read_by_all(template.values().map(|template| &template.expr));
            lineage.add(DataObject::Template(name.clone()), Label::LOWEST, inputs);
        }
        for (name, list) in &catalog.lists {
            let frozen = || list.values().filter_map(|list| list.frozen.as_ref());
            let label = frozen().filter_map(|frozen| frozen.label);
            let label = label.fold(Label::LOWEST, Label::join);
            let exprs: Vec<Expr> = frozen().filter_map(|one| parse(&one.expr).ok()).collect();
            let inputs = lineage.read_by_all(&exprs);
            lineage.add(DataObject::List(name.clone()), label, inputs);
        }
        lineage.inherit();
        let tags = catalog.tags.values();
        let tags = tags.filter_map(|tag| tag.definitions.current());
        let reads =
            tags.filter_map(|tag| Some((tag.name.clone(), sql.get(tag.executed_sql())?.clone())));
        lineage.current = catalog.readers(&reads.collect());
        lineage
    }

    /// Adds the summaries of the catalog's SQL, and reuses those that `known` has. A tag whose SQL
    /// cannot be analyzed may have read anything, so it gets the highest label.
    #[must_use]
    pub fn with_summaries(mut self, catalog: &Catalog, known: &SqlSummaries) -> Self {
        self.summaries = known.updated(catalog);
        let mut unknown = Vec::new();
        for (name, tag) in &catalog.tags {
            let mut definitions = tag.retained_definitions();
            if definitions.any(|one| self.summaries.of_tag(one).is_unknown) {
                unknown.push((DataObject::Tag(name.clone()), Label::HIGHEST));
            }
        }
        self.raise(unknown);
        self
    }

    /// The tables, columns and tags that each SQL text refers to. Without [`Self::with_summaries`],
    /// no SQL has a summary.
    pub fn summaries(&self) -> &SqlSummaries {
        &self.summaries
    }

    /// The current definitions that read the definition `of` directly.
    pub fn readers(&self, of: &DefinitionRef) -> impl Iterator<Item = &DefinitionRef> {
        self.current.direct.get(of).into_iter().flatten()
    }

    /// The definitions that the current definition `of` reads directly. Static lists are omitted.
    pub fn direct_inputs(&self, of: &DefinitionRef) -> impl Iterator<Item = &DefinitionRef> {
        self.current.inputs.get(of).into_iter().flatten()
    }

    /// What the current definition of a tag reads directly, down to columns.
    pub fn tag_inputs(&self, tag: &Name) -> BTreeSet<DataObject> {
        self.tag_inputs.get(tag).cloned().unwrap_or_default()
    }

    /// The effective label of an object; the lowest one if there is no such object.
    pub fn label(&self, object: &DataObject) -> Label {
        self.labels.get(object).copied().unwrap_or(Label::LOWEST)
    }

    /// The label of an expression's result.
    pub fn label_of(&self, expr: &Expr) -> Label {
        let inputs = self.read_by_all([expr]);
        let labels = inputs.iter().map(|input| self.label(input));
        labels.fold(Label::LOWEST, Label::join)
    }

    /// What an expression reads directly.
    pub fn inputs_of(&self, expr: &Expr) -> BTreeSet<DataObject> {
        self.read_by_all([expr])
    }

    /// The objects whose label exceeds `limit`, which a caller with that limit may not see.
    pub fn above(&self, limit: Label) -> BTreeSet<DataObject> {
        let labels = self.labels.iter();
        let above = labels.filter(|(_, label)| !label.is_within(limit));
        above.map(|(object, _)| object.clone()).collect()
    }

    /// Everything that an expression reads, directly or indirectly. A display name also counts as
    /// a tag of that name, because such a tag would take its place.
    pub fn upstream(&self, expr: &Expr) -> BTreeSet<DataObject> {
        self.with_inputs(Vec::from_iter(self.read_by_all([expr])))
    }

    /// The labels of the tags whose retained definitions read a table, directly or indirectly.
    pub fn tags_reading(&self, table: &Name) -> BTreeMap<Name, Label> {
        let is_table = |object: &DataObject| match object {
            DataObject::Rows(name) | DataObject::Table(name) | DataObject::Column(name, _) => {
                name == table
            }
            _ => false,
        };
        let mut tags = BTreeMap::new();
        for (object, label) in &self.labels {
            if let DataObject::Tag(name) = object
                && self.with_inputs(vec![object.clone()]).iter().any(is_table)
            {
                tags.insert(name.clone(), *label);
            }
        }
        tags
    }

    /// The given objects and everything that they read, directly or indirectly.
    pub fn with_inputs(&self, mut open: Vec<DataObject>) -> BTreeSet<DataObject> {
        let mut found = BTreeSet::new();
        while let Some(object) = open.pop() {
            if found.insert(object.clone()) {
                open.extend(self.inputs.get(&object).into_iter().flatten().cloned());
            }
        }
        found
    }

    /// The stored tables whose new rows change `open` without a tag run.
    pub fn live_tables(&self, catalog: &Catalog, mut open: Vec<DataObject>) -> BTreeSet<Name> {
        let mut seen = BTreeSet::new();
        let mut tables = Vec::new();
        while let Some(object) = open.pop() {
            if let DataObject::Rows(name) | DataObject::Table(name) = &object {
                tables.extend(catalog.table_at(name.as_str(), catalog.applied));
            }
            let tag = |name: &Name| catalog.tag_called(name.as_str(), catalog.applied);
            let needs_run =
                matches!(&object, DataObject::Tag(name) if tag(name).is_some_and(|tag| !tag.live));
            if !needs_run && seen.insert(object.clone()) {
                open.extend(self.inputs.get(&object).into_iter().flatten().cloned());
            }
        }
        let stored = tables.into_iter().flat_map(TableSchema::stored_tables);
        stored.map(|table| table.name.clone()).collect()
    }

    /// The label of data that may be derived from any object.
    pub fn highest_label(&self) -> Label {
        let labels = self.labels.values().copied();
        labels.fold(Label::LOWEST, Label::join)
    }

    /// Raises the labels of objects, and of everything that reads them. Returns whether any
    /// changed.
    pub fn raise(&mut self, labels: Vec<(DataObject, Label)>) -> bool {
        let mut has_risen = false;
        for (object, label) in labels {
            if let Some(own) = self.labels.get_mut(&object) {
                has_risen |= !label.is_within(*own);
                *own = own.join(label);
            }
        }
        if has_risen {
            self.inherit();
        }
        has_risen
    }

    fn add(&mut self, object: DataObject, label: Label, inputs: BTreeSet<DataObject>) {
        self.labels.insert(object.clone(), label);
        self.inputs.insert(object, inputs);
    }

    fn add_table(&mut self, table: &TableSchema) {
        let column = |name: &Name| DataObject::Column(table.name.clone(), name.clone());
        let declared = |name: &Name| table.declared_sensitivity(name).unwrap_or_default();
        // Unparsed values are at least as sensitive as the column that they were sent for.
        let level = |name: &Name| {
            let source = table.source_of_unparsed(name).unwrap_or(name);
            declared(name).max(declared(source))
        };
        for own in &table.columns {
            self.add(column(&own.name), Label::LOWEST, BTreeSet::new());
        }
        let names = || table.declared_columns().map(|column| &column.name);
        for name in names() {
            let label = Label {
                sensitivity: level(name),
                identifying: table.identifiers.iter().any(|(_, source)| source == name),
            };
            self.add(column(name), label, BTreeSet::new());
        }
        for (alias, source) in [("ts", &table.time), ("event", &table.event)] {
            let source = source.as_ref().filter(|_| table.column(alias).is_none());
            if let (Ok(alias), Some(source)) = (Name::new(alias), source) {
                self.add(column(&alias), Label::LOWEST, [column(source)].into());
            }
        }
        let rows = DataObject::Rows(table.name.clone());
        let lowest = Label::of(names().map(level).min().unwrap_or_default());
        self.add(rows.clone(), lowest, BTreeSet::new());
        let required = table.structural_columns().map(column).chain([rows]);
        let whole = DataObject::Table(table.name.clone());
        self.add(whole, Label::LOWEST, required.collect());
    }

    fn raise_copied_columns(&mut self, catalog: &Catalog) {
        let tags = catalog.tags.values();
        for tag in tags.filter_map(|tag| tag.definitions.current()) {
            for column in catalog.columns_raised_by(tag) {
                if let Some(label) = self.labels.get_mut(&column) {
                    *label = label.join(Label::of(tag.sensitivity));
                }
            }
        }
    }

    /// Makes a child table and its columns at least as confidential as the parent's data in them.
    fn add_parent(&mut self, child: &TableSchema, parent: &TableSchema) {
        let Some(link) = &child.parent else {
            return;
        };
        let own = |name: &Name| DataObject::Column(child.name.clone(), name.clone());
        let theirs = |name: &Name| DataObject::Column(parent.name.clone(), name.clone());
        let rows = DataObject::Rows(child.name.clone());
        let mut reads = |reader, input| {
            self.inputs.entry(reader).or_default().insert(input);
        };
        reads(rows.clone(), DataObject::Table(parent.name.clone()));
        match &link.link {
            ParentLink::Key(key) => {
                let times = child.time.iter().zip(&parent.time);
                for (column, source) in key.iter().zip(&parent.key).chain(times) {
                    reads(own(column), theirs(source));
                    reads(DataObject::Table(child.name.clone()), own(column));
                }
            }
            ParentLink::Array(array) => {
                reads(rows, theirs(array));
                for name in child.columns.iter().map(|column| &column.name) {
                    let is_copy = child.is_inherited_column(name) && name.as_str() != POSITION;
                    reads(own(name), theirs(if is_copy { name } else { array }));
                }
            }
        }
    }

    fn add_events(&mut self, catalog: &Catalog) {
        let events = catalog
            .business_events
            .values()
            .flat_map(|all| all.values());
        for (object, inputs) in events.flat_map(|event| event.lineage()) {
            self.labels.entry(object.clone()).or_insert(Label::LOWEST);
            self.inputs.entry(object).or_default().extend(inputs);
        }
        for (name, metric) in &catalog.metrics {
            let inputs = metric.values().flat_map(Metric::inputs).collect();
            self.add(
                DataObject::stored_metric(name.clone()),
                Label::LOWEST,
                inputs,
            );
        }
    }

    fn read_by_tag(
        &self,
        tag: &TagDefinition,
        sql: &BTreeMap<String, SqlReads>,
    ) -> BTreeSet<DataObject> {
        let mut inputs = self.read_by_all(tag.conditions());
        let column = |table: &Name, name: &Name| DataObject::Column(table.clone(), name.clone());
        inputs.extend(tag.source.iter().map(|of| column(&of.table, &of.column)));
        inputs.extend(tag.events.iter().cloned().map(DataObject::Table));
        if let Some(reads) = sql.get(tag.executed_sql()) {
            inputs.extend(reads.tables.iter().cloned().map(DataObject::Rows));
            inputs.extend(reads.tags.iter().cloned().map(DataObject::Tag));
            inputs.extend(
                reads
                    .columns
                    .iter()
                    .map(|(table, name)| column(table, name)),
            );
        }
        inputs
    }

    /// The objects that expressions refer to. A column name counts for each table in its
    /// expression.
    fn read_by_all<'e>(&self, exprs: impl IntoIterator<Item = &'e Expr>) -> BTreeSet<DataObject> {
        let mut inputs = BTreeSet::new();
        for expr in exprs {
            for name in expr.tags() {
                let displayed = self.displayed.get(name.as_str()).into_iter().flatten();
                inputs.extend(displayed.chain([name]).cloned().map(DataObject::Tag));
            }
            inputs.extend(expr.metrics().into_iter().map(DataObject::Metric));
            let columns = expr.columns();
            for table in expr.tables() {
                inputs.insert(DataObject::Table(table.clone()));
                let column = |name: &&Name| DataObject::Column(table.clone(), (*name).clone());
                inputs.extend(columns.iter().map(column));
            }
            inputs.extend(
                references(expr)
                    .into_iter()
                    .cloned()
                    .map(DataObject::Segment),
            );
            inputs.extend(lists(expr).into_iter().cloned().map(DataObject::List));
        }
        inputs
    }

    /// Raises each label to those of its inputs. Labels only rise, so this terminates on cycles.
    fn inherit(&mut self) {
        let mut readers: BTreeMap<&DataObject, Vec<&DataObject>> = BTreeMap::new();
        for (reader, inputs) in &self.inputs {
            for input in inputs {
                readers.entry(input).or_default().push(reader);
            }
        }
        let mut open: Vec<&DataObject> = self.inputs.keys().collect();
        while let Some(input) = open.pop() {
            let label = self.labels.get(input).copied().unwrap_or(Label::LOWEST);
            for reader in readers.get(input).into_iter().flatten() {
                if let Some(own) = self.labels.get_mut(*reader)
                    && !label.is_within(*own)
                {
                    *own = own.join(label);
                    open.push(reader);
                }
            }
        }
    }
}
