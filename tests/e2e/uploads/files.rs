//! Uploads on one server: parts, previews, loads, lists and cancellation.

use std::{fmt::Write, fs};

use anyhow::{Context, Result};
use tagma_proto::pb::ingest::v1::{FileOptions, UploadState, UploadStep, UploadTarget};
use tagma_tests::harness::Server;
use tonic::Code;

use super::api::{Files, identifier, new_table, rejection, table};

const WORKBOOK: &[u8] =
    include_bytes!("../../../crates/ingest/load/src/read/sheet/fixtures/orders.xlsx");

/// A title row, semicolons, a value that is no number, and a row without an identifier.
const ORDERS: &str = "Orders of March\nMobile No.;Amount;Day\n13700000001;10;2026-03-01\n\
                      13700000002;a lot;2026-03-02\n;30;2026-03-03\n13700000004;40;2026-03-04\n";

#[tokio::test(flavor = "multi_thread")]
async fn a_file_is_staged_previewed_and_loaded_as_the_command_line_would() -> Result<()> {
    let mut server = Server::start_with(&["--shards", "2", "--max-upload-size", "3MiB"])?;
    let files = Files::new(server.client().endpoint(), None)?;
    check_limits(&files).await?;
    let id = stage_in_parts(&files).await?;
    check_orders(&server, &files, &id).await?;
    check_workbook(&files).await?;
    check_lists(&server, &files).await?;

    files.delete(&id).await?;
    assert_eq!(rejection(files.get(&id, 0).await).0, Code::NotFound);
    let staged = server.data().join("coordinator/uploads");
    assert!(fs::read_dir(&staged)?.count() > 0);
    server.restart()?;
    assert!(!staged.exists());
    Ok(())
}

async fn check_limits(files: &Files) -> Result<()> {
    for (name, size, expected) in [
        ("a.csv", (3 << 20) + 1, "--max-upload-size"),
        ("a.csv", 0, "is empty"),
        ("../a.csv", 1, "no directory"),
        ("", 1, "file name"),
    ] {
        let (code, message) = rejection(files.create(name, size).await);
        assert!(
            code == Code::InvalidArgument && message.contains(expected),
            "{message}"
        );
    }
    let id = files.create("a.csv", 3 << 20).await?;
    let part = vec![b'a'; (2 << 20) + 1];
    assert_eq!(
        rejection(files.put(&id, 0, &part).await).0,
        Code::InvalidArgument
    );
    let cut = files.stage("cut.xlsx", &WORKBOOK[..1_000]).await?;
    let (code, message) = rejection(files.preview(&cut, None, None).await);
    assert!(
        code == Code::InvalidArgument && message.starts_with("`cut.xlsx`"),
        "{message}"
    );
    assert_eq!(rejection(files.get("9-unknown", 0).await).0, Code::NotFound);
    Ok(())
}

async fn stage_in_parts(files: &Files) -> Result<String> {
    let bytes = ORDERS.as_bytes();
    let id = files.create("orders.csv", bytes.len()).await?;
    assert_eq!(files.put(&id, 0, &bytes[..30]).await?.received_bytes, 30);
    assert_eq!(files.put(&id, 0, &bytes[..10]).await?.received_bytes, 30);
    assert_eq!(rejection(files.put(&id, 31, b"x").await).0, Code::Aborted);
    assert_eq!(
        rejection(files.put(&id, 30, bytes).await).0,
        Code::InvalidArgument
    );
    assert_eq!(
        rejection(files.preview(&id, None, None).await).0,
        Code::Aborted
    );
    assert_eq!(
        rejection(files.start(&id, table("t"), false).await).0,
        Code::Aborted
    );
    assert_eq!(
        files.put(&id, 20, &bytes[20..]).await?.state(),
        UploadState::Ready
    );
    Ok(id)
}

