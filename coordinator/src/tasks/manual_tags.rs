//! Runs a manual tag when its values may differ: after a change, an expiry, a merge or a split.
//!
//! People change all the time, but rarely those who have manual values. A summary of the tag's
//! table therefore decides whether a run is needed. A new leader runs each manual tag once.

use std::{collections::BTreeMap, time::Duration};

use tagma_core::{
    LogIndex,
    catalog::Catalog,
    schema::{Name, TagDefinition},
};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::{
    clock::now_micros,
    error::Result,
    service::{Context, TagService, manual::ChangeSummary},
};

const TICK: Duration = Duration::from_millis(200);

/// Minimum time between checks for merges and splits.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Such checks take at most one part in this many of the time.
const CHECK_SHARE: u32 = 20;

const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// The last check of a tag.
struct LastCheck {
    definition: TagDefinition,
    index: LogIndex,
    rows: u64,
    /// `None` after an error.
    summary: Option<ChangeSummary>,
    next: Instant,
}

impl LastCheck {
    fn is_due(&self, catalog: &Catalog, table: &Name) -> bool {
        let expiry = self.summary.as_ref().and_then(ChangeSummary::next_expiry);
        let may_have_moved = self.rows > 0 && catalog.input_changes.any_after(self.index, [table]);
        self.rows != catalog.rows_of(table).rows
            || expiry.is_some_and(|at| at <= now_micros())
            || ((may_have_moved || self.summary.is_none()) && Instant::now() >= self.next)
    }
}

/// Runs until `stop`. Only the leader acts.
pub(crate) async fn run_manual_tags(context: Context, stop: CancellationToken) {
    let mut checks = BTreeMap::new();
    let work = async {
        loop {
            sleep(TICK).await;
            let now = context.raft.leadership().borrow().clone();
            if now.is_leader && now.first_index_of_term.is_some() {
                check_all(&context, &mut checks).await;
            } else {
                checks.clear();
            }
        }
    };
    tokio::select! {
        () = stop.cancelled() => {}
        () = work => {}
    }
}

async fn check_all(context: &Context, checks: &mut BTreeMap<Name, LastCheck>) {
    let catalog = context.catalog();
    let current = |name: &Name| catalog.tag_at(name.as_str(), catalog.applied);
    checks.retain(|name, last| {
        current(name) == Some(&last.definition) && catalog.is_same_tag_since(name, last.index)
    });
    let tags = catalog.tags.keys().filter_map(current);
    let tags: Vec<_> = tags
        .filter_map(|tag| Some((tag, &tag.manual()?.table)))
        .collect();
    for (tag, table) in tags {
        let last = checks.get(&tag.name);
        if last.is_some_and(|last| !last.is_due(&catalog, table)) {
            continue;
        }
        let mut check = LastCheck {
            definition: tag.clone(),
            index: catalog.applied,
            rows: catalog.rows_of(table).rows,
            summary: None,
            next: Instant::now() + RETRY_INTERVAL,
        };
        if let Err(error) = refresh(context, table, last, &mut check).await {
            warn!(tag = %tag.name, %error, "failed to run a manual tag");
        }
        checks.insert(tag.name.clone(), check);
    }
}

async fn refresh(
    context: &Context,
    table: &Name,
    last: Option<&LastCheck>,
    check: &mut LastCheck,
) -> Result<()> {
    let started = Instant::now();
    let summary = Some(ChangeSummary::read(context, table, check.index).await?);
    let pause = (started.elapsed() * CHECK_SHARE).clamp(CHECK_INTERVAL, CHECK_INTERVAL * 30);
    if last.is_none_or(|last| last.summary != summary) {
        let service = TagService::new(context.clone());
        let names = [check.definition.name.to_string()];
        let run = service.begin(&names, None, String::new(), true).await?;
        service.carry_out(run).await?;
    }
    check.summary = summary;
    check.next = Instant::now() + pause;
    Ok(())
}
