//! Later exports of a table, and the effect that is estimated and measured for them.

use anyhow::{Context, Result};
use serde_json::Value;
use tagma_proto::{
    channel::connect,
    pb::ingest::v1::{
        PreviewUploadRequest, UploadTarget, upload_service_client::UploadServiceClient,
    },
};
use tagma_tests::harness::Server;

use super::{
    api::{Files, identifier, table},
    command::Shell,
};

const FIRST: &str = "customer,ticket,paid_at,amount\n\
                     c1,t1,2026-03-01 10:00:00,10\n\
                     c1,t1,2026-03-01 10:00:00,5\n\
                     c2,t2,2026-03-02 10:00:00,20\n\
                     c2,t3,2026-03-02 12:00:00,30\n";

/// It repeats March 2, on which ticket 3 has been voided.
const SECOND: &str = "customer,ticket,paid_at,amount\n\
                      c2,t2,2026-03-02 10:00:00,20\n\
                      c3,t4,2026-03-03 10:00:00,40\n\
                      c3,t5,2026-03-03 11:00:00,2\n";

const PURCHASE: &str = "business_event: purchase\n\
                        kind: purchase\n\
                        sources: [{table: till, occurrence: ticket, amount: amount}]\n";

/// A figure of a JSON result, before and after.
fn figure(result: &Value, name: &str) -> Result<[Option<f64>; 2]> {
    let mut figures = result["effect"].as_array().context("no effect")?.iter();
    let found = figures.find(|figure| figure["name"] == name);
    let found = found.with_context(|| format!("no `{name}` in {result}"))?;
    Ok(["before", "after"].map(|key| found[key].as_str()?.parse::<f64>().ok()))
}

#[test]
fn a_dry_run_changes_nothing_and_predicts_the_measured_effect() -> Result<()> {
    let server = Server::start_with(&["--shards", "2"])?;
    let shell = Shell::anonymous(&server);
    shell.write("first.csv", FIRST)?;
    shell.write("second.csv", SECOND)?;
    shell.write("purchase.yaml", PURCHASE)?;
    let create = "load first.csv --table till --create --id customer --time paid_at \
                  --next-file range";
    let new = shell.json(&format!("{create} --dry-run"))?;
    assert_eq!(figure(&new, "rows")?, [Some(0.0), Some(4.0)]);
    shell.says("load first.csv --table till", 1, "does not exist")?;
    shell.json(create)?;
    shell.json("apply -f purchase.yaml")?;

    let loads = shell.json("load list")?;
    let estimated = shell.json("load second.csv --dry-run")?;
    assert_eq!(estimated["table"], "till");
    assert_eq!(shell.json("load list")?, loads);
    assert_eq!(shell.totals("till")?, "4,65");

    let measured = shell.json("load second.csv")?;
    assert_eq!(shell.totals("till")?, "5,77");
    for result in [&estimated, &measured] {
        assert_eq!(result["range"]["deleted"], 1);
        for (name, before, after) in [
            ("rows", Some(4.0), 5.0),
            ("people", Some(2.0), 3.0),
            ("sales", Some(65.0), 77.0),
            ("orders", Some(3.0), 4.0),
            ("merges", None, 0.0),
            ("rejected", None, 0.0),
        ] {
            assert_eq!(
                figure(result, name)?,
                [before, Some(after)],
                "{name}: {result}"
            );
        }
    }

    // An export from before the void would bring ticket 3 back.
    shell.write("older.csv", &FIRST.replace(",5\n", ",6\n"))?;
    shell.says("load older.csv --yes", 1, "--allow-deletions")?;
    assert_eq!(shell.totals("till")?, "5,77");
    Ok(())
}

