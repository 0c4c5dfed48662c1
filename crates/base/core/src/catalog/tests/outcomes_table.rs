//! The built-in outcomes table: when it appears, its name, its schema and its writer.

use super::*;

fn put(log: &mut Log, key: &str) {
    let change = RecordChange::put(key, Expected::Any, "{}".to_owned());
    assert_eq!(
        log.apply(Command::ChangeRecords(vec![change])),
        Outcome::Done
    );
}

fn define(log: &mut Log, table: TableSchema) -> Outcome {
    let documents = ApplyDocuments {
        tables: vec![table],
        ..ApplyDocuments::default()
    };
    log.define(documents)
}

#[test]
fn the_first_channel_creates_a_read_only_table() {
    let mut log = Log::new();
    put(&mut log, "consent/sms");
    assert!(log.catalog.tables.is_empty());
    put(&mut log, "channel/sms");
    let created = LogIndex(log.index);
    put(&mut log, "campaign/wake_up");
    assert_eq!(log.catalog.tables.len(), 1);

    let table = log.catalog.table_at("delivery_outcomes", created);
    let table = table.expect("created").clone();
    // Every coordinator derives the schema by itself, so it must never change.
    let columns = table.columns.iter();
    let columns: Vec<String> = columns
        .map(|column| format!("{} {}", column.name, column.column_type))
        .collect();
    assert_eq!(
        columns.join(", "),
        "ts timestamp, event text, outcome text, reason text, delivery text, campaign text, \
         step int, channel text, variant text, layer text, simulated bool, value float"
    );
    assert_eq!(log.catalog.definitions(), []);
    assert_eq!(refusal(define(&mut log, table)), ErrorKind::Invalid);
}

#[test]
fn a_users_table_keeps_its_name() {
    let mut log = Log::new();
    let own = log.catalog.outcomes_schema();
    std::assert_matches!(define(&mut log, own.clone()), Outcome::Applied(_));
    put(&mut log, "channel/sms");
    let built_in = name("delivery_outcomes_2");
    assert_eq!(log.catalog.outcomes_table, Some(built_in));
    std::assert_matches!(define(&mut log, own), Outcome::Applied(_));
}

#[test]
fn opening_the_writer_fences_the_one_before() {
    let mut log = Log::new();
    let name = "outcomes".to_owned();
    log.apply(Command::OpenProducer { name });
    assert_eq!(
        log.catalog.outcomes_writer(),
        None,
        "a client has no way in"
    );
    for expected in [1, 2] {
        let Outcome::Producer { id, epoch, .. } = log.apply(Command::OpenOutcomesWriter) else {
            panic!("the writer opens");
        };
        assert_eq!((Some(id), epoch), (log.catalog.outcomes_writer(), expected));
    }
}
