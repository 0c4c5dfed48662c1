//! One process is recovered from its store, with and without its old disk.

use std::fs;

use anyhow::{Result, ensure};
use serde_json::Value;
use tagma_tests::harness::{Client, Server, files_below, wait_until};

use crate::deliveries::shop::{Shop, phone, text};

pub(super) fn recover(server: &Server, flags: &[&str]) -> Result<Value> {
    let store = format!("--store={}/objects", server.data().display());
    let key = format!("--key={}/identity.key", server.data().display());
    // No coordinator runs, so a script may have no endpoint.
    Client::new("").ask(&[&["cluster", "recover", store.as_str(), key.as_str()], flags].concat())
}

fn oneid(shop: &Shop, member: &str) -> Result<Value> {
    Ok(shop.run("identity resolve", &[&format!("member_no:{member}")])?["oneid"].take())
}

/// Adds a customer, and kills the server as if the archive had not followed. Returns the OneID.
fn lose_last_write(server: &mut Server, shop: &Shop, member: &str) -> Result<Value> {
    lose_commands(server, shop, &[], member)
}

/// The same, after `commands`, which are lost too.
fn lose_commands(
    server: &mut Server,
    shop: &Shop,
    commands: &[&str],
    member: &str,
) -> Result<Value> {
    // The response waits for the archive.
    shop.run("consent set hook opted_out", &[&phone(1)])?;
    let archive = server.data().join("objects/archive");
    let before = files_below(&archive)?;
    for command in commands {
        shop.run(command, &[])?;
    }
    shop.load("customers", &format!("member_no,n\n{member},9\n"))?;
    let assigned = oneid(shop, member)?;
    server.process().kill()?;
    for file in files_below(&archive)?
        .iter()
        .filter(|file| !before.contains(file))
    {
        fs::remove_file(file)?;
    }
    fs::rename(
        server.data().join("coordinator"),
        server.folder().join(member),
    )?;
    Ok(assigned)
}

#[test]
fn a_recovery_reuses_no_oneid_and_a_surviving_disk_loses_nothing() -> Result<()> {
    let (mut server, shop) = Shop::on_server(3)?;
    shop.channel("hook", "webhook", "")?;
    let lost = lose_last_write(&mut server, &shop, "lost")?;
    let report = recover(&server, &["--yes"])?;
    ensure!(report["skipped_oneids"] == 1, "{report}");
    ensure!(
        recover(&server, &["--yes"])?["cluster_id"].is_null(),
        "recovered twice"
    );
    server.restart()?;
    assert_eq!(shop.client.count("TRUE")?, 3);
    shop.run("deliver TRUE --wait --channel hook --content text=Hi", &[])?;
    assert_eq!(shop.take_addresses(), [phone(0), phone(2)]);

    let kept = lose_last_write(&mut server, &shop, "kept")?;
    assert_ne!(kept, lost);
    let disk = format!("--disk={}/kept", server.folder().display());
    let report = recover(&server, &["--yes", &disk])?;
    ensure!(report["skipped_oneids"] == 0, "{report}");
    server.restart()?;
    assert_eq!(oneid(&shop, "kept")?, kept);
    shop.run("tag run", &[])?;
    assert_eq!(shop.client.count("n >= 0")?, 4);

    // A purge leaves no earlier catalog, of this cluster or of its predecessors.
    let objects = server.data().join("objects");
    let purged = shop.client.status()?["cluster_id"].take();
    shop.run("privacy erase member_no:M0 --yes --purge", &[])?;
    let archive = files_below(&objects.join("archive"))?;
    let own = objects.join("archive").join(text(&purged)?);
    ensure!(
        archive.iter().all(|file| file.starts_with(&own)),
        "{archive:?}"
    );
    let restored = files_below(&objects.join("restored"))?;
    ensure!(!format!("{restored:?}").contains("catalog"), "{restored:?}");
    Ok(())
}

#[test]
fn a_recovery_adds_lost_shards_again_and_skips_their_oneids() -> Result<()> {
    let (mut server, shop) = Shop::on_server(4)?;
    shop.channel("hook", "webhook", "")?;
    let lost = lose_commands(&mut server, &shop, &["cluster scale --shards 6"], "lost")?;
    assert_eq!(lost, 5_u64 << 32);
    recover(&server, &["--yes"])?;
    server.restart()?;
    shop.load("customers", "member_no,n\nnext,9\n")?;
    assert_eq!(oneid(&shop, "next")?, 6_u64 << 32);
    assert_eq!(shop.client.count("TRUE")?, 5);
    Ok(())
}

