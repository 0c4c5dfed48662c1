//! Whole loads, from files to the requests that a fake cluster receives.

mod bad_input;
mod bench;
mod chunks;
mod clears;
mod detection;
mod formats;
mod mapping;
mod several_files;
