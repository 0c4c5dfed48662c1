//! One export from `plan` to its deletion, with kills, a purge and a move to a bucket.

use std::{collections::BTreeSet, fs};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Gates, has_crash_points, wait_until};

use super::{
    files::{Snapshot, directories},
    shop::Shop,
};
use crate::bucket::{ACCESS_KEY, BucketServer, SECRET_KEY};

const CUSTOMERS: u64 = 600;

#[test]
fn snapshots_are_consistent_survive_kills_and_expire() -> Result<()> {
    let mut shop = Shop::open(CUSTOMERS)?;
    check_documents(&shop)?;
    check_contents(&shop, &run(&shop)?, CUSTOMERS)?;
    if has_crash_points()? {
        check_kills(&mut shop)?;
        check_changes_meanwhile(&mut shop)?;
    }
    check_privacy(&shop)?;
    check_failures(&shop)?;
    check_bucket(&shop)
}

fn run(shop: &Shop) -> Result<Snapshot> {
    Snapshot::reported(&shop.run("export run lake")?)
}

/// Waits until the export is in `state`, and the directory has exactly the snapshots that it lists.
fn settled(shop: &Shop, state: &str, count: usize) -> Result<Vec<Snapshot>> {
    let found = wait_until("the export settles", || {
        let shown = shop
            .server
            .client()
            .until_done(&["export", "show", "lake"])?;
        let listed = shown["snapshots"]
            .as_array()
            .context("no snapshots")?
            .iter();
        let listed = Vec::from_iter(listed.rev().filter_map(|one| one["location"].as_str()));
        let found = directories(&shop.out().join("lake"));
        let is_settled = shown["state"] == state
            && listed.len() == count
            && found.iter().filter_map(|path| path.to_str()).eq(listed);
        let problem = format!("{shown}, with {found:?}");
        Ok(is_settled.then_some(found).ok_or(problem))
    })?;
    found.iter().map(|path| Snapshot::open(path)).collect()
}

fn check_documents(shop: &Shop) -> Result<()> {
    let document = shop.export("keep: 1");
    for (from, to, expected) in [
        ("/out}", "/outside}", "--channel-file-roots"),
        ("/out}", "/out/../x}", "--channel-file-roots"),
        ("tags: all", "tags: [cty]", "did you mean `city`"),
        ("device]", "fax]", "`fax`"),
        ("keep: 1", "keep: 0", "wrong.yaml:7:"),
    ] {
        let file = shop.file("wrong.yaml", &document.replace(from, to))?;
        let error = shop.error(&format!("apply -f {file}"))?;
        ensure!(error.contains(expected), "{error}");
    }
    ensure!(!shop.out().exists() && shop.run("export list")?["exports"] == json!([]));

    shop.apply(&document.replace("segments: all", "segments: [recent]"))?;
    let error = shop.error("delete segment recent")?;
    ensure!(error.contains("export lake"), "{error}");
    let plan = shop.run(&format!("plan -f {}", shop.file("new.yaml", &document)?))?;
    ensure!(plan.to_string().contains("[recent]"), "{plan}");
    shop.apply(&document)?;
    let shown = shop.run("get export lake")?["document"].take();
    assert_eq!(
        shop.apply(&shown.to_string())?["changes"][0]["change"],
        "unchanged"
    );
    Ok(())
}

fn check_contents(shop: &Shop, snapshot: &Snapshot, people: u64) -> Result<()> {
    let (manifest, oneids) = (&snapshot.manifest, snapshot.column("people", "oneid")?);
    assert_eq!(shop.count(manifest, "TRUE")?, people);
    assert_eq!(BTreeSet::from_iter(&oneids).len() as u64, people);
    assert_eq!(oneids.len() as u64, people);
    for (tag, value, expr) in [
        ("city", "北京", "city = '北京'"),
        ("city", "", "city IS NULL"),
        ("vip", "true", "vip"),
        ("spent", "7.25", "spent = 7.25"),
        ("born", "1990-02-03", "born = DATE '1990-02-03'"),
    ] {
        let counted = shop.count(manifest, expr)?;
        ensure!(
            counted > 0 && snapshot.count("people", tag, value)? == counted,
            "{expr}"
        );
    }
    for segment in ["adults", "northern_vips", "recent"] {
        let counted = shop.count(manifest, &format!("segment('{segment}')"))?;
        ensure!(
            counted > 0 && manifest["segments"][segment] == counted,
            "{manifest}"
        );
        assert_eq!(snapshot.count("segments", "segment", segment)?, counted);
    }
    let survivor = shop.oneid("member:M1")?;
    assert_eq!(snapshot.count("identifiers", "type", "member")?, people);
    assert_eq!(snapshot.count("identifiers", "oneid", &survivor)?, 4);
    let aliases = BTreeSet::from_iter(snapshot.column("aliases", "alias")?);
    assert_eq!(aliases, BTreeSet::from_iter(shop.aliases.clone()));
    assert_eq!(snapshot.column("aliases", "oneid")?, [survivor.as_str(); 2]);
    Ok(())
}

