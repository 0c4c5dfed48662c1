//! What `sslmode` and the other TLS settings mean.

use std::sync::Arc;

use rustls::{
    ClientConfig, SupportedProtocolVersion,
    crypto::ring,
    pki_types::CertificateDer,
    sign::{CertifiedKey, SingleCertAndKey},
    version::{TLS12, TLS13},
};
use tagma_client::Failure;
use tokio_postgres::config::SslMode;

use super::{tls_stream::Handshake, verifier::Verifier};
use crate::read::database::{
    settings::{Secrets, Settings},
    trust::{Verification, certificates, identity},
};

const MODES: [&str; 6] = [
    "disable",
    "allow",
    "prefer",
    "require",
    "verify-ca",
    "verify-full",
];
const VERSIONS: [&str; 4] = ["TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"];

/// Whether and how a connection is encrypted.
pub(super) struct TlsSettings {
    pub(super) mode: SslMode,
    /// The mode of a second attempt.
    pub(super) fallback: Option<SslMode>,
    verification: Verification,
    /// Empty for the system's.
    roots: Vec<CertificateDer<'static>>,
    identity: Option<Arc<CertifiedKey>>,
    versions: Vec<&'static SupportedProtocolVersion>,
    sends_name: bool,
}

impl TlsSettings {
    pub(super) fn take(settings: &mut Settings, secrets: &Secrets) -> Result<Self, Failure> {
        let mut name = settings.take_one_of("sslmode", &MODES)?;
        // libpq accepts this parameter of JDBC URLs.
        if settings.take_one_of("ssl", &["true"])?.is_some() {
            name = name
                .filter(|name| name.starts_with("verify"))
                .or(Some("require"));
        }
        let is_system = settings.take_one_of("sslrootcert", &["system"])?.is_some();
        if is_system && *name.get_or_insert("verify-full") != "verify-full" {
            return Err(settings.invalid("sslmode", "must be verify-full with sslrootcert=system"));
        }
        let roots = match &secrets.ca {
            Some(pem) if !is_system => certificates(pem, "sslrootcert")?,
            _ => Vec::new(),
        };
        let (mode, fallback) = match name {
            None => (SslMode::Prefer, None),
            Some("disable") => (SslMode::Disable, None),
            Some("allow") => (SslMode::Disable, Some(SslMode::Require)),
            Some("prefer") => (SslMode::Prefer, Some(SslMode::Disable)),
            Some(_) => (SslMode::Require, None),
        };
        let verification = match name {
            None | Some("verify-full") => Verification::IssuerAndName,
            Some(_) if !roots.is_empty() => Verification::Issuer,
            // A public CA signs for any applicant, so only the name proves anything.
            Some("verify-ca") => Verification::IssuerAndName,
            Some(_) => Verification::Nothing,
        };
        let identity = match settings.take_one_of("sslcertmode", &["disable", "allow"])? {
            Some("disable") => None,
            _ => identity(secrets, "sslcert", "sslkey")?,
        };
        let mut versions = Vec::new();
        if settings.take_one_of("ssl_max_protocol_version", &VERSIONS[2..])? != Some("TLSv1.2") {
            versions.push(&TLS13);
        }
        if settings.take_one_of("ssl_min_protocol_version", &VERSIONS)? != Some("TLSv1.3") {
            versions.push(&TLS12);
        }
        if versions.is_empty() {
            return Err(settings.invalid("ssl_min_protocol_version", "exceeds the maximum"));
        }
        settings.take_one_of("sslcompression", &["0"])?;
        let sends_name = settings.take_one_of("sslsni", &["0", "1"])? != Some("0");
        Ok(Self {
            mode,
            fallback,
            verification,
            roots,
            identity,
            versions,
            sends_name,
        })
    }

    pub(super) fn handshake(&self) -> Result<Handshake, Failure> {
        let verifier = Verifier::new(self.verification, self.roots.clone());
        #[expect(deprecated, reason = "object_store requires ring")]
        let builder = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()))
            .with_protocol_versions(&self.versions)
            .map_err(|error| Failure::internal("TLS", error))?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier));
        // `with_client_auth_cert` would reject a version 1 certificate.
        let mut config = match self.identity.clone() {
            Some(own) => builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(own))),
            None => builder.with_no_client_auth(),
        };
        config.enable_sni = self.sends_name;
        config.alpn_protocols = vec![b"postgresql".to_vec()];
        Ok(Handshake::new(config))
    }
}
