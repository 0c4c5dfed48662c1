//! Shared scans and columnar sections against tags that run alone, value by value.

use bytes::Bytes;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tagma_core::schema::{Name, TableKind, TagKind};
use tagma_engine::section::{SectionBuilder, SectionFormat};

use crate::tag_run::{
    SectionTarget, SharedScanError, TagOutline, TagSpec, check_tag, check_tags_together,
    outline_tags, run_shared_scan, simple_reads, tag_section,
};
use crate::test_world::{DAY, MARCH, Row, World, block_on, chain, name, row, table};

pub(super) const TARGET: SectionTarget = SectionTarget {
    population: 70_000,
    format: SectionFormat::Compact,
};

const MONEY: TagKind = TagKind::Decimal {
    precision: 18,
    scale: 2,
};

/// Kind, value and the rest of the query after `FROM events`, before `GROUP BY oneid`.
const AGGREGATES: [(TagKind, &str, &str); 16] = [
    (TagKind::Int, "count(*)", ""),
    (TagKind::Int, "count(*)", "WHERE kind = 'pay'"),
    (TagKind::Int, "count(*) FILTER (WHERE kind = 'pay')", ""),
    (TagKind::Int, "count(qty)", "WHERE kind = 'pay' AND qty < 3"),
    (
        TagKind::Int,
        "count(*) FILTER (WHERE qty > 7)",
        "WHERE kind IN ('pay', 'view')",
    ),
    (TagKind::Int, "count(*)", "WHERE kind = 'none'"),
    (TagKind::Int, "count(DISTINCT kind)", ""),
    (
        TagKind::Int,
        "count(DISTINCT qty) + count(*) - count(qty)",
        "WHERE kind = 'pay'",
    ),
    (TagKind::Int, "7", "WHERE qty = 1"),
    (
        TagKind::Int,
        "CAST(sum(e.qty) AS BIGINT)",
        "e WHERE e.kind = 'view'",
    ),
    (
        MONEY,
        "coalesce(sum(amount), 0)",
        "WHERE ts >= now() - INTERVAL '9 days'",
    ),
    (
        MONEY,
        "round(avg(amount), 2)",
        "WHERE ts <= @as_of AND day > DATE '2026-02-20'",
    ),
    (
        MONEY,
        "sum(CASE WHEN kind = 'pay' THEN qty ELSE 0 END)",
        "WHERE ts > '2026-02-10'",
    ),
    (TagKind::Timestamp, "max(ts)", "WHERE qty BETWEEN 2 AND 4"),
    (
        TagKind::Date,
        "min(day)",
        "WHERE amount > 1.5 OR kind IS NULL",
    ),
    (
        TagKind::Category,
        "CASE WHEN count(*) > 1 THEN 'many' ELSE 'one' END",
        "WHERE qty > 4",
    ),
];

/// Kind, value and the rest of the query after `FROM profile`.
const COLUMNS: [(TagKind, &str, &str); 9] = [
    (TagKind::Category, "kind", ""),
    (TagKind::Text, "upper(kind)", "WHERE qty > 2"),
    (TagKind::Set, "kind", ""),
    (TagKind::Int, "qty", ""),
    (MONEY, "qty", "WHERE kind = 'pay'"),
    (MONEY, "amount", ""),
    (TagKind::Bool, "qty > 4", ""),
    (TagKind::Date, "day", ""),
    (TagKind::Timestamp, "p.at", "p WHERE p.qty IS NULL"),
];

/// Random rows in two chunks, in runs and in memory. Every seventh person is not alive.
fn world() -> World {
    let mut random = StdRng::seed_from_u64(22);
    let rows = (1..900).map(|index| {
        let ordinal = random.random_range(0..150) + 65_500 * random.random_range(0..2);
        let mut number = || {
            random
                .random_bool(0.8)
                .then(|| random.random_range(0..10_i64))
        };
        let (kind, qty, days) = (number(), number(), number());
        Row {
            event: kind.map(|kind| ["pay", "view", "cart"][kind as usize % 3]),
            at: Some(MARCH - number().unwrap_or(0) * 3 * DAY),
            amount: number().map(|amount| i128::from(amount) * 77 - 100),
            qty,
            day: days.map(|days| 20_500 + days as i32),
            ..row(ordinal, index, "")
        }
    });
    let rows: Vec<Row> = rows.collect();
    let mut world = World::new();
    world.people.alive = (0..TARGET.population).filter(|n| n % 7 != 0).collect();
    for (name, kind) in [
        ("events", TableKind::Events),
        ("profile", TableKind::Attributes),
    ] {
        world.add(
            table(name, kind),
            1_000,
            &rows[60..],
            &[&rows[..30], &rows[30..60]],
        );
    }
    world
}

