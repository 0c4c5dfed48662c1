//! The demo: a server process, commands against it, and an independent computation of the figures.

pub(crate) mod cdnow;
pub(crate) mod client;
pub(crate) mod clinic;
pub(crate) mod cluster;
mod generated;
pub(crate) mod independent;
pub(crate) mod interrupt;
mod next_steps;
mod rfm;
pub(crate) mod server;
pub(crate) mod text;
