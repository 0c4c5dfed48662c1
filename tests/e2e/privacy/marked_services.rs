//! The marked customer as a WeCom contact, in a sync of tag values, in a short link, in a slot and
//! as the sender of a reply.

use anyhow::{Context, Result, ensure};
use serde_json::json;
use tagma_fake_channels::{
    Server,
    webhook::{self, Webhook},
    wecom::{self, Wecom},
};
use tagma_proto::{
    channel::connect,
    pb::slot::v1::{
        DecideRequest, RecordSlotEventsRequest, SlotEvent, slot_service_client::SlotServiceClient,
    },
};
use tagma_tests::harness::wait_until;

use super::{
    decode::marker,
    marked_shop::{MarkedShop, marked},
};
use crate::deliveries::replies::forward_reply;

const LINK: &str = "text={{ link('https://shop.example/', city=city) }}";

/// The doubles, which keep running during the erasure.
pub(super) struct MarkedServices {
    wecom: Server<Wecom>,
    crm: Server<Webhook>,
    /// The ID of the sync.
    sync: String,
}

impl MarkedServices {
    pub(super) fn connect(shop: &MarkedShop) -> Result<Self> {
        let wecom = Server::start(Wecom::default());
        let crm = Server::start(Webhook::default());
        wecom.state().add_contacts("ann", &[]);
        let connector = json!({
            "connector": "wecom", "table": "friends", "schedule": "@daily",
            "wecom": {
                "corp_id": wecom::CORP_ID, "endpoint": wecom.url(),
                "secret": format!("file:{}", shop.file("wecom", wecom::SECRET)?),
            },
        });
        let secret = format!("file:{}", shop.file("crm", webhook::SECRET)?);
        let channel = json!({
            "channel": "crm", "kind": "webhook_sync", "address": "customers.email",
            "settings": {"url": crm.url(), "secret": secret},
        });
        let sms = "{channel: sms, kind: sandbox, settings: {sms: mainland}}";
        let documents = format!("{connector}\n---\n{channel}\n---\n{sms}");
        shop.run("apply -f", &[&shop.file("services.yaml", &documents)?])?;
        shop.run("deliver n<4 --channel sms --wait --content", &[LINK])?;
        let sync = shop.run("deliver n<4 --channel crm --set all --tags name", &[])?;
        let sync = sync["id"].as_str().context("no ID")?.to_owned();
        let services = Self { wecom, crm, sync };
        services.add_contact(shop)?;
        services.expect_members(shop, 4)?;
        ensure!(services.has_marked_value());
        click_offer(shop)?;
        let reply = format!("Where is my order {}?", marker("reply"));
        let sender = format!("{}@example.com", marker("email"));
        forward_reply(&shop.client, "crm", &sender, &reply)?;
        check_export(shop)?;
        Ok(services)
    }

    /// A contact from after the first run is also in the table of events.
    fn add_contact(&self, shop: &MarkedShop) -> Result<()> {
        shop.run("connector run wecom", &[])?;
        let [id, code, remark] = ["contact", "contactcode", "contactremark"].map(marker);
        let mut state = self.wecom.state();
        let details = json!({"createtime": state.quotas.now(), "state": code, "remark": remark});
        state.add_contacts("ann", &[&id]);
        state
            .details
            .insert(("ann".to_owned(), id.clone()), details);
        drop(state);
        shop.run("connector run wecom", &[])?;
        shop.run(
            "identity merge",
            &[&marked(), &format!("external_userid:{id}")],
        )
        .map(drop)
    }

    fn has_marked_value(&self) -> bool {
        let state = self.crm.state();
        state
            .tags
            .values()
            .any(|tags| tags["name"] == marker("name"))
    }

    /// Stored members are encrypted, so they are counted instead of searched.
    fn expect_members(&self, shop: &MarkedShop, count: u64) -> Result<()> {
        wait_until("the sync has its members", || {
            let shown = shop.run("delivery show", &[&self.sync])?;
            let is_reached = shown["sync"]["members"] == count;
            Ok(is_reached.then_some(()).ok_or(shown.to_string()))
        })
    }

    /// Checks the sync, and imports the contacts again. WeCom still lists the erased one.
    pub(super) fn check_erased(&self, shop: &MarkedShop) -> Result<()> {
        ensure!(!self.has_marked_value(), "the receiver keeps the value");
        self.expect_members(shop, 3)?;
        let replies = shop.run("consent replies", &[])?;
        ensure!(replies["total"] == 0, "{replies}");
        shop.run("connector run wecom", &[]).map(drop)
    }
}

/// Shows the marked customer an offer with their city, and records a click.
fn click_offer(shop: &MarkedShop) -> Result<()> {
    let slot = "{slot: home, offers: [{name: local, content: {text: '{{ city }}'}}]}";
    shop.run("apply -f", &[&shop.file("slot.yaml", slot)?])?;
    let endpoint = shop
        .client
        .endpoint()
        .split(',')
        .next()
        .context("no endpoint")?;
    let runtime = tokio::runtime::Runtime::new()?;
    let _entered = runtime.enter();
    let mut client = SlotServiceClient::new(connect(endpoint)?);
    let request = DecideRequest {
        person: marked(),
        slots: vec!["home".to_owned()],
    };
    let decision = wait_until("the coordinator has the slot", || {
        let decided = runtime.block_on(client.decide(request.clone()));
        let decided = decided.map(|response| response.into_inner().decisions.remove(0));
        Ok(decided.map_err(|status| status.to_string()))
    })?;
    ensure!(decision.content["text"] == marker("city"), "{decision:?}");
    let events = vec![SlotEvent {
        token: decision.token,
        kind: "click".to_owned(),
    }];
    runtime.block_on(client.record_slot_events(RecordSlotEventsRequest { events }))?;
    Ok(())
}

fn check_export(shop: &MarkedShop) -> Result<()> {
    wait_until("the export has every kind of the person's data", || {
        let export = shop.run("privacy export", &[&marked()])?;
        let tables = &export["tables"];
        let lines = tables["receipt_lines"].as_array().into_iter().flatten();
        let mut products = Vec::from_iter(lines.filter_map(|line| line["product"].as_str()));
        products.sort_unstable();
        let is_complete = products == [marker("child"), marker("guestchild")]
            && tables["receipts"].to_string().contains(&marker("guest"))
            && tables.to_string().contains(&marker("trash"))
            && tables["friends"][0]["remark"] == marker("contactremark")
            && tables["friends_events"][0]["channel_code"] == marker("contactcode")
            && tables["delivery_outcomes"]
                .to_string()
                .contains("offer_clicked")
            && (export["consent_history"].to_string()).contains(&marker("liftreason"))
            && export["replies"].to_string().contains(&marker("reply"))
            && export["links"][0]["value"] == marker("city")
            && export["channels"][0]["synced_tags"] == "name";
        Ok(is_complete.then_some(()).ok_or(export.to_string()))
    })
}
