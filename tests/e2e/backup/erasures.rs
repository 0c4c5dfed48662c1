//! An erased person stays absent after a reload, an undo and the restore of an older backup.

use std::{fs, path::Path};

use anyhow::{Result, ensure};
use serde_json::Value;
use tagma_tests::harness::{Client, Cluster, Flags, Server, files_below, wait_until, write_file};

use super::number;

/// Ann also has a dead letter.
const DUMP: &str = "ann@example.com,2024-01-01,1\nbob@example.com,2024-01-02,2\n\
                    cat@example.com,2024-01-03,4\nann@example.com,never,8\n";

fn load(client: &Client, folder: &Path, name: &str, rows: &str) -> Result<Value> {
    let mut csv = "buyer,email,paid_at,amount\n".to_owned();
    for row in rows.lines() {
        csv.extend(["by-", &row[..3], ",", row, "\n"]);
    }
    let path = write_file(folder, &format!("{name}.csv"), &csv)?;
    let mut arguments = vec!["load", &path, "--table", "orders"];
    if name == "first" {
        arguments.extend(["--create", "--id", "email", "--time", "paid_at"]);
    } else {
        // A dump is loaded again under another name.
        arguments.push("--append");
    }
    client.load_even_if_rejected(&arguments)
}

/// Zoe's load and then the dump, so that the first can be undone.
fn load_both(client: &Client, folder: &Path) -> Result<()> {
    let first = "zoe@example.com,2023-01-01,16\nann@example.com,2023-01-02,32\n";
    load(client, folder, "first", first)?;
    load(client, folder, "dump", DUMP).map(drop)
}

fn erase(client: &Client, name: &str, flags: &[&str]) -> Result<Value> {
    let person = format!("email:{name}@example.com");
    client.ask(&[&["privacy", "erase", &person, "--yes"], flags].concat())
}

/// Checks who has rows, that nobody else is counted, and that no dead letter names Ann.
fn check(client: &Client, names: &[&str]) -> Result<()> {
    let rows = client.ask(&["sql", "SELECT DISTINCT buyer FROM orders"])?;
    let rows = rows.to_string();
    for name in ["ann", "bob", "cat", "dan", "eve", "zoe"] {
        let email = format!("{name}@example.com");
        let expected = names.contains(&name);
        let has_rows = rows.contains(&format!("by-{name}"));
        ensure!(has_rows == expected, "{name}: {rows}");
        let found = client.attempt(&["profile", &format!("email:{email}")])?;
        ensure!(found.is_ok() == expected, "{name}: {found:?}");
    }
    ensure!(client.count("TRUE")? == u64::try_from(names.len())?);
    let letters = client.ask(&["dead-letter", "list"])?.to_string();
    ensure!(
        letters.contains("ann@") == names.contains(&"ann"),
        "{letters}"
    );
    Ok(())
}

/// An erasure that cannot be mirrored hides the person, but is acknowledged only afterwards.
fn erase_during_outage(client: &Client, mirror: &Path, name: &str) -> Result<()> {
    let (log, aside) = (mirror.join("erasures"), mirror.join("aside"));
    fs::rename(&log, &aside)?;
    fs::write(&log, "not a directory")?;
    let before = client.count("TRUE")?;
    wait_until("the person is hidden", || {
        // On a busy machine, a request can time out before it has any effect.
        ensure!(erase(&client.with_timeout("2s"), name, &[]).is_err());
        let count = client.ask(&["count", "TRUE", "--linearizable"])?["count"].take();
        Ok((count == before - 1).then_some(()).ok_or(count.to_string()))
    })?;
    fs::remove_file(&log)?;
    // The leader's retry may create the directory first, so the entries move one by one.
    for file in files_below(&aside)? {
        let target = log.join(file.strip_prefix(&aside)?);
        fs::create_dir_all(target.parent().unwrap_or(&log))?;
        fs::rename(file, target)?;
    }
    erase(client, name, &[]).map(drop)
}

fn text(path: &Path) -> String {
    path.to_string_lossy().into_owned()
}

