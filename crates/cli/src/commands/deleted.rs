//! What every verb that deletes something by its name answers.

use serde::{Serialize, Serializer, ser::SerializeMap};
use tagma_client::{Connection, Failure};

use crate::console::Console;

/// Something that is gone.
#[derive(Debug)]
pub(super) struct Deleted {
    /// What it was: also the key of its name in JSON.
    pub(super) kind: &'static str,
    pub(super) name: String,
    /// From this index on.
    pub(super) index: u64,
}

impl Serialize for Deleted {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(2))?;
        map.serialize_entry(self.kind, &self.name)?;
        map.serialize_entry("index", &self.index)?;
        map.end()
    }
}

impl Deleted {
    /// Waits until it is gone for readers, and says so.
    ///
    /// # Errors
    /// Where that takes too long; of the output.
    pub(super) async fn tell(
        &self,
        connection: &Connection,
        console: &mut Console,
    ) -> Result<(), Failure> {
        connection.wait_served(self.index).await?;
        if console.json(self)? {
            return Ok(());
        }
        let Self { kind, name, index } = self;
        console.note(&format!("deleted {kind} {name} at index {index}"));
        Ok(())
    }
}
