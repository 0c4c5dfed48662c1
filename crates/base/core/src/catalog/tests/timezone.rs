//! The cluster's time zone changes only while no table exists.

use super::*;

fn set(log: &mut Log, zone: &str) -> Outcome {
    let zone = zone.to_owned();
    log.apply(Command::SetTimezone { zone })
}

#[test]
fn earlier_indexes_keep_their_zone() {
    let mut log = Log::new();
    assert_eq!(set(&mut log, "Asia/Tokyo"), Outcome::Done);
    assert_eq!(set(&mut log, "Asia/Shanghai"), Outcome::Done);
    let restored = log.catalog.restored("other");
    let zones = [1, 2, 3, 4].map(|index| restored.zone_at(LogIndex(index)));
    assert_eq!(
        zones,
        ["UTC", "Asia/Tokyo", "Asia/Shanghai", "Asia/Shanghai"]
    );
}

#[test]
fn a_table_fixes_the_zone_but_a_channel_does_not() {
    let mut log = Log::new();
    let channel = RecordChange::put("channel/a", Expected::Any, "{}".to_owned());
    log.apply(Command::ChangeRecords(vec![channel]));
    assert!(log.catalog.outcomes_table.is_some());
    assert_eq!(set(&mut log, "Asia/Shanghai"), Outcome::Done);

    let text = "table: t\nkind: reference\nkey: [a]\ncolumns: {a: text}\n";
    let documents = ApplyDocuments {
        tables: crate::document::declared_tables(text),
        ..ApplyDocuments::default()
    };
    assert!(!log.define(documents).is_refusal());
    assert!(!log.catalog.can_change_zone());
    assert!(set(&mut log, "UTC").is_refusal());
    assert_eq!(set(&mut log, "Asia/Shanghai"), Outcome::Done);
    assert_eq!(log.catalog.zone_at(log.catalog.applied), "Asia/Shanghai");
}
