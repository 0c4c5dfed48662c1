//! Authorization below the level of RPCs: what a caller sees, and what a caller may change.
//!
//! A use case runs in a [`super::Context`] that carries its `Caller`. It reads definitions from
//! the caller's [`View`], and evaluates expressions through `ReadPoint`, which applies the view and
//! the row scope. `grpc::guard` checks the permission of each RPC before that.

mod author;
mod budget;
mod changes;
mod console;
mod deliveries;
pub(super) mod delivery_readers;
mod lineage_cache;
mod masking;
mod messages;
mod outcomes;
mod ownership;
mod removals;
mod slots;
mod tiles;
mod uploads;
mod view;

pub(in crate::service) use self::deliveries::read_only;
pub(in crate::service) use self::tiles::TileAccess;
pub(in crate::service) use self::view::View;
