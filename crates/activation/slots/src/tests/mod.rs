//! Tests with people and rows in memory.
