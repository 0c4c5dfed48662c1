//! TLS, passwords, tokens and the connection limit.

use std::{net::SocketAddr, sync::Arc};

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tagma_tests::harness::{
    Authority, Client as Tagma, Server, free_address, wait_for_value, wait_until, write_file,
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};
use tokio_postgres::Client;
use tokio_rustls::{
    TlsConnector,
    rustls::{
        ClientConfig, RootCertStore,
        crypto::ring,
        pki_types::{CertificateDer, pem::PemObject},
    },
};

use super::client::{RawClient, connect_over, rows, sqlstate, startup};

const PASSWORD: &str = "correct horse battery";
const ADMIN_TOKEN: &str = "an-admin-token-of-more-than-32-characters";
const SSL_REQUEST: &[u8] = b"\0\0\0\x08\x04\xd2\x16\x2f";

/// A server with TLS and authentication that allows two connections.
struct Secured {
    server: Server,
    address: SocketAddr,
    connector: TlsConnector,
    admin: Tagma,
    trust: String,
    _files: tempfile::TempDir,
}

impl Secured {
    fn start() -> Result<Self> {
        let (files, address) = (tempfile::tempdir()?, free_address()?);
        let ca = Authority::new(files.path(), "ca")?;
        let mut flags = ca.issue("server")?.client_port_flags();
        for (name, secret) in [("password", PASSWORD), ("token", ADMIN_TOKEN)] {
            let path = write_file(files.path(), name, secret)?;
            flags.push(format!("--admin-{name}-file={path}"));
        }
        flags.push(format!("--postgres={address}"));
        flags.extend(["--auth", "--shards=1", "--postgres-connections=2"].map(String::from));
        let server = Server::launch_with(&Vec::from_iter(flags.iter().map(String::as_str)), None)?;
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_file(ca.path())?)?;
        #[expect(deprecated, reason = "object_store requires ring")]
        let config = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()));
        let config = config.with_safe_default_protocol_versions()?;
        let mut config = config.with_root_certificates(roots).with_no_client_auth();
        config.alpn_protocols = vec![b"postgresql".to_vec()];
        let endpoint = server.client().endpoint().replace("http://", "https://");
        let secured = Self {
            server,
            address,
            connector: Arc::new(config).into(),
            admin: Tagma::new(&endpoint).with_token(Some(ADMIN_TOKEN)),
            trust: format!("--ca-cert={}", ca.path().display()),
            _files: files,
        };
        wait_until("the first admin exists", || {
            let users = secured
                .ask("count TRUE")
                .and_then(|_| secured.ask("user list"));
            let users = users.map_or_else(|error| error.to_string(), |users| users.to_string());
            Ok(users.contains("\"admin\"").then_some(()).ok_or(users))
        })?;
        Ok(secured)
    }

    fn ask(&self, line: &str) -> Result<Value> {
        self.admin.ask(&Vec::from_iter(
            line.split(' ').chain([self.trust.as_str()]),
        ))
    }

    /// Asks for TLS first, unless `is_direct`.
    async fn connect(&self, user: &str, password: &str, is_direct: bool) -> Result<Client> {
        let mut socket = TcpStream::connect(self.address).await?;
        if !is_direct {
            socket.write_all(SSL_REQUEST).await?;
            ensure!(socket.read_u8().await? == b'S', "TLS was declined");
        }
        let socket = self
            .connector
            .connect("localhost".try_into()?, socket)
            .await?;
        connect_over(socket, user, password).await
    }

    fn wait_for_connections(&self, expected: f64) -> Result<()> {
        wait_for_value("connections close", expected, || {
            self.server.metric("tagma_postgres_connections")
        })
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connection_needs_tls_and_lasts_as_long_as_its_credentials() -> Result<()> {
    let port = Secured::start()?;
    // The password is not even requested.
    let plain = RawClient::connect(port.address)?.exchange(&startup(0, "user\0admin\0"))?;
    assert_eq!(plain, "E(28000) closed");

    let created = port.ask("token create bi --role engineer")?;
    let token = created["secret"].as_str().context("no secret")?;
    let by_token = port.connect("anyone", token, true).await?;
    let by_password = port.connect("admin", PASSWORD, false).await?;
    for (client, name) in [(&by_token, "token:bi"), (&by_password, "admin")] {
        assert_eq!(
            rows(client, "SELECT current_user").await?[0].get(0),
            Some(name)
        );
    }
    assert_eq!(
        sqlstate(port.connect("anyone", token, false).await)?,
        "53300"
    );
    let audit = port.ask("audit list --actor token:bi --action Query")?;
    assert_eq!(audit["records"][0]["address"], "127.0.0.1", "{audit}");

    let id = created["token"]["id"].as_str().context("no ID")?;
    port.ask(&format!("token revoke {id}"))?;
    assert_eq!(sqlstate(rows(&by_token, "SELECT 1").await)?, "28000");
    port.wait_for_connections(1.0)?;
    assert_eq!(
        sqlstate(port.connect("anyone", token, false).await)?,
        "28000"
    );

    // A password opens a session, which ends with its connection.
    let sessions = |state: &str| -> Result<usize> {
        let tokens = port.ask("token list --all")?;
        let tokens = tokens.as_array().or(tokens["tokens"].as_array());
        let has_state = |token: &&Value| token["kind"] == "session" && token["state"] == state;
        Ok(tokens
            .context("no tokens")?
            .iter()
            .filter(has_state)
            .count())
    };
    assert_eq!(sessions("active")?, 1);
    drop(by_password);
    wait_until("the session ends", || {
        Ok((sessions("active")? == 0)
            .then_some(())
            .ok_or("active".to_owned()))
    })?;

    port.connect("system:admin-token", ADMIN_TOKEN, false)
        .await?;
    for _ in 0..5 {
        assert_eq!(
            sqlstate(port.connect("admin", "wrong", false).await)?,
            "28P01"
        );
    }
    let throttled = port.connect("admin", PASSWORD, false).await;
    assert_eq!(sqlstate(throttled)?, "28000");
    Ok(())
}
