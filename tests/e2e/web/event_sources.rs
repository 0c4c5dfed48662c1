//! What SDKs send to one server: odd values, wrong clocks, aliases, and the calls of browsers.

use std::fs;

use anyhow::{Context, Result, ensure};
use base64::{Engine, engine::general_purpose::STANDARD};
use serde_json::{Value, json};
use tagma_tests::harness::{Client, wait_until};

use super::client::{Browser, launch_with_auth, sign_in};

const CREATE_TOKEN: &str = "/api/tagma.access.v1.AccessService/CreateToken";
const ORIGIN: &str = "http://shop.test";

struct Shop {
    admin: Client,
    browser: Browser,
    public_key: String,
    trusted_key: String,
}

impl Shop {
    fn token(admin: &Client, arguments: &[&str]) -> Result<String> {
        let created = admin.until_done(&[&["token", "create"], arguments].concat())?;
        Ok(created["secret"].as_str().context("no secret")?.to_owned())
    }

    fn key(&self, is_trusted: bool) -> &str {
        if is_trusted {
            &self.trusted_key
        } else {
            &self.public_key
        }
    }

    async fn segment(&mut self, is_trusted: bool, messages: Value) -> Result<Value> {
        let path = format!("/v1/batch?token={}", self.key(is_trusted));
        self.browser.call(&path, messages).await
    }

    /// Sends what Sensors' Python SDK sends for these identities.
    async fn sensors(
        &mut self,
        is_trusted: bool,
        event: &str,
        ids: &[(&str, &str)],
    ) -> Result<Value> {
        let ids = Vec::from_iter(
            ids.iter()
                .map(|(key, id)| (format!("$identity_{key}"), *id)),
        );
        let is_login = ids[0].0 == "$identity_login_id";
        let prefix = format!("{}+", ids[0].0);
        let message = json!({
            "type": if event == "$BindID" { "track_id_bind" } else { "track" },
            "event": event,
            "distinct_id": format!("{}{}", if is_login { "" } else { &prefix }, ids[0].1),
            "identities": Value::from_iter(ids),
            "properties": {"$is_login_id": is_login},
        });
        let path = format!("/sa?token={}", self.key(is_trusted));
        let request = self.browser.post_request(&path, "text/plain");
        let form = format!("data={}", STANDARD.encode(message.to_string()));
        self.browser.send(request.body(form)).await?.json()
    }

    fn rows(&self, sql: &str) -> Result<Value> {
        Ok(self.admin.until_done(&["sql", sql, "--linearizable"])?["rows"].take())
    }

    /// The number of people who have these events, once all merges are applied.
    fn people(&self, event: &str) -> Result<Value> {
        let sql =
            format!("SELECT count(DISTINCT oneid) AS n FROM shop_events WHERE event = '{event}'");
        self.admin
            .until_done(&["count", "TRUE", "--linearizable"])?;
        wait_until("no merge is pending", || {
            let status = self.admin.status()?;
            let pending = status["pending_merges"].as_u64().context("no count")?;
            Ok((pending == 0).then_some(()).ok_or(status.to_string()))
        })?;
        Ok(self.rows(&sql)?[0]["n"].take())
    }

    fn dead_letters(&self, reason: &str) -> Result<usize> {
        self.admin
            .until_done(&["count", "TRUE", "--linearizable"])?;
        let listed = self
            .admin
            .ask(&["dead-letter", "list", "--reason", reason])?;
        Ok(listed["letters"].as_array().context("no letters")?.len())
    }
}

fn track(user: &str, event: &str, properties: Value) -> Value {
    json!({"type": "track", "userId": user, "event": event, "properties": properties})
}

#[tokio::test(flavor = "multi_thread")]
async fn sdks_send_odd_values_wrong_clocks_and_aliases() -> Result<()> {
    let (mut server, directory) = launch_with_auth(&[])?;
    let mut console = Browser::of(server.process())?;
    sign_in(&mut console, "admin").await?;
    let created = console.call(CREATE_TOKEN, json!({"name": "cli"})).await?;
    let admin = server.client().with_token(created["secret"].as_str());
    let mut shop = Shop {
        public_key: Shop::token(&admin, &["shop.web", "--role=collector"])?,
        trusted_key: Shop::token(&admin, &["shop.server", "--role=collector", "--trusted"])?,
        browser: console.another(),
        admin,
    };
    let personal = json!({"name": "other", "trusted": true});
    let reply = console.post(CREATE_TOKEN, personal).await?;
    reply.fails(400, "only a write key can be trusted")?;

    browsers(&mut shop).await?;
    odd_values(&mut shop, &directory.path().join("table.yaml")).await?;
    clocks(&mut shop).await?;
    aliases(&mut shop).await?;
    binds(&mut shop).await
}

