//! Rows in order: sections, runs and memory side by side, and who comes how far.

use tagma_core::Value;
use tagma_core::schema::TableKind;
use tagma_core::segment::{FunnelMode, FunnelRule, FunnelSearch, Moment};

use super::tests::{PEOPLE, answers, int, members};
use crate::test_world::{DAY, MARCH, Row, World, name, row, table};

const MINUTE: i64 = 60_000_000;

fn at(ordinal: u32, index: u64, event: &'static str, minute: i64) -> Row {
    Row {
        at: Some(MARCH + minute * MINUTE),
        ..row(ordinal, index, event)
    }
}

/// Three people who look and pay: after it, at the same moment, two days later.
fn shop() -> World {
    let mut world = World::new();
    let first = [at(0, 1, "view", 0), at(1, 2, "pay", 5), at(2, 3, "view", 0)];
    let second = [
        at(0, 4, "ping", 3),
        at(1, 5, "view", 5),
        at(2, 6, "pay", 2 * 1_440),
    ];
    let later = [at(0, 7, "pay", 5), at(1, 8, "ping", 6)];
    let events = table("events", TableKind::Events);
    world.add(events, 1_000, &later, &[&first, &second]);
    world
}

#[test]
fn patterns_are_found_in_order_of_time_and_arrival() {
    let world = shop();
    let view_pay = "events, event = 'view', event = 'pay'";
    for (segment, expected) in [
        (format!("sequence('(?1)(?2)', {view_pay})"), vec![0, 2]),
        (format!("sequence('(?2)(?1)', {view_pay})"), vec![1]),
        (
            format!("sequence('(?1)(?t<=86400)(?2)', {view_pay})"),
            vec![0],
        ),
        (
            format!("NOT sequence('(?1)(?t>86400)(?2)', {view_pay})"),
            vec![0, 1, 3],
        ),
        // What is seen is in the way.
        (
            format!("sequence('(?1)(?2)', {view_pay}, event = 'ping')"),
            vec![2],
        ),
        (
            format!("sequence('(?1)', {view_pay}, where => ts < '2026-03-01 00:05')"),
            vec![0, 2],
        ),
        // A condition that computes is asked about the rows that are left.
        (
            "sequence('(?1)', events, event = 'ping' AND 1 / 1 > 0)".to_owned(),
            vec![0, 1],
        ),
        (format!("sequence('(?1)', {view_pay}) IS NULL"), vec![]),
    ] {
        assert_eq!(
            members(&world, &segment).expect("answers"),
            expected,
            "{segment}"
        );
    }
}

#[test]
fn funnels_answer_how_far_people_came() {
    let world = shop();
    let steps = "events, event = 'view', event = 'pay'";
    let level = |options: &str| answers(&world, &format!("funnel_step(86400, {steps}{options})"));
    assert_eq!(level(""), [int(2), int(1), int(1), int(0)]);
    assert_eq!(
        level(", mode => 'strict_order'"),
        [int(1), int(1), int(1), int(0)]
    );
    assert_eq!(
        level(", exclude => event = 'ping'"),
        [int(1), int(1), int(1), int(0)]
    );
    assert_eq!(level(", gap => 60"), [int(1), int(1), int(1), int(0)]);
    let funnel = format!("funnel_step(INTERVAL '3 days', {steps})");
    for (condition, expected) in [(">= 2", vec![0, 2]), ("= 1", vec![1]), ("< 1", vec![3])] {
        let segment = format!("{funnel} {condition}");
        assert_eq!(
            members(&world, &segment).expect("answers"),
            expected,
            "{segment}"
        );
    }
}

#[test]
fn equal_steps_count_simultaneous_rows_once_each() {
    let world = shop();
    let level = |steps: &str, mode: &str| {
        let funnel = format!("funnel_step(600, events, {steps}, mode => '{mode}')");
        answers(&world, &funnel)
    };
    let any = "TRUE, TRUE, TRUE";
    assert_eq!(level(any, "once"), [3, 3, 1, 0].map(int));
    assert_eq!(level(any, "strict_increase"), [3, 2, 1, 0].map(int));
    let twice = "event <> 'ping', event <> 'ping'";
    assert_eq!(level(twice, "once"), [2, 2, 1, 0].map(int));
    // The second person's payment arrived before the view of the same minute.
    let mixed = "event = 'view', TRUE, TRUE";
    assert_eq!(level(mixed, "once"), [3, 2, 1, 0].map(int));
}

