//! Staleness and the timing of refreshes, on a catalog that applies real log entries.

use std::collections::BTreeSet;

use tagma_core::{
    LogIndex, ShardId, TagVersion, Term,
    catalog::{
        ANALYSIS_LEVEL, ApplyDocuments, Batch, BatchRequest, Catalog, Command, CreateCluster,
        CreatedPeople, Entry, JobEnd, JobId, Lineage, ObjectRef, OpenLoad, Outcome, ProducerId,
        PublishTags, PublishedTag, SAFE_DEFAULTS_LEVEL, SqlReads, TableRows,
    },
    schema::Name,
    sql_summary::{SqlSummaries, SqlSummary, TimeUse},
};

use super::fake_host::{definition, name};
use crate::{Coverage, Freshness, RefreshGraph, RefreshPlanner, StaleCause};

const SECOND: i64 = 1_000_000;
/// 2024-10-04 08:00 in Asia/Shanghai.
const START: i64 = 20_000 * 86_400 * SECOND;

const ON_LOAD: &str = "refresh: on_load";
const NONE: [&str; 0] = [];

struct Leader {
    catalog: Catalog,
    planner: RefreshPlanner,
    now: i64,
    awaited: BTreeSet<Name>,
}

fn object() -> ObjectRef {
    ObjectRef {
        key: "object".to_owned(),
        bytes: 1,
    }
}

impl Leader {
    fn new() -> Self {
        let mut leader = Self {
            catalog: Catalog::default(),
            planner: RefreshPlanner::default(),
            now: START,
            awaited: BTreeSet::new(),
        };
        leader.apply(Command::CreateCluster(CreateCluster {
            cluster_id: "c".to_owned(),
            shard_count: 1,
            key_fingerprint: "f".to_owned(),
            zone: "Asia/Shanghai".to_owned(),
            is_zone_chosen: false,
        }));
        let level = ANALYSIS_LEVEL;
        leader.apply(Command::RaiseLevel { level });
        leader
    }

    fn apply(&mut self, command: Command) -> Outcome {
        let entry = Entry {
            stamp: self.now,
            request: None,
            command,
        };
        let index = LogIndex(self.catalog.applied.0 + 1);
        let outcome = self.catalog.apply(index, Term(1), &entry);
        assert!(!outcome.is_refusal(), "{outcome:?}");
        outcome
    }

    /// The SQL is only a list of the tables, tags and functions that the tag reads.
    fn define(&mut self, tag: &str, reads: &str, keys: &str) {
        let tag = definition(&format!("tag: {tag}\nkind: category\nsql: {reads}\n{keys}"));
        self.apply(Command::Apply(Box::new(ApplyDocuments {
            chain: self.catalog.chain + 1,
            tags: vec![tag],
            ..ApplyDocuments::default()
        })));
    }

    fn graph(&self) -> RefreshGraph {
        let tags = self.catalog.tags.values();
        let tags = tags.filter_map(|tag| tag.definitions.current());
        let reads = tags.map(|tag| {
            let words = tag.sql.split(' ').map(name);
            let (tags, tables) = words.partition(|word| self.catalog.tags.contains_key(word));
            let columns = Default::default();
            (
                tag.sql.clone(),
                SqlReads {
                    tables,
                    tags,
                    columns,
                },
            )
        });
        let analyzer = SqlSummaries::new(|sql| SqlSummary {
            tables: sql.split(' ').map(name).collect(),
            time: TimeUse {
                reads_date: sql.ends_with(" today"),
                reads_instant: sql.ends_with(" now"),
                has_short_interval: false,
            },
            ..SqlSummary::default()
        });
        let lineage = Lineage::of(&self.catalog, &reads.collect());
        let lineage = lineage.with_summaries(&self.catalog, &analyzer);
        RefreshGraph::new(&self.catalog, &lineage)
    }

    /// Writes a row and creates a person, as a stream or as the first request of a load.
    fn write(&mut self, table: &str, load: Option<ProducerId>) {
        let request = load.map(|producer| BatchRequest {
            producer,
            epoch: 1,
            sequence: 1,
            rows: 1,
            rejected: 0,
            created: 1,
        });
        self.apply(Command::Batch(Box::new(Batch {
            chain: self.catalog.chain + 1,
            object: object(),
            nonce: [0; 16],
            sections: Vec::new(),
            identity: None,
            decided: Default::default(),
            rules: Default::default(),
            created: vec![CreatedPeople {
                shard: ShardId::new(1).unwrap(),
                first: self.catalog.people.next_ordinal[0],
                count: 1,
            }],
            requests: Vec::from_iter(request),
            tables: vec![TableRows {
                table: name(table),
                rows: 1,
                bytes: 1,
                has_deletions: false,
            }],
            positions: Vec::new(),
            counts: Vec::new(),
            replays: Vec::new(),
            changes_rows: false,
            suppressed: Vec::new(),
            copies: Vec::new(),
            guests: Vec::new(),
        })));
    }

