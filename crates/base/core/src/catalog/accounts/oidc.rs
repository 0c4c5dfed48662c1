//! What the OIDC provider last confirmed about each of its users.
//!
//! A request is authorized by its token. These entries authorize the work that continues without
//! one: deliveries, campaigns and change requests. A provider does not report that it has removed a
//! user, so each entry expires unless a newer token renews it.

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use crate::access::Grant;

/// The users who have signed in through OIDC.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OidcUsers {
    /// Users by the value of their name claim.
    pub users: OrdMap<String, OidcUser>,
    /// The end of the grace period after an upgrade. Until then, the author of a delivery who is
    /// not in `users` keeps the role that an older version stored with it. `None`: not started yet.
    pub grace_ends_at: Option<i64>,
}

/// What the provider last confirmed about one user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OidcUser {
    /// What the user may do.
    pub access: OidcAccess,
    /// When the provider issued the claims, or when an admin deleted the user.
    pub confirmed_at: i64,
    /// The time from which the entry authorizes nothing.
    pub expires_at: i64,
}

/// The result of mapping a user's claims.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OidcAccess {
    /// The claims match a rule of the server's settings.
    Granted {
        /// The role and row scope.
        grant: Grant,
        /// The rule's fingerprint. The grant is void once the settings no longer have the rule.
        rule: String,
    },
    /// The claims give no access.
    Denied,
    /// An admin deleted the user, which revokes the tokens issued until then.
    Deleted,
}

/// One change to [`OidcUsers`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum OidcChange {
    /// Stores what the provider confirmed about a user, unless a newer confirmation is stored.
    Record {
        /// The value of the name claim.
        name: String,
        /// What the provider confirmed.
        user: Box<OidcUser>,
    },
    /// Starts the grace period of [`OidcUsers::grace_ends_at`], unless it has been started.
    StartGrace {
        /// The end of the grace period.
        ends_at: i64,
    },
}

impl OidcUser {
    /// The grant, if the claims gave one.
    pub fn grant(&self) -> Option<&Grant> {
        match &self.access {
            OidcAccess::Granted { grant, .. } => Some(grant),
            OidcAccess::Denied | OidcAccess::Deleted => None,
        }
    }
}

impl OidcUsers {
    /// Whether nothing has been stored.
    pub fn is_empty(&self) -> bool {
        self.users.is_empty() && self.grace_ends_at.is_none()
    }

    /// Whether, at `now`, an author who is not in `users` keeps the role stored with a delivery.
    pub fn is_in_grace(&self, now: i64) -> bool {
        self.grace_ends_at.is_none_or(|end| now < end)
    }

    pub(super) fn apply(&mut self, change: &OidcChange) {
        match change {
            OidcChange::StartGrace { ends_at } => {
                self.grace_ends_at.get_or_insert(*ends_at);
            }
            OidcChange::Record { name, user } => {
                let mut user = OidcUser::clone(user);
                if let Some(stored) = self.users.get(name) {
                    if stored.confirmed_at > user.confirmed_at {
                        return;
                    }
                    // A denial must outlast the older tokens that it overrules.
                    if user.grant().is_none() {
                        user.expires_at = user.expires_at.max(stored.expires_at);
                    }
                }
                self.users.insert(name.clone(), user);
            }
        }
    }

    /// Removes the users whose confirmation expired before `cutoff`. It does nothing in the grace
    /// period, when a removed user would get back the role that is stored with a delivery.
    pub(super) fn prune(&mut self, cutoff: i64) {
        if self.is_in_grace(cutoff) {
            return;
        }
        let users = self.users.iter();
        let expired = users.filter(|(_, user)| user.expires_at < cutoff);
        for name in Vec::from_iter(expired.map(|(name, _)| name.clone())) {
            self.users.remove(&name);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        access::Role,
        catalog::accounts::{AccountChange, Accounts},
    };

    fn granted(scope: &str) -> OidcAccess {
        let grant = Grant {
            scope: Some(scope.to_owned()),
            ..Grant::of(Role::Marketer)
        };
        let rule = "r".to_owned();
        OidcAccess::Granted { grant, rule }
    }

    fn record(access: OidcAccess, confirmed_at: i64, expires_at: i64) -> OidcChange {
        let user = Box::new(OidcUser {
            access,
            confirmed_at,
            expires_at,
        });
        let name = "ann".to_owned();
        OidcChange::Record { name, user }
    }

    #[test]
    fn the_newest_claims_decide_and_their_scope_is_protected() {
        let mut accounts = Accounts::default();
        for (access, confirmed_at, expected) in [
            (granted("a"), 10, vec!["a"]),
            (granted("b"), 20, vec!["b"]),
            (granted("a"), 10, vec!["b"]),
            (OidcAccess::Denied, 30, vec![]),
            (granted("b"), 20, vec![]),
            (granted("c"), 40, vec!["c"]),
        ] {
            let change = AccountChange::Oidc(record(access, confirmed_at, 100));
            accounts.apply(&change, 50);
            assert_eq!(Vec::from_iter(accounts.scopes()), expected);
            assert!(!accounts.is_empty());
        }
    }

    #[test]
    fn a_denial_outlasts_older_tokens_and_the_grace_period() {
        let mut users = OidcUsers::default();
        users.apply(&record(granted("a"), 10, 500));
        users.apply(&record(OidcAccess::Denied, 20, 100));
        assert_eq!(users.users["ann"].expires_at, 500);
        users.apply(&OidcChange::StartGrace { ends_at: 600 });
        users.apply(&OidcChange::StartGrace { ends_at: 900 });
        users.prune(599);
        assert_eq!(users.users.len(), 1);
        users.prune(600);
        assert!(users.users.is_empty() && !users.is_in_grace(600));
    }
}
