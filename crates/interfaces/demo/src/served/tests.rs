//! The served dataset is a plausible history, and the served documents are valid.

use std::collections::{BTreeMap, BTreeSet};

use tagma_client::Progress;
use tagma_core::{
    document::{Document, parse_documents, parse_json_document},
    schema::TagRefresh,
    time::print_date,
};

use super::{change::changed_lifecycle, documents, predictions};
use crate::{
    Dataset, FileFormat, Settings, generate,
    install::{DEFINITIONS, files_in},
};

const TODAY: i32 = 20_635;
const WEEKS: u32 = 13;

type Row = BTreeMap<String, String>;

struct Files(tempfile::TempDir);

impl Files {
    async fn generate(weeks: u32) -> Self {
        let settings = Settings {
            people: 5_000,
            seed: 1,
            today: TODAY,
            dataset: Dataset::Served { weeks },
        };
        let (root, progress) = (tempfile::tempdir().unwrap(), Progress::hidden());
        let generated = generate(settings, FileFormat::Csv, root.path(), false, &progress);
        generated.await.unwrap();
        Self(root)
    }

    /// The last day and the rows of each file of a table.
    fn of(&self, table: &str) -> Vec<(String, Vec<Row>)> {
        let names = files_in(self.0.path(), table).unwrap().into_iter();
        Vec::from_iter(names.map(|name| {
            let mut reader = csv::Reader::from_path(self.0.path().join(&name)).unwrap();
            let rows = reader.deserialize().map(Result::unwrap).collect();
            let stem = name.file_stem().unwrap().to_str().unwrap();
            (stem.replace("until_", ""), rows)
        }))
    }

