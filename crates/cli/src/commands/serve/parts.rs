//! What the roles have in common: opening the store, telling that they are ready, stopping.

use std::{error::Error, future::Future};

use tagma_core::ErrorKind;
use tagma_core::error::chain;
use tagma_store::Store;
use tokio::task::spawn_blocking;

use super::{grpc::RunningListener, signals};
use crate::{
    args::{BucketArgs, StorePlace},
    console::Console,
    failure::Failure,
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

/// Opens a store to read what is there.
///
/// # Errors
/// Where it cannot be used.
pub(crate) async fn reach_store(place: StorePlace, bucket: &BucketArgs) -> Result<Store, Failure> {
    let store = match &place {
        StorePlace::Directory(path) => {
            let path = path.clone();
            let opened = spawn_blocking(move || Store::open_local(&path)).await;
            opened.map_err(|error| Failure::internal("opening the store", error))?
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

/// Waits until `ready`, says so, waits to be asked to stop, then lets calls finish; `farewell`
/// comes between being asked to stop and taking no new calls.
///
/// # Errors
/// Of `ready`; where signals cannot be received.
pub(super) async fn run_until_left(
    listener: RunningListener,
    ready: impl Future<Output = Result<(), Failure>>,
    line: &str,
    console: &mut Console,
    farewell: impl Future<Output = ()>,
) -> Result<(), Failure> {
    let stopped = signals::asked_to_stop();
    tokio::pin!(stopped);
    let outcome = tokio::select! {
        outcome = &mut stopped => outcome,
        became = ready => match became {
            Ok(()) => {
                listener.is_ready().await;
                console.note(line);
                stopped.await
            }
            Err(failure) => Err(failure),
        },
    };
    console.note("stopping");
    listener.is_leaving().await;
    farewell.await;
    // Being asked to stop once more ends the wait for answers.
    tokio::select! {
        () = listener.shutdown() => {}
        Ok(()) = signals::asked_to_stop() => {}
    }
    outcome
}
