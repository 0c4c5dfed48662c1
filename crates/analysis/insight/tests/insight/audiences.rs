//! Distributions, TGI, comparisons, funnels and retention.

use tagma_core::{
    ErrorKind, Value,
    insight::{Group, Tally},
    schema::Name,
    segment::{DateUnit, Warning},
    time::WeekStart,
};
use tagma_insight::{Baseline, RetentionQuery, compare, distribution, funnel, retention, tgi};

use crate::{
    cluster::text,
    host::{FakeHost, by},
};

fn group(value: &str, people: &[u64]) -> (Group, Vec<u64>) {
    (Group::Value(Value::Text(value.to_owned())), people.to_vec())
}

fn script_sizes(host: &FakeHost, sizes: &[u64], warnings: Vec<Warning>) {
    let tally = Tally {
        sizes: sizes.to_vec(),
        ..Tally::default()
    };
    let cluster = host.cluster.lock();
    cluster
        .calls
        .lock()
        .tallies
        .push_back(Ok((tally, warnings)));
}

#[tokio::test]
async fn a_distribution_is_one_round_trip_and_lists_the_largest_group_first() {
    let host = FakeHost::new();
    let found = distribution(&host, &by("city"), None).await.unwrap();
    let groups = [group("b", &[4]), group("a", &[2]), group("c", &[1])];
    assert_eq!(found.answer.tags[0].groups, groups);
    assert_eq!((found.population, found.answer.tags[0].present[0]), (8, 7));
    assert_eq!(
        host.node().take_log(),
        ["snapshot", "admit", "tally", "release"]
    );

    let gold = Some(text("tier = 'g'"));
    let found = distribution(&host, &by("city"), gold).await.unwrap();
    let groups = [group("a", &[2]), group("b", &[1])];
    assert_eq!(found.answer.tags[0].groups, groups);
    assert_eq!(host.node().take_log().last().unwrap(), "used city");
}

#[tokio::test]
async fn limits_are_checked_before_waiting_for_a_snapshot() {
    let host = FakeHost::new();
    let error = distribution(&host, &[], None).await.unwrap_err();
    assert_eq!(error.to_string(), "at least one tag is required");
    let error = compare(&host, vec![text("(")], &[]).await.unwrap_err();
    let message = "a comparison requires 2 to 16 audiences, not 1";
    assert_eq!(
        (error.kind(), &*error.to_string()),
        (ErrorKind::Invalid, message)
    );
    assert!(host.node().take_log().is_empty());
}

#[tokio::test]
async fn an_empty_audience_and_a_syntax_error_have_diagnostics() {
    let (host, tags) = (FakeHost::new(), by("city"));
    let error = distribution(&host, &tags, Some(text("tier = 'x'")));
    let error = error.await.unwrap_err();
    assert_eq!(error.to_string(), "the audience is empty at index 5");
    assert_eq!(error.diagnostic().unwrap().id, "empty_audience");
    let error = distribution(&host, &tags, Some(text("tier =")));
    assert!(error.await.unwrap_err().diagnostic().is_some());
}

#[tokio::test]
async fn tgi_uses_all_published_tags_by_default() {
    let host = FakeHost::new();
    let audiences = (text("tier = 'g'"), Baseline::Rest);
    let (found, omitted) = tgi(&host, &[], audiences, 1).await.unwrap();
    assert_eq!((found.answer.target, found.answer.rest), (3, 5));
    assert_eq!((found.tags.len(), omitted.len()), (2, 0));
    let mut values = found.answer.values.iter();
    let city_b = values.find(|value| value.group == group("b", &[]).0);
    // One of three in the target, and three of the four others who have a city.
    let index = city_b.unwrap().contrast.tgi().unwrap();
    assert!((index - 400.0 / 9.0).abs() < 1e-9, "{index}");
}

#[tokio::test]
async fn a_comparison_counts_the_people_in_no_audience() {
    let audiences = vec![text("tier = 'g'"), text("city = 'b'")];
    let found = compare(&FakeHost::new(), audiences, &by("tier")).await;
    let spread = found.unwrap().answer;
    assert_eq!(spread.sizes, [3, 4]);
    assert_eq!(spread.overlaps, [2, 2, 3, 1]);
    let groups = [group("g", &[3, 1]), group("s", &[0, 3])];
    assert_eq!(spread.tags[0].groups, groups);
}

#[tokio::test]
async fn a_row_scope_hides_the_warnings_of_shards() {
    for (row_scope, shown) in [(None, 1), (Some("city = 'a'"), 0)] {
        let host = FakeHost::new();
        host.node().row_scope = row_scope;
        let (tag, value) = (Name::new("tier").unwrap(), "x".to_owned());
        script_sizes(
            &host,
            &[2, 0, 2, 2],
            vec![Warning::UnknownValue { tag, value }],
        );
        let found = compare(&host, vec![text("tier = 'x'"), text("true")], &[]).await;
        assert_eq!(found.unwrap().warnings.len(), shown);
    }
}

#[tokio::test]
async fn each_bar_of_a_funnel_has_its_expression() {
    let host = FakeHost::new();
    let steps = "funnel_step(3600, events, event = 'view', event = 'pay')";
    script_sizes(&host, &[8, 5, 2, 8], Vec::new());
    let found = funnel(&host, text(steps), None, &[], None)
        .await
        .unwrap()
        .answer;
    let people = Vec::from_iter(found.bars.iter().map(|bar| bar.people));
    assert_eq!((found.people, people), (8, vec![5, 2]));
    assert_eq!(found.bars[1].segment, format!("{steps} >= 2"));
    let error = funnel(&host, text("tier = 'g'"), None, &[], None).await;
    assert_eq!(error.unwrap_err().kind(), ErrorKind::Invalid);
}

#[tokio::test]
async fn retention_requires_an_event() {
    let query = RetentionQuery {
        first: text("tier = 'g'"),
        again: None,
        audience: None,
        unit: DateUnit::Day,
        periods: 2,
        week_start: WeekStart::Monday,
    };
    let error = retention(&FakeHost::new(), query).await.unwrap_err();
    assert!(error.to_string().starts_with("a retention event must be"));
}
