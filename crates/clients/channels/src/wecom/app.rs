//! The settings, token request, paging and error codes of a WeCom app.

use reqwest::RequestBuilder;
use serde_json::Value;

use crate::{
    ChannelError, FieldInfo,
    http::Http,
    wechat::api::{Api, Vendor, items},
};

pub(super) const CORP_ID: FieldInfo = FieldInfo::new("corp_id", "ID of the corporation").required();
pub(super) const SECRET: FieldInfo = FieldInfo::new("secret", "Secret of a self-built app")
    .required()
    .secret();

/// The customer is not a contact of the staff member.
pub(super) const NOT_A_CONTACT: i64 = 84061;
/// No customer of a group message is a contact of its sender.
pub(super) const NO_RECIPIENT: i64 = 41048;
/// The group message was cancelled. WeCom no longer reports its results.
pub(super) const CANCELLED: i64 = 41093;

/// Codes that concern the recipients of one call, with their reasons.
pub(super) const RECIPIENT_CODES: &[(i64, &str)] = &[
    (NOT_A_CONTACT, "not_a_contact"),
    (NO_RECIPIENT, "not_a_contact"),
    (40096, "bad_address"),
    (81013, "bad_address"),
];

/// Codes that concern the staff member of one call, with their reasons.
pub(super) const STAFF_CODES: &[(i64, &str)] = &[
    (40003, "unknown_staff"),
    (60111, "unknown_staff"),
    (60011, "staff_not_visible"),
    (60021, "staff_not_visible"),
    (50002, "staff_not_visible"),
    (84074, "staff_not_visible"),
    (40098, "staff_not_licensed"),
    (701008, "staff_not_licensed"),
];

pub(super) static WECOM: Vendor = Vendor {
    name: "WeCom",
    base_url: "https://qyapi.weixin.qq.com/cgi-bin/",
    id_setting: CORP_ID.name,
    token_request,
    token_codes: &[40014, 42001],
    retry_codes: &[
        (45009, 60, "the rate limit is exceeded"),
        (45033, 1, "there are too many concurrent calls"),
        (6000, 1, "another call is changing the same customer"),
        (41063, 10, "the task is still being distributed to staff"),
        (41096, 1, "another app is sending a welcome message"),
    ],
    fatal_codes: &[
        (
            40001,
            "the secret is wrong: correct `secret` first, because repeats get the IP banned",
        ),
        (40013, "the corporation does not exist: correct `corp_id`"),
        (40056, "the app does not exist: correct `agent_id`"),
        (
            301002,
            "the secret belongs to another app: correct `agent_id` or `secret`",
        ),
        (
            48002,
            "allow the app to use the customer contact (客户联系) API",
        ),
        (
            60020,
            "add the coordinators' public IP addresses to the app's trusted IPs, which WeCom \
             offers once the app has a trusted domain or a callback URL",
        ),
        (40068, "the tag was deleted: create a new sync"),
        (
            40058,
            "a parameter is invalid: check the names of the tag and its group",
        ),
        (50003, "the app is disabled: enable it"),
    ],
    data_codes: &[
        (40096, "bad_address", "the IDs must belong to `corp_id`"),
        (45002, "too_long", "the content is too long"),
        (
            40058,
            "rejected",
            "a parameter is invalid: check the content",
        ),
    ],
};

fn token_request(http: &Http, corp_id: &str, secret: &str) -> RequestBuilder {
    http.get("gettoken")
        .query(&[("corpid", corp_id), ("corpsecret", secret)])
}

/// The cursor of the page after `page`.
pub(super) fn next_cursor(page: &Value) -> Option<&str> {
    page["next_cursor"]
        .as_str()
        .filter(|cursor| !cursor.is_empty())
}

/// The elements of `field` on all pages of a listing. A cancelled group message has none.
pub(super) async fn list_all(
    api: &Api,
    path: &str,
    mut body: Value,
    field: &str,
) -> Result<Vec<Value>, ChannelError> {
    const MAX_PAGES: usize = 1_000;
    let mut all = Vec::new();
    for _ in 0..MAX_PAGES {
        let reply = api.call(path, Some(&body)).await;
        let reply = reply.map_err(ChannelError::repeatable)?;
        if reply.code == CANCELLED {
            return Ok(Vec::new());
        }
        let page = api.success(reply).map_err(ChannelError::repeatable)?;
        all.extend_from_slice(items(&page[field]));
        match next_cursor(&page) {
            Some(cursor) => body["cursor"] = cursor.into(),
            None => return Ok(all),
        }
    }
    Err(ChannelError::retry(format!(
        "WeCom's `{field}` has more than {MAX_PAGES} pages"
    )))
}
