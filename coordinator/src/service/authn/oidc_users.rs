//! The rules for the catalog's OIDC users: when a token changes an entry, and what an entry allows.

use std::time::Duration;

use tagma_auth::{AuthError, OidcIdentity, OidcSettings};
use tagma_core::{
    access::{Grant, Role},
    catalog::accounts::{OidcAccess, OidcUser, OidcUsers},
};

/// The prefix of an OIDC user's actor name.
pub(crate) const OIDC_PREFIX: &str = "oidc:";

/// An unchanged grant is renewed at most this many times per `--oidc-grant-lifetime`, which bounds
/// the log entries of a client that gets a new token for each request.
const RENEWALS_PER_LIFETIME: u32 = 100;

/// A new entry for an OIDC user.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct SignIn {
    pub(crate) name: String,
    pub(crate) user: OidcUser,
    /// Whether the user's access is unchanged, so that only the stored entry's times change.
    pub(crate) is_renewal: bool,
}

/// The time `lifetime` after `start`, in microseconds.
pub(crate) fn expiry_of(start: i64, lifetime: Duration) -> i64 {
    start.saturating_add(lifetime.as_micros().try_into().unwrap_or(i64::MAX))
}

/// The OIDC user entry to store for a verified token; `None` if the catalog needs no change.
///
/// # Errors
/// `Revoked` if an admin has revoked the token.
pub(super) fn new_entry(
    users: &OidcUsers,
    settings: &OidcSettings,
    identity: &OidcIdentity,
) -> Result<Option<SignIn>, AuthError> {
    let lifetime = settings.grant_lifetime;
    let user = OidcUser {
        access: match identity.grant.clone() {
            Ok((grant, rule)) => OidcAccess::Granted { grant, rule },
            Err(_) => OidcAccess::Denied,
        },
        confirmed_at: identity.confirmed_at,
        expires_at: expiry_of(identity.confirmed_at, lifetime).max(identity.expires_at),
    };
    let stored = users.users.get(&identity.name);
    let is_renewal = stored.is_some_and(|stored| stored.access == user.access);
    let is_needed = match stored {
        Some(stored)
            if stored.access == OidcAccess::Deleted
                && identity.issued_at <= stored.confirmed_at =>
        {
            return Err(AuthError::Revoked);
        }
        Some(stored) if stored.confirmed_at > user.confirmed_at => false,
        Some(stored) if is_renewal => {
            let change = Duration::from_micros(stored.expires_at.abs_diff(user.expires_at));
            let is_later = user.confirmed_at > stored.confirmed_at;
            (is_later || user.expires_at > stored.expires_at)
                && change > lifetime / RENEWALS_PER_LIFETIME
        }
        Some(_) => true,
        // After the grace period, a user without an entry has no access anyway.
        None => user.grant().is_some() || users.is_in_grace(user.confirmed_at),
    };
    Ok(is_needed.then(|| SignIn {
        name: identity.name.clone(),
        user,
        is_renewal,
    }))
}

/// The grant with which the deliveries of the OIDC user `name` run at `now`. `stored_role` is the
/// role that the user had when creating them.
///
/// # Errors
/// The reason, worded to complete the sentence "the author …".
pub(crate) fn grant_in_effect(
    users: &OidcUsers,
    settings: Option<&OidcSettings>,
    name: &str,
    stored_role: Option<Role>,
    now: i64,
) -> Result<Grant, &'static str> {
    const EXPIRED: &str = "has not signed in within --oidc-grant-lifetime, and must sign in again";
    const REMAPPED: &str = "must sign in again, because the OIDC settings have changed";
    let mut rules = settings.into_iter().flat_map(|settings| &settings.rules);
    let Some(user) = users.users.get(name) else {
        let role = stored_role
            .filter(|_| users.is_in_grace(now))
            .ok_or(EXPIRED)?;
        let is_mapped = rules.any(|rule| rule.role == role && rule.scope.is_none());
        return is_mapped.then(|| Grant::of(role)).ok_or(REMAPPED);
    };
    match &user.access {
        OidcAccess::Deleted => Err("has been deleted"),
        OidcAccess::Denied => Err("no longer has access at the OIDC provider"),
        OidcAccess::Granted { .. } if now >= user.expires_at => Err(EXPIRED),
        OidcAccess::Granted { grant, rule } => {
            let is_mapped = rules.any(|current| current.fingerprint() == *rule);
            is_mapped.then(|| grant.clone()).ok_or(REMAPPED)
        }
    }
}

#[cfg(test)]
mod tests {
    use tagma_auth::{OidcRule, ScopeTemplate};

    use super::*;

    const LIFETIME: i64 = 100_000;

