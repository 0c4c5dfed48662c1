//! The kind `wechat_tags`: a tag on the followers of an Official Account.

use std::sync::Arc;

use async_trait::async_trait;
use serde_json::json;

use super::{
    account::{APP_ID, PERSON_CODES, SECRET, WECHAT},
    api::{Api, items, opaque_id},
};
use crate::{
    AddressType, Channel, ChannelError, FieldInfo, KindInfo, Limits, Medium, Member, Mode,
    SetChange, SetChanged,
    settings::{Settings, scalar},
};

pub(crate) static KIND: KindInfo = KindInfo {
    name: "wechat_tags",
    title: "WeChat Official Account tags",
    mode: Mode::Sync,
    medium: Medium::Wechat,
    address: AddressType::ServiceId,
    settings: &[APP_ID, SECRET, FieldInfo::ENDPOINT, FieldInfo::TIMEOUT],
    content: &[],
    open,
};

const NAME_TAKEN: i64 = 45157;
const PARTLY_FAILED: i64 = 45171;

struct FollowerTags {
    api: Api,
}

fn open(settings: &Settings<'_>) -> Result<Arc<dyn Channel>, ChannelError> {
    Ok(Arc::new(FollowerTags {
        api: Api::open(&WECHAT, settings)?,
    }))
}

impl FollowerTags {
    /// Returns the rejected members. One of them can fail a whole call, which is then halved.
    async fn apply(
        &self,
        path: &str,
        tag: u64,
        members: &[Member],
    ) -> Result<Vec<(usize, String)>, ChannelError> {
        let mut failed = Vec::new();
        let mut ranges = Vec::new();
        ranges.push(0..members.len());
        while let Some(range) = ranges.pop().filter(|range| !range.is_empty()) {
            let openids: Vec<_> = members[range.clone()].iter().map(|m| &m.address).collect();
            let body = json!({"openid_list": openids, "tagid": tag});
            let reply = self.api.call(path, Some(&body)).await?;
            let listed = items(&reply.body["fail_openid_list"]);
            let unlisted = (reply.code == PARTLY_FAILED).then(|| "rejected".to_owned());
            match reply.reason(PERSON_CODES).or(unlisted) {
                Some(reason) if !listed.is_empty() => {
                    let is_listed = |i: &usize| listed.iter().any(|id| *id == members[*i].address);
                    failed.extend(range.filter(is_listed).map(|index| (index, reason.clone())));
                }
                Some(reason) if range.len() == 1 => failed.push((range.start, reason)),
                Some(_) => {
                    let middle = range.start + range.len() / 2;
                    ranges.extend([middle..range.end, range.start..middle]);
                }
                None => drop(self.api.success_for_people(reply)?),
            }
        }
        Ok(failed)
    }
}

#[async_trait]
impl Channel for FollowerTags {
    fn limits(&self) -> Limits {
        Limits {
            people_per_call: 50,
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
        self.api.read("tags/get", None).await.map(drop)
    }

    async fn prepare_set(&self, name: &str) -> Result<String, ChannelError> {
        let list = self.api.read("tags/get", None).await?;
        let id = match items(&list["tags"]).iter().find(|tag| tag["name"] == name) {
            Some(tag) => scalar(&tag["id"]),
            None => {
                let body = json!({"tag": {"name": name}});
                let reply = self.api.call("tags/create", Some(&body)).await?;
                if reply.code == NAME_TAKEN {
                    return Err(ChannelError::retry("the tag was created concurrently"));
                }
                scalar(&self.api.success(reply)?["tag"]["id"])
            }
        };
        id.ok_or_else(|| self.api.lacks("id"))
    }

    async fn change_set(&self, set: &str, change: &SetChange) -> Result<SetChanged, ChannelError> {
        let invalid = |_| ChannelError::Invalid("the ID of a WeChat tag is a number".into());
        let tag = set.parse().map_err(invalid)?;
        let mut failed_removes = self
            .apply("tags/members/batchuntagging", tag, &change.remove)
            .await?;
        // An openid that does not follow the account has no tag.
        failed_removes.retain(|(_, reason)| reason != "not_following" && reason != "bad_address");
        let failed_adds = self
            .apply("tags/members/batchtagging", tag, &change.add)
            .await?;
        Ok(SetChanged {
            failed_adds,
            failed_removes,
        })
    }
}
