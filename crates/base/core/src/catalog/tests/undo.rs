//! Undoing loads, and the `_seq` ranges of their rows.

use super::{
    batches::{close_load, load_state},
    *,
};

fn open(log: &mut Log, content: &str) -> LoadState {
    open_as(log, content, "m", "")
}

fn open_as(log: &mut Log, content: &str, mapping: &str, directory: &str) -> LoadState {
    let open = OpenLoad {
        table: name("orders"),
        mapping: mapping.into(),
        content: content.into(),
        file: format!("{directory}{content}.csv"),
        bytes: 1,
    };
    load_state(log.apply(Command::OpenLoad(open)))
}

struct World {
    log: Log,
    chain: u64,
}

impl World {
    fn new() -> Self {
        Self {
            log: Log::new(),
            chain: 0,
        }
    }

    /// Applies a batch of requests, each as (producer, sequence, rows, dead letters).
    fn take(&mut self, requests: &[(ProducerId, u64, u64, u64)]) -> u64 {
        let requests = requests.iter().map(|request| BatchRequest {
            producer: request.0,
            epoch: 1,
            sequence: request.1,
            rows: request.2,
            rejected: request.3,
            created: 0,
        });
        let requests: Vec<BatchRequest> = requests.collect();
        let rows = requests.iter().map(|request| request.rows).sum();
        let Command::Batch(mut one) = batch(self.chain + 1, 0, requests) else {
            panic!("no batch");
        };
        one.created.clear();
        one.tables = vec![TableRows {
            table: name("orders"),
            rows,
            bytes: 10 * rows,
            has_deletions: false,
        }];
        assert!(!self.log.apply(Command::Batch(one)).is_refusal());
        self.chain += 1;
        self.log.index
    }

    fn close(&mut self, load: &LoadState, sequences: u64) {
        let close = close_load(load, sequences);
        assert!(!self.log.apply(close).is_refusal());
    }

    fn change(&mut self, operation: PeopleOperation) -> Outcome {
        let mut entry = ChangePeople::new(self.chain + 1, object("journal/5"), [5; 16]);
        entry.operation = Some(operation);
        let outcome = self.log.apply(Command::ChangePeople(Box::new(entry)));
        self.chain += u64::from(!outcome.is_refusal());
        outcome
    }

    fn ranges(&self, load: &LoadState) -> Vec<(i64, i64)> {
        let load = self.log.catalog.producers[&load.producer].load.as_ref();
        let ranges = load.and_then(|load| load.rows_at.as_ref());
        ranges.into_iter().flatten().copied().collect()
    }
}

fn seq(index: u64, row: i64) -> i64 {
    (index << crate::limits::ROW_BITS).cast_signed() + row
}

#[test]
fn rows_of_a_load_are_one_range_for_as_long_as_nobody_else_writes() {
    let mut world = World::new();
    let (a, b) = (open(&mut world.log, "a"), open(&mut world.log, "b"));
    let first = world.take(&[(a.producer, 1, 5, 1), (a.producer, 2, 3, 0)]);
    world.log.apply(Command::Barrier);
    let second = world.take(&[(a.producer, 3, 2, 0), (b.producer, 1, 4, 0)]);
    let third = world.take(&[
        (b.producer, 2, 0, 7),
        (a.producer, 4, 0, 0),
        (a.producer, 5, 1, 0),
    ]);
    assert_eq!(
        world.ranges(&a),
        [
            (seq(first, 0), seq(second, 2)),
            (seq(third, 7), seq(third, 8))
        ]
    );
    assert_eq!(world.ranges(&b), [(seq(second, 2), seq(third, 7))]);
}