    fn begin_load(&mut self, table: &str) -> ProducerId {
        let open = Command::OpenLoad(OpenLoad {
            table: name(table),
            mapping: String::new(),
            content: self.catalog.applied.to_string(),
            file: "file".to_owned(),
            bytes: 1,
        });
        let Outcome::Load(load) = self.apply(open) else {
            panic!("no load");
        };
        self.write(table, Some(load.producer));
        load.producer
    }

    fn load(&mut self, table: &str) {
        let producer = self.begin_load(table);
        self.end_load(producer);
    }

    fn end_load(&mut self, producer: ProducerId) {
        self.apply(Command::CloseLoad {
            producer,
            epoch: 1,
            sequences: 1,
            profile: None,
        });
    }

    fn run(&mut self, tags: &[Name], failure: Option<JobEnd>) -> JobId {
        self.apply(Command::OpenJob {
            tags: tags.to_vec(),
            as_of: self.now,
        });
        let job = JobId(self.catalog.applied.0);
        let published = tags.iter().map(|name| PublishedTag {
            name: name.clone(),
            rows: 1,
        });
        self.apply(match failure {
            Some(end) => Command::FailJob {
                job,
                reason: "broken".to_owned(),
                end,
            },
            None => Command::PublishTags(PublishTags {
                tags: published.collect(),
                ..PublishTags::new(job, object())
            }),
        });
        job
    }

    /// Checks once a second, and returns the runs. Those with the tag `bad` end as `failure`.
    fn pass_with(&mut self, seconds: i64, failure: Option<JobEnd>) -> Vec<String> {
        let (graph, mut runs) = (self.graph(), Vec::new());
        for _ in 0..seconds {
            self.now += SECOND;
            let tags = (self.planner).next(&graph, &self.catalog, self.now, &self.awaited);
            if !tags.is_empty() {
                let job = self.run(&tags, failure.filter(|_| tags.contains(&name("bad"))));
                self.planner
                    .ended(&self.catalog, &tags, Some(job), self.now);
                runs.push(Vec::from_iter(tags.iter().map(Name::as_str)).join(" "));
            }
        }
        runs
    }

    fn pass(&mut self, seconds: i64) -> Vec<String> {
        self.pass_with(seconds, None)
    }

    fn stale(&self, tag: &str) -> Option<(StaleCause, bool)> {
        let (graph, tag) = (self.graph(), name(tag));
        let freshness = Freshness::new(&graph, &self.catalog, self.now, &mut [&tag].into_iter());
        let stale = freshness.staleness(&tag)?;
        Some((stale.cause, stale.is_refreshing))
    }

    fn waited(&self, tag: &str, time: i64, coverage: Coverage) -> Vec<Name> {
        let (graph, tag) = (self.graph(), name(tag));
        Freshness::new(&graph, &self.catalog, self.now, &mut [&tag].into_iter())
            .awaited(time, coverage)
    }

    fn awaits(&self, tag: &str, time: i64) -> bool {
        !self.waited(tag, time, Coverage::AllRows).is_empty()
    }

    fn upgrade(&mut self) {
        let level = SAFE_DEFAULTS_LEVEL;
        self.apply(Command::RaiseLevel { level });
    }
}

#[test]
fn a_tag_runs_once_after_a_load_of_its_tables_and_not_during_it() {
    let mut leader = Leader::new();
    leader.define("spent", "orders", ON_LOAD);
    leader.define("all", "people visits", ON_LOAD);
    assert_eq!(leader.stale("spent"), Some((StaleCause::Definition, true)));
    assert_eq!(leader.pass(60), ["all spent"]);
    assert_eq!(leader.stale("spent"), None);

    leader.load("members");
    assert_eq!(leader.stale("spent"), None);
    assert_eq!(leader.pass(60), ["all"], "only it can include a new person");

    let load = leader.begin_load("orders");
    assert_eq!(leader.stale("spent"), Some((StaleCause::Data, true)));
    assert_eq!(leader.pass(100), ["all"]);
    leader.end_load(load);
    leader.planner = RefreshPlanner::default();
    assert_eq!(leader.pass(60), ["spent"], "also under a new leader");

    leader.begin_load("orders");
    assert_eq!(leader.pass(125), ["all", "spent"], "it was abandoned");

    let labeled = format!("{ON_LOAD}\nvalues: [a, b]\ndisplay: {{zh: 消费}}\ntext: code");
    leader.define("spent", "orders", &labeled);
    assert_eq!((leader.stale("spent"), leader.pass(60).len()), (None, 0));
    leader.define("spent", "orders refunds", &labeled);
    assert_eq!(leader.pass(60), ["spent"]);
}

