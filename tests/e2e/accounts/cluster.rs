//! Accounts in a cluster of three coordinators.

use std::{
    collections::BTreeSet,
    fs,
    os::unix::fs::PermissionsExt,
    path::Path,
    time::{Duration, Instant},
};

use anyhow::{Result, ensure};
use serde_json::json;
use tagma_core::ErrorReason;
use tagma_proto::{
    channel::connect,
    from_status,
    pb::access::v1::{LoginRequest, auth_service_client::AuthServiceClient},
};
use tagma_tests::harness::{Authority, Process, Program, free_address, wait_for_ok, wait_until};
use tempfile::TempDir;

use super::{
    provider::Provider,
    shell::{PASSWORD, Shell, column},
};

const ADMIN_TOKEN: &str = "0123456789abcdef0123456789abcdef";

/// Starts three coordinators; returns each with a shell for its client port.
fn start(directory: &Path, flags: &[String]) -> Result<Vec<(Process, Shell)>> {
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
        arguments.extend_from_slice(flags);
        let log = directory.join(format!("c{id}.log"));
        let program = Program::new(&format!("coordinator {id}"), arguments, log);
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
    let nodes = start(directory.path(), &[])?;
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
    wait_for_ok("the old admin token is rejected", || {
        automation.fails("whoami", "not valid")
    })?;

    let logs = String::from_iter(nodes.iter().map(|(process, _)| process.log()));
    assert_eq!(logs.matches("created the first admin").count(), 1);
    assert!(
        !logs.contains(PASSWORD) && !logs.contains(ADMIN_TOKEN),
        "{logs}"
    );
    Ok(())
}

/// Logs in over gRPC, as a proxy would for `client`. Returns the reason of a failure.
async fn log_in_from(node: &Shell, client: &str, user: &str) -> Result<Option<ErrorReason>> {
    let mut request = tonic::Request::new(LoginRequest {
        user: user.to_owned(),
        password: PASSWORD.to_owned(),
    });
    let hops = format!("192.0.2.99, {client}").parse()?;
    request.metadata_mut().insert("x-forwarded-for", hops);
    let mut service = AuthServiceClient::new(connect(node.endpoint())?);
    match service.login(request).await {
        Ok(_) => Ok(None),
        Err(status) => Ok(Some(from_status(&status).reason.ok_or(status)?)),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn followers_pass_client_addresses_and_oidc_sign_ins_to_the_leader() -> Result<()> {
    let (directory, provider) = (TempDir::new()?, Provider::start()?);
    let own = ["--trusted-proxies=127.0.0.1", "--oidc-role=growth=marketer"].map(str::to_owned);
    let flags = [own, provider.state().flags()].concat();
    let nodes = start(directory.path(), &flags)?;
    let admins = nodes
        .iter()
        .map(|(_, guest)| guest.logged_in("admin", PASSWORD));
    let admins = admins.collect::<Result<Vec<_>>>()?;

    // A coordinator alone sees fewer failures than the limit of 30.
    for attempt in 0.. {
        let reason = log_in_from(&admins[attempt % 3], "192.0.2.1", &format!("u{attempt}")).await?;
        if reason != Some(ErrorReason::CredentialsInvalid) || attempt == 80 {
            assert_eq!(reason, Some(ErrorReason::LoginThrottled));
            assert!(attempt >= 30, "{attempt}");
            break;
        }
    }
    for (index, admin) in admins.iter().enumerate() {
        let client = format!("198.51.100.{index}");
        assert_eq!(log_in_from(admin, &client, "admin").await?, None);
        let logins = &admin.ok("audit list --action Login --actor admin")?["records"];
        assert_eq!(column(logins, "address")?[0], client);

        for (group, role) in [("growth", json!("marketer")), ("none", json!(null))] {
            let claims = json!({"sub": format!("u{index}"), "groups": group});
            let token = provider.state().sign(claims)?;
            let holder = admin.with_token(&token)?;
            if role.is_null() {
                holder.fails("whoami", "maps to a role")?;
            } else {
                holder.ok("whoami")?;
            }
            let users = admins[(index + 1) % 3].ok("user list")?;
            let user = &users["oidc_users"][index];
            assert_eq!(user["name"], format!("oidc:u{index}"));
            assert_eq!(user["grant"]["role"], role);
        }
    }
    Ok(())
}
