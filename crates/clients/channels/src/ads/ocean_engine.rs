//! The kind `ocean_engine`: a DMP data source, whose changes count once its audience is published.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use async_trait::async_trait;
use parking_lot::Mutex;
use reqwest::multipart::{Form, Part};
use serde_json::{Value, json};

use super::{
    account::{ACCESS_TOKEN, AdAccount},
    archive::compress,
    identifier::{ID_TYPE, IdType, md5_hex},
    ocean_file,
    ocean_log::{ADD, DONE, FAILED, REMOVE, updates_to_repeat},
    platform::{AUTHORIZE_AGAIN, Coded, MAX_PAGES, Platform, check_name},
};
use crate::{
    AddressType, Channel, ChannelError, FieldInfo, FieldType, KindInfo, Limits, Medium, Mode, Rate,
    SetChange, SetChanged, SyncSummary,
    http::Http,
    oauth::{CLIENT_ID, CLIENT_SECRET, IssuedTokens, REFRESH_TOKEN},
    settings::{Settings, scalar},
    wechat::api::items,
};

pub(crate) static KIND: KindInfo = KindInfo {
    name: "ocean_engine",
    title: "Ocean Engine audience",
    mode: Mode::Sync,
    medium: Medium::All,
    address: AddressType::ServiceId,
    settings: &[
        FieldInfo::new("advertiser_id", "ID of the advertiser")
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

static OCEAN: Platform = Platform {
    name: "Ocean Engine",
    url: "https://api.oceanengine.com/open_api/2/dmp/",
    token_codes: &[40102, 40105],
    retry_codes: &[40100..=40100, 40110..=40110, 40130..=40130, 50000..=50000],
    fatal_codes: &[(40103, AUTHORIZE_AGAIN), (40107, AUTHORIZE_AGAIN)],
    read_reply: Platform::read_code_and_data,
    token_request: |http, request| {
        let body = json!({
            "app_id": request.client_id.parse::<u64>().unwrap_or_default(),
            "secret": request.client_secret,
            "grant_type": "refresh_token",
            "refresh_token": request.refresh_token,
        });
        http.post_json("../../oauth2/refresh_token/", &body)
    },
    read_tokens: |data| IssuedTokens::from_json(data, "expires_in"),
};

const TOKEN_HEADER: &str = "Access-Token";
const PAGE_SIZE: u64 = 100;
/// A data source cannot be created without a file. The hash of this text matches no person.
const PLACEHOLDER_ID: &str = "tagma-placeholder";
const PROCESSING_DELAY: Duration = Duration::from_secs(20 * 60);
const PUBLISH_DELAY: Duration = Duration::from_secs(3_600);
/// How often failed updates are submitted again before the sync pauses.
const MAX_REPEATS: u32 = 4;
/// The wait after a repeat is rejected. [`MAX_REPEATS`] of them outlast the daily limit.
const REJECTED_REPEAT_DELAY: Duration = Duration::from_secs(9 * 3_600);

struct OceanEngine {
    account: AdAccount,
    advertiser_id: u64,
    id_type: IdType,
    /// By data source: how often its failed updates were repeated without success.
    repeats: Mutex<BTreeMap<String, u32>>,
}

fn open(settings: &Settings<'_>) -> Result<Arc<dyn Channel>, ChannelError> {
    Ok(Arc::new(OceanEngine {
        account: AdAccount::open(&OCEAN, settings, REFRESH_TOKEN)?,
        advertiser_id: settings.integer("advertiser_id").unwrap_or_default(),
        id_type: IdType::of(settings),
        repeats: Mutex::default(),
    }))
}

fn still_processing() -> ChannelError {
    ChannelError::retry_after(
        PROCESSING_DELAY,
        "Ocean Engine is still processing the data source",
    )
}

/// The fields by which a request names uploaded files.
fn files(paths: Value) -> Value {
    json!({"data_format": 0, "file_storage_type": 0, "file_paths": paths})
}

impl OceanEngine {
    async fn get(&self, path: &str, query: &[(&str, String)]) -> Result<Value, ChannelError> {
        let build = |http: &Http, token: &str| {
            let request = http.get(path).header(TOKEN_HEADER, token).query(query);
            request.query(&[("advertiser_id", self.advertiser_id)])
        };
        self.account.read(&build).await
    }

    async fn post_for_code(&self, path: &str, mut body: Value) -> Result<Coded, ChannelError> {
        body["advertiser_id"] = self.advertiser_id.into();
        let build =
            |http: &Http, token: &str| http.post_json(path, &body).header(TOKEN_HEADER, token);
        self.account.call_for_code(&build).await
    }

    async fn post(&self, path: &str, body: Value) -> Result<Value, ChannelError> {
        match self.post_for_code(path, body).await? {
            (0, data) => Ok(data),
            (code, _) => Err(OCEAN.error(code)),
        }
    }

    /// One page of audiences, counted from 0.
    async fn audiences(&self, page: u64) -> Result<Value, ChannelError> {
        let query = [
            ("select_type", 0),
            ("offset", page * PAGE_SIZE),
            ("limit", PAGE_SIZE),
        ];
        self.get(
            "custom_audience/select/",
            &query.map(|(key, n)| (key, n.to_string())),
        )
        .await
    }

    /// The data source `id`, or `Retry` until its first file is processed.
    async fn ready_source(&self, id: &str) -> Result<Value, ChannelError> {
        let query = [("data_source_id_list", json!([id]).to_string())];
        let data = self.get("data_source/read/", &query).await?;
        let problem = match items(&data["data_list"]).first() {
            Some(source) if source["status"] == DONE => return Ok(source.clone()),
            Some(source) if source["status"] == FAILED => "could not be processed",
            Some(_) => return Err(still_processing()),
            None => "was deleted",
        };
        Err(ChannelError::Fatal(
            format!("the Ocean Engine data source {problem}: create a new sync").into(),
        ))
    }

    /// Uploads the hashes of `ids`, and returns a list with the path of the file.
    async fn upload(&self, ids: Vec<String>) -> Result<Value, ChannelError> {
        let id_type = self.id_type;
        let file = compress(move || ocean_file::encode(id_type, &ids)).await?;
        let build = |http: &Http, token: &str| {
            let form = Form::new()
                .text("advertiser_id", self.advertiser_id.to_string())
                .text("file_signature", md5_hex(&file))
                .part("file", Part::bytes(file.clone()).file_name("audience.zip"));
            let request = http.post("data_source/file/upload/").multipart(form);
            request.header(TOKEN_HEADER, token)
        };
        let data = self.account.call(&build).await?;
        let path = data["file_path"].as_str();
        Ok(json!([path.ok_or_else(|| OCEAN.lacks("file_path"))?]))
    }

    async fn update(&self, set: &str, operation: Value, paths: Value) -> Result<(), ChannelError> {
        let mut body = files(paths);
        body["data_source_id"] = set.into();
        body["operation_type"] = operation;
        self.post("data_source/update/", body).await.map(drop)
    }

    /// A data source is listed only once it is processed. An earlier repeat leaves an empty one.
    async fn find_or_create(&self, name: &str) -> Result<String, ChannelError> {
        check_name(name.chars().count(), 30, "characters")?;
        let id = |source: &Value| scalar(&source["data_source_id"]).filter(|id| !id.is_empty());
        for page in 0..MAX_PAGES {
            let page = self.audiences(page).await?;
            let list = items(&page["custom_audience_list"]);
            if let Some(id) = list
                .iter()
                .filter(|a| a["name"] == name && a["isdel"] != 1)
                .find_map(id)
            {
                return Ok(id);
            }
            if (list.len() as u64) < PAGE_SIZE {
                break;
            }
        }
        let mut body = files(self.upload(vec![PLACEHOLDER_ID.to_owned()]).await?);
        body["data_source_name"] = name.into();
        let source = self.post("data_source/create/", body).await?;
        id(&source).ok_or_else(|| OCEAN.lacks("data_source_id"))
    }

    async fn change(&self, set: &str, change: &SetChange) -> Result<SetChanged, ChannelError> {
        self.ready_source(set).await?;
        for (operation, members) in [(REMOVE, &change.remove), (ADD, &change.add)] {
            if !members.is_empty() {
                let ids = Vec::from_iter(members.iter().map(|member| member.address.clone()));
                let paths = self.upload(ids).await?;
                self.update(set, operation.into(), paths).await?;
            }
        }
        Ok(SetChanged::default())
    }

    /// Succeeds once all updates of `source` are in effect, and repeats those that are not.
    async fn confirm_updates(&self, set: &str, source: &Value) -> Result<(), ChannelError> {
        let updates = updates_to_repeat(items(&source["change_logs"]));
        let updates = updates.ok_or_else(still_processing)?;
        if updates.is_empty() {
            self.repeats.lock().remove(set);
            return Ok(());
        }
        let problem = "Ocean Engine could not process an update of the data source";
        if self.repeats.lock().get(set) == Some(&MAX_REPEATS) {
            return Err(ChannelError::Fatal(
                format!(
                    "{problem}, so the audience is not current: resume to try again, or sync to \
                 another `set`"
                )
                .into(),
            ));
        }
        let mut delay = PROCESSING_DELAY;
        for update in updates {
            let (action, paths) = (update["action"].clone(), update["file_paths"].clone());
            match self.update(set, action, paths).await {
                Err(ChannelError::Rejected(_)) => {
                    delay = REJECTED_REPEAT_DELAY;
                    break;
                }
                result => result?,
            }
        }
        *self.repeats.lock().entry(set.to_owned()).or_default() += 1;
        let reason = format!("{problem}, which is submitted again");
        Err(ChannelError::retry_after(delay, reason))
    }

    async fn publish(&self, set: &str) -> Result<(), ChannelError> {
        let source = self.ready_source(set).await?;
        self.confirm_updates(set, &source).await?;
        let audience = &source["default_audience"];
        let id = audience["custom_audience_id"].as_u64();
        let id = id.ok_or_else(still_processing)?;
        let status = audience["delivery_status"].as_str().unwrap_or_default();
        if status.ends_with("_NEED_PUSH") || status.ends_with("_UNAVAILABLE") {
            let body =
                json!({"custom_audience_id": id, "target_advertiser_ids": [self.advertiser_id]});
            self.post("custom_audience/push_v2/", body).await?;
        }
        let body = json!({"custom_audience_id": id});
        match self.post_for_code("custom_audience/publish/", body).await? {
            (0, _) => Ok(()),
            (code, _) if OCEAN.knows(code) => Err(OCEAN.error(code)),
            // The code for publishing too often is not documented.
            (code, _) => Err(ChannelError::retry_after(
                PUBLISH_DELAY,
                format!("Ocean Engine error {code}: an audience can be published once in 24 hours"),
            )),
        }
    }
}

#[async_trait]
impl Channel for OceanEngine {
    fn limits(&self) -> Limits {
        Limits {
            people_per_call: 200_000,
            concurrent_calls: 1,
            // A data source allows 50 updates a day, and a change makes up to two.
            rates: vec![Rate {
                calls: 25,
                per: Duration::from_secs(86_400),
            }],
            ..Limits::default()
        }
    }

    fn normalize(&self, address: &str) -> Option<String> {
        self.id_type.normalize(address)
    }

    async fn test(&self) -> Result<(), ChannelError> {
        self.audiences(0).await.map(drop)
    }

    async fn prepare_set(&self, name: &str) -> Result<String, ChannelError> {
        self.account.conclude(self.find_or_create(name).await)
    }

    async fn change_set(&self, set: &str, change: &SetChange) -> Result<SetChanged, ChannelError> {
        self.account.conclude(self.change(set, change).await)
    }

    async fn finish_sync(&self, set: &str, _summary: &SyncSummary) -> Result<(), ChannelError> {
        self.account.conclude(self.publish(set).await)
    }
}
