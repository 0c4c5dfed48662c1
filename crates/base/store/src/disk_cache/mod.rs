//! Local copies of ranges of a bucket's objects (ADR 128).
//!
//! They are in a file without a name, so they end with the process. The checksums in manifests
//! verify them on the way in and on the way out. A failure of the disk is a cache miss.

mod cache;
mod extent;
mod index;
#[cfg(test)]
mod tests;

pub use cache::DiskCache;
pub use extent::Extent;
