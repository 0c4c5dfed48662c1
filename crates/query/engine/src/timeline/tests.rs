//! Compares blocks with plain rows, and the pruned search with a search of each person's full rows.

use tagma_core::segment::{
    FunnelMode, FunnelRule, FunnelSearch, Moment, SequencePattern, SequenceSearch,
};

use super::*;
use crate::chunk::ChunkSet;
use crate::testing::{Random, for_seeds};

const SECOND: i64 = 1_000_000;

#[derive(Debug, Clone, Copy)]
struct Event {
    position: u16,
    time: i64,
    arrival: i64,
    code: u16,
}

fn encoded(events: &[Event]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let positions = Vec::from_iter(events.iter().map(|event| event.position));
    let times = Vec::from_iter(events.iter().map(|event| event.time));
    let codes = Vec::from_iter(events.iter().map(|event| event.code));
    encode_block(&positions, &times, &codes, &mut bytes);
    bytes
}

#[test]
fn a_block_returns_its_rows_at_every_width() {
    for_seeds(300, |random| {
        let (unit, bits) = (*random.pick(&[1, 1_000, SECOND]), random.below(64));
        let reach = (i64::MAX >> bits) / unit;
        let events = (0..random.between(1, 70)).map(|row| Event {
            position: row as u16 * 900,
            time: random.between(-reach, reach) * unit,
            arrival: 0,
            code: random.below(1 << (bits % 17)) as u16,
        });
        let events = Vec::from_iter(events);
        let bytes = encoded(&events);
        assert!(bytes.len() <= Block::max_bytes(events.len()));
        assert!(Block::parse(&bytes[..bytes.len() - 1], events.len()).is_none());
        let block = Block::parse(&bytes, events.len()).expect("a block");
        for (row, event) in events.iter().enumerate() {
            let read = (block.position(row), block.time(row), block.code(row));
            assert_eq!(read, (event.position, event.time, event.code.into()));
        }
    });
}

#[test]
fn a_time_filter_selects_the_rows_within_its_bounds() {
    for_seeds(400, |random| {
        let (unit, reach) = (
            *random.pick(&[1, 1_000, SECOND]),
            (1 << random.below(28)) - 1,
        );
        let count = *random.pick(&[1, 63, 64, 700, 9_001]);
        let events = Vec::from_iter((0..count).map(|row| Event {
            position: row as u16 / 2 * 9,
            time: random.between(-reach, reach) * unit,
            arrival: 0,
            code: 0,
        }));
        let [first, last] = [i64::MIN, i64::MAX].map(|open| {
            let near = random.pick(&events).time + random.between(-1, 1);
            *random.pick(&[near, near, near, open, open / -2])
        });
        let filter = RowFilter {
            by_code: vec![RowFilter::SELECTED],
            times: TimeRange { first, last },
            timed_conditions: Vec::new(),
        };
        let rows = random.below(count / 2 + 1) as usize..(count - random.below(2)) as usize;
        let (bytes, mut selected, mut people) = (encoded(&events), vec![7], ChunkSet::default());
        let block = Block::parse(&bytes, events.len()).expect("a block");
        filter.select(&block, rows.clone(), &mut selected);
        let expected = rows.filter(|row| (first..=last).contains(&events[*row].time));
        assert!(
            expected
                .clone()
                .eq(selected.iter().map(|row| *row as usize))
        );
        block.add_people(&selected, &mut people);
        let mut positions = Vec::from_iter(expected.map(|row| events[row].position));
        positions.dedup();
        assert!(people.iter().eq(positions));
    });
}

fn random_matcher(random: &mut Random) -> (Matcher, bool) {
    if random.one_in(2) {
        let patterns = [
            "(?1)(?2)",
            "(?1)(?t<=30)(?2)",
            "(?1)(?t<0)(?2)",
            "(?1).(?t<=40)(?2)(?t<20)(?3)",
            ".(?1)(?t<=30)(?2).",
            "(?3)(?t>300)(?1)",
            "(?1)(?t==0)(?2).*(?1)",
        ];
        let pattern: &&str = random.pick(&patterns);
        let pattern = SequencePattern::parse(pattern).expect("a pattern");
        return (Matcher::Sequence(SequenceSearch::new(&pattern)), false);
    }
    let modes = FunnelMode::NAMES.map(|(_, mode)| mode).into_iter();
    let rule = FunnelRule {
        modes: modes.filter(|_| random.one_in(3)).collect(),
        window: *random.pick(&[0, 7, 60, 5_000]),
        gap: random.one_in(3).then_some(20),
    };
    let funnel = FunnelSearch::new(&rule, 3);
    (Matcher::Funnel(funnel), rule.sees_others())
}