#[test]
fn a_load_is_undone_once_and_its_file_is_another_load_then() {
    let mut world = World::new();
    let (a, b) = (open(&mut world.log, "a"), open(&mut world.log, "b"));
    world.take(&[(a.producer, 1, 5, 1), (b.producer, 1, 3, 0)]);
    let retract = |load: &LoadState| PeopleOperation::Retract {
        load: load.producer,
    };
    let unknown = PeopleOperation::Retract {
        load: ProducerId(99),
    };
    assert_eq!(refusal(world.change(unknown)), ErrorKind::NotFound);
    world.log.apply(Command::OpenProducer { name: "s".into() });
    let stream = PeopleOperation::Retract {
        load: ProducerId(3),
    };
    assert_eq!(refusal(world.change(stream)), ErrorKind::Invalid);

    world.close(&a, 1);
    std::assert_matches!(world.change(retract(&a)), Outcome::People(_));
    let undone = world.log.index;
    assert_eq!(world.log.catalog.rows_of(&name("orders")).rows, 3);
    let again = world.change(retract(&a));
    let Outcome::Refused(refused) = again else {
        panic!("{again:?}");
    };
    assert!(
        refused.message.contains(&format!("index {undone}")),
        "{refused}"
    );
    let anew = open(&mut world.log, "a");
    assert_ne!(anew.producer, a.producer);
    assert!(!anew.finished);
    let row = crate::RowSeq(world.ranges(&a)[0].0);
    let known = world
        .log
        .catalog
        .undone_with(row)
        .map(|undone| undone.index);
    assert_eq!(known, Some(LogIndex(undone)));
    let other = crate::RowSeq(world.ranges(&b)[0].0);
    assert_eq!(world.log.catalog.undone_with(other), None);

    let people = SettledPeople {
        gone: 2,
        ..SettledPeople::default()
    };
    let settle = |load: &LoadState| PeopleOperation::Settle {
        load: load.producer,
        people,
    };
    let floor = LogIndex(world.log.index);
    world.log.apply(Command::AdvanceFloor { to: floor });
    assert_eq!(world.log.catalog.oldest_kept(), floor);
    assert_eq!(world.log.catalog.oldest_stored(), LogIndex(undone - 1));
    assert_eq!(refusal(world.change(settle(&b))), ErrorKind::Conflict);
    assert_eq!(world.change(settle(&a)), Outcome::Done);
    assert_eq!(world.change(settle(&a)), Outcome::Done);
    let load = a.producer;
    let finish = |kept| Command::FinishUndo { load, kept };
    assert_eq!(world.log.apply(finish(1)), Outcome::Done);
    let settled = LogIndex(world.log.index);
    assert_eq!(refusal(world.log.apply(finish(0))), ErrorKind::Conflict);
    let load = world.log.catalog.producers[&load].load.as_ref();
    let undone = load.and_then(|load| load.undone).expect("undone");
    assert_eq!(undone.settled, Some(settled));
    assert_eq!((undone.people.gone, undone.people.kept), (4, 1));
    assert!(world.log.catalog.pending_undos.is_empty());
    assert_eq!(world.log.catalog.oldest_stored(), floor);
}

#[test]
fn a_load_that_is_not_complete_is_undone_and_its_sender_fenced() {
    let mut world = World::new();
    let a = open(&mut world.log, "a");
    world.take(&[(a.producer, 1, 5, 1)]);
    let retract = PeopleOperation::Retract { load: a.producer };
    assert_eq!(
        refusal(world.change(retract.clone())),
        ErrorKind::Conflict,
        "as older versions do, until all coordinators know better"
    );
    world.log.apply(Command::RaiseLevel { level: 1 });
    std::assert_matches!(world.change(retract), Outcome::People(_));
    let late = BatchRequest {
        producer: a.producer,
        epoch: a.epoch,
        sequence: 2,
        rows: 1,
        rejected: 0,
        created: 0,
    };
    let late = batch(world.chain + 1, 0, vec![late]);
    assert_eq!(refusal(world.log.apply(late)), ErrorKind::Conflict);
    let close = close_load(&a, 1);
    assert_eq!(refusal(world.log.apply(close)), ErrorKind::Conflict);
    assert_eq!(world.log.catalog.rows_of(&name("orders")).rows, 0);
}

