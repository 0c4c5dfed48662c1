//! Definitions as a client sends them: files of YAML documents, and segments that are none.

use std::collections::BTreeSet;

use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{ApplyDocuments, Catalog},
    document::{Document, parse_documents},
    schema::{IdentifierType, Name},
};
use tagma_identity::NORMALIZE_VERSION;

use crate::{
    error::{Error, Result},
    service::{Context, SegmentDraft},
};

/// What is to be defined.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Drafts {
    /// (name, text) of each file.
    pub(crate) files: Vec<(String, String)>,
    pub(crate) segments: Vec<SegmentDraft>,
    /// Identifier types that exist stay as they are.
    pub(crate) keep_identifiers: bool,
    /// The definitions that the change was planned upon; `None`: whatever they are.
    pub(crate) planned: Option<LogIndex>,
    /// Tags, segments and templates that are not among them go.
    pub(crate) prunes: bool,
}

impl Drafts {
    /// Reads the definitions against the newest catalog.
    ///
    /// # Errors
    /// Invalid with everything that is wrong.
    pub(in crate::service) async fn read(self, context: &Context) -> Result<ApplyDocuments> {
        context.leads().await;
        let catalog = context.catalog();
        if catalog.level < IdentifierType::VERSION_2_LEVEL {
            // A cluster that has just started is about to raise its level, and a new type keeps the
            // version that it gets now.
            let documents = self.clone().parse(&catalog)?;
            let mut declared = documents.identifiers.iter();
            if declared.any(|one| existing(&catalog, &one.name).is_none()) {
                context.reaches(IdentifierType::VERSION_2_LEVEL).await;
            }
        }
        self.parse(&context.catalog())
    }

    /// Documents of all files, then segments; the catalog gives identifier types their numbers.
    ///
    /// # Errors
    /// Invalid with everything that is wrong.
    fn parse(self, catalog: &Catalog) -> Result<ApplyDocuments> {
        let mut documents = ApplyDocuments {
            keep_identifiers: self.keep_identifiers,
            planned: self.planned,
            ..ApplyDocuments::default()
        };
        let mut wrong = Vec::new();
        for (name, text) in &self.files {
            match parse_documents(text, name) {
                Err(error) => wrong.push(error.to_string()),
                Ok(found) => found
                    .into_iter()
                    .for_each(|document| add(&mut documents, document, catalog)),
            }
        }
        for draft in self.segments {
            match draft.define() {
                Err(error) => wrong.push(error.to_string()),
                Ok(segment) => documents.segments.push(segment),
            }
        }
        if !wrong.is_empty() {
            return Err(Error::new(ErrorKind::Invalid, wrong.join("\n")));
        }
        refuse_doubles(&documents)?;
        if self.prunes {
            refuse_nothing(&documents)?;
        }
        Ok(documents)
    }
}

fn existing<'c>(catalog: &'c Catalog, name: &Name) -> Option<&'c IdentifierType> {
    let known = catalog.identifiers.get(name);
    known.filter(|_| !catalog.deleted_identifiers.contains(name))
}

/// The normalizer version of a type whose document has none: an existing type keeps its own, and a
/// new one gets the newest that all coordinators support.
fn default_version(catalog: &Catalog, name: &Name) -> u16 {
    match existing(catalog, name) {
        Some(known) => known.normalize_version,
        None if catalog.level >= IdentifierType::VERSION_2_LEVEL => NORMALIZE_VERSION,
        None => 1,
    }
}

fn add(documents: &mut ApplyDocuments, document: Document, catalog: &Catalog) {
    match document {
        Document::Identifier(spec) => {
            let version = default_version(catalog, &spec.name);
            documents.identifiers.push(spec.into_type(0, version));
        }
        Document::Table(table) => documents.tables.push(table),
        Document::Tag(tag) => documents.tags.push(tag),
        Document::Segment(segment) => documents.segments.push(segment),
        Document::Template(template) => documents.templates.push(template),
    }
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
        names("tag", documents.tags.iter().map(|d| &d.name).collect()),
        names(
            "segment",
            documents.segments.iter().map(|d| &d.name).collect(),
        ),
        names(
            "template",
            documents.templates.iter().map(|d| &d.name).collect(),
        ),
    ];
    match doubles.into_iter().flatten().next() {
        Some(message) => Err(Error::new(ErrorKind::Invalid, message)),
        None => Ok(()),
    }
}

/// Files without documents are rather a mistake than the wish that everything goes.
fn refuse_nothing(documents: &ApplyDocuments) -> Result<()> {
    let is_nothing = documents.identifiers.is_empty()
        && documents.tables.is_empty()
        && documents.tags.is_empty()
        && documents.segments.is_empty()
        && documents.templates.is_empty();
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
    fn a_new_identifier_type_gets_the_newest_version_that_the_level_allows() {
        let drafts = Drafts {
            files: vec![("a.yaml".to_owned(), "identifier: device\n".to_owned())],
            ..Drafts::default()
        };
        let parse = |catalog: &Catalog| {
            let documents = drafts.clone().parse(catalog).expect("valid");
            assert!(documents.level() <= catalog.level);
            documents.identifiers[0].clone()
        };
        let at = |level| Catalog {
            level,
            ..Catalog::default()
        };
        let (old, new) = (parse(&at(1)), parse(&at(2)));
        assert_eq!((old.normalize_version, old.sharing_limit), (1, None));
        assert_eq!((new.normalize_version, new.sharing_limit), (2, Some(20)));
        let mut upgraded = at(2);
        upgraded.identifiers.insert(old.name.clone(), old.clone());
        assert_eq!(parse(&upgraded), old);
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
