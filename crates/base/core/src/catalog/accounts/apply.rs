//! Applies changes to users and tokens, and enforces their invariants.

use super::{
    change::{AccountChange, UserUpdate},
    oidc::OidcChange,
    state::{Accounts, SecretHash, Token, User, check_account_name},
};
use crate::{
    Message,
    catalog::{Outcome, Refusal},
    error::ErrorKind,
    message,
};

/// How long an expired or revoked token is kept, so that its holder gets a precise error.
pub(super) const ENDED_TOKEN_RETENTION_MICROS: i64 = 7 * 24 * 60 * 60 * 1_000_000;

/// Maximum number of sessions of one user, and also of their personal tokens.
pub(super) const TOKENS_PER_USER_MAX: usize = 100;

impl Accounts {
    /// Applies one change at the time `stamp`. A rejected change leaves the state as it was.
    pub fn apply(&mut self, change: &AccountChange, stamp: i64) -> Outcome {
        let outcome = self.apply_without_pruning(change, stamp);
        if !outcome.is_refusal() {
            self.prune(stamp);
        }
        outcome
    }

    /// Like [`Self::apply`], but removes ended tokens only for a change that carries its own time,
    /// and by that time. After a clock was ahead, `stamp` stays ahead and would end every new
    /// token.
    pub(in crate::catalog) fn apply_by_own_time(
        &mut self,
        change: &AccountChange,
        stamp: i64,
    ) -> Outcome {
        let time = match change {
            AccountChange::CreateToken { token, .. } => token.created_at,
            AccountChange::Oidc(OidcChange::Record { user, .. }) => user.confirmed_at,
            _ => return self.apply_without_pruning(change, stamp),
        };
        self.apply(change, time.min(stamp))
    }

    fn apply_without_pruning(&mut self, change: &AccountChange, stamp: i64) -> Outcome {
        let mut next = self.clone();
        if let Err(refusal) = next.change(change, stamp) {
            return Outcome::Refused(refusal);
        }
        if self.has_admin() && !next.has_admin() {
            let message = message!(
                "last_admin",
                "the last enabled admin cannot be deleted, disabled, demoted or given a row scope: \
                 create another admin first"
            );
            return Outcome::refused(ErrorKind::Conflict, message);
        }
        *self = next;
        Outcome::Done
    }

    fn change(&mut self, change: &AccountChange, stamp: i64) -> Result<(), Refusal> {
        match change {
            AccountChange::CreateUser { name, user } => self.create_user(name, user),
            AccountChange::UpdateUser(update) => self.update_user(update, stamp),
            AccountChange::DeleteUser { name } => {
                self.users.remove(name).ok_or_else(|| no_user(name))?;
                self.revoke_where(stamp, |_, token| token.user() == Some(name.as_str()));
                Ok(())
            }
            AccountChange::CreateToken {
                id,
                token,
                verified,
            } => self.create_token(id, token, verified.as_ref(), stamp),
            AccountChange::Oidc(change) => {
                self.oidc.apply(change);
                Ok(())
            }
            AccountChange::RevokeToken { id } => {
                let missing = || {
                    refusal(
                        ErrorKind::NotFound,
                        message!("unknown_token", "no token has this ID"),
                    )
                };
                self.tokens.get(id).ok_or_else(missing)?;
                self.revoke_where(stamp, |other, _| other == id);
                Ok(())
            }
        }
    }

    fn create_user(&mut self, name: &str, user: &User) -> Result<(), Refusal> {
        check_account_name(name)?;
        if self.users.contains_key(name) {
            let message = message!(
                "name_in_use",
                "user `{name}` already exists",
                name,
                kind = "user"
            );
            return Err(refusal(ErrorKind::AlreadyExists, message));
        }
        self.check_wecom_user_id(name, &user.wecom_user_id)?;
        self.users.insert(name.to_owned(), user.clone());
        Ok(())
    }

    /// Rejects an invalid WeCom user ID, and one that a user other than `name` has. Empty is valid.
    fn check_wecom_user_id(&self, name: &str, id: &str) -> Result<(), Refusal> {
        if id.is_empty() {
            return Ok(());
        }
        if check_account_name(id).is_err() {
            let message = message!(
                "invalid_wecom_user_id",
                "a WeCom user ID has 1 to 64 letters, digits and `._@-`, and starts with a letter \
                 or digit: copy the employee's account from WeCom's contacts"
            );
            return Err(refusal(ErrorKind::Invalid, message));
        }
        let mut linked = self.users.iter().filter(|one| one.1.wecom_user_id == id);
        let Some((other, _)) = linked.find(|one| one.0 != name) else {
            return Ok(());
        };
        let message = message!(
            "wecom_user_id_in_use",
            "user `{other}` is already linked to this WeCom user ID: remove that link first",
            other
        );
        Err(refusal(ErrorKind::AlreadyExists, message))
    }

