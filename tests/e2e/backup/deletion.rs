//! Deleting a backup by index or by age takes nothing from the others.

use anyhow::{Result, ensure};
use serde_json::json;
use tagma_tests::harness::{Server, files_below};

use super::number;
use crate::shop::{define, load, run_tags};

#[test]
fn what_another_backup_needs_stays_and_the_rest_goes() -> Result<()> {
    let server = Server::start()?;
    let (client, folder) = (server.client(), server.folder());
    define(client, folder)?;
    let place = folder.join("backups");
    let shown = place.to_string_lossy();
    let first = client.ask(&["backup", "create", &shown])?;
    load(client, folder, 1)?;
    run_tags(client)?;
    let second = client.ask(&["backup", "create", &shown])?;
    let indexes = [number(&first, "index")?, number(&second, "index")?];
    let listed = client.ask(&["backup", "list", &shown])?;
    for (place, index) in indexes.iter().enumerate() {
        ensure!(listed["backups"][place]["index"] == *index, "{listed}");
    }

    let first = indexes[0].to_string();
    client.ask(&["backup", "delete", &shown, &first])?;
    let verified = client.ask(&["backup", "verify", &shown])?;
    let left = files_below(&place.join("objects"))?.len();
    ensure!(
        number(&verified, "objects")? == u64::try_from(left)?,
        "{verified}"
    );
    ensure!(verified["backups"] == 1, "{verified}");
    client.fails_as(&["backup", "delete", &shown, &first], "not_found")?;

    // Pruning keeps what is young enough, and always the latest backup.
    let prune = |age| client.ask(&["backup", "prune", &shown, "--max-age", age]);
    load(client, folder, 2)?;
    let third = client.ask(&["backup", "create", &shown, "--max-age", "1d"])?;
    ensure!(third["pruned"]["deleted_backups"] == json!([]), "{third}");
    ensure!(prune("1d")?["overdue_backup"].is_null());
    ensure!(prune("6m").is_err(), "minutes could be meant as months");
    let pruned = prune("1ms")?;
    ensure!(pruned["deleted_backups"] == json!([indexes[1]]), "{pruned}");
    ensure!(pruned["overdue_backup"] == third["index"], "{pruned}");
    let last = client.ask(&["backup", "create", &shown, "--max-age", "1ms"])?;
    let deleted = &last["pruned"]["deleted_backups"];
    ensure!(*deleted == json!([third["index"]]), "{last}");
    client.ask(&["backup", "verify", &shown])?;
    let left = files_below(&place.join("objects"))?.len();
    ensure!(last["objects"] == left, "{left} objects: {last}");

    client.ask(&["backup", "delete", &shown, &last["index"].to_string()])?;
    ensure!(files_below(&place.join("objects"))?.is_empty());
    Ok(())
}
