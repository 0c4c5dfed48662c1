//! Binding: names, types, zones, nested segments, simplification.

mod date_parts;
mod day_end;
mod events;
mod growth;
mod history;
mod overlap;
mod random;
mod rows;
mod sets;
mod typing;
mod world;
