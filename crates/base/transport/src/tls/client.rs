//! The client side of TLS: which CAs to trust, and the handshake.

use std::{
    io,
    path::Path,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use rustls::{
    ClientConfig, RootCertStore, SignatureScheme,
    client::{ResolvesClientCert, Resumption},
    crypto::ring,
    pki_types::ServerName,
    sign::CertifiedKey,
};
use tokio::{io::AsyncBufReadExt, net::TcpStream, time::timeout};
use tokio_rustls::{TlsConnector, client::TlsStream};

use super::{
    ALPN_H2,
    pem::{PemFile, TlsError},
};

/// How long to wait for a server to accept or reject the client certificate. Tagma responds at
/// once, but a proxy may wait for the client's first request.
const VERDICT_TIMEOUT: Duration = Duration::from_millis(500);

/// The CAs that a client trusts; cheap to clone. The default is the system's, loaded on first use.
#[derive(Debug, Clone, Default)]
pub struct ClientTls(Arc<OnceLock<Arc<ClientConfig>>>);

impl ClientTls {
    /// Trusts only the CAs in a PEM file.
    ///
    /// # Errors
    /// The file is unreadable or contains no valid certificate.
    pub fn with_ca(path: &Path) -> Result<Self, TlsError> {
        let config = client_config(Arc::new(PemFile::read(path)?.roots()?));
        Ok(Self(Arc::new(OnceLock::from(Arc::new(config)))))
    }

    pub(crate) fn config(&self) -> Arc<ClientConfig> {
        let config = self.0.get_or_init(|| {
            // Without usable system roots, every server is reported as untrusted.
            let mut roots = RootCertStore::empty();
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
            Arc::new(client_config(Arc::new(roots)))
        });
        config.clone()
    }
}

/// A configuration for HTTP/2 without a client certificate.
pub(super) fn client_config(roots: Arc<RootCertStore>) -> ClientConfig {
    #[expect(deprecated, reason = "object_store requires ring")]
    let mut config = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()
        .expect("ring supports the default protocol versions")
        .with_root_certificates(roots)
        .with_no_client_auth();
    config.alpn_protocols = vec![ALPN_H2.to_vec()];
    config.resumption = Resumption::disabled();
    config
}

/// Performs the handshake with `host`.
///
/// In TLS 1.3, a server checks the client's certificate after the client has finished its part. If
/// the server asked for one, this waits for the server's first bytes, so that a rejection is a
/// failure to connect and not a request with an unknown outcome.
pub(crate) async fn handshake(
    config: &ClientConfig,
    host: &str,
    socket: TcpStream,
) -> io::Result<TlsStream<TcpStream>> {
    let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
    let request = Arc::new(CertificateRequest {
        resolver: config.client_auth_cert_resolver.clone(),
        was_received: AtomicBool::new(false),
    });
    let mut config = config.clone();
    config.client_auth_cert_resolver = request.clone();
    let connector = TlsConnector::from(Arc::new(config));
    let mut stream = connector.connect(name, socket).await?;
    if request.was_received.load(Ordering::Relaxed)
        && let Ok(Err(error)) = timeout(VERDICT_TIMEOUT, stream.fill_buf()).await
    {
        return Err(error);
    }
    Ok(stream)
}

/// Records whether the server of one connection asked for a client certificate.
#[derive(Debug)]
struct CertificateRequest {
    resolver: Arc<dyn ResolvesClientCert>,
    was_received: AtomicBool,
}

impl ResolvesClientCert for CertificateRequest {
    fn resolve(&self, issuers: &[&[u8]], schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        self.was_received.store(true, Ordering::Relaxed);
        self.resolver.resolve(issuers, schemes)
    }

    fn has_certs(&self) -> bool {
        self.resolver.has_certs()
    }
}
