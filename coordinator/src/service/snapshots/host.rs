//! Implements `tagma_exports::Host`: the data to export, and the files that the operator allows.

use std::sync::OnceLock;

use serde_json::{Value as Json, json};
use tagma_channels::{ChannelError, Environment, FileLocation};
use tagma_core::{
    ErrorKind, ToMessage,
    document::{ExportDefinition, ExportDestination},
    message,
};
use tagma_exports::{Files, Source, StoredDocument};
use tagma_tag_health::Coverage;

use super::{calls::planned_read, source::ExportSource};
use crate::{
    error::{Error, Result},
    service::{Context, host::NodeHost, read::refresh_wait::RefreshWait},
};

/// The `--channel-…` settings of this coordinator.
#[derive(Default)]
struct ExportEnvironment(OnceLock<Environment>);

/// Sets the file roots, hosts and secrets that exports may use. Until then, they may use none.
pub(crate) fn set_environment(context: &Context, environment: Environment) {
    context
        .state::<ExportEnvironment>()
        .0
        .get_or_init(|| environment);
}

#[tagma_macros::async_impl]
impl tagma_exports::Host for NodeHost {
    fn open(&self, destination: &ExportDestination) -> Result<Box<dyn Files>> {
        let Json::Object(settings) = json!(destination) else {
            return Err(Error::new(ErrorKind::Internal, "a destination is a map"));
        };
        let shared = self.context.state::<ExportEnvironment>();
        let environment = shared.0.get().cloned().unwrap_or_default();
        let location = FileLocation::new(&settings, &environment).map_err(failed)?;
        let is_copy = self.context.catalog().provenance().is_copy;
        Ok(Box::new(DestinationFiles { location, is_copy }))
    }

    async fn awaits_refresh(&self, definition: &ExportDefinition, time: i64) -> bool {
        let read = planned_read(definition, &self.context.catalog());
        let wait = RefreshWait::new(&self.context, &read, time, Coverage::AllRows).await;
        wait.is_pending().await
    }

    async fn read(&self, document: &StoredDocument) -> Result<Box<dyn Source>> {
        Ok(Box::new(ExportSource::open(&self.context, document).await?))
    }
}

struct DestinationFiles {
    location: FileLocation,
    is_copy: bool,
}

impl DestinationFiles {
    /// The destination. Fails in a restored copy of a cluster, which can define exports but must
    /// not reach their destinations.
    fn location(&self) -> Result<&FileLocation> {
        if self.is_copy {
            let message = tagma_core::catalog::copy_held();
            return Err(Error::new(ErrorKind::Conflict, message));
        }
        Ok(&self.location)
    }
}

#[tagma_macros::async_impl]
impl Files for DestinationFiles {
    async fn write(&self, key: &str, content: Vec<u8>) -> Result<()> {
        self.location()?.write(key, content).await.map_err(failed)
    }

    async fn list(&self, directory: &str) -> Result<Vec<(String, u64)>> {
        self.location()?.list(directory).await.map_err(failed)
    }

    async fn children(&self, directory: &str) -> Result<Vec<String>> {
        self.location()?.children(directory).await.map_err(failed)
    }

    async fn delete(&self, key: &str) -> Result<()> {
        self.location()?.delete(key).await.map_err(failed)
    }

    async fn remove_empty(&self, directory: &str) -> Result<()> {
        self.location()?
            .remove_empty(directory)
            .await
            .map_err(failed)
    }
}

fn failed(error: ChannelError) -> Error {
    let problem = error.to_message();
    let message = message!("export_destination", "`destination`: {problem}", problem);
    Error::new(error.kind(), message)
}
