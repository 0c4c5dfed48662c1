//! Whole loads, from files to the requests that a fake cluster receives.

mod bad_input;
mod bench;
mod chunks;
mod clears;
mod deletions;
mod detection;
mod formats;
mod mapping;
mod next_file;
mod several_files;
