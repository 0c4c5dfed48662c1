//! Compares the engine with a model of the rules of consent, on random histories.
//!
//! `rules` is the model, which shares no code with the engine. `history` draws the steps, and `run`
//! plays each on both.

mod history;
mod rules;
mod run;
mod seeds;
