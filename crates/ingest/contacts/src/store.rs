//! [`Store`]: what a connector needs from the cluster.

use std::time::Duration;

use async_trait::async_trait;
use tagma_channels::contact_source::ContactRecord;
use tagma_client::Failure;

use crate::Changes;

/// Receives stored contacts.
pub type Visitor<'a> = dyn FnMut(ContactRecord) + Send + 'a;

/// The tables of one connector, and the clock. Times are microseconds since 1970.
#[async_trait]
pub trait Store: Send + Sync {
    /// The current time.
    fn now(&self) -> i64;

    /// Waits before a call is repeated.
    async fn pause(&self, delay: Duration);

    /// Creates the tables if needed, and returns the time of the first call for them.
    async fn prepare(&self) -> Result<i64, Failure>;

    /// Whether the table of contacts has a text column with this name.
    fn has_column(&self, name: &str) -> bool;

    /// Reads the contacts with this ID, or all of them, including every finished write.
    async fn read(&self, id: Option<&str>, visit: &mut Visitor<'_>) -> Result<(), Failure>;

    /// Commits the events before the contacts, so that a failure in between loses no event.
    async fn write(&self, changes: Changes) -> Result<(), Failure>;
}
