//! The settings, token request and error codes of an Official Account or Mini Program.

use reqwest::RequestBuilder;
use serde_json::json;

use super::{api::Vendor, envelope};
use crate::{FieldInfo, http::Http};

pub(super) const APP_ID: FieldInfo =
    FieldInfo::new("app_id", "AppID of the account to which the openids belong").required();
pub(super) const SECRET: FieldInfo = FieldInfo::new("secret", "AppSecret").required().secret();

/// The settings of a kind that sends messages.
pub(super) const SEND_SETTINGS: &[FieldInfo] = &[
    APP_ID,
    SECRET,
    envelope::TOKEN,
    envelope::KEY,
    FieldInfo::ENDPOINT,
    FieldInfo::TIMEOUT,
];

/// The openid is malformed, or belongs to another account.
pub(super) const INVALID_OPENID: i64 = 40003;

/// Codes that concern one recipient, with their reasons.
pub(super) const PERSON_CODES: &[(i64, &str)] = &[
    (INVALID_OPENID, "bad_address"),
    (49003, "bad_address"),
    (43004, "not_following"),
    (50005, "not_following"),
    (43019, "blocked"),
    (48002, "blocked"),
    (43101, "not_subscribed"),
    (45059, "too_many_tags"),
];

pub(super) static WECHAT: Vendor = Vendor {
    name: "WeChat",
    base_url: "https://api.weixin.qq.com/cgi-bin/",
    id_setting: APP_ID.name,
    token_request,
    token_codes: &[40001, 40014, 42001],
    retry_codes: &[
        (45011, 60, "the quota per minute is used up"),
        (45009, 3_600, "the daily quota is used up"),
        (
            45066,
            60,
            "the same message was submitted less than a minute ago",
        ),
        (45169, 1, "another call is changing the same follower"),
        (43108, 1, "another call is sending to the same person"),
    ],
    fatal_codes: &[
        (40001, "the AppSecret is wrong: correct `secret`"),
        (40125, "the AppSecret is wrong: correct `secret`"),
        (40013, "the AppID is wrong: correct `app_id`"),
        (
            40164,
            "add the coordinators' public IP addresses to the account's IP allow-list",
        ),
        (
            48001,
            "the account may not use this API: check its type and verification",
        ),
        (
            48004,
            "the API is blocked for this account: see the notice in its admin console",
        ),
        (
            45028,
            "the quota of mass messages is used up: resume when it is renewed",
        ),
        (40007, "the article does not exist: correct `media_id`"),
        (40037, "the template does not exist: correct `template_id`"),
        (43116, "the template is banned: use another"),
        (
            43107,
            "the account is banned from sending: see the notice in its admin console",
        ),
        (
            40249,
            "template messages must not be marketing: change the content",
        ),
        (45056, "the account has the maximum of 100 tags: delete one"),
        (
            45158,
            "the tag's name is longer than 30 bytes: shorten `set`",
        ),
        (45159, "the tag was deleted: create a new sync"),
    ],
    data_codes: &[
        (40003, "bad_address", "the openids must belong to `app_id`"),
        (47003, "bad_value", "`data` breaks the template's rules"),
        (45168, "bad_value", "the content has a forbidden word"),
        (41030, "bad_value", "the Mini Program has no such `page`"),
    ],
};

/// Never forces a refresh, which would revoke the token of the account's other systems.
fn token_request(http: &Http, app_id: &str, secret: &str) -> RequestBuilder {
    let body = json!({
        "grant_type": "client_credential",
        "appid": app_id,
        "secret": secret,
        "force_refresh": false,
    });
    http.post_json("stable_token", &body)
}
