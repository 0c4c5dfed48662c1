//! A client that counts random expressions about the cast (a fixed set of people), and compares the
//! counts with the oracle's.

use std::mem;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use rand::RngExt;
use rand::rngs::StdRng;
use tagma_proto::pb::segment::v1::{
    CountRequest, ReadAt, count_request::Expression, segment_service_client::SegmentServiceClient,
};
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::{Outcome, Shared, call};
use crate::chaos::cast::{Cast, expression};
use crate::chaos::check::Violation;
use crate::generate::{Coverage, Question};

/// The pause between two queries.
const PAUSE: Duration = Duration::from_millis(40);

/// Sends random expressions until the run ends.
pub(in crate::chaos) struct Asker {
    shared: Arc<Shared>,
    cast: Arc<Cast>,
    random: StdRng,
    coverage: Coverage,
    differences: Vec<Violation>,
}

impl Asker {
    pub(in crate::chaos) fn new(shared: Arc<Shared>, cast: Arc<Cast>, random: StdRng) -> Self {
        Self {
            shared,
            cast,
            random,
            coverage: Coverage::default(),
            differences: Vec::new(),
        }
    }

    /// Queries until the run ends, and returns the results that differ from the oracle's.
    ///
    /// # Errors
    /// The generator has panicked.
    pub(in crate::chaos) async fn run(mut self) -> Result<Vec<Violation>> {
        while !self.shared.is_over() {
            for question in self.draw().await? {
                self.ask(&question).await;
                sleep(PAUSE).await;
            }
        }
        Ok(self.differences)
    }

    /// Generates the next queries on a blocking thread, because the oracle is slow.
    async fn draw(&mut self) -> Result<Vec<Question>> {
        let (cast, seed) = (Arc::clone(&self.cast), self.random.random());
        let coverage = mem::take(&mut self.coverage);
        let drawn = spawn_blocking(move || cast.questions(seed, coverage)).await;
        let (questions, coverage) = drawn.context("no questions")?;
        self.coverage = coverage;
        Ok(questions)
    }

    async fn ask(&mut self, question: &Question) {
        let text = expression(question);
        let at = ReadAt {
            as_of_unix_us: Some(question.as_of.0),
            timezone: question.zone.name().to_owned(),
            ..ReadAt::default()
        };
        let request = CountRequest {
            expression: Some(Expression::Expr(text.clone())),
            at: Some(at),
            waterfall: false,
        };
        let channel = self.shared.lines.any(&mut self.random);
        let mut client = SegmentServiceClient::new(channel);
        let expected = question.members.len() as u64;
        let place = format!("{text}, as of {} in {}", question.as_of, question.zone);
        match call(client.count(request)).await {
            Outcome::Answer(answer) if answer.count == expected => {}
            Outcome::Answer(answer) => {
                let told = format!("{} people at {}", answer.count, answer.log_index);
                self.differ(place, told, expected);
            }
            Outcome::Refused(error) => self.differ(place, format!("{error:?}"), expected),
            // No response. Skip this query; the next goes to a random coordinator again.
            Outcome::Nothing(_) => return,
        }
        self.shared.expressed();
    }

    fn differ(&mut self, asked: String, told: String, expected: u64) {
        let difference = Violation::Differs(asked, told, expected);
        self.differences.push(difference);
    }
}
