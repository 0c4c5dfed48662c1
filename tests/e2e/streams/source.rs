//! `tagma stream kafka` as a process of its own.

use std::path::Path;

use anyhow::{Result, ensure};
use serde_json::Value;
use tagma_tests::harness::{Client, Process, Program};

use super::broker::Broker;

/// Arguments of the verb, without those that all verbs have.
pub(super) fn arguments(broker: &Broker) -> Vec<String> {
    let addresses = broker.addresses();
    let arguments = [
        "stream",
        "kafka",
        "--brokers",
        &addresses,
        "--topic",
        broker.topic,
        "--table",
        "visits",
        "--id",
        "crm_id=who",
        "--linger",
        "20ms",
    ];
    arguments.map(str::to_owned).to_vec()
}

/// Starts it, to run until it is stopped.
pub(super) fn start(broker: &Broker, client: &Client, folder: &Path) -> Result<Process> {
    let mut arguments = arguments(broker);
    arguments.extend(["--endpoint".to_owned(), client.endpoint().to_owned()]);
    let program = Program::new("tagma stream kafka", arguments, folder.join("stream.log"));
    Process::start(&program, None)
}

/// Runs it until the ends that the partitions have now: its report.
pub(super) fn until_end(broker: &Broker, client: &Client) -> Result<Value> {
    let mut arguments = arguments(broker);
    arguments.push("--until-end".to_owned());
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    client.ask(&arguments)
}

/// Every partition stands behind its last message, as the report says.
pub(super) fn stands_at_the_end(broker: &Broker, report: &Value) -> Result<()> {
    let partitions = report["partitions"].as_array().cloned().unwrap_or_default();
    ensure!(partitions.len() == broker.sent.len(), "{report}");
    for ((number, sent), standing) in broker.sent.iter().zip(&partitions) {
        ensure!(standing["partition"] == *number, "{report}");
        ensure!(
            standing["position"] == *sent,
            "{sent} were sent to {number}: {report}"
        );
    }
    Ok(())
}

/// Rows and dead letters of all producers together, ever.
pub(super) fn totals(client: &Client) -> Result<(u64, u64)> {
    let listed = client.ask(&["stream", "list"])?;
    let producers = listed["producers"].as_array().cloned().unwrap_or_default();
    let sum = |field: &str| producers.iter().filter_map(|p| p[field].as_u64()).sum();
    Ok((sum("rows"), sum("rejected")))
}
