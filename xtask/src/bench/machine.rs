//! The machine that is measured on: its shape, and how busy others keep it.

use std::fs;

use serde::Serialize;

/// Shape of the machine; what cannot be found out is absent.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Machine {
    processors: usize,
    processor: Option<String>,
    memory_gib: Option<u64>,
    system: &'static str,
    /// Processes that ran or waited at the start, one-minute average.
    load_at_start: Option<f64>,
}

impl Machine {
    /// Looks at this one.
    pub(crate) fn look() -> Self {
        let processor = field("/proc/cpuinfo", "model name");
        let memory = field("/proc/meminfo", "MemTotal");
        let kib = memory.and_then(|text| text.trim_end_matches(" kB").parse::<u64>().ok());
        Self {
            processors: std::thread::available_parallelism().map_or(1, usize::from),
            processor,
            memory_gib: kib.map(|kib| kib.div_ceil(1024 * 1024)),
            system: std::env::consts::OS,
            load_at_start: load_average(),
        }
    }

    /// One line for people.
    pub(crate) fn describe(&self) -> String {
        let memory = self.memory_gib.map(|gib| format!(", {gib} GiB"));
        let processor = self.processor.as_deref().map(|name| format!(" ({name})"));
        let busy = self.load_at_start.map(|load| {
            format!(", initial load average {load:.2} (above 0.5, other processes were busy)")
        });
        format!(
            "{} CPUs{}{}, {}{}",
            self.processors,
            processor.unwrap_or_default(),
            memory.unwrap_or_default(),
            self.system,
            busy.unwrap_or_default()
        )
    }
}

/// One-minute load average, where the system tells it.
pub(crate) fn load_average() -> Option<f64> {
    let text = fs::read_to_string("/proc/loadavg").ok()?;
    text.split(' ').next()?.parse().ok()
}

/// Clock ticks in a second: what `/proc` counts in, on every processor that Tagma runs on.
const TICKS_PER_SECOND: f64 = 100.0;

/// Processor time, user and system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ProcessorTime {
    ticks: u64,
}

impl ProcessorTime {
    /// What a running process has used, all its threads together.
    pub(crate) fn of(process: u32) -> Option<Self> {
        let stat = fs::read_to_string(format!("/proc/{process}/stat")).ok()?;
        Self::from_stat(&stat, 0)
    }

    /// What children of this process have used that have ended and were waited for.
    pub(crate) fn of_ended_children() -> Option<Self> {
        let stat = fs::read_to_string("/proc/self/stat").ok()?;
        Self::from_stat(&stat, 2)
    }

    /// In seconds.
    pub(crate) fn seconds(self) -> f64 {
        self.ticks as f64 / TICKS_PER_SECOND
    }

    /// `utime` is the twelfth field after the name, which may hold anything but ends at the last
    /// bracket; `stime`, `cutime` and `cstime` follow (proc(5)).
    fn from_stat(stat: &str, after_utime: usize) -> Option<Self> {
        let (_, fields) = stat.rsplit_once(')')?;
        let mut times = fields.split_whitespace().skip(11 + after_utime);
        let mut next = || times.next()?.parse::<u64>().ok();
        Some(Self {
            ticks: next()? + next()?,
        })
    }
}

/// The most memory that a running process has had resident.
pub(crate) fn peak_bytes(process: u32) -> Option<u64> {
    status_bytes(process, "VmHWM")
}

/// The memory that it has resident.
pub(crate) fn resident_bytes(process: u32) -> Option<u64> {
    status_bytes(process, "VmRSS")
}

fn status_bytes(process: u32, name: &str) -> Option<u64> {
    let figure = field(&format!("/proc/{process}/status"), name)?;
    let kib: u64 = figure.trim_end_matches(" kB").parse().ok()?;
    Some(kib * 1024)
}

/// The value of the first `name : value` line of a file.
fn field(file: &str, name: &str) -> Option<String> {
    let text = fs::read_to_string(file).ok()?;
    text.lines().find_map(|line| {
        let (key, value) = line.split_once(':')?;
        (key.trim() == name).then(|| value.trim().to_owned())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_found_behind_any_name() {
        let stat = "7 (a) b) (c) S 1 2 3 4 5 6 7 8 9 10 250 30 4000 500 20 0 1";
        let ticks = |after| ProcessorTime::from_stat(stat, after).map(|time| time.ticks);
        assert_eq!((ticks(0), ticks(2)), (Some(280), Some(4_500)));
        assert_eq!(ProcessorTime::from_stat("7 (a) S 1", 0), None);
    }
}
