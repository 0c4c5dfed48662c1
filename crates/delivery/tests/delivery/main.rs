//! Tests of the delivery crate.
