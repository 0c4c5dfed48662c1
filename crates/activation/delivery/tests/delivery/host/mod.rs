//! An in-memory cluster with injected faults, and a scripted outside service.

mod cluster;
mod consent;
mod events;
mod people;
mod real_client;
mod service;
mod term;

pub(crate) use self::cluster::{Cluster, Faults, until};
pub(crate) use self::consent::{ConsentTables, set_consent};
pub(crate) use self::people::{address, oneid};
pub(crate) use self::service::Reply;
