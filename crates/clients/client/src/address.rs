//! Addresses, as every protocol has them.

/// The address as a URL.
pub fn with_scheme(endpoint: &str) -> String {
    if endpoint.contains("://") {
        return endpoint.trim_end_matches('/').to_owned();
    }
    format!("http://{endpoint}")
}
