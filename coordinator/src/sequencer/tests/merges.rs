//! Tests of merges that the rows of a batch cause.

use tagma_core::{OneId, ShardId, Term, catalog::PeopleList, journal::decode_section};
use tagma_identity::Rules;
use tagma_journal::{BatchContext, KeyMaps, PreparedWrite, build_batch};

use super::{
    desk::Desk,
    tables::{prepare, raw, text},
};

/// A table whose rows can have two identifiers.
const CONTACTS: &str = "identifier: mail
---
table: contacts
kind: events
identifiers: {phone: phone, mail: mail}
columns: {page: text}
";

fn contact(desk: &Desk, sequence: u64, phone: Option<&str>) -> PreparedWrite {
    let columns = vec![
        ("phone", text(&[phone])),
        ("mail", text(&[Some("ann@example.com")])),
        ("page", text(&[Some("home")])),
    ];
    let catalog = desk.node.raft.catalog();
    let raw = raw(desk, "contacts", sequence, columns);
    prepare(desk, &catalog, raw).expect("prepared")
}

#[tokio::test]
async fn who_is_merged_away_lives_until_the_rows_have_moved() {
    let desk = Desk::open().await;
    desk.define(CONTACTS).await.expect("defined");
    for write in [desk.prepare(1, &["100"]), contact(&desk, 2, None)] {
        let written = desk.handle.write(write).await;
        assert_eq!(written.expect("taken").created, 1);
    }
    let (catalog, map) = (desk.node.raft.catalog(), desk.directory.snapshot());
    let types = || catalog.identifiers.values();
    let mut ground = BatchContext {
        placement: map.placement(2).expect("two shards"),
        map,
        rules: Rules::new(types()),
        now_us: catalog.stamp,
        type_names: types().map(|t| (t.number, t.name.clone())).collect(),
        term: Term(1),
        chain: catalog.chain + 1,
    };
    let mut joining = [contact(&desk, 3, Some("100"))];
    let built = build_batch(&mut joining, &mut ground, &mut KeyMaps::default());
    let (built, draft) = built.expect("built");
    let object = draft.encode(&Default::default()).expect("encoded");
    let loser = OneId::new(ShardId::new(2).expect("a shard"), 0);
    assert_eq!(built.decided, PeopleList::new([loser]));
    for (shard, part) in &object.layout.sections {
        let range = part.offset as usize..(part.offset + part.length) as usize;
        let section = decode_section(&object.bytes[range]).expect("a section");
        let people = section.people;
        assert_eq!((people.absorbed, people.left), (vec![], vec![]), "{shard}");
    }
    desk.close().await;
}

#[cfg(feature = "failpoints")]
#[test]
fn known_bug_people_buried_before_their_rows_move_is_found() {
    let test = who_is_merged_away_lives_until_the_rows_have_moved;
    tagma_core::known_bug::is_found("bug.buries_before_rows_move", test);
}