/// Restores from `place` and starts the result. Returns the command's output too.
fn restore(old: &Server, place: &str, flags: &[&str]) -> Result<(Server, Value)> {
    let (key, mut output) = (text(&old.data().join("identity.key")), Value::Null);
    let server = Server::start_on(|data| {
        let restore = ["backup", "restore", place, "--key", &key, "--data"];
        let data = text(data);
        let arguments = [&restore[..], &[data.as_str()], flags].concat();
        output = old.client().ask(&arguments)?;
        Ok(())
    })?;
    Ok((server, output))
}

#[test]
fn an_erased_person_stays_absent_after_a_reload_an_undo_and_a_restore() -> Result<()> {
    let outside = tempfile::tempdir()?;
    let [mirror, place, next_place] = ["m", "b", "n"].map(|name| text(&outside.path().join(name)));
    let old = Server::start_with(&["--erasure-log-mirror", &mirror, "--shards", "2"])?;
    let (client, folder) = (old.client(), old.folder());
    load_both(client, folder)?;
    check(client, &["ann", "bob", "cat", "zoe"])?;
    let oldest = client.ask(&["backup", "create", &place])?["index"].to_string();

    erase(client, "ann", &[])?;
    check(client, &["bob", "cat", "zoe"])?;
    // The additional row keeps the file from being recognized by its content.
    let dump = format!("{DUMP}dan@example.com,2024-01-04,64\n");
    let again = load(client, folder, "renamed", &dump)?;
    ensure!(again["loads"][0]["suppressed"] == 2, "{again}");
    check(client, &["bob", "cat", "dan", "zoe"])?;
    let loads = client.ask(&["load", "list"])?;
    let ids = loads["loads"].as_array().into_iter().flatten();
    let first = ids.filter_map(|load| load["id"].as_u64()).min();
    client.ask(&["load", "undo", &first.unwrap_or_default().to_string()])?;
    check(client, &["bob", "cat", "dan"])?;
    let latest = client.ask(&["backup", "create", &place])?;
    // Only the mirror knows these. Dan is newer than the oldest backup, and Cat is let back in.
    erase_during_outage(client, Path::new(&mirror), "dan")?;
    erase(client, "cat", &["--suppress", "permanent"])?;
    client.ask(&["privacy", "unblock", "email:cat@example.com"])?;

    let (partial, output) = restore(&old, &place, &["--at", &oldest])?;
    ensure!(output["erasures"] == 1, "{output}");
    ensure!(output["erasures_complete_until"] == latest["as_of"]);
    check(partial.client(), &["bob", "cat", "zoe"])?;
    drop(partial);
    let wrong = restore(&old, &place, &["--erasures", &text(outside.path())]).err();
    let wrong = wrong.map(|error| format!("{error:#}")).unwrap_or_default();
    ensure!(wrong.contains("has no erasure log"), "{wrong}");

    let (new, output) = restore(&old, &place, &["--at", &oldest, "--erasures", &mirror])?;
    ensure!(output["erasures"] == 3, "{output}");
    ensure!(output["erasures_complete_until"].is_null(), "{output}");
    let client = new.client();
    check(client, &["bob", "zoe"])?;
    ensure!(client.count_at("TRUE", oldest.parse()?)? == 2);
    // Eve may get the OneID that Dan had in the old cluster.
    let dump = format!("eve@example.com,2024-01-05,128\n{dump}");
    load(client, new.folder(), "renamed", &dump)?;
    check(client, &["bob", "cat", "eve", "zoe"])?;

    // The next generation repeats only the new erasure, so Cat stays.
    client.ask(&["backup", "create", &next_place])?;
    erase(client, "bob", &["--purge"])?;
    let restored = files_below(&new.data().join("objects/restored"))?;
    ensure!(!format!("{restored:?}").contains("catalog"), "{restored:?}");
    let sources = ["--erasures", &text(&new.data()), "--erasures", &mirror];
    let (next, output) = restore(&new, &next_place, &sources)?;
    ensure!(output["erasures"] == 1, "{output}");
    check(next.client(), &["cat", "eve", "zoe"])?;
    client.ask(&["backup", "verify", &next_place]).map(drop)
}

