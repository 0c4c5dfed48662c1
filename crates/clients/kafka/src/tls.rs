//! TLS to brokers.

use std::{fmt::Display, io, sync::Arc};

use rustls::{
    AlertDescription, ClientConfig, RootCertStore,
    crypto::ring,
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject},
};
use tokio_rustls::TlsConnector;

use crate::{
    KafkaTls,
    error::{Error, Result},
};

pub(crate) fn connector(tls: &KafkaTls) -> Result<TlsConnector> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(match &tls.ca {
        Some(pem) => certificates("CA", pem)?,
        None => rustls_native_certs::load_native_certs().certs,
    });
    #[expect(deprecated, reason = "object_store requires ring")]
    let builder = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()
        .map_err(|error| invalid("version", &error))?
        .with_root_certificates(roots);
    let config = match (&tls.certificate, &tls.key) {
        (None, None) => builder.with_no_client_auth(),
        (Some(chain), Some(key)) => {
            let key = PrivateKeyDer::from_pem_slice(key.as_bytes())
                .map_err(|_| invalid("key", &"it must be an unencrypted private key in PEM"))?;
            builder
                .with_client_auth_cert(certificates("certificate", chain)?, key)
                .map_err(|error| invalid("key", &error))?
        }
        _ => return Err(invalid("certificate", &"set both a certificate and a key")),
    };
    Ok(TlsConnector::from(Arc::new(config)))
}

/// The permanent TLS error that caused an I/O error, if there is one.
pub(crate) fn rejection(error: &io::Error) -> Option<Error> {
    let cause = error.get_ref()?.downcast_ref::<rustls::Error>()?;
    let setting = match cause {
        rustls::Error::InvalidCertificate(_) => "the TLS CA and the broker's host name",
        rustls::Error::AlertReceived(
            AlertDescription::InternalError | AlertDescription::UserCanceled,
        ) => return None,
        rustls::Error::AlertReceived(_) => "the TLS client certificate",
        rustls::Error::InvalidMessage(_) => "that this port uses TLS",
        _ => return None,
    };
    Some(Error::Permanent(format!("{cause}: check {setting}")))
}

fn certificates(setting: &str, pem: &str) -> Result<Vec<CertificateDer<'static>>> {
    let parsed: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem.as_bytes()).collect();
    let parsed = parsed.ok().filter(|all| !all.is_empty());
    parsed.ok_or_else(|| invalid(setting, &"it must contain certificates in PEM"))
}

fn invalid(setting: &str, why: &dyn Display) -> Error {
    Error::Permanent(format!("invalid TLS {setting} for Kafka: {why}"))
}
