//! Sign-in through WeCom, which opens a session of the employee's `staff` user.

use tagma_core::{
    ErrorKind,
    access::{Grant, Permission, Role},
    catalog::accounts::TokenKind,
    message,
};

use super::{
    accounts::{AccountService, principal},
    grants::check_within,
    tokens::{IssuedToken, TokenDraft, expiry},
};
use crate::{
    clock::now_micros,
    error::{Error, Result, for_public},
    service::delivery::LeaderEngine,
};

impl AccountService {
    /// Checks that the caller may choose the WeCom app that is trusted for sign-in. That app can
    /// sign in as any staff user, so the caller needs the whole admin role.
    pub(crate) fn check_may_trust_app(&self) -> Result<()> {
        check_within(
            &principal(&self.context.caller)?.grant,
            &Grant::of(Role::Admin),
        )
    }

    /// Exchanges a WeCom OAuth code for a session. The caller is anonymous, so errors do not
    /// describe the channel.
    pub(crate) async fn login_with_wecom(&self, code: &str) -> Result<IssuedToken> {
        let access = self.access()?;
        // Attempts are throttled, because each one uses the corporation's WeCom API quota.
        let address = self.context.caller.address();
        access.passwords.check_address(address)?;
        let engine = LeaderEngine::get(&self.context).await.map_err(for_public)?;
        let employee = engine.sidebar_employee(code).await;
        let employee =
            employee.map_err(|error| for_public(Error::wrap(ErrorKind::Unavailable, &error)))?;
        let id = employee.map(|id| id.to_ascii_lowercase()).ok_or_else(|| {
            access.passwords.record_failure(address);
            let message = message!(
                "wecom_code",
                "WeCom did not confirm an employee: open the sidebar again"
            );
            Error::new(ErrorKind::Unauthenticated, message)
        })?;
        let sidebar = engine.sidebar().ok().flatten();
        let linked_only = sidebar.is_none_or(|one| one.settings.linked_only);
        let name = self.user_of_employee(&id, linked_only).unwrap_or_default();
        let noted = if name.is_empty() { &id } else { &name };
        self.context.caller.note("user", noted);
        // Only staff users sign in here: an employee whose ID is `admin` must not become the admin.
        let is_staff = self.user(&name).is_ok_and(|user| {
            !user.disabled
                && user.grant.role == Role::Staff
                && !user.grant.allows(Permission::ManageAccess)
        });
        if !is_staff {
            let message = message!(
                "wecom_no_user",
                "no enabled user with the role `staff` is linked to this employee's WeCom user ID"
            );
            return Err(Error::new(ErrorKind::PermissionDenied, message));
        }
        let draft = TokenDraft {
            name: "wecom".to_owned(),
            kind: TokenKind::Session(name.clone()),
            expires_at: expiry(now_micros(), Some(access.session_lifetime), None)?,
            created_by: name,
            verified: None,
            trusted: false,
            ancestors: Vec::new(),
        };
        self.issue(draft).await
    }

    /// The name of the user who is linked to a WeCom user ID. Failing that, and unless
    /// `linked_only`, an unlinked user whose name equals the ID.
    fn user_of_employee(&self, id: &str, linked_only: bool) -> Option<String> {
        let catalog = self.context.catalog();
        let users = &catalog.accounts.users;
        let linked = users.iter().find(|(_, user)| user.wecom_user_id == id);
        if let Some((name, _)) = linked.filter(|_| !id.is_empty()) {
            return Some(name.clone());
        }
        let is_unlinked = users.get(id)?.wecom_user_id.is_empty();
        (is_unlinked && !linked_only).then(|| id.to_owned())
    }
}
