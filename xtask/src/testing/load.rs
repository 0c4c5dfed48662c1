//! How many threads of other programs keep the machine busy.

use std::fs;
use std::thread;
use std::time::Duration;

const SAMPLES: usize = 25;
const SAMPLE_INTERVAL: Duration = Duration::from_millis(10);

/// The threads that stay runnable for a quarter of a second; 0 where the system does not report it.
///
/// At most `cores`: in a container, the figure includes the threads on the host's other cores.
pub(super) fn busy_threads(cores: usize) -> usize {
    let mut busy = cores;
    for _ in 0..SAMPLES {
        let loadavg = fs::read_to_string("/proc/loadavg").unwrap_or_default();
        busy = busy.min(other_runnable_threads(&loadavg).unwrap_or(0));
        if busy == 0 {
            break;
        }
        thread::park_timeout(SAMPLE_INTERVAL);
    }
    busy
}

/// The fourth field is `RUNNABLE/ALL`, and includes the thread that reads it.
fn other_runnable_threads(loadavg: &str) -> Option<usize> {
    let (runnable, _) = loadavg.split(' ').nth(3)?.split_once('/')?;
    runnable.parse::<usize>().ok()?.checked_sub(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reading_thread_is_not_counted() {
        let files = [
            "1.90 1.01 0.38 1/214 7403\n",
            "0.00 0.00 0.00 3/90 12\n",
            "",
        ];
        assert_eq!(files.map(other_runnable_threads), [Some(0), Some(2), None]);
    }
}
