//! Cuts a fetched page of a query into writes, and keeps a digest of those that were read.

use std::{collections::VecDeque, path::PathBuf};

use arrow::datatypes::SchemaRef;
use tagma_client::Failure;

use crate::{
    read::{
        chunk::{Chunk, Chunks, arrow_schema},
        clears::Clears,
    },
    send::{one_file::open_chunks, staged::PlannedSource},
};

/// The writes of a page. The same rows always give the same writes.
pub(super) struct PageReader {
    name: PathBuf,
    /// `None` after the last one.
    chunks: Option<Box<dyn Chunks>>,
    schema: SchemaRef,
    clears: Option<Clears>,
    ready: VecDeque<Chunk>,
    count: u64,
    digest: blake3::Hasher,
}

impl PageReader {
    pub(super) fn open(page: &PlannedSource, null_clears: bool) -> Result<Self, Failure> {
        Ok(Self {
            name: page.scan.file.clone(),
            chunks: Some(open_chunks(&page.source, &page.scan, &page.plan)?),
            schema: arrow_schema(&page.plan),
            clears: null_clears.then(|| Clears::of(&page.plan, &page.table)),
            ready: VecDeque::new(),
            count: 0,
            digest: blake3::Hasher::new(),
        })
    }

    /// The rows of the next write.
    pub(super) fn read(&mut self) -> Result<Option<Chunk>, Failure> {
        self.is_finished()?;
        let chunk = self.ready.pop_front();
        if let Some(chunk) = &chunk {
            self.count += 1;
            self.digest.update(&chunk.rows_ipc);
            for letter in &chunk.rejected {
                self.digest.update(letter.original.as_bytes());
            }
        }
        Ok(chunk)
    }

    /// The number and the digest of the writes that were read.
    pub(super) fn progress(&self) -> (u64, String) {
        (self.count, self.digest.finalize().to_hex().to_string())
    }

    /// Reads ahead to find out whether all writes have been read.
    pub(super) fn is_finished(&mut self) -> Result<bool, Failure> {
        while self.ready.is_empty()
            && let Some(chunks) = &mut self.chunks
        {
            let Some(mut read) = chunks.next()? else {
                self.chunks = None;
                break;
            };
            let rows = match &self.clears {
                Some(clears) => {
                    clears.add_to_letters(&mut read);
                    read.sift(&self.schema).clearing(clears)
                }
                None => read.sift(&self.schema),
            };
            self.ready.extend(rows.encode(&self.name)?);
        }
        Ok(self.ready.is_empty())
    }
}
