//! The sequencer as a whole, on a cluster of one node.

mod dead_letters;
mod definitions;
mod desk;
mod erasures;
mod merges;
mod people;
mod queue;
mod retries;
mod tables;
