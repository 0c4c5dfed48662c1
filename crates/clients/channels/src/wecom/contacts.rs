//! The listing of all pairs of a staff member and a customer.

use serde::Deserialize;
use serde_json::{Value, json};

use super::app::{NOT_A_CONTACT, next_cursor};
use crate::{
    ChannelError,
    contact_source::text,
    wechat::api::{Api, items},
};

/// The maximum of both staff members and contacts in one call.
const PAGE_SIZE: usize = 100;

/// A position in the listing.
///
/// WeCom's cursor is valid for one list of staff, so that list is kept even if the staff changes.
#[derive(Default, Deserialize)]
struct Position {
    /// The current group of staff, in ascending order.
    staff: Vec<String>,
    /// WeCom's cursor in the group's contacts. `None`: the group is finished.
    cursor: Option<String>,
}

/// The sorted IDs of the staff who can have customers.
pub(super) async fn staff(api: &Api) -> Result<Vec<String>, ChannelError> {
    let reply = api
        .read("externalcontact/get_follow_user_list", None)
        .await?;
    let mut staff: Vec<_> = items(&reply["follow_user"])
        .iter()
        .map(text)
        .filter(|id| !id.is_empty())
        .collect();
    staff.sort_unstable();
    Ok(staff)
}

/// Fails unless the app can act for some staff member. WeCom reports a missing permission of the
/// app with the same codes as that of one staff member.
pub(super) async fn require_staff(api: &Api) -> Result<(), ChannelError> {
    if staff(api).await?.is_empty() {
        return Err(ChannelError::Fatal(
            "WeCom lets the app act for no staff member: add staff who use customer contact \
             (客户联系) to its scope"
                .into(),
        ));
    }
    Ok(())
}

/// WeCom's reply for a page, and the cursor of the next one.
pub(super) async fn read_page(
    api: &Api,
    cursor: Option<&str>,
) -> Result<(Value, Option<String>), ChannelError> {
    let position = cursor
        .map(serde_json::from_str::<Position>)
        .transpose()
        .map_err(|_| {
            ChannelError::Invalid("the cursor is invalid: pass that of the previous page".into())
        })?;
    let Position {
        staff: mut group,
        cursor,
    } = position.unwrap_or_default();
    if cursor.is_none() {
        let last = group.pop().unwrap_or_default();
        group = staff(api)
            .await?
            .into_iter()
            .filter(|id| *id > last)
            .take(PAGE_SIZE)
            .collect();
    }
    if group.is_empty() {
        return Ok((Value::Null, None));
    }
    let body =
        json!({"userid_list": group, "cursor": cursor.unwrap_or_default(), "limit": PAGE_SIZE});
    let reply = api
        .call("externalcontact/batch/get_by_user", Some(&body))
        .await;
    let page = reply
        .and_then(|reply| match reply.code {
            NOT_A_CONTACT => Ok(Value::Null),
            _ => api.success(reply),
        })
        .map_err(ChannelError::repeatable)?;
    let cursor = next_cursor(&page);
    let has_more = cursor.is_some() || group.len() == PAGE_SIZE;
    let next = has_more.then(|| json!({"staff": group, "cursor": cursor}).to_string());
    Ok((page, next))
}
