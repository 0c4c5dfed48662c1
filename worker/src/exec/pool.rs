//! A thread pool for CPU-bound work, separate from the async I/O threads.
//!
//! Owns the threads and their queue. A task may block only on tasks of the pool that started before
//! it. A panic ends the task, not the thread.

use std::collections::VecDeque;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::thread::JoinHandle;

use parking_lot::{Condvar, Mutex};
use tagma_sql::BrokenOff;
use tokio::sync::oneshot;

/// Evaluation recurses over segment trees, so the stack must fit the deepest tree that is allowed.
const STACK_BYTES: usize = 16 * 1024 * 1024;

type Work = Box<dyn FnOnce() + Send>;

#[derive(Default)]
struct Queue {
    /// The tasks and the shutdown flag. Admission control bounds the queue, because each request
    /// adds only a few tasks per thread.
    work: Mutex<(VecDeque<Work>, bool)>,
    wake: Condvar,
}

/// A fixed number of threads.
pub struct Pool {
    queue: Arc<Queue>,
    threads: Vec<JoinHandle<()>>,
}

impl Pool {
    /// Starts `threads` threads, at least one.
    ///
    /// # Errors
    /// If the operating system cannot start a thread.
    pub fn new(threads: usize) -> io::Result<Self> {
        let queue = Arc::new(Queue::default());
        let mut pool = Self {
            queue: Arc::clone(&queue),
            threads: Vec::new(),
        };
        for number in 0..threads.max(1) {
            let queue = Arc::clone(&queue);
            let thread = std::thread::Builder::new()
                .name(format!("tagma-exec-{number}"))
                .stack_size(STACK_BYTES)
                .spawn(move || run(&queue))?;
            pool.threads.push(thread);
        }
        Ok(pool)
    }

    /// Number of threads.
    pub fn threads(&self) -> usize {
        self.threads.len()
    }

    /// Runs all `pieces` of work on the pool, and returns their results in the same order. If the
    /// future is dropped, the pieces that have not started are skipped.
    ///
    /// # Errors
    /// [`BrokenOff`] if a piece panicked.
    pub async fn run<T, F>(&self, pieces: Vec<F>) -> Result<Vec<T>, BrokenOff>
    where
        T: Send + 'static,
        F: FnOnce() -> T + Send + 'static,
    {
        let (work, answers): (Vec<Work>, Vec<_>) = pieces.into_iter().map(wrap).unzip();
        self.queue.work.lock().0.extend(work);
        if answers.len() == 1 {
            self.queue.wake.notify_one();
        } else {
            self.queue.wake.notify_all();
        }
        let mut results = Vec::with_capacity(answers.len());
        // The last piece usually ends last, so the caller is woken once instead of for each piece.
        for answer in answers.into_iter().rev() {
            results.push(answer.await.map_err(|_| BrokenOff)?);
        }
        results.reverse();
        Ok(results)
    }

    /// Runs one piece of work on the pool.
    ///
    /// # Errors
    /// [`BrokenOff`] if it panicked.
    pub async fn run_one<T, F>(&self, piece: F) -> Result<T, BrokenOff>
    where
        T: Send + 'static,
        F: FnOnce() -> T + Send + 'static,
    {
        let mut results = self.run(vec![piece]).await?;
        results.pop().ok_or(BrokenOff)
    }
}

/// Wraps `piece` in a task that sends its result, and is skipped if the receiver was dropped.
fn wrap<T, F>(piece: F) -> (Work, oneshot::Receiver<T>)
where
    T: Send + 'static,
    F: FnOnce() -> T + Send + 'static,
{
    let (sender, answer) = oneshot::channel();
    let work = move || {
        if sender.is_closed() {
            return;
        }
        if let Ok(result) = catch_unwind(AssertUnwindSafe(piece)) {
            let _ = sender.send(result);
        }
    };
    (Box::new(work), answer)
}

fn run(queue: &Queue) {
    loop {
        let mut work = queue.work.lock();
        let next = loop {
            if let Some(next) = work.0.pop_front() {
                break next;
            }
            if work.1 {
                return;
            }
            queue.wake.wait(&mut work);
        };
        drop(work);
        next();
    }
}

impl Drop for Pool {
    /// Ends the threads once the queue is empty.
    fn drop(&mut self) {
        self.queue.work.lock().1 = true;
        self.queue.wake.notify_all();
        for thread in self.threads.drain(..) {
            let _ = thread.join();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn results_come_in_the_order_of_the_pieces() {
        let pool = Pool::new(3).expect("threads");
        let pieces: Vec<_> = (0..100).map(|n| move || n * n).collect();
        let squares: Vec<i32> = (0..100).map(|n| n * n).collect();
        assert_eq!(pool.run(pieces).await, Ok(squares));
    }

    #[tokio::test]
    async fn a_panic_breaks_off_its_request_only() {
        let pool = Pool::new(1).expect("threads");
        let bad = pool.run_one(|| -> i32 { panic!("on purpose") }).await;
        assert_eq!(bad, Err(BrokenOff));
        assert_eq!(pool.run_one(|| 7).await, Ok(7));
    }
}
