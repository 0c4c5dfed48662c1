//! Imports, lists and deletes partner audiences.

use std::sync::Arc;

use bytes::Bytes;
use futures::TryStreamExt;
use tagma_core::{
    Diagnostic, ErrorKind, LogIndex, OneId, Value,
    access::Label,
    catalog::{Command, DataObject, Frozen, KeptList, PartnerImport, RequestId},
    schema::{Name, Sensitivity},
    segment::{Bound, Expr, Scope},
};
use tagma_identity::{Entries, TypeRule};
use tagma_sql::from_ipc;
use tokio::task::{JoinError, spawn_blocking};

use super::hashes::PartnerHashes;
use crate::{
    error::{Error, Result},
    proposal::propose_accepted,
    query::CatalogScope,
    service::{
        Context, ListService, ReadRequest,
        delivery::values::{cell, malformed, oneids},
        identity::lookup::type_rule,
        read::{point::ReadPoint, selections},
    },
};

/// The lowest minimum group size, which is also the default.
const GROUP_SIZE_MIN: u64 = 50;

/// A caller with `reveal` could hash the identifiers and find the matches anyway.
const LABEL: Label = Label {
    sensitivity: Sensitivity::Internal,
    identifying: true,
};

/// Manages and analyzes partner audiences.
#[derive(Clone)]
pub(crate) struct PartnerService {
    pub(super) context: Context,
}

/// A partner's list, as a client sends it.
pub(crate) struct PartnerUpload {
    pub(crate) name: String,
    pub(crate) identifier_type: String,
    pub(crate) hashes: String,
    pub(crate) min_group_size: Option<u64>,
}

/// What every caller may know about a partner audience.
pub(crate) struct PartnerAudience {
    pub(crate) name: Name,
    pub(crate) import: PartnerImport,
    /// `None` for a caller with a row scope.
    pub(crate) matched: Option<u64>,
    /// UTC microseconds.
    pub(crate) imported: i64,
}

impl PartnerAudience {
    fn of(context: &Context, name: &Name, list: &KeptList) -> Option<Self> {
        Some(Self {
            name: name.clone(),
            import: list.partner()?.clone(),
            matched: context.caller.sees_statistics().then_some(list.people),
            imported: list.changed,
        })
    }

    /// # Errors
    /// NotFound unless there is a partner audience of this name at the index.
    pub(in crate::service) fn find(context: &Context, name: &str, index: LogIndex) -> Result<Self> {
        let (catalog, name) = (context.catalog(), parse_name(name)?);
        context.caller.note("partner", &name);
        let list = catalog.list_at(name.as_str(), index);
        let found = list.and_then(|list| Self::of(context, &name, list));
        found.ok_or_else(|| Error::unknown("partner", name.as_str(), None))
    }

    pub(in crate::service) fn expr(&self) -> Expr {
        Expr::List(self.name.clone())
    }

    /// Binds its people even if the caller may not see them, and then the caller's `others`.
    pub(in crate::service) fn bind(
        &self,
        context: &Context,
        point: &ReadPoint,
        others: &[Expr],
    ) -> Result<Bound> {
        let (whole, own) = (context.catalog(), self.expr());
        let all = CatalogScope::new(&whole, point.index, &point.cluster_zone);
        let visible = CatalogScope::new(&point.catalog, point.index, &point.cluster_zone);
        let mut exprs = vec![(&own, &all as &dyn Scope)];
        exprs.extend(others.iter().map(|expr| (expr, &visible as &dyn Scope)));
        point.bind_each(&exprs)
    }
}

impl PartnerService {
    pub(crate) fn new(context: Context) -> Self {
        Self { context }
    }

