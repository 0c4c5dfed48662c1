//! Moves a connector's position, so that it reads its source again or skips a part of it.

use std::{collections::BTreeMap, sync::Arc};

use tagma_client::Failure;
use tagma_core::{
    ErrorKind,
    schema::{TableKind, TableSchema},
};
use tagma_proto::pb::ingest::v1::{OpenProducerRequest, WriteRequest};
use tokio::{runtime::Handle, task::JoinHandle};

use super::{
    ConnectorJob, RunRequest, environment::invalid_setting, job::is_fenced, kafka::KafkaSource,
};
use crate::stream::{Bounds, HostCheck, KafkaLog, LogSource, SourceError};

/// A running job can fence a reset by opening the producer in between.
const ATTEMPTS: usize = 3;

/// Where a connector continues.
#[derive(Debug, Clone, Default)]
pub struct ResetRequest {
    /// In the form in which the connector shows its position. `None`: at the start.
    pub position: Option<String>,
    /// Whether an events table may get rows twice.
    pub allows_duplicates: bool,
}

impl ResetRequest {
    /// To be called if rows may be read again.
    pub(super) fn check_duplicates(&self, table: &TableSchema) -> Result<(), Failure> {
        if self.allows_duplicates || table.kind != TableKind::Events {
            return Ok(());
        }
        let message = format!(
            "`{}` is an events table, and would have rows twice if they are read again: convert it \
             to kind keyed first, or confirm with --allow-duplicates",
            table.name
        );
        Err(Failure::local(ErrorKind::Conflict, message))
    }
}

impl ConnectorJob {
    /// Commits a new position instead of running, and restarts the job that runs, if there is one.
    pub fn spawn_reset(self, request: ResetRequest) -> JoinHandle<Result<(), Failure>> {
        let runtime = Handle::current();
        tokio::task::spawn_blocking(move || {
            let mut result = runtime.block_on(Box::pin(self.reset(&request)));
            for _ in 1..ATTEMPTS {
                if result.as_ref().is_err_and(is_fenced) {
                    result = runtime.block_on(Box::pin(self.reset(&request)));
                }
            }
            // Even a rejected reset has fenced the job.
            self.monitor.restart(result.clone().unwrap_or_default());
            result.map(drop)
        })
    }

    /// Returns what is left for the next run to do.
    async fn reset(&self, request: &ResetRequest) -> Result<RunRequest, Failure> {
        let table = self.destination()?;
        self.document.source.reposition(self, table, request).await
    }

    pub(super) async fn reset_topic(
        &self,
        source: &KafkaSource,
        table: &TableSchema,
        request: &ResetRequest,
    ) -> Result<(), Failure> {
        let environment = Arc::clone(&self.environment);
        let mut config = source.config(environment.as_ref())?;
        let check =
            move |host: &str, port: u16| environment.check_host(host, port).map_err(|e| e.text);
        config.host_check = Some(HostCheck::new(check));
        let log = KafkaLog::new(config, &source.topic);
        let log = log.map_err(|error| invalid_setting("kafka", error))?;
        let log_name = self.document.position_name(self.generation);
        let (mut producers, mut bounds) = (BTreeMap::new(), BTreeMap::new());
        for partition in log.partitions().await.map_err(unreadable)? {
            // Opening it first keeps the stream from getting past the end that is read next.
            let name = format!("{log_name}/{partition}/{}", table.name);
            let opening = self.connection.open_producer(OpenProducerRequest { name });
            producers.insert(partition, opening.await?);
            bounds.insert(partition, log.bounds(partition).await.map_err(unreadable)?);
        }
        let new = offsets(request.position.as_deref(), &bounds)?;
        let old = self.document.totals(&self.host.catalog()).position;
        let goes_back =
            |(partition, old): (i32, i64)| new.get(&partition).is_some_and(|new| *new < old);
        if old.split(' ').filter_map(pair).any(goes_back) {
            request.check_duplicates(table)?;
        }
        let mut tombstones = crate::stream::TombstoneDefault::default();
        for producer in producers.values() {
            tombstones.add(producer);
        }
        for (partition, offset) in new {
            let producer = &producers[&partition];
            let write = WriteRequest {
                producer: producer.producer,
                epoch: producer.epoch,
                sequence: producer.last_sequence + 1,
                table: table.name.to_string(),
                position: Some(tombstones.reset_position(offset)),
                ..WriteRequest::default()
            };
            self.connection.write(write).await?;
        }
        Ok(())
    }
}

fn unreadable(error: SourceError) -> Failure {
    Failure::invalid(format!("cannot read the topic's offsets: {error}"))
}

fn pair(text: &str) -> Option<(i32, i64)> {
    let (partition, offset) = text.split_once(':')?;
    Some((partition.parse().ok()?, offset.parse().ok()?))
}

/// The next offset of each partition that `position` moves.
fn offsets(
    position: Option<&str>,
    bounds: &BTreeMap<i32, Bounds>,
) -> Result<BTreeMap<i32, i64>, Failure> {
    let all = |pick: fn(&Bounds) -> i64| bounds.iter().map(|(n, own)| (*n, pick(own))).collect();
    let pairs = match position {
        None | Some("earliest") => return Ok(all(|own| own.first)),
        Some("latest") => return Ok(all(|own| own.end)),
        Some(pairs) => pairs.split([',', ' ']).filter(|text| !text.is_empty()),
    };
    let checked = |text: &str| {
        let problem = match pair(text).map(|pair| (pair, bounds.get(&pair.0))) {
            None => "expected earliest, latest, or PARTITION:OFFSET pairs".to_owned(),
            Some((_, None)) => "the topic has no such partition".to_owned(),
            Some((pair, Some(own))) if (own.first..=own.end).contains(&pair.1) => return Ok(pair),
            Some((_, Some(own))) => format!("the offset must be {} to {}", own.first, own.end),
        };
        Err(Failure::invalid(format!(
            "invalid position `{text}`: {problem}"
        )))
    };
    pairs.map(checked).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_position_names_offsets_that_the_topic_has() {
        let bounds = BTreeMap::from([
            (0, Bounds { first: 2, end: 9 }),
            (1, Bounds { first: 0, end: 4 }),
        ]);
        for (position, expected) in [
            (None, "{0: 2, 1: 0}"),
            (Some("latest"), "{0: 9, 1: 4}"),
            (Some("1:4"), "{1: 4}"),
            (Some("0:3, 1:1"), "{0: 3, 1: 1}"),
            (Some("0:1"), "must be 2 to 9"),
            (Some("2:0"), "no such partition"),
            (Some("7"), "PARTITION:OFFSET"),
        ] {
            let found = format!("{:?}", offsets(position, &bounds));
            assert!(found.contains(expected), "{found}");
        }
    }
}
