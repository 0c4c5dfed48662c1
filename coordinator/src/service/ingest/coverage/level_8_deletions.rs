//! Below feature level 9, the rows that an export lacks are deleted by a load of deletions, because
//! version 0.5.0 cannot read a coverage.

use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{Catalog, OpenLoad, ProducerId},
};
use tagma_journal::CoveredRows;

use super::super::loads::{IngestService, MergeWait};
use crate::{
    error::{Error, Result},
    sequencer::RawWrite,
};

/// The content of such a load starts with this, and continues with the export's loads.
const CONTENT_PREFIX: &str = "deletions-of-";

/// The loads of deletions that belong to `load`, and are not undone.
pub(in super::super) fn deletions_of(catalog: &Catalog, load: ProducerId) -> Vec<ProducerId> {
    let number = load.0.to_string();
    let own = catalog.producers.range(load..).filter(|(_, producer)| {
        let info = producer.load.as_ref().filter(|info| info.undone.is_none());
        let loads = info.and_then(|info| info.content.strip_prefix(CONTENT_PREFIX));
        loads.is_some_and(|loads| loads.split('-').any(|one| one == number))
    });
    own.map(|(id, _)| *id).collect()
}

/// Deletes the covered rows, and returns the index from which they are gone. After an interruption,
/// it continues the same load with the rows that are left.
pub(super) async fn write_deletions(
    service: &IngestService,
    covered: CoveredRows,
) -> Result<LogIndex> {
    if covered.deletions.is_empty() {
        return Ok(covered.read_at);
    }
    let loads = Vec::from_iter(covered.coverage.loads.iter().map(|load| load.0.to_string()));
    let open = OpenLoad {
        table: covered.table.clone(),
        // Loaders take a mapping with the suffix `d` for that of deletions.
        mapping: format!("{:064}d", 0),
        content: format!("{CONTENT_PREFIX}{}", loads.join("-")),
        file: format!("(rows that load {} lacks)", loads.join(", ")),
        bytes: 0,
    };
    let mut state = service.open_load(open).await?.state;
    if state.finished {
        return Ok(state.last_index);
    }
    for rows in &covered.deletions {
        state.last_sequence += 1;
        let write = RawWrite {
            rows_ipc: tagma_cells::to_ipc(rows)
                .map_err(|error| Error::wrap(ErrorKind::Internal, &error))?,
            first_row: 1,
            ..RawWrite::new(
                state.producer,
                state.epoch,
                state.last_sequence,
                covered.table.to_string(),
            )
        };
        service
            .write(write, |_, _| Box::pin(async { Ok(()) }))
            .await?;
    }
    let sent = (state.epoch, state.last_sequence);
    let closed = service
        .close_load(state.producer, sent, None, MergeWait::AreLeft)
        .await?;
    Ok(closed.state.last_index)
}
