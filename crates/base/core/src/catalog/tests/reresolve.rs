//! Only one re-resolution runs at a time, and identity rules cannot change during it.

use super::*;

fn change(log: &mut Log, chain: u64, operation: PeopleOperation) -> Outcome {
    let mut entry = ChangePeople::new(chain, object("journal/5"), [5; 16]);
    entry.operation = Some(operation);
    log.apply(Command::ChangePeople(Box::new(entry)))
}

#[test]
fn resolving_anew_is_begun_and_ended_once_and_counts_in_between() {
    let mut log = Log::new();
    assert_eq!(log.apply(Command::BeginReresolve), Outcome::Done);
    let begun = LogIndex(log.index);
    assert_eq!(
        refusal(log.apply(Command::BeginReresolve)),
        ErrorKind::Conflict
    );
    let people = ReresolvedPeople {
        merged: 2,
        split: 1,
        created: 3,
        changed: 4,
        kept: 0,
    };
    let reresolve = |begun| PeopleOperation::Reresolve { begun, people };
    let other = change(&mut log, 1, reresolve(LogIndex(begun.0 + 1)));
    assert_eq!(refusal(other), ErrorKind::Conflict);
    for chain in 1..=2 {
        assert_eq!(change(&mut log, chain, reresolve(begun)), Outcome::Done);
    }
    let finish = Command::FinishReresolve {
        begun,
        kept: 1,
        population: 12,
    };
    assert_eq!(log.apply(finish.clone()), Outcome::Done);
    assert_eq!(refusal(log.apply(finish)), ErrorKind::Conflict);
    assert_eq!(
        refusal(change(&mut log, 3, reresolve(begun))),
        ErrorKind::Conflict
    );
    let done = log.catalog.reresolution.expect("there was one");
    assert_eq!(done.finished.map(|at| at.0), Some(begun.0 + 5));
    assert_eq!((done.people.merged, done.people.kept), (4, 1));
    // Of the 10 people before, 8 have changed.
    assert_eq!(done.people.unchanged(done.population), 2);
    assert_eq!(log.apply(Command::BeginReresolve), Outcome::Done);
}

#[test]
fn rules_rest_while_people_are_resolved_by_them() {
    let mut log = Log::new();
    let define = |log: &mut Log, chain, priority| {
        let phone = IdentifierType {
            priority,
            ..IdentifierType::new(0, name("phone"), Normalizer::Trim)
        };
        log.apply(Command::Apply(Box::new(ApplyDocuments {
            chain,
            identifiers: vec![phone],
            ..ApplyDocuments::default()
        })))
    };
    assert!(!define(&mut log, 1, 1).is_refusal());
    log.apply(Command::BeginReresolve);
    let begun = LogIndex(log.index);
    assert!(!define(&mut log, 2, 1).is_refusal(), "nothing changes");
    assert_eq!(refusal(define(&mut log, 3, 2)), ErrorKind::Unavailable);
    let (kept, population) = (0, 0);
    log.apply(Command::FinishReresolve {
        begun,
        kept,
        population,
    });
    assert!(!define(&mut log, 3, 2).is_refusal());
}
