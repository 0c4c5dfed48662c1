//! Configures the allocator to return freed memory sooner when the memory budget is small.
//!
//! By default, mimalloc uses transparent huge pages and keeps freed memory for a second. During a
//! load, that costs several hundred MiB. It reads its options only from the environment and before
//! `main`, so the server replaces itself with the same command in the extended environment.

use std::{env, os::unix::process::CommandExt, process::Command};

/// Each option, and the budget from which it keeps its default. Without a delay, every query
/// faults its memory in again.
const OPTIONS: [(&str, u64); 2] = [
    ("MIMALLOC_ALLOW_THP", u64::MAX),
    ("MIMALLOC_PURGE_DELAY", 2 << 30),
];

/// Executes this program again with the options off, under the same process ID. Returns if they are
/// already set, or if this process was not started as `tagma ROLE` but embeds the server.
///
/// # Errors
/// The program cannot be executed.
pub(in super::super) fn restart_with_compact_allocator(
    role: &str,
    budget: u64,
) -> std::io::Result<()> {
    let missing = OPTIONS.into_iter();
    let missing: Vec<_> = missing
        .filter(|(name, below)| budget < *below && env::var_os(name).is_none())
        .map(|(name, _)| (name, "0"))
        .collect();
    if missing.is_empty() || !env::args_os().any(|argument| argument == role) {
        return Ok(());
    }
    let mut arguments = env::args_os();
    let mut command = Command::new(env::current_exe()?);
    command.arg0(arguments.next().unwrap_or_default());
    Err(command.args(arguments).envs(missing).exec())
}
