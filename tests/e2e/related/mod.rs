//! Orders as shops store them: child tables, the order as a unit, and guests, by example.

mod access;
mod charts;
mod exports;
mod five_tables;
mod guests;
mod lines;
mod order_identity;
mod order_totals;
mod order_warnings;
mod regrouped_guests;
mod rejections;
mod removals;
mod replayed_loads;
mod shop;
