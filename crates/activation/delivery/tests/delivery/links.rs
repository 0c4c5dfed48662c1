//! Tracked links: where they lead, and which clicks count.

use std::{collections::BTreeSet, time::Duration};

use futures::future::join_all;
use serde_json::{Value as Json, json};
use tagma_core::{ErrorKind, OneId};
use tagma_delivery::{TestSend, link};
use tokio::time::sleep;

use crate::{
    campaigns::{self, DAY, SETTLE, cluster_of, control, info, send, start},
    checks::summary,
    erasure::purge,
    expiry::retain,
    host::{Cluster, Faults, oneid, until},
};

const SHOP: &str = "https://shop.test/a";
const LINK: &str = "{{ link('https://shop.test/a') }}";

fn text(template: &str) -> Json {
    json!({"content": {"text": template}})
}

/// The token at the end of the last message to a person.
fn token(cluster: &Cluster, number: u32) -> String {
    let service = cluster.service();
    let mut received = service.received.iter().rev();
    let (_, message) = received.find(|one| one.1.oneid == oneid(number)).unwrap();
    let text = message.content.text("text");
    text.split("http://127.0.0.1/l/").nth(1).unwrap().to_owned()
}

fn resolve(cluster: &Cluster, token: &str) -> Result<String, ErrorKind> {
    link::resolve(&cluster.host(), token)
        .map(Option::unwrap)
        .map_err(|error| error.kind())
}

async fn click(cluster: &Cluster, token: &str) -> bool {
    let record = cluster.retry(async |engine| engine.record_click(token).await);
    record.await
}

/// The people of the `clicked` rows, sorted, once the outbox is empty.
async fn clickers(cluster: &Cluster) -> Vec<OneId> {
    let is_queued = |key: &String| key.starts_with("outbox/");
    until(|| !cluster.records().keys().any(is_queued)).await;
    let rows = cluster.state().rows.clone().into_iter();
    let mut people = Vec::from_iter(rows.filter(|row| row.event == "clicked").map(|r| r.oneid));
    people.sort();
    people
}

#[tokio::test(start_paused = true)]
async fn only_the_first_click_of_a_message_counts_and_not_a_scanners() {
    let cluster = cluster_of(0, 3).await;
    let settings = json!({"url": "https://hook.test", "secret": "env:TAGMA_SECRET_HOOK"});
    let hook = json!({"kind": "webhook", "settings": settings});
    cluster.channel("hook", hook).await;
    let variants = json!([{"name": "A", "content": {"text": LINK}}]);
    let spec = json!({"channel": "hook", "content": null, "variants": variants});
    let id = cluster.deliver(spec).await;
    until(|| cluster.service().received.len() == 3).await;
    let tokens = [0, 1, 2].map(|number| token(&cluster, number));
    assert_eq!(BTreeSet::from_iter(&tokens).len(), 3);
    assert_eq!(tokens[0].len(), 16);
    assert_eq!(resolve(&cluster, &tokens[0]).as_deref(), Ok(SHOP));
    assert!(!click(&cluster, &tokens[0]).await, "within 5 s");
    sleep(SETTLE).await;
    let clicked_at = cluster.now();
    assert!(click(&cluster, &tokens[1]).await);
    assert!(!click(&cluster, &tokens[1]).await);
    cluster.restart();
    assert!(!click(&cluster, &tokens[1]).await);
    assert_eq!(clickers(&cluster).await, [oneid(1)]);
    let row = cluster.state().rows.last().unwrap().clone();
    let columns = [&row.delivery, &row.channel, &row.variant, &row.reason];
    assert_eq!(columns, [id.as_str(), "hook", "A", ""]);
    assert!((clicked_at..clicked_at + 1_000_000).contains(&row.time));
    assert_eq!(summary(&cluster.view(&id)), "accepted 3");

    assert!(
        click(&cluster, &tokens[0]).await,
        "the scanner used up nothing"
    );
    let positions = cluster.engine().clicked_positions(&id).await.unwrap();
    assert_eq!(positions, BTreeSet::from([0, 1]));
    let forged = format!("{}{}", &tokens[0][..11], &tokens[2][11..]);
    for wrong in ["", "x", &tokens[2][..15], &forged] {
        assert_eq!(resolve(&cluster, wrong), Err(ErrorKind::NotFound));
        let error = cluster.engine().record_click(wrong).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::NotFound);
    }
}

