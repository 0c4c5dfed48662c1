//! `tagma backup restore`.

use std::{collections::BTreeMap, path::PathBuf};

use futures::{StreamExt, TryStreamExt, stream};
use serde::Serialize;
use tagma_client::{Failure, thousands};
use tagma_coordinator::{HashKey, backup as restored};
use tagma_core::{ErrorKind, catalog::Catalog};
use tagma_store::Store;

use crate::{
    args::{BucketArgs, StorePlace, parse_store},
    backup::{Backup, BackupPlace, ErasureSource, StoredObject, failed, key_fingerprint},
    commands::serve::key,
    console::Console,
    output::{Bar, Bars, DataDirectory, Instant, quantity},
    stores,
};

/// Objects that are copied at the same time: each is held in memory.
const AT_ONCE: usize = 4;

const UNREADABLE_REFUSALS: &str = "cannot read the later refusals";

/// Restore a backup as a new cluster
///
///     tagma backup restore /backups/shop --data ./restored --key ./old/identity.key
///     tagma up --data ./restored
///
///     tagma backup restore s3://my-backups/shop --store s3://new/tagma --key identity.key
///     tagma coordinator --store s3://new/tagma --key identity.key …
///
/// The new cluster starts from the state at the backup's index and can run on any number of
/// workers. It is separate from the original cluster: neither accepts the other's nodes.
///
/// Before it serves a request, it repeats the erasures, opt-outs, refusals and revocations that
/// followed the backup. The backup location knows those up to its latest backup; pass --erasures
/// for the rest. If some may be missing, sending is off until `tagma backup accept-risk`.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct RestoreArgs {
    /// Backup location
    #[arg(value_name = "DIR|URL", value_parser = parse_store)]
    place: StorePlace,
    /// New data directory for `tagma up`
    #[arg(long, value_name = "DIR", required_unless_present = "store")]
    data: Option<PathBuf>,
    /// Empty object store for `tagma coordinator` and `tagma worker`: a shared directory, or
    /// s3://BUCKET/PREFIX, oss://…, cos://…
    #[arg(long, value_name = "DIR|URL", value_parser = parse_store, conflicts_with = "data")]
    store: Option<StorePlace>,
    /// Identifier key file of the original cluster (the secret used to hash identifiers)
    #[arg(long, value_name = "FILE")]
    key: Option<PathBuf>,
    /// Index of the backup to restore [default: the latest]
    #[arg(long, value_name = "INDEX")]
    at: Option<u64>,
    /// Location of a more recent erasure log: the --erasure-log-mirror, object store or data
    /// directory of the original cluster; can be repeated
    #[arg(long, value_name = "DIR|URL", value_parser = parse_store)]
    erasures: Vec<StorePlace>,
    /// Allow sending from the start, as `tagma backup accept-risk` does
    #[arg(long)]
    accept_risk: bool,
    /// Restore as a copy, which sends, syncs and exports nothing and runs no connector until
    /// `tagma cluster promote`
    #[arg(long)]
    hold: bool,
    #[command(flatten)]
    bucket: BucketArgs,
}

#[derive(Debug, Serialize)]
struct Answer {
    index: u64,
    as_of: Instant,
    cluster_id: String,
    objects: u64,
    bytes: u64,
    /// Later erasures, which the new cluster repeats.
    erasures: u64,
    /// Later erasures are missing; `None` if the log was read from a mirror or the original store.
    erasures_complete_until: Option<Instant>,
    /// Whether every acknowledged opt-out, refusal and revocation is included.
    refusals_complete: bool,
    /// The sends and campaigns that are known to have sent later messages, and cannot run again.
    sent_after_backup: Vec<String>,
}

