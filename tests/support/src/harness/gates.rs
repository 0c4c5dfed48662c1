//! Gates: crash points at which a process blocks until the test lets it continue.

use std::fs::{self, File};
use std::path::PathBuf;

use anyhow::Result;
use tempfile::TempDir;

/// The gates of all processes of one test.
#[derive(Debug)]
pub struct Gates {
    folder: TempDir,
}

/// A closed gate. It opens when it is dropped.
#[derive(Debug)]
pub struct Gate {
    /// The name of the crash point.
    pub point: &'static str,
    place: PathBuf,
    /// Holds the lock on which the process blocks.
    _shut: File,
}

impl Gates {
    /// Creates the gates, all open.
    ///
    /// # Errors
    /// The temporary directory cannot be created.
    pub fn new() -> Result<Self> {
        let folder = tempfile::tempdir()?;
        Ok(Self { folder })
    }

    /// The value of `TAGMA_FAILPOINTS` that puts a gate at each of `points`.
    pub fn setting(&self, points: &[&str]) -> String {
        let folder = self.folder.path().display();
        let setting = |point| format!("{point}=return({folder})");
        points.iter().map(setting).collect::<Vec<_>>().join(";")
    }

    /// Closes the gate at `point` for the process with the ID `process`.
    ///
    /// # Errors
    /// The gate's file cannot be created or locked.
    pub fn shut(&self, process: u32, point: &'static str) -> Result<Gate> {
        let place = self.folder.path().join(process.to_string()).join(point);
        fs::create_dir_all(&place)?;
        let ready = place.join("ready");
        let shut = File::create(&ready)?;
        shut.lock()?;
        // The rename makes the file appear already locked.
        fs::rename(ready, place.join("gate"))?;
        Ok(Gate {
            point,
            place,
            _shut: shut,
        })
    }
}

impl Gate {
    /// The number of threads that are blocked at the gate.
    pub fn standing(&self) -> u64 {
        let files = fs::read_dir(&self.place).map_or(0, Iterator::count);
        (files as u64).saturating_sub(1)
    }
}

impl Drop for Gate {
    fn drop(&mut self) {
        // Threads that arrive later find no gate, and closing the file releases those that are
        // blocked.
        let _gone = fs::remove_dir_all(&self.place);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gate_is_there_while_it_is_shut() {
        let gates = Gates::new().expect("room");
        let gate = gates.shut(7, "flush.after_put").expect("shut");
        let place = gates.folder.path().join("7").join("flush.after_put");
        let other = File::open(place.join("gate")).expect("it is there");
        assert!(other.try_lock_shared().is_err(), "it is locked");
        assert_eq!(gate.standing(), 0);
        fs::write(place.join("somebody"), "").expect("written");
        assert_eq!(gate.standing(), 1);
        drop(gate);
        assert!(other.try_lock_shared().is_ok(), "it is open");
        assert!(!place.exists());
    }
}