/// The tokens of the only message, which has these links.
async fn send_links(cluster: &Cluster, links: &[&str]) -> Vec<String> {
    let links = Vec::from_iter(links.iter().map(|link| format!("{{{{ link({link}) }}}}")));
    let id = cluster.deliver(text(&links.concat())).await;
    cluster.finished(&id).await;
    sleep(SETTLE).await;
    let message = cluster.service().received[0].1.content.clone();
    let tokens = message.text("text").split("http://127.0.0.1/l/").skip(1);
    tokens.map(str::to_owned).collect()
}

/// Opens one link per second, without waiting for the responses.
async fn open_in_turn(cluster: &Cluster, tokens: &[String]) {
    let opened = (0_u64..).zip(tokens).map(|(second, token)| async move {
        sleep(Duration::from_secs(second)).await;
        click(cluster, token).await
    });
    join_all(opened).await;
}

#[tokio::test(start_paused = true)]
async fn a_gateway_that_opens_every_link_is_no_click_and_hides_none() {
    let pages = ["a", "b", "c", "d", "e"].map(|page| format!("'https://shop.test/{page}'"));
    let pages = Vec::from_iter(pages.iter().map(String::as_str));
    let products = ["'https://shop.test/', id=1", "'https://shop.test/', id=2"];
    // The links of the message, and how many of them a person then opens together.
    for (links, opened) in [(&pages[..2], 1), (&pages[..], 2), (&products[..], 1)] {
        let cluster = cluster_of(0, 1).await;
        let tokens = send_links(&cluster, links).await;
        open_in_turn(&cluster, &tokens).await;
        assert!(clickers(&cluster).await.is_empty(), "{links:?}");
        open_in_turn(&cluster, &tokens[..opened]).await;
        assert_eq!(clickers(&cluster).await, [oneid(0)], "{links:?}");
    }

    // A double click on a message's only link is a person's, and is not delayed.
    let cluster = cluster_of(0, 1).await;
    let token = send_links(&cluster, &pages[..1]).await.remove(0);
    let before = cluster.now();
    join_all([click(&cluster, &token), click(&cluster, &token)]).await;
    assert!(cluster.now() - before < 1_000_000);
    assert_eq!(clickers(&cluster).await, [oneid(0)]);
}

