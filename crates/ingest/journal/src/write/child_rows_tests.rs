//! Batches of orders and their lines, and the copies that take lines to their orders.

use std::collections::BTreeMap;

use arrow::{
    array::{AsArray, BooleanArray, StringArray},
    datatypes::Date32Type,
};
use bytes::Bytes;
use tagma_cells::{columns::texts, from_ipc, to_ipc};
use tagma_core::{
    LogIndex, RowSeq, ShardId, Term,
    catalog::{Catalog, ProducerId, RELATED_TABLES_LEVEL, RowCopies},
    id::{DETACHED, GUEST_SLOTS, WAITING, guest_shard},
    journal::decode_section,
    row_changes::{HiddenRows, IS_DELETION},
};
use tagma_identity::{HashKey, Rules, Suppression, operate};

use super::*;
use crate::{
    BatchContext, BuiltBatch, DueChildren, ErasedChildren, KeyMap, PlacementHints, Preparer,
    RawWrite, build_batch, parent_key_hashes,
    write::fixture::{self, request},
};

const DOCUMENTS: &str = "
identifier: member
priority: 1
---
identifier: email
normalize: email
priority: 2
---
table: orders
kind: keyed
key: [id]
key_scope: table
time: day
identifiers: {member: member, email: email}
guests: {by: id}
columns: {id: text, day: date}
---
table: lines
key: [line]
parent: {table: orders, on: {order_id: id}}
columns: {line: text, order_id: text}
";

const SHARDS: u16 = 3;
/// 2024-10-04.
const DAY: i32 = 20_000;

/// A stored row of `lines`.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Line {
    name: String,
    order: String,
    shard: ShardId,
    oneid: i64,
    origin: i64,
    day: Option<i32>,
    seq: i64,
    arrival: Option<i64>,
}

struct Shop {
    catalog: Catalog,
    key: HashKey,
    map: IdentityMap,
    keys: KeyMaps,
    /// The last batch's chain number, which is also its log index.
    chain: u64,
    lines: Vec<Line>,
    hidden: HiddenRows,
}

fn stream<const N: usize>(columns: [(&str, ArrayRef); N]) -> Bytes {
    to_ipc(&RecordBatch::try_from_iter(columns).expect("rows")).expect("encoded")
}

/// `lines` as a shard returns them.
fn scanned(lines: &[Line]) -> Bytes {
    let integers = |of: fn(&Line) -> Option<i64>| -> ArrayRef {
        Arc::new(Int64Array::from_iter(lines.iter().map(of)))
    };
    let names = StringArray::from_iter_values(lines.iter().map(|line| &line.name));
    let orders = StringArray::from_iter_values(lines.iter().map(|line| &line.order));
    let days = Date32Array::from_iter(lines.iter().map(|line| line.day));
    let columns: [(&str, ArrayRef); 7] = [
        ("oneid", integers(|line| Some(line.oneid))),
        ("_seq", integers(|line| Some(line.seq))),
        ("_origin", integers(|line| Some(line.origin))),
        ("line", Arc::new(names)),
        ("order_id", Arc::new(orders)),
        (PARENT_TIME, Arc::new(days)),
        (ARRIVAL, integers(|line| line.arrival)),
    ];
    stream(columns)
}

/// A key scan of orders that are not deleted.
fn order_keys(ids: &[&str]) -> Bytes {
    let deletions: ArrayRef = Arc::new(BooleanArray::from(vec![false; ids.len()]));
    let ids: ArrayRef = Arc::new(StringArray::from(ids.to_vec()));
    stream([("id", ids), (IS_DELETION, deletions)])
}

fn copies_of(lines: &[Line]) -> RawWrite {
    RawWrite {
        rows_ipc: scanned(lines),
        copies: Some(CopiedRows {
            of: Some(ProducerId(7)),
            seqs: lines.iter().map(|line| line.seq).collect(),
        }),
        ..request("lines", &[])
    }
}

fn stored_lines(shard: ShardId, index: LogIndex, stream: &[u8]) -> Vec<Line> {
    let rows = from_ipc(Bytes::copy_from_slice(stream)).expect("rows");
    let number = |name: &str, row: usize| {
        let column = numbers(&rows, name).expect("integers");
        column.is_valid(row).then(|| column.value(row))
    };
    let text = |name: &str, row: usize| texts(&rows, name).expect("text").value(row).to_owned();
    let days = rows[PARENT_TIME].as_primitive::<Date32Type>();
    let lines = (0..rows.num_rows()).map(|row| {
        let oneid = number("oneid", row).expect("not null");
        let position = number("_row", row).expect("not null") as u32;
        Line {
            name: text("line", row),
            order: text("order_id", row),
            shard,
            oneid,
            origin: number("_origin", row).unwrap_or(oneid),
            day: days.is_valid(row).then(|| days.value(row)),
            seq: RowSeq::new(index, position).expect("in range").0,
            arrival: number(ARRIVAL, row),
        }
    });
    lines.collect()
}

