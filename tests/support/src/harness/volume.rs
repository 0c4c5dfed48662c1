//! A disk for one test cluster, on which power cuts and a full disk can be simulated.
//!
//! It is an ext4 image mounted through a loop device. A power cut shuts the file system down:
//! whatever was not fsynced is lost, including the journal's tail, and later writes fail. Faults
//! below the file system, such as a drive that ignores cache flushes, are not modelled.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use rustix::fs::{FallocateFlags, fallocate, statvfs};
use rustix::io::Errno;
use tempfile::TempDir;

use super::wait::wait_until;

/// Size of the sparse disk image. Chaos runs flush every second, and replaced manifests are kept
/// for an hour, so a run of 45 minutes stores over 3 GiB.
const BYTES: u64 = 8 << 30;

/// A memory-backed directory, used for disk images if it has space. Simulated power cuts work the
/// same there, and the cluster's processes do not spend the run waiting for fsyncs.
const MEMORY: &str = "/dev/shm";

/// The file system's block size, the smallest allocation.
const BLOCK: u64 = 4_096;

/// The name of the file that fills the disk.
const BALLAST: &str = "ballast";

/// The prefix of a volume's directory name. The ID of the process that created it follows.
const PREFIX: &str = "tagma-volume-";

/// A script that simulates a power cut: `EXT4_IOC_SHUTDOWN` without flushing the journal.
const CUT: &str = "import fcntl, os, struct, sys
folder = os.open(sys.argv[1], os.O_RDONLY)
fcntl.ioctl(folder, 0x8004587D, struct.pack('I', 2))";

/// A mounted disk; unmounted and gone when dropped.
#[derive(Debug)]
pub struct Volume {
    folder: TempDir,
}

impl Volume {
    /// What a machine needs to mount a volume, for the message of a test that is skipped.
    pub const NEEDS: &str = "Linux, root, loop devices, mkfs.ext4 and python3";

    /// An empty disk; `None` where this machine cannot mount one.
    ///
    /// # Errors
    /// The disk image cannot be created.
    pub fn new() -> Result<Option<Self>> {
        remove_left();
        let own = format!("{PREFIX}{}-", std::process::id());
        let folder = tempfile::Builder::new().prefix(&own).tempdir_in(home())?;
        fs::create_dir(folder.path().join("mount"))?;
        File::create(folder.path().join("disk"))?.set_len(BYTES)?;
        let volume = Self { folder };
        let made = is_done("mkfs.ext4", &["-q".as_ref(), "-F".as_ref(), &volume.disk()]);
        let can_be_cut = is_done("python3", &["--version".as_ref()]);
        Ok((made && can_be_cut && volume.mount()).then_some(volume))
    }

    /// The mount point.
    pub fn path(&self) -> PathBuf {
        self.folder.path().join("mount")
    }

    /// Cuts the power: what has not been fsynced is gone, and nothing can be written any more.
    ///
    /// # Errors
    /// It cannot be cut.
    pub fn cut(&self) -> Result<()> {
        let cut = is_done("python3", &["-c".as_ref(), CUT.as_ref(), &self.path()]);
        ensure!(cut, "the power of {} cannot be cut", self.path().display());
        Ok(())
    }

    /// Remounts the disk after a power cut. No process may have files on it open.
    ///
    /// # Errors
    /// The disk stays busy, or its file system is corrupt.
    pub fn restore(&self) -> Result<()> {
        wait_until("the disk is free", || {
            Ok(self.unmount().then_some(()).ok_or("it is busy".to_owned()))
        })?;
        let mounted = self.mount().then_some(());
        mounted.context("the disk cannot be mounted after a power cut")
    }

    /// Allocates all free space, so that writes get `ENOSPC`. Call it again to fill space that has
    /// been freed since.
    ///
    /// # Errors
    /// The disk fails with an error other than `ENOSPC`.
    pub fn fill(&self) -> Result<()> {
        let path = self.path().join(BALLAST);
        let ballast = File::options().create(true).append(true).open(path)?;
        let mut more = BYTES;
        while more >= BLOCK {
            let end = ballast.metadata()?.len();
            match fallocate(&ballast, FallocateFlags::empty(), end, more) {
                Ok(()) => {}
                Err(Errno::NOSPC) => more /= 2,
                Err(error) => return Err(error).context("cannot fill the disk"),
            }
        }
        Ok(())
    }

