//! The copies of erased people's data that Tagma does not remove, which a receipt lists.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tagma_core::{
    catalog::{Catalog, ObjectReplacement},
    document::{Node, ToDocument},
    schema::{Name, TemplateDefinition},
    segment::{Expr, SegmentDefinition, parse, print},
};

/// Length from which a literal counts as an identifier. Shorter ones match by chance.
const LITERAL_BYTES_MIN: usize = 5;

/// The kinds of records whose bodies contain expressions that users wrote.
const RECORD_KINDS: [&str; 7] = [
    "campaign",
    "change",
    "connector",
    "delivery",
    "message",
    "report-goal",
    "slot",
];

/// The kind of a [`RemainingCopy`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[derive(strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum CopyKind {
    /// A channel that received data of the people.
    Channel,
    /// A channel with a synced set from which they could not be removed.
    SyncedSet,
    /// A definition or stream position that quotes one of their identifiers.
    Definition,
    /// The files or systems from which a table is loaded.
    Source,
    /// The source of a connector.
    Connector,
    /// The data directory of a removed coordinator.
    RemovedCoordinator,
    /// Backups from before the purge.
    Backups,
    /// Files and results that users have exported.
    Exports,
    /// The systems that have loaded the snapshots of a scheduled export.
    ScheduledExport,
    /// A scheduled export with a snapshot that could not be deleted in time.
    Snapshot,
    /// OneIDs in the audit log, and the keyed hashes of suppressions and opt-outs.
    AuditLog,
    /// A table in which remaining rows mention one of their identifiers. From feature level 7.
    Mention,
    /// A table that was not searched for mentions. From feature level 7.
    UnsearchedTable,
    /// Deleted objects in a bucket with versioning. From feature level 7.
    BucketVersions,
    /// The people's names in other people's rows, which are not searched. From feature level 8.
    Names,
}

impl CopyKind {
    /// The name in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// A place that may still have data of erased people.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RemainingCopy {
    /// Its kind.
    pub kind: CopyKind,
    /// Its name, if the kind has several.
    pub name: String,
    /// For a channel, the number of people whose data it received.
    pub people: u64,
}

impl RemainingCopy {
    /// A copy without a number of people.
    pub fn new(kind: CopyKind, name: String) -> Self {
        Self {
            kind,
            name,
            people: 0,
        }
    }
}

/// `copies`, and channels with their numbers of people.
pub(crate) fn with_channels(
    copies: &[RemainingCopy],
    channels: impl IntoIterator<Item = (String, u64)>,
) -> Vec<RemainingCopy> {
    let (mut copies, kind) = (copies.to_vec(), CopyKind::Channel);
    for (name, people) in channels {
        let mut known = copies.iter_mut();
        match known.find(|copy| copy.kind == kind && copy.name == name) {
            Some(known) => known.people = known.people.max(people),
            None => copies.push(RemainingCopy { kind, name, people }),
        }
    }
    copies
}

/// A request's own copies and those that every erasure leaves, in the order of a receipt.
pub(crate) fn with_common_copies(own: &[RemainingCopy], catalog: &Catalog) -> Vec<RemainingCopy> {
    let mut copies = own.to_vec();
    let mut add = |kind, name: String| copies.push(RemainingCopy::new(kind, name));
    for name in catalog.table_names_at(catalog.applied) {
        let table = catalog.table_at(name.as_str(), catalog.applied);
        if table.is_some_and(|table| !table.identifiers.is_empty()) {
            add(CopyKind::Source, name.to_string());
        }
    }
    for (name, _) in catalog.records_under("connector/") {
        add(CopyKind::Connector, name.to_owned());
    }
    for (name, _) in catalog.records_under("export/") {
        add(CopyKind::ScheduledExport, name.to_owned());
    }
    for (node, _) in catalog.coordinators.iter().filter(|(_, one)| one.removed) {
        add(CopyKind::RemovedCoordinator, node.to_string());
    }
    for kind in [
        CopyKind::Backups,
        CopyKind::Exports,
        CopyKind::AuditLog,
        CopyKind::Names,
    ] {
        add(kind, String::new());
    }
    copies.sort();
    copies.dedup();
    copies
}

