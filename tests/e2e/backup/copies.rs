//! Only the newest copy of a cluster acts: old disks, rehearsals and repeated recoveries.

use std::{fs, path::Path, process::Command};

use anyhow::{Context, Result, ensure};
use serde_json::json;
use tagma_tests::harness::{Process, Server, files_below, wait_until};

use super::lost_log::recover;
use crate::deliveries::shop::{Shop, phone, text};
use crate::streams::kafka_double::{KafkaDouble, KafkaRecord};

/// Each order gets a coupon. A person may enter again, so only the records prevent a repeat.
const JOURNEY: &str = r#"
campaign: thanks
start: {event: {table: orders}}
reentry: 1s
steps: [{send: {channel: hook, content: {text: "{{ coupon('gifts') }}"}}}]
"#;

pub(crate) fn start_journey(shop: &Shop) -> Result<()> {
    shop.channel("hook", "webhook", "")?;
    shop.run("coupon create gifts", &[])?;
    let codes = String::from_iter((0..500).map(|n| format!("GIFT{n}\n")));
    shop.run("coupon add gifts", &[&shop.file("codes.txt", &codes)?])?;
    shop.apply(JOURNEY)?;
    shop.run("campaign start thanks", &[]).map(drop)
}

/// Copies a directory of a running process, as a volume snapshot does.
pub(crate) fn snapshot(process: &Process, from: &Path, to: &Path) -> Result<()> {
    process.pause()?;
    let copied = Command::new("cp").arg("-a").args([from, to]).output();
    process.resume()?;
    let copied = copied?;
    ensure!(copied.status.success(), "{copied:?}");
    Ok(())
}

/// Recovers the store that `copy` writes, and checks that the new cluster is held although
/// customer 2 enters its journey. Production must have had no order yet.
pub(crate) fn rehearse(
    shop: &mut Shop,
    key: &Path,
    copy: impl FnOnce(&Path) -> Result<()>,
) -> Result<Server> {
    let [hosts, secrets] = shop.flags();
    let flags = [hosts.as_str(), secrets.as_str(), "--http=off"];
    let staging = Server::start_configured(&flags, Vec::new(), None, |data| {
        fs::create_dir_all(data)?;
        fs::copy(key, data.join("identity.key"))?;
        copy(&data.join("objects"))?;
        let store = format!("--store={}/objects", data.display());
        let key = format!("--key={}", key.display());
        let report = shop.run("cluster recover --yes", &[&store, &key])?;
        ensure!(report["is_copy"] == true, "{report}");
        let repeated = shop.run("cluster recover --yes --hold", &[&store, &key])?;
        ensure!(repeated["cluster_id"].is_null(), "{repeated}");
        Ok(())
    })?;
    let production = std::mem::replace(&mut shop.client, staging.client().clone());
    ensure!(shop.client.status()?["is_copy"] == true);
    shop.fails(
        "deliver TRUE --channel hook --content text=Hi",
        &[],
        "is a copy",
    )?;
    shop.order(&[2], 1)?;
    wait_until("the copy runs its journey, and raises the alert", || {
        let sql = "SELECT count(*) AS n FROM delivery_outcomes WHERE event = 'entered'";
        let found = shop.run("sql", &[sql])?;
        let is_held = staging
            .metric("tagma_sending_held")
            .is_ok_and(|held| held > 0.0);
        let has_entered = found["rows"][0]["n"] == 1;
        Ok((is_held && has_entered)
            .then_some(())
            .ok_or(found.to_string()))
    })?;
    shop.client = production;
    shop.order(&[0], 1)?;
    shop.wait_for_messages(1)?;
    assert_eq!(shop.take_addresses(), [phone(0)]);
    Ok(staging)
}