pub(crate) async fn run(args: &RestoreArgs, console: &mut Console) -> Result<(), Failure> {
    let key = key::of_backup(args.key.as_deref(), args.data.as_deref())?;
    let place = BackupPlace::open(&args.place, &args.bucket).await?;
    let (backup, mut catalog) = place.backup(args.at).await?;
    check_key(&key, &catalog)?;
    let mut sources = Vec::new();
    for source in &args.erasures {
        sources.push(ErasureSource::open(source, &args.bucket, &catalog).await?);
    }
    sources.push(ErasureSource::of_backups(&place, &catalog).await?);
    let current = sources.iter().find(|source| source.is_current);
    let mut copies = readable_refusals(&sources, console)?;
    let mut complete_until = current.is_none().then_some(backup.as_of);
    if args.at.is_some() {
        match place.backup(None).await {
            Ok((latest, catalog)) => {
                complete_until = complete_until.and(Some(latest.as_of));
                copies.push(place.refusals(catalog));
            }
            Err(_) if current.is_some() => {}
            Err(error) => return Err(error),
        }
    }
    let data = match &args.data {
        Some(data) => Some(DataDirectory::lock(data)?),
        None => None,
    };
    let target = target(args, data.as_ref(), &key)?;
    let store = stores::open_store(target.clone(), &args.bucket).await?;
    let bars = Bars::new(console.shows_progress());
    let progress = bars.bytes(backup.bytes(), "restoring");
    let cluster_id = restore(&place, &backup, &store, &target, &progress).await?;
    let carried = restored::restore_refusals(&store, &mut catalog, &copies, args.accept_risk).await;
    let (refusals_complete, problems) =
        carried.map_err(|error| stores::failed(UNREADABLE_REFUSALS, error.kind(), &error))?;
    for problem in problems {
        console.note(&format!("warning: {UNREADABLE_REFUSALS}: {problem}"));
    }
    if args.hold {
        restored::mark_copy(&mut catalog)
            .map_err(|error| stores::failed("cannot mark the copy", error.kind(), &error))?;
    }
    let states = Vec::from_iter(copies.iter().map(|copy| &copy.catalog));
    let sent_after_backup = restored::mark_later_sends(&mut catalog, &states)
        .map_err(|error| stores::failed("cannot read the later sends", error.kind(), &error))?;
    let erasures = finish(&store, &target, &cluster_id, &catalog, &sources).await?;
    progress.done();
    let answer = Answer {
        index: backup.index,
        as_of: Instant::new(backup.as_of),
        cluster_id,
        objects: backup.objects.len() as u64,
        bytes: backup.bytes(),
        erasures: erasures as u64,
        erasures_complete_until: complete_until.map(Instant::new),
        refusals_complete,
        sent_after_backup,
    };
    if console.json(&answer)? {
        return Ok(());
    }
    let start = match &args.data {
        Some(data) => format!("tagma up --data {}", data.display()),
        None => format!("tagma coordinator --store {target} … and tagma worker --store {target} …"),
    };
    console.note(&format!(
        "restored index {} as cluster {}, {}; start it with: {start}",
        answer.index,
        answer.cluster_id,
        quantity(answer.objects, "object", "objects")
    ));
    report_erasures(&answer, current, console);
    if !answer.sent_after_backup.is_empty() {
        console.note(&format!(
            "these sent messages after the backup, and cannot be started or resumed: {}",
            answer.sent_after_backup.join(", ")
        ));
    }
    if !refusals_complete {
        console.note("warning: later opt-outs, refusals and revocations may be missing");
        if !args.accept_risk {
            console.note("sending is off until an admin runs `tagma backup accept-risk`");
        }
    }
    Ok(())
}

/// A corrupt copy must not prevent the restore.
fn readable_refusals(
    sources: &[ErasureSource],
    console: &mut Console,
) -> Result<Vec<restored::RefusalCopy>, Failure> {
    let mut copies = Vec::new();
    for source in sources {
        let what = format!("{UNREADABLE_REFUSALS} in `{}`", source.name);
        match &source.refusals {
            Ok(found) => copies.extend_from_slice(found),
            Err(error) if error.kind() == ErrorKind::Corrupt => {
                console.note(&format!("warning: {what}: {error}"));
            }
            Err(error) => return Err(stores::failed(&what, error.kind(), error)),
        }
    }
    Ok(copies)
}