#[test]
fn only_a_forced_recovery_fences_a_running_cluster() -> Result<()> {
    let (mut server, shop) = Shop::on_server(3)?;
    shop.run("privacy refuse sharing member_no:M1", &[])?;
    let preview = recover(&server, &[])?;
    ensure!(preview["recovered"] == false, "{preview}");
    ensure!(recover(&server, &["--yes", "--cluster=other"]).is_err());
    ensure!(
        recover(
            &server,
            &["--yes", &format!("--disk={}", server.folder().display())]
        )
        .is_err()
    );
    let running = recover(&server, &["--yes"]).err();
    ensure!(
        format!("{running:?}").contains("is still running"),
        "{running:?}"
    );
    ensure!(!server.data().join("objects/fenced").exists());

    let old = text(&preview["old_cluster_id"])?;
    let confirmed = ["--yes", "--force", "--cluster", old];
    recover(&server, &confirmed)?;
    assert_eq!(server.process().wait()?.code(), Some(1));
    server.relaunch(None)?;
    ensure!(!server.ready_or_ended()?, "the old log was accepted");
    fs::remove_dir_all(server.data().join("coordinator"))?;
    server.restart()?;
    ensure!(
        recover(&server, &confirmed)?["cluster_id"].is_null(),
        "recovered twice"
    );
    assert_eq!(shop.client.count("TRUE")?, 3);
    unreferenced_objects_are_verified_and_repaired(&mut server, &shop)
}

fn unreferenced_objects_are_verified_and_repaired(server: &mut Server, shop: &Shop) -> Result<()> {
    let objects = server.data().join("objects");
    let cluster = shop.client.status()?["cluster_id"].take();
    let marker = objects.join(format!("cluster/founded-{}", text(&cluster)?));
    let fence = files_below(&objects.join("fenced"))?.remove(0);
    fs::write(&fence, "corrupt")?;
    server.restart()?;
    shop.fails("cluster verify", &[], "fenced/")?;
    shop.run("cluster repair", &[])?;
    shop.run("privacy erase member_no:M0 --yes", &[])?;
    let erasure = files_below(&objects.join("erasures"))?.remove(0);
    for (path, name) in [
        (erasure, "erasures/"),
        (fence, "fenced/"),
        (marker, "cluster/founded"),
    ] {
        fs::remove_file(&path)?;
        shop.fails("cluster verify", &[], name)?;
        shop.run("cluster repair", &[])?;
        ensure!(path.is_file(), "{name} is still missing");
    }
    Ok(())
}

#[test]
fn a_server_with_rows_does_not_start_on_an_empty_store() -> Result<()> {
    let (mut server, shop) = Shop::on_server(3)?;
    server.process().stop()?;
    let (objects, own) = (server.data().join("objects"), server.folder().join("own"));
    fs::rename(&objects, &own)?;
    server.relaunch(None)?;
    ensure!(!server.ready_or_ended()?, "it started");
    let log = server.process().log();
    ensure!(log.contains("the store is empty"), "{log}");
    for prefix in ["cluster", "archive"] {
        ensure!(!objects.join(prefix).exists(), "it wrote to {prefix}/");
    }
    fs::remove_dir_all(&objects)?;
    fs::rename(own, objects)?;
    server.restart()?;
    assert_eq!(shop.client.count("TRUE")?, 3);
    Ok(())
}

#[test]
fn a_server_does_not_start_on_the_store_of_another_cluster() -> Result<()> {
    let (mut server, _shop) = Shop::on_server(3)?;
    let (mut other, other_shop) = Shop::on_server(5)?;
    let store = other.data().join("objects");
    wait_until("the other cluster has an archive", || {
        let archived = files_below(&store.join("archive")).is_ok_and(|files| !files.is_empty());
        Ok(archived.then_some(()).ok_or("it has none".to_owned()))
    })?;
    server.process().kill()?;
    other.process().stop()?;
    let before = files_below(&store.join("archive"))?;
    let objects = server.data().join("objects");
    fs::remove_dir_all(&objects)?;
    fs::rename(&store, &objects)?;
    server.relaunch(None)?;
    ensure!(!server.ready_or_ended()?, "it started");
    let log = server.process().log();
    ensure!(log.contains("this cluster's own --store"), "{log}");
    fs::rename(&objects, &store)?;
    assert_eq!(files_below(&store.join("archive"))?, before);
    other.restart()?;
    assert_eq!(other_shop.client.count("TRUE")?, 5);
    Ok(())
}

#[test]
fn a_recovery_reuses_no_coupon_code() -> Result<()> {
    let (mut server, shop) = Shop::on_server(6)?;
    shop.channel("hook", "webhook", "")?;
    shop.run("coupon create gifts", &[])?;
    shop.run(
        "coupon add gifts",
        &[&shop.file("codes.txt", "A\nB\nC\nD\nE\nF\n")?],
    )?;
    let gift = ["--content=text={{ coupon('gifts') }}"];
    shop.run("deliver n<3 --channel hook", &gift)?;
    // The disk is lost as soon as the messages arrive, without waiting for the archive's next pass.
    shop.wait_for_messages(3)?;
    server.process().kill()?;
    fs::remove_dir_all(server.data().join("coordinator"))?;
    recover(&server, &["--yes"])?;
    server.restart()?;
    shop.run("deliver n>=3 --channel hook --wait", &gift)?;
    let received = std::mem::take(&mut shop.hook.state().received);
    let mut codes = Vec::from_iter(
        received
            .iter()
            .filter_map(|one| one.content["text"].as_str()),
    );
    codes.sort_unstable();
    assert_eq!(codes, ["A", "B", "C", "D", "E", "F"]);
    Ok(())
}
