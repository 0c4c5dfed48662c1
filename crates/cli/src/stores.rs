//! Opening the object store that a flag names, for servers and for backups.

use std::error::Error;

use tagma_client::Failure;
use tagma_core::{ErrorKind, error::chain};
use tagma_store::Store;
use tokio::task::spawn_blocking;

use crate::{
    args::{BucketArgs, StorePlace},
    output::close_to_others,
};

/// Opens the object store and proves that it can be trusted.
///
/// # Errors
/// Where it cannot be used.
pub(crate) async fn open_store(place: StorePlace, bucket: &BucketArgs) -> Result<Store, Failure> {
    let store = reach_store(place.clone(), bucket).await?;
    store.probe().await.map_err(|error| unfit(&place, &error))?;
    Ok(store)
}

/// Opens the store of a coordinator. A new cluster needs one that it can purge. An existing cluster
/// starts anyway, with the probe's warning.
///
/// # Errors
/// Where it cannot be used.
pub(crate) async fn open_cluster_store(
    place: StorePlace,
    bucket: &BucketArgs,
) -> Result<Store, Failure> {
    let store = open_store(place.clone(), bucket).await?;
    if store.denies_deletes() {
        let markers = store.list("cluster").await;
        if markers.map_err(|error| unfit(&place, &error))?.is_empty() {
            return Err(Failure::invalid(format!(
                "cannot use the store `{place}`: it does not allow deletes, so erasures could not \
                 be purged: grant permission to delete objects"
            )));
        }
    }
    Ok(store)
}

/// Opens a store to read what is there.
///
/// # Errors
/// Where it cannot be used.
pub(crate) async fn reach_store(place: StorePlace, bucket: &BucketArgs) -> Result<Store, Failure> {
    let store = match &place {
        StorePlace::Directory(path) => {
            let path = path.clone();
            let opened = spawn_blocking(move || {
                let is_new = !path.exists();
                let store = Store::open_local(&path);
                if is_new {
                    close_to_others(&path);
                }
                store
            });
            opened
                .await
                .map_err(|error| Failure::internal("opening the store", error))?
        }
        StorePlace::Bucket(url) => Store::open_bucket(url, &bucket.options()),
    };
    store.map_err(|error| unfit(&place, &error))
}

fn unfit(place: &StorePlace, error: &tagma_store::Error) -> Failure {
    failed(
        &format!("cannot use the store `{place}`"),
        error.kind(),
        error,
    )
}

/// An error of a part, with all its sources.
pub(crate) fn failed(what: &str, kind: ErrorKind, error: &dyn Error) -> Failure {
    Failure::local(kind, format!("{what}: {}", chain(error)))
}
