//! Receipts by callback and by polling, and the look-up of unknown outcomes.

use std::time::Duration;

use serde_json::json;
use tagma_channels::{Callback, CallbackEvent, ChannelError, ReceiptTarget, Status};
use tagma_delivery::Action;

use crate::{
    checks::{check_send, summary},
    host::{Cluster, Reply, address, until},
    sends::{control, slow_cluster},
};

async fn report(cluster: &Cluster, target: ReceiptTarget, person: Option<u32>, status: Status) {
    let event = CallbackEvent::Receipt {
        target,
        address: person.map(address),
        status,
    };
    cluster.service().events = vec![event.clone(), event];
    cluster
        .engine()
        .receive_callback("main", &Callback::default())
        .await
        .unwrap();
}

#[tokio::test(start_paused = true)]
async fn callbacks_update_outcomes_and_outdated_ones_are_ignored() {
    let cluster = slow_cluster(6).await;
    let id = cluster.deliver(json!({})).await;
    cluster.finished(&id).await;
    cluster.restart();
    let sent = cluster.service().received.clone();
    let message = |index: usize| ReceiptTarget::Message(sent[index].1.id.clone());
    // A service's own words can contain an address, which must not be stored.
    let failed = Status::Failed(format!("{} is full", address(0)));
    report(&cluster, message(0), None, failed.clone()).await;
    report(
        &cluster,
        ReceiptTarget::Batch(sent[2].0.clone()),
        None,
        Status::Delivered,
    )
    .await;
    report(&cluster, message(2), None, failed.clone()).await;
    let reference = ReceiptTarget::Reference(format!("ref-{}", sent[4].0));
    report(&cluster, reference, Some(5), Status::Delivered).await;
    let beyond = sent[5].1.id.replace("-5-", "-99-");
    report(
        &cluster,
        ReceiptTarget::Message(beyond),
        None,
        Status::Delivered,
    )
    .await;
    cluster.restart();
    assert_eq!(
        summary(&cluster.view(&id)),
        "accepted 2, delivered 3, failed/rejected 1"
    );

    cluster.service().received.remove(0);
    control(&cluster, &id, Action::RetryFailed).await;
    cluster.finished(&id).await;
    report(&cluster, message(0), None, failed).await;
    check_send(&cluster, &id).await;
    assert_eq!(summary(&cluster.view(&id)), "accepted 3, delivered 3");
}

#[tokio::test(start_paused = true)]
async fn a_receipt_can_overtake_the_response() {
    for by_reference in [false, true] {
        let cluster = slow_cluster(1).await;
        let id = cluster.deliver(json!({})).await;
        until(|| !cluster.service().calls.is_empty()).await;
        let batch = cluster.service().calls[0].1.clone();
        let target = if by_reference {
            ReceiptTarget::Reference(format!("ref-{}", batch.key))
        } else {
            ReceiptTarget::Message(batch.messages[0].id.clone())
        };
        report(&cluster, target, None, Status::Delivered).await;
        tokio::time::sleep(Duration::from_secs(1)).await;
        check_send(&cluster, &id).await;
        assert_eq!(summary(&cluster.view(&id)), "delivered 1");
    }
}

#[tokio::test(start_paused = true)]
async fn polling_resolves_timeouts_and_interrupted_batches() {
    let cluster = Cluster::start(0);
    cluster.people().add(0..8);
    cluster.service().limits.concurrent_calls = 1;
    cluster.service().limits.can_look_up = true;
    cluster.channel("main", json!({"batch_size": 2})).await;
    let lost = Reply::Fail(ChannelError::Unknown("timed out".to_owned()));
    cluster.service().script.extend([Reply::TimeoutAfter, lost]);
    let id = cluster.deliver(json!({})).await;
    until(|| cluster.service().received.len() == 4).await;
    cluster.restart();
    let view = cluster.finished(&id).await;
    assert_eq!(
        summary(&view),
        "accepted 2, unknown/interrupted 2, unknown/no_response 4"
    );
    cluster.restart();
    until(|| summary(&cluster.view(&id)) == "delivered 6, failed/not_sent 2").await;
    control(&cluster, &id, Action::RetryFailed).await;
    until(|| summary(&cluster.view(&id)) == "delivered 8").await;
    check_send(&cluster, &id).await;
    assert!(
        cluster.state().records[&format!("ledger/{id}")]
            .body
            .contains(r#""is_polling":false"#)
    );
}
