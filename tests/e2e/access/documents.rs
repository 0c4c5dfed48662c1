//! Documents, previews and edits respect permissions, sensitivity and row scopes, and are audited.

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tonic::Code::{InvalidArgument, NotFound, PermissionDenied};

use super::store::{Customer, PEOPLE, Session, Store};
use crate::documents::editor::{Editor, counts, rejection};

const DENIED: &str = "permission_denied";

fn editor(session: &Session) -> Result<Editor> {
    Editor::new(&session.endpoint, Some(&session.token))
}

fn orders_where(name: &str, filter: &str) -> Value {
    json!({"tag": name, "aggregate": {"table": "orders", "where": filter, "function": "count"}})
}

async fn check_marketer_tags(store: &Store, session: &Session) -> Result<()> {
    let (marketer, admin) = (editor(session)?, editor(&store.admin)?);
    marketer
        .save(&orders_where("big", "amount >= 1000"), 0)
        .await?;
    session.ask(&["tag", "run", "big"])?;
    assert_eq!(session.ask(&["count", "big = 1"])?["count"], 200);
    let stored = marketer.open("tag", "big").await?;
    assert!(stored.author.contains("test-"), "{}", stored.author);
    let changed = orders_where("big", "amount >= 1100");
    marketer.save(&changed, stored.revision).await?;

    let hidden = orders_where("peek", "illness_drug = 'illness1'");
    rejection(InvalidArgument, marketer.save(&hidden, 0).await);
    rejection(InvalidArgument, marketer.preview(&hidden, 0).await);
    let taken = orders_where("illness", "TRUE");
    rejection(PermissionDenied, marketer.save(&taken, 0).await);
    let sql = json!({"tag": "coded", "kind": "int", "sql": "SELECT oneid, 1 AS value FROM people"});
    rejection(PermissionDenied, marketer.save(&sql, 0).await);
    rejection(PermissionDenied, marketer.preview(&sql, 0).await);
    let revision = admin.save(&sql, 0).await?.log_index;
    let replaced = marketer
        .save(&orders_where("coded", "TRUE"), revision)
        .await;
    rejection(PermissionDenied, replaced);
    for command in [
        &["tag", "run"][..],
        &["tag", "run", "big", "hobby"],
        &["tag", "run", "coded"],
        &["tag", "delete", "coded"],
        &["tag", "delete", "spent"],
        &["tag", "rollback", "hobby", "--version", "1"],
    ] {
        session.fails(DENIED, command)?;
    }
    session.ask(&["tag", "delete", "big"])?;

    // A tag without SQL inherits the sensitivity of its filter.
    admin.save(&hidden, 0).await?;
    rejection(NotFound, marketer.open("tag", "peek").await);
    Ok(())
}

async fn check_documents(store: &Store, marketer: &Editor) -> Result<()> {
    let admin = editor(&store.admin)?;
    let engineer = editor(&store.session(&["--role", "engineer"])?)?;
    let funnel = "funnel_step(INTERVAL '1 day', orders, amount > 1, amount > 2)";
    for view in [
        json!({"view": "open", "funnel": funnel, "breakdown": ["hobby"]}),
        json!({"view": "query", "sql": "SELECT hobby FROM people"}),
        json!({"view": "secret", "funnel": funnel, "audience": "诊断 = 'illness1'"}),
        json!({"view": "secret_query", "sql": "SELECT illness_drug FROM orders"}),
    ] {
        admin.save(&view, 0).await?;
    }
    assert_eq!(marketer.names("view").await?, ["open"]);
    assert_eq!(engineer.names("view").await?, ["open", "query"]);
    rejection(NotFound, marketer.delete_view("secret").await);
    let revision = admin.open("view", "secret").await?.revision;
    let replacement = json!({"view": "secret", "funnel": funnel});
    rejection(
        PermissionDenied,
        marketer.save(&replacement, revision).await,
    );
    let query = json!({"view": "mine", "sql": "SELECT 1"});
    rejection(PermissionDenied, marketer.save(&query, 0).await);
    marketer.delete_view("open").await?;

    let template = json!({"template": "mixed",
                          "sections": [{"heading": "All", "tags": ["hobby", "illness"]}]});
    let revision = admin.save(&template, 0).await?.log_index;
    let visible = serde_json::from_str(&engineer.open("template", "mixed").await?.json)?;
    rejection(PermissionDenied, engineer.save(&visible, revision).await);

    let all = format!("{:?}", admin.list("", &[]).await?);
    let visible = format!("{:?}", marketer.list("", &[]).await?);
    for marker in ["illness", "wealth", "rawid", "诊断"] {
        assert!(all.contains(marker), "{marker}");
        assert!(!visible.contains(marker), "{marker}: {visible}");
    }
    Ok(())
}