fn aggregate(world: &World, (kind, value, rest): (TagKind, &str, &str)) -> TagSpec {
    let sql = format!("SELECT oneid, {value} AS value FROM events {rest} GROUP BY oneid");
    world.spec(kind, &sql)
}

fn column(world: &World, (kind, value, rest): (TagKind, &str, &str)) -> TagSpec {
    world.spec(
        kind,
        &format!("SELECT oneid, {value} AS value FROM profile {rest}"),
    )
}

/// The section from values that are checked and added one by one, or the error.
pub(super) fn by_value(world: &World, spec: &TagSpec) -> Result<Bytes, String> {
    let (values, _) = world.run(spec.kind, &spec.sql).map_err(|e| chain(&e))?;
    let mut builder = SectionBuilder::new(spec.kind, TARGET.population).with_format(TARGET.format);
    for (ordinal, value) in values {
        builder.push(ordinal, value).expect("it fits");
    }
    Ok(builder.finish().bytes)
}

pub(super) fn shared(
    world: &World,
    specs: &[TagSpec],
    memory: usize,
) -> Result<Vec<Bytes>, SharedScanError> {
    let shard = world.shard_at();
    let sections = block_on(run_shared_scan(
        &world.runtime,
        specs,
        &shard,
        TARGET,
        memory,
    ))?;
    Ok(sections.into_iter().map(|section| section.bytes).collect())
}

pub(super) fn outlines(world: &World, specs: &[TagSpec]) -> Vec<TagOutline> {
    let tables = Vec::from_iter(world.tables.iter().map(|at| (*at.schema).clone()));
    let columns = |_: &_| vec![(name("age"), TagKind::Int)];
    let found = block_on(outline_tags(&world.runtime, specs, &tables, &columns));
    found.into_iter().map(|one| one.expect("valid")).collect()
}

#[test]
fn a_shared_scan_writes_the_sections_of_separate_runs() {
    let world = world();
    let mut aggregates = AGGREGATES.map(|tag| aggregate(&world, tag)).to_vec();
    let nested = "SELECT oneid, CAST(100 / n AS BIGINT) AS value FROM (SELECT oneid, count(*) AS n \
        FROM events WHERE kind = 'cart' GROUP BY oneid HAVING max(qty) > 2) t WHERE n < 4";
    aggregates.push(world.spec(TagKind::Int, nested));
    let over_view = "SELECT oneid, max(qty) + count(gone) AS value FROM (SELECT oneid, qty + 1 AS \
        qty, FALSE AS is_refund, CAST(NULL AS BIGINT) AS gone FROM events WHERE qty > 1) v \
        WHERE qty < 6 AND NOT is_refund GROUP BY oneid";
    aggregates.push(world.spec(TagKind::Int, over_view));
    for specs in [aggregates, COLUMNS.map(|tag| column(&world, tag)).to_vec()] {
        let keys = outlines(&world, &specs);
        assert!(
            keys.iter()
                .all(|one| one.scan.is_some() && one.scan == keys[0].scan),
            "{keys:?}"
        );
        let expected = specs
            .iter()
            .map(|spec| by_value(&world, spec).expect("valid"));
        let expected: Vec<Bytes> = expected.collect();
        // Small groups have conditions in common, which move into the scan.
        for size in [specs.len(), 2, 1] {
            for (specs, expected) in specs.chunks(size).zip(expected.chunks(size)) {
                let found = shared(&world, specs, usize::MAX);
                let found = found.unwrap_or_else(|e| panic!("{specs:?}: {}", chain(&e)));
                for ((spec, found), expected) in specs.iter().zip(&found).zip(expected) {
                    assert!(found == expected, "{} among {size}", spec.sql);
                }
            }
        }
        let too_large = shared(&world, &specs, 100);
        std::assert_matches!(too_large, Err(SharedScanError::TooLarge { parts: 2.. }));
    }
}

/// A tag over a view with `oneid` and `columns` of each branch.
fn over_branches(world: &World, branches: &[&str], columns: &str, query: [&str; 2]) -> TagSpec {
    let select = |rest: &&str| format!("SELECT events.oneid, {columns} FROM events {rest}");
    let view = Vec::from_iter(branches.iter().map(select)).join(" UNION ALL ");
    let [value, rest] = query;
    let sql = format!("SELECT oneid, {value} AS value FROM ({view}) v {rest} GROUP BY oneid");
    world.spec(TagKind::Int, &sql)
}

