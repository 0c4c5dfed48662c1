//! The kind `tencent_ads`: a customer file audience, changed by uploading files of MD5 hashes.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use async_trait::async_trait;
use reqwest::{
    RequestBuilder,
    multipart::{Form, Part},
};
use serde_json::{Value, json};
use tokio::sync::Mutex;

use super::{
    account::{ACCESS_TOKEN, AdAccount},
    archive::compress,
    identifier::{ID_TYPE, IdType, md5_hex},
    platform::{AUTHORIZE_AGAIN, MAX_PAGES, Platform, check_name},
};
use crate::{
    AddressType, Channel, ChannelError, FieldInfo, FieldType, KindInfo, Limits, Medium, Mode,
    SetChange, SetChanged, SyncSummary,
    http::Http,
    oauth::{CLIENT_ID, CLIENT_SECRET, IssuedTokens, REFRESH_TOKEN},
    settings::{Settings, scalar},
    wechat::api::items,
};

pub(crate) static KIND: KindInfo = KindInfo {
    name: "tencent_ads",
    title: "Tencent Ads audience",
    mode: Mode::Sync,
    medium: Medium::All,
    address: AddressType::ServiceId,
    settings: &[
        FieldInfo::new("account_id", "ID of the advertiser")
            .of_type(FieldType::Integer)
            .required(),
        CLIENT_ID.of_type(FieldType::Integer),
        CLIENT_SECRET,
        REFRESH_TOKEN,
        ACCESS_TOKEN,
        ID_TYPE,
        FieldInfo::ENDPOINT,
        FieldInfo::TIMEOUT,
    ],
    content: &[],
    open,
};

static TENCENT: Platform = Platform {
    name: "Tencent Ads",
    url: "https://api.e.qq.com/v3.0/",
    token_codes: &[11000, 11002, 11004],
    retry_codes: &[10000..=10001, 11008..=11008, 11016..=11019, 30000..=30099],
    fatal_codes: &[
        (11010, AUTHORIZE_AGAIN),
        (11012, AUTHORIZE_AGAIN),
        (
            11014,
            "check that the token may manage the audiences of `account_id`",
        ),
    ],
    read_reply: Platform::read_code_and_data,
    // Unlike `oauth/token`, this call also renews the refresh token, which lasts 30 days.
    token_request: |http, request| {
        http.get("../oauth/refresh_token").query(&[
            ("client_id", request.client_id),
            ("client_secret", request.client_secret),
            ("refresh_token", request.refresh_token),
        ])
    },
    read_tokens: |data| IssuedTokens::from_json(data, "access_token_expires_in"),
};

const PAGE_SIZE: usize = 100;
const PROCESSING_DELAY: Duration = Duration::from_secs(600);
/// How often a file that could not be processed is uploaded again before the sync pauses.
const MAX_REPEATS: u32 = 3;

/// A file that is not known to be processed.
struct PendingFile {
    /// The key of the change that it belongs to.
    key: String,
    operation: &'static str,
    archive: Vec<u8>,
    /// `None`: it must be uploaded again.
    id: Option<String>,
    repeats: u32,
}

struct TencentAds {
    account: AdAccount,
    account_id: u64,
    id_type: IdType,
    /// By audience, in the order in which they must take effect.
    pending: Mutex<BTreeMap<String, VecDeque<PendingFile>>>,
}

fn open(settings: &Settings<'_>) -> Result<Arc<dyn Channel>, ChannelError> {
    Ok(Arc::new(TencentAds {
        account: AdAccount::open(&TENCENT, settings, REFRESH_TOKEN)?,
        account_id: settings.integer("account_id").unwrap_or_default(),
        id_type: IdType::of(settings),
        pending: Mutex::default(),
    }))
}

fn authorize(request: RequestBuilder, token: &str) -> RequestBuilder {
    let now = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    request.query(&[
        ("access_token", token.to_owned()),
        ("timestamp", now.as_secs().to_string()),
        ("nonce", hex::encode(rand::random::<[u8; 16]>())),
    ])
}

impl TencentAds {
    async fn get(&self, path: &str, query: &[(&str, String)]) -> Result<Value, ChannelError> {
        let build = |http: &Http, token: &str| {
            let request = http.get(path).query(&[("account_id", self.account_id)]);
            authorize(request.query(query), token)
        };
        self.account.read(&build).await
    }

    /// One page of audiences, counted from 1.
    async fn audiences(&self, page: u64) -> Result<Value, ChannelError> {
        let query = [
            ("page", page.to_string()),
            ("page_size", PAGE_SIZE.to_string()),
            ("fields", json!(["audience_id", "name"]).to_string()),
        ];
        self.get("custom_audiences/get", &query).await
    }

    async fn find_or_create(&self, name: &str) -> Result<String, ChannelError> {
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
        let build = |http: &Http, token: &str| {
            authorize(http.post_json("custom_audiences/add", &body), token)
        };
        id(&self.account.call(&build).await?)
    }

