//! Named points at which tests kill the process, and their set-up from the environment.
//!
//! Owns the list of names and how the process dies (`SIGKILL`, so nothing is flushed or unwound).
//! Without the feature `failpoints`, which only test builds enable, [`crash_point`] is a no-op.

#[cfg(all(test, feature = "failpoints"))]
mod kill_tests;
mod setup;

pub use setup::{Error, VARIABLE, init_crash_points};

/// All crash points. Each name has the form `operation.step`.
pub const CRASH_POINTS: &[&str] = &[
    // A put to a local directory, `durable_local`.
    "put.before_stage",    // nothing written yet
    "put.after_stage",     // staging file written, not fsynced
    "put.after_fsync",     // staging file fsynced, not at its destination
    "put.after_link",      // at its destination, the directory not fsynced
    "put.after_dir_fsync", // object durable, the put has not returned
    // A data batch at the leader.
    "commit.before_put",     // batch resolved, its object not put
    "commit.after_put",      // object durable, no log entry refers to it
    "commit.before_propose", // the entry is next in order, not proposed
    "commit.after_propose",  // the entry is committed
    "commit.before_ack",     // applied, not acknowledged
    // A coordinator applying one log entry.
    "apply.before",         // committed, not applied
    "apply.after_catalog",  // applied to the catalog
    "apply.after_identity", // applied to the identity map
    "apply.before_report",  // the new applied index is not reported
    "apply.after_report",   // the new applied index is reported
    // A shard flushing its in-memory rows to runs.
    "flush.before_encode", // rows frozen, nothing encoded
    "flush.after_encode",  // runs encoded in memory
    "flush.after_put",     // runs durable, no manifest names them
    "flush.before_commit", // manifest durable, not proposed
    "flush.after_commit",  // committed, memory not released
    // A shard compacting its runs.
    "compaction.before_read",   // input runs chosen
    "compaction.after_merge",   // merged in memory
    "compaction.after_put",     // output durable, no manifest names it
    "compaction.before_commit", // manifest durable, not proposed
    "compaction.after_commit",  // committed, inputs not released
    // A tag run being published as a version.
    "publish.before_pack",    // values computed
    "publish.after_pack",     // packs durable
    "publish.after_manifest", // the manifest of all shards durable
    "publish.before_propose", // the version is not proposed yet
    "publish.after_propose",  // version proposed, the job not closed
    // A shard's scan for the model of a predicted tag.
    "training.after_scan", // the result is computed and not returned
    // The identity map writing its layers to files.
    "checkpoint.before_write",  // layers chosen
    "checkpoint.after_file",    // map files durable
    "checkpoint.after_put",     // checkpoint object durable
    "checkpoint.before_commit", // the checkpoint is not proposed yet
    "checkpoint.after_commit",  // committed, the map not rebased on it
    // The leader repairing identities after a load was undone.
    "undo.after_retract", // the load's rows are removed, no person is read yet
    "undo.before_settle", // rows are read, the write barrier is held
    "undo.after_settle",  // some people are repaired
    "undo.before_finish", // all repaired, not recorded in the catalog
    "undo.after_finish",  // recorded in the catalog, the client not notified
    // The leader re-resolving people under changed rules.
    "reresolve.after_begin",   // begun, no person is read yet
    "reresolve.before_change", // rows are read, the write barrier is held
    "reresolve.after_change",  // some people are re-resolved
    "reresolve.before_finish", // all re-resolved, not recorded in the catalog
    "reresolve.after_finish",  // recorded in the catalog, the client not notified
    // The leader moving child rows to their parents.
    "children.after_hints",   // placement hints collected, only in memory
    "children.after_refresh", // the parent's key map has the rewritten origins
    "children.after_scan",    // the rows to move are known, and none is copied
    "children.after_copy",    // one request of copies is committed
    // The leader deleting unreferenced objects.
    "clean.before_delete", // objects chosen, not deleted
    "clean.after_delete",  // objects deleted
    // A backup being copied to its destination.
    "backup.after_copy",  // one object is copied, others are not
    "backup.before_keep", // all objects are copied, no backup lists them
    // The snapshots of a scheduled export.
    "export.after_part",      // a Parquet file is stored, others are not
    "export.before_manifest", // all files are stored, and the catalog has the manifest
    "export.during_deletion", // the manifest is deleted, the Parquet files are not
    // The erasure log.
    "erasure_log.before_append", // an erasure is committed and not logged
    "erasure_log.after_replay",  // a restored cluster has replayed one more entry
    // Tag versions that are rewritten without erased people.
    "rewrite.before_propose", // the new packs and manifest are durable
    "rewrite.after_propose",  // the tag versions refer to the new objects
];

