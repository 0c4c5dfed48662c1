//! `tagma bench outage`.

use std::time::Duration;

use serde::Serialize;
use tagma_client::{Connection, Failure, thousands};
use tagma_core::{ErrorKind, schema::Name};
use tagma_proto::pb::segment::v1::ReadAt;
use tokio::time::{Instant, sleep};

use super::{count::request, newcomers::Newcomers};
use crate::{args::parse_duration, console::Console, output::Grid};

/// Between a question that failed and the next one.
const PAUSE: Duration = Duration::from_millis(10);

/// How long questions and rows may fail after the time is over before nobody waits any more.
const PATIENCE: Duration = Duration::from_secs(60);

/// Measure downtime while you restart or kill the cluster's processes
///
///     tagma bench outage "vip AND NOT churned" --for 5m
///     tagma bench outage --table visits --id member_no --for 5m
///
/// Counts the expression continuously at a fixed log index. Queries are never retried, and every
/// failure is counted. With --table, it sends rows one at a time, each for a new person, and
/// retries each until it is acknowledged; every expiry of --request-timeout counts as a failure.
/// The longest wait is the longest gap between two responses or two acknowledgements. If requests
/// still fail one minute after --for has elapsed, the command gives up and reports the outage so
/// far.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct BenchOutageArgs {
    /// Segment expression to count
    #[arg(value_name = "EXPR", required_unless_present = "table")]
    expr: Option<String>,
    /// Table to write rows to; the rows and the people they create are not removed afterwards
    #[arg(long, value_name = "T", value_parser = Name::new, requires = "id")]
    table: Option<Name>,
    /// Column that holds the identifier of each new person
    #[arg(long, value_name = "COLUMN", value_parser = Name::new, requires = "table")]
    id: Option<Name>,
    /// Duration of the measurement; extended until the next success if it ends during an outage
    #[arg(long = "for", value_name = "TIME", default_value = "1m", value_parser = parse_duration)]
    lasting: Duration,
}

#[derive(Debug, Serialize)]
struct Answer {
    questions: Option<Questions>,
    rows: Option<Rows>,
}

/// What has become of questions.
#[derive(Debug, Default, Serialize)]
struct Questions {
    /// The answer that all of them have had.
    count: u64,
    answered: u64,
    failed: u64,
    /// Why the first one failed.
    error: Option<String>,
    longest_wait_ms: f64,
    /// Why nobody waits for another answer.
    #[serde(skip)]
    given_up: Option<Failure>,
}

/// What has become of rows.
#[derive(Debug, Default, Serialize)]
struct Rows {
    acknowledged: u64,
    /// How often a row was not acknowledged within the time of a request; it was sent again.
    failed: u64,
    /// Why that was so the first time.
    error: Option<String>,
    longest_wait_ms: f64,
    /// Why nobody waits for another acknowledgement.
    #[serde(skip)]
    given_up: Option<Failure>,
}

/// The longest time between two successes.
struct Wait {
    since: Instant,
    longest: Duration,
}

pub(crate) async fn run(
    args: &BenchOutageArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let questions = async {
        match &args.expr {
            Some(expr) => ask(expr, args.lasting, connection).await.map(Some),
            None => Ok(None),
        }
    };
    let rows = async {
        match args.table.as_ref().zip(args.id.as_ref()) {
            Some((table, id)) => {
                let rows = Newcomers::open(connection, table, id).await?;
                send(rows, args.lasting, PATIENCE).await.map(Some)
            }
            None => Ok(None),
        }
    };
    let (questions, rows) = tokio::try_join!(questions, rows)?;
    let answer = Answer { questions, rows };
    if !console.json(&answer)? {
        answer.show(console)?;
    }
    match answer.given_up() {
        Some(failure) => Err(failure),
        None => Ok(()),
    }
}

/// Counts until the time is over, and then until there is an answer: one at least.
async fn ask(expr: &str, lasting: Duration, connection: &Connection) -> Result<Questions, Failure> {
    let begun = Instant::now();
    let mut wait = Wait::begin();
    let mut told = Questions::default();
    let mut at: Option<ReadAt> = None;
    let mut has_failed = false;
    while at.is_none() || has_failed || begun.elapsed() < lasting {
        let answer = connection.count_once(request(expr, at.clone())).await;
        has_failed = answer.is_err();
        match answer {
            Ok(counted) if at.is_some() && counted.count != told.count => {
                let (before, now, index) = (told.count, counted.count, counted.log_index);
                let message = format!("{before} people, then {now}, both at index {index}");
                return Err(Failure::internal(
                    "the same query returned different results",
                    message,
                ));
            }
            Ok(counted) => {
                wait.end();
                told.answered += 1;
                told.count = counted.count;
                at = Some(ReadAt {
                    log_index: Some(counted.log_index),
                    as_of_unix_us: Some(counted.as_of_unix_us),
                    ..ReadAt::default()
                });
            }
            Err(error) if error.kind == ErrorKind::Invalid => return Err(error.into()),
            Err(error) => {
                told.failed += 1;
                told.error.get_or_insert_with(|| error.message.clone());
                if begun.elapsed() > lasting + PATIENCE {
                    wait.end();
                    told.given_up = Some(error.into());
                    break;
                }
                sleep(PAUSE).await;
            }
        }
    }
    told.longest_wait_ms = wait.longest_ms();
    Ok(told)
}

