//! Creates the user `admin` in a cluster that has no admin yet.

use std::{
    collections::BTreeMap,
    io::{self, Write},
    time::Duration,
};

use tagma_audit::{AuditEvent, Category};
use tagma_auth::Password;
use tagma_core::{
    access::{Grant, Role},
    catalog::{
        Command,
        accounts::{AccountChange, SecretHash, User},
    },
};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::{
    clock::now_micros,
    error::Result,
    proposal::propose_accepted,
    service::{Context, authn::Access},
};

const NAME: &str = "admin";
const ACTOR: &str = "system:bootstrap";
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Runs on every coordinator until there is an admin; only the leader acts. Does nothing on an open
/// server.
pub(crate) async fn create_first_admin(context: Context, stop: CancellationToken) {
    let Some(access) = &context.access else {
        return;
    };
    let password = access
        .admin_password
        .clone()
        .unwrap_or_else(Password::generate);
    // The salted hash identifies this node's proposal, even if its outcome was unknown.
    let mut proposed: Option<SecretHash> = None;
    loop {
        let catalog = context.catalog();
        let existing = catalog.accounts.users.get(NAME);
        if existing.is_some_and(|user| Some(&user.password) == proposed.as_ref()) {
            return announce(access, &password);
        }
        if existing.is_some() || catalog.accounts.has_admin() || stop.is_cancelled() {
            return;
        }
        match propose(&context, access, &password, &mut proposed).await {
            Ok(true) => continue,
            Ok(false) => {}
            Err(error) => warn!(%error, "failed to create the first admin, will retry"),
        }
        stop.run_until_cancelled(sleep(POLL_INTERVAL)).await;
    }
}

/// Proposes the user `admin`, and keeps its password hash in `proposed`. Returns false if this node
/// is not the leader, the cluster does not exist yet, or an admin exists.
async fn propose(
    context: &Context,
    access: &Access,
    password: &Password,
    proposed: &mut Option<SecretHash>,
) -> Result<bool> {
    let leadership = context.raft.leadership().borrow().clone();
    if !leadership.is_leader || leadership.first_index_of_term.is_none() {
        return Ok(false);
    }
    let hash = match proposed.clone() {
        Some(hash) => hash,
        None => access.passwords.hash(password.clone()).await?,
    };
    *proposed = Some(hash.clone());
    let user = Box::new(User {
        password: hash,
        grant: Grant::of(Role::Admin),
        disabled: false,
        created_by: ACTOR.to_owned(),
        created_at: now_micros(),
        wecom_user_id: String::new(),
    });
    let name = NAME.to_owned();
    let command = Command::ChangeAccounts(AccountChange::CreateUser { name, user });
    let catalog = context.catalog();
    // A new leader may have applied earlier entries since the caller's check.
    if catalog.cluster.is_none() || catalog.accounts.has_admin() {
        return Ok(false);
    }
    propose_accepted(&context.raft, command, None).await?;
    Ok(true)
}

fn announce(access: &Access, password: &Password) {
    info!(user = NAME, "created the first admin");
    if access.admin_password.is_none() {
        // This bypasses the logger, so that no log filter or exporter handles the password.
        let text = format!(
            "The password of the user `{NAME}` is: {}\nIt is not shown again. Run `tagma login \
             {NAME}`, and change it with `tagma user passwd`.\n",
            password.expose()
        );
        if let Err(error) = io::stderr().write_all(text.as_bytes()) {
            warn!(%error, "cannot print the admin's password: reset it with --admin-token-file");
        }
    }
    let details = [("user", NAME), ("role", Role::Admin.name())];
    access.audit.record(AuditEvent {
        actor: ACTOR.to_owned(),
        token_id: None,
        address: None,
        request_id: String::new(),
        action: "AccessService/CreateUser".to_owned(),
        category: Category::Change,
        outcome: "ok".to_owned(),
        details: BTreeMap::from(details.map(|(key, value)| (key.to_owned(), value.to_owned()))),
    });
}
