//! Trends, transitions and paths.

use tagma_core::{
    AsOf, ErrorKind, Value,
    insight::{GroupTally, TagTally, Tally},
    schema::Name,
};
use tagma_insight::{
    Error,
    history::{TrendSubject, paths, record_trends, transitions, trend},
};

use crate::{cluster::text, host::FakeHost};

const DAY_US: i64 = 86_400_000_000;

/// Records the segment `gold` on day 0, and redefines it on day 1.
async fn with_one_recorded_day() -> FakeHost {
    let host = FakeHost::new();
    let gold = |expr| format!("segment: gold\nexpr: {expr}\n");
    host.node().define(&gold("tier = 'g'"));
    assert_eq!(record_trends(&host, None).await.unwrap().0, 0);
    host.node().define(&gold("city = 'c'"));
    host.node().now = DAY_US;
    host
}

/// Per day: the people, and whether the segment was redefined.
async fn gold_trend(host: &FakeHost) -> Vec<(u64, bool)> {
    let gold = TrendSubject::Segment(Name::new("gold").unwrap());
    let points = trend(host, gold, 7).await.unwrap().points.into_iter();
    Vec::from_iter(points.map(|point| (point.figures.people, point.redefined)))
}

#[tokio::test]
async fn a_trend_marks_a_redefinition_and_keeps_past_days() {
    let host = with_one_recorded_day().await;
    assert_eq!(gold_trend(&host).await, [(3, false), (1, true)]);
    record_trends(&host, Some(AsOf(0))).await.unwrap();
    assert_eq!(gold_trend(&host).await, [(3, false), (1, true)]);
}

#[tokio::test]
async fn a_trend_omits_recorded_days_under_a_row_scope_and_corrupt_ones() {
    let host = with_one_recorded_day().await;
    host.node().row_scope = Some("tier = 'g'");
    assert_eq!(gold_trend(&host).await, [(0, false)]);
    host.node().row_scope = None;
    host.node().objects.values_mut().next().unwrap().truncate(3);
    assert_eq!(gold_trend(&host).await, [(1, false)]);
}

#[tokio::test]
async fn overload_fails_a_recording_but_a_broken_tag_does_not() {
    let host = FakeHost::new();
    let calls = host.cluster.lock().calls.clone();
    let broken = Error::new(ErrorKind::Exhausted, "full");
    let overload = broken.clone().retry_after_ms(5);
    calls.lock().tallies = [Err(overload.clone()), Err(broken)].into();
    assert_eq!(record_trends(&host, None).await, Err(overload));
    assert!(record_trends(&host, None).await.is_ok());
}

#[tokio::test]
async fn transitions_compare_the_last_two_versions() {
    let host = FakeHost::new();
    let error = transitions(&host, "tier", None, None, None).await.err();
    assert_eq!(error.unwrap().kind(), ErrorKind::NotFound);
    host.cluster.lock().publish_letters("tier", "ggsssss-");
    let found = transitions(&host, "tier", None, None, None).await.unwrap();
    let cells = found.cells.iter();
    let cells = Vec::from_iter(cells.map(|cell| (cell.from.clone(), cell.to.clone(), cell.people)));
    let [g, s] = ["g", "s"].map(|tier| move || Value::Text(tier.to_owned()));
    let expected = [
        (s(), s(), 4),
        (s(), Value::Null, 1),
        (g(), s(), 1),
        (g(), g(), 2),
    ];
    assert_eq!(cells, expected);
}

#[tokio::test]
async fn paths_get_shorter_until_the_shards_can_count_them() {
    let host = FakeHost::new();
    let path = |labels: &[&str], people| {
        let labels = labels.iter().map(|label| label.to_string());
        (Value::Set(labels.collect()), vec![people])
    };
    let counts = [path(&["cart"], 3), path(&["pay"], 1), path(&[], 2)];
    for groups in [GroupTally::TooMany, GroupTally::Values(counts.into())] {
        let (mut tally, present) = (Tally::default(), Vec::new());
        tally.tags.push(TagTally { present, groups });
        let cluster = host.cluster.lock();
        cluster
            .calls
            .lock()
            .tallies
            .push_back(Ok((tally, Vec::new())));
    }
    let start = text("path_step(2, events, event = 'view')");
    let found = paths(&host, start, None, 1).await.unwrap();
    let people = Vec::from_iter(found.branches.iter().map(|branch| branch.people));
    assert_eq!((found.steps, people), (1, vec![6, 3, 1, 2]));
}
