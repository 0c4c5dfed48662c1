//! A small shop with campaigns, in which each name and value shows its sensitivity: `mk1_…` is
//! internal, `mk2_…` sensitive and `mk3_…` restricted.

use std::{collections::BTreeMap, fmt::Write};

use anyhow::{Context, Result, ensure};
use ring::digest::{SHA256, digest};
use serde_json::{Value, json};
use tagma_tests::harness::wait_until;

use super::{
    rpc_table::{Rpc, public_rpcs},
    store::{RAW_PHONE, Session, Store},
};

/// Even people are in the store `north`. Every third one has a restricted value.
pub(super) const PEOPLE: u64 = 120;

const DEFINITIONS: &str = "
{identifier: phone, normalize: phone, region: CN}
---
table: members
kind: attributes
identifiers: {phone: mobile}
columns: {store: text, n: int, mk1_column: text, mk2_column: text, mk3_column: text}
sensitivity: {mk2_column: sensitive, mk3_column: restricted}
---
table: orders
kind: events
time: at
identifiers: {phone: mobile}
columns: {at: date, mk1_item: text, mk3_item: text}
sensitivity: {mk3_item: restricted}
---
{business_event: mk1_event, sources: [{table: orders, properties: {mk3_property: mk3_item}}]}
---
{business_event: mk3_event, sources: [{table: orders, status: {value: mk3_item, counted: [x]}}]}
---
{metric: mk3_metric, of: mk1_event, distinct: mk3_property}
---
{tag: store, source: members.store}
---
{tag: n, kind: int, source: members.n}
---
{segment: base, expr: n < 60, standing: true}
---
{channel: box, kind: sandbox, address: members.mobile, settings: {real_coupons: true}}
---
tag: last_campaign
kind: category
sql: SELECT oneid, max(campaign) AS value FROM delivery_outcomes GROUP BY oneid
";