async fn browsers(shop: &mut Shop) -> Result<()> {
    let (key, browser) = (shop.public_key.clone(), &mut shop.browser);
    let event = json!({"type": "track", "event": "open", "distinct_id": "b1"});
    let data = STANDARD.encode(event.to_string());
    let beacon = json!({"batch": [track("b2", "open", json!({}))]}).to_string();
    let mut replies = Vec::new();
    for request in [
        browser.get_request(&format!("/v1/projects/{key}/settings")),
        browser.get_request(&format!("/sourceConfig/?p=npm&writeKey={key}")),
        browser.get_request(&format!("/sa.gif?token={key}&data={data}")),
        (browser.post_request(&format!("/beacon/v1/batch?writeKey={key}"), "text/plain"))
            .body(beacon),
    ] {
        let reply = browser.send(request.header("origin", ORIGIN)).await?;
        ensure!(reply.status == 200, "{reply:?}");
        assert_eq!(reply.header("access-control-allow-origin"), ORIGIN);
        replies.push(reply);
    }
    let host = browser.url.replace("http://", "");
    let expected = json!({"apiKey": key, "apiHost": format!("{host}/v1"), "protocol": "http"});
    assert_eq!(
        replies[0].json()?["integrations"],
        json!({"Segment.io": expected})
    );
    assert_eq!(replies[0].json()?["metrics"]["sampleRate"], 0);
    let source = &replies[1].json()?["source"];
    ensure!(source["id"].is_string() && source["config"].is_object());
    assert_eq!(source["destinations"], json!([]));
    assert_eq!(replies[2].header("content-type"), "image/gif");
    ensure!(replies[2].body.starts_with(b"GIF89a") && replies[2].body.len() == 43);
    let unknown = format!("/sa.gif?token=shop&data={data}");
    assert_eq!(browser.get(&unknown).await?.status, 401);
    assert_eq!(shop.people("open")?, 2);
    Ok(())
}

async fn odd_values(shop: &mut Shop, file: &std::path::Path) -> Result<()> {
    let pay = |order: Value| {
        track(
            "v1",
            "pay",
            json!({"price": 10, "order_no": order, "batch": order}),
        )
    };
    for (order, unparsed) in [
        (json!(1001), 0),
        (json!(2_026_122_900_000_100_001_u64), 1),
        (json!("A-7"), 1),
    ] {
        let reply = shop.segment(false, pay(order)).await?;
        assert_eq!(reply["unparsed_values"], unparsed);
    }
    let listed = shop.admin.ask(&["stream", "list"])?;
    let producer = &listed["producers"][0];
    ensure!(
        producer["unparsed_values"] == 2 && producer["rejected"] == 0,
        "{listed}"
    );
    let odd = "SELECT batch__unparsed FROM shop_events";
    let marketer = Shop::token(&shop.admin, &["bi", "--role=marketer", "--permit=sql"])?;
    let marketer = shop.admin.with_token(Some(&marketer));
    marketer.ask(&["sql", odd, "--linearizable"])?;
    fs::write(
        file,
        "table: shop_events\nkind: events\ntime: ts\nevent: event\nadd_columns: true\n\
         identifiers: {user_id: user_id, anonymous_id: anonymous_id}\n\
         columns: {batch: text}\nsensitivity: {batch: restricted}",
    )?;
    shop.admin.ask(&["apply", "-f", &file.to_string_lossy()])?;
    marketer.ask(&["sql", "SELECT price FROM shop_events"])?;
    marketer.refused(&["sql", odd])?;
    let orders = "SELECT coalesce(batch__unparsed, batch) AS o, order_no, price FROM shop_events \
                  WHERE event = 'pay' ORDER BY o";
    let expected = ["1001", "2026122900000100001", "A-7"]
        .map(|o| json!({"o": o, "order_no": o, "price": 10.0}));
    assert_eq!(shop.rows(orders)?, json!(expected));
    Ok(())
}

