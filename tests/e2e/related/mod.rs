//! Orders as shops store them: child tables, the order as a unit, and guests, by example.

mod access;
mod charts;
mod five_tables;
mod guests;
mod lines;
mod order_totals;
mod order_warnings;
mod rejections;
mod removals;
mod shop;
