//! Edits never overwrite anything silently, survive pruning and restarts, and reopen unchanged.

use anyhow::Result;
use serde_json::{Value, json};
use tagma_proto::pb::catalog::v1::DocumentRef;
use tonic::Code;

use super::{
    editor::{CONFLICT, Editor, rejection},
    orders::{DEFINITIONS, Orders},
};

fn segment(name: &str, expr: &str) -> Value {
    json!({"segment": name, "display": {"zh": "<b>\"小\" 😀"}, "expr": expr})
}

fn described(references: &[DocumentRef]) -> Vec<String> {
    let references = references.iter();
    references
        .map(|r| format!("{} {}", r.kind, r.name))
        .collect()
}

async fn check_conflicts(orders: &Orders) -> Result<()> {
    let editor = &orders.editor;
    let first = segment("small", "number < 10");
    let created = editor.save_once(&first, 0, "one").await?;
    assert_eq!(
        editor.save_once(&first, 0, "one").await?.changes,
        created.changes
    );
    let stored = editor.open("segment", "small").await?;
    assert_eq!(serde_json::from_str::<Value>(&stored.json)?, first);
    assert_eq!(
        (&*stored.origin, stored.revision),
        ("console", created.log_index)
    );
    assert!(stored.changed_unix_us.is_some() && stored.author.is_empty());

    let second = segment("small", "number < 20");
    assert!(rejection(CONFLICT, editor.plan(&second, 0).await).contains("already exists"));
    assert!(rejection(CONFLICT, editor.save(&second, 0).await).contains("already exists"));
    editor
        .save(&segment("other", "segment('small')"), 0)
        .await?;
    let plan = editor.plan(&second, stored.revision).await?;
    let entered = plan.segments.iter().map(|effect| effect.entered);
    assert_eq!(Vec::from_iter(entered), [10, 10]);

    let third = segment("small", "number < 30");
    let racing = tokio::join!(
        editor.save(&second, stored.revision),
        editor.save(&third, stored.revision)
    );
    let (count, loser) = match racing {
        (Ok(_), loser) => (20, loser),
        (loser, winner) => (winner.map(|_| 30)?, loser),
    };
    assert!(rejection(CONFLICT, loser).contains("was changed after you opened it"));
    let counted = orders.ask(&["count", "segment('small')", "--linearizable"])?;
    assert_eq!(counted["count"], count);

    let other = editor.open("segment", "other").await?;
    assert_eq!(described(&other.inputs), ["segment small"]);
    orders.ask(&["delete", "segment", "other"])?;
    let late = editor.save(&segment("other", "TRUE"), other.revision).await;
    assert!(rejection(CONFLICT, late).contains("was deleted"));

    let number = editor.open("tag", "number").await?;
    assert_eq!(number.origin, "repository");
    assert_eq!(described(&number.readers), ["segment small"]);
    assert_eq!(described(&number.inputs), ["table profile"]);
    let edited = editor
        .save(&serde_json::from_str(&number.json)?, number.revision)
        .await;
    assert!(rejection(CONFLICT, edited).contains("maintained in a repository"));
    let table: Value = serde_json::from_str(&editor.open("table", "orders").await?.json)?;
    assert_eq!(table["column_display"]["amount"]["zh"], "金额");
    assert!(rejection(Code::InvalidArgument, editor.save(&table, 0).await).contains("an edit"));
    Ok(())
}

async fn check_retried_deletion(editor: &Editor) -> Result<()> {
    let tag = json!({"tag": "spare", "kind": "int", "sql": "SELECT oneid, 1 AS value FROM people"});
    editor.save(&tag, 0).await?;
    let deleted = editor.delete_tag_once("spare", "first").await?.changes;
    assert_eq!(deleted.len(), 1);
    let retried = editor.delete_tag_once("spare", "first").await?.changes;
    assert_eq!(retried, deleted);
    assert!(editor.delete_tag_once("spare", "second").await.is_err());
    Ok(())
}

