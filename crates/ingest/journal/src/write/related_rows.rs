//! The part of [`BatchRows`] that lays out rows without identifiers: children and guests (ADR 135).

use std::collections::BTreeMap;

use arrow::error::ArrowError;
use tagma_core::{
    OneId, ShardId,
    catalog::BatchRequest,
    id::{GUEST_SLOTS, guest_shard},
    schema::Guests,
};

use super::BatchRows;
use crate::{
    keys::places::Place,
    write::{guest_rows, request::PreparedWrite, section_draft::Addressed},
};

impl BatchRows<'_> {
    /// Adds a write to a child, with the place of each row. `survivor` returns the person whom an
    /// origin means at the end of the batch.
    pub(in crate::write) fn add_children(
        &mut self,
        write: &PreparedWrite,
        places: &[Place],
        survivor: impl Fn(OneId) -> OneId,
    ) -> BatchRequest {
        self.stored.clear();
        self.guests = 0;
        for number in &write.suppressed_letters {
            self.remove_letter(write, *number);
        }
        let mut shards: BTreeMap<ShardId, Addressed> = BTreeMap::new();
        let mut dead = write.dead.as_slice();
        for (row, place) in places.iter().enumerate() {
            self.dead_rows_before(write, row, &mut dead);
            if write.is_deletion(row) {
                self.add_without_person(write, row, &mut shards);
                continue;
            }
            let number = self.number();
            let number = self.store(write, row, number, place.origin);
            let person = OneId::from_i64(place.origin).map(|origin| (survivor(origin), origin));
            let shard = match person {
                Some((oneid, _)) => oneid.shard(),
                None if GUEST_SLOTS.contains(&place.origin) => {
                    guest_shard(place.origin, write.relations.guest_shards)
                }
                None => self.dead_shard,
            };
            let rows = shards.entry(shard).or_insert_with(|| Addressed::of(write));
            rows.take.push(row as u32);
            match person {
                Some((oneid, origin)) => rows.hidden.push(oneid, number, origin),
                None => rows.hidden.push_unowned(place.origin, number),
            }
            rows.hidden.mark_addressed();
        }
        for dead in dead {
            self.dead_row(write, dead.clone());
        }
        for (shard, rows) in shards {
            self.sections.select(shard, write, rows);
        }
        BatchRequest {
            producer: write.producer,
            epoch: write.epoch,
            sequence: write.sequence,
            rows: places.len() as u64,
            rejected: write.dead.len() as u64,
            created: 0,
        }
    }

    /// Adds a row without identifiers, of a table with guests.
    pub(super) fn add_guest(
        &mut self,
        write: &PreparedWrite,
        row: usize,
        shards: &mut BTreeMap<ShardId, Addressed>,
    ) -> Result<(), ArrowError> {
        let guests = write.table.guests.as_ref();
        let by = guests.map(Guests::columns).unwrap_or_default();
        let slot = guest_rows::slot(by, &write.columns, row, write.source_rows[row])?;
        let number = self.number();
        let number = self.store(write, row, number, slot);
        let rows = shards.entry(guest_shard(slot, write.relations.guest_shards));
        let rows = rows.or_insert_with(|| Addressed::of(write));
        rows.take.push(row as u32);
        rows.hidden.push_unowned(slot, number);
        rows.hidden.name([]);
        self.guests += u64::from(write.copied().is_none());
        Ok(())
    }
}
