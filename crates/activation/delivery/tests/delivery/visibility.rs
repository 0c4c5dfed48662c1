//! The labels of outcome rows, also of those that version 0.2.0 wrote, and concealed test sends.

use std::collections::BTreeMap;

use serde_json::json;
use tagma_core::{
    AsOf, LogIndex, TagVersion,
    access::Label,
    catalog::{Catalog, DataObject, Lineage, ObjectRef, Published, RowCount, apply_record_changes},
    document::{Document, parse_documents},
    schema::{Name, OutcomeFilter, Sensitivity},
    segment::parse,
    sql_summary::{SqlSummaries, SqlSummary},
};
use tagma_delivery::{
    Outcome, TestSend,
    visibility::{OutcomeLabels, SourceInputs, SourceSpec},
};

use crate::{
    campaigns::{cluster_of, start},
    host::{Cluster, address},
};

const INTERNAL: Label = Label::of(Sensitivity::Internal);
const SECRET: &str = "{tag: secret, kind: text, source: m.x, sensitivity: restricted}";
const ORDINARY: &str = "{tag: name, kind: text, source: m.y}";
const RAISED: &str = "{tag: name, kind: text, source: m.y, sensitivity: sensitive}";
const READER: &str = "{tag: sent, kind: int, sql: 'SELECT oneid, 1 AS value FROM outcomes'}";

fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

/// A catalog in which the campaign `c`, whose audience reads the tag `name`, has been started.
struct World {
    catalog: Catalog,
    started_at: i64,
    step: String,
    has_auth: bool,
}

impl World {
    async fn new(rows: u64) -> Self {
        let cluster = cluster_of(0, 1).await;
        start(&cluster, json!({"audience": "name = 'Li'"})).await;
        let campaign = cluster.engine().campaign("c").unwrap();
        let mut catalog = Catalog {
            records: cluster.records(),
            outcomes_table: Some(name("outcomes")),
            applied: LogIndex(1_000),
            ..Catalog::default()
        };
        catalog
            .table_rows
            .insert(name("outcomes"), RowCount { rows, bytes: 0 });
        let mut world = Self {
            catalog,
            started_at: campaign.started.unwrap(),
            step: campaign.steps[0].deliveries[0].clone(),
            has_auth: true,
        };
        for tag in [SECRET, ORDINARY, READER] {
            world.define(tag);
        }
        world
    }

    fn next_index(&mut self) -> LogIndex {
        self.catalog.applied.0 += 1;
        self.catalog.applied
    }

    fn define(&mut self, yaml: &str) {
        let Document::Tag(tag) = parse_documents(yaml, "t").unwrap().remove(0) else {
            panic!("not a tag");
        };
        let index = self.next_index();
        let state = self.catalog.tags.entry(tag.name.clone()).or_default();
        state.definitions.set(index, Some(tag));
    }

    /// Replaces the versions of the tag `sent` with a new one.
    fn run_reader(&mut self) {
        let index = self.next_index();
        let state = &mut self.catalog.tags[&name("sent")];
        let version = Published {
            version: TagVersion(index.0 as _),
            index,
            source_index: index,
            as_of: AsOf(0),
            manifest: ObjectRef {
                key: String::new(),
                bytes: 0,
            },
            definition: state.definitions.current().unwrap().clone(),
            rows: 0,
            rolled_back_to: None,
            reused: None,
            live: None,
            model_inputs: Vec::new(),
            past_day: None,
        };
        state.versions = [version].into_iter().collect();
    }

    fn labels(&self) -> (OutcomeLabels, Lineage) {
        // The SQL of these tests ends with its only table.
        let analyzer = SqlSummaries::new(|sql| SqlSummary {
            tables: [name(sql.rsplit(' ').next().unwrap().trim_matches('"'))].into(),
            ..SqlSummary::default()
        });
        let lineage = Lineage::of(&self.catalog, &BTreeMap::new());
        let mut lineage = lineage.with_summaries(&self.catalog, &analyzer);
        let labels = OutcomeLabels::of(&self.catalog, &mut lineage, self.has_auth, &|spec, _| {
            let SourceSpec::Campaign(spec) = spec else {
                panic!("a step is not a source");
            };
            let texts = spec.expressions().into_iter();
            SourceInputs {
                exprs: texts.map(|text| parse(text).unwrap()).collect(),
                limit: Some(Label::HIGHEST),
            }
        });
        (labels, lineage)
    }

    fn store(&mut self) {
        let (labels, index) = (self.labels().0, self.next_index());
        apply_record_changes(&mut self.catalog.records, index, labels.changes()).unwrap();
        assert_eq!(self.labels().0.changes(), []);
    }

    fn filter(&self) -> Option<OutcomeFilter> {
        self.labels().0.filter(INTERNAL)
    }

    fn hides_reader(&self) -> bool {
        let label = self.labels().1.label(&DataObject::Tag(name("sent")));
        !label.is_within(INTERNAL)
    }
}

