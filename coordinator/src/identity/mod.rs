//! The identity map of this node: a follower of the journal with an applied index of its own.

mod adopt_checkpoint;
mod changes;
mod checkpoint;
mod directory;
mod follow;
mod prefixes;
mod stored;
#[cfg(test)]
mod testing;

pub(crate) use self::adopt_checkpoint::stand_on_checkpoints;
pub(crate) use self::checkpoint::Checkpoints;
pub(crate) use self::directory::Directory;
pub(crate) use self::follow::follow_journal;
pub use self::stored::map_files;
