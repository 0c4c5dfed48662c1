//! A server's certificate, key and CA, reloaded when their files change.
//!
//! The files are compared by contents, because Kubernetes replaces them by swapping a symlink.
//! A reload affects new connections only.

use std::{
    fmt,
    path::PathBuf,
    sync::{Arc, Weak},
    time::{Duration, SystemTime},
};

use arc_swap::ArcSwap;
use chrono::{DateTime, Utc};
use rustls::{
    ClientConfig, ServerConfig,
    crypto::ring,
    pki_types::UnixTime,
    server::{NoServerSessionStorage, WebPkiClientVerifier},
    sign::{CertifiedKey, SingleCertAndKey},
};

use super::{
    ALPN_H2,
    client::client_config,
    expiry::not_after,
    pem::{PemFile, TlsError},
};

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The PEM files of a listener.
#[derive(Debug, Clone)]
pub struct TlsFiles {
    /// The certificate, followed by any intermediate certificates.
    pub cert: PathBuf,
    /// Its private key.
    pub key: PathBuf,
    /// For mutual TLS: the CAs that sign node certificates.
    pub ca: Option<PathBuf>,
}

/// The current TLS configuration of a listener; cheap to clone.
#[derive(Clone)]
pub struct ServerTls {
    listener: &'static str,
    configs: Arc<ArcSwap<Configs>>,
}

#[derive(Clone, PartialEq, Eq)]
struct Contents {
    cert: PemFile,
    key: PemFile,
    ca: Option<PemFile>,
}

struct Configs {
    server: Arc<ServerConfig>,
    /// For calls to other nodes, with the same certificate; only with a CA.
    client: Option<Arc<ClientConfig>>,
    expires: DateTime<Utc>,
}

/// Decides, poll by poll, whether to replace the configuration.
pub(super) struct Reloader {
    listener: &'static str,
    files: TlsFiles,
    configs: Weak<ArcSwap<Configs>>,
    in_use: Contents,
    last_read: Result<Contents, TlsError>,
    is_failure_logged: bool,
}

impl ServerTls {
    /// Reads the files, and starts a task that reloads them until the last clone is dropped.
    /// `listener` names the port in logs and metrics.
    ///
    /// # Errors
    /// A file is unreadable or malformed, the key does not match the certificate, or the CA does
    /// not accept the certificate.
    pub fn load(listener: &'static str, files: TlsFiles) -> Result<Self, TlsError> {
        let (tls, reloader) = Self::with_reloader(listener, files)?;
        tokio::spawn(reloader.run());
        Ok(tls)
    }

    pub(super) fn with_reloader(
        listener: &'static str,
        files: TlsFiles,
    ) -> Result<(Self, Reloader), TlsError> {
        let contents = Contents::read(&files)?;
        let configs = contents.configs()?;
        configs.warn_if_expired(listener);
        let configs = Arc::new(ArcSwap::from_pointee(configs));
        let reloader = Reloader {
            listener,
            files,
            configs: Arc::downgrade(&configs),
            in_use: contents.clone(),
            last_read: Ok(contents),
            is_failure_logged: false,
        };
        Ok((Self { listener, configs }, reloader))
    }

    pub(super) fn listener(&self) -> &'static str {
        self.listener
    }

    pub(super) fn server_config(&self) -> Arc<ServerConfig> {
        self.configs.load().server.clone()
    }

    /// The configuration for calls to other nodes; `None` without a CA.
    pub(crate) fn client_config(&self) -> Option<Arc<ClientConfig>> {
        self.configs.load().client.clone()
    }
}

impl fmt::Debug for ServerTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ServerTls({})", self.listener)
    }
}

impl Contents {
    fn read(files: &TlsFiles) -> Result<Self, TlsError> {
        Ok(Self {
            cert: PemFile::read(&files.cert)?,
            key: PemFile::read(&files.key)?,
            ca: files.ca.as_deref().map(PemFile::read).transpose()?,
        })
    }