#[test]
fn neighbours_run_too_unless_they_have_their_own_timing() {
    let mut leader = Leader::new();
    leader.define("base", "orders", "");
    leader.define("nightly", "orders", "schedule: 0 3 * * *");
    leader.define("tier", "base nightly", ON_LOAD);
    leader.define("vip", "tier", "");
    leader.define("draft", "tier", "");
    leader.define("frozen", "tier", "refresh: manual");
    leader.define("other", "orders", "");
    let tags = ["base", "nightly", "tier", "vip", "frozen", "other"];
    leader.run(&tags.map(name), None);
    assert_eq!(leader.pass(60), NONE);

    leader.load("orders");
    assert_eq!(leader.stale("vip"), Some((StaleCause::Input, true)));
    assert_eq!(leader.pass(60), ["base tier vip"]);
    assert_eq!(leader.stale("base"), None);
    assert_eq!(leader.stale("tier"), Some((StaleCause::Input, false)));
    assert_eq!(leader.stale("other"), Some((StaleCause::Data, false)));
    assert_eq!(leader.stale("draft"), None);

    leader.run(&[name("nightly")], None);
    assert_eq!(leader.pass(60), ["tier vip"]);
    assert_eq!(leader.stale("vip"), None);
    assert_eq!(leader.stale("frozen"), Some((StaleCause::Input, false)));
}

#[test]
fn a_tag_that_reads_the_clock_runs_at_local_midnight() {
    let mut leader = Leader::new();
    leader.define("days", "orders today", "");
    leader.define("stage", "days", ON_LOAD);
    leader.define("spent", "orders", ON_LOAD);
    leader.define("old", "orders now", "");
    leader.run(&["days", "stage", "spent", "old"].map(name), None);
    leader.now = START + (16 * 3_600 - 5) * SECOND;
    assert_eq!(leader.pass(4), NONE);
    leader.now += SECOND;
    assert_eq!(leader.stale("days"), Some((StaleCause::Date, true)));
    assert_eq!(leader.stale("old"), None);
    assert_eq!(leader.pass(60), ["days stage"]);
}

#[test]
fn a_stream_refreshes_at_a_bounded_rate_which_a_send_or_a_file_lifts() {
    let mut leader = Leader::new();
    leader.define("views", "events", ON_LOAD);
    let stream = |leader: &mut Leader, seconds| {
        let runs = (0..seconds).map(|_| {
            leader.write("events", None);
            leader.pass(1).len()
        });
        runs.sum::<usize>()
    };
    assert_eq!(leader.pass(5), ["views"]);
    assert_eq!(stream(&mut leader, 30), 0);
    assert_eq!(stream(&mut leader, 170), 5);
    assert_eq!(stream(&mut leader, 3_000), 10);

    leader.now += SECOND;
    let send = leader.now;
    leader.write("events", None);
    assert!(leader.awaits("views", send));
    assert_eq!(leader.waited("views", send, Coverage::EndedChanges), []);
    leader.awaited.insert(name("views"));
    assert_eq!(stream(&mut leader, 1), 1);
    leader.awaited.clear();
    assert_eq!(stream(&mut leader, 30), 0);
    assert!(leader.stale("views").is_some() && !leader.awaits("views", send));
    assert_eq!(leader.pass(10), NONE);
    leader.load("events");
    assert_eq!(leader.pass(3), ["views"]);
}

#[test]
fn a_failing_tag_runs_alone_and_again_only_after_a_change() {
    let mut leader = Leader::new();
    for tag in ["bad", "good", "fine"] {
        leader.define(tag, "orders", ON_LOAD);
    }
    let failed = Some(JobEnd::Failed);
    let runs = leader.pass_with(600, failed);
    assert_eq!(runs, ["bad fine good", "bad", "fine", "good"]);
    assert!(!leader.awaits("bad", leader.now));
    leader.planner = RefreshPlanner::default();
    assert_eq!(leader.pass_with(600, failed), NONE);
    leader.load("orders");
    assert_eq!(leader.pass_with(600, failed), ["bad", "fine good"]);

    leader.define("bad", "orders", &format!("{ON_LOAD}\nowner: me"));
    let lost = leader.pass_with(3_600, Some(JobEnd::Lost));
    assert_eq!(lost.len(), 11, "after 10, 20, … 320 s, then every 600 s");
    assert_eq!(leader.pass(600), ["bad"]);

    leader.load("orders");
    let cancelled = leader.pass_with(500, Some(JobEnd::Cancelled));
    assert_eq!(cancelled, ["bad fine good", "bad", "fine", "good"]);
    assert_eq!(leader.planner.paused(leader.now), [name("bad")].into());
    assert_eq!(leader.pass(200), ["bad"]);
}

