//! Reads the data of an export's snapshot as the export's author. All people come from
//! `SegmentService::members`, so that clearance, row scope and masking are those of a manual
//! export.

use std::sync::Arc;

use futures::StreamExt;
use tagma_audit::Category;
use tagma_core::{
    ErrorKind, OneId,
    access::{Grant, Permission},
    document::{ExportDefinition, ExportedNames},
    id::PeopleList,
    message,
    schema::Name,
    segment::{Expr, ExpressionInput},
    time::print_timestamp,
};
use tagma_exports::{Author, Batches, Contents, ExportedTag, Source, StoredDocument};
use tagma_sql::from_ipc;
use tagma_store::Nonce;
use tagma_tag_health::TagHealthState;

use crate::{
    error::{Error, Result},
    service::{
        Context,
        authn::{AuditTrail, Caller, Identity},
        launch::ExportUse,
        read::point::{ReadPoint, ReadRequest},
        segment::queries::{MembersQuery, SegmentService},
        tag::purge::has_values_of_former_holders,
    },
};

/// The action of a run in the audit log.
const AUDIT_ACTION: &str = "ScheduledExportService/WriteSnapshot";

/// The data of one snapshot of a scheduled export.
pub(super) struct ExportSource {
    /// The context that acts for the export's author, and has the run's audit trail.
    context: Context,
    document: StoredDocument,
    contents: Contents,
    segments: Vec<Name>,
}

/// Checks that the caller could export the same data by hand.
///
/// # Errors
/// PermissionDenied.
pub(super) fn authorize_contents(context: &Context, definition: &ExportDefinition) -> Result<()> {
    context.caller.require(Permission::Export)?;
    context.caller.require(Permission::ListMembers)?;
    if definition.aliases {
        context.caller.require(Permission::Lookup)?;
    }
    context.authorize_purposes(definition.purpose)
}

/// The caller as the author of an export.
pub(super) fn author(context: &Context) -> Author {
    Author {
        name: context.author(),
        account: context.creator(),
    }
}

/// The same coordinator, acting with the current grant of an export's author.
fn acting_for_author(context: &Context, document: &StoredDocument) -> Result<Context> {
    let Author { name, account } = &document.author;
    if name.is_empty() && context.access.is_some() {
        let message = message!(
            "export_without_author",
            "the export was defined without authentication, so it has no author: run `tagma \
             export take-over`"
        );
        return Err(Error::new(ErrorKind::PermissionDenied, message));
    }
    let denied = |problem: &str| {
        let message = message!(
            "export_author_without_access",
            "the author `{author}` {problem}: restore its access, or run `tagma export take-over` \
             as another account",
            author = name,
            problem
        );
        Error::new(ErrorKind::PermissionDenied, message)
    };
    let acting = context.with_grant_of(name).map_err(denied)?;
    if acting.creator() != *account {
        return Err(denied("has been replaced by another account of that name"));
    }
    authorize_contents(&acting, &document.definition)?;
    Ok(acting)
}

/// The same caller, with an audit trail of its own if the server has an audit log.
fn audited(context: Context) -> Context {
    let (Some(access), Some(principal)) = (&context.access, context.caller.principal()) else {
        return context;
    };
    let trail = AuditTrail {
        access: Arc::clone(access),
        action: AUDIT_ACTION,
        request_id: Nonce::random().to_string(),
        category: Some(Category::Export),
    };
    let caller = Caller::new(Identity::Known(principal.clone()), None, Some(trail));
    context.acting_for(Arc::new(caller))
}

fn grant(context: &Context) -> Option<&Grant> {
    context.caller.principal().map(|known| &known.grant)
}

/// The tags or segments that `names` selects: those listed, or else all of `visible`. A listed name
/// that is not visible is an error.
fn selected(kind: &str, names: &ExportedNames, visible: &[&Name]) -> Result<Vec<Name>> {
    let ExportedNames::Listed(listed) = names else {
        return Ok(visible.iter().copied().cloned().collect());
    };
    match listed.iter().find(|name| !visible.contains(name)) {
        Some(missing) => Err(Error::unknown(kind, missing.as_str(), None)),
        None => Ok(listed.clone()),
    }
}

fn exported_tag(point: &ReadPoint, name: Name) -> Option<ExportedTag> {
    let published = point.catalog.version_at(name.as_str(), point.index);
    let computed = published.map(|version| &version.definition);
    let definition = computed.or(point.catalog.tag_at(name.as_str(), point.index))?;
    Some(ExportedTag {
        kind: definition.kind.to_string(),
        version: published.map(|published| published.version.0),
        as_of: published.map(|published| print_timestamp(published.as_of.0)),
        name,
    })
}

fn joined(names: &[Name]) -> String {
    Vec::from_iter(names.iter().map(Name::as_str)).join(",")
}

