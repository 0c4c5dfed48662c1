//! Value search and affinity.

use tagma_core::Value;
use tagma_insight::{AffinityQuery, ItemSource, ValueQuery, ValueSource, affinity, suggest_values};

use crate::{cluster::text, host::FakeHost};

fn search(source: ValueSource, search: &str) -> ValueQuery {
    ValueQuery {
        source,
        search: search.to_owned(),
        limit: Some(2),
    }
}

#[tokio::test]
async fn the_most_common_values_of_all_tags_come_first() {
    let found = suggest_values(&FakeHost::new(), search(ValueSource::AllTags, "")).await;
    let found = found.unwrap();
    let values = Vec::from_iter(found.values.iter().map(|one| (&*one.value, one.people)));
    assert_eq!((values, found.has_more), (vec![("s", 5), ("b", 4)], true));
}

#[tokio::test]
async fn searching_identifiers_is_a_reveal_and_quotes_the_text() {
    let host = FakeHost::new();
    let calls = host.cluster.lock().calls.clone();
    calls.lock().rows.push_back(Vec::new());
    let column = ValueSource::Column {
        table: "events".to_owned(),
        name: "member".to_owned(),
        events: Vec::new(),
        include_guests: true,
    };
    suggest_values(&host, search(column, "O'Neil"))
        .await
        .unwrap();
    let notes = ["snapshot", "table=events", "column=member", "reveal"];
    assert_eq!(host.node().take_log(), notes);
    assert!(calls.lock().sql[0].contains("'o''neil'"));
}

#[tokio::test]
async fn affinity_derives_rules_from_the_combinations_of_items() {
    let host = FakeHost::new();
    let items = ["tea", "milk"].map(|item| vec![Value::Text(item.to_owned())]);
    // Two people have only tea, two have both, and four have other items.
    let combinations = [[2, 0b01], [2, 0b11], [4, 0]].map(|row| row.map(Value::Int).to_vec());
    let calls = host.cluster.lock().calls.clone();
    calls.lock().rows = [items.to_vec(), combinations.to_vec()].into();
    let query = AffinityQuery {
        source: ItemSource::Column {
            rows: text("EXISTS (SELECT 1 FROM events)"),
            name: "item".to_owned(),
        },
        audience: None,
        item: Some("tea".to_owned()),
        items_max: 2,
        people_min: 1,
    };
    let found = affinity(&host, query).await.unwrap();
    assert_eq!((found.buyers, found.items[0].people), (8, 4));
    let segment = r#"EXISTS (SELECT 1 FROM "events" WHERE "item" = 'milk')"#;
    assert_eq!(found.items[1].segment, segment);
    let rules = found.rules.iter();
    let rules = rules.map(|rule| (rule.also, rule.support, rule.confidence, rule.lift));
    assert_eq!(Vec::from_iter(rules), [(1, 0.25, 0.5, 2.0)]);
}
