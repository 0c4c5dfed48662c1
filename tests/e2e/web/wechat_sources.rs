//! WeCom, an Official Account and a Mini Program as sources of the same people.

use std::time::{Duration, Instant};

use anyhow::Result;
use base64::{Engine, engine::general_purpose::STANDARD};
use serde_json::{Value, json};
use tagma_fake_channels::{
    Request, Response, Server as Double, Service,
    wechat::{self, Wechat, callback},
    wecom::{self, Wecom},
};
use tagma_tests::harness::{Server, wait_until};

use super::client::{Browser, Reply};

const WELCOME: &str = include_str!("../../../crates/interfaces/demo/templates/welcome.yaml");
const CONNECTORS: &str = "/api/tagma.ingest.v1.ConnectorService";
const MEMBERS: &str = "
{identifier: card, unique: true}
---
{table: members, kind: attributes, identifiers: {card: card, unionid: unionid}, columns: {n: int}}
---
{channel: sandbox, kind: sandbox}
";

/// The server that had the account's callback URL before.
#[derive(Default)]
struct ReplyServer(Vec<Request>);

impl Service for ReplyServer {
    fn handle(&mut self, request: &Request) -> Response {
        self.0.push(request.clone());
        Response {
            body: "<xml>reply</xml>".to_owned(),
            ..Response::empty(200)
        }
    }
}

struct Brand {
    server: Server,
    browser: Browser,
    wecom: Double<Wecom>,
    account: Double<Wechat>,
    replies: Double<ReplyServer>,
}

impl Brand {
    /// Imports one contact, who was added a minute ago, and no follower.
    async fn start() -> Result<Self> {
        let mut server = Server::start_with(&[
            "--shards=2",
            "--http=127.0.0.1:0",
            "--channel-hosts=127.0.0.1",
        ])?;
        let mut brand = Self {
            browser: Browser::of(server.process())?,
            server,
            wecom: Double::start(Wecom::default()),
            account: Double::start(Wechat::default()),
            replies: Double::start(ReplyServer::default()),
        };
        brand.add_contact("first", 60);
        let corporation = json!({"corp_id": wecom::CORP_ID, "endpoint": brand.wecom.url()});
        let account = json!({
            "app_id": wechat::APP_ID, "endpoint": brand.account.url(),
            "forward_url": brand.replies.url(),
        });
        for (kind, table, settings, secret) in [
            ("wecom", "wecom_friends", corporation, wecom::SECRET),
            ("official_account", "followers", account, wechat::SECRET),
        ] {
            let keys =
                json!({"connector": kind, "table": table, "schedule": "@daily", kind: settings});
            let mut request = json!({"json": keys.to_string(), "secrets": {
                "secret": "wrong", "callback_token": callback::TOKEN, "callback_key": callback::KEY,
            }});
            let tested = brand
                .browser
                .post(&format!("{CONNECTORS}/TestConnector"), request.clone())
                .await?;
            tested.fails(400, "is wrong")?;
            request["secrets"]["secret"] = json!(secret);
            brand
                .browser
                .call(&format!("{CONNECTORS}/SaveConnector"), request)
                .await?;
            brand.run(&format!("connector test {kind}"))?;
            brand.run(&format!("connector run {kind}"))?;
        }

        brand.run_on("apply -f", "members.yaml", MEMBERS)?;
        Ok(brand)
    }

    fn run(&self, command: &str) -> Result<Value> {
        self.server.client().run(command)
    }

    fn run_on(&self, command: &str, name: &str, text: &str) -> Result<Value> {
        let path = self.server.file(name, text)?;
        self.run(&format!("{command} {path}"))
    }

    /// Waits until so many people have a row in each of `tables`.
    fn expect(&self, tables: &[&str], people: u64) -> Result<()> {
        let all = tables
            .iter()
            .map(|table| format!("EXISTS (SELECT 1 FROM {table})"));
        let expr = Vec::from_iter(all).join(" AND ");
        wait_until(&expr, || {
            let found = self
                .server
                .client()
                .ask(&["count", &expr, "--linearizable"])?;
            Ok((found["count"] == people)
                .then_some(())
                .ok_or(found.to_string()))
        })
    }

    fn add_contact(&self, id: &str, age_seconds: u64) {
        let mut state = self.wecom.state();
        let details = json!({"createtime": state.quotas.now() - age_seconds, "state": "poster"});
        state.add_contacts("ann", &[id]);
        state
            .details
            .insert(("ann".to_owned(), id.to_owned()), details);
    }

    async fn post(&mut self, path: &str, body: String) -> Result<Reply> {
        let request = self.browser.post_request(path, "text/plain");
        self.browser.send(request.body(body)).await
    }

