//! The one rule for every port with data: beyond loopback, it needs authentication or `--insecure`.

use std::net::SocketAddr;

use tagma_client::Failure;

/// The flag of all servers that allows ports without authentication.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(super) struct ExposureArgs {
    /// Allow listening beyond loopback without --auth or without TLS between nodes, which gives
    /// anyone who can connect access to all data
    #[arg(long)]
    insecure: bool,
}

impl ExposureArgs {
    /// Checks the port for clients that `flag` names.
    ///
    /// # Errors
    /// Other machines can reach it without authentication, and `--insecure` is not set.
    pub(super) fn check_client_port(
        self,
        flag: &str,
        address: SocketAddr,
        has_auth: bool,
    ) -> Result<(), Failure> {
        self.check(flag, address, has_auth, "--auth")
    }

    /// Checks the port for other nodes that `flag` names.
    ///
    /// # Errors
    /// Other machines can reach it without mutual TLS, and `--insecure` is not set.
    pub(super) fn check_internal_port(
        self,
        flag: &str,
        address: SocketAddr,
        has_tls: bool,
    ) -> Result<(), Failure> {
        let remedy = "--internal-tls-cert, --internal-tls-key and --internal-tls-ca";
        self.check(flag, address, has_tls, remedy)
    }

    fn check(
        self,
        flag: &str,
        address: SocketAddr,
        is_protected: bool,
        remedy: &str,
    ) -> Result<(), Failure> {
        if is_protected || self.insecure || !is_exposed(address) {
            return Ok(());
        }
        Err(Failure::Usage(format!(
            "{flag} {address} listens beyond loopback without authentication: set {remedy}, or \
             --insecure to give anyone who can connect access to all data"
        )))
    }
}

/// Whether other machines can connect to an address.
pub(super) fn is_exposed(address: SocketAddr) -> bool {
    !address.ip().to_canonical().is_loopback()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_beyond_loopback_needs_protection_or_the_flag() {
        let starts = |address: &str, is_protected, insecure| {
            let address = address.parse().expect("an address");
            let flags = ExposureArgs { insecure };
            let clients = flags.check_client_port("--listen", address, is_protected);
            let nodes = flags.check_internal_port("--listen", address, is_protected);
            [clients.is_ok(), nodes.is_ok()]
        };
        for loopback in ["127.0.0.1:1", "[::1]:1", "[::ffff:127.0.0.1]:1"] {
            assert_eq!(starts(loopback, false, false), [true; 2], "{loopback}");
        }
        for exposed in ["0.0.0.0:1", "[::]:1", "192.0.2.1:1"] {
            assert_eq!(starts(exposed, false, false), [false; 2], "{exposed}");
            assert_eq!(starts(exposed, true, false), [true; 2], "{exposed}");
            assert_eq!(starts(exposed, false, true), [true; 2], "{exposed}");
        }
    }
}
