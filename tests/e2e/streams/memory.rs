//! Backpressure on a coordinator whose memory for write requests is full.

use anyhow::Result;
use tagma_proto::pb::ingest::v1::{DeadLetter, OpenProducerRequest};
use tagma_tests::harness::{Gates, Server, open_channel, wait_until};
use tokio::runtime::Runtime;

use super::visits::{Ingest, declare, each_once, visits};

#[test]
fn a_load_waits_while_other_writes_fill_the_memory() -> Result<()> {
    let gates = Gates::new()?;
    let point = "commit.before_put";
    let mut server = Server::launch_with(&["--memory=1GiB"], Some(&gates.setting(&[point])))?;
    server.wait_ready()?;
    declare(&server)?;
    let gate = gates.shut(server.process().id(), point)?;
    let until = |name: &str, test: fn(f64) -> bool| {
        wait_until(name, || {
            let value = server.metric(name)?;
            Ok(test(value).then_some(()).ok_or(value.to_string()))
        })
    };
    let runtime = Runtime::new()?;
    let client = server.client().clone();
    let mut ingest = Ingest::new(runtime.block_on(open_channel(client.endpoint().to_owned()))?);
    let opened =
        runtime.block_on(async { ingest.open_producer(OpenProducerRequest::default()).await })?;
    let mut write = visits(1, 0..1);
    write.producer = opened.get_ref().producer;
    write.epoch = opened.get_ref().epoch;
    // A write of 5 MB and its 20 retries all wait for one commit.
    write.rejected = Vec::from_iter((1..=100).map(|source_row| DeadLetter {
        source_row,
        reason: "x".repeat(50_000),
        ..DeadLetter::default()
    }));
    for write in vec![write; 21] {
        let mut ingest = ingest.clone();
        runtime.spawn(async move { ingest.write(write).await.is_ok() });
    }
    until("tagma_write_request_bytes", |bytes| bytes > 105e6)?;

    let rows = String::from_iter((1..40_000).map(|number| format!("C{number},1\n")));
    let file = server.file("visits.csv", &format!("who,n\n{rows}"))?;
    let load = runtime.spawn_blocking(move || client.ask(&["load", &file, "--table=visits"]));
    until("tagma_requests_refused_total", |count| count > 3.0)?;
    drop(gate);
    runtime.block_on(load)??;
    until("tagma_write_request_bytes", |bytes| bytes == 0.0)?;
    each_once(server.client(), 40_000, 1)
}