#[test]
fn a_restore_spares_the_people_whom_the_backup_links_to_an_erased_one() -> Result<()> {
    let old = Server::start_with(&["--shards", "2"])?;
    let (client, source) = (old.client(), text(&old.data()));
    let identity = |words: &str| client.run(words).map(drop);
    load_both(client, old.folder())?;
    // Ann is the loser of one wrong merge, and the survivor of another.
    identity("identity merge email:ann@example.com email:bob@example.com")?;
    identity("identity merge email:zoe@example.com email:ann@example.com")?;
    let place = text(&old.folder().join("backups"));
    let merged = client.ask(&["backup", "create", &place])?["index"].to_string();
    identity("identity unmerge email:bob@example.com")?;
    identity("identity unmerge email:ann@example.com")?;
    erase(client, "ann", &[])?;
    let (new, _) = restore(&old, &place, &["--erasures", &source])?;
    check(new.client(), &["bob", "cat", "zoe"])?;
    drop(new);

    // In a later backup, Cat has an address that is taken from her before her erasure.
    load(
        client,
        old.folder(),
        "dan",
        "dan@example.com,2024-01-04,64\n",
    )?;
    identity("identity merge email:cat@example.com email:dan@example.com")?;
    client.ask(&["backup", "create", &place])?;
    identity("identity unbind email:dan@example.com")?;
    erase(client, "cat", &[])?;
    let (mut new, _) = restore(&old, &place, &["--at", &merged])?;
    let (key, data) = (text(&old.data().join("identity.key")), text(&new.data()));
    for (decision, people) in [("keep", 3), ("erase", 2)] {
        new.process().kill()?;
        fs::remove_dir_all(&data)?;
        let restore = ["backup", "restore", &place, "--key", &key];
        client.ask(&[&restore[..], &["--erasures", &source, "--data", &data]].concat())?;
        new.set_flags(&[]);
        new.relaunch(None)?;
        wait_for_conflict(new.client())?;
        new.set_flags(&["--restore-conflicts", decision]);
        new.restart()?;
        ensure!(new.client().count("TRUE")? == people, "{decision}");
    }
    Ok(())
}

fn wait_for_conflict(client: &Client) -> Result<()> {
    wait_until("the cluster asks the operator", || {
        let refused = client.with_timeout("1s").refused(&["count", "TRUE"])?;
        let asks = refused.kind == "conflict" && refused.message.contains("--restore-conflicts");
        Ok(asks.then_some(()).ok_or(refused.message))
    })
}

#[test]
fn a_restore_does_not_serve_an_erased_person_who_was_split_off_after_the_backup() -> Result<()> {
    let old = Server::start_with(&["--shards", "2"])?;
    let (client, source) = (old.client(), text(&old.data()));
    let place = text(&old.folder().join("backups"));
    let documents = "identifier: member\npriority: 1\n---\nidentifier: card\npriority: 2\n---\n\
                     table: visits\nkind: events\nidentifiers: {member: member, card: card}\n\
                     columns: {n: int}\n";
    let file = |name: &str, content: &str| {
        let path = old.folder().join(name);
        fs::write(&path, content).map(|()| text(&path))
    };
    client.ask(&["apply", "-f", &file("visits.yaml", documents)?])?;
    // The second load links the members to the cards by mistake.
    let rows = ["ann,,1\nbob,,2", "ann,c1,4\nbob,c2,8", ",c1,16\n,c2,32"];
    for (number, rows) in rows.into_iter().enumerate() {
        let path = file(
            &format!("{number}.csv"),
            &format!("member,card,n\n{rows}\n"),
        )?;
        client.ask(&["load", &path, "--table", "visits"])?;
    }
    client.ask(&["backup", "create", &place])?;
    client.ask(&["load", "undo", "2"])?;
    // In the backup, Ann has a card that is erased, and all of Bob's identifiers are erased.
    for person in ["card:c1", "card:c2"] {
        client.ask(&["privacy", "erase", person, "--yes"])?;
    }
    client.ask(&["identity", "unbind", "member:bob"])?;
    client.ask(&["privacy", "erase", "member:bob", "--block-unknown", "--yes"])?;

    let (mut new, _) = restore(&old, &place, &[])?;
    let (key, data) = (text(&old.data().join("identity.key")), text(&new.data()));
    new.process().kill()?;
    fs::remove_dir_all(&data)?;
    let restore = ["backup", "restore", &place, "--key", &key];
    client.ask(&[&restore[..], &["--erasures", &source, "--data", &data]].concat())?;
    new.relaunch(None)?;
    wait_for_conflict(new.client())?;
    new.set_flags(&["--restore-conflicts", "erase"]);
    new.restart()?;
    ensure!(new.client().count("TRUE")? == 1);
    new.client().ask(&["profile", "member:ann"]).map(drop)
}

