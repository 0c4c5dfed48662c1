//! Definitions as documents for editors.

use std::{collections::BTreeSet, time::Duration};

use tagma_core::{
    ErrorKind, LogIndex, Message,
    catalog::{Catalog, DefinitionKind, DefinitionRef, LastChange, Lineage},
    document::{Node, ToDocument},
    schema::Name,
    segment::{Expr, lists},
};

use super::definitions::CatalogService;
pub(crate) use super::deletion::DocumentDeletion;
use crate::{
    error::{Error, Result},
    service::authz::{TileAccess, View},
};

/// How long a request waits for this node to apply [`DocumentQuery::at_least`].
const AT_LEAST_TIMEOUT: Duration = Duration::from_secs(30);

/// Which documents to return.
#[derive(Debug, Clone)]
pub(crate) struct DocumentQuery {
    /// The kind of the documents; `None`: all kinds.
    pub(crate) kind: Option<DefinitionKind>,
    /// The names of the documents; empty: all names.
    pub(crate) names: Vec<Name>,
    pub(crate) metadata_only: bool,
    pub(crate) at_least: Option<LogIndex>,
}

/// A definition as the caller may see it.
#[derive(Debug, Clone)]
pub(crate) struct StoredDocument {
    pub(crate) definition: DefinitionRef,
    /// The document; `None` if only metadata was requested.
    pub(crate) content: Option<Node>,
    pub(crate) last_change: LastChange,
    pub(crate) readers: Vec<DefinitionRef>,
    pub(crate) inputs: Vec<DefinitionRef>,
    /// The static lists that it reads.
    pub(crate) lists: Vec<Name>,
    /// The number of a dashboard's tiles that `content` omits.
    pub(crate) hidden_tiles: usize,
}

impl CatalogService {
    /// The current documents by kind and name, and the index at which they were read.
    ///
    /// # Errors
    /// NotFound for a requested name; Unavailable without a leader, or if `at_least` times out.
    pub(crate) async fn documents(
        &self,
        query: &DocumentQuery,
    ) -> Result<(Vec<StoredDocument>, LogIndex)> {
        let context = &self.context;
        if let Some(index) = query.at_least {
            context.applied_at(index, AT_LEAST_TIMEOUT).await?;
        }
        context.in_touch()?;
        let view = context.view().await;
        let lineage = context.lineage_of(view.whole()).await;
        let mut wanted = view.visible().definitions();
        wanted.retain(|one| {
            query.kind.is_none_or(|kind| kind == one.kind)
                && (query.names.is_empty() || query.names.contains(&one.name))
                && !context.hides_saved_view(&view, one)
        });
        let mut names = query.names.iter();
        if let Some(name) = names.find(|name| !wanted.iter().any(|one| one.name == **name)) {
            let kind = query.kind.map_or("document", DefinitionKind::document);
            let message = Message::unknown(kind, &name);
            return Err(Error::new(ErrorKind::NotFound, message));
        }
        let mut tiles = None;
        if wanted.iter().any(|one| one.kind == DefinitionKind::View) {
            tiles = Some(context.tile_access(&view).await?);
        }
        let documents = wanted.into_iter();
        let documents =
            documents.filter_map(|one| stored(&view, &lineage, tiles.as_ref(), one, query));
        Ok((documents.collect(), view.visible().applied))
    }
}

fn stored(
    view: &View,
    lineage: &Lineage,
    tiles: Option<&TileAccess<'_>>,
    definition: DefinitionRef,
    query: &DocumentQuery,
) -> Option<StoredDocument> {
    let catalog = view.visible();
    let (mut source, exprs) = content(catalog, &definition)?;
    let mut hidden_tiles = 0;
    let redacted;
    if definition.kind == DefinitionKind::View {
        let saved = catalog.views.get(&definition.name)?;
        redacted = tiles?.redacted(saved);
        hidden_tiles = saved.tiles().len() - redacted.tiles().len();
        source = &redacted;
    }
    let is_visible = |other: &&DefinitionRef| catalog.last_change(other).is_some();
    let readers = lineage.readers(&definition).filter(is_visible);
    let inputs = lineage.direct_inputs(&definition).filter(is_visible);
    let lists: BTreeSet<&Name> = exprs.into_iter().flat_map(lists).collect();
    Some(StoredDocument {
        content: (!query.metadata_only).then(|| source.to_document()),
        last_change: catalog.last_change(&definition)?,
        readers: readers.cloned().collect(),
        inputs: inputs.cloned().collect(),
        lists: lists.into_iter().cloned().collect(),
        hidden_tiles,
        definition,
    })
}

/// A current definition, with the expressions that count as its inputs.
fn content<'c>(
    catalog: &'c Catalog,
    definition: &DefinitionRef,
) -> Option<(&'c dyn ToDocument, Vec<&'c Expr>)> {
    let name = &definition.name;
    Some(match definition.kind {
        DefinitionKind::Table => (catalog.tables.get(name)?.current()?, Vec::new()),
        DefinitionKind::View => (catalog.views.get(name)?, Vec::new()),
        DefinitionKind::BusinessEvent => {
            (catalog.business_events.get(name)?.current()?, Vec::new())
        }
        DefinitionKind::Metric => (catalog.metrics.get(name)?.current()?, Vec::new()),
        DefinitionKind::Tag => {
            let tag = catalog.tags.get(name)?.definitions.current()?;
            (tag, tag.conditions().collect())
        }
        DefinitionKind::Segment => {
            let segment = catalog.segments.get(name)?.current()?;
            (segment, vec![&segment.expr])
        }
        DefinitionKind::Template => {
            let template = catalog.templates.get(name)?.current()?;
            (template, vec![&template.expr])
        }
    })
}
