//! A client that counts people at the newest index, and repeats earlier queries at their indexes.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, bail};
use rand::RngExt;
use rand::rngs::StdRng;
use tagma_core::ErrorKind;
use tagma_proto::channel::GrpcChannel;
use tagma_proto::pb::segment::v1::{
    CountRequest, ReadAt, count_request::Expression, segment_service_client::SegmentServiceClient,
};
use tokio::time::sleep;

use super::{Outcome, Shared, call};
use crate::chaos::history::{Answer, Question};
use crate::chaos::visits;

/// The pause between two queries.
const PAUSE: Duration = Duration::from_millis(40);

/// One in this many queries repeats an earlier one.
const AGAIN: u32 = 4;

/// One in this many new queries is linearizable.
const LINEARIZABLE: u32 = 2;

/// Sends count queries until the run ends.
pub(in crate::chaos) struct Reader {
    shared: Arc<Shared>,
    random: StdRng,
    answers: Vec<Answer>,
}

impl Reader {
    pub(in crate::chaos) fn new(shared: Arc<Shared>, random: StdRng) -> Self {
        Self {
            shared,
            random,
            answers: Vec::new(),
        }
    }

    /// Queries until the run ends, and returns all results.
    ///
    /// # Errors
    /// A query was rejected for a reason that no fault explains.
    pub(in crate::chaos) async fn run(mut self) -> Result<Vec<Answer>> {
        while !self.shared.is_over() {
            let channel = self.shared.lines.any(&mut self.random);
            let known = self.answers.len();
            let answer = if known > 0 && self.random.random_ratio(1, AGAIN) {
                let earlier = self.answers[self.random.random_range(0..known)];
                ask_again(channel, &earlier).await?
            } else {
                let question = question(&mut self.random);
                let linearizable = self.random.random_ratio(1, LINEARIZABLE);
                ask(&self.shared, channel, question, linearizable).await?
            };
            self.answers.extend(answer);
            sleep(PAUSE).await;
        }
        Ok(self.answers)
    }
}

/// A random count query.
fn question(random: &mut StdRng) -> Question {
    let rows = random.random_range(1..60);
    match random.random_range(0..10) {
        0..4 => Question::Everybody,
        4..7 => Question::Tagged(rows),
        7..9 => Question::Torn,
        _ => Question::Visited(rows),
    }
}

/// Sends a new query; `None` if it fails transiently.
///
/// # Errors
/// The query was rejected for a reason that no fault explains.
pub(in crate::chaos) async fn ask(
    shared: &Shared,
    channel: GrpcChannel,
    question: Question,
    linearizable: bool,
) -> Result<Option<Answer>> {
    let told = tell(shared, channel, question, linearizable).await?;
    Ok(told.answer())
}

/// Sends a new query, and returns the call's outcome.
///
/// # Errors
/// The query was rejected for a reason that no fault explains.
pub(in crate::chaos) async fn tell(
    shared: &Shared,
    channel: GrpcChannel,
    question: Question,
    linearizable: bool,
) -> Result<Outcome<Answer>> {
    let at_least = if linearizable { shared.newest() } else { 0 };
    let at = ReadAt {
        linearizable,
        ..ReadAt::default()
    };
    count(channel, question, at, at_least).await
}

/// Repeats a query at the same index and `as_of`; `None` if it fails transiently.
///
/// # Errors
/// The query was rejected for a reason that no fault explains, such as its index having expired.
pub(in crate::chaos) async fn ask_again(
    channel: GrpcChannel,
    earlier: &Answer,
) -> Result<Option<Answer>> {
    let at = ReadAt {
        log_index: Some(earlier.index),
        as_of_unix_us: Some(earlier.as_of),
        ..ReadAt::default()
    };
    Ok(count(channel, earlier.question, at, 0).await?.answer())
}

async fn count(
    channel: GrpcChannel,
    question: Question,
    at: ReadAt,
    at_least: u64,
) -> Result<Outcome<Answer>> {
    let request = CountRequest {
        expression: Some(Expression::Expr(visits::expression(question))),
        at: Some(at),
        waterfall: false,
    };
    let mut client = SegmentServiceClient::new(channel);
    Ok(match call(client.count(request)).await {
        Outcome::Answer(answer) => Outcome::Answer(Answer {
            question,
            index: answer.log_index,
            as_of: answer.as_of_unix_us,
            count: answer.count,
            at_least,
        }),
        // A coordinator that is behind does not know the index yet.
        Outcome::Refused(error) if error.kind == ErrorKind::NotFound => {
            Outcome::Nothing(error.message)
        }
        Outcome::Refused(error) => bail!("{question:?} was refused: {error:?}"),
        Outcome::Nothing(why) => Outcome::Nothing(why),
    })
}