    /// Uploads `file`, unless it has an ID.
    async fn upload(&self, audience: &str, file: &mut PendingFile) -> Result<(), ChannelError> {
        if file.id.is_some() {
            return Ok(());
        }
        let id_type = match self.id_type {
            IdType::Phone => "HASH_MOBILE_PHONE",
            IdType::Idfa => "HASH_IDFA",
            IdType::Imei => "HASH_IMEI",
            IdType::Oaid => "HASH_OAID",
        };
        let build = |http: &Http, token: &str| {
            let part = Part::bytes(file.archive.clone()).file_name("audience.zip");
            let form = Form::new()
                .text("account_id", self.account_id.to_string())
                .text("audience_id", audience.to_owned())
                .text("user_id_type", id_type)
                .text("operation_type", file.operation)
                .part("file", part);
            let request = http.post("custom_audience_files/add").multipart(form);
            authorize(request, token)
        };
        let data = self.account.call(&build).await?;
        let id = scalar(&data["custom_audience_file_id"]);
        file.id = Some(id.ok_or_else(|| TENCENT.lacks("custom_audience_file_id"))?);
        Ok(())
    }

    /// A change succeeds only once its files are processed. Until then the caller
    /// keeps it stored and repeats it, so that a failed file is not lost with this client.
    async fn change(&self, set: &str, change: &SetChange) -> Result<SetChanged, ChannelError> {
        self.upload_change(set, change).await?;
        self.confirm_files(set).await?;
        Ok(SetChanged::default())
    }

    /// Uploads the files of a change, except those that an earlier attempt has uploaded.
    async fn upload_change(&self, set: &str, change: &SetChange) -> Result<(), ChannelError> {
        let mut pending = self.pending.lock().await;
        let files = pending.entry(set.to_owned()).or_default();
        for file in files.iter_mut() {
            self.upload(set, file).await?;
        }
        let operations = [("REDUCE", &change.remove), ("APPEND", &change.add)];
        let last = files.back().filter(|file| file.key == change.key);
        let last = last.and_then(|file| operations.iter().position(|one| one.0 == file.operation));
        for &(operation, members) in &operations[last.map_or(0, |last| last + 1)..] {
            if members.is_empty() {
                continue;
            }
            let ids = Vec::from_iter(members.iter().map(|member| member.address.clone()));
            let line = |id: &String| md5_hex(id.as_bytes()) + "\n";
            let mut file = PendingFile {
                key: change.key.clone(),
                operation,
                archive: compress(move || ids.iter().map(line).collect()).await?,
                id: None,
                repeats: 0,
            };
            self.upload(set, &mut file).await?;
            files.push_back(file);
        }
        Ok(())
    }

    /// The `process_status` of a file; null if the file is not listed.
    async fn file_status(&self, audience: &str, id: String) -> Result<Value, ChannelError> {
        let query = [
            ("audience_id", audience.to_owned()),
            ("custom_audience_file_id", id),
            ("fields", json!(["process_status"]).to_string()),
        ];
        let data = self.get("custom_audience_files/get", &query).await?;
        Ok(data["list"][0]["process_status"].clone())
    }

    /// Succeeds once all files are processed. After a file has failed, it and all later ones are
    /// uploaded again, because they can concern the same members.
    async fn confirm_files(&self, set: &str) -> Result<(), ChannelError> {
        let mut pending = self.pending.lock().await;
        let files = pending.entry(set.to_owned()).or_default();
        while let Some(id) = files.front().and_then(|file| file.id.clone()) {
            match self.file_status(set, id).await?.as_str() {
                Some("SUCCESS") => drop(files.pop_front()),
                Some("ERROR") if files[0].repeats == MAX_REPEATS => {
                    return Err(ChannelError::Fatal(
                        "Tencent Ads could not process a file, so the audience lacks its changes: \
                         sync to another `set`"
                            .into(),
                    ));
                }
                Some("ERROR") => {
                    files[0].repeats += 1;
                    files.iter_mut().for_each(|file| file.id = None);
                }
                _ => break,
            }
        }
        if files.is_empty() {
            return Ok(());
        }
        for file in files.iter_mut() {
            self.upload(set, file).await?;
        }
        let reason = "Tencent Ads is still processing the uploaded files";
        Err(ChannelError::retry_after(PROCESSING_DELAY, reason))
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
        self.account.conclude(self.find_or_create(name).await)
    }

    async fn change_set(&self, set: &str, change: &SetChange) -> Result<SetChanged, ChannelError> {
        self.account.conclude(self.change(set, change).await)
    }

    async fn finish_sync(&self, set: &str, _summary: &SyncSummary) -> Result<(), ChannelError> {
        self.account.conclude(self.confirm_files(set).await)
    }
}
