//! Faults of the disk that all processes and the object store share: power loss, I/O errors, full.

use std::time::Duration;

use anyhow::Result;

use super::Nemesis;
use crate::harness::wait_within;

/// How many times the disk is refilled, as deleted files free space, and the maximum pause between
/// two fills.
const FILLINGS: (u32, Duration) = (30, Duration::from_millis(100));

impl Nemesis<'_> {
    pub(super) fn cut_power(&mut self) -> Result<()> {
        self.tell("power is cut");
        self.cluster.cut_power()?;
        self.faults.power_cuts += 1;
        self.start_all()
    }

    /// Fails the disk under running processes. Coordinators that write their log must exit. Any
    /// write acknowledged meanwhile is lost at the remount, and the checkers will report it.
    pub(super) fn fail_disk(&mut self) -> Result<()> {
        self.wait_for_rows(self.shared.rows())?;
        self.tell("the disk fails");
        self.cluster.volume()?.cut()?;
        self.faults.failing_disks += 1;
        let ended = wait_within(self.patience, "most coordinators end", || {
            let ended = self.ended()?;
            let coordinators = ended.iter().filter(|name| name.starts_with('c'));
            let are_most = 2 * coordinators.count() as u64 > self.shared.lines.count();
            let told = format!("only {ended:?} have");
            Ok(are_most.then_some(ended).ok_or(told))
        })?;
        self.tell(&format!("{} have ended", ended.join(" ")));
        self.faults.ended_by_disk += ended.len() as u64;
        self.cluster.remount()?;
        self.start_all()
    }

    /// Fills the disk for a while, including the coordinators' reserve. Processes that exit are
    /// restarted; the others must recover by themselves.
    pub(super) fn fill_disk(&mut self) -> Result<()> {
        self.wait_for_rows(self.shared.rows())?;
        self.wait_for_answers()?;
        self.tell("the disk is full");
        let (times, pause) = FILLINGS;
        for _ in 0..times {
            self.cluster.volume()?.fill()?;
            self.pass(pause);
        }
        self.cluster.volume()?.free()?;
        self.faults.full_disks += 1;
        self.tell("there is room again");
        let before = self.shared.rows();
        wait_within(self.patience, "rows are taken again", || {
            self.shared.check()?;
            let is_back = self.shared.rows() > before;
            for name in self.ended()? {
                self.tell(&format!("{name} has ended"));
                self.faults.ended_by_disk += 1;
                self.cluster.restart(&name)?;
            }
            Ok(is_back.then_some(()).ok_or("none are".to_owned()))
        })
    }

    fn start_all(&mut self) -> Result<()> {
        let names = self.cluster.names();
        names.iter().try_for_each(|name| self.cluster.restart(name))
    }
}
