//! Connects to the first suitable host, and translates the driver's errors.

use std::{net::IpAddr, path::Path, time::Duration};

use rand::seq::SliceRandom;
use tagma_client::Failure;
use tagma_core::{ErrorKind, error::chain};
use tokio_postgres::{
    Client, Config, Error, SimpleQueryMessage,
    config::{Host, SslMode},
};

use super::{password, tls::TlsSettings, tls_stream::Handshake};
use crate::read::database::{
    address::timed_out,
    settings::{Secrets, Settings},
    trust::untrusted,
};

/// Settings that the driver interprets.
const DRIVER_SETTINGS: &str = "user dbname options application_name channel_binding \
    sslnegotiation tcp_user_timeout keepalives keepalives_idle keepalives_interval \
    keepalives_retries";

const SESSION_KINDS: [&str; 6] = [
    "any",
    "read-write",
    "read-only",
    "primary",
    "standby",
    "prefer-standby",
];

/// Everything that is needed to connect.
pub(in crate::read::database) struct Connector {
    /// One configuration per host, in the order in which they are tried.
    hosts: Vec<Config>,
    tls: TlsSettings,
    /// For each host, including TLS and authentication.
    timeout: Duration,
    session_kind: &'static str,
    pub(super) timezone: Option<String>,
}

impl Connector {
    /// Consumes the settings that it supports.
    pub(in crate::read::database) fn new(
        settings: &mut Settings,
        hosts: &[(String, u16)],
        secrets: &Secrets,
    ) -> Result<Self, Failure> {
        let base = driver_config(settings)?;
        let (passfile, addresses) = (settings.take("passfile"), settings.take("hostaddr"));
        let user = base.get_user().unwrap_or_default();
        let database = base.get_dbname().unwrap_or(user);
        let mut configs = Vec::new();
        for (number, (host, port)) in hosts.iter().enumerate() {
            let mut config = base.clone();
            config.host(host.as_str()).port(*port);
            if let Some(addresses) = &addresses {
                let address = addresses.split(',').nth(number).unwrap_or_default();
                let Ok(address) = address.parse::<IpAddr>() else {
                    return Err(settings.invalid("hostaddr", "must be one IP address per host"));
                };
                config.hostaddr(address);
            }
            let wanted = [host.clone(), port.to_string(), database.into(), user.into()];
            let password = match (&secrets.password, &passfile) {
                (None, Some(path)) => password::find(Path::new(path), &wanted)?,
                (given, _) => given.clone(),
            };
            if let Some(password) = password {
                config.password(password);
            }
            configs.push(config);
        }
        if settings.take_one_of("load_balance_hosts", &["disable", "random"])? == Some("random") {
            configs.shuffle(&mut rand::rng());
        }
        settings.take_one_of("gssencmode", &["disable", "prefer"])?;
        // Rows are always transferred as UTF-8.
        settings.take("client_encoding");
        let session_kind = settings.take_one_of("target_session_attrs", &SESSION_KINDS)?;
        Ok(Self {
            hosts: configs,
            tls: TlsSettings::take(settings, secrets)?,
            timeout: settings.take_timeout("connect_timeout")?,
            session_kind: session_kind.unwrap_or("any"),
            timezone: settings.take("timezone"),
        })
    }

    pub(super) async fn connect(&self) -> Result<Client, Failure> {
        let handshake = self.tls.handshake()?;
        let kind = self.session_kind;
        let message = format!("no host matches target_session_attrs={kind}");
        let mut failure = Failure::local(ErrorKind::Unavailable, message);
        let mut fallback = None;
        for config in &self.hosts {
            let attempt = async {
                let client = self.connect_to(config, &handshake).await?;
                Ok::<_, Failure>((is_of_kind(&client, kind).await?, client))
            };
            match tokio::time::timeout(self.timeout, attempt).await {
                Ok(Ok((true, client))) => return Ok(client),
                Ok(Ok((false, client))) => fallback = fallback.or(Some(client)),
                Ok(Err(error)) => failure = error,
                Err(_) => failure = timed_out(self.timeout, "connect_timeout"),
            }
        }
        fallback.filter(|_| kind == "prefer-standby").ok_or(failure)
    }

