//! The settings for connecting to a cluster. `Debug` omits secrets.

use std::{fmt, str::FromStr, sync::Arc};

use crate::error::{Error, Result};

/// How to reach a Kafka cluster.
#[derive(Debug, Clone, Default)]
pub struct KafkaConfig {
    /// The bootstrap brokers, each as `HOST:PORT`.
    pub brokers: Vec<String>,
    /// `None`: connections are not encrypted.
    pub tls: Option<KafkaTls>,
    /// `None`: no SASL authentication.
    pub sasl: Option<KafkaSasl>,
    /// Approves every broker before a connection is opened. `None`: all are allowed.
    pub host_check: Option<HostCheck>,
}

/// TLS settings, as PEM text. The broker's certificate and host name are always verified.
#[derive(Clone, Default)]
pub struct KafkaTls {
    /// The trusted certificate authorities. `None`: those of the system.
    pub ca: Option<String>,
    /// The client's certificate chain.
    pub certificate: Option<String>,
    /// The client's private key.
    pub key: Option<String>,
}

/// SASL credentials.
#[derive(Clone)]
pub struct KafkaSasl {
    /// The mechanism.
    pub mechanism: SaslMechanism,
    /// The user name.
    pub username: String,
    /// The password.
    pub password: String,
}

/// A SASL mechanism.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SaslMechanism {
    /// PLAIN, which sends the password itself.
    Plain,
    /// SCRAM-SHA-256.
    ScramSha256,
    /// SCRAM-SHA-512.
    ScramSha512,
}

type HostPredicate = dyn Fn(&str, u16) -> Result<(), String> + Send + Sync;

/// An allow-list of brokers.
#[derive(Clone)]
pub struct HostCheck(Arc<HostPredicate>);

/// The address of a broker. An IPv6 host has no brackets.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Address {
    pub(crate) host: String,
    pub(crate) port: u16,
}

impl SaslMechanism {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Plain => "PLAIN",
            Self::ScramSha256 => "SCRAM-SHA-256",
            Self::ScramSha512 => "SCRAM-SHA-512",
        }
    }
}

impl FromStr for SaslMechanism {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut all = [Self::Plain, Self::ScramSha256, Self::ScramSha512].into_iter();
        all.find(|known| known.name().eq_ignore_ascii_case(text))
            .ok_or_else(|| {
                "the SASL mechanism must be plain, scram-sha-256 or scram-sha-512".into()
            })
    }
}

impl HostCheck {
    /// `check` gets a host, written as in a URL, and a port. It returns the reason for a rejection.
    pub fn new(check: impl Fn(&str, u16) -> Result<(), String> + Send + Sync + 'static) -> Self {
        Self(Arc::new(check))
    }

    pub(crate) fn check(&self, address: &Address) -> Result<()> {
        (self.0)(&address.url_host(), address.port).map_err(Error::Permanent)
    }
}

impl Address {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (host, port) = text.trim().rsplit_once(':')?;
        let (host, port) = (host.trim_matches(['[', ']']).to_owned(), port.parse().ok()?);
        (!host.is_empty() && !host.contains(['/', '@'])).then_some(Self { host, port })
    }

    fn url_host(&self) -> String {
        if self.host.contains(':') {
            format!("[{}]", self.host)
        } else {
            self.host.clone()
        }
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.url_host(), self.port)
    }
}

impl fmt::Debug for KafkaTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KafkaTls").finish_non_exhaustive()
    }
}

impl fmt::Debug for KafkaSasl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KafkaSasl").finish_non_exhaustive()
    }
}

impl fmt::Debug for HostCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HostCheck").finish_non_exhaustive()
    }
}
