//! Both connectors against the doubles of their services, with tables in memory.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use parking_lot::Mutex;
use rand::{RngExt, SeedableRng, rngs::StdRng, seq::SliceRandom};
use serde_json::{Value, json};
use tagma_channels::{
    Callback, Environment,
    contact_source::{ContactRecord, ContactSource},
};
use tagma_client::Failure;
use tagma_fake_channels::{
    Fault, FaultRates, Response, Server,
    wechat::{self, Wechat, callback},
    wecom::{self, Wecom},
};

use crate::{Changes, ContactSync, Store, Visitor};

/// The start of the first import, in seconds.
const START: i64 = 1_750_000_000;
const DAY: i64 = 86_400;

#[derive(Default)]
struct Tables {
    contacts: Mutex<BTreeMap<(String, String), ContactRecord>>,
    events: Mutex<BTreeMap<(String, String), &'static str>>,
    /// Whether the table of contacts lacks the optional columns.
    is_from_0_4: Mutex<bool>,
}

#[async_trait::async_trait]
impl Store for Tables {
    fn now(&self) -> i64 {
        START * 1_000_000
    }

    async fn pause(&self, _delay: Duration) {}

    async fn prepare(&self) -> Result<i64, Failure> {
        Ok(self.now())
    }

    fn has_column(&self, _name: &str) -> bool {
        !*self.is_from_0_4.lock()
    }

    async fn read(&self, id: Option<&str>, visit: &mut Visitor<'_>) -> Result<(), Failure> {
        let all = self.contacts.lock();
        all.values()
            .filter(|one| id.is_none_or(|id| id == one.id))
            .cloned()
            .for_each(visit);
        Ok(())
    }

    async fn write(&self, changes: Changes) -> Result<(), Failure> {
        for one in changes.events {
            self.events
                .lock()
                .insert((one.contact.id, one.key), one.name);
        }
        for one in changes.written {
            self.contacts
                .lock()
                .insert((one.staff.clone(), one.id.clone()), one);
        }
        for one in changes.deleted {
            self.contacts.lock().remove(&(one.staff, one.id));
        }
        Ok(())
    }
}

struct Account {
    id: &'static str,
    sync: ContactSync,
    tables: Arc<Tables>,
    own_tags: BTreeSet<String>,
    random: StdRng,
    /// Callbacks that have not arrived yet.
    delayed: Vec<String>,
    /// The true events, as ID and name.
    history: Vec<(String, &'static str)>,
}

impl Account {
    fn new(kind: &str, url: &str) -> Self {
        let (key, id, secret) = match kind {
            "wecom" => ("corp_id", wecom::CORP_ID, wecom::SECRET),
            _ => ("app_id", wechat::APP_ID, wechat::SECRET),
        };
        let environment = Environment::loopback(&[
            ("TAGMA_SECRET_S", secret),
            ("TAGMA_SECRET_T", callback::TOKEN),
            ("TAGMA_SECRET_K", callback::KEY),
        ]);
        let settings = json!({
            key: id, "endpoint": url, "secret": "env:TAGMA_SECRET_S",
            "callback_token": "env:TAGMA_SECRET_T", "callback_key": "env:TAGMA_SECRET_K",
        });
        let source =
            ContactSource::open(kind, settings.as_object().unwrap(), &environment).unwrap();
        let tables = Arc::new(Tables::default());
        Self {
            id,
            sync: ContactSync::new(source, tables.clone()),
            tables,
            own_tags: BTreeSet::from(["Tagma".to_owned()]),
            random: StdRng::seed_from_u64(7),
            delayed: Vec::new(),
            history: Vec::new(),
        }
    }

    /// Queues a callback at least `min` times, and up to twice.
    fn report(&mut self, min: usize, time: i64, fields: &[(&str, &str)]) {
        let time = time.to_string();
        let xml = callback::event(&[fields, &[("CreateTime", time.as_str())]].concat());
        self.delayed
            .extend(vec![xml; self.random.random_range(min..=2)]);
    }

    /// Delivers all but `kept` callbacks in random order. A service tries each three times.
    async fn deliver(&mut self, kept: usize) {
        self.delayed.shuffle(&mut self.random);
        for xml in self.delayed.split_off(kept.min(self.delayed.len())) {
            let (query, body) = callback::seal(self.id, &xml);
            let request = Callback {
                method: "POST".to_owned(),
                query,
                headers: Vec::new(),
                body: body.into(),
            };
            let notice = self.sync.source.callback(&request).unwrap().1.unwrap();
            for _ in 0..3 {
                if self.sync.receive(&notice, &self.own_tags).await.is_ok() {
                    break;
                }
            }
        }
    }

