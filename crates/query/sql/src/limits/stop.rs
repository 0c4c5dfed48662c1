//! When a query ends although it is not done: its time is over, or nobody waits any more.
//!
//! A query is a future, so it ends when it is dropped; but a future that does not return from its
//! poll cannot be. DataFusion's joins are such: while pairs of rows fail the join's condition they
//! go on, over millions of millions of them. So every condition of a join asks here first, and
//! whatever else may take long: each batch between two operators, each rule of the optimiser, each
//! step of a function over long texts.

use std::future::Future;
use std::hash::{Hash, Hasher};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use arrow::datatypes::DataType;
use datafusion::common::tree_node::Transformed;
use datafusion::common::{DataFusionError, Result, ScalarValue};
use datafusion::logical_expr::{
    ColumnarValue, LogicalPlan, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
};
use tokio::time::timeout_at;
use tokio_util::sync::CancellationToken;

use crate::metrics::{self, Running};

/// Asked by everything that runs long; cheap to clone. Whatever works for the query has one: it
/// counts as running until the last is dropped.
#[derive(Debug, Clone)]
pub struct Stop(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    at: Option<Instant>,
    limit: Duration,
    ended: AtomicBool,
    eviction: CancellationToken,
    /// Since when its next rows have waited for their reader.
    unread_since: Mutex<Option<Instant>>,
    /// Of a plan that runs many times: the end of the execution in progress.
    execution: Option<Mutex<Option<Stop>>>,
    _running: Option<Running>,
}

/// One execution of a reusable plan, which lasts until this is dropped.
pub(crate) struct Execution<'s>(&'s Stop);

impl Drop for Execution<'_> {
    fn drop(&mut self) {
        self.0.set_execution(None);
    }
}

/// Ends a query whose next step nobody waits for any more.
struct Waiting<'s>(Option<&'s Stop>);

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        if let Some(stop) = self.0 {
            stop.end();
        }
    }
}

/// Why a query may not continue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Late {
    /// Its time is over.
    #[error("the SQL ran longer than {}: read fewer rows or increase the timeout", spelled(*limit))]
    Timeout {
        /// How long it might run.
        limit: Duration,
    },
    /// It is ad hoc, and other work needs its memory.
    #[error(
        "the query was canceled, because other work needs its memory: run it again, or increase \
         --sql-memory"
    )]
    Evicted,
}

/// A limit as people read it: `2 s`, or `500 ms` where it is no whole number of seconds.
pub(crate) fn spelled(limit: Duration) -> String {
    match limit.subsec_millis() {
        0 => format!("{} s", limit.as_secs()),
        _ => format!("{} ms", limit.as_millis()),
    }
}

impl Stop {
    /// At the end of `limit` from now; a limit beyond the clock's range is none.
    pub fn after(limit: Duration) -> Self {
        let at = Instant::now().checked_add(limit);
        Self(Arc::new(Inner {
            at,
            limit,
            ended: AtomicBool::new(false),
            eviction: CancellationToken::new(),
            unread_since: Mutex::default(),
            execution: None,
            _running: Some(Running::new(at)),
        }))
    }

    /// For a plan that runs many times, one after the other: see [`Self::during`].
    pub(crate) fn reusable() -> Self {
        Self(Arc::new(Inner {
            at: None,
            limit: Duration::MAX,
            ended: AtomicBool::new(false),
            eviction: CancellationToken::new(),
            unread_since: Mutex::default(),
            execution: Some(Mutex::default()),
            _running: None,
        }))
    }