    fn sealed(&self, kind: &str, fields: &[(&str, &str)]) -> (String, String) {
        let receiver = if kind == "wecom" {
            wecom::CORP_ID
        } else {
            wechat::APP_ID
        };
        let now = self.wecom.state().quotas.now().to_string();
        let xml = callback::event(&[fields, &[("CreateTime", now.as_str())]].concat());
        let (query, body) = callback::seal(receiver, &xml);
        (format!("/callbacks/connectors/{kind}?{query}"), body)
    }

    async fn report_contact(&mut self, change: &str, id: &str) -> Result<()> {
        let (path, body) = self.sealed(
            "wecom",
            &[
                ("Event", "change_external_contact"),
                ("ChangeType", change),
                ("UserID", "ann"),
                ("ExternalUserID", id),
            ],
        );
        self.post(&path, body).await?.fails(200, "")
    }

    /// The callback of a new follower.
    fn follow(&self, id: &str) -> (String, String) {
        let mut state = self.account.state();
        let details = json!({"unionid": format!("u-{id}"), "subscribe_time": state.quotas.now()});
        state.followers.entry(id.to_owned()).or_default();
        state.details.insert(id.to_owned(), details);
        self.sealed(
            "official_account",
            &[
                ("Event", "subscribe"),
                ("FromUserName", id),
                ("EventKey", "qrscene_door"),
            ],
        )
    }

    /// Adds a contact, and waits for the message after the `earlier` ones.
    async fn welcome(&mut self, id: &str, earlier: usize) -> Result<()> {
        self.arrive(1, id).await?;
        wait_until("the welcome is sent", || {
            let inbox = self.run("channel inbox sandbox")?;
            Ok(inbox["messages"]
                .get(earlier)
                .map(drop)
                .ok_or(inbox.to_string()))
        })
    }

