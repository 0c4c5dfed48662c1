//! Decides for each part of a template whether it is added, reused, upgraded or left out.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{Catalog, DefinitionRef, LastChange, Origin},
    document::{Document, Node, ToDocument, parse_documents, parse_json_document},
    error::{ServiceError, ServiceResult as Result},
    message,
    schema::{Concept, Name, TableSchema, TagDefinition, TagKind, UniqueText},
};

use super::{
    Choices, DocumentState, MappedDocument, MappedProject, MissingInput, MissingKind,
    inputs::{Input, Inputs},
    parts::{Part, display_names},
    render::{Renderer, Skipped},
    result::DisplayNames,
};
use crate::events::{ConceptDefinition, ConceptProposal};

const LANGUAGES: [&str; 2] = ["zh", "en"];

/// The template to plan, and what the caller knows beyond the catalog.
#[derive(Debug, Clone, Copy)]
pub struct TemplateRequest<'a> {
    /// The name of the industry.
    pub template: &'a str,
    /// `zh` or `en`. Empty: the language of the names of the tables and columns.
    pub language: &'a str,
    /// The user's choices.
    pub choices: &'a Choices,
    /// The concepts that the tables support and the catalog lacks. The first of each counts.
    pub proposals: &'a [ConceptProposal],
    /// Whether the caller may define campaigns.
    pub allows_campaigns: bool,
}

/// The documents of a template for `catalog`.
///
/// # Errors
/// Invalid for an unknown language, and for a chosen table or column that does not fit.
pub fn plan(catalog: &Catalog, request: TemplateRequest<'_>) -> Result<MappedProject> {
    let tables = catalog.tables.values().filter_map(|table| table.current());
    let tables = Vec::from_iter(tables.cloned());
    let mut planner = Planner {
        catalog,
        request,
        language: language(request.language, &tables)?,
        tables,
        inputs: Inputs::default(),
        project: MappedProject::default(),
    };
    planner.add_concepts()?;
    for part in Part::all(request.template)? {
        planner.add_part(&part);
    }
    Ok(planner.project)
}

/// The definitions of `catalog` that these YAML files would replace, or whose concept they would
/// claim, such as `table orders`.
///
/// # Errors
/// Internal if a file is invalid, because templates are part of the program.
pub fn conflicts(catalog: &Catalog, files: &[&str]) -> Result<Vec<String>> {
    let documents = parse_documents(&files.join("\n---\n"), "template");
    let documents = documents.map_err(|error| ServiceError::wrap(ErrorKind::Internal, &error))?;
    let mut found = Vec::new();
    for document in &documents {
        let kind = document.kind_name();
        let name = document.name().as_str();
        // Tables and events share one namespace.
        let kinds = match kind {
            "table" | "business_event" => ["table", "business_event"],
            _ => [kind; 2],
        };
        if kinds.iter().any(|kind| exists(catalog, kind, name)) {
            found.push(format!("{kind} {name}"));
        } else if let Document::Tag(tag) = document {
            let other = tag.concept.and_then(|concept| catalog.concept_tag(concept));
            found.extend(other.map(|other| format!("tag {}", other.name)));
        }
    }
    Ok(found)
}

pub(super) struct Planner<'a> {
    pub(super) catalog: &'a Catalog,
    pub(super) request: TemplateRequest<'a>,
    language: &'a str,
    /// The tables, and the views of the events.
    pub(super) tables: Vec<TableSchema>,
    pub(super) inputs: Inputs,
    pub(super) project: MappedProject,
}

/// A part with its inputs filled in.
struct Rendered {
    node: Node,
    tag: Option<TagDefinition>,
    omitted: BTreeSet<String>,
}

