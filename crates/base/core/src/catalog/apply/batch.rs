//! Applies a batch: checks its chain number, sequences and ordinals, and adds it to the journal.

use super::{
    super::{
        command::{Batch, BatchRequest, CreatedPeople},
        outcome::{Outcome, Refusal},
        state::{Catalog, JournalRef, PeopleCounters, Producer, ProducerId, Recorded, RowCount},
    },
    undo::NextRows,
};
use crate::{error::ErrorKind, id::LogIndex, known_bug, limits::BATCH_REQUESTS};

/// How many request outcomes a producer keeps for late retries.
const RECORDED_MAX: usize = BATCH_REQUESTS;

impl Catalog {
    pub(super) fn take_batch(&mut self, index: LogIndex, batch: &Batch) -> Outcome {
        let staged = self.next_link(batch.chain).and_then(|()| {
            let people = self.people.with_created(&batch.created)?;
            let producers = self.with_requests(index, batch)?;
            let pending = self.with_decided(index, &batch.decided)?;
            Ok((people, producers, pending))
        });
        let (people, (producers, rows_end), pending) = match staged {
            Ok(staged) => staged,
            Err(refusal) => return Outcome::Refused(refusal),
        };
        // This must precede the producers' update, because `rows_of` may sum their rows.
        self.count_rows(batch);
        self.count_judged(batch);
        self.people = people;
        self.producers = producers;
        for request in &batch.requests {
            if let Some(used) = self.unnamed_producers.get_mut(&request.producer) {
                *used = self.stamp;
            }
        }
        self.rows_end = rows_end;
        self.pending_merges = pending;
        if !batch.replays.is_empty() {
            // Replayed rows keep their old `_seq`, so rows read earlier for a move are incomplete.
            self.rows_moved = index;
        }
        self.rules.add(&batch.rules);
        self.chain = batch.chain;
        self.journal.insert(
            index,
            JournalRef {
                object: batch.object.clone(),
                nonce: batch.nonce,
                sections: batch.sections.clone(),
                identity: batch.identity,
                stamp: self.stamp,
                brings_rows_only: batch.replays.is_empty() && !batch.changes_rows,
            },
        );
        let places = 0..batch.requests.len();
        Outcome::Batch(places.map(|place| recorded(index, batch, place)).collect())
    }

    fn count_rows(&mut self, batch: &Batch) {
        for came in &batch.tables {
            let known = self.rows_of(&came.table);
            let count = RowCount {
                rows: known.rows + came.rows,
                bytes: known.bytes + came.bytes,
            };
            self.table_rows.insert(came.table.clone(), count);
            self.record_write(&came.table);
            if came.has_deletions {
                self.tables_with_deletions.insert(came.table.clone());
            }
        }
    }

    /// Rejects `chain` unless it is the next sequence number of the chain.
    pub(super) fn next_link(&self, chain: u64) -> Result<(), Refusal> {
        if chain == self.chain + 1 {
            return Ok(());
        }
        let message = format!(
            "chain number {chain} is out of order: expected {}",
            self.chain + 1
        );
        Err(Refusal::new(ErrorKind::Conflict, message))
    }

    /// The producers after the batch, and the `_seq` after its last row.
    fn with_requests(
        &self,
        index: LogIndex,
        batch: &Batch,
    ) -> Result<(imbl::OrdMap<ProducerId, Producer>, i64), Refusal> {
        let mut producers = self.producers.clone();
        let mut rows = NextRows::of_batch(index, self.rows_end);
        let mut replays = batch.replays.iter().peekable();
        for (place, request) in (0..).zip(&batch.requests) {
            let Some(producer) = producers.get_mut(&request.producer) else {
                return Err(unknown(request.producer));
            };
            let outcome = recorded(index, batch, place as usize);
            producer.take(request, outcome)?;
            let replay = replays.next_if(|replay| replay.request == place);
            let copies = batch.copies.iter().find(|copies| copies.request == place);
            // The load of the original rows may have been summarized or removed meanwhile.
            let copied = copies.and_then(|copies| copies.of);
            let copied = copied.filter(|load| producers.contains_key(load));
            let of = replay.and_then(|replay| replay.of);
            let owner = of.or(copied).unwrap_or(request.producer);
            let Some(owner) = producers.get_mut(&owner) else {
                return Err(unknown(owner));
            };
            if let Some(replay) = replay.filter(|replay| replay.of.is_some()) {
                owner.take_back(outcome, replay.bytes);
            }
            let guests = batch.guests.iter().find(|guests| guests.request == place);
            owner.guests += guests.map_or(0, |guests| guests.rows);
            rows.give(owner, request.rows + request.rejected);
        }
        for (id, counts) in &batch.counts {
            let load = producers.get_mut(id).and_then(|p| p.load.as_mut());
            if let Some(load) = load {
                load.stored_bytes += counts.bytes;
            }
        }
        for (id, position) in &batch.positions {
            if let Some(producer) = producers.get_mut(id) {
                producer.position.clone_from(position);
            }
        }
        Ok((producers, rows.end()))
    }
}

impl Producer {
    fn take(&mut self, request: &BatchRequest, outcome: Recorded) -> Result<(), Refusal> {
        let index = outcome.index;
        let refuse = |message| Err(Refusal::new(ErrorKind::Conflict, message));
        if request.epoch != self.epoch {
            return refuse(format!(
                "the request's epoch is stale: producer {} has a newer epoch",
                self.name
            ));
        }
        let is_next = request.sequence == self.last_sequence + 1;
        if !is_next && !known_bug("bug.takes_gaps") {
            return refuse(format!(
                "sequence number {} of producer {} is out of order: expected {}",
                request.sequence,
                self.name,
                self.last_sequence + 1
            ));
        }
        self.last_sequence = request.sequence;
        self.recorded.push_back((request.sequence, outcome));
        if self.recorded.len() > RECORDED_MAX {
            self.recorded.pop_front();
        }
        if self.first_index == LogIndex::ZERO {
            self.first_index = index;
        }
        self.last_index = index;
        self.rows += request.rows;
        self.rejected += request.rejected;
        self.created += request.created;
        self.suppressed += outcome.suppressed;
        Ok(())
    }
}

impl PeopleCounters {
    /// The counters after adding `created`, whose ordinals must start at each shard's next one.
    pub(super) fn with_created(&self, created: &[CreatedPeople]) -> Result<Self, Refusal> {
        let mut next = self.clone();
        for people in created {
            let slot = next
                .next_ordinal
                .get_mut(usize::from(people.shard.get()) - 1);
            let end = people.first.checked_add(people.count);
            match (slot, end) {
                (Some(slot), Some(end)) if *slot == people.first => *slot = end,
                _ => {
                    let message = format!(
                        "new ordinals (first {}, count {}) do not start at the next free ordinal \
                         of shard {}",
                        people.first, people.count, people.shard
                    );
                    return Err(Refusal::new(ErrorKind::Conflict, message));
                }
            }
            next.created += u64::from(people.count);
        }
        Ok(next)
    }
}

fn unknown(producer: ProducerId) -> Refusal {
    Refusal::new(
        ErrorKind::NotFound,
        format!("producer {} does not exist", producer.0),
    )
}

/// The outcome of the request at position `place` in the batch.
fn recorded(index: LogIndex, batch: &Batch, place: usize) -> Recorded {
    let request = &batch.requests[place];
    let suppressed = batch.suppressed.iter().find(|one| one.0 as usize == place);
    Recorded {
        index,
        rows: request.rows,
        rejected: request.rejected,
        created: request.created,
        suppressed: suppressed.map_or(0, |(_, rows)| *rows),
    }
}
