//! Threads on which SQL runs: a tokio runtime for each workload, so that a query holds up neither
//! requests nor another workload. Their stacks are deep, since the planner is recursive.

use std::future::Future;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::StreamExt;
use futures::stream::{self, BoxStream};
use tagma_core::job::Workload;
use tokio::runtime::{Builder, Handle, Runtime, RuntimeFlavor};
use tokio::sync::mpsc;
use tokio::task::JoinError;
use tokio::time::{error::Elapsed, timeout_at};
use tokio_util::task::AbortOnDropHandle;

use super::priority::lower_priority;
use super::sql_runtime::SqlRuntime;
use crate::limits::{Late, Stop};

const STACK_BYTES: usize = 16 * 1024 * 1024;

/// Threads that are still busy after this time are detached.
const JOIN_TIMEOUT: Duration = Duration::from_millis(500);

/// A join can keep its thread for minutes. With these further threads, the operating system shares
/// the CPUs between such queries and those of other users.
const EXTRA_AD_HOC_THREADS: usize = 6;

/// Batch work is divided by the number of CPUs. The other threads serve sends and further runs
/// while a runaway tag keeps those busy.
const BATCH_THREADS_PER_CPU: usize = 2;

/// Batches that are computed before somebody takes them.
const AHEAD: usize = 2;

/// A piece of work ended in a panic, or its threads are gone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a computation panicked or its thread pool was shut down")]
pub struct BrokenOff;

/// The threads and memory of one workload.
pub struct SqlThreads {
    sql: SqlRuntime,
    pools: Arc<ThreadPools>,
}

struct ThreadPools {
    cpus: usize,
    serving: ThreadPool,
    batch: ThreadPool,
    ad_hoc: ThreadPool,
}

/// `None` only while it is dropped.
struct ThreadPool(Option<Runtime>);

impl ThreadPool {
    fn start(name: &str, threads: usize, on_start: fn()) -> io::Result<Self> {
        let runtime = Builder::new_multi_thread()
            .worker_threads(threads)
            .thread_name(name)
            .thread_stack_size(STACK_BYTES)
            .on_thread_start(on_start)
            .enable_all()
            .build()?;
        Ok(Self(Some(runtime)))
    }

    fn runtime(&self) -> &Runtime {
        self.0.as_ref().expect("it has not been dropped")
    }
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
    /// Starts the threads of every workload for `threads` CPUs, and returns those of batch work.
    ///
    /// # Errors
    /// Where the system starts no more.
    pub fn new(sql: SqlRuntime, threads: usize) -> io::Result<Self> {
        let threads = threads.max(1);
        let ad_hoc = threads + EXTRA_AD_HOC_THREADS;
        let pools = Arc::new(ThreadPools {
            cpus: threads,
            serving: ThreadPool::start("tagma-serving", threads, || ())?,
            batch: ThreadPool::start("tagma-sql", BATCH_THREADS_PER_CPU * threads, || ())?,
            ad_hoc: ThreadPool::start("tagma-ad-hoc", ad_hoc, lower_priority)?,
        });
        pools.serving.runtime().spawn(sql.clone().balance());
        Ok(Self { sql, pools })
    }

    /// The threads and memory of another workload.
    pub fn for_workload(&self, workload: Workload) -> Self {
        Self {
            sql: self.sql.for_workload(workload),
            pools: Arc::clone(&self.pools),
        }
    }

    fn runtime(&self) -> &Runtime {
        match self.sql.workload() {
            Workload::Serving => self.pools.serving.runtime(),
            Workload::Batch => self.pools.batch.runtime(),
            Workload::AdHoc => self.pools.ad_hoc.runtime(),
        }
    }

    /// Memory and caches of queries.
    pub fn sql(&self) -> &SqlRuntime {
        &self.sql
    }

    /// The number of threads among which one piece of work should be divided.
    pub fn threads(&self) -> usize {
        match self.sql.workload() {
            Workload::Batch => self.pools.cpus,
            Workload::Serving | Workload::AdHoc => self.runtime().metrics().num_workers(),
        }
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
        AbortOnDropHandle::new(self.runtime().spawn(work))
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
        let until = stop.clone();
        let forward = async move {
            while let Some(item) = rows.next().await {
                *until.unread_since() = Some(Instant::now());
                if until.within(sender.send(item)).await?.is_err() {
                    break;
                }
                *until.unread_since() = None;
            }
            Ok::<(), Late>(())
        };
        let query = stop.clone();
        let work = self.runtime().spawn(async move {
            tokio::select! {
                ended = forward => ended,
                () = query.evicted() => Err(Late::Evicted),
            }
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

impl Drop for ThreadPool {
    fn drop(&mut self) {
        let Some(runtime) = self.0.take() else {
            return;
        };
        // Detaching a thread while it exits can crash in glibc (bug 19951), so join them.
        match Handle::try_current().map(|outer| outer.runtime_flavor()) {
            Ok(RuntimeFlavor::CurrentThread) => runtime.shutdown_background(),
            _ => tokio::task::block_in_place(|| runtime.shutdown_timeout(JOIN_TIMEOUT)),
        }
    }
}

/// Runs `planning` on a blocking thread, whose stack the caller's tokio runtime makes large.
///
/// # Errors
/// Where it panicked.
pub(crate) async fn on_deep_stack<F>(planning: F) -> Result<F::Output, JoinError>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    let handle = Handle::current();
    tokio::task::spawn_blocking(move || handle.block_on(planning)).await
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use datafusion::execution::memory_pool::MemoryConsumer;
    use futures::TryStreamExt;
    use tokio::sync::oneshot;

    use super::*;
    use crate::global::Error;
    use crate::test_world::{World, block_on};

    #[test]
    fn an_unread_result_releases_the_memory_that_a_job_needs() {
        let world = World::new();
        let batch = SqlThreads::new(world.runtime.clone(), 1).expect("threads");
        let ad_hoc = batch.for_workload(Workload::AdHoc);
        let stop = Stop::after(Duration::from_secs(60));
        let env = ad_hoc.sql().query_env(&stop);
        let memory = MemoryConsumer::new("cursor").register(&env.memory_pool);
        memory.try_grow(ad_hoc.sql().memory_bytes()).expect("free");
        let (held, released) = oneshot::channel::<()>();
        let rows = stream::repeat(7).map(move |row| {
            let _held = (&memory, &held);
            Ok::<i32, Error>(row)
        });
        let unread = ad_hoc.ahead(rows.boxed(), stop);
        let job = MemoryConsumer::new("job").register(batch.sql().memory_pool());
        job.try_grow(batch.sql().memory_bytes()).expect("granted");
        block_on(async {
            released.await.expect_err("nothing is sent");
            let all = unread.try_collect::<Vec<i32>>().await;
            assert!(
                matches!(all, Err(Error::TimedOut(Late::Evicted))),
                "{all:?}"
            );
        });
    }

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

    #[test]
    fn batch_work_runs_beside_a_job_that_never_yields() {
        let world = World::new();
        let threads = SqlThreads::new(world.runtime.clone(), 1).expect("threads");
        assert_eq!(threads.threads(), 1);
        let (started, has_started) = oneshot::channel();
        let (release, released) = std::sync::mpsc::channel();
        let runaway = threads.run(async move {
            started.send(()).expect("awaited");
            released.recv_timeout(Duration::from_secs(60))
        });
        let other = async {
            has_started.await.expect("started");
            threads.run(async move { release.send(()) }).await
        };
        let ended = block_on(futures::future::join(runaway, other));
        assert_eq!(ended, (Ok(Ok(())), Ok(Ok(()))));
    }
}
