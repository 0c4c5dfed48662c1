//! The operator's limits on the hosts, secrets and files that channels may use.

use std::path::PathBuf;

use tagma_coordinator::{ChannelEnvironment, Settings};

/// Flags of `tagma up` and `tagma coordinator`. Admins define channels within these limits.
#[derive(Debug, Clone, clap::Args)]
#[command(next_help_heading = "Channels")]
pub(super) struct ChannelArgs {
    /// Hosts that webhooks, SMTP, Kafka and overridden endpoints may use: HOST, HOST:PORT or
    /// *.DOMAIN [default: none]
    #[arg(long, value_name = "HOST,…", value_delimiter = ',', value_parser = parse_host)]
    channel_hosts: Vec<String>,
    /// Environment variables that channels may use as `env:NAME` secrets; a final * matches any
    /// suffix
    #[arg(
        long,
        value_name = "NAME,…",
        value_delimiter = ',',
        default_value = "TAGMA_SECRET_*"
    )]
    channel_secret_variables: Vec<String>,
    /// Directories whose files channels may use as `file:PATH` secrets [default: none]
    #[arg(long, value_name = "DIR,…", value_delimiter = ',')]
    channel_secret_dirs: Vec<PathBuf>,
    /// Directories and bucket URLs to which exports and `files` channels may write [default: none]
    #[arg(long, value_name = "DIR|URL,…", value_delimiter = ',',
        value_parser = clap::builder::NonEmptyStringValueParser::new())]
    channel_file_roots: Vec<String>,
}

impl ChannelArgs {
    /// Applies the flags to the coordinator.
    pub(super) fn set(&self, settings: &mut Settings) {
        settings.delivery.environment = ChannelEnvironment {
            secret_variables: self.channel_secret_variables.clone(),
            secret_directories: self.channel_secret_dirs.clone(),
            allowed_hosts: self.channel_hosts.clone(),
            file_roots: self.channel_file_roots.clone(),
            ..ChannelEnvironment::default()
        };
    }
}

fn parse_host(text: &str) -> Result<String, String> {
    ChannelEnvironment::validate_host_pattern(text).map_err(|error| error.to_string())?;
    Ok(text.to_owned())
}