fn declare(world: &mut World) -> Outcome {
    let text = "table: orders\nkind: reference\nkey: [id]";
    let mut documents = crate::document::parse_documents(text, "t.yaml").expect("valid");
    let crate::document::Document::Table(table) = documents.remove(0) else {
        panic!("not a table");
    };
    let outcome = world.log.apply(Command::Apply(Box::new(ApplyDocuments {
        chain: world.chain + 1,
        tables: vec![table],
        ..Default::default()
    })));
    world.chain += u64::from(!outcome.is_refusal());
    outcome
}

fn delete(checked: LogIndex) -> PeopleOperation {
    PeopleOperation::DeleteTable(Box::new(DeleteTable {
        table: name("orders"),
        checked,
        tag_labels: Default::default(),
        tags: Vec::new(),
    }))
}

#[test]
fn a_deleted_table_keeps_its_name_until_it_is_dropped() {
    let mut world = World::new();
    let missing = world.change(delete(world.log.catalog.defined));
    assert_eq!(refusal(missing), ErrorKind::NotFound);
    assert!(!declare(&mut world).is_refusal());
    let defined = world.log.catalog.defined;
    let load = open(&mut world.log, "a");
    world.take(&[(load.producer, 1, 5, 0)]);
    assert_eq!(refusal(world.change(delete(defined))), ErrorKind::Conflict);
    world.close(&load, 1);
    let outdated = world.change(delete(LogIndex::ZERO));
    assert_eq!(refusal(outdated), ErrorKind::Conflict);

    assert!(!world.change(delete(defined)).is_refusal());
    assert!(world.log.catalog.table_at("orders", defined).is_none());
    assert_eq!(refusal(declare(&mut world)), ErrorKind::Conflict);
    let drop = PeopleOperation::DropTable(DropTable {
        deletion: TableDeletion::id(world.chain),
        kept: 0,
        identifier_types: Vec::new(),
    });
    assert!(!world.change(drop.clone()).is_refusal());
    let dropped = LogIndex(world.log.index);
    assert!(world.change(drop).is_refusal());

    assert!(!declare(&mut world).is_refusal());
    let catalog = &world.log.catalog;
    let orders = name("orders");
    assert_eq!(catalog.table_generation(&orders, catalog.applied), dropped);
    assert_eq!(catalog.rows_of(&orders).rows, 0);
    assert_ne!(open(&mut world.log, "a").producer, load.producer);
}

#[test]
fn a_table_in_the_trash_frees_its_name_and_returns_with_its_loads() {
    let mut world = World::new();
    assert!(!declare(&mut world).is_refusal());
    let load = open(&mut world.log, "a");
    world.take(&[(load.producer, 1, 5, 0)]);
    world.close(&load, 1);
    let PeopleOperation::DeleteTable(table) = delete(world.log.catalog.defined) else {
        unreachable!("it makes a deletion");
    };
    assert!(
        !world
            .change(PeopleOperation::TrashTable(table))
            .is_refusal()
    );
    let stored = crate::catalog::TrashedTable::stored_name(world.chain);
    let undo = PeopleOperation::Retract {
        load: load.producer,
    };
    assert_eq!(refusal(world.change(undo)), ErrorKind::Conflict);

    assert!(!declare(&mut world).is_refusal());
    let second = open(&mut world.log, "a");
    assert_ne!(second.producer, load.producer);
    world.take(&[(second.producer, 1, 2, 0)]);
    world.close(&second, 1);
    let restore = PeopleOperation::RestoreTable(stored);
    assert_eq!(refusal(world.change(restore.clone())), ErrorKind::Conflict);
    let PeopleOperation::DeleteTable(table) = delete(world.log.catalog.defined) else {
        unreachable!("it makes a deletion");
    };
    assert!(
        !world
            .change(PeopleOperation::TrashTable(table))
            .is_refusal()
    );

    assert!(!world.change(restore).is_refusal());
    let catalog = &world.log.catalog;
    let orders = name("orders");
    assert_eq!(
        catalog.table_generation(&orders, catalog.applied),
        LogIndex::ZERO
    );
    assert_eq!(open(&mut world.log, "a").producer, load.producer);
}

