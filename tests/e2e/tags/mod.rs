//! Tags that look after themselves: nothing wrong is published, nothing due is left out.

mod cancel;
mod days;
mod deletion;
mod dialect;
mod gate;
mod killed;
mod meanings;
mod refresh;
mod runaway;
mod schedule;
mod shop;
mod skip;
mod stale_readers;

pub(crate) use shop::files;
