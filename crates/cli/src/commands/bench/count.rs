//! `tagma bench count`.

use std::time::Instant;

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_proto::pb::segment::v1::{CountRequest, CountResponse, ReadAt};

use super::latency::{CallArgs, Latency, Times};
use crate::console::Console;

/// Measure the client-side latency of counting an expression
///
///     tagma bench count "vip AND app AND NOT churned"
///     tagma bench count "a AND b" "b AND a" --calls 10000
///
/// Calls are sequential and use one open connection. Each call uses a different value of now(), so
/// that no result comes from a cache. Several expressions are counted in rotation and must match
/// the same people.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct BenchCountArgs {
    /// Segment expressions
    #[arg(value_name = "EXPR", required = true)]
    exprs: Vec<String>,
    #[command(flatten)]
    calls: CallArgs,
}

#[derive(Debug, Serialize)]
struct Answer {
    count: u64,
    index: u64,
    population: u64,
    #[serde(flatten)]
    latency: Latency,
    /// Median of the time inside the server.
    server_p50_ms: f64,
}

/// Asks one call after the other.
struct Asker<'a> {
    connection: &'a Connection,
    exprs: &'a [String],
    /// Where all calls read.
    index: u64,
    /// What now() means in the next call.
    as_of_unix_us: i64,
    first: CountResponse,
}

pub(crate) async fn run(
    args: &BenchCountArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let first = connection.count(request(&args.exprs[0], None)).await?;
    let mut asker = Asker {
        connection,
        exprs: &args.exprs,
        index: first.log_index,
        as_of_unix_us: first.as_of_unix_us,
        first,
    };
    for call in 0..args.calls.warm_up {
        asker.ask(call).await?;
    }
    let mut times = Times::default();
    let mut inside = Vec::new();
    for call in 0..args.calls.calls {
        let begin = Instant::now();
        let counted = asker.ask(call).await?;
        times.push(begin.elapsed());
        inside.push(counted.elapsed_us);
    }
    inside.sort_unstable();
    let latency = times.latency();
    let answer = Answer {
        count: asker.first.count,
        index: asker.index,
        population: asker.first.population,
        latency: latency.ok_or_else(|| Failure::internal("bench", "no call was timed"))?,
        server_p50_ms: inside[(inside.len() - 1) / 2] as f64 / 1e3,
    };
    if console.json(&answer)? {
        return Ok(());
    }
    answer.latency.show(console)?;
    console.note(&format!(
        "{} of {} people at index {}; median server time {:.3} ms",
        answer.count, answer.population, answer.index, answer.server_p50_ms
    ));
    Ok(())
}

impl Asker<'_> {
    async fn ask(&mut self, call: u32) -> Result<CountResponse, Failure> {
        let expr = &self.exprs[call as usize % self.exprs.len()];
        self.as_of_unix_us += 1;
        let at = ReadAt {
            log_index: Some(self.index),
            as_of_unix_us: Some(self.as_of_unix_us),
            ..ReadAt::default()
        };
        let counted = self.connection.count(request(expr, Some(at))).await?;
        if counted.count == self.first.count {
            return Ok(counted);
        }
        Err(Failure::invalid(format!(
            "`{}` matches {} people but `{}` matches {} at index {}: benchmark them separately",
            expr, counted.count, self.exprs[0], self.first.count, self.index
        )))
    }
}

pub(super) fn request(expr: &str, at: Option<ReadAt>) -> CountRequest {
    CountRequest {
        expression: Some(expr.to_owned().into()),
        at: Some(at.unwrap_or_default()),
        waterfall: false,
    }
}
