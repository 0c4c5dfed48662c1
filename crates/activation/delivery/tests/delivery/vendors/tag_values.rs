//! A CRM that is synced through a request template holds exactly the current tag values.

use std::collections::BTreeMap;

use rand::{RngExt, SeedableRng, rngs::StdRng};
use serde_json::json;
use tagma_core::{Value, catalog::Purpose};
use tagma_delivery::Action;
use tagma_fake_channels::{Fault, Server, gateway::Gateway};

use super::doubles::{document, real_cluster};
use crate::{
    host::{Cluster, address, oneid, until},
    sends::control,
};

const PEOPLE: u32 = 8;

/// Each person's `points` are their number.
async fn synced_crm(every: &str) -> (Cluster, Server<Gateway>, String) {
    let cluster = real_cluster();
    let server = Server::start(Gateway::default());
    cluster.people().add(0..PEOPLE);
    for number in 0..PEOPLE {
        cluster
            .people()
            .set(number, "points", Value::Int(number.into()));
    }
    cluster
        .channel("main", document("http_sync", &server))
        .await;
    let spec = json!({"set": "crm", "content": null, "tags": ["points"], "every": every});
    let id = cluster.deliver(spec).await;
    until(|| synced_at(&cluster, &id).is_some()).await;
    (cluster, server, id)
}

fn synced_at(cluster: &Cluster, id: &str) -> Option<i64> {
    cluster.view(id).sync?.synced_at
}

async fn run(cluster: &Cluster, id: &str) {
    let before = synced_at(cluster, id);
    control(cluster, id, Action::RunSync).await;
    until(|| synced_at(cluster, id) > before).await;
}

#[tokio::test(start_paused = true)]
async fn only_changes_are_sent_and_refusals_and_erasures_reach_the_receiver() {
    let (cluster, server, id) = synced_crm("1d").await;
    let points = |number| server.state().contacts[&address(number)]["points"].clone();
    let calls = server.calls().len();
    let decimal = Value::Decimal {
        unscaled: 1_250,
        scale: 2,
    };
    cluster.people().set(1, "points", decimal);
    cluster
        .people()
        .refusals
        .extend([(Purpose::Personalization, oneid(2))]);
    run(&cluster, &id).await;
    assert_eq!([1, 2, 3].map(points), [json!(12.5), json!(null), json!(3)]);
    assert_eq!(server.calls().len(), calls + 2);

    // A member whose update is rejected is still in the set.
    server.state().rejected_addresses.insert(address(3));
    cluster.people().set(3, "points", Value::Int(30));
    run(&cluster, &id).await;
    assert_eq!(cluster.view(&id).sync.unwrap().members, u64::from(PEOPLE));
    cluster.people().erase(3);
    until(|| !server.state().contacts.contains_key(&address(3))).await;
}

#[tokio::test(start_paused = true)]
async fn values_that_change_back_during_crashes_and_lost_responses_end_up_right() {
    let (cluster, server, id) = synced_crm("1s").await;
    let mut random = StdRng::seed_from_u64(1);
    let mut expected = BTreeMap::new();
    for round in 0..20 {
        let calls = server.calls().len();
        server.inject("", Fault::DisconnectAfter);
        for number in 0..PEOPLE {
            // One value is new in each round, so that there is a call.
            let points: i32 = if number == 7 {
                100 + round
            } else {
                random.random_range(0..2)
            };
            cluster
                .people()
                .set(number, "points", Value::Int(points.into()));
            expected.insert(address(number), json!({"points": points}));
        }
        until(|| server.calls().len() > calls).await;
        cluster.restart();
    }
    let now = cluster.now();
    until(|| synced_at(&cluster, &id) > Some(now)).await;
    assert_eq!(server.state().contacts, expected);
}
