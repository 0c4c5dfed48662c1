//! The kind `tencent_ads`: a customer file audience, changed by uploading files of MD5 hashes.

use std::{
    sync::Arc,
    time::{SystemTime, UNIX_EPOCH},
};

use async_trait::async_trait;
use reqwest::{
    RequestBuilder,
    multipart::{Form, Part},
};
use serde_json::{Value, json};

use super::{
    identifier::{ID_TYPE, IdType, md5_hex},
    platform::{ACCESS_TOKEN, MAX_PAGES, Platform, REPLACE_TOKEN, check_name},
};
use crate::{
    AddressType, Channel, ChannelError, FieldInfo, FieldType, KindInfo, Limits, Member, Mode,
    Secret, SetChange, SetChanged,
    http::Http,
    settings::{Settings, scalar},
    wechat::api::items,
};

pub(crate) static KIND: KindInfo = KindInfo {
    name: "tencent_ads",
    title: "Tencent Ads audience",
    mode: Mode::Sync,
    address: AddressType::ServiceId,
    settings: &[
        FieldInfo::new("account_id", "ID of the advertiser")
            .of_type(FieldType::Integer)
            .required(),
        ACCESS_TOKEN,
        ID_TYPE,
        FieldInfo::ENDPOINT,
        FieldInfo::TIMEOUT,
    ],
    content: &[],
    open,
};

const CHECK_ACCESS: &str = "check that the token may manage the audiences of `account_id`";

static TENCENT: Platform = Platform {
    name: "Tencent Ads",
    retry_codes: &[10000, 11016, 11017, 11018, 11019],
    fatal_codes: &[
        (11000, REPLACE_TOKEN),
        (11002, REPLACE_TOKEN),
        (11012, CHECK_ACCESS),
        (11014, CHECK_ACCESS),
    ],
};

const PAGE_SIZE: usize = 100;

struct TencentAds {
    http: Http,
    account_id: u64,
    token: Secret,
    id_type: IdType,
}

fn open(settings: &Settings<'_>) -> Result<Arc<dyn Channel>, ChannelError> {
    Ok(Arc::new(TencentAds {
        http: Http::vendor(settings, "https://api.e.qq.com/v3.0/")?,
        account_id: settings.integer("account_id").unwrap_or_default(),
        token: settings.secret(ACCESS_TOKEN.name)?,
        id_type: IdType::of(settings),
    }))
}

impl TencentAds {
    async fn call(&self, request: RequestBuilder) -> Result<Value, ChannelError> {
        let now = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default();
        let request = request.query(&[
            ("access_token", self.token.expose().to_owned()),
            ("timestamp", now.as_secs().to_string()),
            ("nonce", hex::encode(rand::random::<[u8; 16]>())),
        ]);
        TENCENT.call(&self.http, request).await
    }

    /// One page of audiences, counted from 1.
    async fn audiences(&self, page: u64) -> Result<Value, ChannelError> {
        let request = self.http.get("custom_audiences/get").query(&[
            ("account_id", self.account_id.to_string()),
            ("page", page.to_string()),
            ("page_size", PAGE_SIZE.to_string()),
            ("fields", json!(["audience_id", "name"]).to_string()),
        ]);
        self.call(request).await.map_err(ChannelError::repeatable)
    }

    async fn upload(
        &self,
        audience: &str,
        operation: &'static str,
        members: &[Member],
    ) -> Result<(), ChannelError> {
        if members.is_empty() {
            return Ok(());
        }
        let file: String = members
            .iter()
            .map(|m| md5_hex(m.address.as_bytes()) + "\n")
            .collect();
        let id_type = match self.id_type {
            IdType::Phone => "HASH_MOBILE_PHONE",
            IdType::Idfa => "HASH_IDFA",
            IdType::Imei => "HASH_IMEI",
            IdType::Oaid => "HASH_OAID",
        };
        let form = Form::new()
            .text("account_id", self.account_id.to_string())
            .text("audience_id", audience.to_owned())
            .text("user_id_type", id_type)
            .text("operation_type", operation)
            .part(
                "file",
                Part::bytes(file.into_bytes()).file_name("audience.txt"),
            );
        self.call(self.http.post("custom_audience_files/add").multipart(form))
            .await
            .map(drop)
    }
}

#[async_trait]
impl Channel for TencentAds {
    fn limits(&self) -> Limits {
        Limits {
            people_per_call: 100_000,
            concurrent_calls: 1,
            ..Limits::default()
        }
    }

    fn normalize(&self, address: &str) -> Option<String> {
        self.id_type.normalize(address)
    }

    async fn test(&self) -> Result<(), ChannelError> {
        self.audiences(1).await.map(drop)
    }

    async fn prepare_set(&self, name: &str) -> Result<String, ChannelError> {
        check_name(name.len(), 32, "bytes")?;
        let id = |audience: &Value| {
            scalar(&audience["audience_id"]).ok_or_else(|| TENCENT.lacks("audience_id"))
        };
        for page in 1..=MAX_PAGES {
            let page = self.audiences(page).await?;
            let list = items(&page["list"]);
            if let Some(audience) = list.iter().find(|audience| audience["name"] == name) {
                return id(audience);
            }
            if list.len() < PAGE_SIZE {
                break;
            }
        }
        let body = json!({"account_id": self.account_id, "name": name, "type": "CUSTOMER_FILE"});
        id(&self
            .call(self.http.post_json("custom_audiences/add", &body))
            .await?)
    }

    async fn change_set(&self, set: &str, change: &SetChange) -> Result<SetChanged, ChannelError> {
        self.upload(set, "REDUCE", &change.remove).await?;
        self.upload(set, "APPEND", &change.add).await?;
        Ok(SetChanged::default())
    }
}
