//! Exports as files: equal to those of the command line, and safe in a spreadsheet.

use std::fs;

use anyhow::Result;
use tagma_proto::pb::export::v1::{ExportFile, FileFormat};
use tagma_tests::harness::Server;
use tonic::Code;

use super::api::{Files, file, identifier, members, new_table, rejection};

const PEOPLE: &[u8] = b"phone,nick\n13700000001,=1+1\n13700000002,@SUM(A1)\n13700000003,<b>\n";
const TAG: &str = "tag: nick\nkind: text\n\
                   sql: SELECT oneid, max(nick) AS value FROM names GROUP BY oneid\n";

#[tokio::test(flavor = "multi_thread")]
async fn members_and_results_are_downloaded_as_csv_and_excel() -> Result<()> {
    let server = Server::start_with(&["--shards", "2"])?;
    let (client, files) = (
        server.client(),
        Files::new(server.client().endpoint(), None)?,
    );
    let id = files.stage("names.csv", PEOPLE).await?;
    files.load(&id, new_table("names", "phone")).await?;
    let path = |name: &str| server.folder().join(name).to_string_lossy().into_owned();
    fs::write(path("tag.yaml"), TAG)?;
    client.ask(&["apply", "-f", &path("tag.yaml")])?;
    client.ask(&["tag", "run"])?;

    let (all, csv) = (members("TRUE", &["nick"]), file(FileFormat::Csv));
    let (name, bytes) = files.export_members(all.clone(), csv.clone()).await?;
    let out = path("out.csv");
    let flags = ["--with", "nick", "--identifiers", "phone", "--bom"];
    client.ask(&[&["members", "TRUE", "--out", &out][..], &flags].concat())?;
    let text = String::from_utf8(bytes)?;
    assert_eq!(
        (name.as_str(), &text),
        ("people.csv", &fs::read_to_string(&out)?)
    );
    assert!(
        text.contains(",'=1+1,") && text.contains(",'@SUM(A1),"),
        "{text}"
    );
    let named = ExportFile {
        name: "沉睡/客户".to_owned(),
        headers: [("nick".to_owned(), "=昵称".to_owned())].into(),
        ..csv
    };
    let (name, bytes) = files
        .export_members(members("FALSE", &["nick"]), named)
        .await?;
    assert_eq!(name, "沉睡_客户.csv");
    assert_eq!(String::from_utf8(bytes)?, "\u{feff}oneid,'=昵称,phone\r\n");

    // A workbook is read back by uploading it, and its OneIDs make a list.
    let (name, bytes) = files
        .export_members(all.clone(), file(FileFormat::Xlsx))
        .await?;
    let id = files.stage(&name, &bytes).await?;
    let rows = files.preview(&id, None, None).await?.rows;
    let mut nicks = Vec::from_iter(rows.iter().map(|row| row.values[1].as_str()));
    nicks.sort_unstable();
    assert_eq!(nicks, ["<b>", "=1+1", "@SUM(A1)"]);
    let list = files
        .list(&id, None, "back", identifier("oneid", "one_id"))
        .await?;
    assert_eq!(client.count_at("list('back')", list.log_index)?, 3);

    let sql = "SELECT nick, length(nick) AS n FROM names WHERE nick = '=1+1'";
    let bytes = files.export_query(sql, FileFormat::Csv).await?;
    assert_eq!(String::from_utf8(bytes)?, "\u{feff}nick,n\r\n'=1+1,4\r\n");
    let bytes = files.export_query(sql, FileFormat::Xlsx).await?;
    let id = files.stage("result.xlsx", &bytes).await?;
    assert_eq!(
        files.preview(&id, None, None).await?.rows[0].values,
        ["=1+1", "4"]
    );

    let failing = "SELECT CAST(nick AS BIGINT) AS n FROM names";
    for format in [FileFormat::Csv, FileFormat::Xlsx, FileFormat::Unspecified] {
        let (code, message) = rejection(files.export_query(failing, format).await);
        assert_eq!(code, Code::InvalidArgument, "{message}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_download_omits_who_refuses_even_if_it_is_asked_for_display() -> Result<()> {
    let server = Server::start_with(&["--shards", "2"])?;
    let client = server.client();
    let files = Files::new(server.client().endpoint(), None)?;
    let id = files.stage("names.csv", PEOPLE).await?;
    files.load(&id, new_table("names", "phone")).await?;
    server.apply("{channel: sms, kind: sandbox, address: names.phone}")?;
    client.ask(&["consent", "set", "sms", "opted_out", "13700000002"])?;
    for limit in [0, 50, 1_000_000] {
        let mut request = members("TRUE", &[]);
        request.for_display = true;
        request.limit = limit;
        let (_, bytes) = files.export_members(request, file(FileFormat::Csv)).await?;
        let text = String::from_utf8(bytes)?;
        assert_eq!(text.lines().count(), 3, "{text}");
        assert!(!text.contains("13700000002"), "{text}");
    }
    Ok(())
}
