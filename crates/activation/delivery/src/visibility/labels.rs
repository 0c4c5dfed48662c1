//! The label of each source of outcome rows, and what definitions inherit from these labels.
//!
//! A source inherits from everything that it reads. Whatever stores a result of outcome rows, such
//! as a frozen list, a tag or another source, inherits from the sources that it may have read.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    LogIndex,
    access::Label,
    catalog::{Catalog, DataObject, Expected, Lineage, RecordChange},
    schema::{OutcomeFilter, Sensitivity, TagDefinition},
    segment::{Expr, parse},
    sql_summary::{SqlSummaries, SqlSummary},
    time::MICROS_PER_SECOND,
};

use super::{
    reads::Reads,
    records::{DELIVERY_PREFIX, STATE_KEY, Source, SourceLabel, State, exists, has_rows, stored},
    sources::{Activity, Describe, changing, run_of_step},
};
use crate::codec::{from_record, to_json};

/// The labels of all outcome rows under one catalog.
#[derive(Debug, Default)]
pub struct OutcomeLabels {
    sources: BTreeMap<Source, SourceLabel>,
    labels: BTreeMap<Source, Label>,
    /// The IDs of the steps of all campaigns, including deleted ones.
    steps: Vec<String>,
    /// The label of rows whose campaign was deleted before labels were stored: the highest that any
    /// definition has. `None` if there can be no such rows.
    unlabelled: Option<Label>,
    /// Whether a step shows that there was such a campaign. Only then do readers inherit that
    /// label, which would otherwise hide most of them after every upgrade.
    has_unlabelled_step: bool,
    changes: Vec<RecordChange>,
    /// Whether tags omit the rows above their level. Without authentication, nothing is hidden.
    filters_tags: bool,
    summaries: SqlSummaries,
}

/// A definition that reads outcome rows.
struct Reader {
    object: DataObject,
    named: BTreeSet<String>,
    /// The level and the index of each stored result that is not limited to the named sources.
    results: Vec<(Sensitivity, LogIndex)>,
    /// Whether it is updated with every new row, whatever its label.
    is_live: bool,
}

impl OutcomeLabels {
    /// Finds the labels, and raises those of the definitions in `lineage` that inherit them.
    /// `describe` returns the inputs of a document that has the given author.
    pub fn of(
        catalog: &Catalog,
        lineage: &mut Lineage,
        has_auth: bool,
        describe: Describe<'_>,
    ) -> Self {
        if catalog.outcomes_table.is_none() {
            return Self::default();
        }
        let (before, state) = (stored(catalog), catalog.records.get(STATE_KEY));
        let has_unlabelled_rows = match state.map(from_record::<State>) {
            Some(state) => state.map_or(true, |state| state.has_unlabelled_rows),
            None => has_rows(catalog),
        };
        let ids = catalog.records_under(DELIVERY_PREFIX).map(|(id, _)| id);
        let steps = ids.filter(|id| run_of_step(id).is_some());
        let mut this = Self {
            sources: before.clone(),
            filters_tags: has_auth,
            summaries: lineage.summaries().clone(),
            steps: steps.map(str::to_owned).collect(),
            unlabelled: has_unlabelled_rows.then(|| lineage.highest_label()),
            ..Self::default()
        };
        // Once labels are stored, a source gets one before it gets rows.
        let empty_at = state.map_or(LogIndex::ZERO, |_| catalog.applied);
        for source in this.sources.values_mut() {
            source.fix_deleted_inputs(catalog, lineage);
        }
        let mut outcome_readers = Vec::new();
        for (source, activity) in changing(catalog, &before, describe) {
            let started_at = activity.as_ref().map_or(0, |one| one.started_at);
            let known = before.get(&source);
            let label = this.sources.entry(source.clone());
            let label = label.or_insert_with(|| SourceLabel::new(empty_at, started_at));
            let Ok(activity) = activity else {
                label.fixed = Label::HIGHEST;
                continue;
            };
            label.is_active = activity.is_active;
            label.fixed = label.fixed.join(activity.declared);
            if state.is_none() && activity.inputs.has_unknown(catalog) {
                label.fixed = label.fixed.join(lineage.highest_label());
            }
            if activity.is_active || known.is_none_or(|one| one.last_started_at != started_at) {
                let gone = known.map_or(Label::HIGHEST, |_| Label::LOWEST);
                let reads = add_inputs(label, catalog, lineage, &activity);
                outcome_readers.push((source, reads, activity.inputs.limit.unwrap_or(gone)));
            }
        }
        let is_unlabelled = |id: &String| this.source_of_delivery(id).is_none();
        this.has_unlabelled_step = this.steps.iter().any(is_unlabelled);
        this.inherit(catalog, lineage, &outcome_readers);
        this.stage(catalog, lineage, &before);
        if state.is_none() {
            let state = to_json(&State {
                has_unlabelled_rows,
            });
            let change = RecordChange::put(STATE_KEY, Expected::Absent, state);
            this.changes.push(change);
        }
        this
    }