    async fn arrive(&mut self, source: usize, id: &str) -> Result<()> {
        let (path, body) = match source {
            0 => {
                let csv = format!("card,unionid,n\n{id},u-{id},1\n");
                return self
                    .run_on("load --table members", &format!("{id}.csv"), &csv)
                    .map(drop);
            }
            1 => {
                self.add_contact(id, 0);
                return self.report_contact("add_external_contact", id).await;
            }
            2 => self.follow(id),
            _ => {
                let message = json!({
                    "type": "track", "event": "$MPLaunch", "distinct_id": id,
                    "identities": {"$identity_mp_unionid": format!("u-{id}")},
                });
                (
                    "/sa?token=mini".to_owned(),
                    format!("data={}", STANDARD.encode(message.to_string())),
                )
            }
        };
        self.post(&path, body).await?.fails(200, "")
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn four_sources_make_one_person_in_any_order() -> Result<()> {
    let mut brand = Brand::start().await?;
    let table = "{identifier: device}\n---\n{table: mini_events, kind: events, time: ts, \
        add_columns: true, identifiers: {device: anonymous_id}, \
        columns: {ts: timestamp, event: text, message_id: text, received_at: timestamp}}";
    brand.run_on("apply -f", "mini.yaml", table)?;
    for order in 0..24 {
        let mut sources = vec![0, 1, 2, 3];
        for position in [order / 6, order % 6 / 2, order % 2, 0] {
            brand
                .arrive(sources.remove(position), &format!("person{order}"))
                .await?;
        }
    }
    brand.expect(
        &["members", "wecom_friends", "followers", "mini_events"],
        24,
    )?;
    assert_eq!(brand.run("count TRUE")?["count"], 25);
    brand.run_on("apply -f", "mini.yaml", table)?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_new_contact_is_welcomed_and_an_erased_one_stays_out() -> Result<()> {
    let mut brand = Brand::start().await?;
    brand.run_on("apply -f", "welcome.yaml", WELCOME)?;
    brand.run("campaign start welcome")?;
    brand.add_contact("old", 3_600);
    brand.run("connector run wecom")?;
    brand.welcome("new", 0).await?;
    brand.report_contact("add_external_contact", "new").await?;
    brand.expect(&["wecom_friends_added WHERE channel_code = 'poster'"], 1)?;
    brand.expect(&["delivery_outcomes"], 1)?;
    let timeline = "/api/tagma.profile.v1.ProfileService/Timeline";
    let timeline = brand
        .browser
        .call(timeline, json!({"person": "unionid:u-new"}))
        .await?;
    assert!(timeline.to_string().contains("加粉欢迎"), "{timeline}");
    assert_eq!(
        brand.run("connector run wecom")?["rows"],
        3,
        "an unchanged row is not written again"
    );

    brand.wecom.state().pairs.retain(|pair, _| pair.1 == "new");
    brand.report_contact("del_external_contact", "old").await?;
    brand.expect(&["wecom_friends"], 2)?;
    brand.run("connector run wecom")?;
    brand.expect(&["wecom_friends_removed"], 2)?;
    brand.report_contact("del_follow_user", "new").await?;
    brand.expect(&["wecom_friends_left"], 1)?;
    brand.run("privacy erase external_userid:new --yes")?;
    // Only a row from after the erasure could bring the person back.
    let erased_at = brand.wecom.state().quotas.now();
    wait_until("the next second starts", || {
        let now = brand.wecom.state().quotas.now();
        Ok((now > erased_at).then_some(()).ok_or(now.to_string()))
    })?;
    brand.report_contact("del_follow_user", "new").await?;
    brand.run("connector run wecom")?;
    brand.expect(&["wecom_friends"], 0)?;
    brand.expect(&["wecom_friends_left"], 0)?;
    brand.expect(&["wecom_friends_added"], 0)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_journey_greets_a_new_contact_once_with_the_code_of_the_callback() -> Result<()> {
    let mut brand = Brand::start().await?;
    let channel = json!({
        "channel": "greeting", "kind": "wecom_welcome", "address": "wecom_friends.external_userid",
        "settings": {"corp_id": wecom::CORP_ID, "endpoint": brand.wecom.url()},
    });
    let request = json!({"json": channel.to_string(), "secrets": {"secret": wecom::SECRET}});
    let save = "/api/tagma.delivery.v1.ChannelService/SaveChannel";
    brand.browser.call(save, request).await?;
    let journey = WELCOME.replacen("channel: sandbox", "channel: greeting", 1);
    brand.run_on("apply -f", "welcome.yaml", &journey)?;
    brand.run("campaign start welcome --yes")?;
    brand.add_contact("new", 0);
    let code = brand.wecom.state().issue_welcome_code("new");
    let (path, body) = brand.sealed(
        "wecom",
        &[
            ("Event", "change_external_contact"),
            ("ChangeType", "add_external_contact"),
            ("UserID", "ann"),
            ("ExternalUserID", "new"),
            ("WelcomeCode", code.as_str()),
        ],
    );
    for _ in 0..2 {
        brand.post(&path, body.clone()).await?.fails(200, "")?;
        brand.expect(&["delivery_outcomes WHERE outcome = 'accepted'"], 1)?;
    }
    assert_eq!(brand.wecom.count("/externalcontact/send_welcome_msg"), 1);
    let greeting = brand.wecom.state().welcomes["new"].to_string();
    assert!(greeting.contains("专属顾问"), "{greeting}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_signed_callback_is_stored_forwarded_and_applied_to_channels() -> Result<()> {
    let mut brand = Brand::start().await?;
    let (path, body) = brand.follow("fan");
    let forged = path.replace("msg_signature=", "msg_signature=0");
    brand
        .post(&forged, body.clone())
        .await?
        .fails(400, "signature")?;
    assert_eq!(brand.run("count TRUE --linearizable")?["count"], 1);
    assert!(brand.replies.calls().is_empty());
    for _ in 0..2 {
        assert_eq!(
            brand.post(&path, body.clone()).await?.text(),
            "<xml>reply</xml>"
        );
    }
    let copy = brand.replies.state().0.remove(0);
    assert!(copy.body == body && path.ends_with(&copy.query["msg_signature"]));
    brand.expect(
        &[
            "followers_added",
            "followers_scanned WHERE channel_code = 'door'",
        ],
        1,
    )?;
    assert_eq!(
        brand
            .server
            .client()
            .count("(SELECT count(*) FROM followers_events) = 2")?,
        1
    );

    brand.account.state().followers.clear();
    let (path, body) = brand.sealed(
        "official_account",
        &[("Event", "unsubscribe"), ("FromUserName", "fan")],
    );
    brand.post(&path, body).await?;
    let channels = "/api/tagma.delivery.v1.ChannelService";
    let channel = json!({
        "channel": "mass", "kind": "wechat_mass", "address": "followers.openid",
        "settings": {"app_id": wechat::APP_ID, "endpoint": brand.account.url(), "secret": "stored"},
    });
    let request = json!({"json": channel.to_string(), "secrets": {"secret": wechat::SECRET}});
    brand
        .browser
        .call(&format!("{channels}/SaveChannel"), request)
        .await?;
    let query = json!({"channel": "mass", "address": "fan"});
    let consent = brand
        .browser
        .call(&format!("{channels}/GetConsent"), query)
        .await?;
    assert_ne!(consent["status"], "opted_out");
    brand.expect(&["followers"], 0)
}

#[tokio::test(flavor = "multi_thread")]
async fn long_each_welcome_is_sent_within_three_seconds() -> Result<()> {
    let mut brand = Brand::start().await?;
    brand.run_on("apply -f", "welcome.yaml", WELCOME)?;
    brand.run("campaign start welcome")?;
    for number in 0..5 {
        let started = Instant::now();
        brand.welcome(&format!("new{number}"), number).await?;
        let elapsed = started.elapsed();
        println!("welcomed after {elapsed:?}");
        assert!(elapsed < Duration::from_secs(3));
    }
    Ok(())
}
