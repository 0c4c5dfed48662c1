//! Definitions as a client sends them: files of YAML documents, segments, or edits in JSON.

use std::collections::BTreeSet;

use serde_json::{Map, Value as Json};
use tagma_core::{
    ErrorKind, LogIndex, Message, ToMessage,
    access::Permission,
    catalog::{
        ApplyDocuments, Author, Catalog, DefinitionKind, DefinitionRef, Origin, SAFE_DEFAULTS_LEVEL,
    },
    document::{
        Declarations, Document, IdentifierSpec, TagPolicy, parse_documents_with,
        parse_json_document,
    },
    limits::{DOCUMENT_BYTES_MAX, DOCUMENTS_MAX},
    schema::{Name, TableSchema},
};
use tagma_delivery::{campaign::CampaignSpec, spec::ChannelDocument};
use tagma_identity::NORMALIZE_VERSION;
use tagma_slots::SlotDocument;

use super::{
    delivery_documents::DeliveryDocuments,
    omitted_keys::{self, existing},
    policy::TagOperation,
    segment_draft::SegmentDraft,
};
use crate::{
    error::{Error, Result},
    service::Context,
};

/// The maximum number of files, edits or segments whose errors are reported.
pub(super) const WRONG_MAX: usize = 100;

/// The unvalidated contents of a plan or apply request.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Drafts {
    /// (name, text) of each file.
    pub(crate) files: Vec<(String, String)>,
    pub(crate) segments: Vec<SegmentDraft>,
    /// (JSON, the revision that it is based on) of each document from an editor.
    pub(crate) edits: Vec<(String, LogIndex)>,
    /// Whether existing identifier types are left unchanged.
    pub(crate) keep_identifiers: bool,
    /// The version of the definitions that the change was planned against; `None`: any.
    pub(crate) planned: Option<LogIndex>,
    /// Whether the definitions from a repository that the documents omit are deleted.
    pub(crate) prunes: bool,
    /// The deletion or rollback of a tag, which a change request can propose instead of documents.
    pub(crate) tag_operation: Option<TagOperation>,
    /// Tags that are deleted by the log entry that applies the documents.
    pub(crate) deleted_tags: Vec<Name>,
    /// A business event or metric that is deleted by that log entry.
    pub(crate) deleted: Option<DefinitionRef>,
}

impl Drafts {
    /// Removes and returns the request's deletions and rollbacks of tags.
    ///
    /// # Errors
    /// PermissionDenied.
    pub(super) fn take_operations(&mut self, context: &Context) -> Result<Vec<TagOperation>> {
        let deleted = BTreeSet::from_iter(std::mem::take(&mut self.deleted_tags));
        if !deleted.is_empty() {
            context.caller.require(Permission::Define)?;
        }
        let deletions = deleted.into_iter().map(TagOperation::Delete);
        Ok(deletions.chain(self.tag_operation.take()).collect())
    }

    /// Parses the definitions against the newest catalog.
    ///
    /// # Errors
    /// Invalid with everything that is wrong.
    pub(super) async fn read(
        self,
        context: &Context,
    ) -> Result<(ApplyDocuments, DeliveryDocuments)> {
        context.leads().await;
        let catalog = context.view().await.visible().clone();
        if catalog.level < SAFE_DEFAULTS_LEVEL {
            // An upgrade may be about to raise the feature level. Wait for that, because a new
            // identifier type or table keeps the defaults of the level at which it is created.
            let (documents, _) = self.clone().parse(&catalog)?;
            if !documents.identifiers.is_empty() || !documents.tables.is_empty() {
                context.reaches(SAFE_DEFAULTS_LEVEL).await;
            }
        }
        let view = context.view().await;
        let origin = if self.edits.is_empty() {
            Origin::Repository
        } else {
            Origin::Console
        };
        let (mut documents, deliveries) = self.parse(view.visible())?;
        let name = context.caller.principal().map(|known| known.actor.clone());
        documents.author = Some(Author { origin, name });
        documents.creator = context.creator();
        Ok((documents, deliveries))
    }

    /// Checks the size of the request. `in_files` is the number of documents parsed from its files
    /// so far.
    fn check_size(&self, in_files: usize) -> Result<()> {
        let files = self.files.iter().map(|(_, text)| text.len());
        let edits = self.edits.iter().map(|(json, _)| json.len());
        let documents = in_files.max(self.files.len()) + self.edits.len() + self.segments.len();
        if documents <= DOCUMENTS_MAX && files.chain(edits).sum::<usize>() <= DOCUMENT_BYTES_MAX {
            return Ok(());
        }
        let message = format!(
            "a request can have at most {DOCUMENTS_MAX} documents and {DOCUMENT_BYTES_MAX} bytes \
             of them: apply them in parts"
        );
        Err(Error::new(ErrorKind::Invalid, message))
    }

