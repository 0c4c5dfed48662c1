//! Predicted tags on generated data with known causes. `predictions` has the public data sets.

mod business_events;
mod cutoff;
mod faults;
mod incomplete;
mod life_cycle;
mod shop;