#[test]
fn a_recovered_copy_sends_nothing_until_it_is_promoted() -> Result<()> {
    let (mut server, mut shop) = Shop::on_server(3)?;
    start_journey(&shop)?;
    // The response waits for the archive.
    shop.run("consent set hook opted_out", &[&phone(1)])?;
    let data = server.data();
    let staging = rehearse(&mut shop, &data.join("identity.key"), |copy| {
        snapshot(server.process(), &data.join("objects"), copy)
    })?;
    ensure!(shop.run("cluster promote", &[])?["was_copy"] == false);
    ensure!(staging.client().ask(&["cluster", "promote"])?["was_copy"] == true);
    shop.wait_for_messages(2)?;
    assert_eq!(shop.take_addresses(), [phone(2)]);
    Ok(())
}

#[test]
fn a_restore_with_the_hold_reaches_nothing_until_it_is_promoted() -> Result<()> {
    let lake = tempfile::tempdir()?;
    let broker = KafkaDouble::start("clicks", 1)?;
    let click = |n: u64| broker.send(0, KafkaRecord::new(json!({"member_no": "M0", "n": n})));
    let mut shop = Shop::new()?;
    let [hosts, secrets] = shop.flags();
    let roots = format!("--channel-file-roots={}", lake.path().display());
    let flags = [hosts.as_str(), &secrets, &roots, "--http=off"];
    let mut production = Server::start_with(&flags)?;
    shop.fill(production.client(), 3)?;
    shop.channel("hook", "webhook", "")?;
    shop.apply(&export_and_connector(lake.path(), &broker))?;
    click(1);
    shop.run("connector run clicks", &[])?;
    shop.run("export run lake", &[])?;
    let backups = production.folder().join("backups").display().to_string();
    shop.run("backup create", &[&backups])?;
    production.process().kill()?;
    let exported = files_below(lake.path())?;
    click(2);

    let key = format!("--key={}/identity.key", production.data().display());
    let copy = Server::start_configured(&flags, Vec::new(), None, |data| {
        let data = format!("--data={}", data.display());
        shop.run("backup restore --hold", &[&backups, &key, &data])
            .map(drop)
    })?;
    shop.client = copy.client().clone();
    // Neither of these lifts the hold.
    shop.run("backup accept-risk", &[])?;
    shop.run("export take-over lake", &[])?;
    let send = "deliver TRUE --wait --channel hook --content text=Hi";
    for command in [send, "export run lake", "connector run clicks"] {
        shop.fails(command, &[], "is a copy")?;
    }
    assert_eq!(shop.run("connector show clicks", &[])?["state"], "paused");
    assert_eq!(count_clicks(&shop)?, 1);
    assert_eq!(files_below(lake.path())?, exported);
    ensure!(shop.take_addresses().is_empty(), "the copy has sent");

    ensure!(shop.run("cluster promote", &[])?["was_copy"] == true);
    shop.run(send, &[])?;
    assert_eq!(shop.take_addresses(), [0, 1, 2].map(phone));
    assert_eq!(shop.run("export run lake", &[])?["people"], 3);
    assert_ne!(files_below(lake.path())?, exported);
    wait_until("the connector continues by itself", || {
        let found = count_clicks(&shop)?;
        Ok((found == 2).then_some(()).ok_or(format!("{found} clicks")))
    })
}

