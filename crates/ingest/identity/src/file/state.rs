//! The state file: creation order, merge forest and commit days. It is read in full when a map is
//! created from it.
//!
//! Body: the three one after the other, each as it encodes itself, then the state of sharing
//! limits and that of erasures, if there is any.

use std::path::Path;

use super::footer::{Footer, Kind};
use super::pages::Pages;
use super::writer::Writer;
use super::{CheckpointFile, Error};
use crate::codec::{Reader, Short};
use crate::forest::Forest;
use crate::map::{Days, IdentityMap};
use crate::resolve::CreationOrder;

/// The contents of a checkpoint other than identifiers.
pub(crate) struct State {
    /// The order in which people were created.
    pub(crate) order: CreationOrder,
    /// The merges up to the checkpoint's index, with the state of sharing limits and erasures.
    pub(crate) forest: Forest,
    /// On which day each index was committed.
    pub(crate) days: Days,
}

/// Reads the whole state file.
pub(super) fn read(pages: &Pages) -> Result<State, Error> {
    let body = pages.read(0, pages.body_bytes())?;
    let mut reader = Reader::new(body);
    let ends = |Short| pages.corrupt("unexpected end of data");
    let order = CreationOrder::decode(&mut reader)
        .map_err(ends)?
        .ok_or_else(|| pages.corrupt("inconsistent creation order"))?;
    let mut forest =
        Forest::read(&mut reader).map_err(|_| pages.corrupt("invalid merge forest"))?;
    let days = Days::decode(&mut reader)
        .map_err(ends)?
        .ok_or_else(|| pages.corrupt("days are not in ascending order"))?;
    let rest = forest.read_rest(&mut reader);
    rest.map_err(|_| pages.corrupt("invalid state of sharing limits or erasures"))?;
    Ok(State {
        order,
        forest,
        days,
    })
}

/// Writes the state file for `map`, without its staged layers.
pub(super) fn write(dir: &Path, map: &IdentityMap) -> Result<CheckpointFile, Error> {
    let (order, forest, days) = map.committed_state();
    let rest = [forest.sharing().encode(), forest.erased().encode()].concat();
    let body = [order.encode(), forest.encode(), days.encode(), rest].concat();
    let name = format!("identity-{:010x}-state-00000.tgm", map.index().0);
    let mut writer = Writer::create(dir, name)?;
    writer.write(&body)?;
    writer.finish(Footer {
        kind: Kind::State,
        partition: 0,
        partition_bits: 0,
        bucket_bits: 0,
        index: map.index(),
        fingerprint: map.fingerprint(),
        records: body.len() as u64,
        first: 0,
        last: 0,
    })
}
