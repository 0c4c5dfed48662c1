//! Erasing people, and lifting a suppression.
//!
//! The request is stored before the entry that hides the people, and the entry's idempotency key
//! derives from the request's ID. After a crash in between, the catalog therefore shows whether
//! the entry was committed, and no erasure is left without a receipt.

use tagma_core::{ErrorKind, LogIndex, OneId, catalog::RequestId, message};
use tagma_identity::{IdentifierHash, Suppression};

use crate::{
    CopyKind, Entry, ErasureView, Error, Hide, Host, Outcome, Request, Result, SuppressionMode,
    Target,
    copies::with_channels,
    request::REQUEST_PREFIX,
    state::open_request,
    status::view,
    target::{ResolvedTarget, identifiers_of},
};

/// Maximum length of a reference, in characters.
const REFERENCE_CHARS_MAX: usize = 100;

/// Maximum number of requests that are not completed. Every Raft snapshot contains them.
pub(crate) const OPEN_REQUESTS_MAX: usize = 20_000;

/// How people are erased.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EraseOptions {
    /// The confirmation of a preview; empty: the people are not checked.
    pub confirmation: String,
    /// Which later rows are dropped.
    pub suppression: SuppressionMode,
    /// Whether identifiers of no person are suppressed too.
    pub block_unknown: bool,
    /// A ticket number or similar for the receipt.
    pub reference: String,
    /// The idempotency key; must not be empty.
    pub request_id: String,
}

/// The result of [`erase`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Erased {
    /// `None`: nothing was left to erase.
    pub erasure: Option<ErasureView>,
    /// All entries, in order.
    pub entries: Vec<Entry>,
}

/// Hides people at every log index, and stores the request that a purge completes.
///
/// # Errors
/// NotFound or Invalid if no entry refers to a person or an earlier erasure; Conflict if the
/// people differ from the preview; those of the host.
#[tagma_macros::boxed]
pub async fn erase(host: &dyn Host, target: &Target, options: &EraseOptions) -> Result<Erased> {
    check_options(target, options)?;
    let (id, state) = (erasure_id(host, target, options), host.state());
    let _claim = state.claim(&id)?;
    let earlier = open_request(&host.catalog(), &id)?;
    let earlier = match earlier {
        Some(request) => record_entry(host, request).await?,
        None => None,
    };
    let resolved = ResolvedTarget::new(host, target).await?;
    let (request, entries) = match earlier {
        Some(request) => (Some(request), resolved.entries(Outcome::Found, &[])),
        None => {
            let mut blocked = resolved.unowned(&|old| is_blocked(old, options));
            blocked.extend(resolved.other_forms(options.suppression != SuppressionMode::None));
            blocked.sort_unstable();
            blocked.dedup();
            let entries = resolved.entries(Outcome::Erased, &blocked);
            if blocked.is_empty() && resolved.people().is_empty() {
                check_known(&entries)?;
                (None, entries)
            } else {
                let request = hide(host, id, &resolved, blocked, options).await?;
                (Some(request), entries)
            }
        }
    };
    // Also if nothing was left: the earlier request may have failed at this point.
    host.sync_erasure_log().await?;
    let erasure = request.map(|request| view(host, request)).transpose()?;
    Ok(Erased { erasure, entries })
}

/// Stores the index of the entry that hid a request's people. `None`: there is no such entry.
pub(crate) async fn record_entry(host: &dyn Host, mut request: Request) -> Result<Option<Request>> {
    if request.index.is_none() {
        request.index = host.hidden_at(&request.entry_key());
        if request.index.is_none() {
            return Ok(None);
        }
        request.store(host).await?;
    }
    Ok(Some(request))
}

async fn hide(
    host: &dyn Host,
    id: String,
    resolved: &ResolvedTarget,
    mut blocked: Vec<IdentifierHash>,
    options: &EraseOptions,
) -> Result<Request> {
    let is_confirmed = !options.confirmation.is_empty();
    if is_confirmed && options.confirmation != resolved.confirmation(host) {
        let message = message!(
            "erasure_people_changed",
            "the people have changed since the preview, and nothing was erased: preview them again"
        );
        return Err(Error::new(ErrorKind::Conflict, message));
    }
    check_capacity(host)?;
    let people = resolved.people();
    let oneids: Vec<OneId> = people.iter().map(|person| person.oneid).collect();
    let mut identifiers = identifiers_of(&people);
    blocked.extend(resolved.undone());
    identifiers.extend(&blocked);
    let dead_letters = host.dead_letters(&identifiers).await?;
    let copies = host.copies_of(&oneids, &identifiers).await?;
    let sets = host.set_search(&people).await?;
    let mentions = host.mention_search(&people).await;
    let now = host.now();
    let mut request = Request {
        id,
        requested_by: host.author().unwrap_or_default(),
        reference: options.reference.trim().to_owned(),
        suppression: options.suppression,
        people: people.len() as u64,
        identifiers: identifiers.len() as u64,
        dead_letters: dead_letters.len() as u64,
        requested: now,
        deadline: now + host.state().deadline_micros(),
        // Until the sets are searched, and if that fails, any of them may have the people.
        copies: with_channels(&copies, sets.channels.into_iter().map(|name| (name, 0))),
        ..Request::default()
    };
    request.copies.extend(mentions.unsearched);
    let hide = Hide {
        people: people.into_iter().cloned().collect(),
        is_confirmed,
        blocked,
        suppression: options.suppression.at(now),
        dead_letters,
    };
    request.store(host).await?;
    match host.hide(hide, request.entry_key()).await {
        Ok(index) => request.index = Some(index),
        Err(error) => {
            // After any other error, the entry may still be committed.
            if matches!(error.kind(), ErrorKind::Conflict | ErrorKind::Invalid) {
                request.delete(host).await?;
            }
            return Err(error);
        }
    }
    match sets.recipients.await {
        Ok(channels) => request.copies = with_channels(&copies, channels),
        Err(error) => tracing::warn!(%error, "cannot search the synced sets for erased people"),
    }
    request
        .copies
        .retain(|copy| copy.kind != CopyKind::UnsearchedTable);
    request.copies.extend(mentions.found.await);
    request.store(host).await?;
    Ok(request)
}

