//! Every kind of channel for 30 days, with expiring tokens, throttling, bad people and opt-outs.
//!
//! Each day, the audience is the next window of 12 people, of whom 3 are new. Every sixth person is
//! bad, and a batch has 6 people. A send kind sends once a day, and a sync kind has one standing
//! sync. Each evening one person opts out, and every week the leader changes.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    time::Duration,
};

use md5::{Digest, Md5};
use ring::digest::{SHA256, digest};
use serde_json::{Value as Json, json};
use tagma_channels::{Callback, Mode};
use tagma_core::Value;
use tagma_delivery::DeliveryState;
use tagma_fake_channels::{
    Fault, Server, Service,
    ads::{MetaAds, OceanEngine, TencentAds},
    aliyun_sms::{self, AliyunSms},
    gateway::Gateway,
    jpush::JPush,
    smtp::{Mailboxes, SmtpServer, reports},
    webhook::{self, Webhook},
    wechat::{self, Wechat},
    wecom::{self, Wecom},
};

use super::{
    broker::{self, Broker},
    doubles::{call_back, content, document, email_document, phone, post, real_cluster, sealed},
};
use crate::{
    checks::summary,
    host::{Cluster, address},
};

const DAYS: u32 = 30;
const PEOPLE: u32 = 3 * DAYS + 9;
/// The jumps of the clocks in a day, in minutes. The engine runs for a few seconds after each.
const JUMPS: [u64; 7] = [2, 58, 60, 120, 300, 420, 480];

type Hook<'a, A, R = ()> = &'a dyn Fn(A) -> R;

/// One kind of channel, and its double.
struct Month<'a> {
    document: Json,
    address: fn(u32) -> String,
    /// Whether the service rejects the bad people.
    has_bad_people: bool,
    /// Makes the faults of a day happen.
    disturb: Hook<'a, u32>,
    /// Advances the double's clock by some seconds, and lets its users act.
    pass: Hook<'a, u64>,
    /// The recipient of every message so far, or the members of the set.
    reached: Hook<'a, (), Vec<String>>,
    /// The form in which `reached` has an address.
    published: fn(String) -> String,
    /// The callback of an opt-out. Without one, it is recorded through the API.
    opt_out: Hook<'a, String, Option<Callback>>,
    /// Another channel of the account, which has its callback URL.
    callback_channel: Option<Json>,
}

fn is_bad(number: u32) -> bool {
    number.is_multiple_of(6)
}

fn id(number: u32) -> String {
    format!("id{number}")
}

fn people<T: FromIterator<String>>(address: fn(u32) -> String, bad: bool) -> T {
    let numbers = (0..PEOPLE).filter(|number| is_bad(*number) == bad);
    numbers.map(address).collect()
}

/// Expires the tokens, and throttles a call: on some days the first, on others a later one.
fn disturb<S: Service>(server: &Server<S>, day: u32) {
    (0..=day % 3).for_each(|_| server.inject("", Fault::ExpireTokens));
    server.inject("", Fault::RateLimit);
}

impl Month<'_> {
    fn new(document: Json, address: fn(u32) -> String) -> Self {
        Self {
            document,
            address,
            has_bad_people: true,
            disturb: &drop,
            pass: &drop,
            reached: &|()| Vec::new(),
            published: |address| address,
            opt_out: &|_| None,
            callback_channel: None,
        }
    }

    async fn run(self) {
        self.run_in(real_cluster()).await;
    }

    async fn run_in(mut self, cluster: Cluster) {
        let kind = tagma_channels::kind(self.document["kind"].as_str().unwrap()).unwrap();
        for number in 0..PEOPLE {
            cluster
                .people()
                .add_contact(number, &(self.address)(number), "amy");
        }
        self.document["batch_size"] = 6.into();
        cluster.channel("main", self.document.clone()).await;
        if let Some(document) = &self.callback_channel {
            cluster.channel("other", document.clone()).await;
        }
        let (mut delivery, mut expected) = (String::new(), Vec::new());
        for day in 0..DAYS {
            let window = 3 * day..3 * day + 12;
            for number in 0..PEOPLE {
                let is_in = Value::Bool(window.contains(&number));
                cluster.people().set(number, "today", is_in);
            }
            (self.disturb)(day);
            if kind.mode == Mode::Send {
                let spec = json!({"audience": "today", "content": content(kind.name)});
                delivery = cluster.deliver(spec).await;
            } else if day == 0 {
                let spec =
                    json!({"audience": "today", "content": null, "set": "vip", "every": "1h"});
                delivery = cluster.deliver(spec).await;
            }
            self.pass_day(&cluster, &delivery).await;

            let has_opted_out = |number| (10..3 * day + 10).contains(&number) && number % 3 == 1;
            let is_rejected = |number| self.has_bad_people && is_bad(number);
            let today = window.filter(|&number| !has_opted_out(number) && !is_rejected(number));
            if kind.mode == Mode::Sync {
                expected.clear();
            }
            expected.extend(today.map(self.address).map(self.published));
            let (mut reached, view) = ((self.reached)(()), cluster.view(&delivery));
            reached.sort();
            expected.sort();
            let outcomes = summary(&view);
            assert_eq!(reached, expected, "day {day}: {outcomes} {}", view.problem);
            if kind.mode == Mode::Send {
                assert_eq!(view.state, DeliveryState::Completed, "{}", view.problem);
                assert!(!outcomes.contains("unknown"), "day {day}: {outcomes}");
            }
            self.opt_out(&cluster, 3 * day + 10).await;
            if day % 7 == 6 {
                cluster.jump(Duration::ZERO, || cluster.restart()).await;
            }
        }
    }

    async fn pass_day(&self, cluster: &Cluster, delivery: &str) {
        for seconds in [0].into_iter().chain(JUMPS.map(|minutes| minutes * 60)) {
            let pass = || (self.pass)(seconds);
            cluster.jump(Duration::from_secs(seconds), pass).await;
            tokio::time::sleep(Duration::from_secs(2)).await;
            let view = cluster.view(delivery);
            assert_ne!(view.state, DeliveryState::Paused, "{}", view.problem);
        }
    }

    async fn opt_out(&self, cluster: &Cluster, number: u32) {
        let address = (self.address)(number);
        if let Some(request) = (self.opt_out)(address.clone()) {
            let channel = self.callback_channel.as_ref().map_or("main", |_| "other");
            call_back(cluster, channel, &request).await;
        } else {
            cluster.opt_out("main", &[address]).await;
        }
    }
}