/// Kills the process if the point `name`, one of [`CRASH_POINTS`], is set to `return`. If it is set
/// to `return(FOLDER)`, blocks while a test holds the lock on the point's gate file. All other
/// actions of the `fail` crate (sleep, pause, …) work as usual.
///
/// These actions block the calling thread, which is what the tests need.
#[inline]
pub fn crash_point(name: &'static str) {
    debug_assert!(
        CRASH_POINTS.contains(&name),
        "crash point {name} is not declared"
    );
    #[cfg(feature = "failpoints")]
    fail::fail_point!(name, |folder| match folder {
        Some(folder) => stand(name, std::path::Path::new(&folder)),
        None => kill(),
    });
}

/// The failpoint of [`is_job_fault_injected`].
const JOB_FAULT: &str = "job.fails";

/// Whether a test makes every pass of a leader's job fail, with `job.fails=return(NAME)`.
pub fn is_job_fault_injected(name: &str) -> bool {
    cfg!(feature = "failpoints")
        && fail::eval(JOB_FAULT, |job| job.as_deref() == Some(name)) == Some(true)
}

/// The failpoint of [`is_old_refund_rule_injected`].
const REFUND_FAULT: &str = "refunds.unmatched";

/// Whether a test has events stored as version 0.4.0 stored them, with `refunds.unmatched=return`.
pub fn is_old_refund_rule_injected() -> bool {
    cfg!(feature = "failpoints") && fail::eval(REFUND_FAULT, |_| ()).is_some()
}

/// The failpoint of [`injected_clock_offset_us`].
const CLOCK_FAULT: &str = "clock.ahead";

/// How far a test has put the wall clock ahead, with `clock.ahead=return(MICROSECONDS)`.
pub fn injected_clock_offset_us() -> i64 {
    if !cfg!(feature = "failpoints") {
        return 0;
    }
    let offset = fail::eval(CLOCK_FAULT, |text| text?.parse::<i64>().ok());
    offset.flatten().unwrap_or(0)
}

/// Blocks at the point `name` while a test holds the lock on `FOLDER/PROCESS/NAME/gate`. Each
/// blocked thread creates a file next to it, so that the test can count them.
#[cfg(feature = "failpoints")]
fn stand(name: &str, folder: &std::path::Path) {
    let place = folder.join(std::process::id().to_string()).join(name);
    // Without a gate file, the test does not want this point to block.
    let Ok(gate) = std::fs::File::open(place.join("gate")) else {
        return;
    };
    let own = place.join(crate::object::Nonce::random().to_string());
    // This fails only while the test is removing the gate, and no longer counts the files.
    let _told = std::fs::write(own, "");
    // Blocking a runtime thread can stall other tasks and all I/O, so use `block_in_place`.
    let flavor = tokio::runtime::Handle::try_current().map(|runtime| runtime.runtime_flavor());
    let _opened = match flavor {
        Ok(tokio::runtime::RuntimeFlavor::MultiThread) => {
            tokio::task::block_in_place(|| gate.lock_shared())
        }
        _ => gate.lock_shared(),
    };
}

/// Ends the process with `SIGKILL`, so that no more of its code runs.
#[cfg(feature = "failpoints")]
fn kill() -> ! {
    let pid = std::process::id().to_string();
    let sent = std::process::Command::new("kill")
        .args(["-9", &pid])
        .status();
    if !sent.is_ok_and(|status| status.success()) {
        std::process::abort();
    }
    loop {
        std::thread::park();
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_way_has_five_points_and_each_name_is_used_once() {
        let names: BTreeSet<_> = CRASH_POINTS.iter().collect();
        assert_eq!(names.len(), CRASH_POINTS.len());
        for way in [
            "put",
            "commit",
            "apply",
            "flush",
            "compaction",
            "publish",
            "checkpoint",
            "undo",
            "reresolve",
        ] {
            let of_way = |name: &&&str| name.split('.').next() == Some(way);
            assert_eq!(CRASH_POINTS.iter().filter(of_way).count(), 5, "{way}");
        }
    }

    #[test]
    fn a_point_that_is_not_set_does_nothing() {
        crash_point("checkpoint.after_file");
    }

    #[cfg(feature = "failpoints")]
    #[tokio::test]
    async fn a_thread_stands_at_a_point_until_its_gate_is_opened() {
        let folder = tempfile::tempdir().expect("a folder");
        let process = folder.path().join(std::process::id().to_string());
        let place = process.join("flush.after_put");
        std::fs::create_dir_all(&place).expect("a place");
        let gate = std::fs::File::create(place.join("gate")).expect("a gate");
        gate.lock().expect("shut");
        let root = folder.path().to_owned();
        let standing = tokio::task::spawn_blocking(move || {
            stand("flush.after_encode", &root);
            stand("flush.after_put", &root);
        });
        let there = || std::fs::read_dir(&place).expect("it is there").count();
        while there() < 2 {
            tokio::task::yield_now().await;
        }
        assert!(!standing.is_finished());
        drop(gate);
        standing.await.expect("it goes on");
    }

    #[test]
    #[cfg(debug_assertions)]
    #[should_panic(expected = "crash point put.nowhere is not declared")]
    fn a_name_that_is_not_declared_is_a_bug() {
        crash_point("put.nowhere");
    }
}
