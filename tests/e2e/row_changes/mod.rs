//! Table-wide keys, deletions and replacements, through the ingestion API.

mod api;
mod dumps;
mod erasure;
mod failover;
mod limits;
mod model;
mod purchases;
mod random;
mod rules;
