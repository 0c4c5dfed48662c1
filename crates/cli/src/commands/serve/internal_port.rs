//! The port for other nodes: a coordinator's `--internal-listen`, or a worker's `--listen`.

use super::{grpc::Listener, tls::InternalTls};

/// Requires mutual TLS if it is configured. Otherwise, warns if other machines can connect.
pub(super) fn configure(listener: Listener, tls: InternalTls) -> Listener {
    let address = listener.address();
    if tls.server.is_none() && !address.ip().to_canonical().is_loopback() {
        tracing::warn!(
            %address,
            "listening beyond loopback without authentication: anyone who can connect can act as \
             a node of the cluster; set --internal-tls-cert, --internal-tls-key and \
             --internal-tls-ca"
        );
    }
    listener.with_tls(tls.server)
}

/// Removes the spaces around the URLs of a comma-separated flag.
pub(super) fn trimmed(urls: &[String]) -> Vec<String> {
    urls.iter().map(|url| url.trim().to_owned()).collect()
}
