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

use super::password;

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
    /// Reads a URL as `libpq` does, `sslmode=verify-full` and `sslrootcert` included. What it does
    /// not say of the password stands in `PGPASSWORD` or `~/.pgpass`.
    ///
    /// # Errors
    /// Where that is wrong.
    pub(crate) fn parse(url: &str) -> Result<Self, Failure> {
        let (place, parameters) = url.split_once('?').unwrap_or((url, ""));
        let mut roots = env::var_os("PGSSLROOTCERT").map(PathBuf::from);
        let mut kept = Vec::new();
        for parameter in parameters.split('&').filter(|one| !one.is_empty()) {
            match parameter.split_once('=') {
                Some(("sslrootcert", path)) => roots = Some(path.into()),
                // A certificate is always looked at here.
                Some(("sslmode", "verify-ca" | "verify-full")) => kept.push("sslmode=require"),
                _ => kept.push(parameter),
            }
        }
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
            roots,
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
        let address = |url: &str| Address::parse(url).expect(url);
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
