//! A cached plan is used only for the question, the clock and the tables that it was made for.

use std::time::{Duration, Instant};

use tagma_core::AsOf;
use tagma_core::schema::{TableKind, TagKind};
use tagma_core::time::Zone;

use super::cluster::{asked_of, texts};
use crate::global::PlanCache;
use crate::global::Question;
use crate::global::plan_cache::{plan_in_session, shared_plan};
use crate::runtime::{Extension, on_deep_stack};
use crate::session::Stop;
use crate::test_world::{DAY, MARCH, World, block_on, name, row, table, zone};

const HOUR: i64 = DAY / 24;

fn question(sql: &str, as_of: i64) -> Question {
    Question {
        tables: vec![table("events", TableKind::Events)],
        ..Question::new(sql, Zone::UTC, AsOf(as_of))
    }
}

/// Plans `question`, and returns whether its plan came from the cache.
fn is_cached(world: &World, question: &Question) -> bool {
    let runtime = world.runtime.clone();
    let question = question.clone();
    let planning = async move {
        let stop = Stop::after(Duration::MAX);
        let spec = question.of_nobody();
        let planned = plan_in_session(&runtime, &question, &spec, &stop).await;
        let planned = planned.expect("a session");
        assert!(planned.query.is_ok(), "{}", question.sql);
        stop.end();
        planned.is_cached
    };
    block_on(async { on_deep_stack(planning).await }).expect("no panic")
}

#[test]
fn a_plan_is_reused_while_everything_that_it_depends_on_is_equal() {
    let world = World::new();
    let sql = "SELECT kind, sum(coalesce(amount, 0) - 1) AS total FROM events \
        WHERE ts >= today() - INTERVAL '29 days' GROUP BY kind ORDER BY total LIMIT 20";
    let first = question(sql, MARCH);
    assert!(!is_cached(&world, &first));
    assert!(is_cached(&world, &question(sql, MARCH + HOUR)));
    let changes: [fn(&mut Question); 5] = [
        |own| own.as_of.0 += DAY,
        |own| own.zone = zone("Asia/Shanghai"),
        |own| own.tables[0].columns.reverse(),
        |own| own.tags.push((name("spent"), TagKind::Int)),
        |own| own.sql.push('0'),
    ];
    for change in changes {
        let mut other = first.clone();
        change(&mut other);
        assert!(!is_cached(&world, &other), "{other:?}");
        assert!(is_cached(&world, &other), "{other:?}");
    }
    let later = Instant::now() + Duration::from_secs(3_600);
    world.runtime.extension::<PlanCache>().trim(later);
    assert!(!is_cached(&world, &first));
}

#[test]
fn no_plan_is_reused_after_a_purge() {
    let world = World::new();
    let personal = question("SELECT qty FROM events WHERE kind = 'ada'", MARCH);
    assert!(!is_cached(&world, &personal));
    assert!(is_cached(&world, &personal));
    world.runtime.clear_caches();
    assert!(!is_cached(&world, &personal));
}

#[test]
fn a_cached_plan_gets_the_functions_of_each_session() {
    let world = World::events(&[row(0, 1, "pay"), row(1, 2, "view")]);
    let sql = "SELECT string_agg(repeat(kind, 2), '+' ORDER BY kind) FROM events";
    assert!(!is_cached(&world, &question(sql, MARCH)));
    assert!(is_cached(&world, &question(sql, MARCH)));
    // The `Stop` of each earlier run has ended.
    for _ in 0..3 {
        let rows = asked_of(&world.runtime, question(sql, MARCH), vec![world.shard_at()]);
        assert_eq!(texts(&rows.expect("rows")), [["paypay+viewview"]]);
    }
}

#[test]
fn an_operator_that_can_be_stopped_is_not_shared() {
    let world = World::new();
    let joined = question("SELECT kind || '!' FROM events", MARCH);
    assert!(!is_cached(&world, &joined));
    assert!(!is_cached(&world, &joined));
}

#[test]
fn a_cached_plan_reads_the_current_rows_and_clock() {
    let hourly = |hours: u32| {
        let rows = (0..hours).map(|hour| {
            let mut one = row(hour, u64::from(hour) + 1, "pay");
            one.at = Some(MARCH + i64::from(hour) * HOUR);
            one
        });
        World::events(&Vec::from_iter(rows))
    };
    let few = hourly(3);
    let many = hourly(40);
    for (condition, counts) in [
        ("ts <= now()", ["3", "6", "8", "31"]),
        ("ts <= @as_of", ["3", "6", "8", "31"]),
        ("ts < today() + INTERVAL '1 day'", ["3", "24", "24", "40"]),
    ] {
        let sql = format!("SELECT (SELECT count(*) FROM events WHERE {condition}) AS n");
        let cases = [(&few, 5), (&many, 5), (&many, 7), (&many, 30)];
        for ((world, hour), count) in cases.into_iter().zip(counts) {
            let asked = question(&sql, MARCH + hour * HOUR);
            let rows = asked_of(&few.runtime, asked, vec![world.shard_at()]);
            assert_eq!(texts(&rows.expect("rows")), [[count]], "{sql}, {hour}");
        }
    }
}

#[test]
fn a_union_is_split_once_for_all_of_its_parts() {
    const BRANCHES: usize = 12;
    let rows = (0..3).map(|person| row(person, u64::from(person) + 1, "pay"));
    let three = World::events(&Vec::from_iter(rows));
    let one = World::events(&[row(0, 1, "pay")]);
    let branches = (0..BRANCHES)
        .map(|number| format!("SELECT count(*) AS n FROM events WHERE kind <> 'other{number}'"));
    let asked = question(&Vec::from_iter(branches).join(" UNION ALL "), MARCH);
    for (world, count) in [(&three, "3"), (&one, "1")] {
        let rows = asked_of(&three.runtime, asked.clone(), vec![world.shard_at()]);
        assert_eq!(texts(&rows.expect("rows")), [[count]; BRANCHES]);
    }
    let shared = block_on(shared_plan(&three.runtime, &asked)).expect("cached");
    assert_eq!(shared.split_parts(), BRANCHES);
}