/// Whether a request suppresses an identifier of no person, given its current suppression.
fn is_blocked(current: Option<Suppression>, options: &EraseOptions) -> bool {
    match current {
        None => options.block_unknown,
        Some(Suppression::Before(_)) => options.suppression == SuppressionMode::Permanent,
        Some(Suppression::Permanent) => false,
    }
}

/// The same for a retry, and different if the idempotency key is reused for other people.
fn erasure_id(host: &dyn Host, target: &Target, options: &EraseOptions) -> String {
    let mut bytes = b"erasure".to_vec();
    let parts = [&options.request_id, &target.list].into_iter();
    for part in parts.chain(&target.people) {
        bytes.extend((part.len() as u64).to_le_bytes());
        bytes.extend(part.as_bytes());
    }
    hex::encode(&host.keyed_hash(&bytes)[..8])
}

fn check_options(target: &Target, options: &EraseOptions) -> Result<()> {
    let reference = options.reference.trim().to_lowercase();
    // Shorter values, such as the customer number 42, occur in ticket numbers by chance.
    let is_quoted = |person: &String| match person.split_once(':') {
        Some((_, value)) => value.len() >= 6 && reference.contains(&value.to_lowercase()),
        None => false,
    };
    let message = if reference.chars().count() > REFERENCE_CHARS_MAX {
        message!(
            "erasure_reference_too_long",
            "the reference can have at most {limit} characters",
            limit = REFERENCE_CHARS_MAX
        )
    } else if !reference.is_empty() && target.people.iter().any(is_quoted) {
        message!(
            "erasure_reference_is_personal",
            "the reference is kept on the receipt, so it must not contain an erased identifier"
        )
    } else if options.block_unknown && options.suppression == SuppressionMode::None {
        message!(
            "erasure_blocks_without_suppression",
            "unknown identifiers cannot be blocked without suppression: choose another mode"
        )
    } else {
        return Ok(());
    };
    Err(Error::new(ErrorKind::Invalid, message))
}

/// Fails unless an entry that erases nothing was erased before.
fn check_known(entries: &[Entry]) -> Result<()> {
    let has = |outcome| entries.iter().any(|entry| entry.outcome == outcome);
    if has(Outcome::AlreadyErased) {
        return Ok(());
    }
    let problem = entries.iter().find_map(|entry| entry.problem.clone());
    if let Some(problem) = problem.filter(|_| !has(Outcome::Unknown)) {
        return Err(Error::new(ErrorKind::Invalid, problem));
    }
    let message = message!(
        "erasure_people_unknown",
        "no person was found, and nothing was erased: the identifiers are unknown, or were erased \
         without suppression"
    );
    Err(Error::new(ErrorKind::NotFound, message))
}

fn check_capacity(host: &dyn Host) -> Result<()> {
    if host.catalog().records_under(REQUEST_PREFIX).count() < OPEN_REQUESTS_MAX {
        return Ok(());
    }
    let message = message!(
        "too_many_erasures",
        "{limit} erasures are waiting for their purge, which is the maximum: let the purge finish, \
         and erase many people in one request",
        limit = OPEN_REQUESTS_MAX
    );
    Err(Error::new(ErrorKind::Exhausted, message))
}

/// Lifts the suppression of `type:value`, and returns the index from which its rows are accepted.
///
/// # Errors
/// NotFound if it is not suppressed; those of the host.
#[tagma_macros::boxed]
pub async fn unblock(host: &dyn Host, identifier: &str, request: RequestId) -> Result<LogIndex> {
    let (forms, is_suppressed) = host.suppressed(identifier).await?;
    if !is_suppressed && !host.catalog().requests.contains_key(&request) {
        let message = message!(
            "identifier_not_suppressed",
            "{identifier} is not suppressed",
            identifier
        );
        return Err(Error::new(ErrorKind::NotFound, message));
    }
    let index = host.lift(forms, request).await?;
    host.sync_erasure_log().await?;
    Ok(index)
}
