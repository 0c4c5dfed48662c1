//! `tagma up --demo`: installs the clinic example once per data directory.

mod installation;
mod marker;
mod progress;
mod scratch;

pub(super) use self::installation::{Demo, DemoArgs};
pub(super) use self::progress::DemoProgress;
pub(super) use self::scratch::ScratchCluster;
