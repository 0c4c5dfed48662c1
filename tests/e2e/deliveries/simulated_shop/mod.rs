//! A simulated shop: a generated history reaches a real server through imperfect feeds, and each
//! message is judged by what the feed had revealed. `TAGMA_SEED` repeats a history.

mod capture;
mod consent;
mod history;
mod judge;
mod run;