/// Each literal of the stored definitions that could be an identifier, with the definitions that
/// contain it, such as `segment vip`. Earlier versions count for as long as they are stored, except
/// those that [`redacted_definitions`] will replace.
pub fn quoted_literals(catalog: &Catalog) -> BTreeMap<String, BTreeSet<String>> {
    let mut found: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    let mut add = |kind: &str, name: &str, text: &str, has_numbers: bool| {
        for literal in literals(text, has_numbers).chain(words(text, has_numbers)) {
            let definitions = found.entry(literal.to_owned()).or_default();
            definitions.insert(format!("{kind} {name}"));
        }
    };
    for (kind, name, document) in current_documents(catalog) {
        visit_texts(&document, &mut |text| add(kind, name.as_str(), text, true));
    }
    for (name, state) in &catalog.tags {
        let computed = state.versions.iter().map(|version| &version.definition);
        for tag in state.definitions.values().chain(computed) {
            add("tag", name.as_str(), &tag.sql, true);
            for condition in tag.conditions() {
                add("tag", name.as_str(), &print(condition), true);
            }
        }
    }
    for (name, history) in &catalog.lists {
        for frozen in history.values().filter_map(|list| list.frozen.as_ref()) {
            add("list", name.as_str(), &frozen.expr, true);
        }
    }
    for kind in RECORD_KINDS {
        let prefix = format!("{kind}/");
        for (name, record) in catalog.records_under(&prefix) {
            add(kind, name, &record.body, false);
        }
    }
    found
}

/// The documents that can quote a person, in an expression, in SQL or in a description.
fn current_documents(catalog: &Catalog) -> Vec<(&'static str, &Name, Node)> {
    let mut all = Vec::new();
    for (name, history) in &catalog.segments {
        all.extend(
            history
                .current()
                .map(|one| ("segment", name, one.to_document())),
        );
    }
    for (name, history) in &catalog.templates {
        all.extend(
            history
                .current()
                .map(|one| ("template", name, one.to_document())),
        );
    }
    for (name, state) in &catalog.tags {
        all.extend(
            state
                .definitions
                .current()
                .map(|one| ("tag", name, one.to_document())),
        );
    }
    for (name, view) in &catalog.views {
        all.push(("view", name, view.to_document()));
    }
    for event in catalog.business_events_at(catalog.applied) {
        all.push(("business_event", &event.name, event.to_document()));
    }
    for metric in catalog.metrics_at(catalog.applied) {
        all.push(("metric", &metric.name, metric.to_document()));
    }
    all
}

fn visit_texts(node: &Node, visit: &mut dyn FnMut(&str)) {
    match node {
        Node::Text(text) => visit(text),
        Node::List(items) => items.iter().for_each(|item| visit_texts(item, visit)),
        Node::Map(entries) => entries
            .iter()
            .for_each(|(_, value)| visit_texts(value, visit)),
        _ => {}
    }
}

/// The addresses, and optionally the codes, in patterns, comments and prose.
fn words(text: &str, has_numbers: bool) -> impl Iterator<Item = &str> {
    let words = text.split(|char: char| !char.is_ascii_alphanumeric() && !"@._+-".contains(char));
    words
        .map(|word| word.trim_matches('.'))
        .filter(move |word| {
            let is_code = has_numbers && word.contains(|char: char| char.is_ascii_digit());
            word.len() >= LITERAL_BYTES_MIN && (is_code || word.contains('@'))
        })
}

fn literals(text: &str, has_numbers: bool) -> impl Iterator<Item = &str> {
    let strings = text.split('\'').skip(1).step_by(2);
    let numbers = text.split(|char: char| !char.is_ascii_digit());
    let literals = strings.chain(numbers.take_while(move |_| has_numbers));
    literals.filter(|literal| literal.len() >= LITERAL_BYTES_MIN)
}

/// The unreadable versions of segments and templates that quote an erased identifier, with 0 in its
/// place. They are not dropped, because retained tag versions inherit their sensitivity.
pub fn redacted_definitions(
    catalog: &Catalog,
    is_erased: &dyn Fn(&str) -> bool,
) -> Option<ObjectReplacement> {
    let redact = |expr: &Expr| {
        let printed = print(expr);
        let erased = literals(&printed, true).filter(|literal| is_erased(literal));
        let text = erased.fold(printed.clone(), |text, literal| text.replace(literal, "0"));
        let expr = (text != printed).then(|| parse(&text).unwrap_or(Expr::All))?;
        Some((text, expr))
    };
    let floor = catalog.oldest_kept();
    let segments = catalog.segments.values();
    let segments = segments.flat_map(|history| history.unreadable(floor));
    let segments = Vec::from_iter(segments.filter_map(|(from, old)| {
        let (text, expr) = redact(&old.expr)?;
        let new = SegmentDefinition {
            text,
            expr,
            ..old.clone()
        };
        Some((from, new))
    }));
    let templates = catalog.templates.values();
    let templates = templates.flat_map(|history| history.unreadable(floor));
    let templates = Vec::from_iter(templates.filter_map(|(from, old)| {
        let (text, expr) = redact(&old.expr)?;
        let new = TemplateDefinition {
            when: Some(text),
            expr,
            ..old.clone()
        };
        Some((from, new))
    }));
    (!segments.is_empty() || !templates.is_empty()).then_some(ObjectReplacement::Definitions {
        segments,
        templates,
    })
}