    /// Lists all contacts, and returns each row's key, tags, remark and channel code.
    async fn listed(&self) -> Vec<Value> {
        self.sync.run(&self.own_tags, false).await.unwrap();
        let rows = self.tables.contacts.lock();
        rows.values()
            .map(|row| json!([row.staff, row.id, row.tags, row.remark, row.channel_code]))
            .collect()
    }

    /// Runs the connector, and returns the text of its warnings.
    async fn warnings(&self) -> String {
        let run = self.sync.run(&self.own_tags, false).await.unwrap();
        Vec::from_iter(run.warnings.into_iter().map(|one| one.text)).join("\n")
    }

    /// Lets the connector notice the changes of these customers, by callbacks or by a run.
    async fn notice(&mut self, by_callback: bool, ids: &[&str]) {
        if !by_callback {
            self.listed().await;
            return;
        }
        for &id in ids {
            let fields = [("Event", "change_external_contact"), ("ExternalUserID", id)];
            self.report(1, START, &fields);
        }
        self.deliver(0).await;
    }

    /// Each event as `ID ACTION`, sorted.
    fn events(&self) -> Vec<String> {
        let events = self.tables.events.lock();
        let mut all = Vec::from_iter(events.iter().map(|((id, _), name)| format!("{id} {name}")));
        all.sort();
        all
    }

    fn row(&self, staff: &str, id: &str) -> Option<ContactRecord> {
        let key = (staff.to_owned(), id.to_owned());
        self.tables.contacts.lock().get(&key).cloned()
    }

