//! The scheduling priority of the threads of ad hoc SQL.

/// Gives the calling thread a tenth of the usual CPU weight. It still gets all idle time.
#[cfg(target_os = "linux")]
#[allow(unsafe_code)]
pub(super) fn lower_priority() {
    const NICE_INCREMENT: i32 = 10;
    const NICE_MAX: i32 = 19;
    /// Longer than the default: since Linux 6.12, a waking thread with a shorter time slice
    /// preempts immediately. Older kernels ignore it.
    const SLICE_NS: u64 = 4_000_000;

    // Relative to the main thread, because this one may have inherited a lowered priority.
    // SAFETY: the call takes no pointer.
    let main = unsafe { libc::getpriority(libc::PRIO_PROCESS, std::process::id()) };
    let attributes = libc::sched_attr {
        size: size_of::<libc::sched_attr>() as u32,
        sched_policy: libc::SCHED_OTHER as u32,
        sched_flags: 0,
        sched_nice: (main + NICE_INCREMENT).min(NICE_MAX),
        sched_priority: 0,
        sched_runtime: SLICE_NS,
        sched_deadline: 0,
        sched_period: 0,
    };
    // SAFETY: `attributes` outlives the call and states its own size, which every kernel accepts.
    if unsafe { libc::syscall(libc::SYS_sched_setattr, 0, &raw const attributes, 0) } != 0 {
        let error = std::io::Error::last_os_error();
        tracing::debug!(%error, "cannot lower the priority of an ad hoc SQL thread");
    }
}

/// Elsewhere, a nice value would apply to the whole process.
#[cfg(not(target_os = "linux"))]
pub(super) fn lower_priority() {}