fn report_erasures(answer: &Answer, current: Option<&ErasureSource>, console: &mut Console) {
    console.note(&format!(
        "later erasures that the cluster repeats before it serves a request: {}",
        thousands(answer.erasures)
    ));
    if let Some(source) = current {
        console.note(&format!(
            "the erasure log is complete up to the last erasure that was written to `{}`",
            source.name
        ));
    }
    if let Some(until) = &answer.erasures_complete_until {
        console.note(&format!(
            "warning: the erasure log is complete only up to the latest backup ({}): if people \
             were erased after that, restore again with --erasures, or erase them again",
            until.0
        ));
    }
}

fn check_key(key: &HashKey, catalog: &Catalog) -> Result<(), Failure> {
    if key.fingerprint().to_string() == key_fingerprint(catalog) {
        return Ok(());
    }
    let message = "the key does not match the one used to hash the backup's identifiers: \
                   pass the original cluster's key file with --key";
    Err(Failure::invalid(message))
}

/// The new store; a data directory gets the key, too.
fn target(
    args: &RestoreArgs,
    data: Option<&DataDirectory>,
    key: &HashKey,
) -> Result<StorePlace, Failure> {
    let Some(data) = data else {
        let missing = || Failure::Usage("specify --data or --store for the new cluster".to_owned());
        return args.store.clone().ok_or_else(missing);
    };
    if data.path().join("coordinator").exists() {
        let path = data.path().display();
        let message = format!("`{path}` already contains a cluster: choose an empty directory");
        return Err(Failure::local(ErrorKind::Conflict, message));
    }
    key::leave(key, data.path())?;
    Ok(StorePlace::Directory(data.path().join("objects")))
}

/// Copies every object of the backup; the new cluster's name.
async fn restore(
    place: &BackupPlace,
    backup: &Backup,
    store: &Store,
    target: &StorePlace,
    progress: &Bar,
) -> Result<String, Failure> {
    let what = format!("cannot restore into `{target}`");
    let unwritten = |error: tagma_coordinator::Error| stores::failed(&what, error.kind(), &error);
    let present = store
        .list("")
        .await
        .map_err(|error| failed(&what, &error))?;
    let present: BTreeMap<String, u64> = present.into_iter().collect();
    let cluster = match restored::find(store).await.map_err(unwritten)? {
        // What an attempt has copied that was broken off need not be copied again.
        Some(begun) if !begun.is_done && begun.replaces.is_none() => begun.cluster,
        None if present.is_empty() => restored::begin(store).await.map_err(unwritten)?,
        _ => {
            let message =
                format!("`{target}` is not empty: choose an empty location for the new cluster");
            return Err(Failure::local(ErrorKind::Conflict, message));
        }
    };
    let copying = Copying {
        place,
        store,
        present,
        progress,
        what: &what,
    };
    let copies = stream::iter(backup.objects.clone()).map(|object| copying.one(object));
    let copies = copies.buffer_unordered(AT_ONCE);
    copies.try_collect::<()>().await?;
    Ok(cluster)
}

/// Copies the erasure log, and last the catalog; the number of erasures to replay.
async fn finish(
    store: &Store,
    target: &StorePlace,
    cluster: &str,
    catalog: &Catalog,
    sources: &[ErasureSource],
) -> Result<usize, Failure> {
    for source in sources {
        source.copy_to(store, catalog).await?;
    }
    let what = format!("cannot restore into `{target}`");
    let finished = restored::finish(store, cluster, catalog).await;
    finished.map_err(|error| stores::failed(&what, error.kind(), &error))
}

struct Copying<'a> {
    place: &'a BackupPlace,
    store: &'a Store,
    /// Sizes of what the store has already.
    present: BTreeMap<String, u64>,
    progress: &'a Bar,
    /// What errors begin with.
    what: &'a str,
}

impl Copying<'_> {
    /// Objects are put whole or not at all, so that one that is there is the right one.
    async fn one(&self, object: StoredObject) -> Result<(), Failure> {
        if self.present.get(&object.key) != Some(&object.bytes) {
            let (content, nonce) = self.place.read(&object).await?;
            let created = self.store.create(&object.key, content, nonce).await;
            created.map_err(|error| failed(self.what, &error))?;
        }
        self.progress.advance(object.bytes);
        Ok(())
    }
}