impl<'a> Planner<'a> {
    fn add_part(&mut self, part: &Part) {
        let saved = part.concept.and_then(|one| self.catalog.concept_tag(one));
        if saved.is_none() && self.inputs.get(part.key()).is_some() {
            // A proposed tag has its concept.
            return;
        }
        let name = saved.map_or_else(|| self.name_for(part), |tag| tag.name.clone());
        if self.exists(part.kind, name.as_str()) {
            return self.reuse(part, &name);
        }
        let cause = match self.render(part, &name, &self.inputs, self.language) {
            Ok(_) if part.kind == "campaign" && !self.request.allows_campaigns => MissingInput {
                kind: MissingKind::Permission,
                key: String::new(),
                display: BTreeMap::new(),
            },
            Ok(Some(rendered)) => return self.add_new(part, &name, rendered),
            Ok(None) => MissingInput {
                kind: MissingKind::Type,
                key: name.to_string(),
                display: part.display(),
            },
            Err(Skipped::Lacks(key)) => self.inputs.cause(&key),
            Err(Skipped::Unneeded) => return,
        };
        self.inputs.set_cause(part.key(), cause.clone());
        let document = self.report(part.kind, &name, part.display(), DocumentState::LeftOut);
        document.missing.push(cause);
    }

    /// The part's name, with a number if a tag that cannot stand in for it has that name.
    fn name_for(&self, part: &Part) -> Name {
        let own = free_name(&part.name, |_| false);
        let rendered = self.render(part, &own, &self.inputs, self.language);
        let kind = rendered.ok().flatten().and_then(|one| Some(one.tag?.kind));
        // Conditions read a flag even if this part cannot be added.
        let kind = kind.or((part.json["kind"] == "bool").then_some(TagKind::Bool));
        free_name(&part.name, |name| {
            let mut documents = self.project.documents.iter();
            let is_planned = documents.any(|one| one.kind == part.kind && one.name == name);
            let other = self.catalog.tag_at(name, self.catalog.applied);
            let other = other.filter(|_| part.kind == "tag");
            let differs =
                |other: &TagDefinition| kind.is_some_and(|kind| family(kind) != family(other.kind));
            is_planned || other.is_some_and(|other| part.concept.is_some() || differs(other))
        })
    }

    fn add_new(&mut self, part: &Part, name: &Name, rendered: Rendered) {
        if let Some(twin) = rendered.tag.as_ref().and_then(|tag| self.twin(tag)) {
            if let Some(concept) = part.concept {
                return self.add_marked(twin, concept);
            }
            self.inputs
                .add(part.key(), self.definition("tag", &twin.name));
            self.report(
                "tag",
                &twin.name,
                twin.display.clone(),
                DocumentState::Exists,
            );
            return;
        }
        self.inputs
            .add(part.key(), Input::Definition(name.clone(), None));
        self.add_layers(rendered.tag.as_ref());
        let display = node_display(&rendered.node).unwrap_or_else(|| part.display());
        let missing = self.causes(&rendered.omitted);
        self.report(part.kind, name, display, DocumentState::New(rendered.node))
            .missing = missing;
    }

