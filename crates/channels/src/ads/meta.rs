//! The kind `meta_ads`: a custom audience of SHA-256 hashes.

use std::sync::Arc;

use async_trait::async_trait;
use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};

use super::{
    identifier::{email, international_phone},
    platform::{ACCESS_TOKEN, MAX_PAGES, Platform, REPLACE_TOKEN},
};
use crate::{
    AddressType, Channel, ChannelError, FieldInfo, FieldType, KindInfo, Limits, Member, Mode,
    Secret, SetChange, SetChanged,
    http::Http,
    settings::{Settings, scalar},
    signature::sha256_hex,
    wechat::api::items,
};

pub(crate) static KIND: KindInfo = KindInfo {
    name: "meta_ads",
    title: "Meta custom audience",
    mode: Mode::Sync,
    address: AddressType::ServiceId,
    settings: &[
        FieldInfo::new("account_id", "ID of the ad account, without `act_`")
            .of_type(FieldType::Integer)
            .required(),
        ACCESS_TOKEN,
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
    retry_codes: &[1, 2, 4, 17, 80003],
    fatal_codes: &[
        (190, REPLACE_TOKEN),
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
};

struct MetaAds {
    http: Http,
    /// The path of the account's audiences.
    audiences_path: String,
    token: Secret,
    is_phone: bool,
    country_code: Option<u64>,
}

fn open(settings: &Settings<'_>) -> Result<Arc<dyn Channel>, ChannelError> {
    Ok(Arc::new(MetaAds {
        http: Http::vendor(settings, "https://graph.facebook.com/v27.0/")?,
        audiences_path: format!("act_{}/customaudiences", settings.text("account_id")?),
        token: settings.secret(ACCESS_TOKEN.name)?,
        is_phone: settings.text("id_type")? == "phone",
        country_code: settings.integer("country_code").filter(|code| *code > 0),
    }))
}

impl MetaAds {
    async fn call(&self, request: RequestBuilder) -> Result<Value, ChannelError> {
        let reply = self
            .http
            .call(request.query(&[("access_token", self.token.expose())]))
            .await?;
        let body = reply.json()?;
        let subcode = body["error"]["error_subcode"]
            .as_i64()
            .filter(|code| META.knows(*code));
        match subcode.or(body["error"]["code"].as_i64()) {
            Some(code) => Err(META.error(code)),
            None => reply.check_status().map(|()| body),
        }
    }

    async fn audiences(&self, after: Option<&str>) -> Result<Value, ChannelError> {
        let mut query = vec![("fields", "id,name"), ("limit", "100")];
        query.extend(after.map(|cursor| ("after", cursor)));
        let request = self.http.get(&self.audiences_path).query(&query);
        self.call(request).await.map_err(ChannelError::repeatable)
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
        let payload = json!({"schema": [schema], "data": rows});
        let form = [
            ("payload", payload.to_string()),
            ("session", session.to_string()),
        ];
        let request = self
            .http
            .request(method, &format!("{audience}/users"))
            .form(&form);
        self.call(request).await.map(drop)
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
            .call(self.http.post(&self.audiences_path).form(&form))
            .await?)
    }

    async fn change_set(&self, set: &str, change: &SetChange) -> Result<SetChanged, ChannelError> {
        self.upload(Method::DELETE, set, &change.remove).await?;
        self.upload(Method::POST, set, &change.add).await?;
        Ok(SetChanged::default())
    }
}
