//! What is wrong with documents beside each other, as far as that can be told without a cluster.
//!
//! Owns two questions: whether SQL may be that of a tag at all, and whether expressions fit the
//! tags, tables and segments of the files.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    AsOf, Diagnostic,
    business_event::{BusinessEvent, Metric},
    document::{Document, TagPolicy},
    error::chain,
    schema::{Name, TableSchema, TagDefinition, TagStatus},
    segment::{
        BindError, Expr, SavedSegment, Scope, SegmentDefinition, TagSlot, bind, lists, nearest,
        parse, references,
    },
};
use tagma_delivery::{campaign::CampaignSpec, library::MessageDocument, spec::ChannelDocument};
use tagma_load::connector::ConnectorDocument;
use tagma_slots::SlotDocument;
use tagma_sql::{
    analyse::sql_named_tags,
    guard::{check_new_text, check_text},
    sql_warnings,
};

/// Where local times lie of which no document says the zone: the cluster's is not known here.
const ZONE: &str = "UTC";

/// What is found out about documents.
#[derive(Debug, Default)]
pub(super) struct Findings {
    /// A line for each thing that is wrong.
    pub(super) wrong: Vec<String>,
    /// What expressions name and no document defines: the cluster has to know it.
    pub(super) undefined: BTreeSet<String>,
    /// SQL that is valid but probably not what was meant.
    pub(super) warnings: Vec<String>,
}

/// Checks documents, each with its file, against each other.
pub(super) fn cross_check(documents: &[(String, Document)]) -> Findings {
    let defined = Defined::new(documents);
    let mut found = Findings::default();
    for (file, document) in documents {
        let whose = format!("{file}: {} `{}`", document.kind_name(), document.name());
        if let Document::Tag(tag) = document
            && !tag.sql.is_empty()
        {
            let located = |text: String| format!("{whose}: `sql`: {text}");
            let written: &str = if tag.is_written_in_sql() {
                &tag.sql
            } else {
                ""
            };
            match check_new_text(written, true).and_then(|()| check_text(&tag.sql)) {
                Ok(()) => {
                    let warnings = defined.sql_warnings(&tag.sql);
                    found.warnings.extend(warnings.into_iter().map(located));
                }
                Err(error) => found.wrong.push(located(chain(&error))),
            }
        }
        let parsed = match document {
            Document::Channel(channel) => ChannelDocument::from_json(&channel.json)
                .map(|_| Vec::new())
                .map_err(|error| error.to_string()),
            Document::Campaign(campaign) => read_campaign(&campaign.json, &defined, &mut found),
            Document::Message(message) => MessageDocument::from_json(&message.json)
                .map(|_| Vec::new())
                .map_err(|error| error.to_string()),
            Document::Slot(slot) => SlotDocument::from_json(&slot.json)
                .map(|_| Vec::new())
                .map_err(|error| error.to_string()),
            Document::Connector(connector) => ConnectorDocument::from_json(&connector.json)
                .map(|_| Vec::new())
                .map_err(|error| error.to_string()),
            _ => Ok(Vec::new()),
        };
        let parsed = parsed.unwrap_or_else(|problem| {
            let name = format!("{} `{}`: ", document.kind_name(), document.name());
            let problem = problem.strip_prefix(&name).unwrap_or(&problem);
            found.wrong.push(format!("{whose}: {problem}"));
            Vec::new()
        });
        let parsed = parsed.iter().map(|(part, expr)| (part.clone(), expr, None));
        for (part, expr, zone) in expressions(document).into_iter().chain(parsed) {
            found.undefined.extend(defined.missing(expr));
            let bound = bind(expr, &defined, AsOf(0), zone.unwrap_or(ZONE));
            if let Err(error) = bound
                && !is_unknown(&error)
                && !defined.may_be_added(expr, &error)
            {
                let problem = chain(&error);
                found.wrong.push(format!("{whose}: {part}: {problem}"));
            }
        }
    }
    check_policy(documents, &defined, &mut found);
    found
}

/// Checks the tags against the policy in the same files, if there is one.
fn check_policy(documents: &[(String, Document)], defined: &Defined<'_>, found: &mut Findings) {
    let mut policies = documents
        .iter()
        .filter_map(|(file, document)| match document {
            Document::Policy(policy) => Some((file, policy)),
            _ => None,
        });
    let Some((file, document)) = policies.next() else {
        return;
    };
    let repeated = policies.map(|(other, _)| format!("{other}: {file} already has the policy"));
    found.wrong.extend(repeated);
    let policy = match TagPolicy::from_json(&document.json) {
        Ok(policy) => policy,
        Err(problem) => {
            found
                .wrong
                .push(format!("{file}: policy `{}`: {problem}", document.name));
            return;
        }
    };
    for (file, document) in documents {
        if let Document::Tag(tag) = document
            && tag.status != TagStatus::Retired
        {
            let violations = policy.violations(tag, &defined.input_tags(tag)).into_iter();
            found
                .wrong
                .extend(violations.map(|one| format!("{file}: {one}")));
        }
    }
}

