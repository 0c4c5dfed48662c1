//! The kind `meta_ads`: a custom audience of SHA-256 hashes.

use std::sync::Arc;

use async_trait::async_trait;
use reqwest::Method;
use serde_json::{Value, json};

use super::{
    account::AdAccount,
    identifier::{email, international_phone},
    platform::{Coded, MAX_PAGES, Platform},
};
use crate::{
    AddressType, Channel, ChannelError, FieldInfo, FieldType, KindInfo, Limits, Medium, Member,
    Mode, SetChange, SetChanged,
    http::{Http, Reply},
    oauth::{CLIENT_ID, CLIENT_SECRET, IssuedTokens},
    settings::{Settings, scalar},
    signature::sha256_hex,
    wechat::api::items,
};

const ACCESS_TOKEN: FieldInfo = FieldInfo::new(
    "access_token",
    "A system user's token; Tagma renews it if client_id and client_secret are set",
)
.required()
.secret();

pub(crate) static KIND: KindInfo = KindInfo {
    name: "meta_ads",
    title: "Meta custom audience",
    mode: Mode::Sync,
    medium: Medium::All,
    address: AddressType::ServiceId,
    settings: &[
        FieldInfo::new("account_id", "ID of the ad account, without `act_`")
            .of_type(FieldType::Integer)
            .required(),
        ACCESS_TOKEN,
        CLIENT_ID,
        CLIENT_SECRET,
        FieldInfo::new("id_type", "What the address holds")
            .one_of(&["email", "phone"])
            .required(),
        FieldInfo::new(
            "country_code",
            "Calling code of phone numbers that have none, such as 44",
        )
        .of_type(FieldType::Integer),
        FieldInfo::ENDPOINT,
        FieldInfo::TIMEOUT,
    ],
    content: &[],
    open,
};

/// Lists codes and subcodes alike.
static META: Platform = Platform {
    name: "Meta",
    url: "https://graph.facebook.com/v27.0/",
    token_codes: &[190],
    retry_codes: &[1..=2, 4..=4, 17..=17, 32..=32, 613..=613, 80000..=80014],
    fatal_codes: &[
        (
            200,
            "check that the token may manage the audiences of `account_id`",
        ),
        (
            1870090,
            "accept the Custom Audience terms for the ad account",
        ),
        (
            1713230,
            "the audience is flagged as sensitive: review it in Ads Manager",
        ),
        (1487366, "the audience was deleted: create a new sync"),
        (
            2650,
            "the audience cannot be updated: check its status in Ads Manager",
        ),
    ],
    read_reply,
    token_request: |http, request| {
        http.get("oauth/access_token").query(&[
            ("grant_type", "fb_exchange_token"),
            ("client_id", request.client_id),
            ("client_secret", request.client_secret),
            ("set_token_expires_in_60_days", "true"),
            ("fb_exchange_token", request.refresh_token),
        ])
    },
    // Meta has no refresh token: each access token is exchanged for the next.
    read_tokens: |data| {
        let mut tokens = IssuedTokens::from_json(data, "expires_in")?;
        tokens.refresh = Some(tokens.access.clone());
        Ok(tokens)
    },
};

fn read_reply(platform: &Platform, reply: &Reply) -> Result<Coded, ChannelError> {
    let body = reply.json()?;
    let error = &body["error"];
    let subcode = error["error_subcode"].as_i64();
    let subcode = subcode.filter(|code| platform.knows(*code));
    match subcode.or(error["code"].as_i64()) {
        Some(code) if error["is_transient"] == true => Err(platform.busy(code)),
        Some(0) => Err(platform.error(0)),
        Some(code) => Ok((code, Value::Null)),
        None => reply.check_status().map(|()| (0, body)),
    }
}

struct MetaAds {
    account: AdAccount,
    /// The path of the account's audiences.
    audiences_path: String,
    is_phone: bool,
    country_code: Option<u64>,
}

fn open(settings: &Settings<'_>) -> Result<Arc<dyn Channel>, ChannelError> {
    Ok(Arc::new(MetaAds {
        account: AdAccount::open(&META, settings, ACCESS_TOKEN)?,
        audiences_path: format!("act_{}/customaudiences", settings.text("account_id")?),
        is_phone: settings.text("id_type")? == "phone",
        country_code: settings.integer("country_code").filter(|code| *code > 0),
    }))
}

