//! Several processes: what one of them takes away, the others bring back.

mod coordinators;
mod exchange;
mod failover;
mod moves;
mod replicas;
mod rolling;
mod silence;
mod slots;
mod steady;
mod strangers;
mod writer;

pub(crate) use self::{moves::owns_something, replicas::held_twice, rolling::restart_coordinator};
