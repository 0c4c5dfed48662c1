//! What an admin sets up first: the time zone, and a channel whose test fails.

use std::fs;

use anyhow::Result;
use serde_json::{Value, json};
use tagma_tests::harness::{Client, Server};

/// Loads one row at 00:30 local time, and returns whether that was 16:30 UTC.
fn reads_shanghai_time(server: &Server, table: &str) -> Result<bool> {
    let file = server.folder().join(format!("{table}.csv"));
    fs::write(&file, "id,at\na,2026-03-01 00:30:00\n")?;
    let (client, file) = (server.client(), file.display().to_string());
    let flags = ["--table", table, "--id", "id", "--time", "at", "--create"];
    client.ask(&[&["load", &file][..], &flags].concat())?;
    let rows = "ts = TIMESTAMP '2026-02-28 16:30:00+00:00' AND day(ts) = 1";
    Ok(client.count(&format!("EXISTS (SELECT 1 FROM {table} WHERE {rows})"))? == 1)
}

fn zone(client: &Client) -> Result<Value> {
    client.ask(&["cluster", "timezone"])
}

#[test]
fn the_time_zone_is_chosen_before_the_first_table_and_outlives_the_flag() -> Result<()> {
    let mut server = Server::start_with(&["--shards", "1"])?;
    let state = |name: &str, changeable: bool| json!({"timezone": name, "changeable": changeable});
    assert_eq!(zone(server.client())?, state("UTC", true));
    let set = |name| ["cluster", "timezone", name];
    let chosen = server.client().ask(&set("Asia/Shanghai"))?;
    assert_eq!(chosen, state("Asia/Shanghai", true));
    assert!(reads_shanghai_time(&server, "before")?);
    assert_eq!(server.client().refused(&set("UTC"))?.kind, "conflict");
    server.client().ask(&set("Asia/Shanghai"))?;

    server.set_flags(&["--timezone", "Europe/Berlin"]);
    server.restart()?;
    assert_eq!(zone(server.client())?, state("Asia/Shanghai", false));
    assert!(reads_shanghai_time(&server, "after")?);
    Ok(())
}

#[test]
fn a_new_server_takes_the_zone_of_its_machine_and_quiet_hours_need_one() -> Result<()> {
    for (machine, flag, expected) in [
        ("Asia/Shanghai", None, "Asia/Shanghai"),
        ("Asia/Shanghai", Some("--timezone=UTC"), "UTC"),
        ("Etc/UTC", None, "UTC"),
    ] {
        let variables = vec![("TZ".to_owned(), machine.to_owned())];
        let flags = Vec::from_iter(["--shards=1"].into_iter().chain(flag));
        let server = Server::start_configured(&flags, variables, None, |_| Ok(()))?;
        assert_eq!(zone(server.client())?["timezone"], expected);
        let hours = json!({"from": "20:00", "to": "08:00"});
        let channel = json!({"channel": "night", "kind": "sandbox", "quiet_hours": hours});
        let file = server.file("night.yaml", &channel.to_string())?;
        let apply = ["apply", "-f", &file];
        if machine == "Etc/UTC" {
            server.client().fails_with(&apply, "need a time zone")?;
            server.client().ask(&["cluster", "timezone", "UTC"])?;
        }
        server.client().ask(&apply)?;
    }
    Ok(())
}

#[test]
fn a_failed_channel_test_is_kept_until_an_edit_or_a_good_test() -> Result<()> {
    let mut server = Server::start_with(&["--shards", "1"])?;
    let (file, exports) = (server.folder().join("c.yaml"), server.folder().join("out"));
    fs::create_dir(&exports)?;
    let exports = exports.display().to_string();
    let apply = |client: &Client, title: &str| {
        let keys = json!({"channel": "out", "kind": "files", "title": title,
            "settings": {"location": exports}});
        fs::write(&file, keys.to_string())?;
        client.ask(&["apply", "-f", &file.display().to_string()])
    };
    let has_failed = |client: &Client| -> Result<Value> {
        Ok(client.ask(&["channel", "list"])?["channels"][0]["last_test_failed"].take())
    };
    let (client, test) = (server.client(), ["channel", "test", "out"]);
    apply(client, "a")?;
    assert_eq!(has_failed(client)?, false);
    client.fails_with(&test, "--channel-file-roots")?;
    assert_eq!(has_failed(client)?, true);
    apply(client, "b")?;
    assert_eq!(has_failed(client)?, false);
    client.refused(&test)?;
    // A channel creates the table of outcomes, which does not fix the time zone.
    assert_eq!(zone(client)?["changeable"], true);

    server.set_flags(&["--channel-file-roots", &exports]);
    server.restart()?;
    let client = server.client();
    assert_eq!(has_failed(client)?, true);
    client.ask(&test)?;
    assert_eq!(has_failed(client)?, false);
    Ok(())
}
