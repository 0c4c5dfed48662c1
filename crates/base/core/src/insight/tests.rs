//! Compares statistics with published libraries, and bins and deciles with sorted values.

mod deciles;
mod groups;
mod statistics;
