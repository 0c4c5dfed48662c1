//! `tagma bench live`.

use std::time::{Duration, Instant};

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_core::{ErrorKind, schema::Name};
use tokio::time::sleep;

use super::{
    count::request,
    latency::{CallArgs, Latency, Times},
    newcomers::Newcomers,
};
use crate::console::Console;

/// Between two counts.
const PAUSE: Duration = Duration::from_millis(1);

/// How long a row may take to be counted.
const PATIENCE: Duration = Duration::from_secs(30);

/// Measure the delay from a row's acknowledgement to the first count that includes it
///
///     tagma bench live "visits_so_far >= 1" --table visits --id member_no
///
/// Sends rows one at a time, each for a new person. After each acknowledgement, it counts until
/// that person matches the expression. The expression must match every person who has a row in the
/// table, as a condition on a live tag can.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct BenchLiveArgs {
    /// Segment expression
    #[arg(value_name = "EXPR")]
    expr: String,
    /// Table to write rows to; the rows and the people they create are not removed afterwards
    #[arg(long, value_name = "T", value_parser = Name::new)]
    table: Name,
    /// Column that holds the identifier of each new person
    #[arg(long, value_name = "COLUMN", value_parser = Name::new)]
    id: Name,
    #[command(flatten)]
    calls: CallArgs,
}

#[derive(Debug, Serialize)]
struct Answer {
    /// People in the expression at the end.
    count: u64,
    #[serde(flatten)]
    latency: Latency,
}

/// Sends rows, and waits for each.
struct Sender<'a> {
    args: &'a BenchLiveArgs,
    connection: &'a Connection,
    rows: Newcomers<'a>,
    /// People in the expression by now.
    count: u64,
}

pub(crate) async fn run(
    args: &BenchLiveArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let before = connection.count(request(&args.expr, None)).await?;
    let mut sender = Sender {
        args,
        connection,
        rows: Newcomers::open(connection, &args.table, &args.id).await?,
        count: before.count,
    };
    let mut times = Times::default();
    for row in 0..args.calls.warm_up + args.calls.calls {
        let time = sender.next().await?;
        if row >= args.calls.warm_up {
            times.push(time);
        }
    }
    let latency = times.latency();
    let answer = Answer {
        count: sender.count,
        latency: latency.ok_or_else(|| Failure::internal("bench", "no row was timed"))?,
    };
    if console.json(&answer)? {
        return Ok(());
    }
    answer.latency.show(console)?;
    console.note(&format!("{} people now match the expression", answer.count));
    Ok(())
}

impl Sender<'_> {
    /// Sends a row: how long it took from its ack until it was counted.
    async fn next(&mut self) -> Result<Duration, Failure> {
        self.rows.send().await?;
        let acked = Instant::now();
        self.count += 1;
        while self.count_now().await? < self.count {
            if acked.elapsed() > PATIENCE {
                let message = format!(
                    "a new person did not match `{}` within {} s: the expression must match every \
                     person who has a row in the table",
                    self.args.expr,
                    PATIENCE.as_secs()
                );
                return Err(Failure::local(ErrorKind::Timeout, message));
            }
            sleep(PAUSE).await;
        }
        Ok(acked.elapsed())
    }

    /// # Errors
    /// Where somebody else has come in: then nobody knows whom a count has.
    async fn count_now(&self) -> Result<u64, Failure> {
        let request = request(&self.args.expr, None);
        let counted = self.connection.count(request).await?.count;
        if counted <= self.count {
            return Ok(counted);
        }
        let expr = &self.args.expr;
        let message = format!(
            "other writes added people to `{expr}` during the benchmark: use an expression that \
             they do not affect"
        );
        Err(Failure::invalid(message))
    }
}
