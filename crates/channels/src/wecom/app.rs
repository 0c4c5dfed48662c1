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

/// Codes that concern only the customers or staff members of one call, with their reasons.
pub(super) const PERSON_CODES: &[(i64, &str)] = &[
    (NOT_A_CONTACT, "not_a_contact"),
    (41048, "not_a_contact"),
    (40096, "bad_address"),
    (81013, "bad_address"),
    (40003, "unknown_staff"),
    (60111, "unknown_staff"),
    (60011, "staff_not_visible"),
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
            "add the coordinators' public IP addresses to the app's trusted IPs",
        ),
        (40068, "the tag was deleted: create a new sync"),
        (
            40058,
            "a parameter is invalid: check the content, or the names of the tag and its group",
        ),
        (45002, "the content is too long: shorten it"),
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

/// The elements of `field` on all pages of a listing.
pub(super) async fn list_all(
    api: &Api,
    path: &str,
    mut body: Value,
    field: &str,
) -> Result<Vec<Value>, ChannelError> {
    const MAX_PAGES: usize = 1_000;
    let mut all = Vec::new();
    for _ in 0..MAX_PAGES {
        let page = api.read(path, Some(&body)).await?;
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
