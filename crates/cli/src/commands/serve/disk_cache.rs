//! The flags of a worker's disk cache.

use std::{
    io::ErrorKind,
    path::{Path, PathBuf},
};

use tagma_client::Failure;
use tagma_store::{DiskCache, Store};

use crate::args::parse_size;

/// The size and location of the cache.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Disk cache (only if --store is a bucket)")]
pub(super) struct DiskCacheArgs {
    /// Maximum disk space for local copies of tags and rows; 0GiB disables the cache
    #[arg(long, value_name = "SIZE", value_parser = parse_size, default_value = "16GiB")]
    disk_cache: u64,
    /// Directory on the disk that holds the cache [default: --data]
    #[arg(long, value_name = "DIR")]
    disk_cache_dir: Option<PathBuf>,
}

impl DiskCacheArgs {
    /// The worker's handle to `store`.
    pub(super) fn attach(&self, store: Store, data: &Path) -> Result<Store, Failure> {
        if self.disk_cache == 0 || store.folder().is_some() {
            return Ok(store);
        }
        let directory = self.disk_cache_dir.as_deref().unwrap_or(data);
        match DiskCache::open(directory, self.disk_cache) {
            Ok(cache) => Ok(store.with_disk_cache(cache)),
            Err(error) if error.kind() == ErrorKind::Unsupported => {
                tracing::warn!(
                    "the disk cache is disabled: it needs Linux, and --disk-cache-dir on a file \
                     system that can punch holes, such as ext4 or XFS"
                );
                Ok(store)
            }
            Err(error) => Err(Failure::Usage(format!(
                "--disk-cache-dir: cannot write to {}: {error}",
                directory.display()
            ))),
        }
    }
}
