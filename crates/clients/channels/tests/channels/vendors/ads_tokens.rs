//! Ad tokens: renewal, rotation, and a store that fails.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering::SeqCst},
};

use async_trait::async_trait;
use serde_json::{Value, json};
use tagma_channels::{
    Channel, ChannelError, Environment, GrantId, Secret, StoredSecrets, TokenStore,
};
use tagma_fake_channels::{
    Fault, Quotas, Server, Service,
    ads::{self, MetaAds, OceanEngine, TencentAds},
};
use tokio::sync::Notify;

use super::accounts::fatal;
use crate::support::{open_in, rejection};

const DAY: u64 = 86_400;

/// The durable store of a cluster.
#[derive(Default)]
struct Store {
    inner: StoredSecrets,
    fails_claims: AtomicBool,
    fails_writes: AtomicBool,
    written: Notify,
}

#[async_trait]
impl TokenStore for Store {
    async fn claim(&self, grant: &GrantId) -> Result<Option<Secret>, ChannelError> {
        if self.fails_claims.load(SeqCst) {
            return Err(ChannelError::retry("no leader"));
        }
        self.inner.tokens.claim(grant).await
    }

    async fn replace(&self, grant: &GrantId, token: &Secret) -> Result<(), ChannelError> {
        if self.fails_writes.load(SeqCst) {
            return Err(ChannelError::retry("no leader"));
        }
        self.inner.tokens.replace(grant, token).await?;
        self.written.notify_one();
        Ok(())
    }
}

/// A process that has just started, and has nothing but `store`.
fn leader(store: &Arc<Store>) -> Environment {
    let variables = [
        ("SECRET", ads::CLIENT_SECRET),
        ("TOKEN", ads::REFRESH_TOKEN),
        ("WRONG", "mistyped-secret"),
    ];
    Environment::loopback(&variables).with_stored(StoredSecrets {
        tokens: store.clone(),
        ..StoredSecrets::default()
    })
}

fn settings<S: Service>(kind: &str, server: &Server<S>) -> Value {
    let (account, token) = match kind {
        "ocean_engine" => ("advertiser_id", "refresh_token"),
        "tencent_ads" => ("account_id", "refresh_token"),
        _ => ("account_id", "access_token"),
    };
    json!({
        account: ads::ACCOUNT_ID, "id_type": "phone", "endpoint": server.url(),
        "client_id": ads::CLIENT_ID, "client_secret": "env:SECRET", token: "env:TOKEN",
    })
}

fn open<S: Service>(kind: &str, server: &Server<S>, leader: &Environment) -> Arc<dyn Channel> {
    open_in(kind, settings(kind, server), leader).expect("valid settings")
}

/// Uses two channels on one account for longer than any token lasts, with a restart in each step.
async fn outlive_tokens<S: Service>(kind: &str, service: S, clock: fn(&mut S) -> &mut Quotas) {
    let (server, store) = (Server::start(service), Arc::new(Store::default()));
    for step in 1..=5 {
        let leader = leader(&store);
        let [first, second] = [(); 2].map(|()| open(kind, &server, &leader));
        assert_eq!(tokio::join!(first.test(), second.test()), (Ok(()), Ok(())));
        assert_eq!(server.count("_token") + server.count("_token/"), step);
        clock(&mut server.state()).advance(20 * DAY);
    }
    clock(&mut server.state()).advance(60 * DAY);
    let advice = fatal(open(kind, &server, &leader(&store)).test().await);
    assert!(advice.contains("invalid or expired"), "{kind}: {advice}");
}

#[tokio::test]
async fn renewed_tokens_survive_restarts_and_are_shared() {
    outlive_tokens("tencent_ads", TencentAds::default(), |s| &mut s.quotas).await;
    outlive_tokens("ocean_engine", OceanEngine::default(), |s| &mut s.quotas).await;
    outlive_tokens("meta_ads", MetaAds::default(), |s| &mut s.quotas).await;
}

#[tokio::test]
async fn a_token_is_renewed_before_it_expires_and_when_it_is_rejected() {
    let (server, store) = (Server::start(MetaAds::default()), Arc::default());
    let meta = open("meta_ads", &server, &leader(&store));
    for _ in 0..4 {
        meta.test().await.unwrap();
        server.state().quotas.advance(25 * DAY);
        tokio::time::pause();
        tokio::time::advance(std::time::Duration::from_secs(25 * DAY)).await;
        tokio::time::resume();
    }
    assert_eq!(server.count("oauth/access_token"), 4);

    let server = Server::start(TencentAds::default());
    let tencent = open("tencent_ads", &server, &leader(&store));
    let set = tencent.prepare_set("vip").await.unwrap();
    server.inject("files/add", Fault::ExpireTokens);
    let change = crate::support::change("key", &["13800138000"], &[]);
    tencent.change_set(&set, &change).await.unwrap();
    assert_eq!(server.state().audiences[0].members.len(), 1);
    assert_eq!(server.state().app.access_tokens.issued(), 2);
}

#[tokio::test]
async fn a_rotated_token_is_stored_before_use_and_survives_a_failed_write() {
    let (kind, server) = ("ocean_engine", Server::start(OceanEngine::default()));
    let store = Arc::new(Store::default());
    let first = leader(&store);
    let is_retry = |result| matches!(result, Err(ChannelError::Retry { .. }));
    store.fails_claims.store(true, SeqCst);
    assert!(is_retry(open(kind, &server, &first).test().await));
    assert_eq!(server.calls().len(), 0, "the token is not spent");

    store.fails_claims.store(false, SeqCst);
    store.fails_writes.store(true, SeqCst);
    for _ in 0..2 {
        assert!(is_retry(open(kind, &server, &first).test().await));
        assert_eq!(server.calls().len(), 1, "one refresh, and no other call");
    }
    // The write is retried without another call.
    store.fails_writes.store(false, SeqCst);
    tokio::time::pause();
    store.written.notified().await;
    tokio::time::resume();
    open(kind, &server, &leader(&store)).test().await.unwrap();
}

#[tokio::test]
async fn a_cancelled_call_keeps_the_rotated_token() {
    let (kind, server) = ("tencent_ads", Server::start(TencentAds::default()));
    let store = Arc::new(Store::default());
    let channel = open(kind, &server, &leader(&store));
    assert!(futures::poll!(channel.test()).is_pending());
    store.written.notified().await;
    open(kind, &server, &leader(&store)).test().await.unwrap();
}

#[tokio::test]
async fn a_channel_with_other_credentials_cannot_borrow_a_token() {
    let (kind, server) = ("tencent_ads", Server::start(TencentAds::default()));
    let leader = leader(&Arc::default());
    let channel = open(kind, &server, &leader);
    channel.test().await.unwrap();
    for name in ["client_secret", "refresh_token"] {
        let mut settings = settings(kind, &server);
        settings[name] = "env:WRONG".into();
        let other = open_in(kind, settings, &leader).unwrap();
        let error = other.test().await.unwrap_err().to_string();
        assert!(error.contains(name), "{error}");
    }
    channel.test().await.unwrap();
    assert_eq!(server.state().app.access_tokens.issued(), 1);

    for (name, value, expected) in [
        ("access_token", "env:TOKEN", "or only a fixed"),
        ("client_id", "", "set `client_id`"),
        ("client_secret", "", "set `client_id`"),
        ("refresh_token", "", "set `client_id`"),
        ("refresh_token", "stored", "no secret is stored"),
    ] {
        let mut settings = settings(kind, &server);
        settings[name] = value.into();
        let error = rejection(kind, settings, &leader);
        assert!(error.contains(expected), "{error}");
    }
}