/// The definitions of the level `#`.
const OF_LEVEL: &str = "
{tag: mk#_tag, source: members.mk#_column}
---
{segment: mk#_segment, expr: mk#_tag IS NOT NULL AND segment('base')}
---
{view: mk#_view, sql: SELECT mk#_tag FROM people}
---
{template: mk#_template, when: mk#_tag = 'x', sections: [{heading: A, tags: [store]}]}
---
{message: mk#_message, kind: sandbox, content: {text: '{{ mk#_tag }}'}}
---
slot: mk#_slot
sensitivity: SENSITIVITY
offers: [{name: mk#_offer, audience: mk#_tag IS NOT NULL, content: {text: '{{ mk#_tag }}'}}]
---
campaign: mk#_campaign
audience: mk#_tag IS NOT NULL
start: {once: true}
layer: mk#_tag
steps:
  - send: {channel: box, variants: [{name: mk#_variant, content: {text: '{{ mk#_tag }}'}}]}
  - task: {assignee: store, reason: 'mk#_reason {{ mk#_tag }}', due: 2d}
";

const GIFT: &str = "{{ coupon('gifts') }}";

pub(super) struct Shop {
    pub(super) store: Store,
    /// The ID of a restricted delivery to the people `0` and `3`.
    pub(super) delivery: String,
    rpcs: BTreeMap<String, Rpc>,
    url: String,
    client: reqwest::Client,
}

impl Shop {
    pub(super) fn open(flags: &[&str]) -> Result<Self> {
        let mut store = Store::empty(&[&["--http", "127.0.0.1:0"], flags].concat())?;
        let url = wait_until("the address of the HTTP API is printed", || {
            let log = store.server.process().log();
            let rest = log.split_once("\nconsole: ").map(|(_, rest)| rest);
            let url = rest.and_then(|rest| rest.split_once('\n'));
            Ok(url.map(|(url, _)| url.to_owned()).ok_or(log.clone()))
        })?;
        let mut shop = Self {
            store,
            delivery: String::new(),
            rpcs: public_rpcs()?,
            url,
            client: crate::http_client::builder().no_proxy().build()?,
        };
        let levels = [("1", "internal"), ("2", "sensitive"), ("3", "restricted")];
        let levels =
            levels.map(|(level, name)| OF_LEVEL.replace('#', level).replace("SENSITIVITY", name));
        shop.apply(&format!("{DEFINITIONS}---{}", levels.join("---")))?;
        shop.load()?;
        let admin = shop.store.admin.clone();
        admin.ask(&["tag", "run"])?;
        for level in ["mk1", "mk3"] {
            let (expr, list) = (format!("{level}_tag IS NOT NULL"), format!("{level}_list"));
            admin.ask(&["segment", "freeze", &expr, "--as", &list])?;
            admin.ask(&["campaign", "start", &format!("{level}_campaign")])?;
        }
        let codes = shop.store.file("codes.txt", "mk3_first\nmk3_second\n")?;
        admin.ask(&["coupon", "create", "gifts"])?;
        admin.ask(&["coupon", "add", "gifts", &codes])?;
        shop.delivery = shop.deliver_text("n < 4 AND mk3_tag IS NOT NULL", GIFT)?;
        shop.await_rows("event = 'task_assigned'", PEOPLE + PEOPLE / 3)?;
        shop.await_rows("event = 'delivered'", PEOPLE + PEOPLE / 3 + 2)?;
        admin.ask(&["tag", "run", "--force"])?;
        Ok(shop)
    }

    fn load(&self) -> Result<()> {
        let mut members = "mobile,store,n,mk1_column,mk2_column,mk3_column\n".to_owned();
        let (mut orders, mut hashes) = ("mobile,at,mk1_item,mk3_item\n".to_owned(), String::new());
        for n in 0..PEOPLE {
            let (phone, store) = (
                format!("{RAW_PHONE}{n:04}"),
                ["north", "south"][n as usize % 2],
            );
            let restricted = if n % 3 == 0 { "mk3_value" } else { "" };
            writeln!(
                members,
                "{phone},{store},{n},mk1_{store},mk2_value,{restricted}"
            )?;
            writeln!(orders, "{phone},2026-01-02,mk1_tea,mk3_pills")?;
            writeln!(orders, "{phone},2026-01-03,mk1_cake,mk3_drops")?;
            for byte in digest(&SHA256, phone.as_bytes()).as_ref() {
                write!(hashes, "{byte:02x}")?;
            }
            hashes.push('\n');
        }
        writeln!(orders, "{RAW_PHONE}0001,no date,mk1_tea,mk3_rejected")?;
        let (store, admin) = (&self.store, &self.store.admin);
        for (table, rows) in [("members", members), ("orders", orders)] {
            let file = store.file("rows.csv", &rows)?;
            admin.ask(&["load", &file, "--table", table, "--no-duplicate-check"])?;
        }
        let hashes = store.file("gym.csv", &hashes)?;
        admin.ask(&["partner", "import", "gym", &hashes, "--id", "phone"])?;
        Ok(())
    }

    /// Applies documents as the admin, and returns the output.
    pub(super) fn apply(&self, documents: &str) -> Result<String> {
        let file = self.store.file("documents.yaml", documents)?;
        let output = self.store.admin.run(&["apply", "-f", &file])?;
        ensure!(output.error.is_none(), "{}", output.text);
        Ok(output.text)
    }

    /// Starts a delivery as the admin, and returns its ID.
    pub(super) fn deliver(&self, audience: &str) -> Result<String> {
        self.deliver_text(audience, "Hi")
    }

    fn deliver_text(&self, audience: &str, text: &str) -> Result<String> {
        let content = format!("--content=text={text}");
        let arguments = ["deliver", audience, "--channel=box", &content];
        let created = self.store.admin.ask(&arguments)?;
        Ok(created["id"].as_str().context("no ID")?.to_owned())
    }

    /// Waits until the admin sees this many outcome rows.
    pub(super) fn await_rows(&self, condition: &str, expected: u64) -> Result<()> {
        let sql = format!("SELECT count(*) AS n FROM delivery_outcomes WHERE {condition}");
        wait_until(&sql, || {
            let rows = self.store.admin.ask(&["sql", &sql])?["rows"].take();
            let is_done = rows == json!([{"n": expected}]);
            Ok(is_done.then_some(()).ok_or(rows.to_string()))
        })
    }

    /// Calls an RPC over HTTP, and returns whether it succeeded, and the response.
    pub(super) async fn call(
        &self,
        session: &Session,
        name: &str,
        request: &Value,
    ) -> Result<(bool, String)> {
        let prefix = if name.starts_with("Export/") {
            "download"
        } else {
            "api"
        };
        let url = format!("{}/{prefix}{}", self.url, self.rpcs[name].path);
        let post = self.client.post(url).bearer_auth(&session.token);
        let post = post.header("content-type", "application/json");
        let mut response = post.body(request.to_string()).send().await?;
        let is_ok = response.status().is_success();
        // A watch never ends.
        let body = match name {
            "Segment/Watch" => response.chunk().await?.unwrap_or_default(),
            _ => response.bytes().await?,
        };
        Ok((is_ok, String::from_utf8_lossy(&body).into_owned()))
    }
}
