//! Connects to a MySQL server, and translates the driver's errors.

use std::{iter::successors, time::Duration};

use mysql_async::{ClientIdentity, Conn, DriverError, Error, IoError, OptsBuilder, SslOpts};
use tagma_client::Failure;
use tagma_core::ErrorKind;

use crate::read::database::{
    address::timed_out,
    settings::{Secrets, Settings, Variables},
    trust::{Verification, certificates, identity, system_roots, untrusted},
};

const MODES: [&str; 5] = [
    "DISABLED",
    "PREFERRED",
    "REQUIRED",
    "VERIFY_CA",
    "VERIFY_IDENTITY",
];

const VARIABLES: [(&str, &str); 4] = [
    ("host", "MYSQL_HOST"),
    ("port", "MYSQL_TCP_PORT"),
    ("password", "MYSQL_PWD"),
    ("user", "USER"),
];

/// Server errors that a retry may fix: connection limits, shutdown, locks, a killed or timed-out
/// query, and a table that changed during the snapshot.
const TRANSIENT: [u16; 11] = [
    1040, 1053, 1203, 1205, 1213, 1226, 1317, 1412, 1927, 1969, 3024,
];

/// Completes `settings`, and reads the certificates that they name.
pub(in crate::read::database) fn read_environment(
    settings: &mut Settings,
    variable: &Variables<'_>,
) -> Result<Secrets, Failure> {
    for (name, origin) in VARIABLES {
        settings.or_insert(name, variable(origin), origin);
    }
    Ok(Secrets {
        password: None,
        ca: settings.take_file("ssl-ca")?,
        certificate: settings.take_file("ssl-cert")?,
        key: settings.take_file("ssl-key")?,
    })
}

/// Everything that is needed to connect.
pub(in crate::read::database) struct Connector {
    options: OptsBuilder,
    tls: Option<SslOpts>,
    requires_tls: bool,
    timeout: Duration,
    pub(super) timezone: Option<String>,
    /// `false`: the server only speaks MySQL's protocol, and may lack its session statements.
    pub(super) sets_up_session: bool,
}

impl Connector {
    /// Consumes the settings that it supports.
    pub(in crate::read::database) fn new(
        settings: &mut Settings,
        hosts: &[(String, u16)],
        secrets: &Secrets,
    ) -> Result<Self, Failure> {
        let [(host, port)] = hosts else {
            return Err(settings.invalid("host", "must be a single name or address"));
        };
        let socket = settings.take("socket");
        let mode = settings.take_one_of("ssl-mode", &MODES)?;
        let verification = match mode {
            Some("PREFERRED" | "REQUIRED") => Verification::Nothing,
            Some("VERIFY_CA") if secrets.ca.is_some() => Verification::Issuer,
            _ => Verification::IssuerAndName,
        };
        let uses_tls = socket.is_none() && mode != Some("DISABLED");
        // Rows are always transferred as UTF-8.
        settings.take("charset");
        let options = OptsBuilder::default()
            .ip_or_hostname(host.as_str())
            .tcp_port(*port)
            .socket(socket)
            // Otherwise the driver reconnects to a local socket that the server names.
            .prefer_socket(false)
            .tcp_keepalive(Some(Duration::from_secs(30)))
            .user(settings.take("user"))
            .pass(secrets.password.clone())
            .db_name(settings.take("dbname"));
        Ok(Self {
            options,
            tls: uses_tls.then(|| tls(verification, secrets)).transpose()?,
            requires_tls: mode.map_or(secrets.ca.is_some(), |mode| mode != "PREFERRED"),
            timeout: settings.take_timeout("connect-timeout")?,
            timezone: settings.take("timezone"),
            sets_up_session: settings.take_one_of("session-setup", &["on", "off"])? != Some("off"),
        })
    }