    async fn connect_to(&self, config: &Config, handshake: &Handshake) -> Result<Client, Failure> {
        if matches!(config.get_hosts(), [Host::Unix(_)]) && config.get_hostaddrs().is_empty() {
            return open(config, SslMode::Disable, handshake).await;
        }
        match (
            open(config, self.tls.mode, handshake).await,
            self.tls.fallback,
        ) {
            (Err(first), Some(mode)) => open(config, mode, handshake).await.or(Err(first)),
            (outcome, _) => outcome,
        }
    }
}

fn driver_config(settings: &mut Settings) -> Result<Config, Failure> {
    for (name, synonym) in [
        ("keepalives_retries", "keepalives_count"),
        ("application_name", "fallback_application_name"),
    ] {
        let value = settings.take(synonym);
        settings.or_insert(name, value, synonym);
    }
    // Later values win. Without keepalives, a query would wait for hours on a vanished server.
    let mut text =
        "application_name='tagma load' keepalives_idle=30 keepalives_interval=10".to_owned();
    for name in DRIVER_SETTINGS.split(' ') {
        let Some(value) = settings.take(name) else {
            continue;
        };
        let value = value.replace('\\', "\\\\").replace('\'', "\\'");
        text += &format!(" {name}='{value}'");
        if text.parse::<Config>().is_err() {
            return Err(settings.invalid(name, "has an invalid value"));
        }
    }
    text.parse().map_err(failed)
}

async fn open(config: &Config, mode: SslMode, handshake: &Handshake) -> Result<Client, Failure> {
    let mut config = config.clone();
    config.ssl_mode(mode);
    let (client, connection) = config.connect(handshake.clone()).await.map_err(failed)?;
    // The task ends with the client, which also receives its errors.
    tokio::spawn(connection);
    Ok(client)
}

async fn is_of_kind(client: &Client, kind: &str) -> Result<bool, Failure> {
    let (sql, expected) = match kind {
        "any" => return Ok(true),
        "read-write" => ("SHOW transaction_read_only", "off"),
        "read-only" => ("SHOW transaction_read_only", "on"),
        "primary" => ("SELECT pg_catalog.pg_is_in_recovery()", "f"),
        _ => ("SELECT pg_catalog.pg_is_in_recovery()", "t"),
    };
    Ok(first_value(client, sql).await?.as_deref() == Some(expected))
}

/// The first value of a query as text, without preparing a statement.
pub(super) async fn first_value(client: &Client, sql: &str) -> Result<Option<String>, Failure> {
    let messages = client.simple_query(sql).await.map_err(failed)?;
    Ok(messages.iter().find_map(|message| match message {
        SimpleQueryMessage::Row(row) => row.try_get(0).ok()?.map(str::to_owned),
        _ => None,
    }))
}

pub(super) fn failed(error: Error) -> Failure {
    failed_at(&error, "")
}

/// `position` follows the server's message.
pub(super) fn failed_at(error: &Error, position: &str) -> Failure {
    if let Some(reason) = untrusted(error) {
        return Failure::invalid(format!(
            "{reason}: add `sslrootcert=FILE` to the URL with the server's certificate or its CA. \
             `sslmode=verify-ca` skips the host name check, `sslmode=require` needs no CA, and \
             `sslmode=disable` turns TLS off"
        ));
    }
    let Some(server) = error.as_db_error() else {
        let reason = chain(error);
        // The driver does not expose the kind of an error.
        let advice = [
            (
                "password missing",
                "set the password (`password` for a connector, --password for `tagma import`, \
                 PGPASSWORD for `tagma load`)",
            ),
            ("does not support TLS", "check `sslmode`"),
            ("channel binding", "check `channel_binding`"),
            ("received fatal alert", "check `sslcert` and `sslkey`"),
        ];
        if let Some((_, advice)) = advice.iter().find(|(text, _)| reason.contains(text)) {
            return Failure::invalid(format!("{reason}: {advice}"));
        }
        let message = format!("{reason}: check the host and port");
        return Failure::local(ErrorKind::Unavailable, message);
    };
    let hint = server.hint().map(|hint| format!(" ({hint})"));
    let message = format!("{}{position}{}", server.message(), hint.unwrap_or_default());
    // Connections, conflicts with recovery, resources, and operator intervention.
    let kind = match server.code().code().get(..2) {
        Some("08" | "40" | "53" | "57") => ErrorKind::Unavailable,
        _ => ErrorKind::Invalid,
    };
    Failure::local(kind, message)
}

#[cfg(test)]
#[path = "connect_tests.rs"]
mod tests;
