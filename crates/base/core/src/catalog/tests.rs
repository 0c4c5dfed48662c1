//! Tests of the catalog, and the in-memory log that they share.

mod added_shards;
mod arrival_times;
mod backups;
mod batches;
mod bytes;
mod coordinators;
mod creators;
mod dead_letters;
mod definitions;
mod due;
mod erasures;
mod hashed_identifiers;
mod lists;
mod live_tags;
mod outcomes_table;
mod people;
mod placement;
mod previews;
mod quality;
mod records;
mod related;
mod removal;
mod reresolve;
mod retention;
mod rewrites;
mod runs;
mod scaling;
mod shards;
mod skipped;
mod stored_names;
mod tag_days;
mod tag_deletion;
mod tag_reuse;
mod timezone;
mod undo;

use super::*;
use crate::{
    error::ErrorKind,
    id::{LogIndex, NodeId, OneId, ShardEpoch, ShardId, TagVersion, Term},
    schema::{
        IdentifierType, Name, Normalizer, TableKind, TableSchema, TagDefinition, TagKind, TagLevel,
    },
    segment::{Expr, SegmentDefinition},
};

/// A log that applies each entry to its catalog immediately.
struct Log {
    catalog: Catalog,
    index: u64,
}

impl Log {
    fn new() -> Self {
        let mut log = Self {
            catalog: Catalog::default(),
            index: 0,
        };
        let create = CreateCluster {
            cluster_id: "c".into(),
            shard_count: 2,
            key_fingerprint: "f".into(),
            zone: "UTC".into(),
            is_zone_chosen: false,
        };
        assert_eq!(log.apply(Command::CreateCluster(create)), Outcome::Done);
        log
    }

    fn apply(&mut self, command: Command) -> Outcome {
        self.index += 1;
        let stamp = 1_000 * self.index.cast_signed();
        let entry = Entry {
            stamp,
            request: None,
            command,
        };
        self.catalog.apply(LogIndex(self.index), Term(1), &entry)
    }
}

fn name(text: &str) -> Name {
    Name::new(text).expect("a name")
}

fn shard(number: u16) -> ShardId {
    ShardId::new(number).expect("a shard")
}

/// The command that registers a worker.
fn register(worker: &str, zone: &str, capacity: u32) -> Command {
    Command::RegisterWorker {
        name: worker.into(),
        address: "x".into(),
        zone: zone.into(),
        capacity,
    }
}

fn object(key: &str) -> ObjectRef {
    ObjectRef {
        key: key.into(),
        bytes: 1,
    }
}

fn tag(text: &str) -> TagDefinition {
    let sql = "SELECT oneid, 1 AS value FROM t GROUP BY oneid";
    TagDefinition {
        level: TagLevel::Base,
        history: 2,
        ..TagDefinition::new(name(text), TagKind::Int, sql)
    }
}

fn segment(text: &str, expr: Expr) -> SegmentDefinition {
    SegmentDefinition {
        name: name(text),
        text: String::new(),
        expr,
        display: Default::default(),
        owner: None,
        description: None,
        timezone: None,
        standing: false,
    }
}

fn batch(chain: u64, first: u32, requests: Vec<BatchRequest>) -> Command {
    Command::Batch(Box::new(Batch {
        chain,
        object: object("journal/1"),
        nonce: [7; 16],
        sections: vec![(
            shard(1),
            SectionRef {
                offset: 64,
                length: 8,
                crc32c: 9,
            },
        )],
        identity: None,
        decided: PeopleList::default(),
        rules: RuleCounts::default(),
        created: vec![CreatedPeople {
            shard: shard(1),
            first,
            count: 3,
        }],
        requests,
        tables: Vec::new(),
        positions: Vec::new(),
        counts: Vec::new(),
        replays: Vec::new(),
        changes_rows: false,
        suppressed: Vec::new(),
        copies: Vec::new(),
        guests: Vec::new(),
    }))
}

fn refusal(outcome: Outcome) -> ErrorKind {
    match outcome {
        Outcome::Refused(refusal) => refusal.kind,
        other => panic!("{other:?} is no refusal"),
    }
}