impl ExportSource {
    /// Chooses the snapshot's index, which includes every erasure so far.
    ///
    /// # Errors
    /// PermissionDenied; NotFound for a tag or segment that the author cannot see; Unavailable.
    pub(super) async fn open(context: &Context, document: &StoredDocument) -> Result<Self> {
        let context = audited(acting_for_author(context, document)?);
        let (caller, definition) = (&context.caller, &document.definition);
        let read = ReadRequest::linearizable();
        let point = ReadPoint::resolve(&context, &read).await?;
        let (catalog, index) = (&point.catalog, point.index);
        // Wait until tag values from erased people are removed: no purge would delete a snapshot
        // that is written after the erasure.
        if has_values_of_former_holders(&context, catalog).await? {
            let message = message!(
                "export_awaits_erasure",
                "tag values that came from an erased person are still being removed: try again"
            );
            return Err(Error::new(ErrorKind::Unavailable, message));
        }
        let tags = selected("tag", &definition.tags, &catalog.tag_names_at(index))?;
        let saved = catalog.segment_names_at(index);
        let segments = selected("segment", &definition.segments, &saved)?;
        caller.note("name", &definition.name);
        caller.note("location", &definition.destination.location);
        caller.note("log_index", index);
        context.authorize_purposes(definition.purpose)?;
        for (key, names) in [
            ("tags", &tags),
            ("segments", &segments),
            ("identifier_types", &definition.identifiers),
        ] {
            if !names.is_empty() {
                caller.note(key, joined(names));
            }
        }
        caller.record_start().await?;
        let tags = tags.into_iter();
        let contents = Contents {
            index,
            as_of: point.as_of,
            tags: tags.filter_map(|tag| exported_tag(&point, tag)).collect(),
            masks_identifiers: !caller.allows(Permission::Reveal),
            has_row_scope: caller.row_scope().is_some(),
        };
        Ok(Self {
            context,
            document: document.clone(),
            contents,
            segments,
        })
    }

    fn read(&self) -> ReadRequest {
        ReadRequest::at_moment(self.contents.index, self.contents.as_of)
    }

    async fn batches(&self, expr: Expr, with: Vec<String>, types: &[Name]) -> Result<Batches> {
        let query = MembersQuery {
            expr: ExpressionInput::Tree(expr),
            read: self.read(),
            with,
            identifiers: types.iter().map(Name::to_string).collect(),
            after: None,
            limit: None,
            packed: false,
            earlier: None,
            omitted: None,
        };
        let service = SegmentService::new(self.context.clone());
        let batches =
            service.members(query).await?.parts.map(|part| {
                from_ipc(part?).map_err(|error| Error::wrap(ErrorKind::Internal, &error))
            });
        Ok(batches.boxed())
    }
}

#[tagma_macros::async_impl]
impl Source for ExportSource {
    fn contents(&self) -> &Contents {
        &self.contents
    }

    fn segments(&self) -> &[Name] {
        &self.segments
    }

    async fn people(&self) -> Result<Batches> {
        let tags = self.contents.tags.iter().map(|tag| tag.name.to_string());
        let tags = Vec::from_iter(tags);
        self.batches(Expr::All, tags, &[]).await
    }

    async fn members(&self, segment: &Name) -> Result<Batches> {
        let expr = Expr::Segment(segment.clone());
        self.batches(expr, Vec::new(), &[]).await
    }

    async fn identifiers(&self, types: &[Name]) -> Result<Batches> {
        self.batches(Expr::All, Vec::new(), types).await
    }

    async fn aliases(&self) -> Result<Vec<(OneId, OneId)>> {
        let index = self.contents.index;
        self.context.directory.reached_soon(index).await?;
        let map = self.context.directory.snapshot();
        let sorted = tokio::task::spawn_blocking(move || {
            let aliases = map.forest().aliases_at(index);
            let mut pairs = Vec::from_iter(aliases.map(|(alias, person)| (person, alias)));
            pairs.sort_unstable();
            pairs
        });
        let sorted = sorted.await;
        sorted.map_err(|error| Error::wrap(ErrorKind::Internal, &error))
    }

    async fn omitted(&self) -> Result<PeopleList> {
        let definition = &self.document.definition;
        let usage = ExportUse {
            purpose: definition.purpose,
            third_party: definition.third_party,
            internal: definition.internal,
            media: crate::service::launch::ANY_MEDIUM,
        };
        let tags = Vec::from_iter(self.contents.tags.iter().map(|tag| tag.name.to_string()));
        let types = Vec::from_iter(definition.identifiers.iter().map(Name::to_string));
        let usage = usage.with_columns(&self.context, &tags, &types).await?;
        let mut read = self.read();
        let omitted = usage.omitted(&self.context, &Expr::All, &mut read).await?;
        Ok(omitted.unwrap_or_default())
    }

    fn check_access(&self) -> Result<()> {
        if grant(&acting_for_author(&self.context, &self.document)?) == grant(&self.context) {
            return Ok(());
        }
        let message = message!(
            "export_grant_changed",
            "the author's grant changed while the snapshot was being written"
        );
        Err(Error::new(ErrorKind::PermissionDenied, message))
    }

    async fn finish(&self, outcome: std::result::Result<u64, ErrorKind>) -> Result<()> {
        let (caller, definition) = (&self.context.caller, &self.document.definition);
        // An export of all tags or all segments does not show which tags are needed, so it adds no
        // usage.
        let is_selective = ![&definition.tags, &definition.segments].contains(&&ExportedNames::All);
        if let Some(tags) = caller.take_tags().filter(|_| is_selective) {
            let health = self.context.state::<TagHealthState>();
            health.usage.add_request(&tags);
        }
        caller.note("people", outcome.unwrap_or(0));
        caller.record_outcome(outcome.err()).await
    }
}