#[test]
fn kills_lose_no_erasure_and_never_expose_a_restored_person() -> Result<()> {
    skip_without_crash_points!();
    let mut old =
        Server::launch_with(&["--shards", "2"], Some("erasure_log.before_append=return"))?;
    old.wait_ready()?;
    load_both(old.client(), old.folder())?;
    let place = text(&old.folder().join("backups"));
    old.client().ask(&["backup", "create", &place])?;
    let client = old.client().clone();
    let erase_ann = ["privacy", "erase", "email:ann@example.com", "--yes"];
    let erased = client.try_ask(&erase_ann, || Ok(old.process().ended()?.is_some()))?;
    ensure!(erased.is_none(), "the server did not crash");
    old.process().wait()?;
    old.restart()?;
    // The request is not repeated, and the next one completes the log.
    erase(old.client(), "bob", &[])?;

    // Another restore takes the place of this server's data.
    let (mut new, _) = restore(&old, &place, &[])?;
    new.process().kill()?;
    fs::remove_dir_all(new.data())?;
    let [key, source] = [old.data().join("identity.key"), old.data()].map(|path| text(&path));
    let restore = ["backup", "restore", &place, "--key", &key, "--erasures"];
    let target = [source.as_str(), "--data", &text(&new.data())];
    let output = old.client().ask(&[&restore[..], &target].concat())?;
    ensure!(number(&output, "erasures")? == 2, "{output}");
    new.relaunch(Some("erasure_log.after_replay=return"))?;
    ensure!(
        !new.ready_or_ended()?,
        "it served a query during the replay"
    );
    new.restart()?;
    check(new.client(), &["cat", "zoe"])
}

#[test]
fn a_restored_cluster_purges_only_once_every_coordinator_has() -> Result<()> {
    let flags = Flags::default();
    let old = Server::start_with(&["--shards", "2"])?;
    load_both(old.client(), old.folder())?;
    let place = text(&old.folder().join("backups"));
    old.client().ask(&["backup", "create", &place])?;
    erase(old.client(), "ann", &[])?;
    let mut cluster = Cluster::start_on((3, 1), flags, |folder| {
        let key = folder.join("identity.key");
        fs::copy(old.data().join("identity.key"), &key)?;
        let [key, store, source] = [key, folder.join("shared"), old.data()].map(|path| text(&path));
        let restore = ["backup", "restore", &place, "--key", &key];
        let target = ["--store", &store, "--erasures", &source];
        let arguments = [&restore[..], &target].concat();
        old.client().ask(&arguments).map(drop)
    })?;
    for id in 1..=3 {
        check(&cluster.client_of(id)?, &["bob", "cat", "zoe"])?;
    }

    let follower = number(&cluster.client().status()?, "leader")? % 3 + 1;
    cluster.kill_coordinator(follower)?;
    cluster.client().ask(&["privacy", "purge"])?;
    wait_until("the purge names the missing coordinator", || {
        let listed = cluster.client().ask(&["privacy", "list"])?.to_string();
        let is_named = listed.contains(&format!("coordinator {follower} is unreachable"));
        Ok(if is_named { Ok(()) } else { Err(listed) })
    })?;
    cluster.restart_coordinator(follower)?;
    cluster.client().ask(&["privacy", "purge", "--wait"])?;
    // The initial catalog is gone, and no coordinator needs it.
    for id in 1..=3 {
        cluster.restart_coordinator(id)?;
    }
    cluster.wait_ready()?;
    check(cluster.client(), &["bob", "cat", "zoe"])
}
