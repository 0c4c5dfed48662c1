//! Runs tasks from one queue, a limited number at a time.

use std::path::Path;
use std::sync::{Mutex, mpsc};
use std::thread;

use super::task::{Finished, Task};

/// Starts the tasks in their order, at most `slots` at a time. Calls `finished` on this thread as
/// each one ends. The output of a running task is in a file of the directory `logs`.
pub(super) fn run(
    tasks: Vec<Task>,
    slots: usize,
    logs: &Path,
    mut finished: impl FnMut(&Task, Finished),
) {
    let waiting = Mutex::new(tasks.into_iter());
    let next = || waiting.lock().expect("taking a task does not panic").next();
    let (sender, results) = mpsc::channel();
    let work = move || {
        while let Some(mut task) = next() {
            let result = task.run(&logs.join(log_name(&task.name)));
            if sender.send((task, result)).is_err() {
                return;
            }
        }
    };
    thread::scope(|scope| {
        for work in std::iter::repeat_n(work, slots) {
            scope.spawn(work);
        }
        for (task, result) in results {
            finished(&task, result);
        }
    });
}

fn log_name(task: &str) -> String {
    let name = task.replace("::", ".").replace([' ', '/'], ".");
    format!("{name}.log")
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    /// The names of the tasks that passed, in the order in which they ended.
    fn passed(tasks: Vec<Task>, slots: usize, logs: &Path) -> Vec<String> {
        let mut names = Vec::new();
        run(tasks, slots, logs, |task, finished| {
            names.extend(finished.failure.is_none().then(|| task.name.clone()));
        });
        names
    }

    #[test]
    fn one_slot_runs_the_tasks_in_order_and_continues_after_a_failure() {
        let directory = tempfile::tempdir().expect("a directory");
        let lock = directory.path().join("lock");
        let alone = format!("mkdir '{0}' && rmdir '{0}'", lock.display());
        let tasks = vec![
            Task::shell("c", &alone),
            Task::shell("b", "false"),
            Task::shell("a", &alone),
        ];
        assert_eq!(passed(tasks, 1, directory.path()), ["c", "a"]);
    }

    #[test]
    fn two_slots_run_two_tasks_at_the_same_time() {
        let directory = tempfile::tempdir().expect("a directory");
        let meet = |own: &str, other: &str| {
            let script = format!(
                "cd '{}'; touch {own}; \
                 for _ in $(seq 900); do [ -e {other} ] && exit; sleep 0.1; done; false",
                directory.path().display()
            );
            Task::shell(own, &script)
        };
        let tasks = vec![meet("a", "b"), meet("b", "a")];
        assert_eq!(passed(tasks, 2, directory.path()).len(), 2);
    }
}
