//! A client that changes and reads definitions, contending with others for a few keys. Saved
//! segments act as registers, and static lists as grow-only sets.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use futures::stream;
use rand::RngExt;
use rand::rngs::StdRng;
use tagma_core::ErrorKind;
use tagma_proto::RemoteError;
use tagma_proto::channel::GrpcChannel;
use tagma_proto::pb::catalog::v1::{
    ApplyRequest, ListSegmentsRequest, SegmentDocument,
    catalog_service_client::CatalogServiceClient, segment_document::Expression,
};
use tagma_proto::pb::segment::v1::{
    ListChange, ListEnd, ListEntries, ListHeader, ListListsRequest, WriteListRequest,
    list_service_client::ListServiceClient, write_list_request::Message,
};
use tokio::time::sleep;
use tonic::{Response, Status};

use super::reader::ask;
use super::{Outcome, Shared, call};
use crate::chaos::history::{Input, Operation, Output, Question};
use crate::chaos::visits::TAGS;

/// Time between two operations, and before an attempt is repeated.
const PAUSE: Duration = Duration::from_millis(15);

/// After a failed attempt, a client abandons a segment write with a chance of one in this many.
const ABANDON_ONE_IN: u32 = 100;

/// After this many rejected retries, a change's outcome is recorded as unknown.
const REFUSALS: u32 = 200;

/// One in this many operations is a change.
const WRITES: u32 = 3;

/// The number of saved segments, and of static lists, that the clients contend for.
const KEYS: u32 = 8;

/// A client that changes and reads definitions until the run ends.
pub(in crate::chaos) struct Definer {
    shared: Arc<Shared>,
    number: u32,
    /// The last unique value that this client used, from a range that no other client uses.
    next: u64,
    random: StdRng,
    operations: Vec<(String, Operation)>,
}

impl Definer {
    /// Creates client `number`, counting from 1.
    pub(in crate::chaos) fn new(shared: Arc<Shared>, number: u32, random: StdRng) -> Self {
        Self {
            shared,
            number,
            next: u64::from(number) * 1_000_000,
            random,
            operations: Vec::new(),
        }
    }

    /// Runs until the chaos run ends, and returns its operations with their keys.
    ///
    /// # Errors
    /// A request was rejected for a reason that neither a fault nor another client explains.
    pub(in crate::chaos) async fn run(mut self) -> Result<Vec<(String, Operation)>> {
        // Create a list first: a retried add to a list that never exists has no known outcome.
        let own = format!("set_{}", self.number % KEYS);
        self.write_list(own, ListChange::Create).await?;
        while !self.shared.is_over() {
            let key = self.random.random_range(0..KEYS);
            let is_segment: bool = self.random.random();
            let reads = !self.random.random_ratio(1, WRITES);
            match (is_segment, reads) {
                (true, true) => self.read_segment(format!("register_{key}")).await?,
                (true, false) => self.write_segment(format!("register_{key}")).await?,
                (false, true) => self.read_list(format!("set_{key}")).await?,
                (false, false) => {
                    let creates = self.random.random_ratio(1, 4);
                    let change = match creates {
                        true => ListChange::Create,
                        false => ListChange::Add,
                    };
                    self.write_list(format!("set_{key}"), change).await?;
                }
            }
            sleep(PAUSE).await;
        }
        Ok(self.operations)
    }

    /// A number that no other operation has.
    fn unique(&mut self) -> u64 {
        self.next += 1;
        self.next
    }

    async fn read_segment(&mut self, key: String) -> Result<()> {
        let called = self.shared.now();
        let channel = self.shared.lines.any(&mut self.random);
        let value = segment_now(&self.shared, channel, &key).await?;
        self.note(key, called, Input::Read, value.map(Output::Value));
        Ok(())
    }

    async fn write_segment(&mut self, key: String) -> Result<()> {
        let called = self.shared.now();
        let value = self.unique();
        let request = ApplyRequest {
            segments: vec![SegmentDocument {
                name: key.clone(),
                expression: Some(Expression::Expr(format!("{} >= {value}", TAGS[0]))),
                ..SegmentDocument::default()
            }],
            request_id: format!("chaos-{value}"),
            ..ApplyRequest::default()
        };
        let apply = |channel: GrpcChannel| {
            let request = request.clone();
            async move { CatalogServiceClient::new(channel).apply(request).await }
        };
        let told = match self.until_told(&key, true, apply).await {
            Changed::Refused(error) => bail!("segment `{key}` was refused: {error:?}"),
            Changed::Unknown => None,
            Changed::Done => Some(Output::Done),
        };
        self.note(key, called, Input::Write(value), told);
        Ok(())
    }

    async fn read_list(&mut self, key: String) -> Result<()> {
        let called = self.shared.now();
        let channel = self.shared.lines.any(&mut self.random);
        let size = list_now(&self.shared, channel, &key).await?;
        self.note(key, called, Input::Read, size.map(Output::Value));
        Ok(())
    }