#[test]
fn views_with_the_same_branches_share_a_scan() {
    let world = world();
    let joined = "LEFT JOIN profile ON events.oneid = profile.oneid WHERE profile.qty > 2";
    let three = ["WHERE qty > 4", "WHERE qty < 6", "WHERE kind = 'pay'"];
    for branches in [&three[..], &[joined][..]] {
        let specs = [
            ("events.kind AS k", ["count(DISTINCT k)", ""]),
            ("events.qty + 1 AS n", ["max(n)", "WHERE n < 7"]),
            ("events.kind AS k", ["count(*)", "WHERE k = 'pay'"]),
        ];
        let specs = specs.map(|(columns, query)| over_branches(&world, branches, columns, query));
        let keys = outlines(&world, &specs);
        let is_shared = |one: &TagOutline| one.scan.is_some() && one.scan == keys[0].scan;
        assert!(keys.iter().all(is_shared), "{keys:?}");
        let expected = specs.iter().map(|spec| by_value(&world, spec));
        let expected = Vec::from_iter(expected.map(|section| section.expect("valid")));
        // With and without the distinct count.
        for first in [0, 1] {
            let found = shared(&world, &specs[first..], usize::MAX);
            let found = found.unwrap_or_else(|e| panic!("{branches:?}: {}", chain(&e)));
            assert!(found == expected[first..], "{branches:?} from {first}");
        }
    }
}

#[test]
fn views_with_other_rows_or_other_columns_of_one_name_are_not_combined() {
    let world = world();
    let tag =
        |rest: &str, columns: &str| over_branches(&world, &["", rest], columns, ["max(n)", ""]);
    let first = tag("WHERE qty > 4", "qty AS n");
    let other_rows = [first.clone(), tag("WHERE qty > 5", "qty AS n")];
    let keys = outlines(&world, &other_rows);
    assert_ne!(keys[0].scan, keys[1].scan);
    assert!(shared(&world, &other_rows, usize::MAX).is_err());
    let other_column = [first, tag("WHERE qty > 4", "qty + 1 AS n")];
    assert!(shared(&world, &other_column, usize::MAX).is_err());
}

#[test]
fn a_columnar_section_has_the_values_and_errors_of_single_values() {
    let world = world();
    let narrow = |precision, scale| TagKind::Decimal { precision, scale };
    let invalid = [
        world.spec(TagKind::Int, "SELECT oneid, qty AS value FROM events"),
        column(&world, (narrow(18, 1), "amount", "")),
        column(&world, (narrow(2, 2), "amount", "")),
        column(&world, (narrow(18, 18), "qty + 9", "")),
        column(&world, (TagKind::Int, "qty * 9223372036854775807", "")),
        column(&world, (TagKind::Category, "repeat(kind, 400)", "")),
    ];
    let valid = COLUMNS.map(|tag| column(&world, tag));
    let rescaled = [column(&world, (narrow(9, 1), "amount * 10", ""))];
    let sets = [
        "kind AS value FROM events",
        "nullif(kind, 'pay') AS value FROM events GROUP BY oneid, kind",
        "array_agg(kind) AS value FROM events GROUP BY oneid",
        "collect_list(kind) FILTER (WHERE qty > 7) AS value FROM events GROUP BY oneid",
        "repeat(kind, 400) AS value FROM events GROUP BY oneid, kind",
    ];
    let sets = sets.map(|rest| world.spec(TagKind::Set, &format!("SELECT oneid, {rest}")));
    for spec in invalid.iter().chain(&valid).chain(&rescaled).chain(&sets) {
        let found = block_on(tag_section(&world.runtime, spec, &world.shard_at(), TARGET));
        let found = found
            .map(|(section, _)| section.bytes)
            .map_err(|e| chain(&e));
        assert_eq!(found, by_value(&world, spec), "{}", spec.sql);
    }
    for spec in invalid {
        assert!(by_value(&world, &spec).is_err(), "{}", spec.sql);
        assert!(shared(&world, &[spec], usize::MAX).is_err());
    }
}

#[test]
fn the_strings_of_a_set_may_span_batches() {
    // The second person ends in the second batch, and the third fills a batch.
    let ends = [8_000, 8_300, 25_000, 25_010];
    let one = |number: u32| Row {
        row: number,
        qty: Some(i64::from(number / 100)),
        ..row(1 + ends.partition_point(|end| *end <= number) as u32, 1, "")
    };
    let rows = Vec::from_iter((0..25_010).map(one));
    let few_each = Vec::from_iter((0..9_000).map(|number| Row {
        ordinal: number / 300,
        ..one(number)
    }));
    for rows in [rows, few_each] {
        let mut world = World::events(&rows);
        world.people.alive = (0..30).collect();
        let sql = "SELECT oneid, CAST(qty AS TEXT) AS value FROM events";
        let spec = world.spec(TagKind::Set, sql);
        let found = block_on(tag_section(
            &world.runtime,
            &spec,
            &world.shard_at(),
            TARGET,
        ));
        assert_eq!(Ok(found.expect(sql).0.bytes), by_value(&world, &spec));
    }
}