impl World {
    /// Replaces the table `dumps` times by a load of 50 rows, `hours` apart, and advances the floor
    /// after each.
    fn replace_repeatedly(&mut self, dumps: u64, hours: i64) {
        for _ in 0..dumps {
            self.log.catalog.stamp += hours * 3_600_000_000;
            let load = open(&mut self.log, &format!("{:064}", self.chain));
            self.take(&Vec::from_iter(
                (1..=10).map(|sequence| (load.producer, sequence, 5, 0)),
            ));
            self.close(&load, 10);
            let catalog = &mut self.log.catalog;
            catalog.producers[&load.producer]
                .load
                .as_mut()
                .expect("a load")
                .stored_bytes = 1 << 20;
            catalog.table_rows[&name("orders")].bytes += 1 << 20;
            let planned = self
                .log
                .catalog
                .plan_replacement(&name("orders"), &[load.producer]);
            let replace = PeopleOperation::Replace(Box::new(planned.expect("possible")));
            assert!(!self.change(replace).is_refusal());
            let to = LogIndex(self.log.index);
            assert_eq!(self.log.apply(Command::AdvanceFloor { to }), Outcome::Done);
        }
    }
}

#[test]
fn old_dumps_leave_the_catalog_and_an_added_file_stays_known() {
    for (level, hours, dumps_kept) in [(7, 24, 400), (7, 1, 450), (6, 24, 450)] {
        let mut world = World::new();
        world.log.catalog.level = level;
        let document = "table: orders\nkind: attributes\nidentifiers: {id: id}";
        let orders = name("orders");
        let history = world.log.catalog.tables.entry(orders.clone()).or_default();
        history.set(
            LogIndex(1),
            crate::document::declared_tables(document).pop(),
        );
        let added = open(&mut world.log, "added");
        world.take(&[(added.producer, 1, 3, 0)]);
        world.close(&added, 1);
        world.replace_repeatedly(450, hours);

        let catalog = world.log.catalog.clone();
        assert_eq!(catalog.producers.len() as u64, 1 + dumps_kept);
        assert_eq!(catalog.producer_names.len(), catalog.producers.len());
        assert_eq!(catalog.rows_of(&orders).rows, 3 + 50 * dumps_kept);
        assert_eq!(catalog.rows_of(&orders).bytes >> 20, dumps_kept);
        // The `_seq` ranges of removed loads are kept, so that deleting the table undoes them too.
        assert_eq!(catalog.loaded_rows(&orders).len(), 451);
        assert!(
            catalog
                .load_ids(&orders)
                .into_iter()
                .eq((1..=451).map(ProducerId))
        );
        let is_trimmed = catalog
            .producers
            .values()
            .all(|load| load.recorded.is_empty());
        assert_eq!(is_trimmed, level == 7);
        assert!(open(&mut world.log, "added").finished);
        assert_eq!(open(&mut world.log, "new").producer, ProducerId(452));

        for load in (452 - dumps_kept..452).map(ProducerId) {
            assert!(!world.change(PeopleOperation::Retract { load }).is_refusal());
        }
        let first_kept = catalog.producers[&ProducerId(52)].first_index;
        let expected = if dumps_kept == 400 {
            seq(first_kept.0, 0)
        } else {
            0
        };
        assert_eq!(world.log.catalog.replaced_before(&orders, None), expected);
    }
}

