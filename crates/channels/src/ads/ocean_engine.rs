//! The kind `ocean_engine`: a DMP data source, whose changes count once its audience is published.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use reqwest::{
    RequestBuilder,
    multipart::{Form, Part},
};
use serde_json::{Value, json};

use super::{
    identifier::{ID_TYPE, IdType, md5_hex},
    ocean_file,
    platform::{ACCESS_TOKEN, MAX_PAGES, Platform, REPLACE_TOKEN, check_name},
};
use crate::{
    AddressType, Channel, ChannelError, FieldInfo, FieldType, KindInfo, Limits, Mode, Rate, Secret,
    SetChange, SetChanged, SyncSummary,
    http::Http,
    settings::{Settings, scalar},
    wechat::api::items,
};

pub(crate) static KIND: KindInfo = KindInfo {
    name: "ocean_engine",
    title: "Ocean Engine audience",
    mode: Mode::Sync,
    address: AddressType::ServiceId,
    settings: &[
        FieldInfo::new("advertiser_id", "ID of the advertiser")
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

static OCEAN: Platform = Platform {
    name: "Ocean Engine",
    retry_codes: &[40100],
    fatal_codes: &[(40102, REPLACE_TOKEN), (40105, REPLACE_TOKEN)],
};

const PAGE_SIZE: u64 = 100;
/// A data source cannot be created without a file. The hash of this text matches no person.
const PLACEHOLDER_ID: &str = "tagma-placeholder";
const PROCESSING_DELAY: Duration = Duration::from_secs(20 * 60);
const PUBLISH_DELAY: Duration = Duration::from_secs(3_600);
/// The `status` of a data source or an update that has been processed.
const DONE: i64 = 2;
const ADD: u8 = 1;
const REMOVE: u8 = 2;

struct OceanEngine {
    http: Http,
    advertiser_id: u64,
    token: Secret,
    id_type: IdType,
}

fn open(settings: &Settings<'_>) -> Result<Arc<dyn Channel>, ChannelError> {
    Ok(Arc::new(OceanEngine {
        http: Http::vendor(settings, "https://ad.oceanengine.com/open_api/2/dmp/")?,
        advertiser_id: settings.integer("advertiser_id").unwrap_or_default(),
        token: settings.secret(ACCESS_TOKEN.name)?,
        id_type: IdType::of(settings),
    }))
}

fn still_processing() -> ChannelError {
    ChannelError::retry_after(
        PROCESSING_DELAY,
        "Ocean Engine is still processing the data source",
    )
}

impl OceanEngine {
    fn authorize(&self, request: RequestBuilder) -> RequestBuilder {
        request.header("Access-Token", self.token.expose())
    }

    async fn get(&self, path: &str, query: &[(&str, String)]) -> Result<Value, ChannelError> {
        let request = self
            .http
            .get(path)
            .query(&[("advertiser_id", self.advertiser_id)]);
        let request = self.authorize(request.query(query));
        OCEAN
            .call(&self.http, request)
            .await
            .map_err(ChannelError::repeatable)
    }

    fn post(&self, path: &str, mut body: Value) -> RequestBuilder {
        body["advertiser_id"] = self.advertiser_id.into();
        self.authorize(self.http.post_json(path, &body))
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
        match items(&self.get("data_source/read/", &query).await?["data_list"]).first() {
            Some(source) if source["status"] == DONE => Ok(source.clone()),
            Some(_) => Err(still_processing()),
            None => Err(ChannelError::Fatal(
                "the Ocean Engine data source was deleted: create a new sync".to_owned(),
            )),
        }
    }

    /// Uploads the hashes of `ids`, and returns the fields by which a request names the file.
    async fn upload(&self, ids: Vec<String>) -> Result<Value, ChannelError> {
        let id_type = self.id_type;
        let encoded = tokio::task::spawn_blocking(move || ocean_file::encode(id_type, &ids)).await;
        let Ok(Ok(file)) = encoded else {
            return Err(ChannelError::retry("cannot compress the audience file"));
        };
        let form = Form::new()
            .text("advertiser_id", self.advertiser_id.to_string())
            .text("file_signature", md5_hex(&file))
            .part("file", Part::bytes(file).file_name("audience.zip"));
        let request = self.authorize(self.http.post("data_source/file/upload/").multipart(form));
        let data = OCEAN.call(&self.http, request).await?;
        let path = data["file_path"]
            .as_str()
            .ok_or_else(|| OCEAN.lacks("file_path"))?;
        Ok(json!({"data_format": 0, "file_storage_type": 0, "file_paths": [path]}))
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

    /// A data source is listed only once it is processed. An earlier repeat leaves an empty one.
    async fn prepare_set(&self, name: &str) -> Result<String, ChannelError> {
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
        let mut body = self.upload(vec![PLACEHOLDER_ID.to_owned()]).await?;
        body["data_source_name"] = name.into();
        let source = OCEAN
            .call(&self.http, self.post("data_source/create/", body))
            .await?;
        id(&source).ok_or_else(|| OCEAN.lacks("data_source_id"))
    }

    async fn change_set(&self, set: &str, change: &SetChange) -> Result<SetChanged, ChannelError> {
        self.ready_source(set).await?;
        for (operation, members) in [(REMOVE, &change.remove), (ADD, &change.add)] {
            if members.is_empty() {
                continue;
            }
            let ids = members
                .iter()
                .map(|member| member.address.clone())
                .collect();
            let mut body = self.upload(ids).await?;
            body["data_source_id"] = set.into();
            body["operation_type"] = operation.into();
            OCEAN
                .call(&self.http, self.post("data_source/update/", body))
                .await?;
        }
        Ok(SetChanged::default())
    }

    async fn finish_sync(&self, set: &str, _summary: &SyncSummary) -> Result<(), ChannelError> {
        let source = self.ready_source(set).await?;
        let is_pending = items(&source["change_logs"])
            .iter()
            .any(|update| update["status"].as_i64().unwrap_or(0) < DONE);
        let audience = &source["default_audience"];
        let id = audience["custom_audience_id"]
            .as_u64()
            .filter(|_| !is_pending);
        let id = id.ok_or_else(still_processing)?;
        let status = audience["delivery_status"].as_str().unwrap_or_default();
        if status.ends_with("_NEED_PUSH") || status.ends_with("_UNAVAILABLE") {
            let body =
                json!({"custom_audience_id": id, "target_advertiser_ids": [self.advertiser_id]});
            OCEAN
                .call(&self.http, self.post("custom_audience/push_v2/", body))
                .await?;
        }
        let request = self.post(
            "custom_audience/publish/",
            json!({"custom_audience_id": id}),
        );
        match OCEAN.call_for_code(&self.http, request).await? {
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
