//! The `predictions` suite: the generated SQL on a real server, and models on public data beside
//! LightGBM, `lifetimes` and scikit-learn.

#![allow(clippy::print_stdout, reason = "the tests print their figures")]

mod lifetime;
mod peer;
mod pipeline;
mod propensity;
mod sql;
mod uplift;