    /// As [`Volume::fill`], but leaves `bytes` free.
    ///
    /// # Errors
    /// Any error of the disk.
    pub fn fill_except(&self, bytes: u64) -> Result<()> {
        let ballast = File::create(self.path().join(BALLAST))?;
        let size = tagma_store::free_space(&self.path())?.saturating_sub(bytes);
        Ok(fallocate(&ballast, FallocateFlags::empty(), 0, size)?)
    }

    /// Frees the space that [`Volume::fill`] allocated, durably, so that no power cut undoes it.
    ///
    /// # Errors
    /// It was not filled.
    pub fn free(&self) -> Result<()> {
        fs::remove_file(self.path().join(BALLAST))?;
        Ok(File::open(self.path())?.sync_all()?)
    }

    fn disk(&self) -> PathBuf {
        self.folder.path().join("disk")
    }

    fn mount(&self) -> bool {
        let (disk, path) = (self.disk(), self.path());
        is_done("mount", &["-o".as_ref(), "loop".as_ref(), &disk, &path])
    }

    fn unmount(&self) -> bool {
        is_done("umount", &[&self.path()])
    }
}

impl Drop for Volume {
    fn drop(&mut self) {
        // A disk that was never mounted has nothing to unmount.
        let _unmounted = self.unmount();
    }
}

/// The directory for new disk images.
fn home() -> PathBuf {
    let room = statvfs(MEMORY).map_or(0, |told| told.f_bavail * told.f_frsize);
    match room >= BYTES {
        true => MEMORY.into(),
        false => std::env::temp_dir(),
    }
}

/// Removes the volumes that killed test processes left behind.
fn remove_left() {
    let homes = [MEMORY.into(), std::env::temp_dir()].map(fs::read_dir);
    for folder in homes.into_iter().flatten().flatten().flatten() {
        let name = folder.file_name().to_string_lossy().into_owned();
        let made_by = name
            .strip_prefix(PREFIX)
            .and_then(|rest| rest.split('-').next());
        let is_left = made_by.is_some_and(|id| !Path::new("/proc").join(id).exists());
        if is_left && Path::new("/proc/self").exists() {
            let path = folder.path();
            let _unmounted_already = is_done("umount", &[&path.join("mount")]);
            // What cannot be removed is tried again the next time.
            let _removed = fs::remove_dir_all(path);
        }
    }
}

/// Runs a command, and returns whether it exists and succeeded.
fn is_done(program: &str, arguments: &[&Path]) -> bool {
    let mut command = Command::new(program);
    command
        .args(arguments)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    command.status().is_ok_and(|status| status.success())
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn a_power_cut_leaves_what_was_fsynced() {
        let Some(volume) = Volume::new().expect("there is room") else {
            println!("skipped: needs {}", Volume::NEEDS);
            return;
        };
        let path = volume.path();
        let mut saved = File::create(path.join("saved")).expect("created");
        saved.write_all(b"bytes").expect("written");
        saved.sync_all().expect("saved");
        let folder = File::open(&path).expect("opened");
        folder.sync_all().expect("saved");
        drop((saved, folder));
        fs::write(path.join("lost"), b"bytes").expect("written");
        volume.cut().expect("cut");
        volume.restore().expect("restored");
        let read = |name| fs::read(path.join(name)).ok();
        assert_eq!(read("saved").as_deref(), Some(&b"bytes"[..]));
        assert_ne!(read("lost").as_deref(), Some(&b"bytes"[..]));
    }

    #[test]
    fn a_full_disk_takes_nothing_until_it_is_freed() {
        let Some(volume) = Volume::new().expect("there is room") else {
            println!("skipped: needs {}", Volume::NEEDS);
            return;
        };
        let write = || fs::write(volume.path().join("more"), [7; 1 << 16]);
        volume.fill().expect("filled");
        let refused = write().expect_err("there is no room");
        assert_eq!(refused.kind(), std::io::ErrorKind::StorageFull);
        volume.free().expect("freed");
        write().expect("written");
    }
}