#[tokio::test(start_paused = true)]
async fn a_raised_label_hides_earlier_results_and_outlives_the_campaign_and_the_tag() {
    let mut world = World::new(0).await;
    world.store();
    world.run_reader();
    assert_eq!((world.filter(), world.hides_reader()), (None, false));

    world.define(RAISED);
    assert!(world.hides_reader(), "before the new label is stored");
    world.store();
    assert!(world.hides_reader(), "its version has read the rows");
    world.run_reader();
    assert!(!world.hides_reader(), "the new version has not");

    for key in ["campaign/c", "campaign-state/c"] {
        world.catalog.records.remove(key).unwrap();
    }
    world.catalog.tags.remove(&name("name"));
    world.store();
    world.define(ORDINARY);
    let filter = world.filter().unwrap();
    assert!(!filter.shows("c", "", "entered", world.started_at));
    assert!(!filter.shows("", &world.step, "converted", world.started_at));
    assert!(filter.shows("other", "", "entered", 0));
}

#[tokio::test(start_paused = true)]
async fn earlier_rows_get_the_label_of_their_campaign_or_else_the_highest() {
    let mut world = World::new(9).await;
    world.run_reader();
    for _ in 0..2 {
        let (filter, started_at) = (world.filter().unwrap(), world.started_at);
        assert!(filter.shows("c", &world.step, "accepted", started_at));
        assert!(
            filter.shows("c", "", "converted", started_at - 1),
            "timed by date"
        );
        assert!(
            !filter.shows("c", "", "entered", started_at - 1),
            "an earlier `c`"
        );
        assert!(!filter.shows("deleted", "", "entered", started_at));
        assert_eq!(
            world.labels().0.of_delivery("c_1_1").sensitivity,
            Sensitivity::Restricted
        );
        assert_eq!(world.labels().0.filter(Label::HIGHEST), None);
        assert!(!world.hides_reader());
        world.store();
    }

    let mut world = World::new(9).await;
    world.define(RAISED);
    world.run_reader();
    world.store();
    assert!(world.hides_reader(), "version 0.2.0 read all rows");
    assert!(
        !world
            .filter()
            .unwrap()
            .shows("c", "", "entered", world.started_at)
    );
}

#[tokio::test(start_paused = true)]
async fn a_concealed_test_send_has_one_result_and_skips_an_opted_out_address() {
    let cluster = cluster_of(0, 1).await;
    let (engine, spec) = (cluster.engine(), Cluster::spec(json!({})));
    cluster.opt_out("main", &[address(8)]).await;
    for number in [8, 9] {
        let test = TestSend {
            address: address(number),
            conceals_result: true,
            ..TestSend::default()
        };
        let result = engine.send_test("ann", &spec, &test).await.unwrap();
        assert_eq!(result, (Outcome::Accepted, "unconfirmed".into()));
    }
    assert_eq!(cluster.service().addresses(), [address(9)]);
}

#[tokio::test(start_paused = true)]
async fn an_input_that_was_deleted_before_labels_were_stored_counts_as_the_highest() {
    let mut world = World::new(9).await;
    world.catalog.tags.remove(&name("name"));
    world.store();
    let label = world.labels().0.of_campaign("c");
    assert_eq!(label.sensitivity, Sensitivity::Restricted);
}

#[tokio::test(start_paused = true)]
async fn without_authentication_a_tag_reads_all_rows_and_inherits_their_labels() {
    let omits_rows = |world: &World| {
        let tag = world.catalog.tags[&name("sent")].definitions.current();
        let labels = world.labels().0;
        labels.tag_filter(&world.catalog, tag.unwrap()).is_some()
    };
    let mut world = World::new(0).await;
    world.has_auth = false;
    world.define(RAISED);
    world.store();
    world.run_reader();
    assert!(!omits_rows(&world));

    world.has_auth = true;
    world.store();
    assert!(omits_rows(&world));
    assert!(world.hides_reader(), "its version has read the rows");
    world.run_reader();
    assert!(!world.hides_reader());
}

#[tokio::test(start_paused = true)]
async fn a_reader_of_earlier_rows_is_hidden_only_if_a_campaign_was_deleted() {
    let expr = parse("EXISTS (SELECT 1 FROM outcomes WHERE event = 'failed')").unwrap();
    let is_hidden = |world: &World| {
        let labels = world.labels().0;
        let label = labels.read_by(&world.catalog, &expr, Label::HIGHEST);
        !label.is_within(INTERNAL)
    };
    let mut world = World::new(9).await;
    assert!(!is_hidden(&world));
    world.store();
    assert!(!is_hidden(&world));

    let records = &mut world.catalog.records;
    let step = records[&format!("delivery/{}", world.step)].clone();
    records.insert("delivery/deleted_1_1".to_owned(), step);
    assert!(is_hidden(&world));
}