    async fn check_history(mut self) {
        self.deliver(0).await;
        let events = self.tables.events.lock();
        self.history.sort();
        let found = Vec::from_iter(events.iter().map(|((id, _), name)| (id.clone(), *name)));
        assert_eq!(found, self.history);
    }
}

fn faults() -> FaultRates {
    FaultRates {
        rate_limit: 0.04,
        expire_tokens: 0.04,
        disconnect_after: 0.02,
        ..FaultRates::default()
    }
}

fn add_pair(state: &mut Wecom, staff: &str, id: &str, time: i64, add_way: u8) {
    state.add_contacts(staff, &[id]);
    let details = json!({"createtime": time, "add_way": add_way, "state": staff, "remark": ""});
    state
        .details
        .insert((staff.to_owned(), id.to_owned()), details);
}

/// 250 customers of 120 staff members.
fn corporation() -> Server<Wecom> {
    let mut state = Wecom::default();
    for (id, group) in [("vip", "等级"), ("synced", "Tagma")] {
        state
            .tags
            .insert(id.to_owned(), (group.to_owned(), id.to_uppercase()));
    }
    for n in 0..250 {
        add_pair(
            &mut state,
            &format!("s{}", n % 120),
            &format!("c{n}"),
            START - 60,
            1,
        );
    }
    Server::start(state)
}

fn change_customer(state: &mut Wecom, account: &mut Account, id: &str, time: i64) {
    let staff = format!("new{}", time / DAY);
    let pair = state.pairs.keys().find(|pair| pair.1 == id).cloned();
    let (change, event) = match (pair, account.random.random_range(0..3)) {
        (None, _) => {
            add_pair(state, &staff, id, time, 1);
            ("add_external_contact", Some("added"))
        }
        (Some(pair), 0) => {
            state.pairs.remove(&pair);
            ("del_external_contact", Some("removed"))
        }
        (Some(pair), 1) => {
            state.pairs.remove(&pair);
            add_pair(state, &staff, id, time, 202);
            ("del_external_contact", Some("transferred"))
        }
        (Some(pair), _) => {
            state.details.get_mut(&pair).unwrap()["remark"] = json!(format!("备注{time}"));
            state
                .pairs
                .insert(pair, ["vip", "synced"].map(str::to_owned).into());
            ("edit_external_contact", None)
        }
    };
    account
        .history
        .extend(event.map(|name| (id.to_owned(), name)));
    account.report(
        0,
        time,
        &[
            ("Event", "change_external_contact"),
            ("ChangeType", change),
            ("ExternalUserID", id),
        ],
    );
}

#[tokio::test]
async fn a_month_of_wecom_leaves_its_contacts_and_each_event_once() {
    let server = corporation();
    server.inject_randomly(1, faults());
    let mut account = Account::new("wecom", &server.url());
    account.listed().await;
    for day in 1..=30 {
        for n in (day % 7..300).step_by(25) {
            change_customer(
                &mut server.state(),
                &mut account,
                &format!("c{n}"),
                START + day * DAY,
            );
        }
        account.deliver(4).await;
        let found = account.listed().await;
        let state = server.state();
        let expected = state.pairs.iter().map(|(pair, tags)| {
            let tags = if tags.is_empty() { "" } else { "VIP" };
            json!([pair.0, pair.1, tags, state.details[pair]["remark"], pair.0])
        });
        assert_eq!(found, Vec::from_iter(expected), "day {day}");
    }
    account.check_history().await;
}

fn follow(state: &mut Wechat, id: &str, time: i64) {
    state.followers.insert(id.to_owned(), [1, 2].into());
    state.details.insert(
        id.to_owned(),
        json!({"subscribe_time": time, "qr_scene": time}),
    );
}

#[tokio::test]
async fn a_month_of_an_account_leaves_its_followers_and_each_event_once() {
    let server = Server::start(Wechat::default());
    server.state().tags = [(1, "VIP".to_owned()), (2, "Tagma".to_owned())].into();
    (0..250).for_each(|n| follow(&mut server.state(), &format!("o{n}"), START - 60));
    server.inject_randomly(2, faults());
    let mut account = Account::new("official_account", &server.url());
    account.listed().await;
    for day in 1..=30 {
        for n in (day % 7..300).step_by(25) {
            let id = format!("o{n}");
            let time = START + day * DAY;
            let mut state = server.state();
            // Nothing can make up for a lost scan or click.
            let (event, name, min) = match account.random.random_range(0..3) {
                _ if !state.followers.contains_key(&id) => {
                    follow(&mut state, &id, time);
                    ("subscribe", "added", 0)
                }
                0 => {
                    state.followers.remove(&id);
                    ("unsubscribe", "removed", 0)
                }
                1 => ("SCAN", "scanned", 1),
                _ => ("CLICK", "clicked", 1),
            };
            account.report(min, time, &[("Event", event), ("FromUserName", &id)]);
            account.history.push((id, name));
        }
        account.deliver(4).await;
        let found = account.listed().await;
        let state = server.state();
        let row =
            |id: &String| json!(["", id, "VIP", "", state.details[id]["qr_scene"].to_string()]);
        assert_eq!(
            found,
            Vec::from_iter(state.followers.keys().map(row)),
            "day {day}"
        );
    }
    account.check_history().await;
}

#[tokio::test]
async fn a_failed_or_incomplete_listing_deletes_no_contact() {
    let server = corporation();
    let account = Account::new("wecom", &server.url());
    let count = || account.tables.contacts.lock().len();
    let respond = |body: Value| server.inject("get_by_user", Fault::Respond(Response::json(&body)));
    account.listed().await;
    respond(json!({"external_contact_list": [], "next_cursor": "100"}));
    respond(json!({"errcode": 60020}));
    assert!(account.sync.run(&account.own_tags, true).await.is_err());
    assert_eq!(count(), 250);
    respond(json!({"external_contact_list": [], "next_cursor": "5"}));
    assert_eq!(account.listed().await.len(), 250);

    server.state().pairs.retain(|pair, _| pair.1 == "c0");
    let run = account.sync.run(&account.own_tags, false).await.unwrap();
    assert_eq!((run.held_deletions, count()), (249, 250));
    assert!(account.tables.events.lock().is_empty());
    account.sync.run(&account.own_tags, true).await.unwrap();
    assert_eq!(count(), 1);
}

#[tokio::test]
async fn only_the_first_and_the_last_pair_add_and_remove_a_person() {
    for by_callback in [true, false] {
        let server = corporation();
        let mut account = Account::new("wecom", &server.url());
        account.listed().await;
        for (staff, id, delay, add_way) in [
            ("a", "c0", 1, 201),
            ("a", "c1", 1, 1),
            ("a", "new", 2, 1),
            ("z", "new", 1, 1),
            // The colleague is outside the app's scope.
            ("a", "shared", 1, 201),
        ] {
            add_pair(&mut server.state(), staff, id, START + delay, add_way);
        }
        account
            .notice(by_callback, &["c0", "c1", "new", "shared"])
            .await;
        let is_gone =
            |pair: &(String, String)| pair.1 == "new" || (pair.0 == "a" && pair.1 == "c0");
        server.state().pairs.retain(|pair, _| !is_gone(pair));
        account.notice(by_callback, &["c0", "new"]).await;
        let expected = [
            "c0 staff_added",
            "c0 staff_removed",
            "c1 staff_added",
            "new added",
            "new removed",
            "new staff_added",
            "new staff_removed",
            "shared staff_added",
        ];
        assert_eq!(account.events(), expected, "{by_callback}");
    }
}

#[tokio::test]
async fn the_customers_of_resigned_staff_stay_until_they_have_a_successor() {
    for by_callback in [true, false] {
        let server = corporation();
        let mut account = Account::new("wecom", &server.url());
        account.listed().await;
        server.state().resign("s0");
        account.notice(by_callback, &["c0", "c120", "c240"]).await;
        assert_eq!(account.tables.contacts.lock().len(), 250);
        assert!(account.events().is_empty());

        server.state().unassigned.retain(|pair| pair.1 == "c240");
        add_pair(&mut server.state(), "s1", "c0", START + DAY, 202);
        account.listed().await;
        assert_eq!(account.events(), ["c0 transferred", "c120 removed"]);
        assert!(account.row("s0", "c0").is_none() && account.row("s0", "c240").is_some());

        let refusal = Response::json(&json!({"errcode": 48002}));
        server.inject("get_unassigned_list", Fault::Respond(refusal));
        assert!(account.warnings().await.contains("resigned staff"));
    }
}

#[tokio::test]
async fn a_resignation_just_after_a_removal_is_no_removal() {
    let server = corporation();
    let mut account = Account::new("wecom", &server.url());
    account.listed().await;
    server.state().pairs.retain(|pair, _| pair.1 != "c1");
    account.notice(true, &["c1"]).await;
    server.state().resign("s0");
    account.notice(true, &["c0", "c120", "c240"]).await;
    assert_eq!(account.events(), ["c1 removed"]);
    // One page for the removal, and two for the three customers together.
    assert_eq!(server.count("/externalcontact/get_unassigned_list"), 3);
}

#[tokio::test]
async fn tags_keep_their_groups_and_an_older_table_gets_a_warning() {
    let server = corporation();
    let pair = ("s0".to_owned(), "c0".to_owned());
    {
        let mut state = server.state();
        for (id, group) in [("keen", "意向"), ("rich", "消费力")] {
            state
                .tags
                .insert(id.to_owned(), (group.to_owned(), "高".to_owned()));
        }
        let ids = ["keen", "synced", "of_rule_group"].map(str::to_owned);
        state.pairs.insert(pair.clone(), ids.into());
        state.details.get_mut(&pair).unwrap()["remark_mobiles"] = json!(["139", "138", "137"]);
    }
    let account = Account::new("wecom", &server.url());
    let stored = || {
        let row = account.row("s0", "c0").unwrap();
        [row.tags, row.grouped_tags, row.mobile, row.other_mobiles]
    };
    *account.tables.is_from_0_4.lock() = true;
    assert!(account.warnings().await.contains("`grouped_tags`"));
    assert_eq!(stored(), ["高", "", "", ""]);

    *account.tables.is_from_0_4.lock() = false;
    let warnings = account.warnings().await;
    assert!(warnings.starts_with("1 tags, such as `of_rule_group`"));
    assert_eq!(warnings.lines().count(), 1, "{warnings}");
    assert_eq!(stored(), ["高", "意向/高", "139", "138,137"]);
}

#[tokio::test]
async fn a_run_warns_of_missing_callbacks_and_unionids() {
    let server = corporation();
    let mut account = Account::new("wecom", &server.url());
    assert_eq!(account.warnings().await, "");
    add_pair(&mut server.state(), "s0", "unreported", START, 1);
    assert!(account.warnings().await.starts_with("no callback"));
    add_pair(&mut server.state(), "s0", "lost", START, 1);
    account.notice(true, &["c0"]).await;
    assert_eq!(account.warnings().await, "");

    let server = Server::start(Wecom::default());
    server.state().add_contacts("ann", &[]);
    let entry =
        json!({"external_contact": {"external_userid": "c"}, "follow_info": {"userid": "ann"}});
    let page = Response::json(&json!({"external_contact_list": [entry]}));
    server.inject("get_by_user", Fault::Respond(page));
    let account = Account::new("wecom", &server.url());
    assert!(
        account
            .warnings()
            .await
            .starts_with("no contact has a unionid")
    );
}