    fn update_user(&mut self, update: &UserUpdate, stamp: i64) -> Result<(), Refusal> {
        let name = update.name.as_str();
        self.check_wecom_user_id(name, update.wecom_user_id.as_deref().unwrap_or_default())?;
        let user = self.users.get_mut(name).ok_or_else(|| no_user(name))?;
        check_verified(user, update.verified.as_ref())?;
        if let Some(change) = &update.grant {
            if user.grant != change.from {
                let message = message!(
                    "changed_meanwhile",
                    "user `{name}` was changed concurrently: retry",
                    name,
                    kind = "user"
                );
                return Err(refusal(ErrorKind::Conflict, message));
            }
            user.grant = change.to.clone();
        }
        if let Some(password) = &update.password {
            user.password = password.clone();
        }
        user.disabled = update.disabled.unwrap_or(user.disabled);
        let is_disabled = user.disabled;
        let mut is_relinked = false;
        if let Some(id) = &update.wecom_user_id {
            is_relinked = user.wecom_user_id != *id;
            user.wecom_user_id.clone_from(id);
        }
        if is_disabled || is_relinked || update.password.is_some() {
            let kept = update.keep_session.as_deref().filter(|_| !is_disabled);
            self.revoke_where(stamp, |id, token| {
                token.is_session() && token.user() == Some(name) && Some(id) != kept
            });
        }
        Ok(())
    }

    fn create_token(
        &mut self,
        id: &str,
        token: &Token,
        verified: Option<&SecretHash>,
        stamp: i64,
    ) -> Result<(), Refusal> {
        check_account_name(&token.name)?;
        if self.tokens.contains_key(id) {
            let message = "the token ID is already in use: retry";
            return Err(refusal(ErrorKind::Conflict, message));
        }
        let mut ancestors = token.ancestors.iter().filter_map(|id| self.tokens.get(id));
        if ancestors.any(|ancestor| ancestor.revoked_at.is_some()) {
            let message = "the token of this request was revoked meanwhile";
            return Err(refusal(ErrorKind::Conflict, message));
        }
        let has_same_name = |other: &Token| {
            other.name == token.name
                && other.user() == token.user()
                && !other.is_session()
                && other.is_active(stamp)
        };
        if !token.is_session()
            && let Some((other, _)) = self.tokens.iter().find(|(_, other)| has_same_name(other))
        {
            let message = message!(
                "token_name_in_use",
                "an active token named `{name}` already exists, with the ID {other}: revoke it, or \
                 choose another name",
                name = token.name,
                other
            );
            return Err(refusal(ErrorKind::AlreadyExists, message));
        }
        if let Some(name) = token.user() {
            let user = self.users.get(name).ok_or_else(|| no_user(name))?;
            check_verified(user, verified)?;
            if user.disabled {
                let message = message!("user_disabled", "user `{name}` is disabled", name);
                return Err(refusal(ErrorKind::Conflict, message));
            }
            self.evict_for(token, stamp)?;
        }
        self.tokens.insert(id.to_owned(), token.clone());
        Ok(())
    }

    /// Keeps a user within the limit for tokens of `token`'s kind. An ended token is removed
    /// first, and then the oldest session. An active personal token is never removed.
    fn evict_for(&mut self, token: &Token, stamp: i64) -> Result<(), Refusal> {
        let siblings = self.tokens.iter();
        let siblings: Vec<(&String, &Token)> = siblings
            .filter(|(_, other)| other.kind == token.kind)
            .collect();
        if siblings.len() < TOKENS_PER_USER_MAX {
            return Ok(());
        }
        let evicted = siblings
            .into_iter()
            .filter(|(_, other)| other.is_session() || !other.is_active(stamp))
            .min_by_key(|(_, other)| (other.is_active(stamp), other.created_at))
            .map(|(id, _)| id.clone());
        let Some(id) = evicted else {
            let message = message!(
                "too_many_tokens",
                "a user may have at most {limit} active personal tokens: revoke one",
                limit = TOKENS_PER_USER_MAX
            );
            return Err(refusal(ErrorKind::Conflict, message));
        };
        self.tokens.remove(&id);
        Ok(())
    }

    fn revoke_where(&mut self, stamp: i64, is_chosen: impl Fn(&str, &Token) -> bool) {
        let chosen = self.token_ids(is_chosen);
        let created =
            self.token_ids(|_, token| token.ancestors.iter().any(|id| chosen.contains(id)));
        for id in chosen.into_iter().chain(created) {
            if let Some(token) = self.tokens.get_mut(&id) {
                token.revoked_at.get_or_insert(stamp);
            }
        }
    }

    fn prune(&mut self, stamp: i64) {
        let cutoff = stamp.saturating_sub(ENDED_TOKEN_RETENTION_MICROS);
        self.oidc.prune(cutoff);
        let ended = self.token_ids(|_, token| {
            token.expires_at < cutoff || token.revoked_at.is_some_and(|at| at < cutoff)
        });
        for id in ended {
            self.tokens.remove(&id);
        }
    }

    fn token_ids(&self, is_chosen: impl Fn(&str, &Token) -> bool) -> Vec<String> {
        let tokens = self.tokens.iter();
        let chosen = tokens.filter(|(id, token)| is_chosen(id, token));
        chosen.map(|(id, _)| id.clone()).collect()
    }
}

/// Rejects an entry that relies on a password which has changed since it was verified.
fn check_verified(user: &User, verified: Option<&SecretHash>) -> Result<(), Refusal> {
    if verified.is_some_and(|hash| *hash != user.password) {
        let message = message!(
            "password_changed",
            "the password was changed concurrently: log in again"
        );
        return Err(refusal(ErrorKind::Conflict, message));
    }
    Ok(())
}

fn no_user(name: &str) -> Refusal {
    refusal(ErrorKind::NotFound, Message::unknown("user", &name))
}

fn refusal(kind: ErrorKind, message: impl Into<Message>) -> Refusal {
    Refusal::new(kind, message)
}