    /// The last row of each key.
    fn latest(&self, table: &str, key: &str) -> BTreeMap<String, Row> {
        let mut rows = Vec::from_iter(self.of(table).into_iter().flat_map(|(_, rows)| rows));
        rows.sort_by_key(|row| row["updated_at"].clone());
        BTreeMap::from_iter(rows.into_iter().map(|row| (row[key].clone(), row)))
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn weekly_files_know_nothing_of_later_weeks_and_add_up_to_the_whole() {
    let (weekly, whole) = (Files::generate(WEEKS).await, Files::generate(0).await);
    let days = Vec::from_iter((0..=13).map(|week| print_date(TODAY - 92 + 7 * week)));
    for (table, times) in [
        ("crm_members", &["updated_at", "last_purchase_date"][..]),
        ("miniapp_events", &["event_time"]),
        ("appointments", &["updated_at", "created_at"]),
        ("visits", &["visited_at"]),
        ("wecom_contacts", &["updated_at", "last_chat_at"]),
    ] {
        let files = weekly.of(table);
        assert_eq!(Vec::from_iter(files.iter().map(|f| f.0.clone())), days);
        for (last_day, rows) in &files {
            for time in rows.iter().flat_map(|row| times.iter().map(|t| &row[*t])) {
                let day = time.get(..10).unwrap_or_default();
                assert!(day <= last_day.as_str(), "{table} until {last_day}: {time}");
            }
        }
    }
    for (table, key, columns) in [
        ("appointments", "appointment_id", ["status", "deposit"]),
        (
            "wecom_contacts",
            "external_userid",
            ["status", "last_chat_at"],
        ),
        ("crm_members", "crm_id", ["level", "last_purchase_date"]),
    ] {
        let values = |files: &Files| {
            let rows = files.latest(table, key).into_values();
            Vec::from_iter(rows.map(|row| columns.map(|column| row[column].clone())))
        };
        assert!(values(&weekly) == values(&whole), "{table}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn activity_is_steady_and_related_treatments_go_together() {
    let files = Files::generate(WEEKS).await;
    for table in ["miniapp_events", "visits"] {
        let sizes = Vec::from_iter(files.of(table)[1..].iter().map(|(_, rows)| rows.len()));
        let (early, late): (usize, usize) = (sizes[..4].iter().sum(), sizes[9..].iter().sum());
        assert!(3 * late > 2 * early && 2 * late < 3 * early, "{sizes:?}");
    }
    let mut bought: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for row in files.of("visits").into_iter().flat_map(|(_, rows)| rows) {
        if row["event"] == "treatment" && !row["crm_id"].is_empty() {
            let projects = bought.entry(row["crm_id"].clone()).or_default();
            projects.insert(row["project"].clone());
        }
    }
    let buyers = |wanted: &[&str]| {
        let has_all = |all: &&BTreeSet<String>| wanted.iter().all(|one| all.contains(*one));
        bought.values().filter(has_all).count() as f64
    };
    let lift = |a, b| buyers(&[a, b]) * buyers(&[]) / (buyers(&[a]) * buyers(&[b]));
    assert!(lift("热玛吉", "超声炮") > 5.0);
    assert!(lift("刷酸焕肤", "祛痘调理") > 2.5);
    assert!(lift("热玛吉", "祛痘调理") < 1.0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_members_who_are_loaded_first_have_purchases() {
    let files = Files::generate(0).await;
    let visits = files.of("visits").remove(0).1;
    let members = files.of("crm_members").remove(0).1;
    for member in &members[..20] {
        let own = visits
            .iter()
            .filter(|row| row["crm_id"] == member["crm_id"]);
        let purchases = own.filter(|row| row["event"] == "treatment").count();
        assert!(purchases >= 3, "{member:?}");
    }
}

#[test]
fn the_documents_are_valid_and_the_change_moves_one_threshold() {
    let example = |wanted| DEFINITIONS.iter().find(|file| file.0 == wanted).unwrap().1;
    let tags = |text: &str| {
        let text = [text, example("tables.yaml"), example("events.yaml")].join("\n---\n");
        let parsed = parse_documents(&text, "tags.yaml").unwrap().into_iter();
        Vec::from_iter(parsed.filter_map(|document| match document {
            Document::Tag(tag) => Some(tag),
            _ => None,
        }))
    };
    let files = documents::refreshing_tag_files();
    let all = Vec::from_iter(files.iter().flat_map(|file| tags(&file.text)));
    assert_eq!(all.len(), 71);
    for tag in &all {
        let is_live = documents::LIVE_TAGS.contains(&tag.name.as_str());
        let refresh = (!is_live).then_some(TagRefresh::OnLoad);
        assert_eq!((tag.live, tag.refresh), (is_live, refresh), "{}", tag.name);
    }
    let files = documents::live_tag_files();
    let live = Vec::from_iter(files.iter().flat_map(|file| tags(&file.text)));
    assert_eq!(live.len(), documents::LIVE_TAGS.len());
    assert!(live.iter().all(|tag| all.contains(tag)));
    let neglected = tags(&documents::neglected_tags(TODAY).text);
    let mut names = neglected.iter().map(|tag| tag.name.as_str());
    assert!(names.any(|name| name == documents::OUTDATED_TAG));

    let files = predictions::files(TODAY);
    assert_eq!(files[0].text.matches("预测 | Predictions").count(), 2);
    let counts = Vec::from_iter(files.iter().map(|file| tags(&file.text).len()));
    assert_eq!(counts, [0, 4]);

    let before = all.iter().find(|tag| tag.name.as_str() == "lifecycle");
    let after = tags(&changed_lifecycle().text).remove(0);
    let rules = before.unwrap().rules.iter().zip(&after.rules);
    let changed = rules.filter(|(before, after)| before.when != after.when);
    let changed = Vec::from_iter(changed.map(|(_, after)| after.when.as_str()));
    assert_eq!(changed, ["recency <= 150"]);

    for text in documents::VIEWS
        .into_iter()
        .chain([example("segments.yaml")])
    {
        for json in documents::json_documents(text).unwrap() {
            let keys = serde_json::from_str(&json).unwrap();
            parse_json_document(keys, &[]).unwrap_or_else(|error| panic!("{json}: {error:?}"));
        }
    }
}