    /// Raises the labels of sources and definitions until neither changes. They only rise.
    fn inherit(
        &mut self,
        catalog: &Catalog,
        lineage: &mut Lineage,
        outcome_readers: &[(Source, Reads, Label)],
    ) {
        let readers = readers(catalog, &self.summaries);
        loop {
            let mut has_risen = false;
            for (source, reads, limit) in outcome_readers {
                let read = self.unnamed_label(catalog, reads, *limit);
                if let Some(stored) = self.sources.get_mut(source) {
                    stored.fixed = stored.fixed.join(read);
                }
            }
            for (source, stored) in &self.sources {
                let inputs = stored.inputs.iter().map(|(input, _)| lineage.label(input));
                let label = inputs.fold(stored.fixed, Label::join);
                let label = label.join(self.label_of_names(&stored.named));
                has_risen |= self.labels.insert(source.clone(), label) != Some(label);
            }
            let inherited = readers.iter();
            let inherited = inherited.map(|one| (one.object.clone(), self.inherited_by(one)));
            if !lineage.raise(inherited.collect()) && !has_risen {
                return;
            }
        }
    }

    fn inherited_by(&self, reader: &Reader) -> Label {
        let mut label = self.label_of_names(&reader.named);
        if reader.is_live {
            return label.join(self.highest_within(Label::HIGHEST));
        }
        if reader.results.is_empty() {
            return label;
        }
        for (source, stored) in &self.sources {
            let mut results = reader.results.iter();
            if results.any(|(level, index)| stored.was_read(*level, *index)) {
                label = label.join(self.label(source));
            }
        }
        label
    }

    fn stage(
        &mut self,
        catalog: &Catalog,
        lineage: &Lineage,
        before: &BTreeMap<Source, SourceLabel>,
    ) {
        for (source, stored) in &mut self.sources {
            // A tag that has read all rows inherits their labels once authentication is turned on.
            let mut enforced = Label::LOWEST;
            if self.filters_tags {
                enforced = self.labels[source];
            }
            stored.note_labels(enforced, lineage, catalog.applied);
            if before.get(source) != Some(stored) {
                let key = source.key();
                let known = catalog.records.get(&key);
                let expected =
                    known.map_or(Expected::Absent, |one| Expected::Revision(one.revision));
                let change = RecordChange::put(key, expected, to_json(stored));
                self.changes.push(change);
            }
        }
    }

    /// The changes that bring the stored labels up to date. Commit them in order, and before rows
    /// are written, a tag run starts, or a campaign or a definition is deleted.
    pub fn changes(&self) -> &[RecordChange] {
        &self.changes
    }

    /// The label of the rows of all campaigns that have had this name.
    pub fn of_campaign(&self, name: &str) -> Label {
        self.label(&Source::Campaign(name.to_owned()))
    }

    /// The label of a delivery's rows, also for a step of a campaign.
    pub fn of_delivery(&self, id: &str) -> Label {
        match self.source_of_delivery(id) {
            Some(source) => self.label(&source),
            None => self.unlabelled.unwrap_or(Label::LOWEST),
        }
    }

    /// The label of the sources that an expression names.
    pub fn named_by(&self, catalog: &Catalog, expr: &Expr) -> Label {
        self.label_of_names(&Reads::of_exprs(catalog, [expr]).named)
    }

    /// The label of the sources that SQL names.
    pub fn named_by_sql(&self, catalog: &Catalog, sql: &SqlSummary) -> Label {
        self.label_of_names(&Reads::of_sql(catalog, sql).named)
    }

    /// The label of the sources that a tag names.
    pub fn named_by_tag(&self, catalog: &Catalog, tag: &TagDefinition) -> Label {
        self.label_of_names(&Reads::of_tag(catalog, &self.summaries, tag).named)
    }