    /// Makes a reusable plan end at `stop`, for as long as the result is held.
    pub(crate) fn during(&self, stop: &Self) -> Execution<'_> {
        self.set_execution(Some(stop.clone()));
        Execution(self)
    }

    fn set_execution(&self, stop: Option<Self>) {
        if let Some(execution) = &self.0.execution {
            *execution.lock().unwrap_or_else(PoisonError::into_inner) = stop;
        }
    }

    /// What `step` gives, if that is before the end. Who waits here is told in time, also where the
    /// work on other threads takes a moment to notice. Who drops this, since nobody waits any more,
    /// ends the query.
    ///
    /// # Errors
    /// [`Late`], whatever a step that was stopped from within says.
    pub async fn within<F: Future>(&self, step: F) -> Result<F::Output, Late> {
        let mut waiting = Waiting(Some(self));
        let output = match self.at() {
            Some(at) => timeout_at(at.into(), step).await.map_err(|_| self.late())?,
            None => step.await,
        };
        waiting.0 = None;
        match self.is_over() {
            true => Err(self.late()),
            false => Ok(output),
        }
    }

    /// What to say at the end.
    pub(crate) fn late(&self) -> Late {
        if self.0.eviction.is_cancelled() {
            return Late::Evicted;
        }
        let limit = self.0.limit;
        Late::Timeout { limit }
    }

    /// Ends the query to free its memory, unless it has ended already.
    pub(crate) fn evict(&self) {
        if !self.is_over() {
            metrics::evicted();
            self.0.eviction.cancel();
            self.end();
        }
    }

    pub(crate) fn unread_since(&self) -> MutexGuard<'_, Option<Instant>> {
        let since = self.0.unread_since.lock();
        since.unwrap_or_else(PoisonError::into_inner)
    }

    /// Completes when the query is evicted.
    pub(crate) async fn evicted(&self) {
        self.0.eviction.cancelled().await;
    }

    /// How long the query may run.
    pub(crate) fn limit(&self) -> Duration {
        self.0.limit
    }

    /// The instant, where there is one.
    pub fn at(&self) -> Option<Instant> {
        self.0.at
    }

    /// Ends the query now.
    pub fn end(&self) {
        self.0.ended.store(true, Ordering::Relaxed);
    }

    /// Whether the query is to end.
    pub fn is_over(&self) -> bool {
        let is_late = || self.0.at.is_some_and(|at| Instant::now() >= at);
        let is_execution_over = |execution: &Mutex<Option<Self>>| {
            let current = execution.lock().unwrap_or_else(PoisonError::into_inner);
            current.as_ref().is_some_and(Self::is_over)
        };
        self.0.ended.load(Ordering::Relaxed)
            || is_late()
            || self.0.execution.as_ref().is_some_and(is_execution_over)
    }

    /// An error if the query is to end.
    pub(crate) fn check(&self) -> Result<()> {
        match self.is_over() {
            true if self.0.eviction.is_cancelled() => Err(DataFusionError::ResourcesExhausted(
                Late::Evicted.to_string(),
            )),
            true => Err(DataFusionError::External(Box::new(Stopped))),
            false => Ok(()),
        }
    }
}

impl PartialEq for Stop {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for Stop {}

impl Hash for Stop {
    fn hash<H: Hasher>(&self, state: &mut H) {
        Arc::as_ptr(&self.0).hash(state);
    }
}

/// Why work ended before it was done.
#[derive(Debug, thiserror::Error)]
#[error("the query was cancelled")]
pub(crate) struct Stopped;

/// TRUE until the query is to end, then an error.
#[derive(Debug, PartialEq, Eq, Hash)]
struct GoesOn {
    stop: Stop,
    signature: Signature,
}

impl ScalarUDFImpl for GoesOn {
    fn name(&self) -> &str {
        "goes_on"
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _arg_types: &[DataType]) -> Result<DataType> {
        Ok(DataType::Boolean)
    }

    fn invoke_with_args(&self, _args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        self.stop.check()?;
        Ok(ColumnarValue::Scalar(ScalarValue::from(true)))
    }
}

/// The function that [`stopping`] adds to join conditions.
pub(crate) fn stop_check(stop: &Stop) -> ScalarUDF {
    ScalarUDF::new_from_impl(GoesOn {
        stop: stop.clone(),
        signature: Signature::nullary(Volatility::Volatile),
    })
}

/// The optimised `plan`, whose joins ask `stop` before each of their conditions.
pub(crate) fn stopping(plan: LogicalPlan, stop: &Stop) -> Result<LogicalPlan> {
    let goes_on = stop_check(stop);
    let stopping = plan.transform_up_with_subqueries(|node| match node {
        LogicalPlan::Join(mut join) if join.filter.is_some() => {
            // First: AND does not ask its right side once its left is false for all rows.
            join.filter = join.filter.map(|own| goes_on.call(Vec::new()).and(own));
            Ok(Transformed::yes(LogicalPlan::Join(join)))
        }
        other => Ok(Transformed::no(other)),
    });
    stopping.map(|stopping| stopping.data)
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use futures::FutureExt;

    use super::*;

    #[test]
    fn a_limit_below_a_second_is_told_as_it_is() {
        let told = [500, 1_500, 2_000].map(|ms| spelled(Duration::from_millis(ms)));
        assert_eq!(told, ["500 ms", "1500 ms", "2 s"]);
        let late = Stop::after(Duration::from_millis(500)).late().to_string();
        assert!(late.contains("ran longer than 500 ms"), "{late}");
    }

    #[test]
    fn a_reusable_plan_ends_only_with_its_current_execution() {
        let (plan, first) = (Stop::reusable(), Stop::after(Duration::MAX));
        let execution = plan.during(&first);
        assert!(!plan.is_over());
        first.end();
        assert!(plan.is_over());
        drop(execution);
        assert!(!plan.is_over());
    }

    #[test]
    fn a_query_ends_when_nobody_waits_for_its_next_step() {
        let stop = Stop::after(Duration::MAX);
        assert_eq!(stop.within(ready(7)).now_or_never(), Some(Ok(7)));
        assert!(!stop.is_over());
        assert!(stop.within(pending::<()>()).now_or_never().is_none());
        assert!(stop.is_over());
    }
}