/// Random events in five parts: three for index blocks, and two for scanned batches. The first
/// people have most of the rows.
fn random_parts(random: &mut Random, rows: i64) -> Vec<Vec<Event>> {
    let mut parts = vec![Vec::new(); 5];
    let seconds = *random.pick(&[20, 400, 20_000]);
    for arrival in 0..rows {
        let people = *random.pick(&[2, 20, rows as u64 / 6]);
        parts[random.below(5) as usize].push(Event {
            position: random.below(people) as u16,
            time: random.between(-seconds, seconds) * SECOND,
            arrival,
            code: random.below(7) as u16,
        });
    }
    for part in &mut parts {
        part.sort_by_key(|event| (event.position, event.time));
    }
    parts
}

fn searched(search: &mut TimelineSearch, parts: &[Vec<Event>], filter: &RowFilter) -> Vec<u8> {
    let bytes = Vec::from_iter(parts[..3].iter().map(|part| encoded(part)));
    let indexed = bytes.iter().zip(parts).map(|(bytes, part)| IndexedRows {
        block: Block::parse(bytes, part.len()).expect("a block"),
        filter,
    });
    let indexed = Vec::from_iter(indexed);
    for event in parts[3..].iter().flatten() {
        if let Some(conditions) = filter.conditions(event.code.into(), event.time) {
            let (position, arrival) = ([event.position.into()], [event.arrival]);
            search.add_scanned(&[0], &position, &[event.time], &[conditions], &arrival);
        }
    }
    let (mut levels, mut matched) = (vec![0; 65_536], ChunkSet::default());
    let mut space = Workspace::default();
    for (positions, _) in search.ranges(&indexed, 65_536) {
        search.search(&indexed, positions, &mut space, &mut levels, &mut matched);
        for tied in space.tied_rows() {
            *tied.arrival = parts[tied.block][tied.row].arrival;
        }
        search.finish_tied(&mut space, &mut levels, &mut matched);
    }
    let with_level = (0..=u16::MAX).filter(|position| levels[usize::from(*position)] > 0);
    assert!(matched.iter().eq(with_level));
    levels
}

#[test]
fn pruning_and_late_arrivals_change_no_level() {
    for_seeds(400, |random| {
        let rows = if random.one_in(50) { 150_000 } else { 2_000 };
        let parts = random_parts(random, rows);
        let (mut matcher, sees_others) = random_matcher(random);
        let excluded = FunnelSearch::EXCLUDED * u64::from(random.one_in(2));
        let selected = [1, 1, 2, 4, 3, excluded].map(|bits| bits | RowFilter::SELECTED);
        let since = |second| TimeRange {
            first: second * SECOND,
            ..TimeRange::ALL
        };
        let filter = RowFilter {
            by_code: selected.into_iter().chain([0]).collect(),
            times: *random.pick(&[TimeRange::ALL, since(-15)]),
            timed_conditions: Vec::from_iter(random.one_in(3).then(|| (1, since(0)))),
        };
        let min_level = random.between(1, matcher.max_level().into()) as u8;
        let mut search = TimelineSearch::new(matcher.clone(), min_level, sees_others);
        let rarest = 1 << random.below(3);
        search.order_anchors(|condition| u64::from(condition != rarest));
        let levels = searched(&mut search, &parts, &filter);
        let mut events = parts.concat();
        events.sort_by_key(|event| (event.position, event.time, event.arrival));
        let mut expected = vec![0; 65_536];
        let (mut by_person, mut matched) = (vec![0; 65_536], ChunkSet::default());
        for own in events.chunk_by(|a, b| a.position == b.position) {
            let moments = own.iter().filter_map(|&Event { time, code, .. }| {
                let conditions = filter.conditions(code.into(), time)?;
                (conditions != 0 || sees_others).then_some(Moment { time, conditions })
            });
            let moments = Vec::from_iter(moments);
            search.search_person(own[0].position, &moments, &mut by_person, &mut matched);
            let level = match &mut matcher {
                Matcher::Sequence(sequence) => sequence.finds(&moments).into(),
                Matcher::Funnel(funnel) => funnel.level(&moments) as u8,
            };
            expected[usize::from(own[0].position)] = if level < min_level { 0 } else { level };
        }
        assert!(levels == expected, "{matcher:?} from level {min_level}");
        assert!(by_person == expected, "{matcher:?} by person");
    });
}
