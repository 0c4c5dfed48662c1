//! `apply`: one file per family of commands, `entry` dispatches.

mod backups;
mod batch;
mod coordinators;
mod dead_letters;
mod definitions;
mod due;
mod entry;
mod jobs;
mod lists;
mod loads;
mod manual_tables;
mod outcomes_table;
mod people;
mod quality;
mod records;
mod removal;
mod reresolve;
mod retention;
mod scaling;
mod shards;
mod skipped;
mod table_deletion;
mod tag_deletion;
mod timezone;
mod undo;
