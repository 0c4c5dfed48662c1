//! The `files` kind: the changes of a set as numbered CSV files, in a directory or a bucket.
//!
//! | Key | Content |
//! | --- | --- |
//! | `SET/changes/NUMBER-KEY.csv` | `change,oneid,address`; `change` is `add` or `remove` |
//! | `SET/manifest.json` | The files of all finished runs in order, and the number of members |
//!
//! A purge drops the `add` lines of erased people, and empties the address in their `remove` lines.

use std::{collections::HashMap, path::PathBuf, sync::Arc, time::Duration};

use async_trait::async_trait;
use serde_json::json;
use tagma_core::{ErrorKind, spreadsheet::neutralized};
use tagma_store::{BucketOptions, BucketUrl, Credentials, Patience, Store};
use tokio::sync::Mutex;

use super::clock;
use crate::{
    AddressType, Channel, ChannelError, ErasureFilter, FieldInfo, FieldType, FileLocation,
    KindInfo, Limits, Medium, Mode, SetChange, SetChanged, SyncSummary, settings::Settings,
};

pub(crate) static KIND: KindInfo = KindInfo {
    name: "files",
    title: "Files in a directory or bucket",
    mode: Mode::Sync,
    medium: Medium::All,
    address: AddressType::Any,
    settings: &[
        FieldInfo::new(
            "location",
            "A directory, or an s3://, oss:// or cos:// URL, under a file root",
        )
        .required(),
        FieldInfo::new("access_key_id", "The bucket's access key ID").secret(),
        FieldInfo::new("secret_access_key", "The bucket's secret access key").secret(),
        FieldInfo::new("region", "The bucket's region"),
        FieldInfo::ENDPOINT,
        FieldInfo::new(
            "path_style",
            "The bucket's name goes in the path of URLs, as MinIO expects",
        )
        .of_type(FieldType::Bool),
        FieldInfo::new(
            "raw",
            "Write addresses unchanged, even those that a spreadsheet would evaluate as formulas",
        )
        .of_type(FieldType::Bool),
    ],
    content: &[],
    open,
};

fn open(settings: &Settings<'_>) -> Result<Arc<dyn Channel>, ChannelError> {
    Ok(Arc::new(Files {
        location: FileLocation::new(settings.values, settings.environment)?,
        is_raw: settings.flag("raw").unwrap_or(false),
        last_numbers: Mutex::default(),
    }))
}

/// Opens a bucket with the channel's keys, and never with the coordinator's own credentials.
pub(crate) fn bucket(settings: &Settings<'_>, location: &str) -> Result<Store, ChannelError> {
    settings.environment.check_bucket(location)?;
    let url = location
        .parse::<BucketUrl>()
        .map_err(|e| ChannelError::Invalid(e.to_string().into()))?;
    let region = settings.optional("region");
    let path_style = settings.flag("path_style").unwrap_or(false);
    let endpoint = settings.optional("endpoint");
    // The region becomes part of a host name.
    let is_label = |text: &String| text.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-');
    if !region.as_ref().map_or(endpoint.is_some(), is_label) {
        let rule = "a bucket needs an `endpoint`, or a `region` of letters, digits and hyphens";
        return Err(ChannelError::Invalid(rule.into()));
    }
    let endpoint = endpoint
        .map(|text| settings.environment.check_url(&text))
        .transpose()?;
    if let Some(endpoint) = endpoint.as_ref().filter(|_| !path_style) {
        let host = format!("{}.{}", url.bucket, endpoint.host_str().unwrap_or_default());
        let port = endpoint.port_or_known_default().unwrap_or_default();
        settings.environment.check_host(&host, port)?;
    }
    let options = BucketOptions {
        endpoint: endpoint.map(String::from),
        region,
        path_style,
        allow_http: true,
        credentials: Credentials::Keys {
            id: settings.secret("access_key_id")?.expose().to_owned(),
            secret: settings.secret("secret_access_key")?.expose().to_owned(),
        },
        patience: Patience {
            retries: 2,
            retry_for: Duration::from_secs(30),
            ..Patience::default()
        },
        ..BucketOptions::default()
    };
    Store::open_bucket(&url, &options)
        .map_err(|error| ChannelError::Invalid(error.to_string().into()))
}

