//! Table-wide keys: the leader's map of each key's winning row, and scans that rebuild it (ADR 78).

mod accounts;
pub(crate) mod checkpoint;
pub(crate) mod children;
pub(crate) mod coverage;
pub(crate) mod dump;
mod entry;
mod generation;
pub(crate) mod key_map;
pub(crate) mod key_maps;
pub(crate) mod parent_keys;
pub(crate) mod places;
pub(crate) mod rebuild;
mod recent;
mod row_keys;
pub(crate) mod scans;
#[cfg(test)]
mod tests;