/// Validates a campaign, notes the channels that no file defines, and returns its expressions.
fn read_campaign(
    json: &str,
    defined: &Defined<'_>,
    found: &mut Findings,
) -> Result<Vec<(String, Expr)>, String> {
    let campaign = CampaignSpec::parse(json).map_err(|error| error.to_string())?;
    for channel in campaign.channels() {
        if !defined.channels.contains(channel) {
            found.undefined.insert(format!("channel `{channel}`"));
        }
    }
    let texts = campaign.expressions().into_iter();
    let parsed = texts.map(|text| match parse(text) {
        Ok(expr) => Ok((format!("`{text}`"), expr)),
        Err(error) => Err(format!("`{text}`: {}", chain(&error))),
    });
    parsed.collect()
}

/// The expressions of a document, each with what it is there and the zone of its calendar.
fn expressions(document: &Document) -> Vec<(String, &Expr, Option<&str>)> {
    match document {
        Document::Segment(segment) => {
            let zone = segment.timezone.as_deref();
            vec![("`expr`".to_owned(), &segment.expr, zone)]
        }
        Document::Tag(tag) if tag.rules.is_empty() => {
            let part = |expr| (format!("`{}`", tag.method()), expr, tag.timezone.as_deref());
            tag.conditions().map(part).collect()
        }
        Document::Tag(tag) => {
            let rules = (1_u32..).zip(&tag.rules);
            let rules = rules.map(|(number, rule)| {
                let part = format!("rule {number} (line {})", rule.line);
                (part, &rule.expr, tag.timezone.as_deref())
            });
            rules.collect()
        }
        Document::Template(template) => vec![("`when`".to_owned(), &template.expr, None)],
        Document::Identifier(_)
        | Document::Table(_)
        | Document::BusinessEvent(_)
        | Document::Metric(_)
        | Document::View(_)
        | Document::Policy(_)
        | Document::Connector(_)
        | Document::Slot(_)
        | Document::Message(_)
        | Document::Export(_)
        | Document::Channel(_)
        | Document::Campaign(_) => Vec::new(),
    }
}

/// Whether all that is wrong is a name that no document defines.
fn is_unknown(error: &BindError) -> bool {
    if let BindError::Definition(problem) = error {
        return missing_name(&problem.diagnostic).is_some();
    }
    matches!(
        error,
        BindError::UnknownTag { .. }
            | BindError::UnknownSegment { .. }
            | BindError::UnknownList { .. }
            | BindError::UnknownTable { .. }
    )
}

/// The kind and the name of what an event or a metric needs and the files lack.
pub(super) fn missing_name(problem: &Diagnostic) -> Option<(&str, &str)> {
    let argument = |name: &str| problem.arguments.get(name).map(String::as_str);
    match problem.id.as_str() {
        "in_definition" => missing_name(problem.nested.get("problem")?),
        // An unknown `EVENT.NAME` means that the files have the event, so no cluster can supply it.
        "unknown_name" => argument("kind").zip(argument("name").filter(|name| !name.contains('.'))),
        _ => None,
    }
}

/// The definitions of the files, and no others.
struct Defined<'d> {
    tags: BTreeMap<&'d str, &'d TagDefinition>,
    segments: BTreeMap<&'d str, &'d SegmentDefinition>,
    tables: BTreeMap<&'d str, &'d TableSchema>,
    events: BTreeMap<&'d str, &'d BusinessEvent>,
    metrics: BTreeMap<&'d str, &'d Metric>,
    channels: BTreeSet<&'d str>,
}

impl<'d> Defined<'d> {
    fn new(documents: &'d [(String, Document)]) -> Self {
        let mut defined = Self {
            tags: BTreeMap::new(),
            segments: BTreeMap::new(),
            tables: BTreeMap::new(),
            events: BTreeMap::new(),
            metrics: BTreeMap::new(),
            channels: BTreeSet::new(),
        };
        for (_, document) in documents {
            let name = document.name().as_str();
            match document {
                Document::Tag(tag) => {
                    defined.tags.insert(name, tag);
                }
                Document::Segment(segment) => {
                    defined.segments.insert(name, segment);
                }
                Document::Table(table) => {
                    defined.tables.insert(name, table);
                }
                Document::BusinessEvent(event) => {
                    defined.events.insert(name, event);
                }
                Document::Metric(metric) => {
                    defined.metrics.insert(name, metric);
                }
                Document::Channel(_) => {
                    defined.channels.insert(name);
                }
                Document::Identifier(_)
                | Document::Template(_)
                | Document::Policy(_)
                | Document::Connector(_)
                | Document::Slot(_)
                | Document::Message(_)
                | Document::Export(_)
                | Document::View(_)
                | Document::Campaign(_) => {}
            }
        }
        defined
    }

