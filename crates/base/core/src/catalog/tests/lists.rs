//! Static lists: concurrent changes conflict, lists in use stay, and old versions expire.

use super::{definitions::with_segments, *};

fn keep(text: &str, replaces: Option<&str>, key: &str) -> Command {
    Command::KeepList(Box::new(KeepList {
        name: name(text),
        replaces: replaces.map(str::to_owned),
        list: KeptList::new(object(key), 2, 0),
    }))
}

#[test]
fn a_list_changes_only_from_what_it_is() {
    let mut log = Log::new();
    assert_eq!(
        refusal(log.apply(keep("a", Some("x"), "y"))),
        ErrorKind::NotFound
    );
    assert_eq!(log.apply(keep("a", None, "1")), Outcome::Done);
    assert_eq!(
        refusal(log.apply(keep("a", None, "2"))),
        ErrorKind::AlreadyExists
    );
    assert_eq!(log.apply(keep("a", Some("1"), "2")), Outcome::Done);
    assert_eq!(
        refusal(log.apply(keep("a", Some("1"), "3"))),
        ErrorKind::Conflict
    );
    let at = |index| {
        log.catalog
            .list_at("a", LogIndex(index))
            .map(|l| &l.entries.key[..])
    };
    assert_eq!([2, 3, 5].map(at), [None, Some("1"), Some("2")]);
    assert_eq!(
        log.catalog.list_at("a", LogIndex(5)).map(|l| l.changed),
        Some(5_000)
    );
}

#[test]
fn a_frozen_segment_never_changes() {
    let mut log = Log::new();
    let Command::KeepList(mut frozen) = keep("a", None, "1") else {
        panic!("another command");
    };
    frozen.list.frozen = Some(Frozen {
        label: None,
        partner: None,
        index: LogIndex(1),
        as_of: crate::id::AsOf(7),
        expr: "TRUE".to_owned(),
    });
    assert_eq!(log.apply(Command::KeepList(frozen)), Outcome::Done);
    assert_eq!(
        refusal(log.apply(keep("a", Some("1"), "2"))),
        ErrorKind::Conflict
    );
}

#[test]
fn a_list_that_is_used_stays_and_a_segment_names_only_what_is_there() {
    let mut log = Log::new();
    let to = |text: &str| Expr::Not(Box::new(Expr::List(name(text))));
    let apply = |chain| with_segments(chain, vec![segment("customers", to("staff"))]);
    assert_eq!(refusal(log.apply(apply(1))), ErrorKind::Invalid);
    log.apply(keep("staff", None, "1"));
    assert!(!log.apply(apply(1)).is_refusal());
    let delete = |text| Command::DeleteList { name: name(text) };
    let Outcome::Refused(used) = log.apply(delete("staff")) else {
        panic!("it is used");
    };
    assert!(used.message.contains("customers"), "{}", used.message);
    log.apply(Command::DeleteSegment {
        name: name("customers"),
    });
    assert_eq!(log.apply(delete("staff")), Outcome::Done);
    assert_eq!(refusal(log.apply(delete("staff"))), ErrorKind::NotFound);
    let end = log.catalog.applied;
    assert!(log.catalog.list_at("staff", LogIndex(end.0 - 2)).is_some());
    log.apply(Command::AdvanceFloor { to: end });
    assert!(log.catalog.lists.is_empty());
}

#[test]
fn the_object_of_an_expired_version_is_garbage_within_its_term_from_level_4() {
    let keys = ["replaced", "deleted", "current", "uncommitted"].map(|n| format!("list/1/{n}"));
    for (level, is_kept) in [(3, true), (4, false)] {
        let mut log = Log::new();
        log.catalog.level = level;
        log.apply(keep("a", None, &keys[0]));
        log.apply(keep("b", None, &keys[1]));
        log.apply(keep("a", Some(keys[0].as_str()), &keys[2]));
        log.apply(Command::DeleteList { name: name("b") });
        let needed = |log: &Log| {
            let needed = Needed::new(&log.catalog, Term(1));
            keys.each_ref().map(|key| needed.is_needed(key))
        };
        assert_eq!(needed(&log), [true; 4], "older indexes are readable");
        let to = LogIndex(log.index);
        log.apply(Command::AdvanceFloor { to });
        assert_eq!(needed(&log), [is_kept, is_kept, true, true]);
    }
}
