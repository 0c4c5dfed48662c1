//! The clinic: a national chain with five sources, from generated files to audiences, with its
//! figures computed a second time.

mod audiences;
mod compare;
mod language;
mod load;
mod people;
mod reference;
mod run;
mod summary;

pub(crate) use self::run::{Processes, Settings, run};
