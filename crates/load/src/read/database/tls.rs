//! TLS to a database: the server's certificate is always looked at.

use std::{error::Error, io, path::Path, sync::Arc};

use rustls::{
    ClientConfig, RootCertStore,
    crypto::ring,
    pki_types::{CertificateDer, pem::PemObject},
};
use tagma_client::Failure;
use tokio_postgres_rustls::MakeRustlsConnect;

/// What is wrong with the server's certificate, if that is why there is no connection.
pub(super) fn untrusted(error: &tokio_postgres::Error) -> Option<&rustls::Error> {
    let failed = Error::source(error)?.downcast_ref::<io::Error>()?;
    let reason = failed.get_ref()?.downcast_ref::<rustls::Error>()?;
    matches!(reason, rustls::Error::InvalidCertificate(_)).then_some(reason)
}

/// Trusts what `roots` holds, else what the system does.
///
/// # Errors
/// Where the file cannot be read.
pub(super) fn connector(roots: Option<&Path>) -> Result<MakeRustlsConnect, Failure> {
    let mut trusted = RootCertStore::empty();
    match roots {
        Some(path) => {
            let unreadable = |error: &dyn std::fmt::Display| {
                let error = io::Error::other(error.to_string());
                Failure::file("cannot read the certificates in", path, &error)
            };
            let certificates = CertificateDer::pem_file_iter(path);
            for certificate in certificates.map_err(|error| unreadable(&error))? {
                let certificate = certificate.map_err(|error| unreadable(&error))?;
                trusted
                    .add(certificate)
                    .map_err(|error| unreadable(&error))?;
            }
        }
        None => {
            let known = rustls_native_certs::load_native_certs();
            trusted.add_parsable_certificates(known.certs);
        }
    }
    let provider = Arc::new(ring::default_provider());
    let config =
        ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let config = config.map_err(|error| Failure::internal("TLS", error))?;
    let config = config.with_root_certificates(trusted).with_no_client_auth();
    Ok(MakeRustlsConnect::new(config))
}
