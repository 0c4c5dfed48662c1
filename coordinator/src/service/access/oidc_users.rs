//! Stores, lists and deletes the users of the OIDC provider.

use std::time::Duration;

use tagma_core::{
    ErrorKind,
    catalog::{
        MIN_SERVING_LEVEL, RequestId,
        accounts::{AccountChange, OidcAccess, OidcChange, OidcUser},
    },
    message,
};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::{
    accounts::{AccountService, principal},
    grants::check_within,
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::{
        Context,
        authn::{Caller, OIDC_PREFIX, SignIn, expiry_of, grant_in_effect},
    },
};

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// An OIDC user in the list of users.
pub(crate) struct OidcUserEntry {
    pub(crate) actor: String,
    pub(crate) user: OidcUser,
    /// Whether the user's deliveries can run with the stored grant.
    pub(crate) is_active: bool,
}

impl AccountService {
    /// Stores what a verified OIDC token says about its user: their access, and when it expires.
    pub(crate) async fn store_sign_in(&self, sign_in: &SignIn) -> Result<()> {
        self.store_oidc_user(&sign_in.name, sign_in.user.clone(), None)
            .await
    }

    /// The OIDC users by name, except those who were deleted.
    pub(crate) fn oidc_users(&self) -> Vec<OidcUserEntry> {
        let (catalog, settings, now) = (self.context.catalog(), self.context.oidc(), now_micros());
        let known = &catalog.accounts.oidc;
        let users = known.users.iter();
        let users = users.filter(|(_, user)| user.access != OidcAccess::Deleted);
        let entries = users.map(|(name, user)| OidcUserEntry {
            actor: format!("{OIDC_PREFIX}{name}"),
            user: user.clone(),
            is_active: grant_in_effect(known, settings, name, None, now).is_ok(),
        });
        entries.collect()
    }

    /// Whether `actor` is an OIDC user who is stored in the catalog, or whom a catalog record, such
    /// as a campaign of an older version, names as its author.
    pub(crate) fn knows_oidc_user(&self, actor: &str) -> bool {
        let Some(name) = actor.strip_prefix(OIDC_PREFIX) else {
            return false;
        };
        let (catalog, author) = (self.context.catalog(), format!("\"{actor} ("));
        let mut records = catalog.records.values();
        catalog.accounts.oidc.users.contains_key(name)
            || records.any(|record| record.body.contains(&author))
    }

    /// Marks an OIDC user as deleted, which revokes the tokens issued so far and stops the user's
    /// deliveries.
    pub(super) async fn delete_oidc_user(
        &self,
        caller: &Caller,
        name: &str,
        id: Option<RequestId>,
    ) -> Result<()> {
        let (principal, catalog) = (principal(caller)?, self.context.catalog());
        if !self.knows_oidc_user(&format!("{OIDC_PREFIX}{name}")) {
            let message = message!(
                "unknown_oidc_user",
                "no OIDC user with this name has signed in: see `tagma user list`"
            );
            return Err(Error::new(ErrorKind::NotFound, message));
        }
        let stored = catalog.accounts.oidc.users.get(name);
        if let Some(grant) = stored.and_then(OidcUser::grant) {
            check_within(&principal.grant, grant)?;
        }
        // An earlier leader's clock may have been ahead.
        let now = now_micros().max(stored.map_or(0, |stored| stored.confirmed_at));
        let lifetime = self.context.oidc().map(|oidc| oidc.grant_lifetime);
        let user = OidcUser {
            access: OidcAccess::Deleted,
            confirmed_at: now,
            expires_at: expiry_of(now, lifetime.unwrap_or_default()),
        };
        self.store_oidc_user(name, user, id).await
    }

    async fn store_oidc_user(
        &self,
        name: &str,
        user: OidcUser,
        id: Option<RequestId>,
    ) -> Result<()> {
        let (name, user) = (name.to_owned(), Box::new(user));
        let change = AccountChange::Oidc(OidcChange::Record { name, user });
        self.propose(change, id).await
    }
}

/// Starts the grace period in which the OIDC authors of an older version's deliveries must sign in
/// again. Runs on every coordinator with OIDC until the period has started; only the leader acts.
pub(crate) async fn start_oidc_grace(context: Context, stop: CancellationToken) {
    let Some(lifetime) = context.oidc().map(|oidc| oidc.grant_lifetime) else {
        return;
    };
    let accounts = AccountService::new(context.clone());
    while !stop.is_cancelled() && context.catalog().accounts.oidc.grace_ends_at.is_none() {
        let is_leader = context.raft.leadership().borrow().is_leader;
        if is_leader && context.catalog().level >= MIN_SERVING_LEVEL {
            let ends_at = expiry_of(now_micros(), lifetime);
            let change = AccountChange::Oidc(OidcChange::StartGrace { ends_at });
            if let Err(error) = accounts.propose(change, None).await {
                warn!(%error, "failed to start the grace period of OIDC authors, will retry");
            }
        }
        stop.run_until_cancelled(sleep(POLL_INTERVAL)).await;
    }
}
