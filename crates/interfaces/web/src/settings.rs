//! The settings of the HTTP port.

use std::str::FromStr;

use http::Uri;
use serde_json::Value;
use tagma_auth::OidcClient;
use tokio::sync::watch;

/// How the HTTP port is reached, and how browsers sign in.
#[derive(Debug, Default)]
pub struct Settings {
    /// Whether the gRPC routes require credentials. Otherwise there is no sign-in.
    pub has_authentication: bool,
    /// The provider at which browsers can sign in.
    pub oidc: Option<OidcClient>,
    /// The provider from which AI assistants get tokens.
    pub token_issuer: Option<TokenIssuer>,
    /// Whether the connections use TLS.
    pub has_tls: bool,
    /// Whether the port listens on an address other than loopback.
    pub is_exposed: bool,
    /// The address that browsers use, if it is not the listen address.
    pub public_url: Option<PublicUrl>,
    /// Further names that are accepted in the `Host` header.
    pub hosts: Vec<String>,
    /// The manual's site, without a final slash. The console links to its guides.
    pub manual_url: Option<String>,
    /// The steps of the demo that run in the background, for the console to show. Null: none.
    pub demo_steps: Option<watch::Receiver<Value>>,
}

/// The authorization server of `/mcp`.
#[derive(Debug)]
pub struct TokenIssuer {
    /// Its URL, as in the `iss` claim.
    pub url: String,
    /// The scopes that a client requests.
    pub scopes: Vec<String>,
}

impl Settings {
    /// Whether browsers connect with TLS, to this port or to a proxy in front of it.
    pub(crate) fn is_secure(&self) -> bool {
        let is_https = |url: &PublicUrl| url.origin.starts_with("https:");
        self.has_tls || self.public_url.as_ref().is_some_and(is_https)
    }
}

/// A URL without a path, such as `https://tagma.example.com`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PublicUrl {
    origin: String,
    host: String,
}

impl PublicUrl {
    /// The URL as a browser writes it in the `Origin` header.
    pub fn origin(&self) -> &str {
        &self.origin
    }

    pub(crate) fn host(&self) -> &str {
        &self.host
    }
}

impl FromStr for PublicUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let rule = || "expected http://HOST[:PORT] or https://HOST[:PORT], without a path";
        let uri: Uri = text.to_ascii_lowercase().parse().map_err(|_| rule())?;
        let (scheme, default_port) = match uri.scheme_str() {
            Some("http") => ("http", 80),
            Some("https") => ("https", 443),
            _ => return Err(rule().to_owned()),
        };
        let is_bare = uri.path() == "/" && uri.query().is_none() && !text.contains(['@', '#']);
        let host = uri.host().filter(|host| is_bare && !host.is_empty());
        let host = host.ok_or_else(rule)?.to_owned();
        let origin = match uri.port_u16() {
            Some(port) if port != default_port => format!("{scheme}://{host}:{port}"),
            _ => format!("{scheme}://{host}"),
        };
        Ok(Self { origin, host })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_public_url_is_normalized_to_an_origin() {
        for (text, origin) in [
            (
                "https://Tagma.Example.com:443/",
                "https://tagma.example.com",
            ),
            ("http://[::1]:8080", "http://[::1]:8080"),
        ] {
            assert_eq!(text.parse::<PublicUrl>().expect(text).origin(), origin);
        }
        for bad in ["", "a.example", "ftp://a", "https://a/b", "https://u@a"] {
            assert!(bad.parse::<PublicUrl>().is_err(), "{bad}");
        }
    }
}
