//! The `predictions` suite: predicted tags on public data, beside LightGBM, `lifetimes` and
//! scikit-learn. `xtask/peers/prediction_methods.py` writes the data and has the references.

#![allow(clippy::print_stdout, reason = "the tests print their figures")]

mod lifetime;
mod propensity;
mod shop;
mod uplift;