async fn check_views(editor: &Editor) -> Result<()> {
    let funnel = "funnel_step(INTERVAL '7 days', orders, event = 'view', event = 'pay')";
    let first = "EXISTS (SELECT 1 FROM orders)";
    for view in [
        json!({"view": "a", "funnel": funnel, "audience": "number > 1", "breakdown": ["number"],
               "options": {"form": "{\"steps\": [1, 2]}"}}),
        json!({"view": "b", "retention": {"first": first, "period": "week", "periods": 8}}),
        json!({"view": "c", "sql": "SELECT 1\n  FROM orders"}),
    ] {
        let name = editor.save(&view, 0).await?.changes.remove(0).name;
        let stored = editor.open("view", &name).await?;
        assert_eq!(serde_json::from_str::<Value>(&stored.json)?, view);
    }
    for (view, problem) in [
        (json!({"view": "d", "funnel": first}), "funnel_step"),
        (json!({"view": "d", "sql": "DELETE FROM orders"}), "SELECT"),
        (json!({"view": "d"}), "exactly one"),
        (
            json!({"view": "d", "funnel": funnel, "breakdown": ["numbr"]}),
            "did you mean `number`",
        ),
    ] {
        let message = rejection(Code::InvalidArgument, editor.save(&view, 0).await);
        assert!(message.contains(problem), "{message}");
    }
    editor.delete_view("b").await?;
    rejection(Code::NotFound, editor.delete_view("b").await);
    rejection(Code::NotFound, editor.open("view", "b").await);
    assert_eq!(editor.names("view").await?, ["a", "c"]);
    Ok(())
}

async fn check_pruning(orders: &Orders) -> Result<()> {
    let editor = &orders.editor;
    let extra = "segment: old\nexpr: 'TRUE'\n---\nview: old\nsql: SELECT 1\n";
    orders.server.apply(extra)?;
    let sql = json!({"tag": "twice", "kind": "int",
                     "sql": "SELECT oneid, number * 2 AS value FROM people"});
    editor.save(&sql, 0).await?;

    let tables = DEFINITIONS.split("---\ntag:").next().unwrap_or_default();
    let tables = orders.server.file("tables.yaml", tables)?;
    for command in ["plan", "apply"] {
        let client = orders.server.client();
        let refused = client
            .refused(&[command, "--prune", "-f", &tables])?
            .message;
        for reader in ["segment `small`", "tag `twice`"] {
            let problem = format!("delete tag `number`, which the console's {reader} reads");
            assert!(refused.contains(&problem), "{refused}");
        }
    }
    let all = orders.server.file("all.yaml", DEFINITIONS)?;
    orders.ask(&["apply", "--prune", "-f", &all])?;
    assert_eq!(editor.names("segment").await?, ["small"]);
    assert_eq!(editor.names("tag").await?, ["number", "twice"]);
    assert_eq!(editor.names("view").await?, ["a", "c"]);
    Ok(())
}

/// The YAML of all documents changes nothing but the origin of the console's.
async fn check_takeover(orders: &Orders) -> Result<()> {
    let before = orders.editor.list("", &[]).await?;
    let yaml: Vec<&str> = before.iter().map(|one| one.yaml.as_str()).collect();
    let path = orders.server.file("exported.yaml", &yaml.join("---\n"))?;
    let plan = orders.ask(&["plan", "-f", &path])?;
    let changes = plan["changes"].as_array().into_iter().flatten();
    let keys = changes.flat_map(|change| change["keys"].as_array().into_iter().flatten());
    assert_eq!(Vec::from_iter(keys.map(|key| &key["key"])), ["origin"; 4]);
    let warnings = orders.ask(&["apply", "-f", &path])?["warnings"].to_string();
    assert_eq!(warnings.matches("was made in the console").count(), 4);
    for (old, new) in before.iter().zip(orders.editor.list("", &[]).await?) {
        assert_eq!((&old.json, "repository"), (&new.json, &*new.origin));
    }
    orders.ask(&[
        "apply",
        "--prune",
        "-f",
        &orders.server.file("all.yaml", DEFINITIONS)?,
    ])?;
    assert_eq!(
        orders.editor.names("").await?,
        ["orders", "profile", "number"]
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn console_definitions_coexist_with_a_repository() -> Result<()> {
    let mut orders = Orders::start()?;
    check_conflicts(&orders).await?;
    check_views(&orders.editor).await?;
    check_retried_deletion(&orders.editor).await?;
    let before = orders.editor.list("", &[]).await?;
    orders.server.process().stop()?;
    orders.server.relaunch(None)?;
    orders.server.wait_ready()?;
    orders.editor = Editor::new(orders.server.client().endpoint(), None)?;
    assert_eq!(orders.editor.list("", &[]).await?, before);
    check_pruning(&orders).await?;
    check_takeover(&orders).await
}
