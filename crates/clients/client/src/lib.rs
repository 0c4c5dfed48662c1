//! A Rust client for a Tagma cluster.
//!
//! Owns the connection: choosing an endpoint, following the leader, and retrying calls that are
//! safe to repeat. Also has what every client-side operation shares: its error ([`Failure`]) and
//! its progress ([`Progress`]).
//!
//! ```no_run
//! use tagma_client::{Connection, Failure};
//! use tagma_proto::pb::cluster::v1::StatusRequest;
//!
//! # async fn example() -> Result<(), Failure> {
//! let connection = Connection::new("localhost:7700", None)?;
//! let status = connection.status(StatusRequest::default()).await?;
//! assert!(!status.nodes.is_empty());
//! # Ok(())
//! # }
//! ```

mod address;
mod connection;
mod failure;
mod progress;
mod request_id;
mod retries;

pub use self::address::with_scheme;
pub use self::connection::{Connection, Messages, PendingResponse, REQUEST_TIMEOUT};
pub use self::failure::Failure;
pub use self::progress::{Progress, ProgressSink};
pub use self::request_id::request_id;
pub use self::retries::Pauses;
pub use tagma_core::number::thousands;
