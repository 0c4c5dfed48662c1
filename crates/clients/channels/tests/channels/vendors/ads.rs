//! Hashed audiences: the published hashes, repeats, and Ocean Engine's publishing.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use tagma_channels::{Channel, ChannelError, SetChanged, SyncSummary};
use tagma_fake_channels::{
    Fault, Response, Server, Service,
    ads::{Audience, MetaAds, OceanEngine, TencentAds},
};

use super::accounts::{assert_delayed, fatal, open};
use crate::support::change;

/// The hashes of `13800138000`, from `md5sum` and `sha256sum`.
const PHONE_MD5: &str = "7945bd83237335e5376ff44d62e4f0ae";
const PHONE_SHA256: &str = "a6942f9771d67f34034d2f1926988ed3fad3bf1b4e7cedb9a31f31398dea43bc";

/// Adds `address` and `other` to the set `name`, and removes `other` twice.
async fn sync(channel: &dyn Channel, name: &str, address: &str, other: &str) {
    let [address, other] = [address, other].map(|id| channel.normalize(id).expect(id));
    assert_eq!(channel.normalize(&address).as_ref(), Some(&address));
    let set = channel.prepare_set(name).await.expect("an audience");
    let removal = change("remove", &[], &[&other]);
    for change in [&change("add", &[&address, &other], &[]), &removal, &removal] {
        assert_eq!(
            channel.change_set(&set, change).await,
            Ok(SetChanged::default())
        );
    }
}

fn only(id_type: &str, hash: &str) -> BTreeSet<String> {
    BTreeSet::from([format!("{id_type}:{hash}")])
}

/// More audiences than fit on a page.
fn many_audiences() -> Vec<Audience> {
    (0..150)
        .map(|n| Audience {
            name: format!("old{n}"),
            ..Audience::default()
        })
        .collect()
}

#[tokio::test]
async fn tencent_ads_gets_the_published_hashes() {
    let server = Server::start(TencentAds::default());
    let idfa = [
        "ff1999cd-7177-4937-a474-74937a102630",
        "ff1999cd-7177-4937-a474-74937a102631",
    ];
    let imei = ["A000002C9060F7", "490154203237518"];
    let cases = [
        (
            "idfa",
            idfa,
            only("HASH_IDFA", "2c010ed96aef2fc34983e1e7e9176b7e"),
        ),
        (
            "imei",
            imei,
            only("HASH_IMEI", "f2d5a650733ca8c27d502b1c08da14e5"),
        ),
        (
            "phone",
            ["+86 138 0013 8000", "13900139000"],
            only("HASH_MOBILE_PHONE", PHONE_MD5),
        ),
    ];
    for (index, (id_type, [address, other], expected)) in cases.into_iter().enumerate() {
        let channel = open("tencent_ads", &server, json!({"id_type": id_type}));
        sync(&*channel, id_type, address, other).await;
        assert_eq!(server.state().audiences[index].members, expected);
        assert_eq!(
            channel.normalize("00000000-0000-0000-0000-000000000000"),
            None
        );
    }

    server.state().audiences = many_audiences();
    let channel = open("tencent_ads", &server, json!({}));
    server.inject("custom_audiences/add", Fault::DisconnectAfter);
    channel.prepare_set("vip").await.unwrap_err();
    assert_eq!(channel.prepare_set("vip").await.unwrap(), "151");
    assert!(fatal(channel.prepare_set(&"长".repeat(11)).await).contains("32 bytes"));
}

const SUMMARY: SyncSummary = SyncSummary {
    time_us: 0,
    members: 1,
};

/// Adds two members and removes one, while the platform fails to process the addition.
async fn recover<S: Service>(kind: &str, server: &Server<S>, wait: fn(&mut S)) {
    let channel = open(kind, server, json!({}));
    let set = channel.prepare_set("vip").await.expect("an audience");
    wait(&mut server.state());
    let addition = change("add", &["13800138000", "13900139000"], &[]);
    for change in [addition, change("remove", &[], &["13900139000"])] {
        channel.change_set(&set, &change).await.expect(kind);
    }
    wait(&mut server.state());
    assert_delayed(channel.finish_sync(&set, &SUMMARY).await);
    wait(&mut server.state());
    channel.finish_sync(&set, &SUMMARY).await.expect(kind);
}

