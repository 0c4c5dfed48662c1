//! `postgres://user@host/db`: where a database is, and how it is shown.

use std::{
    env,
    path::{Path, PathBuf},
};

use tagma_client::Failure;
use tokio_postgres::{
    Config,
    config::{Host, SslMode},
};

use super::{
    password,
    tls_settings::{TlsSettings, Variables},
};

const SCHEMES: [&str; 2] = ["postgres://", "postgresql://"];

const APPLICATION: &str = "tagma load";

/// A database and how it is reached.
#[derive(Debug, Clone)]
pub(crate) struct Address {
    /// The password included.
    pub(super) config: Config,
    /// Certificates that the server's may be signed by, beside those that the system trusts.
    pub(super) roots: Option<PathBuf>,
    /// Without a password.
    pub(crate) shown: String,
}

/// The argument, if it means a database.
pub(crate) fn as_database(argument: &Path) -> Option<&str> {
    let text = argument.to_str()?;
    let is_meant = SCHEMES.iter().any(|scheme| text.starts_with(scheme));
    is_meant.then_some(text)
}

impl Address {
    /// Reads a URL as `libpq` does. TLS settings that it omits come from the environment, and the
    /// password from `PGPASSWORD` or `~/.pgpass`.
    ///
    /// # Errors
    /// An invalid URL, variable or password file.
    pub(crate) fn parse(url: &str) -> Result<Self, Failure> {
        let variable = |name: &str| Some(env::var_os(name)?.to_string_lossy().into_owned());
        Self::parse_with(url, &variable)
    }

    /// As [`Self::parse`], with the TLS variables that `variable` returns.
    pub(super) fn parse_with(url: &str, variable: &Variables<'_>) -> Result<Self, Failure> {
        let (place, parameters) = url.split_once('?').unwrap_or((url, ""));
        let mut kept: Vec<&str> = parameters.split('&').filter(|p| !p.is_empty()).collect();
        let tls = TlsSettings::take(&mut kept, variable)?;
        let url = match kept.is_empty() {
            true => place.to_owned(),
            false => format!("{place}?{}", kept.join("&")),
        };
        let config = url.parse::<Config>();
        let mut config = config.map_err(|error| {
            let why = std::error::Error::source(&error).map(ToString::to_string);
            let why = why.unwrap_or_else(|| error.to_string());
            Failure::Usage(format!(
                "invalid database URL, expected postgres://USER@HOST:PORT/DATABASE: {why}"
            ))
        })?;
        config.ssl_mode(tls.mode);
        config.channel_binding(tls.channel_binding);
        if config.get_hosts().is_empty() {
            config.host("localhost");
        }
        if config.get_user().is_none()
            && let Ok(user) = env::var("PGUSER").or_else(|_| env::var("USER"))
        {
            config.user(user);
        }
        let is_socket = |host: &Host| matches!(host, Host::Unix(_));
        if config.get_hosts().iter().all(is_socket) {
            // No certificate could say whose it is.
            config.ssl_mode(SslMode::Disable);
        }
        config.application_name(APPLICATION);
        if config.get_password().is_none()
            && let Some(password) = password::find(&config)?
        {
            config.password(password);
        }
        Ok(Self {
            shown: shown(&config),
            config,
            roots: tls.roots,
        })
    }
}

/// Host as text: a name, or the folder of a socket.
pub(super) fn host(config: &Config) -> String {
    match config.get_hosts().first() {
        Some(Host::Tcp(name)) => name.clone(),
        Some(Host::Unix(folder)) => folder.display().to_string(),
        None => "localhost".to_owned(),
    }
}

pub(super) fn port(config: &Config) -> u16 {
    config.get_ports().first().copied().unwrap_or(5432)
}

fn shown(config: &Config) -> String {
    let user = config.get_user().map(|user| format!("{user}@"));
    let port = match port(config) {
        5432 => String::new(),
        port => format!(":{port}"),
    };
    let database = config.get_dbname().or(config.get_user());
    format!(
        "postgres://{}{}{port}/{}",
        user.unwrap_or_default(),
        host(config),
        database.unwrap_or_default()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_is_never_shown() {
        let address = |url: &str| Address::parse_with(url, &|_| None).expect(url);
        let with = address("postgres://shop:secret@db.internal:5433/orders?sslmode=verify-full");
        assert_eq!(with.shown, "postgres://shop@db.internal:5433/orders");
        assert_eq!(with.config.get_ssl_mode(), SslMode::Require);
        let roots = address("postgres://shop:x@db/orders?sslrootcert=/etc/ca.pem");
        assert_eq!(roots.roots.as_deref(), Some(Path::new("/etc/ca.pem")));
        assert_eq!(roots.config.get_ssl_mode(), SslMode::Prefer);
        let socket = address("postgres://shop:x@%2Fvar%2Frun/orders?sslmode=require");
        assert_eq!(socket.config.get_ssl_mode(), SslMode::Disable);
        for bad in ["postgres://db/x?sslmode=maybe", "postgres://db:port/x"] {
            let error = Address::parse(bad).expect_err(bad).to_string();
            assert!(
                error.starts_with("invalid database URL, expected postgres://"),
                "{error}"
            );
        }
    }

    #[test]
    fn files_are_no_databases() {
        assert!(as_database(Path::new("postgresql://a/b")).is_some());
        assert!(as_database(Path::new("postgres.csv")).is_none());
    }
}
