//! The state that a restore must not roll back: consent, refused purposes, erasure receipts and
//! revoked access. A cluster mirrors it, and a restore puts the newest copy into its backup.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use tagma_core::{
    ErrorKind,
    access::Role,
    catalog::{
        Catalog, Needed, PROVENANCE_KEY, PeopleCounters, Provenance, Record, accounts::Accounts,
        apply_record_changes,
    },
};
use tagma_store::{Store, verify_object};
use tokio::sync::Mutex;

use crate::{
    Error, Host, Result,
    objects::{create, create_catalog, delete, key_part, read_catalog},
    read,
};

/// The starts of the keys of the records that hold this state.
const RECORDS: [&str; 11] = [
    "account-opt-outs/",
    "consent-column/",
    "consent-record/",
    "consent-statements/",
    "consent-unbound/",
    "consent/",
    "privacy/erasure/",
    "privacy/purpose/",
    "privacy/receipts",
    "suppression/",
    PROVENANCE_KEY,
];

fn records(catalog: &Catalog) -> Vec<(String, Record)> {
    let mut found = Vec::new();
    for prefix in RECORDS {
        let records = catalog.records_under(prefix);
        found.extend(records.map(|(rest, record)| ([prefix, rest].concat(), record.clone())));
    }
    found
}

fn object_keys(catalog: &Catalog) -> BTreeSet<String> {
    let objects = records(catalog)
        .into_iter()
        .flat_map(|(_, record)| record.objects);
    objects.map(|object| object.key).collect()
}

/// The prefix in a mirror of all clusters that have the identifier key of `catalog`.
fn mirror_prefix(catalog: &Catalog) -> String {
    let cluster = catalog.cluster.as_ref();
    let fingerprint = cluster.map_or("none", |cluster| &cluster.key_fingerprint);
    format!("refusals/{fingerprint}")
}

fn replaced_key(catalog: &Catalog) -> String {
    let cluster = key_part(catalog.cluster_id());
    format!("{}/replaced-{cluster}", mirror_prefix(catalog))
}

/// Records in a mirror that a recovery has replaced the cluster of `catalog`, whose copy there
/// therefore lacks the refusals that follow.
///
/// # Errors
/// Those of the store.
pub async fn mark_replaced(mirror: &Store, catalog: &Catalog) -> Result<()> {
    create(mirror, &replaced_key(catalog), b"").await
}

async fn copy(from: &Store, from_key: &str, to: &Store, to_key: &str) -> Result<()> {
    let object = from.read(from_key).await?;
    let nonce = verify_object(&object, from_key)?.nonce;
    to.create(to_key, object, nonce).await?;
    Ok(())
}

/// Keeps a copy of the refusals in a second location.
pub struct Mirror {
    store: Store,
    written: Mutex<Arc<Catalog>>,
}

impl Mirror {
    /// A writer to `store`.
    pub fn new(store: Store) -> Self {
        Self {
            store,
            written: Mutex::default(),
        }
    }

    /// The location.
    pub fn store(&self) -> &Store {
        &self.store
    }

    /// Copies the current refusals if they have changed, and deletes the older copy.
    ///
    /// # Errors
    /// Those of the two stores.
    #[tagma_macros::boxed]
    pub async fn sync(&self, host: &dyn Host) -> Result<()> {
        let mut written = self.written.lock().await;
        let catalog = host.catalog();
        let state = Arc::new(Catalog {
            applied: catalog.applied,
            term: catalog.term,
            stamp: catalog.stamp,
            cluster: catalog.cluster.clone(),
            people: catalog.people.clone(),
            accounts: catalog.accounts.clone(),
            records: records(&catalog).into_iter().collect(),
            ..Catalog::default()
        });
        if written.term == state.term
            && written.records == state.records
            && written.accounts == state.accounts
        {
            return Ok(());
        }
        let prefix = format!("{}/{}", mirror_prefix(&state), key_part(state.cluster_id()));
        let objects = format!("{prefix}/objects/");
        let mut older = BTreeMap::from_iter(self.store.list(&prefix).await?);
        for key in object_keys(&state) {
            let target = format!("{objects}{key}");
            if older.remove(&target).is_none() {
                copy(host.store(), &key, &self.store, &target).await?;
            }
        }
        let own = format!("{prefix}/{:020}", state.applied.0);
        create_catalog(&self.store, &own, state.clone()).await?;
        // What a later leader has written stays.
        let needed = Needed::new(&catalog, catalog.term);
        older.retain(|key, _| match key.strip_prefix(&objects) {
            Some(object) => !needed.is_needed(object),
            None => *key < own,
        });
        for key in older.into_keys() {
            delete(&self.store, key).await?;
        }
        *written = state;
        Ok(())
    }
}

/// A copy of one cluster's refusals.
#[derive(Clone)]
pub struct RefusalCopy {
    /// A catalog that has at least the refusals.
    pub catalog: Catalog,
    /// The location of their objects.
    pub store: Store,
    /// What precedes the objects' keys there.
    pub prefix: String,
    /// Whether the cluster wrote each change there before it acknowledged the request, and no
    /// recovery has replaced it.
    pub is_current: bool,
}

