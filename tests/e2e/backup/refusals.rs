//! Opt-outs, refusals, revocations and receipts survive a restore and an outage of the store.

use std::{fs, path::Path};

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Client, Server, wait_until};

use crate::deliveries::shop::{Shop, items, phone, text};

const ADMIN: &str = "the-token-of-the-admin-0123456789abcdef";
const SEND: &str = "deliver TRUE --wait --channel hook --content text=Hi";

fn ask(client: &Client, words: &str) -> Result<Value> {
    client.ask(&Vec::from_iter(words.split_whitespace()))
}

fn start(
    shop: &mut Shop,
    flags: &[&str],
    prepare: impl FnOnce(&Path) -> Result<()>,
) -> Result<Server> {
    let [hosts, secrets] = shop.flags();
    let token = shop.file("admin", ADMIN)?;
    let own = [
        "--shards=2",
        "--auth",
        "--admin-token-file",
        &token,
        &hosts,
        &secrets,
    ];
    let server = Server::start_configured(
        &[&own[..], flags].concat(),
        Vec::new(),
        Some(ADMIN),
        prepare,
    )?;
    shop.client = server.client().clone();
    Ok(server)
}

fn open_shop(flags: &[&str]) -> Result<(Server, Shop)> {
    let mut shop = Shop::new()?;
    let server = start(&mut shop, flags, |_| Ok(()))?;
    shop.fill(server.client(), 4)?;
    shop.channel("hook", "webhook", "")?;
    Ok((server, shop))
}

/// The command that revokes a new token, and a client that uses the token.
fn create_token(creator: &Client, name: &str) -> Result<(String, Client)> {
    let created = ask(creator, &format!("token create {name} --role admin"))?;
    let client = creator.with_token(Some(text(&created["secret"])?));
    client.count("TRUE")?;
    Ok((
        format!("token revoke {}", text(&created["token"]["id"])?),
        client,
    ))
}

fn is_revoked(client: &Client) -> Result<bool> {
    Ok(client
        .attempt(&["count", "TRUE"])?
        .is_err_and(|error| error.kind == "unauthenticated"))
}

fn refusing(shop: &Shop) -> Result<u64> {
    let purposes = shop.run("privacy purposes", &[])?["purposes"].take();
    Ok(items(&purposes)
        .iter()
        .filter_map(|one| one["people"].as_u64())
        .sum())
}

#[test]
fn a_restore_keeps_later_refusals_or_holds_sending() -> Result<()> {
    let outside = tempfile::tempdir()?;
    let [mirror, place] = ["m", "b"].map(|name| outside.path().join(name).display().to_string());
    let (old, mut shop) = open_shop(&["--erasure-log-mirror", &mirror])?;
    let (revoke, parent) = create_token(old.client(), "parent")?;
    let (_, child) = create_token(&parent, "child")?;
    let (_, other) = create_token(old.client(), "other")?;
    shop.apply(
        "campaign: thanks\nstart: {event: {table: orders}}\n\
                steps: [{send: {channel: hook, content: {text: Hi}}}]",
    )?;
    shop.run("campaign start thanks", &[])?;
    shop.run("consent set hook opted_out", &[&phone(0)])?;
    shop.run("backup create", &[&place])?;

    shop.run("cluster scale --shards 3", &[])?;
    shop.load("customers", "member_no,n\nlate,8\n")?;
    shop.run("consent set hook opted_in", &[&phone(0)])?;
    shop.run("consent set hook opted_out", &[&phone(1)])?;
    shop.run("privacy refuse sharing member_no:M2 member_no:late", &[])?;
    shop.run("privacy erase member_no:M3 --yes --reference ticket-7", &[])?;
    shop.run(&revoke, &[])?;
    ensure!(is_revoked(&child)?, "a token outlived its creator");

    let original = old.data().display().to_string();
    let restore = |shop: &mut Shop, source: &str| {
        start(shop, &[], |data| {
            let flags = format!("--key {original}/identity.key --data {}", data.display());
            let report = ask(
                old.client(),
                &format!("backup restore {place} {flags} {source}"),
            )?;
            ensure!(report["refusals_complete"] != source.is_empty(), "{report}");
            Ok(())
        })
    };
    for source in [&mirror, &original] {
        let new = restore(&mut shop, &format!("--erasures {source}"))?;
        shop.run(SEND, &[])?;
        assert_eq!(shop.take_addresses(), [phone(0), phone(2)]);
        shop.fails("campaign resume thanks", &[], "could repeat")?;
        for (client, expected) in [(&parent, true), (&child, true), (&other, false)] {
            assert_eq!(
                is_revoked(&new.client().with_token(client.token()))?,
                expected
            );
        }
        shop.run("cluster scale --shards 3", &[])?;
        // A new person does not inherit the OneID of the one who refused after the backup.
        shop.load("customers", "member_no,n\nnew,9\n")?;
        assert_eq!(refusing(&shop)?, 1);
        shop.load("customers", "member_no,n\nlate,8\n")?;
        assert_eq!(refusing(&shop)?, 2);
        shop.run("privacy purge --wait", &[])?;
        let receipt = shop.run("privacy list", &[])?["erasures"][0].take();
        ensure!(
            receipt["reference"] == "ticket-7" && receipt["state"] == "completed",
            "{receipt}"
        );
    }

    let _new = restore(&mut shop, "")?;
    shop.fails(SEND, &[], "sending is off")?;
    ensure!(shop.run("backup accept-risk", &[])?["was_held"] == true);
    shop.run("campaign resume thanks", &[])?;
    shop.run(SEND, &[]).map(drop)
}

