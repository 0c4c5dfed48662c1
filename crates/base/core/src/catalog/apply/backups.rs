//! Opens, extends and closes backups. No object is deleted while one is open.

use super::super::{outcome::Outcome, state::Catalog};
use crate::{error::ErrorKind, id::LogIndex};

impl Catalog {
    pub(super) fn open_backup(&mut self, index: LogIndex, expires_at: i64) -> Outcome {
        self.backups.insert(index, expires_at);
        Outcome::Done
    }

    /// A closed backup cannot be extended, because objects may have been deleted since.
    pub(super) fn extend_backup(&mut self, backup: LogIndex, expires_at: i64) -> Outcome {
        if !self.backups.contains_key(&backup) {
            return not_open(backup);
        }
        self.backups.insert(backup, expires_at);
        Outcome::Done
    }

    pub(super) fn close_backup(&mut self, backup: LogIndex) -> Outcome {
        match self.backups.remove(&backup) {
            Some(_) => Outcome::Done,
            None => not_open(backup),
        }
    }
}

fn not_open(backup: LogIndex) -> Outcome {
    let message = format!("backup {backup} is no longer open: start a new backup");
    Outcome::refused(ErrorKind::NotFound, message)
}
