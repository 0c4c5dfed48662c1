//! What an erasure must find among incoming data: dead letters and source positions.
//!
//! Dead letters have no OneID, so all of them are read and compared by identifier hash.

use std::{collections::HashSet, sync::Arc};

use tagma_core::{
    ErrorKind, LogIndex, RowSeq,
    catalog::{Catalog, PurgeProgress, RequestId},
    known_bug,
};
use tagma_identity::IdentifierHash;
use tagma_journal::{Erasure, IdentifierScanner, SuppressionFilter};

use super::dead_letters::{
    DeadLetter, DeadLetterFilter, DeadLetterService, PAGE_MAX, SERVED_TIMEOUT,
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::{Context, identity::erase::erase},
};

/// A predicate that selects dead letters.
type LetterTest = dyn Fn(&Catalog, &IdentifierScanner, &DeadLetter) -> Result<bool> + Send + Sync;

/// The dead letters that name one of `identifiers`, in order of arrival.
///
/// # Errors
/// Unavailable if a shard cannot be read.
pub(in crate::service) async fn find_dead_letters(
    context: &Context,
    identifiers: &[IdentifierHash],
) -> Result<Vec<DeadLetter>> {
    if identifiers.is_empty() {
        return Ok(Vec::new());
    }
    let wanted: HashSet<[u8; 16]> = identifiers.iter().map(|hash| hash.0).collect();
    let names_one = move |catalog: &Catalog, scanner: &IdentifierScanner, letter: &DeadLetter| {
        let table = catalog.table_at(&letter.table, catalog.applied);
        let named = scanner.in_text(table, &letter.original);
        Ok(named.iter().any(|hash| wanted.contains(&hash.0)))
    };
    search(context, context.catalog().applied, Arc::new(names_one)).await
}

/// Erases the dead letters up to `through` that contain a suppressed identifier. Such a dead letter
/// arrived after an erasure's search, but before its log entry.
///
/// # Errors
/// As [`find_dead_letters`], and those of the sequencer.
pub(in crate::service) async fn purge(
    context: &Context,
    through: LogIndex,
) -> Result<PurgeProgress> {
    context.directory.reached_soon(through).await?;
    let (map, now_us) = (context.directory.snapshot(), now_micros());
    if map.has_suppressions() {
        let is_blocked = move |catalog: &Catalog, scanner: &IdentifierScanner, one: &DeadLetter| {
            let filter = SuppressionFilter::new(&map, now_us);
            filter.blocks_dead_letter(catalog, scanner, &one.table, &one.original)
        };
        let found = search(context, through, Arc::new(is_blocked)).await?;
        if !found.is_empty() {
            let erasure = Erasure {
                dead_letters: found.iter().map(|one| one.letter.0).collect(),
                ..Erasure::default()
            };
            let request = RequestId(format!("dead-letters-{}", tagma_store::Nonce::random()));
            erase(context, erasure, request).await?;
        }
    }
    Ok(PurgeProgress {
        done: true,
        bytes_rewritten: 0,
    })
}

/// The producer names of the database connectors whose stored cursor value is one of `identifiers`.
/// The value cannot be removed without losing the position; it is replaced when the cursor
/// advances.
pub(in crate::service) fn positions_naming(
    context: &Context,
    identifiers: &[IdentifierHash],
) -> Vec<String> {
    let catalog = context.catalog();
    let scanner = IdentifierScanner::new(&catalog.identifiers, context.directory.key());
    let names = catalog.producers.values().filter_map(|producer| {
        let position: serde_json::Value = serde_json::from_str(&producer.position).ok()?;
        let values = ["after", "floor"].map(|key| position.get(key)?.as_str());
        let values = values.into_iter().flatten();
        let mut named = values.flat_map(|value| scanner.in_value(value));
        let name = producer.stream_name()?.to_owned();
        named
            .any(|hash| identifiers.contains(&hash))
            .then_some(name)
    });
    names.collect()
}

/// The current dead letters that arrived up to `through` and pass `test`.
async fn search(
    context: &Context,
    through: LogIndex,
    test: Arc<LetterTest>,
) -> Result<Vec<DeadLetter>> {
    let catalog = context.catalog();
    let mut producers = catalog.producers.values();
    let has_letters = catalog.forgotten_producers > 0 || producers.any(|one| one.rejected > 0);
    if !has_letters || known_bug("bug.keeps_erased_dead_letters") {
        return Ok(Vec::new());
    }
    context.served_at(catalog.applied, SERVED_TIMEOUT).await?;
    let scanner = IdentifierScanner::new(&catalog.identifiers, context.directory.key());
    let (scanner, end) = (Arc::new(scanner), RowSeq::end_of(through).0);
    let service = DeadLetterService::new(context.clone());
    let (mut found, mut wanted) = (Vec::new(), DeadLetterFilter::default());
    wanted.letters.limit = PAGE_MAX;
    loop {
        // Read at the newest served index, because the floor may pass an older one in a long
        // search.
        let index = catalog.applied.max(*context.served.watch().borrow());
        let page = service.page(wanted.clone(), index).await?;
        let (catalog, scanner, test) = (catalog.clone(), scanner.clone(), test.clone());
        let filter = move || -> Result<Vec<DeadLetter>> {
            let mut passed = Vec::new();
            for letter in page.letters {
                if letter.letter.0 < end && test(&catalog, &scanner, &letter)? {
                    passed.push(letter);
                }
            }
            Ok(passed)
        };
        let passed = tokio::task::spawn_blocking(filter).await;
        found.extend(passed.map_err(|error| Error::wrap(ErrorKind::Internal, &error))??);
        match page.next.filter(|next| next.0 < end) {
            Some(next) => wanted.letters.after = next.0,
            None => return Ok(found),
        }
    }
}