    /// Whether a tag's runs omit rows that it asks for and that a caller with this limit sees.
    pub fn omits_rows_for(&self, catalog: &Catalog, tag: &TagDefinition, limit: Label) -> bool {
        let reads = Reads::of_tag(catalog, &self.summaries, tag);
        let names_source = |name: &String| self.sources_named(name).next().is_some();
        let highest = self.highest_within(limit);
        reads.is_open
            && !reads.named.iter().any(names_source)
            && !highest.is_within(Label::of(level(tag.sensitivity)))
            && self.tag_filter(catalog, tag).is_some()
    }

    /// The label of the rows that an expression can read for a caller with this limit.
    pub fn read_by(&self, catalog: &Catalog, expr: &Expr, limit: Label) -> Label {
        let reads = Reads::of_exprs(catalog, [expr]);
        let named = self.label_of_names(&reads.named);
        named.join(self.unnamed_label(catalog, &reads, limit))
    }

    /// The rows that a caller with this limit may not see; `None` if there are none.
    pub fn filter(&self, limit: Label) -> Option<OutcomeFilter> {
        self.filter_except(limit, &BTreeSet::new())
    }

    /// The rows that a run of a tag omits: those above its declared sensitivity, unless it names
    /// their source. `None` if there are none. A live tag reads all rows.
    pub fn tag_filter(&self, catalog: &Catalog, tag: &TagDefinition) -> Option<OutcomeFilter> {
        let reads = Reads::of_tag(catalog, &self.summaries, tag);
        let reads_all = tag.live || tag.sensitivity == Sensitivity::Restricted;
        if !self.filters_tags || reads_all || reads == Reads::default() {
            return None;
        }
        let named = reads.named.iter().flat_map(|name| self.sources_named(name));
        self.filter_except(Label::of(level(tag.sensitivity)), &named.collect())
    }

    fn filter_except(&self, limit: Label, shown: &BTreeSet<Source>) -> Option<OutcomeFilter> {
        let hides =
            |source: &Source| !self.label(source).is_within(limit) && !shown.contains(source);
        let hides_unlabelled = self.unlabelled.is_some_and(|label| !label.is_within(limit));
        let (mut filter, mut known_since) = (OutcomeFilter::default(), BTreeMap::new());
        for (source, stored) in &self.sources {
            match source {
                Source::Campaign(name) if hides(source) => filter.campaigns.extend([name.clone()]),
                Source::Campaign(name) => {
                    known_since.extend([(name.clone(), stored.first_started_at)])
                }
                Source::Delivery(id) if hides(source) => filter.deliveries.extend([id.clone()]),
                Source::Delivery(_) => {}
            }
        }
        let steps = self.steps.iter().filter(|id| {
            let source = self.source_of_delivery(id);
            source.map_or(hides_unlabelled, |source| hides(&source))
        });
        filter.deliveries.extend(steps.cloned());
        filter.known_since = hides_unlabelled.then_some(known_since);
        (filter != OutcomeFilter::default()).then_some(filter)
    }

    fn label(&self, source: &Source) -> Label {
        self.labels.get(source).copied().unwrap_or(Label::LOWEST)
    }

    /// `None` for a step of a campaign that was deleted before labels were stored.
    fn source_of_delivery(&self, id: &str) -> Option<Source> {
        let Some((campaign, second)) = run_of_step(id) else {
            return Some(Source::Delivery(id.to_owned()));
        };
        let source = Source::Campaign(campaign.to_owned());
        let first = self.sources.get(&source)?.first_started_at / MICROS_PER_SECOND;
        (second >= first).then_some(source)
    }

    fn sources_named(&self, name: &str) -> impl Iterator<Item = Source> {
        let sources = [
            Some(Source::Campaign(name.to_owned())),
            self.source_of_delivery(name),
        ];
        let sources = sources.into_iter().flatten();
        sources.filter(|source| self.sources.contains_key(source))
    }

    fn label_of_names(&self, names: &BTreeSet<String>) -> Label {
        let sources = names.iter().flat_map(|name| self.sources_named(name));
        sources.fold(Label::LOWEST, |label, source| {
            label.join(self.label(&source))
        })
    }

    /// The label of the rows that a reader with this limit gets besides those of known names.
    fn unnamed_label(&self, catalog: &Catalog, reads: &Reads, limit: Label) -> Label {
        if reads.is_open {
            return self.highest_within(limit);
        }
        let is_unknown = |name: &String| {
            let is_saved = catalog.records.contains_key(&format!("campaign/{name}"));
            !is_saved && self.sources_named(name).next().is_none()
        };
        let unlabelled = self.unlabelled.filter(|label| label.is_within(limit));
        let unlabelled = unlabelled.filter(|_| reads.named.iter().any(is_unknown));
        unlabelled.unwrap_or(Label::LOWEST)
    }