    fn configs(&self) -> Result<Configs, TlsError> {
        #[expect(deprecated, reason = "object_store requires ring")]
        let provider = Arc::new(ring::default_provider());
        let chain = self.cert.certificates()?;
        let expires = not_after(&chain[0]);
        let expires = expires.ok_or_else(|| self.cert.error("the certificate is malformed"))?;
        let identity = CertifiedKey::from_der(chain.clone(), self.key.private_key()?, &provider);
        let identity = identity.map_err(|error| match error {
            rustls::Error::InconsistentKeys(_) => {
                self.key.error("the key does not match the certificate")
            }
            rustls::Error::InvalidCertificate(_) => self.cert.error(error),
            _ => self.key.error(error),
        })?;
        let identity = Arc::new(SingleCertAndKey::from(identity));
        let builder = ServerConfig::builder_with_provider(provider.clone())
            .with_safe_default_protocol_versions()
            .expect("ring supports the default protocol versions");
        let (builder, client) = match &self.ca {
            None => (builder.with_no_client_auth(), None),
            Some(ca) => {
                let roots = Arc::new(ca.roots()?);
                let verifier = WebPkiClientVerifier::builder_with_provider(roots.clone(), provider);
                let verifier = verifier.build().map_err(|error| ca.error(error))?;
                let verified = verifier.verify_client_cert(&chain[0], &chain[1..], UnixTime::now());
                verified.map_err(|error| self.rejected_by_ca(&error))?;
                let mut client = client_config(roots);
                client.client_auth_cert_resolver = identity.clone();
                let builder = builder.with_client_cert_verifier(verifier);
                (builder, Some(Arc::new(client)))
            }
        };
        let mut server = builder.with_cert_resolver(identity);
        server.alpn_protocols = vec![ALPN_H2.to_vec()];
        // A resumed session would skip the check of the peer's certificate.
        server.session_storage = Arc::new(NoServerSessionStorage {});
        server.send_tls13_tickets = 0;
        Ok(Configs {
            server: Arc::new(server),
            client,
            expires,
        })
    }

    fn rejected_by_ca(&self, error: &rustls::Error) -> TlsError {
        self.cert.error(format!(
            "other nodes would reject it ({error}); a node certificate must be valid now, signed \
             by the internal CA, and allow both serverAuth and clientAuth"
        ))
    }
}

impl Configs {
    fn warn_if_expired(&self, listener: &str) {
        if SystemTime::from(self.expires) < SystemTime::now() {
            tracing::warn!(listener, expired = %self.expires, "the TLS certificate has expired");
        }
    }
}

impl Reloader {
    async fn run(mut self) {
        while self.configs.strong_count() > 0 {
            let polled = tokio::task::spawn_blocking(move || {
                self.poll();
                self
            });
            // Fails only while the runtime shuts down.
            let Ok(reloader) = polled.await else { return };
            self = reloader;
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Reads the files. New contents are used once two polls in a row have read them, so that a
    /// file that is being written is skipped.
    pub(super) fn poll(&mut self) {
        let Some(configs) = self.configs.upgrade() else {
            return;
        };
        let listener = self.listener;
        let failures = metrics::counter!("tagma_tls_reload_failures_total", "listener" => listener);
        let read = Contents::read(&self.files);
        if read != self.last_read {
            self.last_read = read;
            self.is_failure_logged = false;
        } else if let Err(error) = read.and_then(|contents| self.apply(contents, &configs)) {
            failures.increment(1);
            if !std::mem::replace(&mut self.is_failure_logged, true) {
                tracing::warn!(listener, %error, "TLS reload failed; keeping the previous files");
            }
        }
        metrics::gauge!("tagma_tls_certificate_expiry_timestamp_seconds", "listener" => listener)
            .set(configs.load().expires.timestamp() as f64);
    }

    fn apply(&mut self, contents: Contents, current: &ArcSwap<Configs>) -> Result<(), TlsError> {
        if contents == self.in_use {
            return Ok(());
        }
        let (listener, configs) = (self.listener, contents.configs()?);
        let expires = configs.expires;
        configs.warn_if_expired(listener);
        current.store(Arc::new(configs));
        self.in_use = contents;
        tracing::info!(listener, %expires, "reloaded the TLS files");
        Ok(())
    }
}