#[test]
fn every_kind_with_a_service_has_a_month() {
    for kind in tagma_channels::kinds()
        .iter()
        .filter(|one| !one.is_simulated())
    {
        let quoted = format!("\"{}\"", kind.name);
        // A welcome message follows a callback, so it cannot be sent to a day's audience.
        let tests = [include_str!("month.rs"), include_str!("welcome.rs")];
        assert!(tests.iter().any(|text| text.contains(&quoted)), "{quoted}");
    }
}

#[tokio::test(start_paused = true)]
async fn webhooks() {
    for kind in ["webhook", "webhook_sync"] {
        let server = Server::start(Webhook {
            rejected_addresses: people(address, true),
            ..Webhook::default()
        });
        let month = Month {
            disturb: &|day| disturb(&server, day),
            reached: &|()| {
                let state = server.state();
                let messages = state.received.iter().map(|one| &one.address);
                messages
                    .chain(state.sets.values().flatten())
                    .cloned()
                    .collect()
            },
            opt_out: &|address| {
                let body = json!({"events": [{"type": "opt_out", "address": address}]}).to_string();
                let headers = webhook::signed_headers("event", body.as_bytes());
                Some(Callback {
                    headers,
                    ..post(body)
                })
            },
            ..Month::new(document(kind, &server), address)
        };
        month.run().await;
    }
}

#[tokio::test(start_paused = true)]
async fn email() {
    let bad = people::<Vec<_>>(address, true).into_iter();
    let replies = ["550 5.1.1 no such user", "554 5.7.1 access denied"].map(str::to_owned);
    let server = SmtpServer::start(Mailboxes {
        rcpt_replies: bad.zip(replies.into_iter().cycle()).collect(),
        ..Mailboxes::default()
    });
    assert_eq!(email_document(&server)["kind"], "email");
    let month = Month {
        disturb: &|_| server.state().throttle = 3,
        reached: &|()| server.state().recipients(),
        opt_out: &|address| {
            let state = server.state();
            let mail = state.received.iter().find(|mail| mail.to == address);
            Some(post(reports::arf(mail.unwrap())))
        },
        ..Month::new(email_document(&server), address)
    };
    month.run().await;
}

#[tokio::test(start_paused = true)]
async fn aliyun_sms() {
    let server = Server::start(AliyunSms {
        illegal_numbers: people(phone, true),
        ..AliyunSms::default()
    });
    let month = Month {
        disturb: &|day| disturb(&server, day),
        reached: &|()| Vec::from_iter(server.state().sent.iter().map(|sms| sms.phone.clone())),
        // The reply comes with the delivery reports of the day.
        opt_out: &|phone| {
            let mut events: Vec<Json> =
                serde_json::from_str(&aliyun_sms::reply(&phone, "R")).unwrap();
            events.extend(server.state().sent.iter().rev().take(12).map(
                |sms| json!({"phone_number": sms.phone, "out_id": sms.out_id, "success": true}),
            ));
            Some(post(Json::from(events).to_string()))
        },
        callback_channel: Some(document("aliyun_sms", &server)),
        ..Month::new(document("aliyun_sms", &server), phone)
    };
    month.run().await;
}