struct Files {
    location: FileLocation,
    is_raw: bool,
    /// The number of each set's last file, while it is known.
    last_numbers: Mutex<HashMap<String, u64>>,
}

impl Files {
    /// The store, after checking that the files of `set` stay within the allowed roots.
    async fn store(&self, set: &str) -> Result<&Store, ChannelError> {
        let is_plain = set
            .chars()
            .all(|c| c.is_alphanumeric() || c == '_' || c == '-');
        if !is_plain || !(1..=128).contains(&set.len()) {
            let rule = "a set's name must be 1 to 128 bytes of letters, digits, `_` and `-`";
            return Err(ChannelError::Invalid(rule.into()));
        }
        self.location.store(&format!("{set}/changes")).await
    }
}

pub(crate) async fn open_directory(path: PathBuf) -> Result<Store, ChannelError> {
    let opened = tokio::task::spawn_blocking(move || Store::open_local(&path)).await;
    opened
        .map_err(|_| ChannelError::retry("opening the directory was interrupted"))?
        .map_err(|error| ChannelError::Fatal(tagma_core::error::chain(&error).into()))
}

/// The keys and sizes of the change files of `set`, in order.
async fn change_files(store: &Store, set: &str) -> Result<Vec<(String, u64)>, ChannelError> {
    let mut files = store
        .list(&format!("{set}/changes"))
        .await
        .map_err(classify)?;
    files.retain(|(key, _)| number(key).is_some());
    Ok(files)
}

fn number(key: &str) -> Option<u64> {
    key.strip_suffix(".csv")?
        .rsplit('/')
        .next()?
        .split_once('-')?
        .0
        .parse()
        .ok()
}

/// Omits the error's sources, because a bucket's response can quote the access key.
pub(crate) fn classify(error: tagma_store::Error) -> ChannelError {
    // The bucket client reports a status only in its text.
    let causes = tagma_core::error::chain(&error);
    let has_status = |status: &u16| causes.contains(&format!("status code: {status}"));
    if [400, 401, 403, 404].iter().any(has_status) || causes.contains("redirect") {
        let advice = "check its name, keys, region and endpoint";
        return ChannelError::Fatal(format!("the bucket rejected the request: {advice}").into());
    }
    match error.kind() {
        ErrorKind::Unavailable | ErrorKind::Timeout => ChannelError::retry(error.to_string()),
        _ => ChannelError::Fatal(format!("{error}: check the location and its permissions").into()),
    }
}

fn csv(change: &SetChange, is_raw: bool) -> String {
    let mut text = "change,oneid,address\n".to_owned();
    for (action, members) in [("remove", &change.remove), ("add", &change.add)] {
        for member in members {
            let address = if is_raw {
                member.address.as_str().into()
            } else {
                neutralized(&member.address)
            };
            let address = address.replace('"', "\"\"");
            text += &format!("{action},{},\"{address}\"\n", member.oneid.get());
        }
    }
    text
}

/// A change file without the addresses of erased people. No address has a line break.
fn without_erased(text: &str, is_erased: &ErasureFilter<'_>) -> String {
    let mut kept = String::with_capacity(text.len());
    for line in text.split_inclusive('\n') {
        let mut cells = line.trim_end().splitn(3, ',');
        let (change, oneid) = (cells.next(), cells.next().and_then(|id| id.parse().ok()));
        let quoted = cells.next().unwrap_or_default();
        let address = quoted.get(1..quoted.len().saturating_sub(1));
        let address = address.unwrap_or_default().replace("\"\"", "\"");
        // A leading apostrophe is either part of the address, or neutralizes it.
        let spellings = [
            address.as_str(),
            address.strip_prefix('\'').unwrap_or(&address),
        ];
        match oneid.filter(|oneid| spellings.iter().all(|one| is_erased(*oneid, one))) {
            Some(oneid) if change == Some("remove") => kept += &format!("remove,{oneid},\"\"\n"),
            Some(_) => {}
            None => kept += line,
        }
    }
    kept
}