    /// Matches hashes with the people in the caller's row scope, and stores those people.
    ///
    /// # Errors
    /// Invalid for a line that is no hash and for too few matches; NotFound for the identifier
    /// type; AlreadyExists for the name.
    pub(crate) async fn import(
        &self,
        upload: PartnerUpload,
        request: Option<RequestId>,
    ) -> Result<(LogIndex, PartnerAudience)> {
        let context = &self.context;
        context.leads().await;
        let name = parse_name(&upload.name)?;
        let min_group_size = upload.min_group_size.unwrap_or(GROUP_SIZE_MIN);
        if min_group_size < GROUP_SIZE_MIN {
            let message = format!("the minimum group size must be at least {GROUP_SIZE_MIN}");
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        let _permit = context.gates.exports.enter().await?;
        let text = upload.hashes;
        let hashes = spawn_blocking(move || PartnerHashes::parse(&text));
        let hashes = hashes.await.map_err(panicked)??;
        let import = PartnerImport {
            identifier_type: upload.identifier_type.trim().to_lowercase(),
            hashes: hashes.count(),
            min_group_size,
        };
        let point = ReadPoint::resolve(context, &ReadRequest::default()).await?;
        let people = self
            .matching(&point, &import.identifier_type, hashes)
            .await?;
        require_group(people.len() as u64, min_group_size)?;
        let frozen = Frozen {
            index: point.index,
            as_of: point.as_of,
            expr: format!("partner audience by {}", import.identifier_type),
            label: Some(LABEL),
            partner: Some(import),
        };
        // The caller may not see the list, so it cannot be counted in the caller's row scope.
        let lists = ListService::new(context.acting_for(Arc::default()));
        let entries = Entries::new(Vec::new(), people);
        let kept = lists.keep(name, None, (&entries, Some(frozen)), request);
        let (index, _) = kept.await?;
        Ok((index, PartnerAudience::find(context, &upload.name, index)?))
    }

    /// Scans all identifiers of one type, because the identity map has only keyed hashes.
    async fn matching(
        &self,
        point: &ReadPoint,
        identifier_type: &str,
        hashes: PartnerHashes,
    ) -> Result<Vec<OneId>> {
        let shared = Arc::new((hashes, type_rule(&point.catalog, identifier_type)?));
        let everybody = point.bind_saved(&[&Expr::All])?;
        let question = selections::question(&self.context, point, &everybody).await?;
        let types = vec![identifier_type.to_owned()];
        let mut parts = self
            .context
            .router
            .members(question, Vec::new(), types, None);
        let mut people = Vec::new();
        while let Some(part) = parts.try_next().await? {
            let shared = Arc::clone(&shared);
            let found = spawn_blocking(move || matches_in(part, &shared.0, &shared.1));
            people.extend(found.await.map_err(panicked)??);
        }
        Ok(people)
    }

    /// All partner audiences, by name.
    ///
    /// # Errors
    /// Unavailable without contact to a leader.
    pub(crate) fn list(&self) -> Result<Vec<PartnerAudience>> {
        self.context.in_touch()?;
        let catalog = self.context.catalog();
        let lists = catalog.lists.iter();
        let found = lists
            .filter_map(|(name, list)| PartnerAudience::of(&self.context, name, list.current()?));
        Ok(found.collect())
    }

    /// # Errors
    /// NotFound; Conflict if a definition or a delivery reads it.
    pub(crate) async fn delete(&self, name: &str, request: Option<RequestId>) -> Result<LogIndex> {
        let context = &self.context;
        context.leads().await;
        let (view, name) = (context.view().await, parse_name(name)?);
        let now = view.whole().applied;
        // A retry finds no list, and gets the outcome of the first attempt from the log.
        if request.is_none() || view.whole().list_at(name.as_str(), now).is_some() {
            PartnerAudience::find(context, name.as_str(), now)?;
        }
        let list = [DataObject::List(name.clone())];
        context.protect_scopes(&view, &list).await?;
        context.refuse_delivered("list", &name).await?;
        let deleted = propose_accepted(&context.raft, Command::DeleteList { name }, request).await;
        Ok(deleted.map_err(|error| view.redacted(error))?.index)
    }
}

fn matches_in(part: Bytes, hashes: &PartnerHashes, rule: &TypeRule) -> Result<Vec<OneId>> {
    let batch = from_ipc(part).map_err(malformed)?;
    let mut found = Vec::new();
    for (row, person) in oneids(&batch)?.into_iter().enumerate() {
        if let Value::Set(values) = cell(batch.column(1), row)?
            && values.iter().any(|value| hashes.matches(rule, value))
        {
            found.push(person);
        }
    }
    Ok(found)
}

/// Rejects a match that is too small, without saying how small.
pub(super) fn require_group(people: u64, minimum: u64) -> Result<()> {
    if people >= minimum {
        return Ok(());
    }
    let message = format!(
        "fewer than {minimum} people match, so the result is withheld: check the identifier type, \
         and that the hashes are not salted"
    );
    let diagnostic = Diagnostic::new("partner_too_small").with("minimum", minimum);
    Err(Error::new(ErrorKind::Invalid, message).with_diagnostic(diagnostic))
}

fn parse_name(name: &str) -> Result<Name> {
    Name::new(name).map_err(|error| Error::wrap(ErrorKind::Invalid, &error))
}

fn panicked(error: JoinError) -> Error {
    Error::wrap(ErrorKind::Internal, &error)
}
