//! `tagma get` and `DeleteDocument` for each kind: permissions, revisions, retries and auditing.

use anyhow::{Context, Result};
use tonic::Code;

use super::{matrix::ROLES, store::Store};
use crate::documents::editor::{Editor, rejection};

/// Each kind, in an order in which `DOCUMENTS` can be deleted, with the permission that it needs.
const KINDS: [(&str, &str); 11] = [
    ("slot", "deliver"),
    ("campaign", "deliver"),
    ("message", "deliver"),
    ("channel", "manage_channels"),
    ("export", "manage_channels"),
    ("connector", "manage_connectors"),
    ("view", "define_segments"),
    ("template", "define"),
    ("segment", "define_segments"),
    ("metric", "define"),
    ("business_event", "define"),
];

/// A document named `old` of each kind but an export, which needs a destination.
const DOCUMENTS: &str = "
{identifier: card}
---
table: orders
kind: keyed
key: [number]
time: at
identifiers: {card: card}
columns: {number: text, at: date}
---
{business_event: old, sources: [{table: orders}]}
---
{metric: old, of: old, count: people}
---
{segment: old, expr: 'TRUE'}
---
{template: old, sections: [{heading: Orders, tables: [orders]}]}
---
{view: old, sql: SELECT 1}
---
{connector: old, table: orders, webhook: {secret: stored}}
---
{channel: old, kind: sandbox}
---
{message: old, kind: sandbox, content: {text: Hello}}
---
campaign: old
audience: 'TRUE'
start: {once: true}
steps: [{send: {channel: old, content: {text: Hello}}}]
---
{slot: old, offers: [{name: all, audience: 'TRUE', content: {text: Hello}}]}
";

#[tokio::test(flavor = "multi_thread")]
async fn each_kind_is_deleted_once_with_its_permission_and_its_revision() -> Result<()> {
    let store = Store::empty(&[])?;
    check_permissions(&store).await?;
    store.apply(DOCUMENTS)?;
    let admin = Editor::new(&store.admin.endpoint, Some(&store.admin.token))?;
    for (kind, _) in KINDS.into_iter().filter(|(kind, _)| *kind != "export") {
        let printed = ["get", kind.trim_start_matches("business_"), "old"];
        let printed = store.admin.ask(&printed)?;
        let applied = store.apply(printed["yaml"].as_str().context("no YAML")?)?;
        assert_eq!(applied["changes"][0]["change"], "unchanged", "{kind}");

        let revision = printed["revision"].as_u64().context("no revision")?;
        let stale = admin.delete(kind, "old", revision - 1, "").await;
        assert!(rejection(Code::Aborted, stale).contains("has changed"));
        for _attempt in 0..2 {
            admin.delete(kind, "old", revision, kind).await?;
        }
        rejection(
            Code::NotFound,
            admin.delete(kind, "old", 0, "another").await,
        );
    }
    let records = store
        .admin
        .ask(&["audit", "list", "--category", "change"])?;
    let records = records["records"].as_array().context("no records")?;
    assert!(records.iter().any(|one| {
        let details = &one["details"];
        one["outcome"] == "ok" && details["kind"] == "slot" && details["name"] == "old"
    }));
    Ok(())
}

async fn check_permissions(store: &Store) -> Result<()> {
    for (role, granted, _) in ROLES {
        let session = store.session(&["--role", role])?;
        let editor = Editor::new(&session.endpoint, Some(&session.token))?;
        for (kind, needed) in KINDS {
            let deleted = editor.delete(kind, "unknown", 0, "").await;
            if granted.split_whitespace().any(|one| one == needed) {
                rejection(Code::NotFound, deleted);
            } else {
                let message = rejection(Code::PermissionDenied, deleted);
                assert!(message.contains(&format!("`{needed}`")), "{message}");
            }
        }
        rejection(
            Code::InvalidArgument,
            editor.delete("tag", "a", 0, "").await,
        );
    }
    Ok(())
}
