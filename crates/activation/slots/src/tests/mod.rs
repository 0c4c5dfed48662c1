//! Tests with people and rows in memory.

mod documents;
mod events;
mod fake_host;
mod reports;
