//! The example in Python streams rows in, and goes on where it stood.

use anyhow::Result;
use tagma_tests::harness::Server;

use super::visits::{declare, each_once, producer};
use crate::python::environment::{NEEDS, Python};

#[test]
fn python_streams_rows_and_goes_on_where_it_stood() -> Result<()> {
    let python = or_skip!(Python::prepare()?, NEEDS);
    let server = Server::start()?;
    declare(&server)?;
    let client = server.client();
    let address = client.endpoint().trim_start_matches("http://");
    let python = python.with_tagma(server.folder())?;
    let stream = |visits: &str| {
        let arguments = [address, "--table", "visits", "--visits", visits];
        python.example("stream.py", &arguments)
    };
    let first = stream("250")?;
    assert_eq!(
        (&first["began_at"], &first["requests"]),
        (&0.into(), &3.into())
    );
    let second = stream("1000")?;
    assert_eq!(
        (&second["began_at"], &second["rows"]),
        (&250.into(), &750.into())
    );
    let third = stream("1000")?;
    assert_eq!(
        (&third["began_at"], &third["requests"]),
        (&1000.into(), &0.into())
    );
    each_once(
        client,
        1_000,
        second["log_index"].as_u64().unwrap_or_default(),
    )?;
    assert_eq!(producer(client, "python-example")?["epoch"], 3);
    Ok(())
}
