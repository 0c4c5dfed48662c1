//! The clinic's tags and segments computed a second time, from the generated files and without a
//! line of Tagma.
//!
//! Who a record is of comes from the world's truth, and only of people whom any rules can put
//! together: those are compared one by one. The meaning of a tag is read from its description, not
//! from its SQL.

mod base;
mod business;
mod choice;
mod journey;
mod language;
mod lines;
mod online;
mod person;
mod ranking;
mod segments;
mod service;
mod sources;
mod tags;
mod time;
mod values;
mod visits;
mod world;

pub(super) use self::choice::Chosen;
pub(super) use self::language::{Facts, Listed, chosen};
pub(super) use self::segments::{Somebody, is_in};
pub(super) use self::tags::Tags;
pub(super) use self::world::World;
