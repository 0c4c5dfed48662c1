//! Dashboards show each caller only the tiles that they may see, and saving keeps the others.

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tonic::Code::{InvalidArgument, PermissionDenied};

use super::store::{Session, Store};
use crate::documents::editor::{CONFLICT, Editor, rejection};

/// A repository with one dashboard, whose campaign is defined in the same file.
const FILE: &str = "
channel: box
kind: sandbox
---
campaign: welcome
audience: segment('north')
start: {once: true}
steps: [{send: {channel: box, content: {text: Hi}}}]
---
campaign: illness_campaign
audience: illness = 'illness1'
start: {once: true}
steps: [{send: {channel: box, content: {text: Hi}}}]
---
view: revenue
events: {rows: EXISTS (SELECT 1 FROM orders), measure: sum, column: amount}
---
view: applied
tiles: [{campaign: welcome}, {view: revenue, width: 12}]
";

fn editor(session: &Session) -> Result<Editor> {
    Editor::new(&session.endpoint, Some(&session.token))
}

/// A dashboard of tiles such as `segment north`.
fn board(tiles: &[&str]) -> Value {
    let tiles = tiles.iter().filter_map(|tile| tile.split_once(' '));
    let tiles = Vec::from_iter(tiles.map(|(kind, name)| json!({kind: name})));
    json!({"view": "board", "tiles": tiles})
}

/// The names in the tiles of `board`, and the number of hidden tiles.
async fn seen(editor: &Editor) -> Result<(String, u32)> {
    let stored = editor.open("view", "board").await?;
    let keys: Value = serde_json::from_str(&stored.json)?;
    let tiles = keys["tiles"].as_array().context("no tiles")?.iter();
    let values = tiles
        .filter_map(Value::as_object)
        .flat_map(|tile| tile.values());
    let names = Vec::from_iter(values.filter_map(Value::as_str));
    Ok((names.join(" "), stored.hidden_tiles))
}

async fn revision(editor: &Editor) -> Result<u64> {
    Ok(editor.open("view", "board").await?.revision)
}

/// Exported YAML applies without a change, also for a caller who may not see its campaign.
fn check_files(store: &Store) -> Result<()> {
    store.apply(FILE)?;
    let exported = store.admin.ask(&["get", "dashboard", "applied"])?;
    let yaml = exported["yaml"].as_str().context("no YAML")?;
    assert!(yaml.starts_with("view: revenue\n"), "{yaml}");
    let file = store.file("exported.yaml", yaml)?;
    let engineer = store.session(&["--role", "engineer"])?;
    for session in [&store.admin, &engineer] {
        let applied = session.ask(&["apply", "-f", &file])?.to_string();
        assert_eq!(applied.matches("\"unchanged\"").count(), 2, "{applied}");
    }
    let listed = &engineer.ask(&["get", "dashboard"])?["dashboards"][0];
    let expected = json!([{"view": "revenue", "width": 12, "height": 2}]);
    assert_eq!(listed["tiles"], expected);
    assert_eq!(listed["hidden_tiles"], 1);
    store.admin.ask(&["delete", "dashboard", "applied"])?;
    for name in ["applied", "revenue"] {
        let command = ["get", "dashboard", name];
        store.admin.fails("not_found", &command)?;
    }
    Ok(())
}

async fn check_hidden_tiles(admin: &Editor, marketer: &Editor) -> Result<()> {
    let rows = "EXISTS (SELECT 1 FROM orders)";
    let events = json!({"rows": rows, "split_column": "illness_drug"});
    let secret = json!({"view": "illness_view", "events": events});
    admin.save(&secret, 0).await?;
    let all = [
        "view illness_view",
        "segment north",
        "tag_trend illness",
        "campaign welcome",
        "campaign illness_campaign",
        "segment_trend illness_nested",
    ];
    admin.save(&board(&all), 0).await?;
    assert_eq!(seen(marketer).await?, ("north welcome".to_owned(), 4));

    let base = revision(marketer).await?;
    let edited = board(&["campaign welcome", "view revenue"]);
    let plan = format!("{:?}", marketer.plan(&edited, base).await?);
    assert!(plan.contains("revenue") && plan.contains("north"), "{plan}");
    let saved = format!("{:?}", marketer.save(&edited, base).await?);
    let listed = format!("{:?}", marketer.list("", &[]).await?);
    for output in [plan, saved, listed] {
        assert!(!output.contains("illness"), "{output}");
    }
    let kept = "illness_view welcome illness revenue illness_campaign illness_nested";
    assert_eq!(seen(admin).await?, (kept.to_owned(), 0));
    rejection(CONFLICT, admin.save(&board(&all), base).await);

    // A hidden target is rejected exactly as a missing one, even if the dashboard has it.
    let base = revision(marketer).await?;
    for (kind, hidden) in [("view", "illness_view"), ("campaign", "illness_campaign")] {
        let mut messages = Vec::new();
        for name in [hidden, "nothing"] {
            let pinned = board(&[&format!("{kind} {name}")]);
            let message = rejection(InvalidArgument, marketer.save(&pinned, base).await);
            messages.push(message.replace(name, ""));
        }
        assert_eq!(messages[0], messages[1]);
    }
    let replaced = json!({"view": "board", "events": {"rows": rows}});
    rejection(PermissionDenied, marketer.save(&replaced, base).await);
    rejection(PermissionDenied, marketer.delete_view("board").await);
    for tile in ["view board", "tag_trend rawid_copy"] {
        rejection(InvalidArgument, admin.save(&board(&[tile]), base).await);
    }
    Ok(())
}

/// A tile outlives its target, and stays as confidential as that was.
async fn check_deleted_targets(admin: &Editor, marketer: &Editor) -> Result<()> {
    admin.delete_view("illness_view").await?;
    admin.delete_view("revenue").await?;
    assert_eq!(seen(marketer).await?, ("welcome revenue".to_owned(), 4));
    let edited = board(&["view revenue", "segment spenders"]);
    let saved = marketer.save(&edited, revision(marketer).await?).await?;
    let warnings = saved.warnings.join("\n");
    assert!(
        warnings.contains("`revenue`, which no longer"),
        "{warnings}"
    );
    marketer.save(&board(&[]), saved.log_index).await?;
    let kept = "illness_view illness illness_campaign illness_nested";
    assert_eq!(seen(admin).await?, (kept.to_owned(), 0));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn hidden_tiles_reveal_nothing_and_are_kept() -> Result<()> {
    let store = Store::open(&[])?;
    check_files(&store)?;
    let admin = editor(&store.admin)?;
    let marketer = editor(&store.session(&["--role", "marketer"])?)?;
    check_hidden_tiles(&admin, &marketer).await?;
    check_deleted_targets(&admin, &marketer).await
}