#[test]
fn dates_are_midnights_of_the_table() {
    let mut world = World::new();
    let days = |ordinal, index, event, day| Row {
        day: Some(day),
        ..row(ordinal, index, event)
    };
    // The clocks of Berlin went forward on 29 March 2026.
    let rows = [days(0, 1, "view", 20_541), days(0, 2, "pay", 20_542)];
    let mut schema = table("events", TableKind::Events);
    schema.time = Some(name("day"));
    schema.timezone = Some("Europe/Berlin".to_owned());
    world.add(schema, 1_000, &rows, &[]);
    let after = |hours: i64| {
        let steps = "events, event = 'view', event = 'pay'";
        answers(
            &world,
            &format!("sequence('(?1)(?t=={})(?2)', {steps})", hours * 3_600),
        )
    };
    assert_eq!(after(23)[0], Ok(Value::Bool(true)));
    assert_eq!(after(24)[0], Ok(Value::Bool(false)));
}

#[test]
fn rows_of_all_parts_reach_the_search_in_order() {
    const EVENTS: [&str; 4] = ["a", "b", "c", "d"];
    let mut state = 1_u64;
    let mut below = |bound: u64| {
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        (state >> 33) % bound
    };
    for round in 0..40 {
        let rows: Vec<Row> = (0..30)
            .map(|index| {
                let event = EVENTS[below(4) as usize];
                at(
                    below(u64::from(PEOPLE)) as u32,
                    index + 1,
                    event,
                    below(12) as i64,
                )
            })
            .collect();
        let (stored, hot) = rows.split_at(20);
        let mut world = World::new();
        let events = table("events", TableKind::Events);
        world.add(events, 1_000, hot, &[&stored[..8], &stored[8..]]);
        let rule = FunnelRule {
            window: 300,
            gap: None,
            modes: [FunnelMode::StrictOrder].into(),
        };
        let expected = (0..PEOPLE).map(|person| {
            let mut own: Vec<&Row> = rows.iter().filter(|row| row.ordinal == person).collect();
            own.sort_by_key(|row| (row.at, row.index));
            let moments = own.into_iter().map(|row| Moment {
                time: row.at.expect("a time"),
                conditions: match row.event {
                    Some("a") => 1,
                    Some("b") => 2,
                    Some("c") => 4,
                    _ => 0,
                },
            });
            FunnelSearch::new(&rule, 3).level(&moments.collect::<Vec<_>>())
        });
        let expected: Vec<usize> = expected.collect();
        let funnel = "funnel_step(300, events, event = 'a', event = 'b', event = 'c', \
                      mode => 'strict_order')";
        let one_by_one = answers(&world, funnel);
        let levels = expected.iter().map(|level| int(*level as i128));
        assert_eq!(one_by_one, levels.collect::<Vec<_>>(), "round {round}");
        for level in 0..=3 {
            let found = members(&world, &format!("{funnel} >= {level}")).expect("answers");
            let far = (0..PEOPLE).filter(|person| expected[*person as usize] >= level);
            assert_eq!(
                found,
                far.collect::<Vec<_>>(),
                "round {round}, level {level}"
            );
        }
    }
}

#[test]
fn a_day_is_no_longer_than_the_window() {
    let mut world = World::new();
    let rows = [at(0, 1, "view", 0), at(0, 2, "pay", DAY / MINUTE)];
    world.add(table("events", TableKind::Events), 1_000, &rows, &[]);
    let funnel = |window: i64| {
        let steps = "events, event = 'view', event = 'pay'";
        answers(&world, &format!("funnel_step({window}, {steps})"))[0].clone()
    };
    assert_eq!((funnel(86_400), funnel(86_399)), (int(2), int(1)));
}

