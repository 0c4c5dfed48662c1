//! Who makes a request, and what the audit log records about that request.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
};

use parking_lot::Mutex;
use tagma_audit::{AuditEvent, Category, Lookup};
use tagma_core::{
    Diagnostic, ErrorKind,
    access::{Label, Permission, redact_literals},
    message,
    schema::Name,
};

use super::{Principal, state::Access};
use crate::error::{Error, Result};

/// Maximum characters of one detail in an audit record or a slow-query entry.
const DETAIL_CHARS_MAX: usize = 2_000;

/// What is known about the sender of a request.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) enum Identity {
    /// Tagma itself, or any client of a server without authentication.
    #[default]
    Unrestricted,
    /// A client without accepted credentials. It has no permission.
    Anonymous,
    /// A client with accepted credentials.
    Known(Principal),
}

/// The audit log, action and category under which a request is recorded.
pub(crate) struct AuditTrail {
    pub(crate) access: Arc<Access>,
    /// The RPC, such as `CatalogService/Apply`.
    pub(crate) action: &'static str,
    pub(crate) request_id: String,
    /// The category of the request's records. With `None`, only a denial is recorded.
    pub(crate) category: Option<Category>,
}

/// The sender of one request. The default is Tagma itself.
#[derive(Default)]
pub(crate) struct Caller {
    identity: Identity,
    address: Option<IpAddr>,
    /// Whether the request has given up the `reveal` permission.
    hides_identifiers: bool,
    /// Where the request is audited. `None` on an open server, and for a request that the
    /// forwarding coordinator records.
    trail: Option<AuditTrail>,
    details: Mutex<BTreeMap<String, String>>,
    /// The query text with its literals, which are redacted when it is read.
    query: OnceLock<String>,
    /// The tags that the request has read, for their usage counts.
    tags: Mutex<Option<Arc<BTreeSet<Name>>>>,
    has_revealed: AtomicBool,
    skips_outcome: AtomicBool,
}

impl Caller {
    pub(crate) fn new(
        identity: Identity,
        address: Option<IpAddr>,
        trail: Option<AuditTrail>,
    ) -> Self {
        Self {
            identity,
            address,
            trail,
            ..Self::default()
        }
    }

    /// The same caller, without the `reveal` permission if `hides_identifiers` is set.
    pub(crate) fn hiding_identifiers(mut self, hides_identifiers: bool) -> Self {
        self.hides_identifiers = hides_identifiers;
        self
    }

    /// The authenticated user or token; `None` on an open server and before a login.
    pub(crate) fn principal(&self) -> Option<&Principal> {
        match &self.identity {
            Identity::Known(principal) => Some(principal),
            Identity::Unrestricted | Identity::Anonymous => None,
        }
    }

    /// The name in logs and audit records.
    pub(crate) fn actor(&self) -> &str {
        self.principal().map_or("anonymous", |known| &known.actor)
    }

    /// The client's IP address, also if another coordinator forwarded the request.
    pub(crate) fn address(&self) -> Option<IpAddr> {
        self.address
    }

    /// The request ID in the audit records; empty if this coordinator does not audit the request.
    pub(crate) fn request_id(&self) -> &str {
        self.trail.as_ref().map_or("", |trail| &trail.request_id)
    }

    pub(crate) fn allows(&self, permission: Permission) -> bool {
        match &self.identity {
            _ if self.hides_identifiers && permission == Permission::Reveal => false,
            Identity::Unrestricted => true,
            Identity::Anonymous => false,
            Identity::Known(principal) => principal.grant.allows(permission),
        }
    }

    /// Checks a permission.
    ///
    /// # Errors
    /// PermissionDenied, naming the permission.
    pub(crate) fn require(&self, permission: Permission) -> Result<()> {
        if self.allows(permission) {
            return Ok(());
        }
        let advice = match self.row_scope() {
            Some(_) if !permission.respects_scope() => "it is not available with a row scope",
            _ => "ask an admin to grant it",
        };
        let actor = self.actor();
        let message = format!("`{actor}` lacks the `{permission}` permission: {advice}");
        let diagnostic = Diagnostic::new("missing_permission").with("permission", permission);
        Err(Error::new(ErrorKind::PermissionDenied, message).with_diagnostic(diagnostic))
    }

    /// The highest label of the data that the caller may see.
    pub(crate) fn label_limit(&self) -> Label {
        let mut limit = match &self.identity {
            Identity::Unrestricted => Label::HIGHEST,
            Identity::Anonymous => Label::LOWEST,
            Identity::Known(principal) => principal.grant.label_limit(),
        };
        limit.identifying &= !self.hides_identifiers;
        limit
    }

    /// The expression for the only people whom the caller may see.
    pub(crate) fn row_scope(&self) -> Option<&str> {
        self.principal()?.grant.scope.as_deref()
    }

    /// Whether the caller may see figures about all people, such as the statistics of a tag.
    pub(crate) fn sees_statistics(&self) -> bool {
        self.row_scope().is_none() && self.allows(Permission::Count)
    }

    /// Adds a detail to the request's audit record. Never pass a secret or an identifier value.
    pub(crate) fn note(&self, key: &str, value: impl ToString) {
        if self.trail.is_some() {
            let value = shortened(value.to_string());
            self.details.lock().insert(key.to_owned(), value);
        }
    }

    /// Sets the request's query text, unless it is set already.
    pub(crate) fn note_query(&self, text: impl FnOnce() -> String) {
        self.query.get_or_init(text);
    }

