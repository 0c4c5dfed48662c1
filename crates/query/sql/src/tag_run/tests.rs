//! Whole runs of tags over a small shard in memory.

mod business_events;
mod given_rows;
mod live;
mod local;
mod meaning;
mod order_lines;
mod recipes;
mod shared;
mod shared_forms;
mod values;
