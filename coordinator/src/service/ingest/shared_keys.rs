//! The warning for a `keyed` table without a `key_scope` in which several people have one key.
//!
//! The check scans the key columns. It runs in the background, its result is cached, and a slow one
//! is repeated only after a pause, so it neither delays loads nor keeps workers busy.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use futures::{
    FutureExt,
    future::{BoxFuture, Shared},
};
use parking_lot::Mutex;
use tagma_core::{
    LogIndex, Message,
    catalog::Catalog,
    message,
    schema::{Name, TableKind, TableSchema},
};
use tagma_journal::SharedKeys;

use crate::service::Context;

/// A larger table is sampled down to about this many rows.
const SAMPLE_ROWS: u64 = 2_000_000;

/// How long a request waits for a check before it uses the previous result.
const CHECK_TIMEOUT: Duration = Duration::from_secs(2);

/// A check that outlasts the timeout is followed by a pause of this many times its duration.
const PAUSE_FACTOR: u32 = 20;

/// The last check of each table and generation on this coordinator.
#[derive(Default)]
struct Checks(Mutex<BTreeMap<(Name, LogIndex), Check>>);

#[derive(Clone)]
struct Check {
    /// The table's row count, the last move of rows, and its last replacement.
    state: (u64, LogIndex, i64),
    result: Shared<BoxFuture<'static, Option<Finding>>>,
    previous: Option<Finding>,
}

#[derive(Debug, Clone, Copy)]
struct Finding {
    shared: u64,
    is_estimate: bool,
    repeat_at: Instant,
}

/// The warning about a table, if it has shared keys and no `key_scope`.
pub(super) async fn shared_keys_warning(context: &Context, table: &Name) -> Option<Message> {
    let catalog = context.catalog();
    let schema = catalog.table_at(table.as_str(), catalog.applied)?;
    let is_unscoped = schema.kind == TableKind::Keyed && schema.key_scope.is_none();
    if !is_unscoped || catalog.rows_of(table).rows < 2 {
        return None;
    }
    let check = current_check(context, &catalog, schema);
    let finding = tokio::time::timeout(CHECK_TIMEOUT, check.result).await;
    let finding = finding.ok().flatten().or(check.previous)?;
    let keys = match (finding.shared, finding.is_estimate) {
        (0, _) => return None,
        (1, _) => "1 key appears".to_owned(),
        (shared, false) => format!("{shared} keys appear"),
        (shared, true) => format!("about {shared} keys appear"),
    };
    let warning = message!(
        "keys_under_several_people",
        "{keys} under several people in table `{table}`, and each person's row counts. If a key \
         identifies one row, as an order number does, set `key_scope: table`; otherwise set \
         `key_scope: person`",
        keys,
        table
    );
    Some(warning.with_optional("count", Some(finding.shared)))
}

/// The last check, or a new one if the table has changed since.
fn current_check(context: &Context, catalog: &Arc<Catalog>, table: &TableSchema) -> Check {
    let name = &table.name;
    let replaced = catalog.replaced_before(name, None);
    let state = (catalog.rows_of(name).rows, catalog.rows_moved, replaced);
    let checks: Arc<Checks> = context.state();
    let mut checks = checks.0.lock();
    let key = (
        name.clone(),
        catalog.table_generation(name, catalog.applied),
    );
    let mut previous = None;
    if let Some(last) = checks.get(&key) {
        let Some(finding) = last.result.clone().now_or_never() else {
            return last.clone();
        };
        if finding.is_some_and(|one| last.state == state || Instant::now() < one.repeat_at) {
            return last.clone();
        }
        previous = finding;
    }
    let task = tokio::spawn(count(context.clone(), catalog.clone(), table.clone()).boxed());
    let check = Check {
        state,
        result: task.map(|joined| joined.ok().flatten()).boxed().shared(),
        previous,
    };
    checks.insert(key, check.clone());
    check
}

async fn count(context: Context, catalog: Arc<Catalog>, table: TableSchema) -> Option<Finding> {
    let start = Instant::now();
    let one_in = catalog.rows_of(&table.name).rows.div_ceil(SAMPLE_ROWS);
    let shards = Vec::from_iter(catalog.shards.keys().copied());
    let reader = SharedKeys::new(&table, one_in);
    let reader = match context.router.read_keys(&catalog, &shards, reader).await {
        Ok(reader) => reader,
        Err(error) => {
            tracing::warn!(table = %table.name, %error, "failed to check for shared keys");
            return None;
        }
    };
    let slow = Some(start.elapsed()).filter(|elapsed| *elapsed > CHECK_TIMEOUT);
    Some(Finding {
        shared: reader.count() * one_in,
        is_estimate: one_in > 1,
        repeat_at: Instant::now() + slow.unwrap_or_default() * PAUSE_FACTOR,
    })
}