    fn settings() -> OidcSettings {
        let rules = [Role::Marketer, Role::Staff].map(|role| OidcRule {
            value: role.name().to_owned(),
            role,
            scope: None,
        });
        OidcSettings {
            issuer: String::new(),
            audience: String::new(),
            username_claim: String::new(),
            role_claim: String::new(),
            rules: rules.into(),
            grant_lifetime: Duration::from_micros(LIFETIME as u64),
        }
    }

    fn token(role: Option<Role>, issued_at: i64) -> OidcIdentity {
        let rules = settings().rules;
        let rule = rules.iter().find(|rule| Some(rule.role) == role);
        let grant = rule.map(|rule| (Grant::of(rule.role), rule.fingerprint()));
        OidcIdentity {
            name: "ann".to_owned(),
            grant: grant.ok_or(AuthError::NoRowScope(String::new())),
            issued_at,
            confirmed_at: issued_at,
            expires_at: issued_at + 10,
        }
    }

    /// Stores the entry that results from `token`, if there is one, and returns whether there was.
    fn present(users: &mut OidcUsers, token: &OidcIdentity) -> bool {
        let entry = new_entry(users, &settings(), token).expect("not revoked");
        entry
            .map(|new| users.users.insert(new.name, new.user))
            .is_some()
    }

    /// The role of a delivery that Ann created as a marketer.
    fn role_at(users: &OidcUsers, settings: &OidcSettings, now: i64) -> Option<Role> {
        let grant = grant_in_effect(users, Some(settings), "ann", Some(Role::Marketer), now);
        grant.ok().map(|grant| grant.role)
    }

    #[test]
    fn deliveries_follow_the_newest_token_until_the_grant_expires() {
        let (mut users, settings) = (OidcUsers::default(), settings());
        let (marketer, staff) = (Some(Role::Marketer), Some(Role::Staff));
        for (role, issued_at, is_stored, expected) in [
            (marketer, 0, true, marketer),
            (marketer, 1_000, false, marketer),
            (marketer, 1_001, true, marketer),
            (staff, 1_002, true, staff),
            (marketer, 1_001, false, staff),
            (None, 1_003, true, None),
            (staff, 1_002, false, None),
            (marketer, 2_000, true, marketer),
        ] {
            assert_eq!(present(&mut users, &token(role, issued_at)), is_stored);
            assert_eq!(role_at(&users, &settings, 2_000), expected, "{issued_at}");
        }
        assert_eq!(role_at(&users, &settings, 1_999 + LIFETIME), marketer);
        assert_eq!(role_at(&users, &settings, 2_000 + LIFETIME), None);

        // A token that outlives the lifetime keeps its holder's deliveries running.
        let mut long = token(marketer, 2_000);
        long.expires_at = 5 * LIFETIME;
        assert!(present(&mut users, &long) && !present(&mut users, &token(marketer, 2_000)));
        assert_eq!(role_at(&users, &settings, 4 * LIFETIME), marketer);
    }

    #[test]
    fn a_changed_rule_voids_its_grants_and_older_authors_have_a_grace_period() {
        let mut users = OidcUsers {
            grace_ends_at: Some(50),
            ..OidcUsers::default()
        };
        let mut scoped = settings();
        scoped.rules[0].scope = ScopeTemplate::parse("vip").ok();
        assert_eq!(role_at(&users, &settings(), 49), Some(Role::Marketer));
        assert_eq!(role_at(&users, &settings(), 50), None);
        assert_eq!(role_at(&users, &scoped, 49), None);
        assert!(present(&mut users.clone(), &token(None, 49)));
        assert!(!present(&mut users, &token(None, 50)));

        present(&mut users, &token(Some(Role::Marketer), 60));
        assert_eq!(role_at(&users, &settings(), 60), Some(Role::Marketer));
        assert_eq!(role_at(&users, &scoped, 60), None);
        assert!(grant_in_effect(&users, None, "ann", None, 60).is_err());
    }

    #[test]
    fn a_deletion_revokes_only_the_tokens_that_were_issued_before_it() {
        let mut users = OidcUsers::default();
        let deleted = OidcUser {
            access: OidcAccess::Deleted,
            confirmed_at: 10,
            expires_at: LIFETIME,
        };
        users.users.insert("ann".to_owned(), deleted);
        let mut old = token(Some(Role::Staff), 10);
        old.confirmed_at = 20;
        assert_eq!(
            new_entry(&users, &settings(), &old),
            Err(AuthError::Revoked)
        );
        assert_eq!(role_at(&users, &settings(), 20), None);
        assert!(present(&mut users, &token(Some(Role::Staff), 11)));
    }
}
