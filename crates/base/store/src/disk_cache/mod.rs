//! Local copies of ranges of a bucket's objects (ADR 128).
//!
//! The copies are in an unnamed temporary file, which disappears with the process. The checksums in
//! manifests verify them when they are cached and when they are read. A disk failure counts as a
//! cache miss.

mod cache;
mod extent;
mod index;
#[cfg(test)]
mod tests;

pub use cache::DiskCache;
pub use extent::Extent;