    fn highest_within(&self, limit: Label) -> Label {
        let unlabelled = self.unlabelled.filter(|_| self.has_unlabelled_step);
        let labels = self.labels.values().copied().chain(unlabelled);
        let within = labels.filter(|label| label.is_within(limit));
        within.fold(Label::LOWEST, Label::join)
    }
}

/// The table itself is internal, so a public reader reads it at that level.
fn level(declared: Sensitivity) -> Sensitivity {
    declared.max(Sensitivity::Internal)
}

/// Adds what a source reads now to what it has read before.
fn add_inputs(
    label: &mut SourceLabel,
    catalog: &Catalog,
    lineage: &Lineage,
    activity: &Activity,
) -> Reads {
    label.last_started_at = activity.started_at;
    let exprs = &activity.inputs.exprs;
    let direct = exprs.iter().flat_map(|expr| lineage.inputs_of(expr));
    for input in lineage.with_inputs(direct.collect()) {
        let is_kept = exists(catalog, &input);
        // A list can be replaced at once by another of its name.
        if matches!(input, DataObject::List(_)) || !is_kept && matches!(input, DataObject::Tag(_)) {
            label.fixed = label.fixed.join(lineage.label(&input));
        }
        if is_kept && label.inputs.iter().all(|(known, _)| *known != input) {
            label.inputs.push((input, Label::LOWEST));
        }
    }
    let reads = Reads::of_exprs(catalog, exprs);
    label.named.extend(reads.named.iter().cloned());
    reads
}

/// The tags, lists, segments and templates that read outcome rows.
fn readers(catalog: &Catalog, summaries: &SqlSummaries) -> Vec<Reader> {
    let reader = |object, reads: Reads| Reader {
        object,
        named: reads.named,
        results: Vec::new(),
        is_live: false,
    };
    let mut found = tag_readers(catalog, summaries);
    for (name, saved) in &catalog.segments {
        let reads = Reads::of_exprs(catalog, saved.values().map(|one| &one.expr));
        found.push(reader(DataObject::Segment(name.clone()), reads));
    }
    for (name, saved) in &catalog.templates {
        let reads = Reads::of_exprs(catalog, saved.values().map(|one| &one.expr));
        found.push(reader(DataObject::Template(name.clone()), reads));
    }
    for (name, list) in &catalog.lists {
        for frozen in list.values().filter_map(|list| list.frozen.as_ref()) {
            let reads = Reads::of_exprs(catalog, parse(&frozen.expr).ok().as_ref());
            // A list without a label was frozen by a caller who saw all rows.
            let seen = frozen
                .label
                .map_or(Sensitivity::Restricted, |one| one.sensitivity);
            found.push(Reader {
                results: Vec::from_iter(reads.is_open.then_some((level(seen), frozen.index))),
                ..reader(DataObject::List(name.clone()), reads)
            });
        }
    }
    found.retain(|one| one.is_live || !one.named.is_empty() || !one.results.is_empty());
    found
}

/// One reader for each retained definition, each retained version and each open run of a tag.
fn tag_readers(catalog: &Catalog, summaries: &SqlSummaries) -> Vec<Reader> {
    let mut uses: Vec<(&TagDefinition, Option<LogIndex>)> = Vec::new();
    for tag in catalog.tags.values() {
        for definition in tag.definitions.values() {
            let reads_all = definition.sensitivity == Sensitivity::Restricted;
            uses.push((definition, reads_all.then_some(LogIndex(u64::MAX))));
        }
        let versions = tag.versions.iter();
        uses.extend(versions.map(|one| (&one.definition, Some(one.source_index))));
    }
    for job in catalog.jobs.values() {
        uses.extend(job.tags.iter().map(|tag| (tag, Some(job.index))));
    }
    let readers = uses.into_iter().map(|(tag, index)| {
        let reads = Reads::of_tag(catalog, summaries, tag);
        let index = index.filter(|_| reads.is_open);
        Reader {
            object: DataObject::Tag(tag.name.clone()),
            results: Vec::from_iter(index.map(|index| (level(tag.sensitivity), index))),
            is_live: tag.live && reads.is_open,
            named: reads.named,
        }
    });
    readers.collect()
}