async fn clocks(shop: &mut Shop) -> Result<()> {
    let ahead = "2999-01-01T00:00:00Z";
    for (user, sent_at) in [("c1", Some(ahead)), ("c2", None)] {
        let identify =
            |city: &str| json!({"type": "identify", "userId": user, "traits": {"city": city}});
        let mut early = identify("北京");
        (early["timestamp"], early["sentAt"]) = (json!(ahead), json!(sent_at));
        shop.segment(false, early).await?;
        shop.segment(false, identify("上海")).await?;
    }
    let cities = shop.rows("SELECT city FROM shop_users")?;
    assert_eq!(cities, json!([{"city": "上海"}, {"city": "上海"}]));
    Ok(())
}

async fn aliases(shop: &mut Shop) -> Result<()> {
    let alias = json!({"type": "alias", "messageId": "a", "previousId": "g7", "userId": "m7"});
    let batch = json!([
        track("g7", "alias", json!({})),
        alias,
        track("m7", "alias", json!({}))
    ]);
    for _retry in 0..2 {
        let reply = shop.segment(false, batch.clone()).await?;
        assert_eq!(reply["rejected_merges"], 0, "a public key learns nothing");
    }
    assert_eq!(shop.people("alias")?, 2);
    assert_eq!(shop.dead_letters("needs a trusted write key")?, 1);
    // The message is a duplicate, but its merge is still to be done.
    let reply = shop.segment(true, alias.clone()).await?;
    ensure!(
        reply["duplicates"] == 1 && reply["rejected_merges"] == 0,
        "{reply}"
    );
    assert_eq!(shop.people("alias")?, 1);

    // A person with two user IDs still gets the history of a new device.
    let visit = json!({"type": "track", "event": "alias", "anonymousId": "tablet"});
    shop.segment(false, visit).await?;
    let login = json!({"type": "identify", "anonymousId": "tablet", "userId": "m7"});
    shop.segment(false, login).await?;
    assert_eq!(shop.people("alias")?, 1);
    shop.admin.ask(&["identity", "re-resolve"])?;
    shop.admin
        .ask(&["dead-letter", "replay", "--table=shop_users"])?;
    assert_eq!(shop.people("alias")?, 1);

    // An operator's unmerge holds against a later alias.
    let batch = json!([track("g8", "split", json!({}))]);
    shop.segment(true, batch).await?;
    let alias =
        |id: &str| json!({"type": "alias", "messageId": id, "previousId": "g8", "userId": "m8"});
    shop.segment(true, alias("b")).await?;
    shop.segment(true, track("m8", "split", json!({}))).await?;
    assert_eq!(shop.people("split")?, 1);
    shop.admin.ask(&["identity", "unmerge", "user_id:m8"])?;
    assert_eq!(shop.segment(true, alias("c")).await?["rejected_merges"], 1);
    assert_eq!(shop.dead_letters("has separated")?, 1);
    shop.segment(true, track("m8", "split", json!({}))).await?;
    assert_eq!(shop.people("split")?, 2);
    Ok(())
}

async fn binds(shop: &mut Shop) -> Result<()> {
    let (login, phone) = (("login_id", "s1"), ("mobile", "13912345678"));
    shop.sensors(false, "buy", &[phone]).await?;
    shop.sensors(false, "buy", &[login]).await?;
    assert_eq!(shop.people("buy")?, 2);
    shop.sensors(false, "$BindID", &[login, phone]).await?;
    assert_eq!(shop.people("buy")?, 1);
    // Any message with a login ID links its other identities.
    let email = ("email", "li@shop.test");
    shop.sensors(false, "buy", &[login, email]).await?;
    shop.sensors(false, "buy", &[email]).await?;
    assert_eq!(shop.people("buy")?, 1);

    let other = ("login_id", "s2");
    shop.sensors(false, "buy", &[other]).await?;
    let reply = shop.sensors(true, "$BindID", &[other, phone]).await?;
    assert_eq!(reply["rejected_merges"], 1);
    assert_eq!(shop.dead_letters("different accounts")?, 1);
    assert_eq!(shop.people("buy")?, 2);

    let guest = [("mobile", "13712345678"), ("email", "wu@shop.test")];
    shop.sensors(false, "$BindID", &guest).await?;
    assert_eq!(shop.dead_letters("a bind without a login ID")?, 1);
    shop.sensors(true, "$BindID", &guest).await?;
    for identity in guest {
        shop.sensors(false, "ask", &[identity]).await?;
    }
    assert_eq!(shop.people("ask")?, 1);
    Ok(())
}