#[test]
fn a_pause_ends_when_a_clock_that_was_ahead_is_corrected() {
    let mut leader = Leader::new();
    leader.define("bad", "orders", ON_LOAD);
    leader.now += 365 * 86_400 * SECOND;
    assert_eq!(leader.pass_with(5, Some(JobEnd::Lost)), ["bad"]);
    leader.now = START + 10 * SECOND;
    assert_eq!(leader.pass(60), ["bad"]);
}

#[test]
fn a_rollback_stays_until_the_next_change() {
    let mut leader = Leader::new();
    leader.define("spent", "orders", ON_LOAD);
    leader.define("tier", "spent", ON_LOAD);
    leader.pass(5);
    leader.load("orders");
    assert_eq!(leader.pass(5), ["spent tier"]);
    leader.apply(Command::RollbackTag {
        name: name("spent"),
        version: TagVersion(1),
    });
    assert_eq!(leader.pass(60), ["tier"]);
    assert_eq!(leader.stale("spent"), Some((StaleCause::Data, false)));
    leader.load("orders");
    assert_eq!(leader.pass(60), ["spent tier"]);
}

#[test]
fn a_tag_without_a_setting_follows_its_data_unless_each_run_counts() {
    let mut leader = Leader::new();
    leader.upgrade();
    leader.define("spent", "orders", "");
    leader.define("tier", "spent", "");
    leader.define("total", "orders total", "");
    leader.define("ping", "orders pong", "");
    leader.define("pong", "ping", "");
    leader.define("frozen", "spent", "refresh: manual");
    leader.define("waiting", "frozen", "");
    leader.define("nightly", "orders", "schedule: 0 3 * * *");
    assert_eq!(leader.pass(9), NONE, "a pipeline may start its own run");
    assert_eq!(leader.pass(60), ["spent tier"]);

    let load = leader.begin_load("orders");
    let began = leader.now;
    assert_eq!(leader.waited("tier", began, Coverage::EndedChanges), []);
    leader.end_load(load);
    let awaited = leader.waited("tier", began, Coverage::EndedChanges);
    assert_eq!(awaited, ["spent", "tier"].map(name));
    assert!(!leader.awaits("total", began) && !leader.awaits("nightly", began));
    leader.awaited.insert(name("spent"));
    assert_eq!(leader.pass(1), ["spent tier"]);
    assert!(!leader.awaits("tier", began));
}

#[test]
fn the_upgrade_starts_no_run_until_a_change_or_a_send() {
    let mut leader = Leader::new();
    leader.define("spent", "orders", "");
    leader.define("seen", "visits today", "");
    leader.define("tier", "spent seen", "");
    leader.define("draft", "returns", "");
    leader.run(&["spent", "seen", "tier"].map(name), None);
    leader.load("orders");
    leader.now += 86_400 * SECOND;
    leader.upgrade();
    assert_eq!(leader.pass(600), NONE);
    assert_eq!(leader.stale("spent"), Some((StaleCause::Data, false)));
    assert_eq!(
        leader.waited("tier", leader.now, Coverage::EndedChanges),
        []
    );
    let awaited = leader.waited("tier", leader.now, Coverage::AllRows);
    assert_eq!(awaited, ["seen", "spent", "tier"].map(name));

    leader.load("visits");
    assert_eq!(leader.pass(60), ["spent", "seen tier"]);
    leader.awaited.insert(name("draft"));
    assert_eq!(leader.pass(60), ["draft"]);
}

#[test]
fn a_steady_stream_keeps_tags_recent_in_a_fifth_of_the_time() {
    check_pacing(Leader::new(), 0);
    // A sync that runs all the time gets the first six runs at once.
    let mut leader = Leader::new();
    leader.awaited.insert(name("views"));
    check_pacing(leader, 6);
}

fn check_pacing(mut leader: Leader, unpaced: usize) {
    const RUN_SECONDS: i64 = 60;
    leader.upgrade();
    leader.define("views", "events", "");
    leader.define("tier", "views", "");
    let graph = leader.graph();
    let mut starts = Vec::new();
    while leader.now < START + 7_200 * SECOND {
        leader.now += SECOND;
        leader.write("events", None);
        let tags = (leader.planner).next(&graph, &leader.catalog, leader.now, &leader.awaited);
        if !tags.is_empty() {
            assert_eq!(tags.len(), 2);
            starts.push(leader.now / SECOND);
            let job = leader.run(&tags, None);
            leader.now += RUN_SECONDS * SECOND;
            (leader.planner).ended(&leader.catalog, &tags, Some(job), leader.now);
        }
    }
    assert!(starts.len() > 12, "{starts:?}");
    for period in starts[unpaced..].windows(2).map(|pair| pair[1] - pair[0]) {
        assert!(
            period >= 5 * RUN_SECONDS && period + RUN_SECONDS < 600,
            "{starts:?}"
        );
    }
}
