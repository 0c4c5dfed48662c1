//! Parses files of documents, and dispatches each document by its type key.

use std::collections::BTreeSet;

use super::{
    business_event::business_event,
    declarations::Declarations,
    error::{DocumentError, FAULTS_MAX, Fault},
    export::{ExportDefinition, export},
    fields::Fields,
    identifier::{IdentifierSpec, identifier},
    metric::metric,
    opaque::{OpaqueDocument, opaque},
    segment::segment,
    table::table,
    tag::tag,
    template::template,
    view::view,
    yaml::{Content, Entry, Root, documents},
};
use crate::{
    business_event::{BusinessEvent, Metric},
    schema::{Name, TableSchema, TagDefinition, TemplateDefinition, ViewDefinition},
    segment::{SegmentDefinition, nearest},
};

/// The type keys. Every document has exactly one of them.
const KINDS: [&str; 15] = [
    "identifier",
    "table",
    "tag",
    "segment",
    "template",
    "view",
    "channel",
    "campaign",
    "policy",
    "connector",
    "message",
    "export",
    "business_event",
    "metric",
    "slot",
];

/// One declaration.
#[derive(Debug, Clone, PartialEq, Eq)]
#[allow(clippy::large_enum_variant, reason = "a request has few documents")]
pub enum Document {
    /// An identifier type.
    Identifier(IdentifierSpec),
    /// A table.
    Table(TableSchema),
    /// A tag.
    Tag(TagDefinition),
    /// A segment.
    Segment(SegmentDefinition),
    /// A profile template.
    Template(TemplateDefinition),
    /// A saved analysis, query or dashboard.
    View(Box<ViewDefinition>),
    /// A channel.
    Channel(OpaqueDocument),
    /// A campaign.
    Campaign(OpaqueDocument),
    /// The tag policy.
    Policy(OpaqueDocument),
    /// A connector.
    Connector(OpaqueDocument),
    /// A saved message.
    Message(OpaqueDocument),
    /// A scheduled export.
    Export(Box<ExportDefinition>),
    /// A business event.
    BusinessEvent(Box<BusinessEvent>),
    /// A metric.
    Metric(Box<Metric>),
    /// A slot.
    Slot(OpaqueDocument),
}

impl Document {
    /// Its type key, such as `table` or `tag`.
    pub fn kind_name(&self) -> &'static str {
        match self {
            Self::Identifier(_) => KINDS[0],
            Self::Table(_) => KINDS[1],
            Self::Tag(_) => KINDS[2],
            Self::Segment(_) => KINDS[3],
            Self::Template(_) => KINDS[4],
            Self::View(_) => KINDS[5],
            Self::Channel(_) => KINDS[6],
            Self::Campaign(_) => KINDS[7],
            Self::Policy(_) => KINDS[8],
            Self::Connector(_) => KINDS[9],
            Self::Message(_) => KINDS[10],
            Self::Export(_) => KINDS[11],
            Self::BusinessEvent(_) => KINDS[12],
            Self::Metric(_) => KINDS[13],
            Self::Slot(_) => KINDS[14],
        }
    }

    /// The name that it declares.
    pub fn name(&self) -> &Name {
        match self {
            Self::Identifier(spec) => &spec.name,
            Self::Table(schema) => &schema.name,
            Self::Tag(definition) => &definition.name,
            Self::Segment(definition) => &definition.name,
            Self::Template(definition) => &definition.name,
            Self::View(definition) => &definition.name,
            Self::Export(definition) => &definition.name,
            Self::BusinessEvent(event) => &event.name,
            Self::Metric(metric) => &metric.name,
            Self::Channel(document)
            | Self::Campaign(document)
            | Self::Policy(document)
            | Self::Connector(document)
            | Self::Slot(document)
            | Self::Message(document) => &document.name,
        }
    }
}

/// Reads a file of documents separated by `---`. `file_name` is what errors show.
///
/// # Errors
/// [`DocumentError`] with everything that is wrong.
pub fn parse_documents(text: &str, file_name: &str) -> Result<Vec<Document>, DocumentError> {
    parse_documents_with(text, file_name, &Declarations::of(&[text]).relations())
}

/// The tables that a file declares. Errors in the file are ignored.
pub fn declared_tables(text: &str) -> Vec<TableSchema> {
    let roots = documents(text, &mut Vec::new()).into_iter();
    let tables = roots.filter_map(|root| match root.tree.content {
        Content::Map(entries) if is_of_kind(&entries, "table") => table(
            &mut Fields::new(root.number, 0, entries, &mut Vec::new()),
            &[],
        ),
        _ => None,
    });
    tables.collect()
}

