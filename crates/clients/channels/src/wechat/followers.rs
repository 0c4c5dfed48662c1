//! Finds the openids that cannot receive a mass message, with calls that send nothing.

use serde_json::json;

use super::{
    account::PERSON_CODES,
    api::{Api, items},
};
use crate::{ChannelError, Message, Status};

/// WeChat's maximum for one call.
pub(super) const OPENIDS_PER_CALL: usize = 100;
/// In a large batch, about this many openids are checked first. If all are invalid, the
/// cause is the account.
const SAMPLE_SIZE: usize = 20;

/// `Accepted` for each follower, and a failure for the others.
pub(super) async fn check(api: &Api, messages: &[Message]) -> Result<Vec<Status>, ChannelError> {
    if messages.len() >= OPENIDS_PER_CALL {
        check_sample(api, messages).await?;
    }
    let mut statuses = Vec::with_capacity(messages.len());
    let mut parts = Vec::from_iter(messages.chunks(OPENIDS_PER_CALL).rev());
    while let Some(part) = parts.pop() {
        match look_up(api, part).await? {
            Some(found) => statuses.extend(found),
            None if part.len() == 1 => statuses.push(Status::Failed("bad_address".to_owned())),
            None => {
                let (first, second) = part.split_at(part.len() / 2);
                parts.extend([second, first]);
            }
        }
    }
    Ok(statuses)
}

async fn check_sample(api: &Api, messages: &[Message]) -> Result<(), ChannelError> {
    for one in messages.chunks(1).step_by(messages.len() / SAMPLE_SIZE) {
        if look_up(api, one).await?.is_some() {
            return Ok(());
        }
    }
    let problem = "WeChat does not know the openids: they must belong to `app_id`";
    Err(ChannelError::Fatal(problem.into()))
}

/// `None`: an invalid openid failed the whole call.
async fn look_up(api: &Api, messages: &[Message]) -> Result<Option<Vec<Status>>, ChannelError> {
    let users = Vec::from_iter(messages.iter().map(|one| json!({"openid": one.address})));
    let body = json!({"user_list": users});
    let reply = api.call("user/info/batchget", Some(&body)).await;
    let reply = reply.map_err(ChannelError::repeatable)?;
    if reply.reason(PERSON_CODES).is_some() {
        return Ok(None);
    }
    let body = api.success(reply).map_err(ChannelError::repeatable)?;
    let users = items(&body["user_info_list"]);
    let status = |one: &Message| match users.iter().find(|user| user["openid"] == one.address) {
        Some(user) if user["subscribe"] == 0 => Status::Failed("not_following".to_owned()),
        _ => Status::Accepted,
    };
    Ok(Some(messages.iter().map(status).collect()))
}