impl Shop {
    fn new() -> Self {
        let mut catalog = fixture::cluster(SHARDS, "UTC", RELATED_TABLES_LEVEL);
        let mut documents = fixture::documents(DOCUMENTS);
        catalog.inherit(&mut documents);
        fixture::declare(&mut catalog, documents);
        let key = HashKey::from_bytes(&[3; 32]).expect("a key");
        let mut shop = Self {
            map: IdentityMap::empty(key.fingerprint()),
            catalog,
            key,
            keys: KeyMaps::default(),
            chain: 10,
            lines: Vec::new(),
            hidden: HiddenRows::default(),
        };
        let orders = KeyMap::new(&shop.table("orders"), 0).with_places(LogIndex(4));
        let lines = KeyMap::new(&shop.table("lines"), 0);
        shop.keys.insert(orders);
        shop.keys.insert(lines);
        assert!(shop.hints().is_overflowed, "a new map knows no history");
        shop
    }

    fn table(&self, name: &str) -> TableSchema {
        let table = self.catalog.table_at(name, self.catalog.applied);
        table.expect("declared").clone()
    }

    fn hints(&mut self) -> PlacementHints {
        let orders = self.table("orders");
        self.keys.take_hints(&orders.name)
    }

    fn member(&self, value: &str) -> IdentifierHash {
        let number = self.catalog.identifiers["member"].number;
        self.key.hash(number, value.as_bytes())
    }

    fn person(&self, member: &str) -> i64 {
        let origin = self.map.lookup(self.member(member)).expect("readable");
        self.map.forest().root(origin.expect("known").oneid).get()
    }

    fn write(&mut self, table: &str, rows: &[&str]) -> BuiltBatch {
        self.commit(vec![request(table, rows)])
    }

    fn commit(&mut self, requests: Vec<RawWrite>) -> BuiltBatch {
        let preparer = Preparer::new(&self.catalog, &self.key);
        let writes = requests.into_iter().map(|raw| preparer.prepare(raw));
        let mut writes = writes.collect::<Result<Vec<_>>>().expect("prepared");
        self.chain += 1;
        let types = Vec::from_iter(self.catalog.identifiers.values());
        let names = types.iter().map(|one| (one.number, one.name.clone()));
        let mut context = BatchContext {
            placement: self.map.placement(SHARDS).expect("shards"),
            map: self.map.clone(),
            rules: Rules::new(self.catalog.identifiers.values()),
            now_us: 0,
            type_names: names.collect(),
            term: Term(1),
            chain: self.chain,
        };
        let (built, draft) = build_batch(&mut writes, &mut context, &mut self.keys).expect("built");
        let object = draft.encode(&BTreeMap::new()).expect("encoded");
        let index = LogIndex(self.chain);
        self.keys.commit(&BTreeMap::from([(self.chain, index)]));
        if let Some(layer) = built.layer.clone() {
            let next = self.map.index().next();
            self.map.push(next, layer, DAY).expect("pushed");
        }
        for (shard, part) in &object.layout.sections {
            let bytes = &object.bytes[part.offset as usize..][..part.length as usize];
            let section = decode_section(bytes).expect("a section");
            let tables = section.tables.iter();
            for (_, stream) in tables.filter(|(table, _)| table.as_str() == "lines") {
                self.lines.extend(stored_lines(*shard, index, stream));
            }
            let changes = section.row_changes.iter();
            let changes = changes.filter(|change| change.table.as_str() == "lines");
            for change in changes.filter(|_| *shard == ShardId::FIRST) {
                self.hidden.apply(index, change);
            }
        }
        built
    }

    /// The lines in effect, by name.
    fn shown(&self) -> Vec<Line> {
        let outranked = self.hidden.at(LogIndex(self.chain)).outranked().clone();
        let mut lines = self.lines.clone();
        lines.retain(|line| !outranked.contains(line.seq));
        lines.sort_by(|first, second| first.name.cmp(&second.name));
        lines
    }

    /// The `oneid` and day of each line in effect.
    fn places(&self) -> Vec<(i64, Option<i32>)> {
        Vec::from_iter(self.shown().iter().map(|line| (line.oneid, line.day)))
    }

    fn due(&self) -> DueChildren {
        let strays = scanned(&self.shown());
        let lines = self.table("lines");
        let due = self.keys.due_children(&lines, strays, &self.map, &self.key);
        due.expect("examined")
    }

    /// Copies the due lines, and returns their number.
    fn place_due(&mut self) -> u64 {
        let due = self.due();
        let mut lines = self.shown();
        lines.retain(|line| due.rows.contains(&line.seq));
        let built = self.commit(vec![copies_of(&lines)]);
        assert!(self.due().rows.is_empty(), "one round is enough");
        built.requests[0].rows
    }