/// Corrects the sizes in the manifest of `set`, if it has one.
async fn update_sizes(store: &Store, set: &str) -> Result<(), ChannelError> {
    let key = format!("{set}/manifest.json");
    let old = match store.read(&key).await {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        other => other.map_err(classify)?,
    };
    let Ok(old) = serde_json::from_slice::<serde_json::Value>(&old) else {
        return Ok(());
    };
    let sizes: HashMap<String, u64> = HashMap::from_iter(change_files(store, set).await?);
    let mut new = old.clone();
    let files = new.get_mut("files").and_then(|files| files.as_array_mut());
    for file in files.into_iter().flatten() {
        let path = file["path"].as_str();
        if let Some(bytes) = path.and_then(|path| sizes.get(&format!("{set}/{path}"))) {
            file["bytes"] = json!(bytes);
        }
    }
    if new == old {
        return Ok(());
    }
    let written = store.write_file(&key, format!("{new:#}\n").into()).await;
    written.map_err(classify)
}

#[async_trait]
impl Channel for Files {
    fn limits(&self) -> Limits {
        Limits {
            people_per_call: 50_000,
            concurrent_calls: 1,
            ..Limits::default()
        }
    }

    async fn test(&self) -> Result<(), ChannelError> {
        let store = self.store("test").await?;
        store
            .write_file(".tagma-test", "test".into())
            .await
            .map_err(classify)?;
        store.delete(".tagma-test").await.map_err(classify)
    }

    async fn prepare_set(&self, name: &str) -> Result<String, ChannelError> {
        self.store(name).await.map(|_| name.to_owned())
    }

    async fn change_set(&self, set: &str, change: &SetChange) -> Result<SetChanged, ChannelError> {
        let store = self.store(set).await?;
        let mut last_numbers = self.last_numbers.lock().await;
        // Removed until the write succeeds, because a failed write may have left a file.
        let last = match last_numbers.remove(set) {
            Some(last) => last,
            None => change_files(store, set)
                .await?
                .last()
                .and_then(|(key, _)| number(key))
                .unwrap_or(0),
        };
        let key = format!("{set}/changes/{:010}-{}.csv", last + 1, change.key);
        store
            .write_file(&key, csv(change, self.is_raw).into())
            .await
            .map_err(classify)?;
        last_numbers.insert(set.to_owned(), last + 1);
        Ok(SetChanged::default())
    }

    async fn erase_files(
        &self,
        set: &str,
        is_erased: &ErasureFilter<'_>,
    ) -> Result<(), ChannelError> {
        let store = self.store(set).await?;
        for (key, _) in change_files(store, set).await? {
            let bytes = match store.read(&key).await {
                // The reader of the files has deleted it meanwhile.
                Err(error) if error.kind() == ErrorKind::NotFound => continue,
                other => other.map_err(classify)?,
            };
            let text = String::from_utf8_lossy(&bytes);
            let kept = without_erased(&text, is_erased);
            if kept != text {
                let written = store.write_file(&key, kept.into()).await;
                written.map_err(classify)?;
            }
        }
        update_sizes(store, set).await
    }

    async fn finish_sync(&self, set: &str, summary: &SyncSummary) -> Result<(), ChannelError> {
        let store = self.store(set).await?;
        let mut files = Vec::new();
        for (key, bytes) in change_files(store, set).await? {
            files.push(json!({"path": key.get(set.len() + 1..), "bytes": bytes}));
        }
        let manifest = json!({
            "version": 1,
            "set": set,
            "time": clock::rfc3339(clock::from_micros(summary.time_us)),
            "members": summary.members,
            "files": files,
        });
        let key = format!("{set}/manifest.json");
        store
            .write_file(&key, format!("{manifest:#}\n").into())
            .await
            .map_err(classify)
    }
}