fn check_kills(shop: &mut Shop) -> Result<()> {
    for point in ["after_part", "before_manifest", "during_deletion"] {
        let before = settled(shop, "waiting", 1)?.remove(0).directory;
        shop.server
            .relaunch(Some(&format!("export.{point}=return")))?;
        shop.server.wait_ready()?;
        let (client, process) = (shop.server.client().clone(), shop.server.process());
        client.try_ask(&["export", "run", "lake"], || {
            Ok(process.ended()?.is_some())
        })?;
        shop.server.process().wait()?;
        let (complete, partial): (Vec<_>, Vec<_>) = directories(&shop.out().join("lake"))
            .into_iter()
            .partition(|path| path.join("manifest.json").exists());
        ensure!(
            complete.len() == 1 && partial.len() == 1,
            "{point}: {partial:?}"
        );
        assert_eq!(complete[0] == before, point != "during_deletion");
        Snapshot::open(&complete[0])?;

        shop.server.restart()?;
        let after = settled(shop, "waiting", 1)?.remove(0);
        assert_ne!(after.directory, before);
        assert_eq!(after.directory == partial[0], point == "before_manifest");
        assert_eq!(after.column("people", "oneid")?.len() as u64, CUSTOMERS);
    }
    Ok(())
}

/// While the run stands still after its first file, everything that it has yet to read changes.
fn check_changes_meanwhile(shop: &mut Shop) -> Result<()> {
    shop.apply("{segment: brief, expr: age = 3}")?;
    let (gates, point) = (Gates::new()?, "export.after_part");
    shop.server.relaunch(Some(&gates.setting(&[point])))?;
    shop.server.wait_ready()?;
    let gate = gates.shut(shop.server.process().id(), point)?;
    let client = shop.server.client().clone();
    let running = std::thread::spawn(move || client.ask(&["export", "run", "lake"]));
    wait_until("the run reaches the gate", || {
        Ok((gate.standing() > 0).then_some(()).ok_or(String::new()))
    })?;
    shop.load("member,device,age\nlate,late,40\nM2,D2,40\n")?;
    shop.apply("{segment: adults, expr: age >= 60}")?;
    shop.run("delete segment brief")?;
    shop.run("tag run")?;
    drop(gate);
    let snapshot = Snapshot::reported(&running.join().expect("it does not panic")?)?;
    check_contents(shop, &snapshot, CUSTOMERS)?;
    let ages = snapshot.column("people", "age")?;
    let adults = ages
        .iter()
        .filter(|age| age.parse().is_ok_and(|age: u32| age >= 18));
    assert_eq!(snapshot.manifest["segments"]["adults"], adults.count());
    assert_eq!(
        snapshot.manifest["segments"]["brief"],
        CUSTOMERS.div_ceil(70)
    );
    Ok(())
}

fn check_privacy(shop: &Shop) -> Result<()> {
    shop.apply(&shop.export("third_party: true"))?;
    let refusing = shop.oneid("member:M1")?;
    shop.run("privacy refuse sharing member:M1")?;
    let shared = run(shop)?;
    for dataset in ["people", "segments", "identifiers", "aliases"] {
        assert_eq!(shared.count(dataset, "oneid", &refusing)?, 0, "{dataset}");
    }
    assert_eq!(shared.count("identifiers", "value", "M5")?, 1);

    let erased = shop.run("privacy erase --yes --purge member:M5")?;
    ensure!(!shared.directory.exists(), "the purge has deleted it");
    let copies = erased["erasure"]["copies"]
        .as_array()
        .context("no copies")?;
    let own = copies.iter().filter(|copy| copy["name"] == "lake");
    assert_eq!(
        Vec::from_iter(own.map(|copy| &copy["kind"])),
        ["scheduled_export"]
    );
    let replacement = settled(shop, "waiting", 1)?.remove(0);
    assert_eq!(replacement.count("identifiers", "value", "M5")?, 0);
    assert_eq!(replacement.count("identifiers", "value", "M6")?, 1);
    Ok(())
}