/// Sends rows until the time is over, and then until one is acknowledged, or `patience` is over,
/// too.
async fn send(
    mut rows: Newcomers<'_>,
    lasting: Duration,
    patience: Duration,
) -> Result<Rows, Failure> {
    let begun = Instant::now();
    let mut wait = Wait::begin();
    let mut told = Rows::default();
    loop {
        match rows.send().await {
            Ok(()) => {
                wait.end();
                if begun.elapsed() >= lasting {
                    break;
                }
            }
            Err(failure) if !may_pass(failure.kind()) => return Err(failure),
            Err(failure) => {
                told.failed += 1;
                told.error.get_or_insert_with(|| failure.to_string());
                if begun.elapsed() > lasting + patience {
                    wait.end();
                    told.given_up = Some(failure);
                    break;
                }
                sleep(PAUSE).await;
            }
        }
    }
    told.acknowledged = rows.sent();
    told.longest_wait_ms = wait.longest_ms();
    Ok(told)
}

/// Whether the same row may be taken later.
fn may_pass(kind: ErrorKind) -> bool {
    matches!(
        kind,
        ErrorKind::Unavailable | ErrorKind::Timeout | ErrorKind::NotLeader | ErrorKind::Exhausted
    )
}

impl Wait {
    fn begin() -> Self {
        Self {
            since: Instant::now(),
            longest: Duration::ZERO,
        }
    }

    /// It is over, and the next one begins.
    fn end(&mut self) {
        self.longest = self.longest.max(self.since.elapsed());
        self.since = Instant::now();
    }

    fn longest_ms(&self) -> f64 {
        self.longest.as_secs_f64() * 1e3
    }
}

impl Answer {
    /// Why an outage is told that is not over.
    fn given_up(self) -> Option<Failure> {
        let questions = self.questions.and_then(|told| told.given_up);
        questions.or(self.rows.and_then(|told| told.given_up))
    }

    fn show(&self, console: &mut Console) -> Result<(), Failure> {
        let mut grid = Grid::new(&["what", "done", "failed", "longest wait"]);
        let ms = |value: f64| format!("{value:.1} ms");
        if let Some(told) = &self.questions {
            grid.row([
                "questions".to_owned(),
                thousands(told.answered),
                thousands(told.failed),
                ms(told.longest_wait_ms),
            ]);
        }
        if let Some(rows) = &self.rows {
            grid.row([
                "rows".to_owned(),
                thousands(rows.acknowledged),
                thousands(rows.failed),
                ms(rows.longest_wait_ms),
            ]);
        }
        console.grid(&grid)?;
        let error = self.questions.as_ref().and_then(|told| told.error.as_ref());
        if let Some(error) = error {
            console.note(&format!("first query failure: {error}"));
        }
        let error = self.rows.as_ref().and_then(|told| told.error.as_ref());
        if let Some(error) = error {
            console.note(&format!("first write failure: {error}"));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::Ordering;

    use tagma_fake_cluster::Server;

    use super::*;

    /// Sends rows to a cluster that refuses so many attempts: at most six in the time of a request.
    async fn sent_through(refusals: u64, patience: Duration) -> Rows {
        let server = Server::start().await;
        let limit = Some(Duration::from_secs(1));
        let connection = Connection::new(&server.endpoint, limit).expect("an address");
        let [table, id] = ["visits", "member_no"].map(|name| Name::new(name).expect("a name"));
        let rows = Newcomers::open(&connection, &table, &id).await;
        let rows = rows.expect("opened");
        server.fake.refusals.store(refusals, Ordering::SeqCst);
        let told = send(rows, Duration::from_millis(1), patience).await;
        told.expect("an outage is no error")
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn rows_go_on_after_an_outage_longer_than_a_request() {
        let told = sent_through(8, PATIENCE).await;
        assert!(told.failed > 0 && told.error.is_some(), "{told:?}");
        assert_eq!((told.acknowledged, &told.given_up), (1, &None), "{told:?}");
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn an_outage_without_an_end_is_told_as_far_as_it_has_come() {
        let told = sent_through(u64::MAX, Duration::ZERO).await;
        assert_eq!((told.acknowledged, told.failed), (0, 1), "{told:?}");
        assert!(told.longest_wait_ms > 0.0, "{told:?}");
        let answer = Answer {
            questions: None,
            rows: Some(told),
        };
        let failure = answer.given_up().expect("exit code 1");
        assert!(may_pass(failure.kind()), "{failure}");
    }
}