#[test]
fn a_funnel_across_tables_equals_the_funnel_over_their_union() {
    const EVENTS: [&str; 4] = ["a", "b", "c", "d"];
    let mut state = 7_u64;
    let mut below = |bound: u64| {
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        (state >> 33) % bound
    };
    let mut levels = std::collections::BTreeSet::new();
    for round in 0..12 {
        // Rows with the same time are taken table by table, so the union has them in that order.
        let mut picks: Vec<usize> = (0..36).map(|_| below(4) as usize).collect();
        picks.sort_by_key(|event| [0, 1, 0, 2][*event]);
        let union: Vec<Row> = (1..)
            .zip(picks)
            .map(|(index, event)| {
                let person = below(u64::from(PEOPLE)) as u32;
                at(person, index, EVENTS[event], below(12) as i64)
            })
            .collect();
        let mut world = World::new();
        world.add(table("events", TableKind::Events), 1_000, &union, &[]);
        // The tables arrive in the opposite order.
        for (name, events, offset) in [
            ("web", "ac", 200),
            ("bookings", "b", 100),
            ("refunds", "d", 0),
        ] {
            let own = union
                .iter()
                .filter(|row| row.event.is_some_and(|e| events.contains(e)));
            let own: Vec<Row> = own
                .map(|row| Row {
                    index: row.index + offset,
                    ..row.clone()
                })
                .collect();
            let (stored, hot) = own.split_at(own.len().div_ceil(2));
            world.add(table(name, TableKind::Events), 1_000, hot, &[stored]);
        }
        for options in [
            "",
            ", mode => 'strict_order'",
            ", mode => 'once', gap => 120",
            ", where => ts >= '2026-03-01 00:03'",
        ] {
            let one = format!(
                "funnel_step(420, events, event = 'a', event = 'b', event = 'c', \
                 exclude => event = 'd'{options})"
            );
            let across = format!(
                "funnel_step(420, web, event = 'a', EXISTS (SELECT 1 FROM bookings), event = 'c', \
                 exclude => EXISTS (SELECT 1 FROM refunds WHERE event = 'd'){options})"
            );
            let expected = answers(&world, &one);
            assert_eq!(answers(&world, &across), expected, "{round}{options}");
            levels.extend(expected.iter().map(|level| format!("{level:?}")));
            for level in 1..=3 {
                let reached = |funnel| members(&world, &format!("{funnel} >= {level}"));
                let expected = reached(&one).expect("answers");
                assert_eq!(
                    reached(&across).expect("answers"),
                    expected,
                    "{round}{options}"
                );
            }
        }
    }
    assert_eq!(levels.len(), 4, "every level occurs");
}

#[test]
fn a_dated_step_follows_the_earlier_steps_of_its_day() {
    let dated = |person: u32, days: i64| Row {
        day: Some((MARCH / DAY + days) as i32),
        ..row(person, u64::from(person) + 1, "pay")
    };
    let web = [
        at(0, 11, "view", 600),
        at(0, 12, "share", 630),
        at(0, 13, "view", 900),
        at(1, 14, "view", 600),
        at(2, 15, "view", 1_440),
        at(3, 16, "share", 500),
        at(3, 17, "view", 600),
    ];
    let mut orders = table("orders", TableKind::Events);
    orders.time = Some(name("day"));
    let mut world = World::new();
    world.add(table("web", TableKind::Events), 1_000, &web, &[]);
    world.add(
        orders,
        1_000,
        &[dated(0, 0), dated(1, 7), dated(2, 0), dated(3, 0)],
        &[],
    );
    let order = "EXISTS (SELECT 1 FROM orders)";
    let middle = format!("event = 'view', {order}, event = 'share'");
    for (window, steps, expected) in [
        ("1 hour", middle.clone(), [3, 1, 1, 2]),
        (
            "7 days",
            format!("{middle}, mode => 'strict_increase'"),
            [3, 2, 1, 2],
        ),
        ("1 day", format!("{order}, event = 'view'"), [2, 1, 2, 2]),
    ] {
        let funnel = format!("funnel_step(INTERVAL '{window}', web, {steps})");
        assert_eq!(answers(&world, &funnel), expected.map(int), "{funnel}");
    }
}