/// The error of a sync whose updates all fail.
async fn give_up<S: Service>(kind: &str, server: &Server<S>, wait: fn(&mut S)) -> String {
    let channel = open(kind, server, json!({}));
    let removal = change("last", &[], &["13800138000"]);
    channel.change_set("1", &removal).await.expect(kind);
    for _ in 0..10 {
        wait(&mut server.state());
        match channel.finish_sync("1", &SUMMARY).await {
            Err(ChannelError::Retry { .. }) => {}
            result => return fatal(result),
        }
    }
    panic!("{kind} retries for ever");
}

#[tokio::test]
async fn an_update_that_fails_later_is_repeated_in_order_and_never_counts_as_done() {
    let server = Server::start(OceanEngine::default());
    let wait = |ocean: &mut OceanEngine| ocean.quotas.advance(86_400);
    server.state().failing_updates = 1;
    recover("ocean_engine", &server, wait).await;
    let published = server.state().sources[0].published.clone();
    assert_eq!(published.len(), 2, "the member and the placeholder");
    assert!(published.is_superset(&only("6", PHONE_SHA256)));
    server.state().failing_updates = 5;
    let error = give_up("ocean_engine", &server, wait).await;
    assert!(error.contains("could not process"), "{error}");
    // A resumed sync has a new client, which finds the failed removal in the log.
    let resumed = open("ocean_engine", &server, json!({}));
    assert_delayed(resumed.finish_sync("1", &SUMMARY).await);
    wait(&mut server.state());
    resumed.finish_sync("1", &SUMMARY).await.unwrap();
    assert_eq!(server.state().sources[0].published.len(), 1);
}

#[tokio::test]
async fn a_tencent_change_succeeds_only_once_it_is_processed() {
    let server = Server::start(TencentAds::default());
    let client = || open("tencent_ads", &server, json!({}));
    let members = || server.state().audiences[0].members.clone();
    let (channel, expected) = (client(), only("HASH_MOBILE_PHONE", PHONE_MD5));
    let set = channel.prepare_set("vip").await.unwrap();
    let addition = change("add", &["13800138000", "13900139000"], &[]);
    let removal = change("remove", &[], &["13900139000"]);

    // The addition fails, so its file is uploaded again.
    server.state().failing_updates = 1;
    assert_delayed(channel.change_set(&set, &addition).await);
    // Another upload would fail.
    server.state().failing_updates = 1;
    channel.change_set(&set, &addition).await.unwrap();
    channel.finish_sync(&set, &SUMMARY).await.unwrap();

    // The removal never succeeds on this client, so a new leader repeats it.
    server.state().failing_updates = 100;
    for _ in 0..3 {
        assert_delayed(channel.change_set(&set, &removal).await);
    }
    assert!(fatal(channel.change_set(&set, &removal).await).contains("could not process"));
    assert_eq!(members().len(), 2);
    server.state().failing_updates = 0;
    client().change_set(&set, &removal).await.unwrap();
    assert_eq!(members(), expected);
}

/// Checks that the errors `temporary` never pause a sync, and that a run of `unlisted` does.
async fn classify<S: Service>(kind: &str, service: S, temporary: &[Value], unlisted: Value) {
    let server = Server::start(service);
    let channel = open(kind, &server, json!({}));
    let fail = async |body: &Value| {
        server.inject("", Fault::Respond(Response::json(body)));
        channel.prepare_set("vip").await
    };
    for body in temporary.iter().flat_map(|body| [body; 6]) {
        assert_delayed(fail(body).await);
    }
    for _ in 0..4 {
        assert_delayed(fail(&unlisted).await);
    }
    channel.prepare_set("vip").await.expect(kind);
    for _ in 0..4 {
        assert_delayed(fail(&unlisted).await);
    }
    assert!(fatal(fail(&unlisted).await).contains("error 777"));
}

