//! The calls that let a client search, describe and page through data without Arrow or SQL.

pub(crate) mod api;
mod calls;