    /// Creates a list with one unique entry, or adds one to an existing list.
    async fn write_list(&mut self, key: String, change: ListChange) -> Result<()> {
        let called = self.shared.now();
        let input = match change {
            ListChange::Create => Input::Create(1),
            _ => Input::Add(1),
        };
        let entry = self.unique();
        let messages = [
            Message::Header(ListHeader {
                name: key.clone(),
                change: change.into(),
                request_id: format!("chaos-{entry}"),
            }),
            Message::Entries(ListEntries {
                r#type: "crm_id".to_owned(),
                values: vec![format!("L{entry}")],
            }),
            Message::End(ListEnd {}),
        ];
        let messages = messages.map(|message| WriteListRequest {
            message: Some(message),
        });
        let write = |channel: GrpcChannel| {
            let messages = stream::iter(messages.clone());
            async move { ListServiceClient::new(channel).write_list(messages).await }
        };
        // Do not abandon list writes: each unknown outcome would multiply the checker's search.
        let told = match self.until_told(&key, false, write).await {
            Changed::Done => Some(Output::Done),
            Changed::Unknown => None,
            Changed::Refused(error) => match error.kind {
                ErrorKind::AlreadyExists => Some(Output::Refused),
                // Another client won the race, or a deposed leader does not know the list. Either
                // way, nothing was changed.
                ErrorKind::Conflict | ErrorKind::NotFound => return Ok(()),
                _ => bail!("list `{key}` was refused: {error:?}"),
            },
        };
        self.note(key, called, input, told);
        Ok(())
    }

    /// Retries a change with the same request ID until its outcome is known. With `forgets`, the
    /// client may abandon it at random, leaving the outcome unknown.
    async fn until_told<T, F>(
        &mut self,
        key: &str,
        forgets: bool,
        change: impl Fn(GrpcChannel) -> F,
    ) -> Changed
    where
        F: Future<Output = std::result::Result<Response<T>, Status>>,
    {
        let what = format!("definer {} changes `{key}`, {}", self.number, self.next);
        let wait = self.shared.wait(what);
        let (mut is_first, mut refusals) = (true, 0);
        while refusals < REFUSALS && !self.shared.should_abandon(&wait) {
            let coordinator = self.shared.lines.draw(&mut self.random);
            wait.asks(&coordinator.to_string());
            let told = call(change(self.shared.lines.to(coordinator))).await;
            wait.hears(told.said());
            match told {
                Outcome::Answer(_) => return Changed::Done,
                Outcome::Refused(error) if is_first || error.kind == ErrorKind::AlreadyExists => {
                    return Changed::Refused(error);
                }
                // The rejection of a retry does not show whether an earlier attempt took effect.
                Outcome::Refused(_) => refusals += 1,
                Outcome::Nothing(_) => {}
            }
            is_first = false;
            if forgets && self.random.random_ratio(1, ABANDON_ONE_IN) {
                break;
            }
            sleep(PAUSE).await;
        }
        Changed::Unknown
    }

    /// Records an operation that has just returned. A read without a result is dropped.
    fn note(&mut self, key: String, called: u64, input: Input, told: Option<Output>) {
        if input == Input::Read && told.is_none() {
            return;
        }
        let returned = told.map(|output| (self.shared.now(), output));
        let operation = Operation {
            called,
            input,
            returned,
        };
        self.operations.push((key, operation));
        self.shared.operated();
    }
}

/// The outcome of a change.
enum Changed {
    Done,
    Refused(RemoteError),
    Unknown,
}

/// A log index that includes everything acknowledged before the call; `None` on a transient error.
async fn index_now(shared: &Shared, channel: GrpcChannel) -> Result<Option<u64>> {
    let answer = ask(shared, channel, Question::Everybody, true).await?;
    Ok(answer.map(|answer| answer.index))
}

/// The number last written to the saved segment `key`: `Some(None)` if the segment does not exist,
/// `None` if a call failed.
async fn segment_now(
    shared: &Shared,
    channel: GrpcChannel,
    key: &str,
) -> Result<Option<Option<u64>>> {
    let Some(index) = index_now(shared, channel.clone()).await? else {
        return Ok(None);
    };
    let request = ListSegmentsRequest {
        log_index: Some(index),
    };
    let mut client = CatalogServiceClient::new(channel);
    let Outcome::Answer(listed) = call(client.list_segments(request)).await else {
        return Ok(None);
    };
    let found = listed.segments.iter().find(|segment| segment.name == key);
    let value = found.map(|segment| {
        let value = segment.expr.rsplit(' ').next();
        let value = value.and_then(|value| value.parse::<u64>().ok());
        value.with_context(|| format!("`{}` was never written", segment.expr))
    });
    Ok(Some(value.transpose()?))
}

/// The number of entries in the static list `key`, with the same `None` cases as [`segment_now`].
async fn list_now(shared: &Shared, channel: GrpcChannel, key: &str) -> Result<Option<Option<u64>>> {
    let Some(index) = index_now(shared, channel.clone()).await? else {
        return Ok(None);
    };
    let request = ListListsRequest {
        log_index: Some(index),
    };
    let mut client = ListServiceClient::new(channel);
    let Outcome::Answer(listed) = call(client.list_lists(request)).await else {
        return Ok(None);
    };
    let found = listed.lists.iter().find(|list| list.name == key);
    Ok(Some(found.map(|list| list.identifiers)))
}