async fn check_orders(server: &Server, files: &Files, id: &str) -> Result<()> {
    let client = server.client();
    let target = UploadTarget {
        time: "day".to_owned(),
        types: [("amount".to_owned(), "int".to_owned())].into(),
        ..new_table("orders", "mobile_no")
    };
    let preview = files.preview(id, None, Some(target.clone())).await?;
    assert_eq!((preview.delimiter.as_str(), preview.row_count), (";", 4));
    let columns = preview.columns.iter();
    let columns = columns.map(|c| format!("{}|{}|{}", c.name, c.header, c.r#type));
    let expected = [
        "mobile_no|Mobile No.|int",
        "amount|amount|int",
        "day|day|date",
    ];
    assert_eq!(Vec::from_iter(columns), expected);
    assert_eq!(
        preview.rows[1].values,
        ["13700000002", "a lot", "2026-03-02"]
    );
    assert!(
        preview.notes.concat().contains("--skip-rows"),
        "{preview:?}"
    );
    let invalid = preview.invalid.iter().map(|row| (row.row, &row.column[..]));
    assert_eq!(Vec::from_iter(invalid), [(2, "amount")]);
    let missing = files.preview(id, None, Some(table("orders"))).await?;
    let problem = missing.target_problem.context("no problem")?;
    assert!(problem.message.contains("does not exist"), "{problem:?}");

    files.start(id, target.clone(), true).await?;
    let failure = files.ended(id).await?.failure.context("no failure")?;
    assert!(
        failure.message.contains("row 2: column `amount`"),
        "{failure:?}"
    );
    assert_eq!(
        client.ask(&["table", "list"])?["tables"],
        serde_json::json!([])
    );

    let report = files.load(id, target.clone()).await?;
    assert_eq!((report.rows, report.rejected, report.created), (2, 2, 2));
    assert_eq!(client.count("(SELECT sum(amount) FROM orders) = 40")?, 1);
    let letters = client.ask(&["dead-letter", "list", "--source", "orders.csv"])?;
    assert!(letters.to_string().contains("a lot"), "{letters}");

    let again = files.stage("renamed.csv", ORDERS.as_bytes()).await?;
    let earlier = files.preview(&again, None, None).await?.earlier_loads;
    assert!(
        earlier.len() == 1 && earlier[0].finished_unix_us.is_some(),
        "{earlier:?}"
    );
    assert!(files.load(&again, table("orders")).await?.already_loaded);
    let loaded = server.load("orders", "orders.csv", ORDERS)?;
    assert_eq!(loaded["loads"][0]["already_loaded"], true);
    Ok(())
}

async fn check_workbook(files: &Files) -> Result<()> {
    let id = files.stage("订单.xlsx", WORKBOOK).await?;
    let preview = files.preview(&id, None, None).await?;
    assert_eq!([preview.format, preview.sheet], ["xlsx", "订单"]);
    assert_eq!(preview.sheets, ["订单", "notes", "sums"]);
    assert_eq!(preview.columns[2].r#type, "timestamp");
    let other = FileOptions {
        sheet: "none".to_owned(),
        ..FileOptions::default()
    };
    let (_, message) = rejection(files.preview(&id, Some(other), None).await);
    assert!(message.contains("has no sheet `none`"), "{message}");
    let misfit = files.preview(&id, None, Some(table("orders"))).await?;
    assert!(misfit.target_problem.is_some());
    let mapped = UploadTarget {
        exclude: vec!["email".to_owned(), "city".to_owned(), "amount".to_owned()],
        rename: [("phone", "mobile_no"), ("paid_at", "day")]
            .map(|(from, to)| (from.to_owned(), to.to_owned()))
            .into(),
        ..table("orders")
    };
    let checked = files.preview(&id, None, Some(mapped)).await?;
    assert_eq!((checked.target_problem, checked.invalid_count), (None, 1));

    // 姓名,城市 and 张三,上海, in GB18030.
    let row = b"\xd5\xc5\xc8\xfd,\xc9\xcf\xba\xa3\n".repeat(150);
    let text = [&b"\xd0\xd5\xc3\xfb,\xb3\xc7\xca\xd0\n"[..], &row].concat();
    let id = files.stage("a.csv", &text).await?;
    let preview = files.preview(&id, None, None).await?;
    assert_eq!((preview.row_count, preview.rows.len()), (150, 100));
    assert_eq!(preview.encoding, "gb18030");
    assert_eq!(preview.rows[99].values, ["张三", "上海"]);
    Ok(())
}

async fn check_lists(server: &Server, files: &Files) -> Result<()> {
    let no_header = FileOptions {
        no_header: true,
        ..FileOptions::default()
    };
    let numbers = b"13700000001\n137-0000-0004\n13700000009\nnobody\n";
    let id = files.stage("phones.txt", numbers).await?;
    let column = identifier("phone", "column_1");
    let written = files.list(&id, Some(no_header), "vip", column).await?;
    let list = written.list.context("no list")?;
    assert_eq!((list.identifiers, written.rejected), (3, 1));
    assert_eq!(
        server.client().count_at("list('vip')", written.log_index)?,
        2
    );

    let id = files
        .stage("b.csv", b"phone,x\n13700000001,1\n13700000004,2,3\n1,2\n")
        .await?;
    let column = identifier("phone", "phone");
    let (_, message) = rejection(files.list(&id, None, "half", column).await);
    assert!(message.contains("row 2 cannot be read"), "{message}");
    server.client().refused(&["count", "list('half')"])?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cancelled_load_leaves_no_rows_and_can_be_started_again() -> Result<()> {
    const ROWS: u64 = 600_000;
    let server = Server::start_with(&["--shards", "2"])?;
    let files = Files::new(server.client().endpoint(), None)?;
    let mut text = "phone,n\n".to_owned();
    for row in 0..ROWS {
        writeln!(text, "137000{:05},{row}", row % 50)?;
    }
    let id = files.stage("large.csv", text.as_bytes()).await?;
    let target = new_table("large", "phone");
    files.start(&id, target.clone(), false).await?;
    files.start(&id, target.clone(), false).await?;
    assert_eq!(
        rejection(files.start(&id, table("t"), false).await).0,
        Code::Aborted
    );
    assert_eq!(rejection(files.delete(&id).await).0, Code::Aborted);
    loop {
        let progress = files.get(&id, 5).await?.progress.context("it has ended")?;
        if progress.step() == UploadStep::Writing && progress.done > 0 {
            assert_eq!(progress.total, ROWS);
            break;
        }
    }
    files.cancel(&id).await?;
    assert_eq!(files.ended(&id).await?.state(), UploadState::Cancelled);
    assert_eq!(server.client().count("TRUE")?, 0);
    let report = files.load(&id, target).await?;
    assert_eq!((report.rows, report.created), (ROWS, 50));
    Ok(())
}