#[tokio::test(start_paused = true)]
async fn jpush() {
    let server = Server::start(JPush {
        foreign_devices: people(id, true),
        ..JPush::default()
    });
    let month = Month {
        disturb: &|day| disturb(&server, day),
        reached: &|()| {
            let state = server.state();
            let lists = state
                .pushes
                .iter()
                .map(|push| &push["audience"]["registration_id"]);
            let devices = lists.flat_map(|list| list.as_array().unwrap());
            let devices = devices.map(|device| device.as_str().unwrap().to_owned());
            devices
                .filter(|one| !state.foreign_devices.contains(one))
                .collect()
        },
        ..Month::new(document("jpush", &server), id)
    };
    month.run().await;
}

fn reached_on_wecom(state: &Wecom) -> Vec<String> {
    let results = state.tasks.iter().flat_map(|task| &task.results);
    let sent = results.filter(|(_, status)| **status == 1);
    let tagged = state.pairs.iter().filter(|(_, tags)| !tags.is_empty());
    let pairs = sent.map(|one| one.0).chain(tagged.map(|one| one.0));
    let staff = state.staff_messages.iter().map(|one| &one.0);
    pairs.map(|pair| &pair.1).chain(staff).cloned().collect()
}

#[tokio::test(start_paused = true)]
async fn wecom() {
    for kind in ["wecom_message", "wecom_tags", "wecom_staff"] {
        let (server, is_for_staff) = (Server::start(Wecom::default()), kind == "wecom_staff");
        server.state().invalid_customers = people(id, true);
        for good in people::<Vec<_>>(id, false) {
            server.state().add_contacts("amy", &[&good]);
            server.state().staff.extend(is_for_staff.then_some(good));
        }
        let month = Month {
            disturb: &|day| disturb(&server, day),
            pass: &|seconds| {
                server.state().quotas.advance(seconds);
                server.state().confirm_tasks();
            },
            reached: &|()| reached_on_wecom(&server.state()),
            opt_out: &|id| {
                let event = [
                    ("ChangeType", "del_follow_user"),
                    ("UserID", "amy"),
                    ("ExternalUserID", &id),
                ];
                (!is_for_staff).then(|| sealed(wecom::CORP_ID, &event))
            },
            callback_channel: Some(document("wecom_message", &server)),
            ..Month::new(document(kind, &server), id)
        };
        month.run().await;
    }
}

#[tokio::test(start_paused = true)]
async fn wechat() {
    for kind in [
        "wechat_mass",
        "wechat_template",
        "miniprogram_subscribe",
        "wechat_tags",
    ] {
        let server = Server::start(Wechat::default());
        server.state().rejects_whole_calls = true;
        for good in people::<Vec<_>>(id, false) {
            server
                .state()
                .followers
                .insert(good.clone(), BTreeSet::new());
            server.state().subscriptions.insert(good, DAYS);
        }
        let month = Month {
            disturb: &|day| disturb(&server, day),
            pass: &|seconds| server.state().quotas.advance(seconds),
            reached: &|()| {
                let state = server.state();
                let tagged = state.tags.keys().flat_map(|tag| state.tagged(*tag));
                tagged.chain(state.recipients()).collect()
            },
            opt_out: &|id| {
                let event = [("Event", "unsubscribe"), ("FromUserName", &id)];
                Some(sealed(wechat::APP_ID, &event))
            },
            callback_channel: Some(document("wechat_template", &server)),
            ..Month::new(document(kind, &server), id)
        };
        month.run().await;
    }
}

fn sha256(text: &str) -> String {
    hex::encode(digest(&SHA256, text.as_bytes()))
}

/// A platform never rejects one hash, so the bad people have addresses that cannot be hashed.
fn phone_or_junk(number: u32) -> String {
    if is_bad(number) {
        id(number)
    } else {
        phone(number)
    }
}

#[tokio::test(start_paused = true)]
async fn tencent_ads() {
    let server = Server::start(TencentAds::default());
    let month = Month {
        disturb: &|day| {
            disturb(&server, day);
            server.state().failing_updates = usize::from(day % 10 == 5);
        },
        pass: &|seconds| server.state().quotas.advance(seconds),
        reached: &|()| Vec::from_iter(server.state().audiences[0].members.clone()),
        published: |phone| format!("HASH_MOBILE_PHONE:{}", hex::encode(Md5::digest(phone))),
        ..Month::new(document("tencent_ads", &server), phone_or_junk)
    };
    month.run().await;
}

