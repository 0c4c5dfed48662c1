//! What every verb that deletes something by its name answers.

use serde::{Serialize, Serializer, ser::SerializeMap};
use tagma_client::{Connection, Failure};

use crate::console::Console;

/// Something that is gone.
#[derive(Debug)]
struct Deleted<'a> {
    /// What it was: also the key of its name in JSON.
    kind: &'a str,
    name: &'a str,
    /// From this index on.
    index: u64,
}

impl Serialize for Deleted<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(2))?;
        map.serialize_entry(self.kind, self.name)?;
        map.serialize_entry("index", &self.index)?;
        map.end()
    }
}

/// Waits until readers see the deletion at `index`, and prints it.
///
/// # Errors
/// The wait times out, or the output fails.
pub(super) async fn report_deletion(
    kind: &str,
    name: &str,
    index: u64,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    connection.wait_served(index).await?;
    if !console.json(&Deleted { kind, name, index })? {
        console.note(&format!("deleted {kind} {name} at index {index}"));
    }
    Ok(())
}
