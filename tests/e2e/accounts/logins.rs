//! The life of users, logins and tokens on one server.

use std::{fs, os::unix::fs::PermissionsExt};

use anyhow::{Result, ensure};
use arrow_flight::sql::client::FlightSqlServiceClient;
use tagma_proto::channel::connect;
use tagma_tests::harness::{Server, files_below, wait_for_ok};

use super::shell::{PASSWORD, Shell, column, start};

const NEW_PASSWORD: &str = "another long password";

#[test]
fn users_and_tokens_work_survive_a_restart_and_leave_no_secret_behind() -> Result<()> {
    let (mut server, generated) = start(&[])?;
    let guest = Shell::new(server.client().endpoint())?;
    guest.fails("count TRUE", "tagma login")?;
    let admin = guest.logged_in("Admin", &generated)?;
    assert_eq!(
        fs::metadata(admin.credentials())?.permissions().mode() & 0o777,
        0o600
    );
    assert_eq!(admin.ok("whoami")?["grant"]["role"], "admin");
    manage_users(&admin)?;
    let ann = change_passwords(&admin)?;
    let (personal, revoked) = manage_tokens(&admin, &ann)?;
    prevent_escalation(&admin)?;
    throttle(&guest)?;

    server.process().stop()?;
    server.relaunch(None)?;
    assert_eq!(admin.with_token(&personal)?.ok("whoami")?["actor"], "ann");
    admin.with_token(&revoked)?.fails("whoami", "revoked")?;
    admin.ok("user delete ann")?;
    admin.ok("user create ann --role admin --password-stdin")?;
    admin.with_token(&personal)?.fails("whoami", "revoked")?;
    assert_eq!(admin.ok("audit verify")?["intact"], true);
    let session = admin.saved_token()?;
    assert_eq!(admin.ok("logout")?["session_ended"], true);
    admin.fails("whoami", "tagma login")?;
    admin.with_token(&session)?.fails("whoami", "revoked")?;

    server.process().stop()?;
    let log = server.process().log();
    assert_eq!(log.matches(&generated).count(), 1);
    let secrets = [PASSWORD, NEW_PASSWORD, &personal, &revoked, &session];
    assert!(!secrets.iter().any(|secret| log.contains(secret)), "{log}");
    for file in files_below(&server.data())? {
        let content = String::from_utf8_lossy(&fs::read(&file)?).into_owned();
        let leaks = secrets.iter().any(|secret| content.contains(secret));
        ensure!(
            !leaks && !content.contains(&generated),
            "a secret is in {}",
            file.display()
        );
    }
    Ok(())
}

fn manage_users(admin: &Shell) -> Result<()> {
    let create = "user create ann --role marketer --password-stdin";
    admin.fails_with(create, "short", "at least 12 characters")?;
    admin.fails(&format!("{create} --scope missing"), "invalid row scope")?;
    admin.fails(
        "user create oidc:ann --role staff --password-stdin",
        "invalid name",
    )?;
    admin.fails(&create.replace("ann", "anonymous"), "reserved")?;
    admin.ok(&format!("{create} --deny export --scope TRUE"))?;
    admin.fails(create, "already_exists")?;
    let grant = &admin.ok("user update ann --permit reveal --clear scope")?["grant"];
    assert!(
        grant["deny"][0] == "export" && grant["permit"][0] == "reveal",
        "{grant}"
    );
    assert!(grant["scope"].is_null(), "{grant}");
    assert_eq!(
        column(&admin.ok("user list")?["users"], "name")?,
        ["admin", "ann"]
    );
    admin.fails("user delete admin", "last enabled admin")
}

/// Returns a session of `ann`.
fn change_passwords(admin: &Shell) -> Result<Shell> {
    let (ann, other) = (
        admin.logged_in("ann", PASSWORD)?,
        admin.logged_in("ann", PASSWORD)?,
    );
    let passwd = "user passwd --password-stdin";
    ann.fails_with(
        passwd,
        &format!("wrong\n{NEW_PASSWORD}"),
        "wrong user name or password",
    )?;
    ann.ok_with(passwd, &format!("{PASSWORD}\n{NEW_PASSWORD}"))?;
    ann.ok("whoami")?;
    other.fails("whoami", "revoked")?;
    other.fails("login ann --password-stdin", "wrong user name or password")?;
    admin.ok("user passwd ann --password-stdin")?;
    ann.fails("whoami", "revoked")?;
    admin.logged_in("ann", PASSWORD)
}

