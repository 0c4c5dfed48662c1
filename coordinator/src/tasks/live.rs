//! Runs live tags whose values nothing can go on from: those that were just declared, or declared
//! anew, and those whose last run is older than the oldest readable index, so that a worker which
//! starts never has more rows to take in than those since.
//!
//! Owns when. Whose values an operator has brought back by a rollback is left alone.

use std::{collections::BTreeMap, time::Duration};

use tagma_core::{
    LogIndex,
    catalog::Catalog,
    schema::{Name, TagDefinition},
};
use tokio::time::{Instant, MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::service::{Context, TagService};

/// How often the leader looks.
const TICK: Duration = Duration::from_secs(1);
const PAUSE_FIRST: Duration = Duration::from_secs(10);
const PAUSE_MAX: Duration = Duration::from_secs(10 * 60);

/// A run that failed.
#[derive(Debug, Clone)]
struct Failed {
    definition: TagDefinition,
    again: Instant,
    pause: Duration,
}

/// Runs until `stop`; the leader's acts, the others' waits.
pub(crate) async fn run_live_tags(context: Context, stop: CancellationToken) {
    let mut ticks = interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut failed: BTreeMap<Name, Failed> = BTreeMap::new();
    loop {
        tokio::select! {
            () = stop.cancelled() => return,
            _ = ticks.tick() => {}
        }
        let now = context.raft.leadership().borrow().clone();
        if !now.is_leader || now.first_index_of_term.is_none() {
            failed.clear();
            continue;
        }
        let due = due(&context.catalog());
        for definition in due {
            let before = failed.get(&definition.name);
            let before = before.filter(|failed| failed.definition == definition);
            if before.is_some_and(|failed| Instant::now() < failed.again) {
                continue;
            }
            let pause = before.map_or(PAUSE_FIRST, |failed| (failed.pause * 2).min(PAUSE_MAX));
            let ended = tokio::select! {
                () = stop.cancelled() => return,
                ended = run(&context, &definition.name) => ended,
            };
            match ended {
                true => drop(failed.remove(&definition.name)),
                false => {
                    let again = Instant::now() + pause;
                    let run = Failed {
                        definition: definition.clone(),
                        again,
                        pause,
                    };
                    failed.insert(definition.name, run);
                }
            }
        }
    }
}

async fn run(context: &Context, tag: &Name) -> bool {
    let service = TagService::new(context.clone());
    let ended = async {
        let names = [tag.to_string()];
        let run = service.begin(&names, None, String::new(), true).await?;
        service.carry_out(run).await
    };
    match ended.await {
        Ok(run) if run.failures.is_empty() => {
            let index = run.index;
            info!(%tag, %index, "published a new base version of a live tag");
            true
        }
        Ok(_) => {
            warn!(%tag, "the new values of a live tag were not published");
            false
        }
        Err(error) => {
            warn!(%tag, %error, "failed to run a live tag");
            false
        }
    }
}

/// The live tags to run.
fn due(catalog: &Catalog) -> Vec<TagDefinition> {
    let names = catalog.tag_names_at(catalog.applied);
    let tags = names.into_iter().filter_map(|name| {
        let definition = catalog.tag_at(name.as_str(), catalog.applied)?;
        let is_due = definition.live && is_due(catalog, definition, catalog.applied);
        is_due.then(|| definition.clone())
    });
    tags.collect()
}

fn is_due(catalog: &Catalog, definition: &TagDefinition, now: LogIndex) -> bool {
    let Some(newest) = catalog.version_at(definition.name.as_str(), now) else {
        return true;
    };
    let run = &newest.definition;
    let says_the_same = run.live
        && (run.kind, &run.sql, &run.timezone)
            == (definition.kind, &definition.sql, &definition.timezone);
    let definitions = catalog
        .tags
        .get(&definition.name)
        .map(|tag| &tag.definitions);
    let declared = definitions.and_then(|all| all.iter().next_back().map(|(from, _)| from));
    // Who rolls back means the definition that there was.
    let is_meant = newest.rolled_back_to.is_some() && declared <= Some(newest.index);
    !is_meant && (!says_the_same || newest.source_index < catalog.floor)
}

#[cfg(test)]
mod tests {
    use tagma_core::{
        TagVersion,
        catalog::{Command, JobId, ObjectRef, PublishTags, PublishedTag},
    };

    use super::*;
    use crate::testing::Alone;

    const LIVE: &str = "tag: paid\nkind: int\nlive: true\nsql: SELECT oneid, 1 AS value FROM t\n";

    async fn publish(node: &Alone, job: JobId) {
        let tag = PublishedTag {
            name: Alone::name("paid"),
            rows: 0,
        };
        let publish = PublishTags {
            job,
            manifest: ObjectRef {
                key: format!("tag/{}/manifest", job.0),
                bytes: 1,
            },
            tags: vec![tag],
            failed: Vec::new(),
            reads: BTreeMap::new(),
            skipped: Default::default(),
        };
        node.propose(Command::PublishTags(publish)).await;
    }

    #[tokio::test]
    async fn live_tags_are_run_when_they_say_something_new_and_when_their_run_is_old() {
        let node = Alone::start().await;
        let is_due = || !due(&node.raft.catalog()).is_empty();
        node.define(&LIVE.replace("live: true\n", "")).await;
        assert!(!is_due(), "it is not live");
        node.define(LIVE).await;
        assert!(is_due(), "it was never run");
        let job = node.open_job("paid").await;
        publish(&node, job).await;
        assert!(!is_due(), "it was just run");
        node.define(&format!("{LIVE}owner: growth\n")).await;
        assert!(!is_due(), "its values are the same");
        let floor = node.propose(Command::Barrier).await;
        node.propose(Command::AdvanceFloor { to: floor }).await;
        assert!(is_due(), "the rows of its run can no longer be read");
        let job = node.open_job("paid").await;
        publish(&node, job).await;
        assert!(!is_due());
        node.define(&LIVE.replace("SELECT oneid, 1", "SELECT oneid, 2"))
            .await;
        assert!(is_due(), "its values are others");
    }
    #[tokio::test]
    async fn a_tag_that_was_rolled_back_is_run_when_it_is_declared_anew() {
        let node = Alone::start().await;
        let is_due = || !due(&node.raft.catalog()).is_empty();
        let says = |value: &str| LIVE.replace("oneid, 1", &format!("oneid, {value}"));
        for value in ["1", "2"] {
            node.define(&says(value)).await;
            let job = node.open_job("paid").await;
            publish(&node, job).await;
        }
        let back = Command::RollbackTag {
            name: Alone::name("paid"),
            version: TagVersion(1),
        };
        node.propose(back).await;
        assert!(!is_due(), "an operator wants the values of before");
        node.define(&says("3")).await;
        assert!(is_due(), "what is declared after that counts");
    }
}