impl MetaAds {
    /// The form goes in the body, also for DELETE: a URL has room for only a few hundred hashes.
    async fn write(
        &self,
        method: Method,
        path: &str,
        form: &[(&str, &str)],
    ) -> Result<Value, ChannelError> {
        let build = |http: &Http, token: &str| {
            let request = http.request(method.clone(), path).form(form);
            request.query(&[("access_token", token)])
        };
        self.account.call(&build).await
    }

    async fn audiences(&self, after: Option<&str>) -> Result<Value, ChannelError> {
        let mut query = vec![("fields", "id,name"), ("limit", "100")];
        query.extend(after.map(|cursor| ("after", cursor)));
        let build = |http: &Http, token: &str| {
            let request = http.get(&self.audiences_path).query(&query);
            request.query(&[("access_token", token)])
        };
        self.account.read(&build).await
    }

    async fn upload(
        &self,
        method: Method,
        audience: &str,
        members: &[Member],
    ) -> Result<(), ChannelError> {
        if members.is_empty() {
            return Ok(());
        }
        // A normalized phone number has a `+`, which Meta's form omits.
        let (schema, skipped) = if self.is_phone {
            ("PHONE", 1)
        } else {
            ("EMAIL", 0)
        };
        let rows: Vec<_> = members
            .iter()
            .map(|member| {
                [sha256_hex(
                    member.address.as_bytes().get(skipped..).unwrap_or_default(),
                )]
            })
            .collect();
        // Each request is a session of its own, so that a repeat does not depend on earlier ones.
        let session = json!({
            "session_id": (rand::random::<u64>() >> 12) + 1,
            "batch_seq": 1,
            "last_batch_flag": true,
            "estimated_num_total": rows.len(),
        });
        let payload = json!({"schema": [schema], "data": rows}).to_string();
        let session = session.to_string();
        let form = [("payload", payload.as_str()), ("session", session.as_str())];
        let path = format!("{audience}/users");
        self.write(method, &path, &form).await.map(drop)
    }

    async fn find_or_create(&self, name: &str) -> Result<String, ChannelError> {
        let id = |audience: &Value| scalar(&audience["id"]).ok_or_else(|| META.lacks("id"));
        let mut after = None;
        for _ in 0..MAX_PAGES {
            let page = self.audiences(after.as_deref()).await?;
            if let Some(audience) = items(&page["data"]).iter().find(|a| a["name"] == name) {
                return id(audience);
            }
            // The last page has a cursor too, but no link to a next page.
            if page["paging"]["next"].is_null() {
                break;
            }
            after = scalar(&page["paging"]["cursors"]["after"]);
        }
        let form = [
            ("name", name),
            ("subtype", "CUSTOM"),
            ("customer_file_source", "USER_PROVIDED_ONLY"),
        ];
        id(&self
            .write(Method::POST, &self.audiences_path, &form)
            .await?)
    }

    async fn change(&self, set: &str, change: &SetChange) -> Result<SetChanged, ChannelError> {
        self.upload(Method::DELETE, set, &change.remove).await?;
        self.upload(Method::POST, set, &change.add).await?;
        Ok(SetChanged::default())
    }
}

#[async_trait]
impl Channel for MetaAds {
    fn limits(&self) -> Limits {
        Limits {
            people_per_call: 10_000,
            concurrent_calls: 1,
            ..Limits::default()
        }
    }

    fn normalize(&self, address: &str) -> Option<String> {
        if self.is_phone {
            international_phone(address, self.country_code)
        } else {
            email(address)
        }
    }

    async fn test(&self) -> Result<(), ChannelError> {
        self.audiences(None).await.map(drop)
    }

    async fn prepare_set(&self, name: &str) -> Result<String, ChannelError> {
        self.account.conclude(self.find_or_create(name).await)
    }

    async fn change_set(&self, set: &str, change: &SetChange) -> Result<SetChanged, ChannelError> {
        self.account.conclude(self.change(set, change).await)
    }
}