#[tokio::test(start_paused = true)]
async fn each_click_becomes_one_row_whatever_fails() {
    for seed in 0..8 {
        let cluster = cluster_of(seed, 120).await;
        let id = cluster.deliver(text(LINK)).await;
        cluster.finished(&id).await;
        let tokens = Vec::from_iter((0..120).step_by(2).map(|number| token(&cluster, number)));
        cluster.state().faults = Faults {
            crashes: 0.02,
            host_errors: 0.1,
            ..Faults::default()
        };
        for tokens in tokens.chunks(1 + seed as usize) {
            let twice = tokens.iter().chain(tokens);
            join_all(twice.map(|token| click(&cluster, token))).await;
        }
        cluster.state().faults = Faults::default();
        cluster.restart();
        let expected = Vec::from_iter((0..120).step_by(2));
        let people = Vec::from_iter(expected.iter().map(|&number| oneid(number)));
        assert_eq!(clickers(&cluster).await, people, "seed {seed}");
        let positions = cluster.engine().clicked_positions(&id).await.unwrap();
        assert_eq!(Vec::from_iter(positions), expected, "seed {seed}");
        let record = cluster.records()[&format!("clicks/{id}")].clone();
        assert!(record.objects.len() <= 6, "seed {seed}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_link_keeps_its_target_after_an_edit_and_the_campaigns_end() {
    let cluster = cluster_of(0, 1).await;
    let steps = |url: &str| {
        let message = send(&format!("{{{{ link('{url}') }}}}"));
        json!({"start": {"schedule": "0 13 * * *"}, "steps": [message]})
    };
    start(&cluster, steps(SHOP)).await;
    cluster.skip(DAY).await;
    let edited = campaigns::document(&steps("https://shop.test/b"));
    let (engine, revision) = (cluster.engine(), info(&cluster).revision);
    engine
        .save_campaign("ann", &edited, revision)
        .await
        .unwrap();
    cluster.people().add([1]);
    cluster.skip(DAY).await;
    control(&cluster, "end").await;
    cluster.restart();
    let [old, new] = [0, 1].map(|number| token(&cluster, number));
    assert_eq!(resolve(&cluster, &old).as_deref(), Ok(SHOP));
    assert_eq!(resolve(&cluster, &new).unwrap(), "https://shop.test/b");
    assert!(click(&cluster, &old).await);
    assert_eq!(clickers(&cluster).await, [oneid(0)]);
    let row = cluster.state().rows.last().unwrap().clone();
    assert_eq!((row.campaign.as_str(), row.step), ("c", Some(1)));
}

#[tokio::test(start_paused = true)]
async fn parameters_travel_in_the_link_and_are_not_stored() {
    let cluster = cluster_of(0, 2).await;
    cluster.people().set_text(0, "cart", "cart 7&x=/");
    let template = "{{ link('https://shop.test/a?from=sms', n=1 + 1, id=cart) }}";
    let id = cluster.deliver(text(template)).await;
    let view = cluster.finished(&id).await;
    assert_eq!(summary(&view), "accepted 1, skipped/missing_value 1");
    let expected = "https://shop.test/a?from=sms&id=cart+7%26x%3D%2F&n=2";
    assert_eq!(resolve(&cluster, &token(&cluster, 0)).unwrap(), expected);
    let records = cluster.records();
    assert!(records.values().all(|one| !one.body.contains("cart 7")));
}

#[tokio::test(start_paused = true)]
async fn an_erased_persons_link_leads_on_and_records_nothing() {
    let cluster = cluster_of(0, 3).await;
    let id = cluster.deliver(text(LINK)).await;
    cluster.finished(&id).await;
    let tokens = [0, 1, 2].map(|number| token(&cluster, number));
    assert!(click(&cluster, &tokens[0]).await);
    assert_eq!(clickers(&cluster).await, [oneid(0)]);
    let export = cluster.engine().person_data(oneid(0)).await.unwrap();
    assert_eq!(export["messages"][1]["outcome"], "clicked");
    let erasure = cluster.people().erase(1);
    assert!(!click(&cluster, &tokens[1]).await);
    purge(&cluster, erasure, false).await;
    assert!(!click(&cluster, &tokens[1]).await);
    assert_eq!(resolve(&cluster, &tokens[1]).as_deref(), Ok(SHOP));
    assert!(click(&cluster, &tokens[2]).await);
    assert_eq!(clickers(&cluster).await, [oneid(0), oneid(2)]);
}

#[tokio::test(start_paused = true)]
async fn after_a_restore_an_old_link_is_not_another_persons_click() {
    let cluster = cluster_of(0, 1).await;
    let daily = json!({"start": {"schedule": "0 13 * * *"}, "steps": [send(LINK)]});
    start(&cluster, daily).await;
    cluster.skip(DAY).await;
    let records = cluster.records();
    let objects = cluster.state().node.objects.clone();
    cluster.people().add([1]);
    cluster.skip(DAY).await;
    cluster.people().delete(1);
    {
        let mut state = cluster.state();
        state.node.catalog.records = records;
        state.node.objects = objects;
        state.cluster_id = 2;
    }
    cluster.restart();
    cluster.people().add([2]);
    control(&cluster, "resume").await;
    cluster.skip(DAY).await;
    let [before, lost, after] = [0, 1, 2].map(|number| token(&cluster, number));
    assert_eq!(resolve(&cluster, &lost).as_deref(), Ok(SHOP));
    assert!(!click(&cluster, &lost).await);
    assert!(click(&cluster, &before).await && click(&cluster, &after).await);
    assert_eq!(clickers(&cluster).await, [oneid(0), oneid(2)]);
}

#[tokio::test(start_paused = true)]
async fn tests_and_alerts_count_nothing_and_the_inbox_can_click() {
    let cluster = cluster_of(0, 2).await;
    let (engine, spec) = (cluster.engine(), Cluster::spec(text(LINK)));
    let test = TestSend {
        address: "tester".to_owned(),
        ..TestSend::default()
    };
    engine.send_test("ann", &spec, &test).await.unwrap();
    let tested = token(&cluster, 0);
    assert_eq!(resolve(&cluster, &tested).as_deref(), Ok(SHOP));
    assert!(!click(&cluster, &tested).await);

    cluster.channel("staff", json!({"address": null})).await;
    let alert = json!({"alert": {"channel": "staff", "content": {"text": LINK}}});
    start(&cluster, json!({"steps": [alert]})).await;
    assert_eq!(campaigns::recipients(&cluster, SHOP), [0, 1]);

    cluster.finished(&cluster.deliver(text(LINK)).await).await;
    let inbox = engine.inbox("ann", "main", 0).await.unwrap();
    assert!(inbox[0].content["text"].ends_with(&token(&cluster, 1)));
    assert!(click(&cluster, &inbox[0].link_token).await);
    let inbox = engine.inbox("ann", "main", 0).await.unwrap();
    assert_eq!([inbox[0].is_clicked, inbox[1].is_clicked], [true, false]);
    assert_eq!(clickers(&cluster).await, [oneid(1)]);
}

#[tokio::test(start_paused = true)]
async fn a_preview_has_the_length_of_the_real_sms() {
    let cluster = cluster_of(0, 1).await;
    let settings = json!({"settings": {"sms": "mainland", "sign_name": "悦颜"}});
    cluster.channel("main", settings).await;
    // The signature has 4 characters, and the link 35.
    let template = format!("{}{LINK}", "好".repeat(32));
    let (engine, spec) = (cluster.engine(), Cluster::spec(text(&template)));
    let preview = engine.preview("ann", &spec, None, None).await.unwrap();
    let sms = preview.sms.unwrap();
    assert_eq!((sms.length, sms.parts, sms.capacity), (71, 2, 134));
    let id = cluster.deliver(text(&template)).await;
    cluster.finished(&id).await;
    let sent = cluster.service().received[0].1.content.clone();
    assert_eq!(sent.text("text").chars().count(), 67);
}

#[tokio::test(start_paused = true)]
async fn links_and_clicks_expire_with_their_delivery() {
    let cluster = cluster_of(0, 1).await;
    cluster.finished(&cluster.deliver(text(LINK)).await).await;
    let token = token(&cluster, 0);
    assert!(click(&cluster, &token).await);
    retain(&cluster, "1d", None);
    cluster.skip(2 * DAY).await;
    assert_eq!(resolve(&cluster, &token), Err(ErrorKind::NotFound));
    let records = cluster.records();
    let is_left = |key: &String| key.starts_with("link/") || key.starts_with("clicks/");
    assert!(!records.keys().any(is_left));
}

#[tokio::test(start_paused = true)]
async fn a_link_in_an_sms_is_short_and_has_its_parameters_until_an_erasure() {
    let cluster = cluster_of(0, 3).await;
    let sms = json!({"kind": "sandbox", "settings": {"sms": "mainland"}});
    cluster.channel("sms", sms).await;
    let cart = |number: u32| format!("cart{number}").repeat(40);
    for number in 0..3 {
        cluster.people().set_text(number, "cart", &cart(number));
    }
    let mut spec = text("{{ link('https://shop.test/a', id=cart) }}");
    spec["channel"] = "sms".into();
    let id = cluster.deliver(spec.clone()).await;
    cluster.finished(&id).await;
    cluster.restart();
    let follow = async |number: u32| {
        let token = token(&cluster, number);
        assert_eq!(token.len(), 22);
        cluster.engine().resolve_link(&token).await.unwrap()
    };
    for number in 0..3 {
        assert_eq!(follow(number).await, format!("{SHOP}?id={}", cart(number)));
    }
    assert!(click(&cluster, &token(&cluster, 2)).await);
    let export = cluster.engine().person_data(oneid(1)).await.unwrap();
    assert_eq!(export["links"].as_array().unwrap().len(), 1);
    assert_eq!(export["links"][0]["value"], cart(1));

    let erasure = cluster.people().erase(1);
    assert_eq!(follow(1).await, SHOP);
    purge(&cluster, erasure, false).await;
    cluster.restart();
    assert_eq!(follow(1).await, SHOP);
    assert_eq!(follow(2).await, format!("{SHOP}?id={}", cart(2)));

    cluster.people().set_text(0, "cart", "tested");
    let test = TestSend {
        address: "tester".to_owned(),
        oneid: Some(oneid(0)),
        ..TestSend::default()
    };
    cluster
        .engine()
        .send_test("ann", &Cluster::spec(spec), &test)
        .await
        .unwrap();
    assert_eq!(follow(0).await, format!("{SHOP}?id=tested"));
}