impl RefusalCopy {
    /// The copies in `store` that have the identifier key of `backup`. `owner` is the cluster whose
    /// own store it is, if any.
    ///
    /// # Errors
    /// Corrupt, and those of the store.
    #[tagma_macros::boxed]
    pub async fn find(store: &Store, owner: Option<&str>, backup: &Catalog) -> Result<Vec<Self>> {
        let mut newest = BTreeMap::new();
        let listed = BTreeMap::from_iter(store.list(&mirror_prefix(backup)).await?);
        for key in listed.keys() {
            if let Some((cluster, _)) = key.rsplit_once('/')
                && cluster.split('/').count() == 3
            {
                newest.insert(format!("{cluster}/objects/"), key.clone());
            }
        }
        let current = |catalog: Catalog, prefix| Self {
            is_current: !listed.contains_key(&replaced_key(&catalog)),
            catalog,
            store: store.clone(),
            prefix,
        };
        let mut found = Vec::new();
        for (prefix, key) in newest {
            found.push(current(read_catalog(store, &key).await?, prefix));
        }
        if let Some(owner) = owner
            && let Some(catalog) = read(store, owner).await?
            && mirror_prefix(&catalog) == mirror_prefix(backup)
        {
            found.push(current(catalog, String::new()));
        }
        Ok(found)
    }

    /// The records that its cluster has changed since `copy` was made from it.
    pub fn records_since(&self, copy: &Catalog) -> Vec<(String, Record)> {
        if includes(copy, &self.catalog) || self.catalog.cluster_id() == copy.cluster_id() {
            return Vec::new();
        }
        let included = copy.provenance().refusals.remove(self.catalog.cluster_id());
        let mut changed = records(&self.catalog);
        changed.retain(|(key, record)| key != PROVENANCE_KEY && Some(record.revision) > included);
        changed
    }

    async fn copy_objects(&self, target: &Store, backup: &Catalog) -> Result<()> {
        for key in &object_keys(&self.catalog) - &object_keys(backup) {
            copy(&self.store, &format!("{}{key}", self.prefix), target, &key).await?;
        }
        Ok(())
    }
}

/// Whether `later` has every change of the refusals that `earlier` has.
fn includes(later: &Catalog, earlier: &Catalog) -> bool {
    if later.cluster_id() == earlier.cluster_id() {
        return later.applied >= earlier.applied;
    }
    later.provenance().refusals.get(earlier.cluster_id()) >= Some(&earlier.applied)
}

/// What [`carry_over`] has done.
#[derive(Debug, Default)]
pub struct CarriedOver {
    /// If any records were replaced, the OneIDs that they may refer to.
    pub people: Option<PeopleCounters>,
    /// Why still later copies could not be used.
    pub problems: Vec<Error>,
}

/// Puts the newest readable copy into the catalog of a backup, and its objects into `target`.
/// Holds sending unless that copy is known to be complete.
///
/// # Errors
/// Those of the stores, except for corrupt and missing objects.
#[tagma_macros::boxed]
pub async fn carry_over(
    backup: &mut Catalog,
    copies: &[RefusalCopy],
    target: &Store,
) -> Result<CarriedOver> {
    let mut later = Vec::from_iter(copies);
    later.retain(|one| includes(&one.catalog, backup) && !includes(backup, &one.catalog));
    later.sort_by_key(|one| (one.catalog.stamp, one.catalog.applied));
    let mut outcome = CarriedOver::default();
    let mut newest = backup.clone();
    while let Some(one) = later.pop() {
        match one.copy_objects(target, backup).await {
            Ok(()) => {
                newest = one.catalog.clone();
                let has_changes = records(&newest) != records(backup);
                outcome.people = has_changes.then(|| newest.people.clone());
                replace_refusals(backup, &newest);
                break;
            }
            Err(error) if matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::NotFound) => {
                outcome.problems.push(error);
            }
            Err(error) => return Err(error),
        }
    }
    let cluster = newest.cluster_id();
    let is_complete = copies.iter().all(|one| includes(&newest, &one.catalog))
        && copies
            .iter()
            .any(|one| one.is_current && one.catalog.cluster_id() == cluster);
    let mut provenance = Provenance {
        sender: None,
        backed_up_at: Some(backup.stamp),
        ..newest.provenance()
    };
    provenance.lacks_refusals |= !is_complete;
    provenance
        .refusals
        .insert(cluster.to_owned(), newest.applied);
    apply_record_changes(
        &mut backup.records,
        backup.applied,
        &[provenance.to_change()],
    )?;
    Ok(outcome)
}

fn replace_refusals(backup: &mut Catalog, later: &Catalog) {
    let mut old = BTreeMap::from_iter(records(backup));
    for (key, record) in records(later) {
        if old.remove(&key).as_ref() != Some(&record) {
            let revision = backup.applied;
            backup.records.insert(key, Record { revision, ..record });
        }
    }
    // These have moved to objects. Other records stay, because the backup has their subjects.
    for key in old.keys().filter(|key| key.starts_with("privacy/")) {
        backup.records.remove(key);
    }
    // The keys of the copied objects have terms up to this one.
    backup.term = backup.term.max(later.term);
    backup.accounts = remaining_accounts(&backup.accounts, &later.accounts);
}

/// The accounts of the backup in their later state. Newer ones are omitted, as all newer data is,
/// except for the admins if none would remain.
fn remaining_accounts(backup: &Accounts, later: &Accounts) -> Accounts {
    let users = later.users.clone().into_iter();
    let tokens = later.tokens.clone().into_iter();
    let mut accounts = Accounts {
        users: users
            .filter(|(name, _)| backup.users.contains_key(name))
            .collect(),
        tokens: tokens
            .filter(|(id, _)| backup.tokens.contains_key(id))
            .collect(),
        oidc: later.oidc.clone(),
    };
    if !accounts.has_admin() {
        let users = later.users.clone().into_iter();
        accounts
            .users
            .extend(users.filter(|(_, user)| user.grant.role == Role::Admin));
    }
    accounts
}
