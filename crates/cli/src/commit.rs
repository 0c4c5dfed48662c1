//! The commit that the binary was built from; see `build.rs`.
//!
//! This module belongs to the binary, so that a new commit does not recompile the library.

/// An abbreviated commit hash, or the value of `TAGMA_COMMIT` at build time.
#[cfg(not(commit_from_reflog))]
pub(crate) const COMMIT: &str = env!("TAGMA_BUILD_COMMIT");

/// An abbreviated commit hash. Only the hash ends up in the binary, not the reflog.
#[cfg(commit_from_reflog)]
pub(crate) const COMMIT: &str = {
    const HASH: [u8; 12] = newest_hash(include_bytes!(env!("TAGMA_BUILD_REFLOG")));
    match str::from_utf8(&HASH) {
        Ok(hash) if HASH[0] != 0 => hash,
        _ => env!("TAGMA_BUILD_COMMIT"),
    }
};

/// The start of the second field of the last line: `OLD NEW AUTHOR TIME MESSAGE`. All zero bytes if
/// the reflog is empty.
#[cfg(commit_from_reflog)]
const fn newest_hash(reflog: &[u8]) -> [u8; 12] {
    let mut at = reflog.len().saturating_sub(1);
    while at > 0 && reflog[at - 1] != b'\n' {
        at -= 1;
    }
    while at < reflog.len() && reflog[at] != b' ' {
        at += 1;
    }
    match reflog.split_at(at).1 {
        [b' ', rest @ ..] if rest.len() >= 12 => *rest.first_chunk().expect("length checked"),
        _ => [0; 12],
    }
}
