//! Uploads and exports with authentication: ownership, permissions, scope, masking and audit.

use anyhow::{Context, Result};
use tagma_proto::pb::export::v1::FileFormat;
use tonic::Code;

use super::store::{Customer, RAW_PHONE, Session, Store};
use crate::uploads::api::{Files, file, identifier, members, new_table, rejection, table};

const ORDERS: &[u8] = b"mobile,at,amount\n13800130000,2026-02-01,5\n13800130001,2026-02-01,6\n";

fn files(session: &Session) -> Result<Files> {
    Files::new(&session.endpoint, Some(&session.token))
}

#[tokio::test(flavor = "multi_thread")]
async fn uploads_and_exports_have_the_rights_of_their_caller() -> Result<()> {
    let store = Store::open(&[])?;
    let north = store.session(&["--role", "marketer", "--scope", "store = 'north'"])?;
    check_uploads(&store, &north).await?;
    check_exports(&store, &north).await?;
    let audit = store.admin.run(&["audit", "list", "--limit", "1000"])?.text;
    for action in [
        "LoadUpload",
        "WriteListFromUpload",
        "ExportMembers",
        "ExportQuery",
    ] {
        assert!(audit.contains(action), "{action}: {audit}");
    }
    assert!(
        audit.contains("uploaded.csv") && !audit.contains(RAW_PHONE),
        "{audit}"
    );
    Ok(())
}

async fn check_uploads(store: &Store, north: &Session) -> Result<()> {
    let staff = files(&store.session(&["--role", "staff"])?)?;
    assert_eq!(
        rejection(staff.create("a.csv", 1).await).0,
        Code::PermissionDenied
    );

    // A service may load rows, but not create tables.
    let service = files(&store.session(&["--role", "service"])?)?;
    let id = service.stage("uploaded.csv", ORDERS).await?;
    let admin = files(&store.admin)?;
    assert_eq!(
        rejection(admin.preview(&id, None, None).await).0,
        Code::NotFound
    );
    assert_eq!(rejection(admin.delete(&id).await).0, Code::NotFound);
    let mut new = new_table("more", "mobile");
    new.identifiers[0].normalize.clear();
    service.start(&id, new, false).await?;
    let failure = service.ended(&id).await?.failure.context("no failure")?;
    assert_eq!(
        failure.detail.context("no detail")?.kind,
        "permission_denied"
    );
    assert_eq!(service.load(&id, table("orders")).await?.rows, 2);

    // A marketer may make lists, but neither load rows nor see who did.
    let marketer = files(north)?;
    let id = marketer.stage("list.csv", ORDERS).await?;
    assert_eq!(marketer.preview(&id, None, None).await?.earlier_loads, []);
    let checked = marketer.preview(&id, None, Some(table("orders"))).await;
    assert_eq!(rejection(checked).0, Code::PermissionDenied);
    let started = marketer.start(&id, table("orders"), false).await;
    assert_eq!(rejection(started).0, Code::PermissionDenied);
    marketer
        .list(&id, None, "two", identifier("phone", "mobile"))
        .await?;
    let count = ["count", "list('two')", "--linearizable"];
    assert_eq!(north.ask(&count)?["count"], 1);
    assert_eq!(store.admin.ask(&count)?["count"], 2);
    Ok(())
}

async fn check_exports(store: &Store, north: &Session) -> Result<()> {
    let (marketer, csv) = (files(north)?, file(FileFormat::Csv));
    let all = members("TRUE", &["store"]);
    let (_, bytes) = marketer.export_members(all.clone(), csv.clone()).await?;
    let text = String::from_utf8(bytes)?;
    let in_scope = Customer::all().filter(|one| one.store() == "north").count();
    assert_eq!(text.lines().count(), in_scope + 1);
    assert_eq!(text.matches(",north,").count(), in_scope);
    assert!(
        text.contains("+86138****0000") && !text.contains(RAW_PHONE),
        "{text}"
    );
    let hidden = marketer.export_members(members("TRUE", &["illness"]), csv.clone());
    assert_ne!(rejection(hidden.await).0, Code::Internal);
    let query = marketer.export_query("SELECT 1", FileFormat::Csv).await;
    assert_eq!(rejection(query).0, Code::PermissionDenied);

    let limited = files(&store.session(&["--role", "marketer", "--deny", "export"])?)?;
    let too_many = limited.export_members(all, csv).await;
    assert_eq!(rejection(too_many).0, Code::PermissionDenied);

    let south = ["--role", "engineer", "--scope", "store = 'south'"];
    let south = files(&store.session(&south)?)?;
    let bytes = south.export_query("SELECT DISTINCT store FROM members", FileFormat::Csv);
    assert_eq!(
        String::from_utf8(bytes.await?)?,
        "\u{feff}store\r\nsouth\r\n"
    );
    Ok(())
}
