//! Accounts in a cluster of three coordinators.

use std::{
    collections::BTreeSet,
    fs,
    os::unix::fs::PermissionsExt,
    path::Path,
    time::{Duration, Instant},
};

use anyhow::{Result, ensure};
use tagma_tests::harness::{Authority, Process, Program, free_address, wait_until};
use tempfile::TempDir;

use super::shell::{PASSWORD, Shell, column};

const ADMIN_TOKEN: &str = "0123456789abcdef0123456789abcdef";

/// Starts three coordinators; returns each with a shell for its client port.
fn start(directory: &Path) -> Result<Vec<(Process, Shell)>> {
    let path = |name: &str| directory.join(name).to_string_lossy().into_owned();
    for (name, content) in [
        ("key", ADMIN_TOKEN),
        ("token", ADMIN_TOKEN),
        ("password", PASSWORD),
    ] {
        fs::write(path(name), content)?;
        fs::set_permissions(path(name), fs::Permissions::from_mode(0o600))?;
    }
    let authority = Authority::new(directory, "ca")?;
    let tls = authority.issue("node")?.internal_flags(&authority);
    let internal = [free_address()?, free_address()?, free_address()?];
    let peers = (1..)
        .zip(internal)
        .map(|(id, at)| format!("{id}=https://{at}"));
    let peers = Vec::from_iter(peers).join(",");
    let mut nodes = Vec::new();
    for (id, internal) in (1..).zip(internal) {
        let listen = free_address()?;
        let line = format!(
            "coordinator --auth --id {id} --peers {peers} --listen {listen} \
             --internal-listen {internal} --advertise https://{internal}"
        );
        let mut arguments = Vec::from_iter(line.split(' ').map(str::to_owned));
        for (flag, name) in [
            ("data", format!("c{id}").as_str()),
            ("store", "store"),
            ("key", "key"),
            ("admin-token-file", "token"),
            ("admin-password-file", "password"),
        ] {
            arguments.push(format!("--{flag}={}", path(name)));
        }
        arguments.extend(tls.clone());
        let program = Program {
            name: format!("coordinator {id}"),
            arguments,
            variables: Vec::new(),
            log: directory.join(format!("c{id}.log")),
        };
        nodes.push((
            Process::start(&program, None)?,
            Shell::new(&format!("http://{listen}"))?,
        ));
    }
    Ok(nodes)
}

#[test]
fn every_coordinator_accepts_new_tokens_and_rejects_revoked_ones() -> Result<()> {
    let directory = TempDir::new()?;
    let nodes = start(directory.path())?;
    let admins = nodes
        .iter()
        .map(|(_, guest)| guest.logged_in("admin", PASSWORD));
    let admins = admins.collect::<Result<Vec<_>>>()?;
    for (index, admin) in admins.iter().enumerate() {
        let (id, secret) = admin.create_token(&format!("t{index} --role service"))?;
        let holders = admins.iter().map(|other| other.with_token(&secret));
        let holders = holders.collect::<Result<Vec<_>>>()?;
        holders
            .iter()
            .try_for_each(|holder| holder.ok("whoami").map(drop))?;
        admin.ok(&format!("token revoke {id}"))?;
        let deadline = Instant::now() + Duration::from_secs(5);
        for holder in &holders {
            wait_until("the token is rejected", || {
                let is_in_time = Instant::now() < deadline;
                let rejected = holder.fails("whoami", "revoked");
                ensure!(rejected.is_ok() || is_in_time, "after 5 s: {rejected:?}");
                Ok(rejected.map_err(|error| error.to_string()))
            })?;
        }
    }

    // The leader counts the failures of all coordinators.
    let login = "login nobody --password-stdin";
    (0..5).try_for_each(|n| admins[n % 3].fails(login, "wrong user name or password"))?;
    admins[2].fails(login, "too many failed logins")?;

    let automation = admins[0].with_token(ADMIN_TOKEN)?;
    assert_eq!(automation.ok("whoami")?["actor"], "system:admin-token");
    let revocations = &automation.ok("audit list --action RevokeToken")?["records"];
    assert_eq!(column(revocations, "outcome")?, ["ok", "started"].repeat(3));
    assert_eq!(BTreeSet::from_iter(column(revocations, "chain")?).len(), 3);
    assert_eq!(automation.ok("audit verify")?["intact"], true);
    fs::write(directory.path().join("token"), ADMIN_TOKEN.to_uppercase())?;
    wait_until("the old admin token is rejected", || {
        Ok(automation
            .fails("whoami", "not valid")
            .map_err(|error| error.to_string()))
    })?;

    let logs = String::from_iter(nodes.iter().map(|(process, _)| process.log()));
    assert_eq!(logs.matches("created the first admin").count(), 1);
    assert!(
        !logs.contains(PASSWORD) && !logs.contains(ADMIN_TOKEN),
        "{logs}"
    );
    Ok(())
}