    fn sql_warnings(&self, sql: &str) -> Vec<String> {
        let tables = self.tables.values().map(|table| (*table).clone());
        let tags = self.tags.values().map(|tag| (tag.name.clone(), tag.kind));
        sql_warnings(sql, tables.collect(), tags.collect())
    }

    /// The tags that a tag reads, directly or through saved segments.
    fn input_tags(&self, tag: &'d TagDefinition) -> Vec<&'d TagDefinition> {
        let tables = Vec::from_iter(self.tables.values().map(|table| (*table).clone()));
        let tags = Vec::from_iter(self.tags.values().map(|tag| (tag.name.clone(), tag.kind)));
        let mut names = BTreeSet::from_iter(sql_named_tags(&tag.sql, &tables, &tags));
        let mut open = Vec::from_iter(tag.conditions());
        let mut unvisited = self.segments.clone();
        while let Some(expr) = open.pop() {
            let slots = expr
                .tags()
                .into_iter()
                .filter_map(|name| self.tag(name.as_str()));
            names.extend(slots.map(|slot| slot.name));
            for name in references(expr) {
                open.extend(unvisited.remove(name.as_str()).map(|segment| &segment.expr));
            }
        }
        names
            .iter()
            .filter_map(|name| self.tags.get(name.as_str()).copied())
            .collect()
    }

    /// Whether the error is an unknown column that loads may have added to one of the tables.
    fn may_be_added(&self, expr: &Expr, error: &BindError) -> bool {
        let names = expr.tables().into_iter();
        let mut tables = names.filter_map(|name| self.tables.get(name.as_str()));
        matches!(error, BindError::UnknownColumn { .. }) && tables.any(|table| table.add_columns)
    }

    /// What the expression itself names and no file defines, each with the nearest name that is
    /// there.
    fn missing(&self, expr: &Expr) -> Vec<String> {
        let mut missing = Vec::new();
        let mut look = |kind: &str, names: Vec<&Name>, known: Vec<String>| {
            for name in names {
                let near = nearest(name.as_str(), known.iter().map(String::as_str));
                let near = near.map_or(String::new(), |near| format!(" (did you mean `{near}`?)"));
                missing.push(format!("{kind} `{name}`{near}"));
            }
        };
        let tags = expr.tags().into_iter();
        let tags = tags.filter(|name| self.tag(name.as_str()).is_none());
        look("tag", tags.collect(), self.tag_names());
        let tables = expr.tables().into_iter();
        let tables = tables.filter(|name| !self.tables.contains_key(name.as_str()));
        let tables = tables.filter(|name| !self.events.contains_key(name.as_str()));
        look("table", tables.collect(), self.table_names());
        let segments = references(expr).into_iter();
        let segments = segments.filter(|name| !self.segments.contains_key(name.as_str()));
        look("segment", segments.collect(), self.segment_names());
        look("list", lists(expr), Vec::new());
        missing
    }
}

fn names<T>(definitions: &BTreeMap<&str, T>) -> Vec<String> {
    let names = definitions.keys();
    names.map(|name| (*name).to_owned()).collect()
}

impl Scope for Defined<'_> {
    fn tag(&self, name: &str) -> Option<TagSlot> {
        let slot = |tag: &TagDefinition| TagSlot {
            name: tag.name.clone(),
            kind: tag.kind,
            version: None,
        };
        if let Some(tag) = self.tags.get(name) {
            return Some(slot(tag));
        }
        let mut shown = self.tags.values().filter(|tag| {
            let mut names = tag.display.values();
            names.any(|shown| shown.to_lowercase() == name)
        });
        let first = shown.next()?;
        shown.next().is_none().then(|| slot(first))
    }

    fn tag_names(&self) -> Vec<String> {
        names(&self.tags)
    }

    fn segment(&self, name: &str) -> Option<SavedSegment> {
        self.segments.get(name).map(|segment| SavedSegment {
            expr: segment.expr.clone(),
            zone: segment.timezone.clone(),
        })
    }

    fn segment_names(&self) -> Vec<String> {
        names(&self.segments)
    }

    fn business_event(&self, name: &str) -> Option<BusinessEvent> {
        self.events.get(name).copied().cloned()
    }

    fn metric(&self, name: &str) -> Option<Metric> {
        self.metrics.get(name).copied().cloned()
    }

    fn table(&self, name: &str) -> Option<TableSchema> {
        self.tables.get(name).map(|table| (*table).clone())
    }

    fn table_names(&self) -> Vec<String> {
        names(&self.tables)
    }
}