    /// A tag of another name that has the same values. A computed tag cannot stand in for a
    /// concept, because it would not be upgraded.
    fn twin(&self, own: &TagDefinition) -> Option<&'a TagDefinition> {
        let catalog = self.catalog;
        let names = catalog.tag_names_at(catalog.applied).into_iter();
        let mut tags = names.filter_map(|name| catalog.tag_at(name.as_str(), catalog.applied));
        tags.find(|tag| {
            if own.text == Some(UniqueText::Name) {
                tag.text == own.text
            } else if own.concept.is_some() {
                own.source.is_some() && tag.source == own.source && tag.concept.is_none()
            } else {
                own.form.is_some() && own.manual().is_none() && tag.form == own.form
            }
        })
    }

    /// Adds a tag with a concept, or gives that concept to the existing tag of its name.
    pub(super) fn add_marked(&mut self, tag: &TagDefinition, concept: Concept) {
        let mut marked = tag.clone();
        marked.concept = Some(concept);
        let state = match last_change(self.catalog, "tag", &tag.name) {
            Some(last) => DocumentState::Outdated(marked.to_document(), revision(&last)),
            None => DocumentState::New(marked.to_document()),
        };
        self.inputs
            .add(concept.name(), Input::Definition(tag.name.clone(), None));
        self.report("tag", &tag.name, tag.display.clone(), state);
    }

    /// Keeps an existing definition, or upgrades it if it is what this part gave at the time.
    fn reuse(&mut self, part: &Part, name: &Name) {
        let saved = self.saved(part.kind, name);
        let last = last_change(self.catalog, part.kind, name);
        let mut display = saved
            .as_ref()
            .and_then(node_display)
            .unwrap_or_else(|| part.display());
        let mut state = DocumentState::Exists;
        let mut tag = self
            .catalog
            .tag_at(name.as_str(), self.catalog.applied)
            .cloned();
        let mut missing = Vec::new();
        if let Some((saved, last)) = saved.zip(last)
            && let Some(rendered) = self.current_form(part, name, &saved, last.index)
        {
            missing = self.causes(&rendered.omitted);
            if rendered.node != saved {
                display = node_display(&rendered.node).unwrap_or(display);
                tag = rendered.tag;
                state = DocumentState::Outdated(rendered.node, revision(&last));
            }
        }
        if self.inputs.get(part.key()).is_none() {
            self.inputs
                .add(part.key(), self.definition(part.kind, name));
        }
        self.add_layers(tag.as_ref());
        self.report(part.kind, name, display, state).missing = missing;
    }

    /// What the part gives now, in the language of `saved`; `None` if that is the user's own work.
    fn current_form(
        &self,
        part: &Part,
        name: &Name,
        saved: &Node,
        index: LogIndex,
    ) -> Option<Rendered> {
        let earlier = self.inputs.at(index, &serde_json::to_value(saved).ok()?);
        // A part without prose is the same in both languages.
        let mut languages = [self.language].into_iter().chain(LANGUAGES);
        let language = languages.find(|language| {
            let rendered = self.render(part, name, &earlier, language).ok().flatten();
            rendered.is_some_and(|one| one.node == *saved)
        })?;
        self.render(part, name, &self.inputs, language).ok()?
    }

    /// Makes the values of the layers inputs, so that only those that exist get an audience.
    fn add_layers(&mut self, tag: Option<&TagDefinition>) {
        let Some(tag) = tag.filter(|tag| tag.concept == Some(Concept::Layer)) else {
            return;
        };
        let mut values = Vec::from_iter(tag.rules.iter().map(|rule| rule.value.to_text()));
        if values.is_empty() {
            values.extend(tag.values.iter().map(|label| label.value.clone()));
        }
        for value in values {
            self.inputs
                .add(format!("layer.{value}"), Input::Text(value));
        }
    }

    /// `Ok(None)`: the result is no valid document.
    fn render(
        &self,
        part: &Part,
        name: &Name,
        inputs: &Inputs,
        language: &str,
    ) -> std::result::Result<Option<Rendered>, Skipped> {
        let mut renderer = Renderer::new(inputs, language);
        let mut json = renderer.render("", &part.json)?;
        json[part.kind] = Value::String(name.to_string());
        let (node, tag) = match parse_json_document(json.clone(), &self.tables) {
            Ok(Document::Tag(tag)) => (tag.to_document(), Some(tag)),
            Ok(Document::Segment(segment)) => (segment.to_document(), None),
            Ok(Document::Template(template)) => (template.to_document(), None),
            Ok(Document::View(view)) => (view.to_document(), None),
            Ok(_) => (node(json, part.kind), None),
            Err(_) => return Ok(None),
        };
        let omitted = renderer.omitted;
        Ok(Some(Rendered { node, tag, omitted }))
    }

    /// An existing definition as a document. Campaigns are never replaced, and so have none.
    fn saved(&self, kind: &str, name: &Name) -> Option<Node> {
        let catalog = self.catalog;
        let index = catalog.applied;
        Some(match kind {
            "tag" => catalog.tag_at(name.as_str(), index)?.to_document(),
            "segment" => catalog.segment_at(name.as_str(), index)?.to_document(),
            "template" => catalog.templates.get(name)?.current()?.to_document(),
            "view" => catalog.views.get(name)?.to_document(),
            _ => return None,
        })
    }

    fn causes(&self, keys: &BTreeSet<String>) -> Vec<MissingInput> {
        let causes = BTreeSet::from_iter(keys.iter().map(|key| self.inputs.cause(key)));
        causes.into_iter().collect()
    }

    pub(super) fn report(
        &mut self,
        kind: &'static str,
        name: &Name,
        display: DisplayNames,
        state: DocumentState,
    ) -> &mut MappedDocument {
        self.project.documents.push(MappedDocument {
            kind,
            name: name.to_string(),
            display,
            state,
            missing: Vec::new(),
        });
        self.project.documents.last_mut().expect("one was pushed")
    }

    /// The catalog's tag of a concept, or else the proposed one.
    pub(super) fn known_tag(&self, concept: Concept) -> Option<&'a TagDefinition> {
        let mut proposals = self.request.proposals.iter();
        let proposed = proposals.find_map(|one| match &one.definition {
            ConceptDefinition::Tag { tag, .. } if tag.concept == Some(concept) => Some(&**tag),
            _ => None,
        });
        self.catalog.concept_tag(concept).or(proposed)
    }

    pub(super) fn definition(&self, kind: &str, name: &Name) -> Input {
        let changed = last_change(self.catalog, kind, name).map(|last| last.index);
        Input::Definition(name.clone(), changed)
    }

    pub(super) fn table(&self, name: &str) -> Option<&'a TableSchema> {
        self.catalog.table_at(name, self.catalog.applied)
    }

    pub(super) fn exists(&self, kind: &str, name: &str) -> bool {
        exists(self.catalog, kind, name)
    }
}