/// As [`parse_documents`], finding parents and inferring the kinds of tags in `tables`. Where
/// several tables have the same name, the first one that has the column counts.
///
/// # Errors
/// [`DocumentError`] with everything that is wrong.
pub fn parse_documents_with(
    text: &str,
    file_name: &str,
    tables: &[TableSchema],
) -> Result<Vec<Document>, DocumentError> {
    let mut faults = Vec::new();
    let mut found: Vec<Document> = Vec::new();
    let mut names = BTreeSet::new();
    for root in documents(text, &mut faults) {
        if faults.len() > FAULTS_MAX {
            break;
        }
        let (number, line) = (root.number, root.tree.line);
        let Some(document) = document(root, tables, &mut faults) else {
            continue;
        };
        if !names.insert((document.kind_name(), document.name().clone())) {
            faults.push(Fault {
                document: number,
                line,
                problem: format!(
                    "{} `{}` is defined more than once",
                    document.kind_name(),
                    document.name()
                ),
                hint: Some(String::from("remove one of the documents")),
                diagnostic: None,
            });
        }
        found.push(document);
    }
    if faults.is_empty() {
        return Ok(found);
    }
    faults.sort_by_key(|fault| fault.line);
    faults.truncate(FAULTS_MAX + 1);
    Err(DocumentError {
        file: file_name.to_owned(),
        faults,
    })
}

pub(super) fn document(
    root: Root,
    tables: &[TableSchema],
    faults: &mut Vec<Fault>,
) -> Option<Document> {
    let line = root.tree.line;
    let mut refuse = |problem: String, hint: String| {
        faults.push(Fault {
            document: root.number,
            line,
            problem,
            hint: Some(hint),
            diagnostic: None,
        });
    };
    let Content::Map(entries) = root.tree.content else {
        let problem = String::from("a document must be a YAML map");
        refuse(
            problem,
            String::from("start it with a key such as `tag: name`"),
        );
        return None;
    };
    let kinds: Vec<&str> = KINDS
        .into_iter()
        .filter(|kind| is_of_kind(&entries, kind))
        .collect();
    let kind = match kinds.as_slice() {
        [kind] => *kind,
        // No type key: the first key may be a misspelling of one.
        [] => {
            let first = entries.first().map_or("", |entry| entry.key.as_str());
            let hint = match nearest(first, KINDS) {
                Some(near) => format!("did you mean `{near}`?"),
                None => format!("add one of the keys {}", KINDS.join(", ")),
            };
            refuse(String::from("cannot determine the document type"), hint);
            return None;
        }
        several => {
            let problem = format!(
                "the document has more than one type key: {}",
                several.join(" and ")
            );
            refuse(problem, String::from("put `---` between documents"));
            return None;
        }
    };
    read(
        kind,
        Fields::new(root.number, line, entries, faults),
        tables,
    )
}

/// Whether a document has the type key `kind`. In a connector, `table` names the destination and is
/// not a type key.
fn is_of_kind(entries: &[Entry], kind: &str) -> bool {
    has(entries, kind) && !(kind == "table" && has(entries, "connector"))
}

fn has(entries: &[Entry], key: &str) -> bool {
    entries.iter().any(|entry| entry.key == key)
}

fn read(kind: &str, mut fields: Fields<'_>, tables: &[TableSchema]) -> Option<Document> {
    let document = match kind {
        "channel" => return opaque("channel", fields).map(Document::Channel),
        "campaign" => return opaque("campaign", fields).map(Document::Campaign),
        "policy" => return opaque("policy", fields).map(Document::Policy),
        "connector" => return opaque("connector", fields).map(Document::Connector),
        "message" => return opaque("message", fields).map(Document::Message),
        "slot" => return opaque("slot", fields).map(Document::Slot),
        "identifier" => identifier(&mut fields).map(Document::Identifier),
        "table" => table(&mut fields, tables).map(Document::Table),
        "tag" => tag(&mut fields, tables).map(Document::Tag),
        "view" => view(&mut fields).map(|view| Document::View(Box::new(view))),
        "export" => export(&mut fields).map(|export| Document::Export(Box::new(export))),
        "business_event" => business_event(&mut fields)
            .map(Box::new)
            .map(Document::BusinessEvent),
        "metric" => metric(&mut fields).map(Box::new).map(Document::Metric),
        "template" => template(&mut fields).map(Document::Template),
        _ => segment(&mut fields).map(Document::Segment),
    };
    fields.finish();
    document
}
