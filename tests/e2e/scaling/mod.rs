//! Added shards; scaling and replacement with `--auto-join`, with processes in the place of pods.

mod lifecycle;
mod load;
mod pods;
mod shards;