    /// Records tags that the caller chose to read, for their usage counts.
    pub(crate) fn note_tags<'t>(&self, tags: impl Iterator<Item = &'t Name>) {
        Arc::make_mut(self.tags.lock().get_or_insert_default()).extend(tags.cloned());
    }

    /// As [`Self::note_tags`], without a copy if the request has read no other tags.
    pub(crate) fn note_shared_tags(&self, tags: &Arc<BTreeSet<Name>>) {
        match &mut *self.tags.lock() {
            Some(noted) => Arc::make_mut(noted).extend(tags.iter().cloned()),
            none => *none = Some(Arc::clone(tags)),
        }
    }

    pub(crate) fn take_tags(&self) -> Option<Arc<BTreeSet<Name>>> {
        self.tags.lock().take()
    }

    pub(crate) fn has_query(&self) -> bool {
        self.query.get().is_some()
    }

    /// Marks the response as containing raw identifiers.
    pub(crate) fn note_reveal(&self) {
        self.has_revealed.store(true, Ordering::Relaxed);
    }

    /// Skips the audit record that would be written when this request ends.
    pub(crate) fn skip_outcome(&self) {
        self.skips_outcome.store(true, Ordering::Relaxed);
    }

    /// Adds a successful lookup to the audit record that groups the caller's lookups of this
    /// second. The request also gets its own record only if it reveals identifiers, because that
    /// record must be durable.
    pub(crate) fn record_lookup(&self, lookup: Lookup<'_>) {
        let Some(trail) = &self.trail else {
            return;
        };
        let event = self.event(trail, Category::View, "ok");
        trail.access.audit.record_lookup(event, lookup);
        if !self.has_revealed.load(Ordering::Relaxed) {
            self.skip_outcome();
            return;
        }
        let oneids = Vec::from_iter(lookup.people.iter().map(ToString::to_string));
        self.note("people", oneids.len());
        self.note("oneids", oneids.join(","));
        self.note("tags", lookup.tags.join(","));
    }

    /// The request's query text without its literals.
    pub(crate) fn redacted_query(&self) -> Option<String> {
        Some(shortened(redact_literals(self.query.get()?)))
    }

    /// Durably records that a change or an export is about to start, so that none goes unrecorded
    /// if this node fails. Does nothing for other requests.
    ///
    /// # Errors
    /// Unavailable if the record cannot be stored; the change must not be made then.
    pub(crate) async fn record_start(&self) -> Result<()> {
        let category = self.trail.as_ref().and_then(|trail| trail.category);
        let (Some(trail), Some(category @ (Category::Change | Category::Export))) =
            (&self.trail, category)
        else {
            return Ok(());
        };
        let event = self.event(trail, category, "started");
        let recorded = trail.access.audit.record_durably(event).await;
        recorded.map_err(|error| unrecorded(ErrorKind::Unavailable, &error))
    }

    /// Records how the request ended: durably if it changed something, revealed identifiers or
    /// began an export, and in the next group commit otherwise.
    ///
    /// # Errors
    /// If a durable record cannot be stored; the response must not be sent then.
    pub(crate) async fn record_outcome(&self, failure: Option<ErrorKind>) -> Result<()> {
        let is_skipped = self.skips_outcome.load(Ordering::Relaxed);
        let Some(trail) = self.trail.as_ref().filter(|_| !is_skipped) else {
            return Ok(());
        };
        let has_revealed = failure.is_none() && self.has_revealed.load(Ordering::Relaxed);
        let category = match (trail.category, failure) {
            (Some(Category::Login), _) => Category::Login,
            (_, Some(ErrorKind::PermissionDenied | ErrorKind::Unauthenticated)) => Category::Denied,
            (Some(Category::View), _) if has_revealed => Category::Reveal,
            (Some(category), _) => category,
            (None, _) => return Ok(()),
        };
        if has_revealed {
            self.note("identifiers", "raw");
        }
        let event = self.event(trail, category, failure.map_or("ok", ErrorKind::name));
        let kind = match (category, failure) {
            // The change may have been made, as after a timeout.
            (Category::Change, _) => ErrorKind::Timeout,
            (Category::Reveal | Category::Export, None) => ErrorKind::Unavailable,
            _ => {
                trail.access.audit.record(event);
                return Ok(());
            }
        };
        let recorded = trail.access.audit.record_durably(event).await;
        recorded.map_err(|error| unrecorded(kind, &error))
    }

    fn event(&self, trail: &AuditTrail, category: Category, outcome: &str) -> AuditEvent {
        let mut details = self.details.lock().clone();
        details.extend(self.redacted_query().map(|text| ("query".to_owned(), text)));
        AuditEvent {
            actor: self.actor().to_owned(),
            token_id: self.principal().and_then(|known| known.token_id.clone()),
            address: self.address.map(|address| address.to_string()),
            request_id: trail.request_id.clone(),
            action: trail.action.to_owned(),
            category,
            outcome: outcome.to_owned(),
            details,
        }
    }
}

fn shortened(mut text: String) -> String {
    if let Some((end, _)) = text.char_indices().nth(DETAIL_CHARS_MAX) {
        text.truncate(end);
        text.push('…');
    }
    text
}

fn unrecorded(kind: ErrorKind, error: &dyn std::error::Error) -> Error {
    tracing::warn!(error = %tagma_core::error::chain(error), "cannot write the audit log");
    let message = message!(
        "audit_unavailable",
        "the audit log cannot be written, and this request requires a record: try again"
    );
    Error::new(kind, message)
}