#[test]
fn what_has_sent_since_the_backup_cannot_run_again_even_if_the_risk_is_accepted() -> Result<()> {
    let (mut old, mut shop) = open_shop(&[])?;
    for name in ["busy", "draft", "quiet"] {
        shop.apply(&format!(
            "campaign: {name}\nstart: {{event: {{table: orders}}}}\n\
             steps: [{{send: {{channel: hook, content: {{text: Hi}}}}}}]"
        ))?;
    }
    shop.run("campaign start quiet", &[])?;
    shop.order(&[0], 1)?;
    shop.wait_for_messages(1)?;
    shop.run("campaign pause quiet", &[])?;
    shop.run("campaign start busy", &[])?;
    // The send waits for a code until after the backup.
    shop.run("coupon create gifts", &[])?;
    let send = shop.run(
        "deliver n=1 --channel hook",
        &["--content=text={{ coupon('gifts') }}"],
    )?;
    let id = text(&send["id"])?;
    let place = old.folder().join("backups").display().to_string();
    shop.run("backup create", &[&place])?;

    shop.run("coupon add gifts", &[&shop.file("codes.txt", "A\n")?])?;
    shop.run("campaign start draft", &[])?;
    shop.order(&[2], 1)?;
    shop.wait_for_messages(4)?;
    old.process().kill()?;

    let original = old.data().display().to_string();
    let _new = start(&mut shop, &[], |data| {
        let command = format!(
            "backup restore {place} --key {original}/identity.key --erasures {original} \
             --accept-risk --data {}",
            data.display()
        );
        assert_eq!(
            ask(old.client(), &command)?["sent_after_backup"],
            json!(["campaign/busy", "campaign/draft", format!("delivery/{id}")])
        );
        Ok(())
    })?;
    shop.run("campaign resume quiet", &[])?;
    shop.fails("campaign resume busy", &[], "would repeat")?;
    shop.fails("campaign start draft", &[], "would repeat")?;
    shop.fails("delivery resume", &[id], "would repeat")?;
    shop.run("delivery cancel", &[id])?;
    shop.run("campaign end busy", &[]).map(drop)
}

/// Replaces the directories that refusals are written to by files, or puts them back.
fn set_outage(server: &mut Server, is_down: bool) -> Result<()> {
    server.process().pause()?;
    for prefix in ["archive", "audit", "delivery", "list"] {
        let path = server.data().join("objects").join(prefix);
        let aside = server.folder().join(prefix);
        if is_down {
            fs::create_dir_all(&path)?;
            fs::rename(&path, aside)?;
            fs::write(path, "not a directory")?;
        } else {
            fs::remove_file(&path)?;
            fs::rename(aside, path)?;
        }
    }
    server.process().resume()
}

#[test]
fn refusals_apply_while_the_store_is_down_but_are_not_acknowledged() -> Result<()> {
    let (mut server, shop) = open_shop(&[])?;
    let (revoke, leaked) = create_token(server.client(), "leaked")?;
    set_outage(&mut server, true)?;
    let opt_out = format!("consent set hook opted_out {}", phone(1));
    for words in ["privacy refuse sharing member_no:M2", &opt_out, &revoke] {
        ensure!(
            ask(&shop.client.with_timeout("3s"), words).is_err(),
            "{words}"
        );
    }
    let check = || -> Result<()> {
        ensure!(is_revoked(&leaked)?);
        assert_eq!(refusing(&shop)?, 1);
        let consent = shop.run("consent show hook", &[&phone(1)])?;
        ensure!(consent["status"] == "opted_out", "{consent}");
        Ok(())
    };
    check()?;

    // They are stored without another request.
    set_outage(&mut server, false)?;
    wait_until("the leader's jobs succeed again", || {
        let jobs = shop.client.status()?["jobs"].take();
        let is_failing = items(&jobs).iter().any(|job| job["state"] == "failing");
        Ok((!is_failing).then_some(()).ok_or(jobs.to_string()))
    })?;
    server.restart()?;
    check()?;
    shop.run("privacy allow sharing member_no:M2", &[])?;
    assert_eq!(refusing(&shop)?, 0);
    Ok(())
}
