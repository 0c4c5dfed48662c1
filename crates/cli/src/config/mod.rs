//! Server configuration: a file, then the environment, then flags.
//!
//! Everything is derived from the clap definitions, so a new server flag is also a file key, an
//! environment variable and a row of the reference table.

mod file;
mod layers;
pub(crate) mod reference;
mod setting;
#[cfg(test)]
mod tests;

pub(crate) use self::layers::with_settings;