/// `base`, with a number if necessary.
pub(super) fn free_name(base: &str, is_taken: impl Fn(&str) -> bool) -> Name {
    let numbered = (2..u32::MAX).map(|number| format!("{base}_{number}"));
    let mut names = std::iter::once(base.to_owned()).chain(numbered);
    let name = names.find(|name| !is_taken(name));
    let name = name.and_then(|name| Name::new(&name).ok());
    name.expect("a template's names are valid, and a numbered one is free")
}

fn exists(catalog: &Catalog, kind: &str, name: &str) -> bool {
    if kind == "campaign" {
        let mut campaigns = catalog.records_under("campaign/");
        return campaigns.any(|(own, _)| own == name);
    }
    Name::new(name).is_ok_and(|name| last_change(catalog, kind, &name).is_some())
}

pub(super) fn last_change(catalog: &Catalog, kind: &str, name: &Name) -> Option<LastChange> {
    catalog.last_change(&DefinitionRef::of_document(kind, name)?)
}

fn revision(last: &LastChange) -> Option<LogIndex> {
    (last.author.origin == Origin::Console).then_some(last.index)
}

fn language<'l>(requested: &'l str, tables: &[TableSchema]) -> Result<&'l str> {
    let columns = tables.iter().flat_map(|table| &table.columns);
    let names = tables.iter().map(|table| &table.name);
    let mut names = names.chain(columns.map(|column| &column.name));
    let is_han = |letter: char| ('\u{4e00}'..='\u{9fff}').contains(&letter);
    match requested {
        "" if names.any(|name| name.as_str().contains(is_han)) => Ok("zh"),
        "" => Ok("en"),
        _ if LANGUAGES.contains(&requested) => Ok(requested),
        _ => Err(ServiceError::new(
            ErrorKind::Invalid,
            message!(
                "template_language",
                "templates have no texts in `{language}`: choose zh or en",
                language = requested
            ),
        )),
    }
}

/// Conditions that were written for a tag also apply to the other kinds of its family.
fn family(kind: TagKind) -> TagKind {
    match kind {
        TagKind::Decimal { .. } => TagKind::Int,
        TagKind::Text => TagKind::Category,
        TagKind::Timestamp => TagKind::Date,
        other => other,
    }
}

fn node_display(node: &Node) -> Option<DisplayNames> {
    let json = serde_json::to_value(node).ok()?;
    json.get("display").map(display_names)
}

/// The JSON as a document that starts with the key `first`.
fn node(json: Value, first: &str) -> Node {
    match json {
        Value::Bool(flag) => Node::Flag(flag),
        Value::String(text) => Node::Text(text),
        Value::Array(items) => Node::List(items.into_iter().map(|one| node(one, first)).collect()),
        Value::Object(keys) => {
            let keys = keys
                .into_iter()
                .map(|(key, value)| (key, node(value, first)));
            let mut keys = Vec::from_iter(keys);
            keys.sort_by_key(|(key, _)| key != first);
            Node::Map(keys)
        }
        Value::Null => Node::Null,
        Value::Number(number) => {
            let text = number.to_string();
            text.parse().map_or(Node::Text(text), Node::Number)
        }
    }
}
