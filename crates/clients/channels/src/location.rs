//! A directory or bucket prefix under the operator's file roots, for other programs to read.

use std::path::{Path, PathBuf};

use serde_json::{Map, Value};
use tagma_core::ErrorKind;
use tagma_store::{BucketUrl, Store};
use tokio::sync::OnceCell;

use crate::{
    ChannelError, Environment,
    kinds::files::{bucket, classify, open_directory},
    settings::Settings,
};

/// Files by their `/`-separated keys. Every call checks that its key stays within the file roots,
/// because a symbolic link can appear at any time.
pub struct FileLocation(Place);

enum Place {
    Directory {
        path: PathBuf,
        environment: Box<Environment>,
        store: OnceCell<Store>,
    },
    Bucket(Store),
}

impl FileLocation {
    /// Checks the settings, which are those of a `files` channel, and reads their secrets. It
    /// creates nothing and connects to nothing.
    ///
    /// # Errors
    /// `NotAllowed` for a location, host or secret that the operator does not allow; `Invalid`.
    pub fn new(
        values: &Map<String, Value>,
        environment: &Environment,
    ) -> Result<Self, ChannelError> {
        let settings = Settings {
            values,
            environment,
        };
        let location = settings.text("location")?;
        if BucketUrl::is_meant(&location) {
            return Ok(Self(Place::Bucket(bucket(&settings, &location)?)));
        }
        Ok(Self(Place::Directory {
            path: environment.check_directory(Path::new(&location))?,
            environment: Box::new(environment.clone()),
            store: OnceCell::new(),
        }))
    }

    /// The store, after checking `key`.
    pub(crate) async fn store(&self, key: &str) -> Result<&Store, ChannelError> {
        match &self.0 {
            Place::Bucket(store) => Ok(store),
            Place::Directory {
                path,
                environment,
                store,
            } => {
                environment.check_directory(&path.join(key))?;
                store.get_or_try_init(|| open_directory(path.clone())).await
            }
        }
    }

    /// Writes a whole file atomically and durably.
    pub async fn write(&self, key: &str, content: Vec<u8>) -> Result<(), ChannelError> {
        let written = self.store(key).await?.write_file(key, content.into()).await;
        written.map_err(classify)
    }

    /// The keys and sizes of all files under a directory.
    pub async fn list(&self, directory: &str) -> Result<Vec<(String, u64)>, ChannelError> {
        let listed = self.store(directory).await?.list(directory).await;
        listed.map_err(classify)
    }

    /// The names of the files and directories directly under a directory.
    pub async fn children(&self, directory: &str) -> Result<Vec<String>, ChannelError> {
        let listed = self.store(directory).await?.list_children(directory).await;
        listed.map_err(classify)
    }

    /// Deletes a file, if it exists.
    pub async fn delete(&self, key: &str) -> Result<(), ChannelError> {
        match self.store(key).await?.delete(key).await {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            other => other.map_err(classify),
        }
    }

    /// Removes a directory if it is empty.
    pub async fn remove_empty(&self, directory: &str) -> Result<(), ChannelError> {
        let store = self.store(directory).await?;
        store.remove_empty_directory(directory);
        Ok(())
    }
}