#[test]
fn a_load_of_one_row_makes_three_queries() -> Result<()> {
    let server = Server::start_with(&["--shards", "1"])?;
    let shell = Shell::anonymous(&server);
    let table = "{identifier: member, priority: 1}\n---\n\
                 {table: visits, kind: events, time: at, identifiers: {member: member}}";
    shell.write("visits.yaml", table)?;
    shell.json("apply -f visits.yaml")?;
    let queries =
        || server.metric(r#"tagma_worker_requests_total{method="sql_part",outcome="ok"}"#);
    for day in 1..=2 {
        shell.write("day.csv", &format!("member,at\nm{day},2026-03-0{day}\n"))?;
        let before = queries()?;
        let loaded = shell.json("load day.csv --table visits")?;
        let people = [day - 1, day].map(|count| Some(f64::from(count)));
        assert_eq!(figure(&loaded, "people")?, people);
        // The rows before and after it, and the people.
        assert!(queries()? - before <= 3.0);
    }
    Ok(())
}

/// `count` members, each with this balance.
fn members(count: u32, balance: u32) -> String {
    let rows = (0..count).map(|n| format!("m{n},{balance}\n"));
    format!("member,amount\n{}", String::from_iter(rows))
}

/// 40 cards of 20 members, each with this many sessions left.
fn cards(remaining: u32) -> String {
    let rows = (0..40).map(|n| format!("k{n},m{},2026-01-05 10:00:00,{remaining}\n", n % 20));
    format!(
        "card_no,member,sold_at,remaining\n{}",
        String::from_iter(rows)
    )
}

/// Each day, two identical lines of 100 for each of 10 members.
fn till(days: std::ops::RangeInclusive<u32>) -> String {
    let mut text = "member,sold_at,store,item,amount\n".to_owned();
    for day in days {
        for n in 0..10 {
            text += &format!("m{n},2026-03-{day:02} 10:00:00,east,peel,100\n").repeat(2);
        }
    }
    text
}

/// Creates a table with the proposed settings, and returns its `next_file`.
async fn create(files: &Files, name: &str, content: &str) -> Result<String> {
    let id = files
        .stage(&format!("{name}.csv"), content.as_bytes())
        .await?;
    let mut target = UploadTarget {
        create: true,
        identifiers: vec![identifier("member", "member")],
        ..table(name)
    };
    if content.contains("sold_at") {
        target.time = "sold_at".to_owned();
    } else {
        target.kind = "attributes".to_owned();
    }
    let preview = files.preview(&id, None, Some(target.clone())).await?;
    let proposal = preview.next_file.context("no proposal")?;
    let target = UploadTarget {
        kind: proposal.kind,
        key: proposal.key,
        next_file: proposal.next_file.clone(),
        range_scope: proposal.range_scope,
        ..target
    };
    files.load(&id, target).await?;
    Ok(proposal.next_file)
}

#[tokio::test(flavor = "multi_thread")]
async fn the_second_export_of_a_clinic_needs_only_the_proposed_settings() -> Result<()> {
    let server = Server::start_with(&["--shards", "2"])?;
    let client = server.client();
    let files = Files::new(client.endpoint(), None)?;
    assert_eq!(
        create(&files, "members", &members(20, 500)).await?,
        "complete"
    );
    assert_eq!(create(&files, "cards", &cards(6)).await?, "complete");
    assert_eq!(create(&files, "till", &till(1..=14)).await?, "range");

    let mut uploads = UploadServiceClient::new(connect(client.endpoint())?);
    for (name, content, rows) in [
        ("members", members(22, 300), "22"),
        ("cards", cards(3), "40"),
        ("till", till(8..=21), "420"),
    ] {
        let id = files.stage("export.csv", content.as_bytes()).await?;
        assert_eq!(
            files.preview(&id, None, None).await?.matching_tables,
            [name]
        );
        let preview = uploads.preview_upload(PreviewUploadRequest {
            id: id.clone(),
            options: None,
            target: Some(table(name)),
            estimates_effect: true,
        });
        let preview = preview.await?.into_inner();
        let report = files.load(&id, table(name)).await?;
        assert_eq!(report.range.is_some(), name == "till");
        for effect in [preview.effect, report.effect] {
            let figure = effect.iter().find(|figure| figure.name == "rows");
            let after = figure.and_then(|figure| figure.after.as_deref());
            assert_eq!(after, Some(rows), "{name}");
        }
    }
    let shell = Shell::anonymous(&server);
    assert_eq!(shell.totals("members")?, "22,6600");
    assert_eq!(shell.totals("till")?, "420,42000");
    let sessions = "(SELECT remaining AS amount FROM cards) AS sessions";
    assert_eq!(shell.totals(sessions)?, "40,120");

    let id = files
        .stage("older.csv", till(1..=7).replace("100", "90").as_bytes())
        .await?;
    files.start(&id, table("till"), false).await?;
    let failure = files.ended(&id).await?.failure.context("not held")?;
    assert_eq!(failure.held_range.context("no range")?.held, "older_export");
    assert_eq!(shell.totals("till")?, "420,42000");
    Ok(())
}
