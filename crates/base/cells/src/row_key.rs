//! The step of computing `_row_key` that needs the cluster's secret.
//!
//! A loader that may know the secret does it itself, and a coordinator does it for any other.

/// The digest of a row's values, and the number of identical rows before it in its file, as 8
/// little-endian bytes.
pub type RowKeyInput = [u8; 24];

/// The most keys that a coordinator computes for one request.
pub const ROW_KEYS_PER_REQUEST_MAX: usize = 16_384;

/// The first 16 bytes of BLAKE3 over `secret` and `row`, in hex digits. Stored keys depend on it.
pub fn row_key(secret: &str, row: &RowKeyInput) -> String {
    let mut hasher = blake3::Hasher::new();
    hasher.update(secret.as_bytes()).update(row);
    hasher.finalize().to_hex().chars().take(32).collect()
}
