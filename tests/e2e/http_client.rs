//! The HTTP client of the tests.

use reqwest::{Client, ClientBuilder};
use tokio_rustls::rustls::crypto::ring;

/// A builder whose client trusts only the certificates that a test adds.
pub(crate) fn builder() -> ClientBuilder {
    #[expect(deprecated, reason = "object_store requires ring")]
    let _already_installed = ring::default_provider().install_default();
    Client::builder().tls_certs_only([])
}
