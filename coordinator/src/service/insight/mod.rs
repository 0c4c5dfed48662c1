//! Analysis of audiences: distributions, TGI, overlaps, funnels and retention.

pub(super) mod affinity;
pub(super) mod distinctive_values;
pub(super) mod distributions;
mod funnel;
pub(crate) mod history;
pub(super) mod retention;
pub(super) mod value_search;
