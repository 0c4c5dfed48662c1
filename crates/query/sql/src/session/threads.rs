//! Threads on which SQL runs: a tokio runtime of its own, with deep stacks, since the planner is
//! recursive and a query must not hold up requests.

use std::future::Future;
use std::io;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::{self, BoxStream};
use tokio::runtime::{Builder, Handle, Runtime, RuntimeFlavor};
use tokio::sync::mpsc;
use tokio::time::{error::Elapsed, timeout_at};
use tokio_util::task::AbortOnDropHandle;

use super::runtime::SqlRuntime;
use super::stop::{Late, Stop};

const STACK_BYTES: usize = 16 * 1024 * 1024;

/// Threads that are still busy after this time are detached.
const JOIN_TIMEOUT: Duration = Duration::from_millis(500);

/// Batches that are computed before somebody takes them.
const AHEAD: usize = 2;

/// A piece of work ended in a panic, or its threads are gone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a computation panicked or its thread pool was shut down")]
pub struct BrokenOff;

/// The runtime and what queries share.
pub struct SqlThreads {
    sql: SqlRuntime,
    runtime: Option<Runtime>,
}

/// Ends a query when nobody takes its rows any more.
struct Taker<T> {
    rows: mpsc::Receiver<T>,
    /// `None` once its end is known.
    work: Option<AbortOnDropHandle<Result<(), Late>>>,
    stop: Stop,
}

impl<T> Taker<T> {
    /// What is there, or comes before the end of the query.
    async fn next(&mut self) -> Result<Option<T>, Elapsed> {
        match self.stop.at() {
            Some(at) => timeout_at(at.into(), self.rows.recv()).await,
            None => Ok(self.rows.recv().await),
        }
    }
}

impl<T> Drop for Taker<T> {
    fn drop(&mut self) {
        self.stop.end();
    }
}

impl SqlThreads {
    /// Starts `threads` threads, at least one.
    ///
    /// # Errors
    /// Where the system starts no more.
    pub fn new(sql: SqlRuntime, threads: usize) -> io::Result<Self> {
        let runtime = Builder::new_multi_thread()
            .worker_threads(threads.max(1))
            .thread_name("tagma-sql")
            .thread_stack_size(STACK_BYTES)
            .enable_all()
            .build()?;
        Ok(Self {
            sql,
            runtime: Some(runtime),
        })
    }

    /// Memory and caches of queries.
    pub fn sql(&self) -> &SqlRuntime {
        &self.sql
    }

    /// The number of threads.
    pub fn threads(&self) -> usize {
        let runtime = self.runtime.as_ref();
        runtime.map_or(1, |runtime| runtime.metrics().num_workers())
    }

    /// Runs `work` here; dropping the future cancels it.
    ///
    /// # Errors
    /// [`BrokenOff`] where it panicked.
    pub async fn run<F>(&self, work: F) -> Result<F::Output, BrokenOff>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        let runtime = self.runtime.as_ref().ok_or(BrokenOff)?;
        AbortOnDropHandle::new(runtime.spawn(work))
            .await
            .map_err(|_| BrokenOff)
    }

    /// Computes `rows` here until `stop`, a few items ahead of whoever takes them; dropping the
    /// stream ends `stop`, and so the work. Of rows that nobody takes a few are left after `stop`.
    pub fn ahead<T, E>(
        &self,
        mut rows: BoxStream<'static, Result<T, E>>,
        stop: Stop,
    ) -> BoxStream<'static, Result<T, E>>
    where
        T: Send + 'static,
        E: From<BrokenOff> + From<Late> + Send + 'static,
    {
        let (sender, receiver) = mpsc::channel(AHEAD);
        let Some(runtime) = &self.runtime else {
            return stream::iter([Err(E::from(BrokenOff))]).boxed();
        };
        let until = stop.clone();
        let work = runtime.spawn(async move {
            while let Some(item) = rows.next().await {
                if until.within(sender.send(item)).await?.is_err() {
                    break;
                }
            }
            Ok::<(), Late>(())
        });
        let taker = Taker {
            rows: receiver,
            work: Some(AbortOnDropHandle::new(work)),
            stop,
        };
        let taken = stream::unfold(Some(taker), |taker| async move {
            let mut taker = taker?;
            match taker.next().await {
                Ok(Some(item)) => return Some((item, Some(taker))),
                Ok(None) => {}
                // The work may take a moment to notice.
                Err(_) => return Some((Err(E::from(taker.stop.late())), None)),
            }
            // The end, unless the work did not get there.
            match taker.work.take()?.await {
                Ok(Ok(())) => None,
                Ok(Err(late)) => Some((Err(E::from(late)), None)),
                Err(_) => Some((Err(E::from(BrokenOff)), None)),
            }
        });
        taken.boxed()
    }
}

impl Drop for SqlThreads {
    fn drop(&mut self) {
        let Some(runtime) = self.runtime.take() else {
            return;
        };
        // Detaching a thread while it exits can crash in glibc (bug 19951), so join them.
        match Handle::try_current().map(|outer| outer.runtime_flavor()) {
            Ok(RuntimeFlavor::CurrentThread) => runtime.shutdown_background(),
            _ => tokio::task::block_in_place(|| runtime.shutdown_timeout(JOIN_TIMEOUT)),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures::TryStreamExt;
    use tokio::sync::oneshot;

    use super::*;
    use crate::global::Error;
    use crate::test_world::{World, block_on};

    #[test]
    fn rows_that_nobody_takes_are_not_held_beyond_the_end() {
        let world = World::new();
        let threads = SqlThreads::new(world.runtime.clone(), 1).expect("a thread");
        let (held, released) = oneshot::channel::<()>();
        let rows = stream::repeat(7).map(move |row| {
            let _held = &held;
            Ok::<i32, Error>(row)
        });
        let taken = threads.ahead(rows.boxed(), Stop::after(Duration::from_millis(20)));
        block_on(async {
            released.await.expect_err("nothing is sent");
            let all = taken.try_collect::<Vec<i32>>().await;
            assert!(matches!(all, Err(Error::TimedOut(_))), "{all:?}");
        });
    }
}