#[tokio::test]
async fn temporary_errors_are_retried_and_a_run_of_unlisted_ones_pauses() {
    let coded = |code: i64| json!({"code": code});
    let codes = [10001, 11008, 30000, 30099].map(coded);
    classify("tencent_ads", TencentAds::default(), &codes, coded(777)).await;
    let codes = [40100, 40110, 40130, 50000].map(coded);
    classify("ocean_engine", OceanEngine::default(), &codes, coded(777)).await;
    let errors = [coded(613), json!({"code": 777, "is_transient": true})];
    let errors = errors.map(|error| json!({"error": error}));
    let unlisted = json!({"error": coded(777)});
    classify("meta_ads", MetaAds::default(), &errors, unlisted).await;
}

#[tokio::test]
async fn meta_gets_the_published_hashes() {
    let server = Server::start(MetaAds::default());
    let emails = open("meta_ads", &server, json!({"id_type": "email"}));
    sync(&*emails, "emails", " Mary@Example.com ", "john@example.com").await;
    let hash = "f1904cf1a9d73a55fa5de0ac823c4403ded71afd4c3248d00bdcd0866552bb79";
    assert_eq!(server.state().audiences[0].members, only("EMAIL", hash));
    assert_eq!(emails.normalize("mary"), None);

    let phones = open("meta_ads", &server, json!({"country_code": 1}));
    sync(&*phones, "phones", "(555) 987-6543", "0044 20 7946 0000").await;
    let hash = "1ef970831d7963307784fa8688e8fce101a15685d62aa765fed23f3a2c576a4e";
    assert_eq!(server.state().audiences[1].members, only("PHONE", hash));
    // Without a country, this could be an American or a Chinese number.
    assert_eq!(
        open("meta_ads", &server, json!({})).normalize("15559876543"),
        None
    );

    server.state().audiences = many_audiences();
    server.inject("", Fault::DisconnectBefore);
    emails.prepare_set("old149").await.unwrap_err();
    assert_eq!(emails.prepare_set("old149").await.unwrap(), "150");
    let addition = change("key", &["mary@example.com"], &[]);
    assert!(fatal(emails.change_set("151", &addition).await).contains("was deleted"));
    server.state().lacks_terms = true;
    assert!(fatal(emails.prepare_set("new").await).contains("accept the Custom Audience terms"));
}

#[tokio::test]
async fn ocean_engine_publishes_processed_changes_once_a_day() {
    let server = Server::start(OceanEngine::default());
    let channel = open("ocean_engine", &server, json!({}));
    let summary = SyncSummary {
        time_us: 0,
        members: 1,
    };
    let set = channel.prepare_set("高价值").await.unwrap();
    assert_delayed(
        channel
            .change_set(&set, &change("early", &["13800138000"], &[]))
            .await,
    );
    server.state().quotas.advance(3_600);
    let placeholder = server.state().sources[0].audience.members.clone();
    assert_eq!(placeholder.len(), 1);

    sync(&*channel, "高价值", "+8613800138000", "13900139000").await;
    assert_delayed(channel.finish_sync(&set, &summary).await);
    server.state().quotas.advance(3_600);
    channel.finish_sync(&set, &summary).await.unwrap();
    assert_eq!(server.state().sources.len(), 1);
    assert!(server.state().sources[0].is_pushed);
    assert_eq!(
        server.state().sources[0].published,
        &placeholder | &only("6", PHONE_SHA256)
    );

    // More than fit on one line of the file.
    let phones: Vec<_> = (0..10_001).map(|n| format!("137{n:08}")).collect();
    let phones: Vec<_> = phones.iter().map(String::as_str).collect();
    channel
        .change_set(&set, &change("many", &phones, &["13800138000"]))
        .await
        .unwrap();
    server.state().quotas.advance(3_600);
    assert_delayed(channel.finish_sync(&set, &summary).await);
    server.state().quotas.advance(86_400);
    channel.finish_sync(&set, &summary).await.unwrap();
    assert_eq!(server.state().sources[0].published.len(), 10_002);
    assert_eq!(server.count("push_v2/"), 1);
}
