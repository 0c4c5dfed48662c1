//! Gives the coordinator the worker's manifest format, because neither depends on the other.

use bytes::Bytes;
use tagma_coordinator::{Error, ManifestCopy, Result, ShardManifests, StoredRun};
use tagma_core::{RowSeq, ShardEpoch, ShardId};
use tagma_store::Nonce;
use tagma_worker::shard::Checkpoint;

#[derive(Debug)]
pub(super) struct WorkerManifests;

fn decode(shard: ShardId, key: &str, content: Bytes) -> Result<Checkpoint> {
    Checkpoint::decode(shard, content, key).map_err(|error| Error::wrap(error.kind(), &error))
}

impl ShardManifests for WorkerManifests {
    fn runs(&self, shard: ShardId, key: &str, content: Bytes) -> Result<Vec<StoredRun>> {
        let manifest = decode(shard, key, content)?.manifest;
        let mut runs = Vec::new();
        for table in &manifest.tables {
            runs.extend(table.runs.iter().map(|run| {
                StoredRun {
                    key: run.key.clone(),
                    table: table.schema.name.clone(),
                    rows: run.rows,
                    first: run
                        .seq()
                        .map_or(manifest.flushed, |seq| RowSeq(seq.min).index()),
                    last: run
                        .seq()
                        .map_or(manifest.flushed, |seq| RowSeq(seq.max).index()),
                }
            }));
        }
        Ok(runs)
    }

    fn without(
        &self,
        shard: ShardId,
        key: &str,
        content: Bytes,
        lost: &str,
        epoch: ShardEpoch,
        nonce: Nonce,
    ) -> Result<(String, Bytes)> {
        Ok(decode(shard, key, content)?.encode_without(key, lost, epoch, nonce))
    }

    fn for_new_shard(
        &self,
        key: &str,
        content: Bytes,
        shard: ShardId,
        epoch: ShardEpoch,
        nonce: Nonce,
    ) -> Result<ManifestCopy> {
        let (copy, runs) = decode(ShardId::FIRST, key, content)?.without_people(shard, epoch);
        Ok(ManifestCopy {
            key: copy.key(nonce),
            content: copy.encode(nonce),
            runs,
        })
    }
}
