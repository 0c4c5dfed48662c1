//! Compares the engine with a second implementation of `docs/reference/journeys.md`, on random
//! journeys.
//!
//! `journey`, `world`, `rules`, `edits` and `messages` are the model. They share only the hash
//! function with the engine.

mod edits;
mod generate;
mod journey;
mod messages;
mod observe;
mod rules;
mod run;
mod world;
