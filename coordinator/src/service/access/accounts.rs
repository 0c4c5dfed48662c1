//! What the use cases for logins, users, tokens and the audit log share.

use tagma_audit::AuditLog;
use tagma_core::{
    ErrorKind,
    catalog::{Command, RequestId, accounts::AccountChange},
    message,
};

use crate::{
    error::{Error, Result},
    proposal::propose_accepted,
    service::{
        Context, archive,
        authn::{Access, Caller, Principal},
    },
};

/// Serves logins, users and tokens. Changes must run on the leader.
#[derive(Clone)]
pub(crate) struct AccountService {
    pub(super) context: Context,
}

impl AccountService {
    pub(crate) fn new(context: Context) -> Self {
        Self { context }
    }

    /// Whether this server authenticates its callers.
    pub(crate) fn is_enabled(&self) -> bool {
        self.context.access.is_some()
    }

    /// The audit log.
    ///
    /// # Errors
    /// Invalid on an open server.
    pub(crate) fn audit(&self) -> Result<&AuditLog> {
        Ok(&self.access()?.audit)
    }

    pub(super) fn access(&self) -> Result<&Access> {
        self.context.access.as_deref().ok_or_else(open_server)
    }

    pub(super) async fn propose(&self, change: AccountChange, id: Option<RequestId>) -> Result<()> {
        let may_revoke = change.may_revoke();
        let command = Command::ChangeAccounts(change);
        propose_accepted(&self.context.raft, command, id).await?;
        if may_revoke {
            archive::sync_refusals(&self.context).await?;
        }
        Ok(())
    }
}

pub(super) fn principal(caller: &Caller) -> Result<&Principal> {
    caller.principal().ok_or_else(open_server)
}

fn open_server() -> Error {
    let message = message!(
        "no_authentication",
        "this server runs without authentication, so it has no logins, users, tokens or audit log: \
         start it with --auth"
    );
    Error::new(ErrorKind::Invalid, message)
}
