//! A topic becomes a table: what is a row, what is none, and brokers that come and go.

use anyhow::Result;
use serde_json::json;
use tagma_tests::harness::{Server, wait_until};

use super::broker::{Broker, exclusive};
use super::source::{stands_at_the_end, start, totals, until_end};
use super::visits::{declare, each_once, producer};

/// People of a topic.
const PEOPLE: u64 = 500;

fn message(person: u64) -> String {
    json!({"who": format!("C{person}"), "n": person, "page": null}).to_string()
}

#[test]
fn messages_are_rows_dead_letters_or_nothing_each_once() -> Result<()> {
    let _lock = exclusive();
    let server = Server::start()?;
    declare(&server)?;
    let mut broker = Broker::start(1, "visits", 2)?;
    for person in 0..PEOPLE {
        broker.send((person % 2) as i32, Some(&message(person)))?;
        if person % 100 == 7 {
            broker.send(0, Some("{\"who\":"))?;
            broker.send(1, None)?;
        }
    }
    broker.flush()?;
    let report = until_end(&broker, server.client())?;
    stands_at_the_end(&broker, &report)?;
    let counts = (&report["rows"], &report["rejected"], &report["skipped"]);
    assert_eq!(counts, (&PEOPLE.into(), &5.into(), &5.into()), "{report}");
    let index = report["index"].as_u64().unwrap_or_default();
    each_once(server.client(), PEOPLE, index)?;

    // Nothing is new: nothing is done.
    let again = until_end(&broker, server.client())?;
    stands_at_the_end(&broker, &again)?;
    assert_eq!(again["rows"], 0, "{again}");
    let listed = producer(server.client(), "kafka/main/visits/0/visits")?;
    assert_eq!(listed["position"], broker.sent[&0].to_string(), "{listed}");
    assert_eq!(listed["rejected"], 5, "{listed}");
    Ok(())
}

#[test]
fn brokers_that_go_and_come_back_and_leaders_that_move_lose_nothing() -> Result<()> {
    let _lock = exclusive();
    let server = Server::start()?;
    declare(&server)?;
    let mut broker = Broker::start(2, "moving", 2)?;
    broker.mock().partition_leader("moving", 0, Some(1))?;
    broker.mock().partition_leader("moving", 1, Some(2))?;
    let mut source = start(&broker, server.client(), server.folder())?;
    let mut person = 0;
    let mut send = |broker: &mut Broker, count: u64| {
        broker.reconnect()?;
        for _ in 0..count {
            broker.send((person % 2) as i32, Some(&message(person)))?;
            person += 1;
        }
        broker.flush()?;
        wait_until("all messages are taken", || {
            let (rows, _) = totals(server.client())?;
            Ok(if rows == person {
                Ok(())
            } else {
                Err(format!("{rows} rows of {person}"))
            })
        })
    };
    send(&mut broker, 100)?;
    broker.mock().broker_down(2)?;
    broker.mock().broker_up(2)?;
    send(&mut broker, 100)?;
    broker.mock().partition_leader("moving", 0, Some(2))?;
    send(&mut broker, 100)?;
    broker.mock().broker_down(1)?;
    send(&mut broker, 100)?;
    broker.mock().broker_up(1)?;
    broker.mock().partition_leader("moving", 1, Some(1))?;
    send(&mut broker, 100)?;
    source.check_running()?;
    source.stop()?;
    let report = until_end(&broker, server.client())?;
    stands_at_the_end(&broker, &report)?;
    assert_eq!(report["rows"], 0, "SIGTERM left nothing untaken: {report}");
    each_once(server.client(), PEOPLE, 0)
}
