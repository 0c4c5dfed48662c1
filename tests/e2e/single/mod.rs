//! One process: what it was told is there after every kind of end.

mod bucket;
mod clean;
mod crash_points;
mod faults;
mod journal;
mod merges;
mod operators;
mod overtaking;
mod random_kills;
mod restart;
