//! Flags for TLS on the client port, and for mutual TLS between nodes.

use std::path::PathBuf;

use tagma_client::Failure;
use tagma_proto::channel::Connector;
use tagma_transport::{Dialer, ServerTls, TlsFiles};

/// Flags for TLS on the client port.
#[derive(Debug, clap::Args)]
pub(super) struct ClientTlsArgs {
    /// PEM certificate chain with which --listen, --http and --postgres serve TLS; reloaded when it
    /// changes
    #[arg(long, value_name = "FILE", requires = "tls_key")]
    tls_cert: Option<PathBuf>,
    /// PEM private key of --tls-cert
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    tls_key: Option<PathBuf>,
}

/// Flags for mutual TLS between nodes.
#[derive(Debug, clap::Args)]
pub(super) struct InternalTlsArgs {
    /// PEM certificate chain of this node for mutual TLS between nodes; reloaded when the file
    /// changes
    ///
    /// It must allow serverAuth and clientAuth, and name the host in --advertise.
    #[arg(long, value_name = "FILE", requires_all = ["internal_tls_key", "internal_tls_ca"])]
    internal_tls_cert: Option<PathBuf>,
    /// PEM private key of --internal-tls-cert
    #[arg(long, value_name = "FILE", requires = "internal_tls_cert")]
    internal_tls_key: Option<PathBuf>,
    /// PEM file with the CAs that sign node certificates; any certificate that they sign has full
    /// access to the cluster
    #[arg(long, value_name = "FILE", requires = "internal_tls_cert")]
    internal_tls_ca: Option<PathBuf>,
}

/// How a node accepts and opens connections to other nodes.
pub(super) struct InternalTls {
    /// For the internal listener; `None` without internal TLS.
    pub(super) server: Option<ServerTls>,
    /// For calls to other nodes.
    pub(super) connector: Connector,
}

impl ClientTlsArgs {
    pub(super) fn is_enabled(&self) -> bool {
        self.tls_cert.is_some()
    }

    /// Reads the files and keeps them up to date; `None` without the flags.
    ///
    /// # Errors
    /// A file cannot be used.
    pub(super) fn load(&self) -> Result<Option<ServerTls>, Failure> {
        let files = self.tls_cert.clone().zip(self.tls_key.clone());
        let ca = None;
        load(
            "client",
            files.map(|(cert, key)| TlsFiles { cert, key, ca }),
        )
    }
}

impl InternalTlsArgs {
    pub(super) fn is_enabled(&self) -> bool {
        self.internal_tls_cert.is_some()
    }

    /// Checks that the node URLs given in `flag` are `https://` exactly if internal TLS is on.
    ///
    /// # Errors
    /// A usage error that names the first URL that is not.
    pub(super) fn check_urls<'a>(
        &self,
        flag: &str,
        urls: impl IntoIterator<Item = &'a String>,
    ) -> Result<(), Failure> {
        let mut urls = urls.into_iter().map(|url| url.trim());
        let Some(url) = urls.find(|url| url.starts_with("https://") != self.is_enabled()) else {
            return Ok(());
        };
        let rule = if self.is_enabled() {
            "must start with https://, because --internal-tls-cert is set"
        } else {
            "needs --internal-tls-cert, --internal-tls-key and --internal-tls-ca"
        };
        Err(Failure::Usage(format!("{flag}: `{url}` {rule}")))
    }

    /// Reads the files, if the flags are set, and keeps them up to date.
    ///
    /// # Errors
    /// A file cannot be used.
    pub(super) fn load(&self) -> Result<InternalTls, Failure> {
        let (cert, key) = (&self.internal_tls_cert, &self.internal_tls_key);
        let (files, ca) = (cert.clone().zip(key.clone()), self.internal_tls_ca.clone());
        let server = load(
            "internal",
            files.map(|(cert, key)| TlsFiles { cert, key, ca }),
        )?;
        let dialer = server.clone().map_or(Dialer::PlainNode, Dialer::SecureNode);
        let connector = dialer.connector();
        Ok(InternalTls { server, connector })
    }
}

fn load(listener: &'static str, files: Option<TlsFiles>) -> Result<Option<ServerTls>, Failure> {
    let loaded = files.map(|files| ServerTls::load(listener, files));
    loaded
        .transpose()
        .map_err(|error| Failure::local(error.kind(), format!("{listener} TLS: {error}")))
}
