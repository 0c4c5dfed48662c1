//! Tag health and lineage respect sensitivity and row scopes, and queries write no log entry.

use anyhow::Result;

use super::store::{PEOPLE, Store};

#[test]
fn health_and_lineage_show_only_what_the_caller_may_see() -> Result<()> {
    let store = Store::open(&[])?;
    let marketer = store.session(&["--role", "marketer"])?;
    for command in [
        ["tag", "health"],
        ["lineage", "table:members"],
        ["lineage", "--openlineage"],
    ] {
        let (all, visible) = (
            store.admin.ask(&command)?.to_string(),
            marketer.ask(&command)?.to_string(),
        );
        assert!(visible.contains("hobby"), "{visible}");
        for marker in ["illness", "wealth", "rawid"] {
            assert!(
                all.contains(marker) && !visible.contains(marker),
                "{marker}: {visible}"
            );
        }
    }
    marketer.fails("not_found", &["tag", "health", "illness"])?;
    marketer.fails("not_found", &["lineage", "members.illness_column"])?;
    marketer.fails("permission_denied", &["tag", "health", "--check"])?;

    let north = store.session(&["--role", "marketer", "--scope", "store = 'north'"])?;
    north.fails("permission_denied", &["tag", "health"])?;
    assert_eq!(
        north.ask(&["lineage", "hobby"])?["tagged"]["count"],
        PEOPLE / 3
    );

    let mut indexes = Vec::new();
    for _ in 0..20 {
        indexes.extend(marketer.ask(&["count", "hobby = 'golf'"])?["index"].as_u64());
    }
    // Shards may still commit their manifests.
    assert!(indexes[19] - indexes[0] < 10, "{indexes:?}");
    // What the console's tag catalog requests is not usage.
    marketer.ask(&["count", "hobby IS NOT NULL"])?;
    marketer.ask(&["distribution", "hobby"])?;
    // Freezing `golfers` was a request too.
    assert_eq!(
        marketer.ask(&["tag", "health", "hobby"])?["tags"][0]["queries"],
        21
    );
    Ok(())
}
