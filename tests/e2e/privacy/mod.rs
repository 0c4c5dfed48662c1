//! Erasure, suppression and the other rights of a person.

mod decode;
mod identity;
mod marked_shop;
mod markers;
mod max_age;
mod purposes;
mod suppression;
mod tag_values;
