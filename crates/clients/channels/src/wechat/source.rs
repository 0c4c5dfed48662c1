//! The followers of an Official Account as a source, and the callbacks about them.

use async_trait::async_trait;
use serde_json::{Value, json};

use super::{
    account::{INVALID_OPENID, WECHAT},
    api::{Api, Vendor, items, opaque_id},
    envelope::Envelope,
    events,
    followers::OPENIDS_PER_CALL,
    xml::XmlFields,
};
use crate::{
    Callback, CallbackReply, ChannelError,
    contact_source::{
        ContactNotice, ContactRecord, Listing, Protocol, TagNames, text, time, with_query,
    },
};

pub(crate) struct Followers;

fn record(user: &Value, tags: &TagNames) -> ContactRecord {
    let mut codes = ["qr_scene_str", "qr_scene"]
        .into_iter()
        .map(|key| text(&user[key]));
    ContactRecord {
        id: text(&user["openid"]),
        unionid: text(&user["unionid"]),
        remark: text(&user["remark"]),
        tags: tags.join(items(&user["tagid_list"]).iter()),
        channel_code: codes
            .find(|code| !matches!(code.as_str(), "" | "0"))
            .unwrap_or_default(),
        add_way: text(&user["subscribe_scene"]),
        added_at: time(&text(&user["subscribe_time"])).unwrap_or_default(),
        ..ContactRecord::default()
    }
}

/// The records of those who follow. An invalid openid fails a whole call, which is then halved.
async fn describe(
    api: &Api,
    ids: &[String],
    tags: &TagNames,
) -> Result<Vec<ContactRecord>, ChannelError> {
    let mut all = Vec::new();
    let mut parts = Vec::from_iter(ids.chunks(OPENIDS_PER_CALL));
    while let Some(part) = parts.pop() {
        let users = Vec::from_iter(part.iter().map(|id| json!({"openid": id})));
        let reply = api
            .call("user/info/batchget", Some(&json!({"user_list": users})))
            .await;
        let reply = reply.map_err(ChannelError::repeatable)?;
        if reply.code != INVALID_OPENID {
            let body = api.success(reply).map_err(ChannelError::repeatable)?;
            let users = body
                .get("user_info_list")
                .ok_or_else(|| api.lacks("user_info_list"))?;
            let followers = items(users).iter().filter(|user| user["subscribe"] == 1);
            all.extend(followers.map(|user| record(user, tags)));
        } else if part.len() > 1 {
            parts.extend(part.chunks(part.len().div_ceil(2)));
        }
    }
    Ok(all)
}

#[async_trait]
impl Protocol for Followers {
    fn vendor(&self) -> &'static Vendor {
        &WECHAT
    }

    fn tag_cache_seconds(&self) -> i64 {
        300
    }

    async fn tags(&self, api: &Api) -> Result<Vec<[String; 3]>, ChannelError> {
        let reply = api.read("tags/get", None).await?;
        let tags = items(&reply["tags"]).iter();
        Ok(tags
            .map(|tag| [text(&tag["id"]), String::new(), text(&tag["name"])])
            .collect())
    }

    async fn page(
        &self,
        api: &Api,
        listing: &mut Listing,
        tags: &TagNames,
    ) -> Result<Vec<ContactRecord>, ChannelError> {
        if listing.pending.is_empty() {
            let after = listing.cursor.as_deref().unwrap_or_default();
            let page = api
                .read(&with_query("user/get", &[("next_openid", after)]), None)
                .await?;
            let next = text(&page["next_openid"]);
            listing.pending = items(&page["data"]["openid"]).iter().map(text).collect();
            let has_more = !(listing.pending.is_empty() || next.is_empty() || next == after);
            listing.cursor = has_more.then_some(next);
        }
        let rest = listing.pending.len().saturating_sub(OPENIDS_PER_CALL);
        let records = describe(api, &listing.pending[rest..], tags).await?;
        listing.pending.truncate(rest);
        listing.is_complete = rest == 0 && listing.cursor.is_none();
        Ok(records)
    }

    async fn records(
        &self,
        api: &Api,
        id: &str,
        tags: &TagNames,
    ) -> Result<Vec<ContactRecord>, ChannelError> {
        describe(api, &[id.to_owned()], tags).await
    }

    fn acknowledge(
        &self,
        envelope: &Envelope,
        request: &Callback,
    ) -> Result<CallbackReply, ChannelError> {
        events::receive(Some(envelope), request)
    }

    fn notice(&self, event: &XmlFields) -> Option<ContactNotice> {
        let key = event.text("EventKey");
        let (is_change, action, code) = match (event.text("Event"), key.strip_prefix("qrscene_")) {
            ("subscribe", Some(scene)) => (true, Some("scanned"), scene),
            ("subscribe" | "unsubscribe", _) => (true, None, ""),
            ("SCAN", _) => (false, Some("scanned"), key),
            ("CLICK" | "VIEW" | "view_miniprogram", _) => (false, Some("clicked"), key),
            _ => return None,
        };
        Some(ContactNotice {
            id: opaque_id(event.text("FromUserName"))?,
            staff: String::new(),
            time: time(event.text("CreateTime"))?,
            is_change,
            action,
            code: code.to_owned(),
        })
    }
}