/// Returns a valid personal token of `ann`, and a revoked token.
fn manage_tokens(admin: &Shell, ann: &Shell) -> Result<(String, String)> {
    let (_, brief) = ann.create_token("brief --expires-in 1s")?;
    let (_, personal) = ann.create_token("laptop --expires-in 1h")?;
    let (id, standalone) = admin.create_token("crm --role service")?;
    let (script, crm) = (ann.with_token(&personal)?, ann.with_token(&standalone)?);
    assert_eq!(crm.ok("count TRUE")?["count"], 0);
    ann.fails("token create laptop", "already_exists")?;
    ann.fails("token create more --role staff", "manage_access")?;
    ann.fails("token list --user admin", "manage_access")?;
    ann.fails(&format!("token revoke {id}"), "not_found")?;
    script.fails("token create longer --expires-in 2h", "outlives")?;
    crm.fails("token create child", "only a local user")?;
    assert!(column(&crm.ok("token list --all")?["tokens"], "name")?.is_empty());

    let expiring = ann.with_token(&brief)?;
    wait_for_ok("the token expires", || expiring.fails("whoami", "expired"))?;
    assert_eq!(
        column(&ann.ok("token list")?["tokens"], "name")?,
        ["laptop"]
    );
    assert_eq!(
        column(&admin.ok("token list")?["tokens"], "name")?,
        ["laptop", "crm"]
    );
    admin.ok(&format!("token revoke {id}"))?;
    crm.fails("count TRUE", "revoked")?;

    admin.ok("user update ann --disable")?;
    script.fails("whoami", "disabled")?;
    script.fails("login ann --password-stdin", "disabled")?;
    admin.ok("user update ann --enable --role staff")?;
    ann.fails("whoami", "revoked")?;
    assert_eq!(
        ann.ok_with("login --with-token", &personal)?["grant"]["role"],
        "staff"
    );
    assert_eq!(ann.ok("logout")?["session_ended"], false);
    Ok((personal, standalone))
}

fn prevent_escalation(admin: &Shell) -> Result<()> {
    let (_, secret) = admin.create_token("helpdesk --role marketer --permit manage_access")?;
    let helpdesk = admin.with_token(&secret)?;
    helpdesk.ok("user create bob --role staff --password-stdin")?;
    for line in [
        "user update bob --permit reveal",
        "user passwd admin --password-stdin",
        "user delete admin",
        "token create root --role admin",
    ] {
        helpdesk.fails(line, "permission_denied")?;
    }
    Ok(())
}

/// An unknown user behaves like a known one.
fn throttle(guest: &Shell) -> Result<()> {
    for user in ["bob", "nobody"] {
        let login = format!("login {user} --password-stdin");
        for _ in 0..5 {
            guest.fails_with(&login, NEW_PASSWORD, "wrong user name or password")?;
        }
        guest.fails(&login, "too many failed logins")?;
    }
    guest.logged_in("ann", PASSWORD).map(drop)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_flight_sql_driver_logs_in_with_its_handshake() -> Result<()> {
    let (server, password) = start(&[])?;
    let admin = Shell::new(server.client().endpoint())?.logged_in("admin", &password)?;
    admin.ok("count TRUE")?;
    let mut driver = FlightSqlServiceClient::new(connect(server.client().endpoint())?);
    assert!(driver.execute("SELECT 1".to_owned(), None).await.is_err());
    assert!(driver.handshake("admin", PASSWORD).await.is_err());
    driver.handshake("admin", &password).await?;
    driver.execute("SELECT 1".to_owned(), None).await?;
    let logins = admin.ok("audit list --category login --action handshake")?;
    assert_eq!(
        column(&logins["records"], "outcome")?,
        ["ok", "unauthenticated"]
    );
    Ok(())
}

#[test]
fn an_open_server_says_how_to_turn_authentication_on() -> Result<()> {
    let server = Server::start_with(&["--shards", "1"])?;
    let guest = Shell::new(server.client().endpoint())?;
    for line in [
        "login admin --password-stdin",
        "whoami",
        "user list",
        "token list",
        "audit list",
    ] {
        guest.fails(line, "start it with --auth")?;
    }
    assert!(!server.data().join("objects/audit").exists());
    Ok(())
}

#[test]
fn logins_and_new_tokens_work_after_a_clock_that_was_a_year_ahead() -> Result<()> {
    skip_without_crash_points!();
    let (mut server, password) = start(&[])?;
    let guest = Shell::new(server.client().endpoint())?;
    guest.logged_in("admin", &password)?;
    let year_us = 365 * tagma_core::time::MICROS_PER_DAY;
    server.relaunch(Some(&format!("clock.ahead=return({year_us})")))?;
    guest.logged_in("admin", &password)?;
    server.relaunch(None)?;
    let admin = guest.logged_in("admin", &password)?;
    let (_, secret) = admin.create_token("new --role engineer --expires-in 1d")?;
    // Each new token removes those that have expired.
    admin.create_token("other --role engineer")?;
    assert_eq!(admin.with_token(&secret)?.ok("count TRUE")?["count"], 0);
    Ok(())
}
