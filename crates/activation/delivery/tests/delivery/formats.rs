//! Records and objects that an earlier version stored must stay readable. Never edit a fixture.

use std::{collections::BTreeMap, time::Duration};

use serde::Deserialize;
use tagma_core::{Value, catalog::Record};
use tagma_delivery::{Action, Consent};

use crate::{
    checks::summary,
    consent::reached,
    host::{Cluster, address, oneid},
    sends::control,
};

/// A cluster whose leader was killed during a send to people 0 to 75, of whom 75 had opted out.
/// Its ledger has a page and a delta. A completed sync has added people 0 and 1.
const FIXTURE: &str = include_str!("stored_v1.json");
const SEND: &str = "d1fddd7e04ab1";
const SYNC: &str = "d28ffd76dbb4a";

#[derive(Deserialize)]
struct Stored {
    records: BTreeMap<String, Record>,
    /// In hexadecimal.
    objects: BTreeMap<String, String>,
}

#[tokio::test(start_paused = true)]
async fn stored_ledgers_consent_and_sets_keep_their_meaning() {
    let stored: Stored = serde_json::from_str(FIXTURE).unwrap();
    let cluster = Cluster::start(0);
    cluster.skip(Duration::ZERO).await;
    cluster.people().add(0..76);
    {
        let mut state = cluster.state();
        state.node.catalog.records = stored.records.into_iter().collect();
        let objects = stored.objects.into_iter();
        state.node.objects = objects
            .map(|(key, text)| (key, hex::decode(text).unwrap().into()))
            .collect();
    }
    cluster.restart();
    assert_eq!(
        summary(&cluster.finished(SEND).await),
        "accepted 69, held_out 5, skipped/opted_out 1, unknown/interrupted 1"
    );
    let engine = cluster.engine();
    let first = engine.ledger(SEND, 0, 1).await.unwrap().remove(0);
    assert_eq!(
        (first.oneid, &*first.variant, &*first.layer),
        (oneid(0), "a", "true")
    );
    assert_eq!(
        engine
            .address_consent("main", &address(75))
            .await
            .map(|one| one.status),
        Ok(Some(Consent::OptedOut))
    );
    // The cap leaves only the held-out people.
    assert_eq!(reached(&cluster).await.len(), 5);

    let members = [0, 1].map(|number| (address(number), None));
    cluster
        .service()
        .sets
        .insert("vip".to_owned(), members.clone().into());
    cluster.people().set(1, "vip", Value::Bool(true));
    control(&cluster, SYNC, Action::RunSync).await;
    assert_eq!(cluster.finished(SYNC).await.sync.unwrap().added, 0);
    assert_eq!(cluster.service().sets["vip"], [members[1].clone()].into());
}
