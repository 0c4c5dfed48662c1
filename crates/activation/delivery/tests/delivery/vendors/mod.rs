//! The engine with the real clients, against the doubles of their services.

mod accounts;
mod broker;
mod doubles;
mod gateways;
mod kafka_limits;
mod month;
mod tag_values;
mod tasks;
mod tokens;
mod welcome;