#[test]
fn old_loads_are_folded_and_their_files_stay_known() {
    let mut world = World::new();
    world.log.catalog.level = 7;
    for number in 0..10_100 {
        let load = open_as(&mut world.log, &number.to_string(), "m", "day=1/");
        world.take(&[(load.producer, 1, 3, 0)]);
        world.close(&load, 1);
    }
    let ranges = world.log.catalog.loaded_rows(&name("orders"));
    assert_eq!(ranges.len(), 10_100);
    for (days, records) in [(1, 10_100), (30, 10_001)] {
        world.log.catalog.stamp += days * crate::time::MICROS_PER_DAY;
        let to = LogIndex(world.log.index);
        assert_eq!(world.log.apply(Command::AdvanceFloor { to }), Outcome::Done);
        assert_eq!(world.log.catalog.producers.len(), records);
        assert_eq!(world.log.catalog.loaded_rows(&name("orders")), ranges);
    }
    let again = open(&mut world.log, "7");
    assert_eq!((again.finished, again.rows), (true, 300));
    assert!(world.log.catalog.undoable(again.producer).is_err());
    assert_eq!(again.producer, ProducerId(1));
    assert_eq!(open(&mut world.log, "new").producer, ProducerId(10_101));
    for (mapping, directory, is_known) in [
        ("other", "copy/day=1/", true),
        ("other", "", true),
        ("other", "day=2/", false),
        ("dump".repeat(20).as_str(), "day=1/", false),
    ] {
        let load = open_as(&mut world.log, "7", mapping, directory);
        assert_eq!(load.finished, is_known, "{mapping} {directory}");
    }
    let summary = world.log.catalog.load_summary(&name("orders"));
    let (_, summary) = summary.expect("a summary");
    assert!(summary.has_folded_file("day=1/7.csv", 1));
    assert!(!summary.has_folded_file("day=1/7.csv", 2));
    let ids = world.log.catalog.load_ids(&name("orders"));
    assert!((1..=10_100).all(|id| ids.contains(&ProducerId(id))));

    // Deleting the table undoes the rows of all its loads, whether summarized or not.
    let open = world.log.catalog.producers.iter();
    let open = open.filter(|(_, one)| one.load.as_ref().is_some_and(|load| !load.finished));
    for load in Vec::from_iter(open.map(|(id, _)| *id)) {
        assert!(!world.change(PeopleOperation::Retract { load }).is_refusal());
    }
    assert!(!declare(&mut world).is_refusal());
    let undone_at = |world: &World, row: i64| {
        let undone = world.log.catalog.undone_with(crate::id::RowSeq(row));
        undone.map(|undone| undone.index.0)
    };
    assert_eq!(undone_at(&world, ranges[7].0), None);
    assert!(!world.change(delete(world.log.catalog.defined)).is_refusal());
    for (start, end) in [ranges[7], ranges[10_099]] {
        assert_eq!(undone_at(&world, start), Some(world.log.index));
        assert_eq!(undone_at(&world, end), None);
    }
    assert!(world.log.catalog.loaded_rows(&name("orders")).is_empty());
}

#[test]
fn copies_belong_to_the_load_of_their_originals() {
    let mut world = World::new();
    let lines = open(&mut world.log, "lines");
    let other = open(&mut world.log, "other");
    let first = world.take(&[(lines.producer, 1, 5, 0)]);
    world.close(&lines, 1);
    let second = world.take(&[(other.producer, 1, 1, 0)]);
    let request = |sequence, rows| BatchRequest::from((other.producer, 1, sequence, rows, 0, 0));
    let requests = vec![request(2, 2), request(3, 4), request(4, 3)];
    let Command::Batch(mut entry) = batch(world.chain + 1, 0, requests) else {
        panic!("no batch");
    };
    let copies = |request, of| RowCopies {
        request,
        of: Some(of),
    };
    entry.copies = vec![copies(0, lines.producer), copies(1, ProducerId(999))];
    entry.guests = vec![RequestGuests {
        request: 2,
        rows: 2,
    }];
    let entry = Command::Batch(entry);
    assert!(!world.log.apply(entry).is_refusal());
    let third = world.log.index;
    assert_eq!(
        world.ranges(&lines),
        [
            (seq(first, 0), seq(first, 5)),
            (seq(third, 0), seq(third, 2))
        ]
    );
    // Copies of child rows from an unknown load count for the producer that wrote them.
    assert_eq!(
        world.ranges(&other),
        [
            (seq(second, 0), seq(second, 1)),
            (seq(third, 2), seq(third, 9))
        ]
    );
    let producers = &world.log.catalog.producers;
    assert_eq!(producers[&lines.producer].rows, 5);
    assert_eq!(producers[&lines.producer].last_index, LogIndex(first));
    assert_eq!(producers[&other.producer].guests, 2);
}