#[test]
fn a_promoted_copy_has_the_refusals_that_its_original_has_mirrored() -> Result<()> {
    let mirror = tempfile::tempdir()?;
    let mirror = format!("--erasure-log-mirror={}", mirror.path().display());
    let mut shop = Shop::new()?;
    let [hosts, secrets] = shop.flags();
    let flags = [hosts.as_str(), &secrets, &mirror, "--http=off"];
    let mut production = Server::start_with(&flags)?;
    shop.fill(production.client(), 4)?;
    shop.channel("hook", "webhook", "")?;
    let backups = production.folder().join("backups").display().to_string();
    shop.run("backup create", &[&backups])?;
    let key = format!("--key={}/identity.key", production.data().display());
    let copy = Server::start_configured(&flags, Vec::new(), None, |data| {
        let data = format!("--data={}", data.display());
        let restore = "backup restore --hold --accept-risk";
        shop.run(restore, &[&backups, &key, &data]).map(drop)
    })?;

    shop.apply(
        "table: preferences\nkind: attributes\nidentifiers: {member_no: member_no}\n\
         columns: {accepts_marketing: text}",
    )?;
    shop.load("preferences", "member_no,accepts_marketing\nM1,no\n")?;
    shop.run("consent set hook opted_out", &[&phone(2)])?;
    production.process().kill()?;
    shop.client = copy.client().clone();
    shop.run("consent set hook opted_out", &[&phone(3)])?;
    ensure!(shop.run("cluster promote", &[])?["was_copy"] == true);
    shop.run("deliver TRUE --wait --channel hook --content text=Hi", &[])?;
    assert_eq!(shop.take_addresses(), [phone(0)]);
    Ok(())
}

fn export_and_connector(lake: &Path, broker: &KafkaDouble) -> String {
    format!(
        "export: lake\ndestination: {{location: {}}}\ntags: all\n---\n\
         table: clicks\nkind: events\nidentifiers: {{member_no: member_no}}\n\
         columns: {{n: int}}\n---\n\
         connector: clicks\ntable: clicks\nkafka: {{topic: clicks, brokers: ['{}']}}\n",
        lake.display(),
        broker.address()
    )
}

fn count_clicks(shop: &Shop) -> Result<u64> {
    let found = shop.run("sql --linearizable", &["SELECT count(*) AS n FROM clicks"])?;
    found["rows"][0]["n"].as_u64().context("no count")
}

#[test]
fn an_old_disk_neither_serves_nor_writes() -> Result<()> {
    let (mut server, shop) = Shop::on_server(3)?;
    shop.channel("hook", "webhook", "")?;
    let disk = server.data().join("coordinator");
    let old = server.folder().join("old");
    snapshot(server.process(), &disk, &old)?;
    shop.load("customers", "member_no,n\nlater,9\n")?;
    shop.run("consent set hook opted_out", &[&phone(1)])?;
    server.process().kill()?;
    let archive = server.data().join("objects/archive");
    let archived = files_below(&archive)?;
    fs::remove_dir_all(&disk)?;
    fs::rename(&old, &disk)?;
    // Each start adds a term and an entry to the old log.
    for _ in 0..3 {
        server.relaunch(None)?;
        ensure!(!server.ready_or_ended()?, "the old disk serves");
    }
    let log = server.process().log();
    ensure!(log.contains("tagma cluster recover"), "{log}");
    assert_eq!(files_below(&archive)?, archived);

    fs::rename(&disk, &old)?;
    recover(&server, &["--yes", &format!("--disk={}", old.display())])?;
    server.restart()?;
    assert_eq!(shop.client.count("TRUE")?, 4);
    Ok(())
}

#[test]
fn a_second_recovery_names_the_cluster_to_recover() -> Result<()> {
    let (mut server, shop) = Shop::on_server(3)?;
    let mut names = Vec::new();
    for round in 0..2 {
        shop.run("privacy refuse sharing", &[&format!("member_no:M{round}")])?;
        names.push(text(&shop.client.status()?["cluster_id"])?.to_owned());
        server.process().kill()?;
        fs::remove_dir_all(server.data().join("coordinator"))?;
        if round == 1 {
            let error = recover(&server, &["--yes", "--cluster", &names[0]]).err();
            let advice = format!("--cluster {}", names[1]);
            ensure!(format!("{error:?}").contains(&advice), "{error:?}");
        }
        let report = recover(&server, &["--yes", "--force", "--cluster", &names[round]])?;
        ensure!(report["is_copy"] == false, "{report}");
        let late = recover(&server, &["--yes", "--hold"]).err();
        ensure!(format!("{late:?}").contains("without a hold"), "{late:?}");
        server.restart()?;
        assert_eq!(shop.client.count("TRUE")?, 3);
    }
    Ok(())
}