    pub(super) async fn connect(&self) -> Result<Conn, Failure> {
        let tls = self.tls.clone().map(with_system_roots);
        let attempt = async {
            match Conn::new(self.options.clone().ssl_opts(tls)).await {
                Err(Error::Driver(DriverError::NoClientSslFlagFromServer))
                    if !self.requires_tls =>
                {
                    Conn::new(self.options.clone()).await
                }
                outcome => outcome,
            }
        };
        match tokio::time::timeout(self.timeout, attempt).await {
            Ok(outcome) => outcome.map_err(failed),
            Err(_) => Err(timed_out(self.timeout, "connect-timeout")),
        }
    }
}

fn tls(verification: Verification, secrets: &Secrets) -> Result<SslOpts, Failure> {
    let mut tls = SslOpts::default();
    if let Some(pem) = &secrets.ca {
        certificates(pem, "ssl-ca")?;
        tls = tls
            .with_root_certs(vec![pem.clone().into_bytes().into()])
            .with_disable_built_in_roots(true);
    }
    identity(secrets, "ssl-cert", "ssl-key")?;
    if let (Some(chain), Some(key)) = (secrets.certificate.clone(), secrets.key.clone()) {
        let own = ClientIdentity::new(chain.into_bytes().into(), key.into_bytes().into());
        tls = tls.with_client_identity(Some(own));
    }
    Ok(match verification {
        Verification::Nothing => tls.with_danger_accept_invalid_certs(true),
        // The driver recognizes a name mismatch by this word in the error's text. Current rustls
        // omits the word, but quotes the expected name. The issuer is checked before the name.
        Verification::Issuer => tls
            .with_danger_skip_domain_validation(true)
            .with_danger_tls_hostname_override(Some("NotValidForName.invalid")),
        Verification::IssuerAndName => tls,
    })
}

/// Without `ssl-ca`, trusts the system's authorities, or the driver's if the system has none.
fn with_system_roots(tls: SslOpts) -> SslOpts {
    if tls.accept_invalid_certs() || !tls.root_certs().is_empty() {
        return tls;
    }
    let roots = system_roots();
    tls.with_disable_built_in_roots(!roots.is_empty())
        .with_root_certs(roots.iter().map(|root| root.to_vec().into()).collect())
}

/// The failure of a statement that `session-setup=off` omits.
pub(super) fn setup_failed(statement: &str, error: Error) -> Failure {
    match error {
        Error::Server(server) if !TRANSIENT.contains(&server.code) => Failure::invalid(format!(
            "{}: if the server does not support `{statement}`, add `session-setup=off` to the URL",
            server.message
        )),
        other => failed(other),
    }
}

pub(super) fn failed(error: Error) -> Failure {
    let first: &(dyn std::error::Error + 'static) = &error;
    let cause = successors(Some(first), |&error| error.source()).last();
    let cause = cause.unwrap_or(first).to_string();
    if let Some(reason) = untrusted(&error) {
        return Failure::invalid(format!(
            "{reason}. The certificate that MySQL generates has no host name: add \
             `ssl-mode=VERIFY_CA&ssl-ca=FILE` to the URL, with the server's ca.pem, or \
             `ssl-mode=REQUIRED` to encrypt without verification. For a certificate with the \
             host's name, `ssl-ca=FILE` is enough. A connector has the secret `tls_ca` in place \
             of `ssl-ca`"
        ));
    }
    match error {
        Error::Server(server) if TRANSIENT.contains(&server.code) => {
            Failure::local(ErrorKind::Unavailable, server.message)
        }
        Error::Server(server) => Failure::invalid(server.message),
        Error::Driver(DriverError::NoClientSslFlagFromServer) => {
            Failure::invalid("the server does not support TLS: check `ssl-mode`")
        }
        Error::Io(IoError::Tls(_)) => {
            Failure::invalid(format!("{cause}: check `ssl-ca`, `ssl-cert` and `ssl-key`"))
        }
        Error::Io(_) | Error::Driver(DriverError::ConnectionClosed) => {
            let message = format!("{cause}: check the host, the port and `ssl-mode`");
            Failure::local(ErrorKind::Unavailable, message)
        }
        _ => Failure::invalid(cause),
    }
}
