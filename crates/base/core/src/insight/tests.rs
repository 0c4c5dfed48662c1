//! Compares statistics with published libraries, and groups with sorting and counting the values.

mod deciles;
mod groups;
mod statistics;