fn check_failures(shop: &Shop) -> Result<()> {
    let (own, moved) = (shop.out().join("lake"), shop.out().with_file_name("moved"));
    fs::rename(&own, &moved)?;
    std::os::unix::fs::symlink(&moved, &own)?;
    let error = shop.error("export run lake")?;
    ensure!(error.contains("--channel-file-roots"), "{error}");
    assert_eq!(directories(&moved).len(), 1, "a link leads to no write");
    assert_eq!(shop.run("export show lake")?["state"], "failing");
    wait_until("the metric shows the failure", || {
        let is_shown = shop.server.metric("tagma_export_failing")? == 1.0;
        Ok(is_shown.then_some(()).ok_or(String::new()))
    })?;
    fs::remove_file(&own)?;
    fs::rename(&moved, &own)?;

    // The last snapshot expires during a pause, and a reader's own file stays.
    shop.run("export pause lake")?;
    fs::write(own.join("notes.txt"), "mine")?;
    shop.apply(&shop.export("max_age: 1s"))?;
    settled(shop, "paused", 0)?;
    wait_until("no directory is left", || {
        let left = fs::read_dir(&own)?.count();
        Ok((left == 1).then_some(()).ok_or(format!("{left} entries")))
    })?;
    ensure!(own.join("notes.txt").exists());
    ensure!(shop.error("export run lake")?.contains("is paused"));
    Ok(())
}

fn check_bucket(shop: &Shop) -> Result<()> {
    let bucket = BucketServer::start("lake")?;
    let document = format!(
        "export: lake\nschedule: '* * * * * *'\nsegments: [adults]\nkeep: 2\ndestination:\n  \
         location: s3://lake/tagma\n  endpoint: {}\n  path_style: true\n  \
         access_key_id: file:{}\n  secret_access_key: file:{}\n",
        bucket.endpoint(),
        shop.file("id", ACCESS_KEY)?,
        shop.file("key", SECRET_KEY)?
    );
    let elsewhere = shop.file("other.yaml", &document.replace("/tagma\n", "/other\n"))?;
    ensure!(
        shop.error(&format!("apply -f {elsewhere}"))?
            .contains("--channel-file-roots")
    );
    shop.apply(&document)?;
    shop.run("export resume lake")?;
    let mut seen = BTreeSet::new();
    wait_until("the schedule has run three times", || {
        let shown = shop.run("export show lake")?;
        seen.extend(shown["snapshots"][0]["index"].as_u64());
        Ok((seen.len() >= 3).then_some(()).ok_or(shown.to_string()))
    })?;
    shop.apply(&document.replace("* * * * * *", "@yearly"))?;
    let newest: Value = shop.run("export run lake")?;
    let location = newest["location"].as_str().context("no location")?;
    let snapshot = Snapshot::open(&bucket.file(location.trim_start_matches("s3://")))?;
    let adults = shop.count(&snapshot.manifest, "segment('adults')")?;
    assert_eq!(snapshot.count("segments", "segment", "adults")?, adults);
    let own = bucket.file("lake/tagma/lake");
    wait_until("two snapshots remain", || {
        let found = directories(&own);
        Ok((found.len() == 2).then_some(()).ok_or(format!("{found:?}")))
    })?;

    let only = shop.file("only.yaml", "{segment: everybody, expr: 'TRUE'}")?;
    let plan = shop.run(&format!("plan --prune -f {only}"))?.to_string();
    ensure!(plan.contains("also deletes its snapshots"), "{plan}");
    shop.run("delete export lake")?;
    ensure!(directories(&own).is_empty() && shop.run("export list")?["exports"] == json!([]));
    Ok(())
}
