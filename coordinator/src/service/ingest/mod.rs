//! Incoming rows: loads, stream producers, dead letters, source quality and undo.

pub(super) mod consent_values;
pub(super) mod coverage;
mod dead_letter_replay;
pub(super) mod dead_letters;
pub(super) mod erased_children;
pub(super) mod erasure;
pub(super) mod load_effect;
pub(super) mod load_notes;
pub(super) mod loads;
pub(super) mod quality;
pub(super) mod replace;
pub(super) mod row_keys;
pub(super) mod table_check;
pub(super) mod undo;
