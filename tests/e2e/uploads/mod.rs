//! Files through the API: uploads into tables and lists, and exports as downloads.

pub(crate) mod api;
mod cluster;
mod command;
mod downloads;
mod files;
mod members;
mod new_tables;
mod next_file;
mod overlaps;
mod parents;
mod replacements;
mod statuses;
mod tags;