async fn check_row_scope(store: &Store) -> Result<()> {
    let flags = ["--role", "marketer", "--scope", "segment('north')"];
    let scoped = editor(&store.session(&flags)?)?;
    let north = || Customer::all().filter(|one| one.store() == "north");
    let preview = scoped
        .preview(&json!({"source": "members.store"}), 100)
        .await?;
    assert_eq!(preview.population, PEOPLE / 3);
    assert_eq!(counts(&preview.groups), [("north".to_owned(), PEOPLE / 3)]);
    assert!(preview.people.iter().all(|one| one.values == ["north"]));

    let rules = json!({"kind": "bool", "rules": [{"when": "store = 'south'", "value": false},
                                                 {"when": "hobby = 'golf'", "value": true}]});
    let preview = scoped.preview(&rules, 10).await?;
    let found = preview.rules.context("no rules")?;
    let golfers = north().filter(|one| one.hobby() == "golf").count() as u64;
    let matches = found.rules.iter().map(|rule| (rule.matched, rule.assigned));
    assert_eq!(Vec::from_iter(matches), [(0, 0), (golfers, golfers)]);
    assert_eq!(
        (found.unmatched, found.overlapping),
        (PEOPLE / 3 - golfers, 0)
    );

    let rfm = json!({"rfm": {"table": "orders", "amount": "amount", "non_buyers": "none"}});
    let preview = scoped.preview(&rfm, 0).await?;
    assert_eq!(preview.with_value, PEOPLE / 3);
    let monetary = preview.rfm.and_then(|rfm| rfm.monetary).context("no M")?;
    let mean = north().map(Customer::spent).sum::<u64>() as f64 / 400.0;
    assert_eq!(monetary.threshold.parse::<f64>()?, mean);
    rejection(
        PermissionDenied,
        scoped.save(&orders_where("mine", "TRUE"), 0).await,
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn editors_see_and_change_only_what_they_may() -> Result<()> {
    let store = Store::open(&[])?;
    let session = store.session(&["--role", "marketer"])?;
    let marketer = editor(&session)?;
    check_marketer_tags(&store, &session).await?;
    check_documents(&store, &marketer).await?;
    check_row_scope(&store).await?;

    let counter = editor(&store.session(&["--role", "marketer", "--deny", "list_members"])?)?;
    let preview = counter
        .preview(&json!({"source": "members.hobby"}), 10)
        .await?;
    assert_eq!((preview.with_value, preview.people.len()), (PEOPLE, 0));
    let phones = json!({"source": "members.mobile"});
    rejection(InvalidArgument, marketer.preview(&phones, 10).await);
    editor(&store.admin)?.preview(&phones, 10).await?;
    for (category, action) in [
        ("reveal", "DocumentService/PreviewTag"),
        ("change", "DocumentService/DeleteDocument"),
        ("change", "added tag big"),
    ] {
        let records = store
            .admin
            .ask(&["audit", "list", "--category", category])?;
        assert!(records.to_string().contains(action), "{records}");
    }
    Ok(())
}