    fn erase(&mut self, member: &str, orders: &[&str]) {
        let keys = parent_key_hashes(&self.table("orders"), &self.key, order_keys(orders));
        let erasure = operate::Erasure {
            planned_rows: keys.expect("hashed"),
            owners_of: vec![self.member(member)],
            suppression: Some(Suppression::Permanent),
            ..operate::Erasure::default()
        };
        let planned = operate::erase(&self.map, &self.catalog, &erasure, self.map.index());
        let layer = Arc::new(planned.expect("planned").layer);
        let next = self.map.index().next();
        self.map.push(next, layer, DAY).expect("pushed");
    }
}

#[test]
fn a_child_follows_a_parent_of_the_same_batch() {
    let mut shop = Shop::new();
    let orders = [
        "id=1 member=ann day=2024-10-04",
        "id=2 email=a@x.cn day=2024-10-05",
    ];
    let lines = ["line=b order_id=1", "line=x", "line=c order_id=2"];
    let built = shop.commit(vec![
        request("lines", &["line=a order_id=1"]),
        request("orders", &orders),
        request("lines", &lines),
        request("orders", &["id=3 member=ann email=a@x.cn day=2024-10-06"]),
    ]);
    assert_eq!((built.requests[2].rows, built.requests[2].rejected), (2, 1));
    let ann = shop.person("ann");
    let expected = [(WAITING, None), (ann, Some(DAY)), (ann, Some(DAY + 1))];
    assert_eq!(shop.places(), expected);
    let shown = shop.shown();
    assert_ne!(shown[2].origin, ann, "it keeps its order's origin");
    assert_eq!(shown[2].seq, shown[1].seq + 2, "the dead letter is between");
    assert_eq!(shop.due().rows, [shown[0].seq]);
}

#[test]
fn copies_take_children_wherever_their_parent_goes() {
    let mut shop = Shop::new();
    shop.write("lines", &["line=a order_id=1"]);
    let arrival = shop.shown()[0].seq;
    assert_eq!((shop.due().waiting, shop.due().rows.len()), (1, 0));
    shop.hints();

    let built = shop.write("orders", &["id=1 day=2024-10-04", "id=2 email=nonsense"]);
    assert_eq!((built.guests[0].rows, built.requests[0].rejected), (1, 1));
    assert!(shop.hints().has_new_keys);
    assert_eq!(shop.place_due(), 1);
    let guest = shop.shown().remove(0);
    assert!(GUEST_SLOTS.contains(&guest.oneid));
    assert_eq!(guest.shard, guest_shard(guest.oneid, SHARDS));

    shop.write("orders", &["id=1 member=ann day=2024-10-04"]);
    assert_eq!(Vec::from_iter(shop.hints().old_origins), [guest.oneid]);
    assert_eq!(shop.place_due(), 1);
    let ann = shop.person("ann");
    assert_eq!(shop.places(), [(ann, Some(DAY))]);

    shop.hints();
    shop.write("orders", &["id=1 member=ann day=2024-10-04"]);
    assert_eq!(shop.hints(), PlacementHints::default());
    shop.write("orders", &["id=1 member=ann day=2024-10-05"]);
    assert_eq!(Vec::from_iter(shop.hints().old_origins), [ann]);
    assert_eq!(shop.place_due(), 1);
    assert_eq!(shop.places(), [(ann, Some(DAY + 1))]);

    shop.write("orders", &["id=1 _deleted=true"]);
    assert_eq!(shop.place_due(), 1);
    assert_eq!(shop.places(), [(DETACHED, None)]);
    assert_eq!(shop.due().detached, 1);

    shop.hints();
    shop.write("orders", &["id=1 member=bob day=2024-10-04"]);
    assert!(shop.hints().has_revived_keys);
    assert_eq!(shop.place_due(), 1);
    assert_eq!(shop.places(), [(shop.person("bob"), Some(DAY))]);
    assert_eq!(shop.shown()[0].arrival, Some(arrival));

    shop.write("lines", &["line=a _deleted=true"]);
    assert!(shop.shown().is_empty());
}

#[test]
fn a_copy_of_an_outranked_row_is_skipped() {
    let mut shop = Shop::new();
    let lines = ["line=a order_id=1", "line=b order_id=1"];
    shop.write("lines", &lines);
    let originals = shop.shown();
    shop.write("orders", &["id=1 member=ann day=2024-10-04"]);
    let built = shop.commit(vec![
        request("lines", &["line=a order_id=2"]),
        copies_of(&originals),
        copies_of(&originals),
    ]);
    let rows = Vec::from_iter(built.requests.iter().map(|request| request.rows));
    assert_eq!(rows, [1, 1, 0]);
    let of = Some(ProducerId(7));
    assert_eq!(
        built.copies,
        [1, 2].map(|request| RowCopies { request, of })
    );
    assert_eq!((built.tables[0].rows, built.suppressed.len()), (1, 0));
    let expected = [(WAITING, None), (shop.person("ann"), Some(DAY))];
    assert_eq!(shop.places(), expected);
}