#[test]
fn an_outline_finds_the_clock_and_what_cannot_share_a_scan() {
    let world = World::events(&[]);
    for (value, rest, reads_clock, shares) in [
        ("count(*)", "WHERE kind = 'nowhere'", false, true),
        ("count(*)", "WHERE ts < NOW()", true, true),
        ("count(*)", "WHERE ts < CURRENT_TIMESTAMP", true, true),
        ("count(*)", "WHERE day < current_date", true, true),
        ("days_between(max(ts), today())", "", true, true),
        ("count(DISTINCT qty)", "WHERE ts < @as_of", true, true),
        ("count(DISTINCT price)", "", false, false),
        ("first_value(qty ORDER BY ts)", "", false, false),
        (
            "max(age)",
            "JOIN people USING (oneid) WHERE ts < now()",
            true,
            false,
        ),
        (
            "count(*)",
            "WHERE oneid IN (SELECT oneid FROM events)",
            false,
            false,
        ),
    ] {
        let found = outlines(&world, &[aggregate(&world, (TagKind::Int, value, rest))]).remove(0);
        assert_eq!(
            (found.reads_clock, found.scan.is_some()),
            (reads_clock, shares),
            "{rest}"
        );
        assert_eq!(Vec::from_iter(found.reads_tables), ["events"]);
        assert_eq!(
            found.reads_tags.is_some_and(|tags| tags.contains("age")),
            value == "max(age)"
        );
    }
}

#[test]
fn tags_that_are_validated_together_are_valid_alone() {
    let world = World::events(&[]);
    let tables = [table("events", TableKind::Events)];
    let check = |specs: &[TagSpec]| block_on(check_tags_together(&world.runtime, specs, &tables));
    let valid = AGGREGATES.map(|tag| aggregate(&world, tag)).to_vec();
    assert!(check(&valid).iter().all(Option::is_some));
    for invalid in [
        (TagKind::Int, "sum(amount)", ""),
        (TagKind::Int, "count(*)", "WHERE missing = 1"),
        (TagKind::Int, "count(*)", "WHERE qty = CAST('x' AS BIGINT)"),
        (TagKind::Timestamp, "max(coalesce(day, ts))", ""),
    ] {
        let specs = [valid.clone(), vec![aggregate(&world, invalid)]].concat();
        assert_eq!(check(&specs).last(), Some(&None), "{invalid:?}");
    }
}

#[test]
fn a_live_tag_omits_only_the_people_whose_value_does_not_fit() {
    let world = World::events(&[
        row(1, 1, "a"),
        row(2, 2, "a"),
        row(2, 3, "bb"),
        row(2, 4, "c"),
        row(3, 5, "a"),
    ]);
    for (kind, value, rest) in [
        (
            TagKind::Category,
            "repeat(max_by(kind, length(kind)), 600)",
            "GROUP BY oneid",
        ),
        (
            TagKind::Int,
            "9223372036854775806 + count(*)",
            "GROUP BY oneid",
        ),
        (TagKind::Set, "repeat(kind, 600)", ""),
    ] {
        let mut spec = world.spec(
            kind,
            &format!("SELECT oneid, {value} AS value FROM events {rest}"),
        );
        let shard = world.shard_at();
        assert!(block_on(tag_section(&world.runtime, &spec, &shard, TARGET)).is_err());
        spec.omits_unfit = true;
        let (section, _) =
            block_on(tag_section(&world.runtime, &spec, &shard, TARGET)).expect(value);
        assert_eq!((section.stats.rows, section.stats.unfit), (2, 1), "{value}");
    }
}

#[test]
fn simple_tags_read_the_columns_of_their_full_plans() {
    let world = World::events(&[]);
    let tables = [table("events", TableKind::Events)];
    let mut specs = AGGREGATES.map(|tag| aggregate(&world, tag)).to_vec();
    let nested = "WHERE oneid IN (SELECT oneid FROM events WHERE qty > 1)";
    specs.push(aggregate(&world, (TagKind::Int, "count(*)", nested)));
    let mut found = block_on(simple_reads(&world.runtime, &specs, &tables));
    assert_eq!(found.pop(), Some(None));
    for (spec, reads) in specs.iter().zip(found) {
        let full = block_on(check_tag(&world.runtime, spec, &tables, Vec::new()));
        let expected = full.expect("valid").reads_columns.into_iter();
        let expected =
            expected.filter_map(|(_, column)| Some((name("events"), Name::new(&column).ok()?)));
        assert!(
            reads.expect("simple").columns.into_iter().eq(expected),
            "{}",
            spec.sql
        );
    }
}
