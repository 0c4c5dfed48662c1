//! Opens and closes producers and loads, and manages their epochs.

use super::super::{
    command::OpenLoad,
    outcome::{LoadState, Outcome},
    state::{Catalog, LoadInfo, Producer, ProducerId},
};
use crate::{error::ErrorKind, id::LogIndex};

/// The prefix of a stream's producer name, so that it cannot collide with a load's.
const STREAM_PREFIX: &str = "client:";

/// The prefix of an unnamed producer's name, which is followed by its ID.
const UNNAMED_PREFIX: &str = "unnamed:";

/// How long an unused unnamed producer is kept, in microseconds.
const UNUSED_MICROS: i64 = 24 * 60 * 60 * 1_000_000;

impl Catalog {
    pub(super) fn open_producer(&mut self, name: &str) -> Outcome {
        if name.is_empty() {
            return self.open_unnamed();
        }
        let id = self.producer_id(&format!("{STREAM_PREFIX}{name}"), None);
        self.next_epoch(id)
    }

    /// Opens a producer that cannot be reopened, and removes unnamed ones that have been idle.
    fn open_unnamed(&mut self) -> Outcome {
        let oldest = self.stamp.saturating_sub(UNUSED_MICROS);
        let unused = self.unnamed_producers.iter();
        let unused = unused.filter(|(_, used)| **used < oldest);
        let unused: Vec<ProducerId> = unused.map(|(id, _)| *id).collect();
        for id in unused {
            self.forget_unnamed(id);
        }
        let name = format!("{UNNAMED_PREFIX}{}", self.next_producer().0);
        let id = self.producer_id(&name, None);
        self.unnamed_producers.insert(id, self.stamp);
        self.next_epoch(id)
    }

    fn forget_unnamed(&mut self, id: ProducerId) {
        self.unnamed_producers.remove(&id);
        if let Some(producer) = self.producers.remove(&id) {
            self.producer_names.remove(&producer.name);
            self.forgotten_producers += 1;
        }
    }

    /// Starts a new epoch of a producer, which fences the client that used the previous one.
    pub(super) fn next_epoch(&mut self, id: ProducerId) -> Outcome {
        let producer = self.producers.get_mut(&id).expect("just found or created");
        producer.epoch += 1;
        Outcome::Producer {
            id,
            epoch: producer.epoch,
            last_sequence: producer.last_sequence,
            position: producer.position.clone(),
        }
    }

    pub(super) fn open_load(&mut self, open: &OpenLoad) -> Outcome {
        let name = format!("load:{}:{}:{}", open.table, open.mapping, open.content);
        if let Some(id) = self.summary_of(&name, open) {
            return Outcome::Load(self.producers[&id].load_state(id));
        }
        let info = LoadInfo {
            table: open.table.clone(),
            file: open.file.clone(),
            bytes: open.bytes,
            content: open.content.clone(),
            finished: false,
            rows_at: Some(imbl::Vector::new()),
            stored_bytes: 0,
            undone: None,
            folded: imbl::OrdSet::new(),
        };
        let id = self.producer_id(&name, Some(info));
        let producer = self.producers.get_mut(&id).expect("just found or created");
        if !producer.load.as_ref().is_some_and(|load| load.finished) {
            producer.epoch += 1;
        }
        Outcome::Load(producer.load_state(id))
    }

    pub(super) fn close_load(&mut self, id: ProducerId, epoch: u64, sequences: u64) -> Outcome {
        let Some(producer) = self.producers.get_mut(&id) else {
            return Outcome::refused(ErrorKind::NotFound, format!("load {} does not exist", id.0));
        };
        if producer.epoch != epoch || producer.last_sequence != sequences {
            let message = format!(
                "cannot close load {}: it has committed {} requests in epoch {}, but the client \
                 reports {sequences} in epoch {epoch}",
                id.0, producer.last_sequence, producer.epoch
            );
            return Outcome::refused(ErrorKind::Conflict, message);
        }
        match &mut producer.load {
            Some(load) => load.finished = true,
            None => {
                let message = format!("producer {} is not a load", id.0);
                return Outcome::refused(ErrorKind::Invalid, message);
            }
        }
        Outcome::Load(producer.load_state(id))
    }

    pub(super) fn producer_id(&mut self, name: &str, load: Option<LoadInfo>) -> ProducerId {
        if let Some(id) = self.producer_names.get(name) {
            return *id;
        }
        let id = self.next_producer();
        self.producer_names.insert(name.to_owned(), id);
        self.producers.insert(
            id,
            Producer {
                name: name.to_owned(),
                epoch: 0,
                last_sequence: 0,
                recorded: imbl::Vector::new(),
                load,
                first_index: LogIndex::ZERO,
                last_index: LogIndex::ZERO,
                rows: 0,
                rejected: 0,
                created: 0,
                position: String::new(),
                suppressed: 0,
                guests: 0,
            },
        );
        id
    }

    /// The next producer ID. IDs are consecutive and never reused.
    fn next_producer(&self) -> ProducerId {
        ProducerId(self.producers.len() as u64 + self.forgotten_producers + 1)
    }
}

impl Catalog {
    /// The ID of the stream whose [`Producer::stream_name`] is `name`.
    pub fn stream(&self, name: &str) -> Option<ProducerId> {
        let named = self.producer_names.get(&format!("{STREAM_PREFIX}{name}"));
        let unnamed = self.producer_names.get(name);
        let unnamed = unnamed.filter(|id| self.unnamed_producers.contains_key(*id));
        named.or(unnamed).copied()
    }
}

impl Producer {
    /// The name that the client chose, or the generated name of an unnamed producer. `None` if the
    /// producer is not a stream.
    pub fn stream_name(&self) -> Option<&str> {
        let is_unnamed = self.name.starts_with(UNNAMED_PREFIX);
        let named = self.name.strip_prefix(STREAM_PREFIX);
        named.or(is_unnamed.then_some(self.name.as_str()))
    }

    /// The progress of this producer, whose ID is `id`, as that of a load.
    pub fn load_state(&self, id: ProducerId) -> LoadState {
        LoadState {
            producer: id,
            epoch: self.epoch,
            last_sequence: self.last_sequence,
            finished: self.load.as_ref().is_some_and(|load| load.finished),
            first_index: self.first_index,
            last_index: self.last_index,
            rows: self.rows,
            rejected: self.rejected,
            created: self.created,
            suppressed: self.suppressed,
        }
    }
}
