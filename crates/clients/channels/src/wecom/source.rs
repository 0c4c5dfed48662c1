//! The customers of a corporation as a source, and the callbacks about them.

use async_trait::async_trait;
use serde_json::{Value, json};

use super::{
    app::{NOT_A_CONTACT, WECOM, list_all, next_cursor},
    contacts,
};
use crate::{
    Callback, CallbackEvent, CallbackReply, ChannelError,
    contact_source::{
        ContactNotice, ContactRecord, Listing, Protocol, TagNames, text, time, with_query,
    },
    wechat::{
        api::{Api, Vendor, items, opaque_id},
        envelope::{self, Envelope},
        xml::XmlFields,
    },
};

const UNKNOWN_CUSTOMER: i64 = 40096;
/// Of one customer's staff members.
const PAGES_MAX: usize = 100;

pub(crate) struct Customers;

/// Responds to the check of the URL, which is a GET, or decodes an event.
pub(super) fn acknowledge(
    envelope: &Envelope,
    request: &Callback,
) -> Result<CallbackReply, ChannelError> {
    if request.method == "GET" {
        let echo = envelope.unseal(request, &request.parameter("echostr").unwrap_or_default())?;
        return Ok(envelope::reply(String::from_utf8_lossy(&echo), Vec::new()));
    }
    let event = envelope.event(request)?;
    let events = welcome(&event).into_iter().chain(reachability(&event));
    Ok(envelope::reply("", events.collect()))
}

fn welcome(event: &XmlFields) -> Option<CallbackEvent> {
    let code = Some(event.text("WelcomeCode")).filter(|code| !code.is_empty())?;
    Some(CallbackEvent::Welcome {
        address: opaque_id(event.text("ExternalUserID"))?,
        code: code.to_owned(),
    })
}

fn reachability(event: &XmlFields) -> Option<CallbackEvent> {
    let is_reachable = match event.text("ChangeType") {
        "add_external_contact" | "add_half_external_contact" => true,
        // The customer removed a staff member. `del_external_contact` is the reverse.
        "del_follow_user" => false,
        _ => return None,
    };
    Some(CallbackEvent::Reachability {
        address: opaque_id(event.text("ExternalUserID"))?,
        staff: Some(event.text("UserID").to_owned()),
        is_reachable,
        time_seconds: event.text("CreateTime").parse().ok(),
    })
}

/// A listing has the IDs of tags in `tag_id`, and one customer's details have them in `tags`.
fn record(customer: &Value, pair: &Value, tags: &TagNames) -> Option<ContactRecord> {
    let ids = items(&pair["tags"]).iter().map(|tag| &tag["tag_id"]);
    let ids = ids.chain(items(&pair["tag_id"]));
    let mut mobiles = items(&pair["remark_mobiles"]).iter().map(text);
    Some(ContactRecord {
        id: opaque_id(customer["external_userid"].as_str()?)?,
        staff: pair["userid"].as_str()?.to_owned(),
        unionid: text(&customer["unionid"]),
        name: text(&customer["name"]),
        remark: text(&pair["remark"]),
        description: text(&pair["description"]),
        tags: tags.join(ids.clone()),
        grouped_tags: tags.join_grouped(ids),
        mobile: mobiles.next().unwrap_or_default(),
        other_mobiles: Vec::from_iter(mobiles).join(","),
        channel_code: text(&pair["state"]),
        add_way: text(&pair["add_way"]),
        added_at: time(&text(&pair["createtime"])).unwrap_or_default(),
    })
}

fn listed_records(page: &Value, tags: &TagNames) -> Vec<ContactRecord> {
    let entries = items(&page["external_contact_list"]).iter();
    entries
        .filter_map(|one| record(&one["external_contact"], &one["follow_info"], tags))
        .collect()
}

#[async_trait]
impl Protocol for Customers {
    fn vendor(&self) -> &'static Vendor {
        &WECOM
    }

    fn tag_cache_seconds(&self) -> i64 {
        1
    }

    async fn tags(&self, api: &Api) -> Result<Vec<[String; 3]>, ChannelError> {
        let reply = api
            .read("externalcontact/get_corp_tag_list", Some(&json!({})))
            .await?;
        let mut all = Vec::new();
        for group in items(&reply["tag_group"]) {
            let tags = items(&group["tag"]).iter();
            all.extend(tags.map(|tag| [&tag["id"], &group["group_name"], &tag["name"]].map(text)));
        }
        Ok(all)
    }

    async fn page(
        &self,
        api: &Api,
        listing: &mut Listing,
        tags: &TagNames,
    ) -> Result<Vec<ContactRecord>, ChannelError> {
        if listing.cursor.is_none() {
            contacts::require_staff(api).await?;
        }
        let (page, next) = contacts::read_page(api, listing.cursor.as_deref()).await?;
        listing.is_complete = next.is_none();
        listing.cursor = next;
        let unlicensed = items(&page["fail_info"]["unlicensed_userid_list"]);
        listing.unlicensed.extend(unlicensed.iter().map(text));
        let entries = items(&page["external_contact_list"]).iter();
        let ids = entries.flat_map(|one| items(&one["follow_info"]["tag_id"]));
        let unknown = ids.map(text).filter(|id| !tags.is_known(id));
        listing.unknown_tags.extend(unknown);
        Ok(listed_records(&page, tags))
    }

    async fn records(
        &self,
        api: &Api,
        id: &str,
        tags: &TagNames,
    ) -> Result<Vec<ContactRecord>, ChannelError> {
        let mut all = Vec::new();
        let mut cursor = String::new();
        for _ in 0..PAGES_MAX {
            let path = with_query(
                "externalcontact/get",
                &[("external_userid", id), ("cursor", &cursor)],
            );
            let reply = api
                .call(&path, None)
                .await
                .map_err(ChannelError::repeatable)?;
            if matches!(reply.code, NOT_A_CONTACT | UNKNOWN_CUSTOMER) {
                return Ok(Vec::new());
            }
            let page = api.success(reply).map_err(ChannelError::repeatable)?;
            let customer = page
                .get("external_contact")
                .ok_or_else(|| api.lacks("external_contact"))?;
            for pair in items(&page["follow_user"]) {
                all.extend(record(customer, pair, tags));
            }
            match next_cursor(&page) {
                Some(next) => cursor = next.to_owned(),
                None => return Ok(all),
            }
        }
        Err(ChannelError::retry(
            "WeCom's list of a customer's staff does not end",
        ))
    }

    async fn unassigned(&self, api: &Api) -> Result<Vec<ContactRecord>, ChannelError> {
        let path = "externalcontact/get_unassigned_list";
        let entries = list_all(api, path, json!({"page_size": 1_000}), "info").await?;
        Ok(Vec::from_iter(entries.iter().map(|entry| ContactRecord {
            id: text(&entry["external_userid"]),
            staff: text(&entry["handover_userid"]),
            ..ContactRecord::default()
        })))
    }

    fn acknowledge(
        &self,
        envelope: &Envelope,
        request: &Callback,
    ) -> Result<CallbackReply, ChannelError> {
        acknowledge(envelope, request)
    }

    fn notice(&self, event: &XmlFields) -> Option<ContactNotice> {
        let notice = ContactNotice {
            id: opaque_id(event.text("ExternalUserID"))?,
            staff: event.text("UserID").to_owned(),
            time: time(event.text("CreateTime"))?,
            is_change: true,
            action: (event.text("ChangeType") == "del_follow_user").then_some("left"),
            code: String::new(),
        };
        (event.text("Event") == "change_external_contact").then_some(notice)
    }
}
