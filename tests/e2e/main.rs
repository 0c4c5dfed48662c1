//! Tagma from outside: real processes, real files, the command line. Every figure is known.
//!
//! A test starts its own servers on its own ports and folders, so that all run side by side.

mod access;
mod accounts;
mod backup;
mod bad_input;
mod cluster;
mod compatibility;
mod databases;
mod date_parts;
mod dead_letters;
mod exports;
mod file_formats;
mod flight_sql;
mod identifiers;
mod insights;
mod journeys;
mod keyed_tables;
mod known_orders;
mod lists;
mod live_tags;
mod load_detection;
mod load_formats;
mod load_objects;
mod people;
mod plan;
mod python;
mod random_journeys;
mod rules;
mod scaling;
mod segment_tree;
mod semantics;
mod server_settings;
mod shop;
mod single;
mod source_quality;
mod sql;
mod sql_dialects;
mod sql_limits;
mod streams;
mod system;
mod tables;
mod tag_page;
mod tags;
mod transport;
mod undo;
