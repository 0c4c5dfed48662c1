//! Opt-outs: during a send, through identity changes, and by link or callback.

use std::time::Duration;

use serde_json::json;
use tagma_channels::{Callback, CallbackEvent};
use tagma_delivery::{Consent, channel::UnsubscribeScope};

use crate::{
    checks::{check_send, summary},
    host::{Cluster, address, oneid, until},
    sends::slow_cluster,
};

/// Sends to everyone, and returns the addresses that were reached.
pub(crate) async fn reached(cluster: &Cluster) -> Vec<String> {
    cluster.service().received.clear();
    cluster.finished(&cluster.deliver(json!({})).await).await;
    cluster.service().addresses()
}

#[tokio::test(start_paused = true)]
async fn an_opt_out_stops_every_message_that_has_not_left() {
    // The delays cover each phase of a round, including the commit of its intent.
    for delay in 0..40 {
        let cluster = slow_cluster(30).await;
        let id = cluster.deliver(json!({})).await;
        until(|| !cluster.service().calls.is_empty()).await;
        tokio::time::sleep(Duration::from_millis(delay)).await;
        let (all, left) = (
            Vec::from_iter((0..30).map(address)),
            cluster.service().calls.len(),
        );
        cluster.opt_out("main", &all).await;
        check_send(&cluster, &id).await;
        let expected = format!("accepted {}, skipped/opted_out {}", 2 * left, 30 - 2 * left);
        assert_eq!(summary(&cluster.view(&id)), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn an_opt_out_wins_in_a_merge_and_survives_its_reversal() {
    let cluster = slow_cluster(3).await;
    let engine = cluster.engine();
    let addresses = [address(0).to_uppercase(), "not an address".to_owned()];
    let counts = cluster.opt_out("main", &addresses).await;
    assert_eq!((counts.recorded, counts.unusable), (1, 1));
    cluster.opt_in("main", &[address(1)]).await;
    cluster.people().merge(0, 1);
    assert_eq!(
        engine
            .person_consent("", "main", oneid(1))
            .await
            .map(|one| one.status),
        Ok(Some(Consent::OptedOut))
    );
    assert_eq!(reached(&cluster).await, [address(2)]);

    cluster.people().unmerge(0);
    cluster.restart();
    assert_eq!(reached(&cluster).await, [address(1), address(2)]);

    // As after an undo and a new load: the address returns under another OneID.
    cluster.people().delete(0);
    cluster.people().add_contact(7, &address(0), "amy");
    cluster.delete_channel("main").await.unwrap();
    cluster.channel("main", json!({})).await;
    assert_eq!(reached(&cluster).await, [address(1), address(2)]);

    cluster.channel("other", json!({})).await;
    assert_eq!(
        cluster
            .engine()
            .address_consent("other", &address(0))
            .await
            .map(|one| one.status),
        Ok(Some(Consent::OptedOut))
    );
}

#[tokio::test(start_paused = true)]
async fn an_opt_out_wins_in_a_merge_where_the_oneid_is_the_address() {
    let cluster = slow_cluster(3).await;
    cluster.channel("main", json!({"address": null})).await;
    cluster.service().events.push(CallbackEvent::OptOut {
        address: oneid(0).to_string(),
    });
    cluster
        .engine()
        .receive_callback("main", &Callback::default())
        .await
        .unwrap();
    cluster.restart();
    cluster.people().merge(0, 1);
    assert_eq!(reached(&cluster).await, [oneid(2).to_string()]);
}

#[tokio::test(start_paused = true)]
async fn an_unsubscribe_link_is_signed_and_follows_its_person() {
    let cluster = slow_cluster(0).await;
    (0..3).for_each(|number| cluster.people().set_text(number, "mail", &address(number)));
    cluster.channel("main", json!({"address": "mail"})).await;
    let id = cluster
        .deliver(json!({"content": {"text": "{{ unsubscribe_url }}"}}))
        .await;
    cluster.finished(&id).await;
    let url = cluster.service().received[0]
        .1
        .content
        .text("text")
        .to_owned();
    let token = url.strip_prefix("http://127.0.0.1/unsubscribe/").unwrap();
    for index in 0..token.len() {
        let mut changed = token.to_owned();
        changed.replace_range(
            index..=index,
            if &token[index..=index] == "A" {
                "B"
            } else {
                "A"
            },
        );
        assert!(
            cluster
                .engine()
                .unsubscribe(&changed, UnsubscribeScope::Topic)
                .await
                .is_err()
        );
        assert!(
            cluster
                .engine()
                .unsubscribe(&token[..index], UnsubscribeScope::Topic)
                .await
                .is_err()
        );
    }
    cluster
        .engine()
        .unsubscribe(token, UnsubscribeScope::Topic)
        .await
        .unwrap();
    cluster.restart();
    // The survivor's tag no longer shows the address that opted out.
    cluster.people().merge(0, 1);
    assert_eq!(reached(&cluster).await, [address(2)]);
    cluster.opt_in("main", &[address(0)]).await;
    // The address can be someone else's by now.
    assert_eq!(reached(&cluster).await, [address(2)]);
    cluster.opt_in_people("main", &[oneid(1)]).await;
    assert_eq!(reached(&cluster).await, [address(1), address(2)]);
}

#[tokio::test(start_paused = true)]
async fn a_person_without_a_usable_address_can_opt_out() {
    let cluster = slow_cluster(1).await;
    cluster.people().add_contact(0, "not an address", "amy");
    cluster.people().set_text(1, "name", "Li");
    let engine = cluster.engine();
    let people = [oneid(0), oneid(1)];
    cluster.opt_out_people("main", &people).await;
    assert_eq!(
        engine
            .address_consent("main", &address(0))
            .await
            .map(|one| one.status),
        Ok(Some(Consent::OptedOut))
    );
    let view = cluster.finished(&cluster.deliver(json!({})).await).await;
    assert_eq!(summary(&view), "skipped/opted_out 2");
    cluster.people().add([1]);
    assert!(reached(&cluster).await.is_empty());
    cluster.opt_in_people("main", &people[1..]).await;
    assert_eq!(reached(&cluster).await, [address(1)]);
}

#[tokio::test(start_paused = true)]
async fn a_merge_during_a_send_brings_its_opt_out() {
    let cluster = slow_cluster(30).await;
    cluster.opt_out("main", &[address(0)]).await;
    let id = cluster.deliver(json!({})).await;
    until(|| !cluster.service().calls.is_empty()).await;
    cluster.people().merge(0, 29);
    check_send(&cluster, &id).await;
    assert_eq!(
        summary(&cluster.view(&id)),
        "accepted 28, skipped/opted_out 2"
    );
}

#[tokio::test(start_paused = true)]
async fn an_opt_out_covers_every_spelling_of_its_address() {
    for (stored, opted_out, is_same) in [
        ("+8618227034513", "18227034513", true),
        ("182 2703 4513", "0086-182-2703-4513", true),
        ("18227034513", "8618227034513", true),
        ("+1 (415) 555-0100", "+14155550100", true),
        ("Li@Example.com", "li@example.COM", true),
        ("+18227034513", "18227034513", false),
        ("oAbC", "oabc", false),
        ("1234-5678", "12-345678", false),
    ] {
        let cluster = slow_cluster(0).await;
        cluster.people().add_contact(0, stored, "amy");
        cluster.opt_out("main", &[opted_out.to_owned()]).await;
        let expected = Vec::from_iter((!is_same).then_some(stored));
        assert_eq!(reached(&cluster).await, expected, "{stored}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_unsubscribe_link_can_stop_all_channels() {
    let cluster = slow_cluster(2).await;
    cluster.channel("other", json!({})).await;
    let spec = json!({"channel": "other", "content": {"text": "{{ unsubscribe_url }}"}});
    cluster.finished(&cluster.deliver(spec).await).await;
    let url = cluster.service().received[0]
        .1
        .content
        .text("text")
        .to_owned();
    let token = url.rsplit('/').next().unwrap();
    cluster
        .engine()
        .unsubscribe(token, UnsubscribeScope::Everything)
        .await
        .unwrap();
    cluster.restart();
    assert_eq!(reached(&cluster).await, [address(1)]);
}