    /// The tables, business events and metrics of the request, and then those of the catalog.
    fn declarations(&self, catalog: &Catalog) -> Declarations {
        let texts = Vec::from_iter(self.files.iter().map(|(_, text)| text.as_str()));
        let mut declared = Declarations::of(&texts);
        for (json, _) in &self.edits {
            if let Ok((_, document)) = read_edit(json, &[]) {
                declared.add(document);
            }
        }
        declared.add_stored(catalog);
        declared
    }

    /// Parses the edits, files and segments. The catalog assigns numbers to identifier types later.
    ///
    /// # Errors
    /// Invalid with everything that is wrong.
    fn parse(self, catalog: &Catalog) -> Result<(ApplyDocuments, DeliveryDocuments)> {
        let mut documents = ApplyDocuments {
            keep_identifiers: self.keep_identifiers,
            planned: self.planned,
            ..ApplyDocuments::default()
        };
        let has_others = self.prunes || !self.files.is_empty() || !self.segments.is_empty();
        if has_others && !self.edits.is_empty() {
            let message = "`edits` cannot be combined with `files`, `segments` or `prune`";
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        self.check_size(0)?;
        let declared = self.declarations(catalog);
        let tables = declared.relations();
        let (mut wrong, mut deliveries) = (Vec::new(), DeliveryDocuments::default());
        let mut specs = Vec::new();
        for (json, revision) in &self.edits {
            match read_edit(json, &tables) {
                // Return the error of a single edit unchanged, so that it keeps its diagnostic.
                Err(error) if self.edits.len() == 1 => return Err(error),
                Err(error) => wrong.push(error.to_message()),
                Ok((definition, document)) => {
                    documents.revisions.push((definition, *revision));
                    add(&mut documents, &mut deliveries, document, &mut specs)?;
                }
            }
        }
        let mut in_files = 0;
        for (name, text) in &self.files {
            if wrong.len() >= WRONG_MAX {
                break;
            }
            let checked = declared.check(text, name);
            wrong.extend(checked.err().map(|error| error.to_string().into()));
            let found = parse_documents_with(text, name, &tables);
            in_files += found.as_ref().map_or(0, Vec::len);
            self.check_size(in_files)?;
            wrong.extend(found.as_ref().err().map(|error| error.to_string().into()));
            for document in found.into_iter().flatten() {
                let added = add(&mut documents, &mut deliveries, document, &mut specs);
                wrong.extend(added.err().map(|error| format!("{name}: {error}").into()));
            }
        }
        for draft in self.segments {
            match draft.define() {
                Err(error) => wrong.push(error.to_message()),
                Ok(segment) => documents.segments.push(segment),
            }
        }
        wrong.extend(omitted_keys::complete(catalog, &mut specs, &mut documents.tables).err());
        for spec in specs {
            let version = default_version(catalog, &spec.name);
            documents.identifiers.push(spec.into_type(0, version));
        }
        if !wrong.is_empty() {
            wrong.truncate(WRONG_MAX);
            return Err(Error::new(ErrorKind::Invalid, Message::join(&wrong, "\n")));
        }
        refuse_doubles(&documents)?;
        refuse_double_records(&deliveries)?;
        if self.prunes && deliveries.is_empty() {
            refuse_nothing(&documents)?;
        }
        Ok((documents, deliveries))
    }
}

/// Parses the JSON text of a document into its keys and values.
///
/// # Errors
/// Invalid if the text is not a JSON object.
pub(super) fn read_json(json: &str) -> Result<Map<String, Json>> {
    serde_json::from_str(json).map_err(|error| {
        let message = format!("`json` must be a JSON object: {error}");
        Error::new(ErrorKind::Invalid, message)
    })
}

fn read_edit(json: &str, tables: &[TableSchema]) -> Result<(DefinitionRef, Document)> {
    let document = parse_json_document(Json::Object(read_json(json)?), tables)?;
    match DefinitionRef::of_document(document.kind_name(), document.name()) {
        Some(edited) if edited.kind != DefinitionKind::Table => Ok((edited, document)),
        _ => {
            let message = "an edit must be a tag, a segment, a template, a view, a business \
                           event or a metric";
            Err(Error::new(ErrorKind::Invalid, message))
        }
    }
}

/// The normalizer version of an identifier type whose document gives none: an existing type keeps
/// its own, and a new one gets the newest.
fn default_version(catalog: &Catalog, name: &Name) -> u16 {
    existing(catalog, name).map_or(NORMALIZE_VERSION, |known| known.normalize_version)
}

fn add(
    documents: &mut ApplyDocuments,
    deliveries: &mut DeliveryDocuments,
    document: Document,
    specs: &mut Vec<IdentifierSpec>,
) -> Result<()> {
    match document {
        Document::Identifier(spec) => specs.push(spec),
        Document::Table(table) => documents.tables.push(table),
        Document::Tag(tag) => documents.tags.push(tag),
        Document::Segment(segment) => documents.segments.push(segment),
        Document::Template(template) => documents.templates.push(template),
        Document::BusinessEvent(event) => documents.business_events.push(*event),
        Document::Metric(metric) => documents.metrics.push(*metric),
        Document::View(view) => documents.views.push(*view),
        Document::Policy(policy) => {
            let invalid = |problem| {
                Error::new(
                    ErrorKind::Invalid,
                    format!("policy `{}`: {problem}", policy.name),
                )
            };
            deliveries
                .policies
                .push(TagPolicy::from_json(&policy.json).map_err(invalid)?);
        }
        Document::Message(message) => deliveries.messages.push(message),
        Document::Slot(slot) => deliveries.slots.push(SlotDocument::from_json(&slot.json)?),
        Document::Connector(connector) => deliveries.connectors.push(connector),
        Document::Export(export) => deliveries.exports.push(*export),
        Document::Channel(channel) => {
            let channel = ChannelDocument::from_json(&channel.json)?;
            deliveries.channels.push(channel);
        }
        Document::Campaign(campaign) => {
            let spec = CampaignSpec::parse(&campaign.json).map_err(|error| {
                Error::new(
                    error.kind(),
                    format!("campaign `{}`: {error}", campaign.name),
                )
            })?;
            deliveries.campaigns.push((spec, campaign.json));
        }
    }
    Ok(())
}

fn refuse_double_records(deliveries: &DeliveryDocuments) -> Result<()> {
    let channels = deliveries
        .channels
        .iter()
        .map(|one| ("channel", one.name.as_str()));
    let campaigns = deliveries
        .campaigns
        .iter()
        .map(|(one, _)| ("campaign", one.name.as_str()));
    let messages = deliveries.messages.iter();
    let messages = messages.map(|one| ("message", one.name.as_str()));
    let exports = deliveries.exports.iter();
    let exports = exports.map(|one| ("export", one.name.as_str()));
    let slots = deliveries.slots.iter();
    let slots = slots.map(|one| ("slot", one.name.as_str()));
    let mut all = channels
        .chain(campaigns)
        .chain(messages)
        .chain(exports)
        .chain(slots);
    let mut seen = BTreeSet::new();
    let Some((kind, name)) = all.find(|one| !seen.insert(*one)) else {
        return Ok(());
    };
    let message = format!("{kind} `{name}` is defined more than once");
    Err(Error::new(ErrorKind::Invalid, message))
}

fn refuse_doubles(documents: &ApplyDocuments) -> Result<()> {
    let names = |kind: &'static str, names: Vec<&Name>| {
        let mut seen = BTreeSet::new();
        let double = names.into_iter().find(|name| !seen.insert(*name));
        double.map(|name| format!("{kind} `{name}` is defined more than once"))
    };
    let doubles = [
        names(
            "identifier",
            documents.identifiers.iter().map(|d| &d.name).collect(),
        ),
        names("table", documents.tables.iter().map(|d| &d.name).collect()),
        names(
            "business_event",
            documents.business_events.iter().map(|d| &d.name).collect(),
        ),
        names(
            "metric",
            documents.metrics.iter().map(|d| &d.name).collect(),
        ),
        names("tag", documents.tags.iter().map(|d| &d.name).collect()),
        names(
            "segment",
            documents.segments.iter().map(|d| &d.name).collect(),
        ),
        names(
            "template",
            documents.templates.iter().map(|d| &d.name).collect(),
        ),
        names("view", documents.views.iter().map(|d| &d.name).collect()),
    ];
    match doubles.into_iter().flatten().next() {
        Some(message) => Err(Error::new(ErrorKind::Invalid, message)),
        None => Ok(()),
    }
}

