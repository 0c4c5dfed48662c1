//! Binding: names, types, zones, nested segments, simplification.

mod date_parts;
mod events;
mod growth;
mod history;
mod meanings;
mod overlap;
mod random;
mod rows;
mod sets;
mod typing;
mod whole_days;
mod world;