#[cfg(feature = "failpoints")]
#[test]
fn known_bug_copies_outranked_children_is_found() {
    let test = a_copy_of_an_outranked_row_is_skipped;
    tagma_core::known_bug::is_found("bug.copies_outranked_children", test);
}

#[test]
fn children_of_a_suppressed_key_are_dropped() {
    let mut shop = Shop::new();
    let orders = [
        "id=1 member=ann day=2024-10-04",
        "id=2 member=ann day=2024-10-04",
    ];
    shop.write("orders", &orders);
    shop.write("orders", &["id=2 member=bob day=2024-10-04"]);
    shop.write("lines", &["line=a order_id=1", "line=c order_id=3"]);
    shop.erase("ann", &["1", "2"]);
    let expected = DueChildren {
        waiting: 1,
        ..DueChildren::default()
    };
    assert_eq!(shop.due(), expected, "the purge takes her own line");

    // The next dump also has an order of hers that was never stored, and a line without a key.
    let lines = [
        "line=d order_id=1",
        "line=b order_id=2",
        "line=e order_id=3",
        "order_id=1",
    ];
    let built = shop.commit(vec![
        request("orders", &["id=3 member=ann day=2024-10-04"]),
        request("lines", &lines),
    ]);
    assert_eq!(built.suppressed, [(0, 1), (1, 3)]);
    assert_eq!((built.requests[1].rows, built.requests[1].rejected), (1, 0));
    let shown = shop.shown();
    assert_eq!(shown[1].oneid, shop.person("bob"));
    let expected = DueChildren {
        has_suppressed: true,
        ..DueChildren::default()
    };
    assert_eq!(shop.due(), expected);

    let orders = shop.table("orders");
    let mut erased = ErasedChildren::new(&orders, &shop.table("lines"), &shop.map, &shop.key);
    erased.add_children(scanned(&shown)).expect("read");
    erased.add_live_parents(order_keys(&["2"])).expect("read");
    assert_eq!(erased.finish(), [shown[0].seq, shown[2].seq]);
}

#[test]
fn a_refresh_moves_only_the_winner_that_it_names() {
    let mut shop = Shop::new();
    let orders = [
        "id=1 member=ann day=2024-10-04",
        "id=2 member=bob day=2024-10-04",
    ];
    shop.write("orders", &orders);
    let winner = RowSeq::new(LogIndex(shop.chain), 0).expect("in range").0;
    shop.write("lines", &["line=a order_id=1"]);
    let ann = shop.person("ann");
    let bob = shop.person("bob");
    let orders = shop.table("orders").name;
    for (seq, moved) in [(winner - 1, Vec::new()), (winner, vec![ann])] {
        shop.hints();
        let columns: [(&str, ArrayRef); 5] = [
            ("oneid", Arc::new(Int64Array::from(vec![bob]))),
            ("_seq", Arc::new(Int64Array::from(vec![seq]))),
            ("_origin", Arc::new(Int64Array::from(vec![bob]))),
            ("id", Arc::new(StringArray::from(vec!["1"]))),
            ("day", Arc::new(Date32Array::from(vec![DAY]))),
        ];
        let refreshed = shop.keys.refresh_places(&orders, stream(columns));
        refreshed.expect("refreshed");
        assert_eq!(Vec::from_iter(shop.hints().old_origins), moved);
    }
    assert_eq!(shop.keys.places_through(&orders), Some(LogIndex(4)));
    shop.keys.finish_refresh(&orders, LogIndex(12));
    assert_eq!(shop.keys.places_through(&orders), Some(LogIndex(12)));
    assert_eq!(shop.place_due(), 1);
    assert_eq!(shop.places(), [(bob, Some(DAY))]);
}

#[test]
fn a_client_cannot_set_the_internal_columns() {
    let shop = Shop::new();
    let arrivals: ArrayRef = Arc::new(Int64Array::from(vec![1]));
    let columns = RawWrite {
        rows_ipc: stream([(ARRIVAL, arrivals)]),
        ..request("lines", &[])
    };
    let single = request("lines", &["line=a order_id=1 _parent_time=2024-10-04"]);
    for raw in [columns, single] {
        let prepared = Preparer::new(&shop.catalog, &shop.key).prepare(raw);
        assert_eq!(prepared.expect_err("rejected").kind(), ErrorKind::Invalid);
    }
}
