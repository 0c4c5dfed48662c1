//! Questions over several shards: the same answers however people are spread.

mod children;
mod cluster;
mod coded;
mod combined;
mod corrections;
mod dialects;
mod exchange;
mod full_scans;
mod limits;
mod names;
mod plan_cache;
mod pushdown;
mod ranks;
mod same;
mod scan_fallback;
mod scripts;
mod shared_groups;
mod translation;