#[tokio::test(start_paused = true)]
async fn ocean_engine() {
    let server = Server::start(OceanEngine::default());
    let month = Month {
        disturb: &|day| {
            disturb(&server, day);
            server.state().failing_updates = usize::from(day % 10 == 5);
        },
        pass: &|seconds| server.state().quotas.advance(seconds),
        reached: &|()| {
            // A source is created with one placeholder.
            let hashes = (0..PEOPLE).map(|number| format!("6:{}", sha256(&phone(number))));
            let members = server.state().sources[0].audience.members.clone();
            let reached = Vec::from_iter(hashes.filter(|hash| members.contains(hash)));
            assert_eq!(members.len(), reached.len() + 1);
            reached
        },
        published: |phone| format!("6:{}", sha256(&phone)),
        ..Month::new(document("ocean_engine", &server), phone_or_junk)
    };
    month.run().await;
    // Ocean Engine publishes once a day, so the last change or the one before it is published.
    let source = &server.state().sources[0];
    assert!(
        source.is_pushed
            && source
                .audience
                .members
                .difference(&source.published)
                .count()
                <= 3
    );
}

#[tokio::test(start_paused = true)]
async fn meta_ads() {
    let server = Server::start(MetaAds::default());
    let email_or_junk = |number| {
        if is_bad(number) {
            id(number)
        } else {
            address(number)
        }
    };
    let month = Month {
        disturb: &|day| disturb(&server, day),
        // Twice as fast, so that the first token would expire within the month.
        pass: &|seconds| server.state().quotas.advance(seconds * 2 + 60),
        reached: &|()| Vec::from_iter(server.state().audiences[0].members.clone()),
        published: |email| format!("EMAIL:{}", sha256(&email)),
        ..Month::new(document("meta_ads", &server), email_or_junk)
    };
    month.run().await;
}

#[tokio::test(start_paused = true)]
async fn kafka() {
    let broker = Broker::start();
    let settings = json!({"brokers": broker.address.to_string(), "topic": broker::TOPIC});
    let month = Month {
        has_bad_people: false,
        disturb: &|_| broker.log.lock().timeouts = 3,
        // A consumer that ignores a repeated ID sees each entry and exit exactly once.
        reached: &|()| {
            let (mut seen, mut members) = (BTreeMap::new(), BTreeSet::new());
            for record in &broker.log.lock().records {
                let address = record["address"].as_str().unwrap().to_owned();
                match seen.insert(record["id"].to_string(), record.clone()) {
                    Some(first) => assert_eq!(first, *record),
                    None if record["event"] == "entered" => assert!(members.insert(address)),
                    None => assert!(members.remove(&address)),
                }
            }
            assert!(seen.len() < broker.log.lock().records.len());
            members.into_iter().collect()
        },
        ..Month::new(json!({"kind": "kafka", "settings": settings}), address)
    };
    month.run().await;
}

#[tokio::test(start_paused = true)]
async fn files() {
    let (cluster, root) = (real_cluster(), tempfile::tempdir().unwrap());
    let roots = vec![root.path().to_str().unwrap().to_owned()];
    cluster.state().environment.as_mut().unwrap().file_roots = roots;
    let read = |path: &str| fs::read_to_string(root.path().join("vip").join(path)).unwrap();
    let settings = json!({"location": root.path()});
    let month = Month {
        has_bad_people: false,
        reached: &|()| {
            let manifest: Json = serde_json::from_str(&read("manifest.json")).unwrap();
            let files = manifest["files"].as_array().unwrap().iter();
            let text = String::from_iter(files.map(|file| read(file["path"].as_str().unwrap())));
            let mut members = BTreeSet::new();
            for line in text.lines() {
                match line.replace('"', "").split(',').collect::<Vec<_>>()[..] {
                    ["add", _, address] => assert!(members.insert(address.to_owned())),
                    ["remove", _, address] => assert!(members.remove(address)),
                    _ => assert_eq!(line, "change,oneid,address"),
                }
            }
            members.into_iter().collect()
        },
        ..Month::new(json!({"kind": "files", "settings": settings}), address)
    };
    month.run_in(cluster).await;
}

#[tokio::test(start_paused = true)]
async fn request_templates() {
    let mobile: fn(u32) -> String = |number| format!("+86{}", phone(number));
    for kind in [
        "http",
        "http_sync",
        "tencent_sms",
        "twilio_sms",
        "dingtalk_robot",
        "feishu_robot",
    ] {
        println!("{kind}");
        let server = Server::start(Gateway {
            rejected_addresses: people(mobile, true),
            ..Gateway::default()
        });
        let cluster = real_cluster();
        cluster.channel("tested", document(kind, &server)).await;
        assert_eq!(cluster.engine().test_channel("tested").await.unwrap(), None);
        let month = Month {
            disturb: &|day| disturb(&server, day),
            reached: &|()| {
                let state = server.state();
                state
                    .recipients
                    .iter()
                    .chain(state.contacts.keys())
                    .cloned()
                    .collect()
            },
            ..Month::new(document(kind, &server), mobile)
        };
        month.run_in(cluster).await;
    }
}
