//! The kind `wecom_tags`: a corporate tag on pairs of a staff member and a customer.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use futures::future::join_all;
use serde_json::{Value, json};

use super::{
    app::{CORP_ID, RECIPIENT_CODES, SECRET, STAFF_CODES, WECOM},
    contacts,
};
use crate::{
    AddressType, Channel, ChannelError, FieldInfo, KindInfo, Limits, Medium, Member, Mode, Rate,
    SetChange, SetChanged,
    settings::Settings,
    wechat::api::{Api, items, opaque_id},
};

pub(crate) static KIND: KindInfo = KindInfo {
    name: "wecom_tags",
    title: "WeCom customer tags",
    mode: Mode::Sync,
    medium: Medium::Wechat,
    address: AddressType::WecomContact,
    settings: &[
        CORP_ID,
        SECRET,
        FieldInfo::new(
            "group",
            "Name of the tag group that holds the tags (default: Tagma)",
        ),
        FieldInfo::ENDPOINT,
        FieldInfo::TIMEOUT,
    ],
    content: &[],
    open,
};

/// The group of the WeCom tags that a channel syncs, unless it names another.
pub const DEFAULT_TAG_GROUP: &str = "Tagma";

const NAME_TAKEN: i64 = 40071;
/// WeCom needs a request for each pair, so a change makes up to this many.
const PAIRS_PER_CHANGE: u64 = 100;
/// Concurrent requests of one change.
const LANES: usize = 4;

struct CustomerTags {
    api: Api,
    group: String,
}

fn open(settings: &Settings<'_>) -> Result<Arc<dyn Channel>, ChannelError> {
    let group = settings
        .optional("group")
        .unwrap_or_else(|| DEFAULT_TAG_GROUP.to_owned());
    Ok(Arc::new(CustomerTags {
        api: Api::open(&WECOM, settings)?,
        group,
    }))
}

/// The ID of the tag `name` in a tag group.
fn tag_id(group: &Value, name: &str) -> Option<String> {
    let tag = items(&group["tag"])
        .iter()
        .find(|tag| tag["name"] == name)?;
    tag["id"].as_str().map(str::to_owned)
}

/// WeCom rejects concurrent changes of one customer, so all pairs of a customer share a lane.
fn lane_of(member: &Member) -> usize {
    member.address.bytes().map(usize::from).sum::<usize>() % LANES
}

impl CustomerTags {
    async fn groups(&self) -> Result<Value, ChannelError> {
        self.api
            .read("externalcontact/get_corp_tag_list", Some(&json!({})))
            .await
    }

    /// Applies `operation` to all members, and returns the rejected ones.
    async fn mark(
        &self,
        operation: &str,
        tag: &str,
        members: &[Member],
    ) -> Result<Vec<(usize, String)>, ChannelError> {
        let mut lanes = Vec::new();
        for lane in 0..LANES {
            lanes.push(self.mark_lane(operation, tag, members, lane));
        }
        // Waits for every lane even after an error, so that no request outlives the change.
        let results: Result<Vec<_>, _> = join_all(lanes).await.into_iter().collect();
        let mut failed = results?.concat();
        failed.sort_unstable();
        let is_staff = |reason: &str| STAFF_CODES.iter().any(|(_, own)| *own == reason);
        if failed.iter().any(|(_, reason)| is_staff(reason)) {
            contacts::require_staff(&self.api).await?;
        }
        Ok(failed)
    }

    async fn mark_lane(
        &self,
        operation: &str,
        tag: &str,
        members: &[Member],
        lane: usize,
    ) -> Result<Vec<(usize, String)>, ChannelError> {
        let mut failed = Vec::new();
        for (index, member) in members.iter().enumerate() {
            if lane_of(member) != lane {
                continue;
            }
            let Some(staff) = &member.staff else {
                failed.push((index, "no_staff".to_owned()));
                continue;
            };
            let body =
                json!({"userid": staff, "external_userid": member.address, operation: [tag]});
            let reply = self
                .api
                .call("externalcontact/mark_tag", Some(&body))
                .await?;
            match reply.reason(RECIPIENT_CODES).or(reply.reason(STAFF_CODES)) {
                Some(reason) => failed.push((index, reason)),
                None => drop(self.api.success_for_people(reply)?),
            }
        }
        Ok(failed)
    }
}

#[async_trait]
impl Channel for CustomerTags {
    fn limits(&self) -> Limits {
        Limits {
            people_per_call: PAIRS_PER_CHANGE as usize,
            concurrent_calls: 1,
            rates: vec![
                Rate {
                    calls: 10_000 / PAIRS_PER_CHANGE,
                    per: Duration::from_secs(60),
                },
                Rate {
                    calls: 150_000 / PAIRS_PER_CHANGE,
                    per: Duration::from_secs(3_600),
                },
            ],
            ..Limits::default()
        }
    }

    fn normalize(&self, address: &str) -> Option<String> {
        opaque_id(address)
    }

    fn account(&self) -> Option<String> {
        Some(self.api.account())
    }

    async fn test(&self) -> Result<(), ChannelError> {
        self.groups().await.map(drop)
    }

    async fn prepare_set(&self, name: &str) -> Result<String, ChannelError> {
        let groups = self.groups().await?;
        let group = items(&groups["tag_group"])
            .iter()
            .find(|g| g["group_name"] == self.group);
        if let Some(id) = group.and_then(|group| tag_id(group, name)) {
            return Ok(id);
        }
        let body = json!({"group_name": self.group, "tag": [{"name": name}]});
        let reply = self
            .api
            .call("externalcontact/add_corp_tag", Some(&body))
            .await?;
        if reply.code == NAME_TAKEN {
            return Err(ChannelError::retry("the tag was created concurrently"));
        }
        tag_id(&self.api.success(reply)?["tag_group"], name).ok_or_else(|| self.api.lacks("tag"))
    }

    async fn change_set(&self, set: &str, change: &SetChange) -> Result<SetChanged, ChannelError> {
        const NO_SUCH_PAIR: [&str; 4] =
            ["not_a_contact", "bad_address", "unknown_staff", "no_staff"];
        let mut failed_removes = self.mark("remove_tag", set, &change.remove).await?;
        failed_removes.retain(|(_, reason)| !NO_SUCH_PAIR.contains(&reason.as_str()));
        let failed_adds = self.mark("add_tag", set, &change.add).await?;
        Ok(SetChanged {
            failed_adds,
            failed_removes,
        })
    }
}
