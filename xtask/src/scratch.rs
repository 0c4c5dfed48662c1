//! Folders that a command fills, empties and removes: those that a command here has made, and no
//! others, whatever is given as `--data`.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context, Result, ensure};

/// Lies in every folder that was made here.
const MARK: &str = ".made-by-xtask";

/// Makes the folder, or empties what an earlier run has left.
///
/// # Errors
/// Where something lies in it that no run has left; nothing is touched then.
pub(crate) fn make(folder: &Path) -> Result<()> {
    let name = folder.display();
    let is_empty = match fs::read_dir(folder) {
        Ok(mut entries) => entries.next().is_none(),
        Err(error) if error.kind() == ErrorKind::NotFound => true,
        Err(error) => return Err(error).with_context(|| format!("cannot read {name}")),
    };
    ensure!(
        is_empty || folder.join(MARK).exists(),
        "{name} is not empty and was not created by an earlier run: pass another directory \
         with --data"
    );
    remove(folder)?;
    fs::create_dir_all(folder).with_context(|| format!("cannot create {name}"))?;
    fs::write(folder.join(MARK), "").with_context(|| format!("cannot write to {name}"))
}

/// Like [`make`], but keeps what an earlier run has left.
///
/// # Errors
/// As for [`make`].
pub(crate) fn keep(folder: &Path) -> Result<()> {
    if folder.join(MARK).exists() {
        return Ok(());
    }
    make(folder)
}

/// Removes the folder if [`make`] has made it.
///
/// # Errors
/// Where it cannot be removed.
pub(crate) fn remove(folder: &Path) -> Result<()> {
    if !folder.join(MARK).exists() {
        return Ok(());
    }
    fs::remove_dir_all(folder).with_context(|| format!("cannot remove {}", folder.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_folders_of_our_own_are_emptied_and_removed() {
        let parent = tempfile::tempdir().expect("a folder");
        let (ours, theirs) = (parent.path().join("a/b"), parent.path().join("home"));
        make(&ours).expect("made");
        fs::write(ours.join("left"), "").expect("written");
        keep(&ours).expect("kept");
        assert!(ours.join("left").exists());
        make(&ours).expect("emptied");
        assert!(!ours.join("left").exists());
        remove(&ours).expect("removed");
        assert!(!ours.exists());

        fs::create_dir(&theirs).expect("made");
        fs::write(theirs.join("thesis"), "").expect("written");
        let refused = make(&theirs).expect_err("not ours").to_string();
        assert!(refused.contains("another directory"), "{refused}");
        keep(&theirs).expect_err("not ours");
        remove(&theirs).expect("left alone");
        assert!(theirs.join("thesis").exists());
    }
}
