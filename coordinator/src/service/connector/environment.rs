//! Connectors have the same allow-lists for secrets and hosts as channels.

use tagma_channels::{Environment, Secret};
use tagma_core::{Message, ToMessage, message};
use tagma_load::connector::ConnectorEnvironment;

/// A shorter secret can equal an ordinary word of a message, whose redaction would reveal it.
const REDACTED_BYTES_MIN: usize = 8;

/// The `--channel-…` settings of this coordinator, and the stored secrets of one connector.
pub(crate) struct OperatorLimits(pub(crate) Environment);

impl ConnectorEnvironment for OperatorLimits {
    fn secret(&self, setting: &str, reference: &str) -> Result<String, Message> {
        let secret = self
            .0
            .setting_secret(setting, reference)
            .map_err(|error| error.to_message())?;
        Ok(secret.expose().to_owned())
    }

    fn redact(&self, message: String) -> String {
        let secrets = self.0.stored.values.values().map(Secret::expose);
        let secrets = secrets.filter(|secret| secret.len() >= REDACTED_BYTES_MIN);
        secrets.fold(message, |message, secret| message.replace(secret, "***"))
    }

    fn check_host(&self, host: &str, port: u16) -> Result<(), Message> {
        let checked = if host.contains(':') && !host.starts_with('[') {
            self.0.check_host(&format!("[{host}]"), port)
        } else {
            self.0.check_host(host, port)
        };
        checked.map_err(|error| error.to_message())
    }

    fn check_endpoint(&self, url: &str, subdomain: Option<&str>) -> Result<String, Message> {
        let url = self.0.check_url(url).map_err(|error| error.to_message())?;
        if let Some(subdomain) = subdomain {
            let host = format!("{subdomain}.{}", url.host_str().unwrap_or_default());
            let checked = self.check_host(&host, url.port_or_known_default().unwrap_or_default());
            checked.map_err(|problem| {
                message!(
                    "or_path_style",
                    "{problem}; or set `path_style: true`",
                    problem
                )
            })?;
        }
        Ok(url.into())
    }
}