/// Rejects pruning with no documents, which is more likely a mistake than a wish to delete all.
fn refuse_nothing(documents: &ApplyDocuments) -> Result<()> {
    let is_nothing = documents.identifiers.is_empty()
        && documents.tables.is_empty()
        && documents.definitions().next().is_none();
    if !is_nothing {
        return Ok(());
    }
    let message =
        "the documents define nothing, so pruning would delete every tag, segment and template";
    Err(Error::new(ErrorKind::Invalid, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_identifier_type_gets_the_newest_version_and_an_existing_one_keeps_its_own() {
        let parse = |keys: &str, catalog: &Catalog| {
            let drafts = Drafts {
                files: vec![("a.yaml".to_owned(), format!("identifier: device\n{keys}"))],
                ..Drafts::default()
            };
            let (documents, _) = drafts.parse(catalog).expect("valid");
            documents.identifiers[0].clone()
        };
        let mut catalog = Catalog {
            level: SAFE_DEFAULTS_LEVEL - 1,
            ..Catalog::default()
        };
        let old = parse("normalize_version: 1\n", &catalog);
        let new = parse("", &catalog);
        assert_eq!((old.normalize_version, old.sharing_limit), (1, None));
        assert_eq!((new.normalize_version, new.sharing_limit), (2, Some(20)));
        catalog.identifiers.insert(old.name.clone(), old.clone());
        assert_eq!(parse("", &catalog), old);
    }

    #[test]
    fn short_documents_get_the_proposal_and_change_nothing_when_they_are_applied_again() {
        let text = "identifier: device\n---\nidentifier: email\n---\nidentifier: member\n---\n\
                    table: orders\nkind: keyed\nkey: [order_no]\ncolumns: {address: text}\n\
                    identifiers: {device: device, email: email, member: member}\n";
        let parse = |text: &str, catalog: &Catalog| {
            let drafts = Drafts {
                files: vec![("a.yaml".to_owned(), text.to_owned())],
                ..Drafts::default()
            };
            drafts.parse(catalog).map(|(documents, _)| documents)
        };
        let at = |level| Catalog {
            level,
            ..Catalog::default()
        };
        let new = parse(text, &at(SAFE_DEFAULTS_LEVEL)).expect("valid");
        let types = new.identifiers.iter();
        let rules =
            Vec::from_iter(types.map(|one| (one.normalize.name(), one.priority, one.unique)));
        assert_eq!(
            rules,
            [("trim", 9, false), ("email", 2, false), ("trim", 1, true)]
        );
        assert!(new.tables[0].has_table_keys());
        assert_eq!(new.tables[0].sensitivity[0].0.as_str(), "address");
        let old = parse(text, &at(SAFE_DEFAULTS_LEVEL - 1)).expect("valid");
        assert_eq!(old.tables[0].key_scope, None);
        for stored in [old, new] {
            let mut catalog = at(SAFE_DEFAULTS_LEVEL);
            for one in &stored.identifiers {
                catalog.identifiers.insert(one.name.clone(), one.clone());
            }
            let table = &stored.tables[0];
            let history = catalog.tables.entry(table.name.clone()).or_default();
            history.set(catalog.applied, Some(table.clone()));
            let again = parse(text, &catalog).expect("valid");
            assert_eq!(again.identifiers, stored.identifiers);
            assert_eq!(again.tables, stored.tables);
        }
        let alone = "identifier: member\n---\nidentifier: card_no\n---\nidentifier: till";
        let alone = parse(alone, &at(SAFE_DEFAULTS_LEVEL)).expect("valid");
        let rules = alone
            .identifiers
            .iter()
            .map(|one| (one.priority, one.unique));
        assert_eq!(Vec::from_iter(rules), [(1, true), (2, false), (3, false)]);
        let unknown = parse("identifier: phone", &at(SAFE_DEFAULTS_LEVEL)).expect_err("no region");
        assert!(unknown.to_string().contains("`region: GB`"), "{unknown}");
    }

    #[test]
    fn files_without_documents_take_nothing_away() {
        let read = |text: &str, prunes| {
            let drafts = Drafts {
                files: vec![("a.yaml".to_owned(), text.to_owned())],
                prunes,
                ..Drafts::default()
            };
            drafts.parse(&Catalog::default()).map(drop)
        };
        assert_eq!(read("# Tags follow.\n", false), Ok(()));
        assert_eq!(read("identifier: phone\n", true), Ok(()));
        let refused = read("# Tags follow.\n", true).expect_err("all would go");
        assert_eq!(refused.kind(), ErrorKind::Invalid);
    }
}
