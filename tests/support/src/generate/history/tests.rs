//! Tests that histories are deterministic, and produce a world with data to query.

use tagma_core::LogIndex;

use super::*;
use crate::findings::test_seed;

const SHAPE: HistoryShape = HistoryShape {
    people: 200,
    stages: 3,
    rows: 30,
};

#[test]
fn a_seed_always_gives_the_same_history() {
    let drawn = |seed| {
        let history = History::draw(seed, SHAPE);
        (format!("{:?}", history.stages), history.world)
    };
    assert!(drawn(7) == drawn(7));
    assert!(drawn(7) != drawn(8));
}

#[test]
fn steps_are_numbered_without_gaps_and_people_are_created_in_order() {
    let seed = test_seed();
    let history = History::draw(seed, SHAPE);
    let mut next = LogIndex(1);
    for step in history.stages.iter().flatten() {
        assert_eq!(step.first, next, "seed {seed}");
        next = LogIndex(step.last().0 + 1);
    }
    let births: Vec<LogIndex> = history
        .world
        .people
        .values()
        .map(|life| life.from)
        .collect();
    assert!(births.is_sorted(), "seed {seed}");
    assert!(births.len() > 150, "{} people, seed {seed}", births.len());
    let last = history.world.people.keys().next_back();
    let last = last.map(|id| id.ordinal() as usize + 1);
    assert_eq!(last, Some(births.len()), "seed {seed}");
}

#[test]
fn every_tag_that_runs_has_values_and_tags_have_several_versions() {
    let seed = test_seed();
    let world = History::draw(seed, SHAPE).world;
    let mut versions = 0;
    for (name, tag) in &world.tags {
        let first = tag.versions.values().next();
        // A live tag's first version predates all rows, so use its latest live values.
        let values = tag.live.values().next_back().or(first);
        let has_values = values.is_some_and(|values| !values.is_empty());
        let is_run = name.as_str() != "never_run" && !name.as_str().ends_with("_before");
        assert!(has_values || !is_run, "{name} of seed {seed}");
        versions += tag.versions.len();
    }
    assert!(versions > world.tags.len(), "seed {seed}");
}
