//! Batches that are built after an erasure, from requests that were prepared before it or after.

use std::{collections::BTreeMap, sync::Arc};

use arrow::array::{ArrayRef, AsArray, Int64Array, StringArray, TimestampMicrosecondArray};
use tagma_core::{
    OneId, RowSeq, ShardId, Term,
    catalog::MIN_SERVING_LEVEL,
    journal::decode_section,
    row_changes::{RowSet, ScannedRows},
    time::MICROS_PER_DAY,
};
use tagma_identity::{Rules, operate};

use super::*;
use crate::{
    BatchContext, BuiltBatch, DeadRow, KeyMap, KeyMaps, KeyReader, PlannedSearch, Preparer,
    RawWrite, ReplayedLetters, StoredDeadLetter, build_batch,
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
table: visits
kind: events
time: at
event: action
keep_ids: true
identifiers: {member: member, email: email}
columns: {at: timestamp, action: text, member: text, email: text, note: text}
---
table: profiles
kind: attributes
identifiers: {member: member, email: email}
columns: {note: text, joined_at: timestamp, updated_at: timestamp}
---
table: patients
kind: attributes
time: updated_at
identifiers: {member: member, email: email}
columns: {joined_at: timestamp, updated_at: timestamp}
---
table: orders
kind: keyed
key: [id]
key_scope: table
time: day
version: changed
identifiers: {member: member}
columns: {id: text, day: date, changed: timestamp, note: text}
---
table: accounts
kind: keyed
key: [member]
key_scope: table
keep_ids: true
identifiers: {member: member}
columns: {member: text, note: text}
";

/// 2024-10-04, whose noon in UTC is the cutoff.
const TODAY: i32 = 20_000;
const NOON: i64 = (TODAY as i64 * 2 + 1) * MICROS_PER_DAY / 2;
const OLDER: Suppression = Suppression::Before(NOON);
const OLD: &str = "at=2024-10-04T11:59:59Z";
const NEW: &str = "at=2024-10-04T12:00:00Z";

struct Cluster {
    catalog: Catalog,
    key: HashKey,
    map: IdentityMap,
    /// It starts at midnight after the cutoff.
    now_us: i64,
}

/// What a batch did, and its object's bytes as text.
struct Written {
    built: BuiltBatch,
    bytes: String,
    reread: Vec<(i64, i64)>,
}

impl Written {
    /// Rows, dead letters, dropped rows and new people.
    fn counts(&self) -> [u64; 4] {
        let request = self.built.requests[0];
        let dropped = self.built.suppressed.first().map_or(0, |(_, rows)| *rows);
        [request.rows, request.rejected, dropped, request.created]
    }
}

impl Cluster {
    /// Ann and Bob each have a member number and an email address.
    fn new() -> Self {
        let mut catalog = fixture::cluster(1, "Asia/Shanghai", MIN_SERVING_LEVEL);
        fixture::declare(&mut catalog, fixture::documents(DOCUMENTS));
        let key = HashKey::from_bytes(&[3; 32]).expect("a key");
        let map = IdentityMap::empty(key.fingerprint());
        let mut cluster = Self {
            catalog,
            key,
            map,
            now_us: NOON + MICROS_PER_DAY / 2,
        };
        let people = ["member=ann email=ann@x.cn", "member=bob email=bob@x.cn"];
        assert_eq!(cluster.write("profiles", &people).counts(), [2, 0, 0, 2]);
        cluster
    }

    fn without_ann(suppression: Suppression) -> Self {
        let mut cluster = Self::new();
        cluster.erase_ann(Some(suppression));
        cluster
    }

    fn hash(&self, kind: &str, value: &str) -> IdentifierHash {
        let number = self.catalog.identifiers[kind].number;
        self.key.hash(number, value.as_bytes())
    }

    fn person(&self, kind: &str, value: &str) -> Option<OneId> {
        let origin = self.map.lookup(self.hash(kind, value)).expect("readable");
        origin.map(|origin| origin.oneid)
    }

    fn erase_ann(&mut self, suppression: Option<Suppression>) {
        self.erase_ann_with(suppression, Vec::new());
    }

    fn erase_ann_with(&mut self, suppression: Option<Suppression>, rows: Vec<IdentifierHash>) {
        let erasure = operate::Erasure {
            planned_rows: rows,
            owners_of: vec![self.hash("member", "ann")],
            suppression,
            ..operate::Erasure::default()
        };
        let planned = operate::erase(&self.map, &self.catalog, &erasure, self.map.index());
        let (index, layer) = (self.map.index().next(), planned.expect("planned").layer);
        self.map.push(index, layer.into(), TODAY).expect("pushed");
    }

    fn prepare(&self, raw: RawWrite) -> PreparedWrite {
        let prepared = Preparer::new(&self.catalog, &self.key).prepare(raw);
        prepared.expect("prepared")
    }

    fn write(&mut self, table: &str, rows: &[&str]) -> Written {
        self.commit(self.prepare(request(table, rows)))
    }

    fn commit(&mut self, write: PreparedWrite) -> Written {
        let types = || self.catalog.identifiers.values();
        let mut context = BatchContext {
            placement: self.map.placement(1).expect("a shard"),
            map: self.map.clone(),
            rules: Rules::new(types()),
            now_us: self.now_us,
            type_names: types().map(|one| (one.number, one.name.clone())).collect(),
            term: Term(1),
            chain: 2,
        };
        let mut keys = KeyMaps::default();
        keys.insert(KeyMap::new(write.table(), 0));
        let (built, draft) = build_batch(&mut [write], &mut context, &mut keys).expect("built");
        let object = draft.encode(&BTreeMap::new()).expect("encoded");
        if let Some(layer) = built.layer.clone() {
            let index = self.map.index().next();
            self.map.push(index, layer, TODAY).expect("pushed");
        }
        let reread = object.layout.sections.iter().flat_map(|(_, part)| {
            let bytes = &object.bytes[part.offset as usize..][..part.length as usize];
            decode_section(bytes).expect("a section").reread
        });
        Written {
            reread: reread.collect(),
            bytes: String::from_utf8_lossy(&object.bytes).into_owned(),
            built,
        }
    }

    fn visit(&mut self, time: &str, rest: &str) -> Written {
        self.write("visits", &[&format!("{time} {rest}")])
    }
}

#[test]
fn a_write_that_was_prepared_before_the_erasure_loses_only_the_erased_rows() {
    let mut cluster = Cluster::new();
    let rows = [
        "member=ann note=secret",
        "member=bob note=public",
        "member=new email=ANN@x.cn note=secret",
        "member=cai",
    ];
    let write = cluster.prepare(request("profiles", &rows));
    cluster.erase_ann(Some(OLDER));
    let written = cluster.commit(write);
    assert_eq!(written.counts(), [2, 0, 2, 1]);
    assert!(written.bytes.contains("public") && !written.bytes.contains("secret"));
    assert_eq!(cluster.person("member", "new"), None);
}

#[test]
fn a_newer_row_brings_a_person_back_and_older_rows_stay_out() {
    let mut cluster = Cluster::without_ann(OLDER);
    assert_eq!(cluster.visit(OLD, "member=ann").counts(), [0, 0, 1, 0]);
    let planned = "at=2025-01-01T00:00:00Z";
    assert_eq!(cluster.visit(planned, "member=ann").counts(), [0, 0, 1, 0]);
    let rows = ["member=ann", &format!("{NEW} member=ann"), "member=ann"];
    assert_eq!(cluster.write("visits", &rows).counts(), [1, 0, 2, 1]);
    assert_eq!(cluster.visit(OLD, "member=ann").counts(), [0, 0, 1, 0]);
    let undated = cluster.write("profiles", &["member=ann", "email=ann@x.cn"]);
    assert_eq!(undated.counts(), [0, 0, 2, 0], "they may be her old rows");
}

#[test]
fn an_undated_row_gets_in_only_as_a_new_sign_up() {
    for (has_returned, row, is_kept) in [
        (true, "member=ann note=changed updated_NEW", false),
        (true, "member=ann joined_OLD updated_NEW", false),
        (true, "member=ann email=new@x.cn", false),
        (true, "member=new email=ann@x.cn joined_OLD", false),
        (true, "member=ann note=rejected joined_at=never", false),
        (true, "member=ann joined_NEW", true),
        (true, "member=new email=ann@x.cn", true),
        (false, "member=ann joined_NEW", false),
        (false, "member=new email=ann@x.cn", false),
        (false, "member=new email=ann@x.cn joined_NEW", true),
    ] {
        let mut cluster = Cluster::without_ann(OLDER);
        if has_returned {
            cluster.visit(NEW, "member=ann email=ann@x.cn action=refund");
        }
        let row = row.replace("NEW", NEW).replace("OLD", OLD);
        let expected = if is_kept { [1, 0, 0] } else { [0, 0, 1] };
        for _night in 0..2 {
            let counts = cluster.write("profiles", &[&row]).counts();
            assert_eq!(counts[..3], expected, "{has_returned}: {row}");
        }
    }
}

#[test]
fn a_later_change_does_not_restore_an_erased_account() {
    let mut cluster = Cluster::without_ann(OLDER);
    for (joined, expected) in [(OLD, [0, 0, 1, 0]), (NEW, [1, 0, 0, 1])] {
        let row = format!("member=ann joined_{joined} updated_{NEW}");
        assert_eq!(cluster.write("patients", &[&row]).counts(), expected);
    }
}

#[test]
fn a_row_with_only_a_date_of_change_needs_a_new_identifier() {
    let mut cluster = Cluster::without_ann(OLDER);
    let closed = format!("member=ann email=ann@x.cn updated_{NEW}");
    assert_eq!(cluster.write("patients", &[&closed]).counts(), [0, 0, 1, 0]);
    cluster.visit(NEW, "member=ann action=refund");
    assert_eq!(cluster.write("patients", &[&closed]).counts(), [0, 0, 1, 0]);
    for (changed, expected) in [(OLD, [0, 0, 1, 0]), (NEW, [1, 0, 0, 1])] {
        let row = format!("member=new email=ann@x.cn updated_{changed}");
        assert_eq!(cluster.write("patients", &[&row]).counts(), expected);
    }
}

/// Ann's visits with one action at one time, as a shard or a source has them.
fn visit_of_ann(cluster: &Cluster, action: &str, time_us: i64) -> RecordBatch {
    let ann = cluster.person("member", "ann").map_or(0, OneId::get);
    let at = TimestampMicrosecondArray::from(vec![time_us]).with_timezone("UTC");
    let columns: [(&str, ArrayRef); 4] = [
        ("oneid", Arc::new(Int64Array::from(vec![ann]))),
        ("at", Arc::new(at)),
        ("action", Arc::new(StringArray::from(vec![action]))),
        ("member", Arc::new(StringArray::from(vec!["ann"]))),
    ];
    RecordBatch::try_from_iter(columns).expect("rows")
}

#[test]
fn a_stored_appointment_stays_out_after_its_date_and_a_visit_at_that_time_counts() {
    let mut cluster = Cluster::new();
    let search = PlannedSearch {
        people: RowSet::default(),
        map: cluster.map.clone(),
        key: cluster.key.clone(),
        cutoff_us: NOON,
        from: 0,
    };
    let mut readers = search.readers(&cluster.catalog).expect("readers");
    let scans = readers.iter_mut().filter_map(|reader| reader.next_scan());
    let starts = Vec::from_iter(scans.map(|scan| match scan.rows {
        ScannedRows::Planned { earliest, .. } => (scan.table.name.to_string(), earliest),
        other => panic!("{other:?}"),
    }));
    let tomorrow = i64::from(TODAY) + 1;
    assert_eq!(
        starts,
        [
            ("orders".into(), tomorrow),
            ("patients".into(), NOON),
            ("visits".into(), NOON)
        ]
    );
    let stored = visit_of_ann(&cluster, "book", NOON + 10 * MICROS_PER_DAY);
    let mut visits = readers.pop().expect("a reader");
    let stored = tagma_cells::to_ipc(&stored).expect("encoded");
    visits.add(stored).expect("read");
    cluster.erase_ann_with(Some(OLDER), visits.finish().into_iter().collect());

    cluster.now_us += 20 * MICROS_PER_DAY;
    let at = "at=2024-10-14T12:00:00Z";
    let booked = [
        "member=ann action=book",
        "email=ann@x.cn action=book note=no_show",
    ];
    for row in booked {
        assert_eq!(cluster.visit(at, row).counts(), [0, 0, 1, 0], "{row}");
    }
    let came = cluster.visit(at, "member=ann action=visit");
    assert_eq!(came.counts(), [1, 0, 0, 1]);
    assert_eq!(cluster.visit(at, booked[0]).counts(), [0, 0, 1, 0]);
}

#[test]
fn a_row_that_arrived_before_its_date_never_brings_a_person_back() {
    let mut cluster = Cluster::without_ann(OLDER);
    let (in_an_hour, time_us) = ("at=2024-10-05T01:00:00Z", cluster.now_us + 3_600_000_000);
    let is_skipped = |cluster: &Cluster| {
        let table = cluster.catalog.table_at("visits", cluster.catalog.applied);
        let (table, rows) = (
            table.expect("a table"),
            visit_of_ann(cluster, "book", time_us),
        );
        let filter = SuppressionFilter::new(&cluster.map, cluster.now_us);
        let previewed = filter.preview(&cluster.catalog, &cluster.key, table, &rows);
        previewed.expect("previewed").1[0]
    };
    assert!(!is_skipped(&cluster), "a connector sends it once");
    // The first date is in the future, and the version is after the erasure.
    let order = ["id=1 member=ann day=2024-10-06 changed=2024-10-04T13:00:00Z"];
    for _day in 0..3 {
        let written = cluster.visit(in_an_hour, "member=ann action=book");
        assert_eq!(written.counts(), [0, 0, 1, 0]);
        assert_eq!(cluster.write("orders", &order).counts(), [0, 0, 1, 0]);
        assert!(is_skipped(&cluster));
        cluster.now_us += MICROS_PER_DAY;
    }
    // The source's clock is a minute ahead.
    let came = cluster.visit("at=2024-10-08T00:01:00Z", "member=ann action=book");
    assert_eq!(came.counts(), [1, 0, 0, 1]);
    let written = cluster.visit(in_an_hour, "member=ann action=book");
    assert_eq!(
        written.counts(),
        [1, 0, 0, 0],
        "it is a row of the new person"
    );
}

#[test]
fn the_mode_decides_about_new_and_old_rows() {
    let mut permanent = Cluster::without_ann(Suppression::Permanent);
    assert_eq!(permanent.visit(NEW, "member=ann").counts(), [0, 0, 1, 0]);
    let mut none = Cluster::new();
    none.erase_ann(None);
    assert_eq!(none.visit(OLD, "member=ann").counts(), [1, 0, 0, 1]);
}

#[test]
fn a_row_is_new_only_if_all_of_its_dates_are() {
    let mut cluster = Cluster::without_ann(OLDER);
    for (dates, is_kept) in [
        ("day=2024-10-01 changed=2024-10-05T00:00:00Z", false),
        ("day=2024-10-05 changed=2024-10-01T00:00:00Z", false),
        ("day=2024-10-04", false),
        // It starts at 16:00 UTC of the day before.
        ("day=2024-10-05", true),
    ] {
        let written = cluster.write("orders", &[&format!("id=1 member=ann {dates}")]);
        assert_eq!(written.counts()[0], u64::from(is_kept), "{dates}");
    }
}

#[test]
fn a_row_of_a_living_person_loses_only_the_suppressed_identifier() {
    let mut cluster = Cluster::without_ann(Suppression::Permanent);
    let written = cluster.visit(OLD, "member=bob email=ann@x.cn note=kept");
    assert_eq!(written.counts(), [1, 0, 0, 0]);
    assert!(written.bytes.contains("kept") && !written.bytes.contains("ann@"));
    assert_eq!(cluster.person("email", "ann@x.cn"), None);
    let weaker = cluster.visit(NEW, "member=ann email=bob@x.cn");
    assert_eq!(weaker.counts(), [0, 0, 1, 0]);
    let same_batch = cluster.write("visits", &["member=dan", "member=dan email=ann@x.cn"]);
    assert_eq!(same_batch.counts(), [2, 0, 0, 1]);
}

#[test]
fn a_deletion_brings_no_person_back_and_stores_no_values() {
    let mut cluster = Cluster::without_ann(OLDER);
    let accounts = ["member=ann _deleted=1", "member=bob note=secret _deleted=1"];
    let written = cluster.write("accounts", &accounts);
    assert_eq!(written.counts(), [1, 0, 1, 0]);
    assert!(written.bytes.contains("bob") && !written.bytes.contains("secret"));
    let written = cluster.write("profiles", &["member=ann _deleted=1"]);
    assert_eq!(written.counts(), [0, 0, 1, 0]);
}

#[test]
fn rejected_rows_that_name_an_erased_person_are_dropped() {
    let mut cluster = Cluster::without_ann(OLDER);
    for (original, is_dropped) in [
        (r#"{"member":"ann","at":"never"}"#, true),
        (r#"{"member":"ann","at":"2024-10-05T00:00:00Z"}"#, true),
        (r#"{"email":"bob@x.cn; Ann@X.cn"}"#, true),
        (r#"{"user":{"id":"ann"}}"#, true),
        (r#"{"member":"bob","note":"ann"}"#, false),
        ("7,ann,too,many,fields", true),
        ("请联系ann@x.cn。", true),
        ("7,anne,joann@x.cn", false),
    ] {
        let mut raw = request("visits", &[]);
        raw.rejected = vec![DeadRow {
            source_row: 1,
            reason: "wrong".into(),
            original: original.to_owned(),
        }];
        let dropped = u64::from(is_dropped);
        let counts = cluster.commit(cluster.prepare(raw)).counts();
        assert_eq!(counts, [0, 1 - dropped, dropped, 0], "{original}");
    }
}

#[test]
fn a_short_number_is_an_identifier_only_in_its_column_or_the_first_field() {
    let cluster = Cluster::new();
    let scanner = IdentifierScanner::new(&cluster.catalog.identifiers, &cluster.key);
    let table = cluster.catalog.table_at("visits", cluster.catalog.applied);
    for (original, member, is_named) in [
        (r#"{"member":42.0}"#, "42", true),
        (r#"{"note":42}"#, "42", false),
        ("\"42\",x", "42", true),
        ("x,42", "42", false),
        ("x,42000", "42000", true),
    ] {
        let named = scanner.in_text(table, original);
        let is_found = named.contains(&cluster.hash("member", member));
        assert_eq!(is_found, is_named, "{original}");
    }
}

#[test]
fn a_replay_removes_the_dead_letters_that_it_drops() {
    let mut cluster = Cluster::without_ann(OLDER);
    let letter = |(number, original): (i64, &str)| {
        let letter = StoredDeadLetter {
            shard: ShardId::new(1).expect("a shard"),
            source_row: 1,
            reason: "old".to_owned(),
            original: original.to_owned(),
        };
        (RowSeq(number), letter)
    };
    let letters = [
        (3, r#"{"member":"ann"}"#),
        (5, r#"{"member":"ann","at":"never"}"#),
        (7, r#"{"member":"bob"}"#),
    ];
    let mut raw = request("visits", &[]);
    raw.letters = Some(ReplayedLetters {
        of: None,
        source: "a.csv".to_owned(),
        letters: letters.into_iter().map(letter).collect(),
    });
    let written = cluster.commit(cluster.prepare(raw));
    assert_eq!(written.counts(), [1, 0, 2, 0]);
    assert_eq!(written.reread, [(3, 4), (5, 6), (7, 8)]);
}

#[test]
fn rows_that_are_addressed_to_an_erased_oneid_are_dropped_in_every_mode() {
    let mut cluster = Cluster::new();
    let people = ["ann", "bob"].map(|name| cluster.person("member", name).expect("known"));
    cluster.erase_ann(None);
    let mut raw = request("profiles", &["note=secret", "note=public"]);
    raw.people = Some(people.to_vec());
    let written = cluster.commit(cluster.prepare(raw));
    assert_eq!(written.counts(), [1, 0, 1, 0]);
    assert!(written.bytes.contains("public") && !written.bytes.contains("secret"));
}

#[test]
fn a_comparison_sees_the_rows_that_a_write_would_store() {
    let cluster = Cluster::without_ann(OLDER);
    let texts = |values: [&str; 3]| -> ArrayRef { Arc::new(StringArray::from(values.to_vec())) };
    let rows = RecordBatch::try_from_iter_with_nullable([
        ("member", texts(["ann", "bob", "bob"]), true),
        ("email", texts(["ann@x.cn", "ann@x.cn", "bob@x.cn"]), true),
    ]);
    let table = cluster.catalog.table_at("visits", cluster.catalog.applied);
    let (table, rows) = (table.expect("a table"), rows.expect("rows"));
    let filter = SuppressionFilter::new(&cluster.map, cluster.now_us);
    let previewed = filter.preview(&cluster.catalog, &cluster.key, table, &rows);
    let (rows, dropped) = previewed.expect("previewed");
    assert_eq!(dropped, [true, false, false]);
    let emails = Vec::from_iter(rows["email"].as_string::<i32>().iter().skip(1));
    assert_eq!(emails, [None, Some("bob@x.cn")]);
}
