//! Google Cloud Storage and Azure Blob Storage, which have APIs of their own.
//!
//! Endpoints and credentials come from the `GOOGLE_…` and `AZURE_…` variables, and are not printed.

use std::sync::Arc;

use http::{HeaderMap, Request, header::AUTHORIZATION};
use object_store::ObjectStore;
use object_store::azure::{AzureAuthorizer, AzureConfigKey, MicrosoftAzure, MicrosoftAzureBuilder};
use object_store::client::{HttpConnector, HttpRequest, HttpRequestBody, ReqwestConnector};
use object_store::gcp::{GoogleCloudStorage, GoogleCloudStorageBuilder, GoogleConfigKey};
use object_store::prefix::PrefixStore;
use serde_json::Value;

use super::client::{client_options, retries};
use super::connector::PinningConnector;
use super::options::{BucketOptions, Credentials};
use super::url::{BucketUrl, Provider};

type Cause = Box<dyn std::error::Error + Send + Sync>;

/// The client of a `gs://` or `az://` bucket, or what is wrong with its settings.
pub(super) fn open(
    url: &BucketUrl,
    options: &BucketOptions,
) -> Result<Arc<dyn ObjectStore>, String> {
    // Connectors and channels have their own access keys, and must never get the server's.
    if options.credentials != Credentials::Environment {
        return Err("an access key works only with s3://, oss://, cos:// and obs://".to_owned());
    }
    let client: Box<dyn ObjectStore> = if url.provider == Provider::Gcs {
        Box::new(Google::new(url, options)?.client)
    } else {
        Box::new(Azure::new(url, options)?.client)
    };
    Ok(Arc::new(PrefixStore::new(client, url.prefix.as_str())))
}

/// Whether the bucket keeps deleted objects recoverable, which is assumed if its settings cannot be
/// read. `has_version` is whether a new object got a version ID.
#[tagma_macros::boxed]
pub(crate) async fn keeps_deleted_objects(
    url: &BucketUrl,
    options: &BucketOptions,
    has_version: bool,
) -> bool {
    let keeps = match url.provider {
        // On GCS, every object has a version ID (its generation), with or without versioning.
        Provider::Gcs => google_keeps_deleted(url, options).await,
        Provider::Azure if !has_version => azure_has_soft_delete(url, options).await,
        _ => Ok(has_version),
    };
    keeps.unwrap_or_else(|error| {
        tracing::warn!(
            store = %url,
            %error,
            "cannot read the bucket's settings, so soft delete is assumed: grant \
             storage.buckets.get on Google Cloud, or blobServices/read on Azure"
        );
        true
    })
}

struct Google {
    client: GoogleCloudStorage,
    endpoint: String,
}

impl Google {
    fn new(url: &BucketUrl, options: &BucketOptions) -> Result<Self, String> {
        let builder = GoogleCloudStorageBuilder::from_env();
        let endpoint = builder.get_config_value(&GoogleConfigKey::BaseUrl);
        let endpoint = endpoint.unwrap_or_else(|| url.provider.endpoint(""));
        let endpoint = checked_endpoint(&endpoint, options)?;
        let client = builder
            .with_base_url(&endpoint)
            .with_bucket_name(&url.bucket)
            .with_http_connector(PinningConnector)
            .with_client_options(client_options(options, HeaderMap::new()))
            .with_retry(retries(&options.patience))
            .build()
            .map_err(|error| error.to_string())?;
        Ok(Self { client, endpoint })
    }
}

struct Azure {
    client: MicrosoftAzure,
    endpoint: String,
    account: String,
}

impl Azure {
    fn new(url: &BucketUrl, options: &BucketOptions) -> Result<Self, String> {
        let builder = MicrosoftAzureBuilder::from_env();
        let account = builder.get_config_value(&AzureConfigKey::AccountName);
        let account = account.ok_or("its account is not set: set AZURE_STORAGE_ACCOUNT_NAME")?;
        let emulator = std::env::var("AZURITE_BLOB_STORAGE_URL").ok();
        let endpoint = match &emulator {
            Some(emulator) => Some(format!("{}/{account}", emulator.trim_end_matches('/'))),
            None => builder.get_config_value(&AzureConfigKey::Endpoint),
        };
        let endpoint = endpoint.unwrap_or_else(|| url.provider.endpoint(&account));
        let endpoint = checked_endpoint(&endpoint, options)?;
        let client = builder
            .with_use_emulator(emulator.is_some())
            .with_endpoint(endpoint.clone())
            .with_container_name(&url.bucket)
            .with_http_connector(PinningConnector)
            .with_client_options(client_options(options, HeaderMap::new()))
            .with_retry(retries(&options.patience))
            .build()
            .map_err(|error| error.to_string())?;
        Ok(Self {
            client,
            endpoint,
            account,
        })
    }
}

fn checked_endpoint(endpoint: &str, options: &BucketOptions) -> Result<String, String> {
    let parsed = endpoint.parse::<http::Uri>().unwrap_or_default();
    match (parsed.scheme_str(), options.allow_http) {
        (Some("https"), _) | (Some("http"), true) => Ok(endpoint.trim_end_matches('/').to_owned()),
        _ => Err("its endpoint must be an https URL, or http with --s3-allow-http".to_owned()),
    }
}

async fn google_keeps_deleted(url: &BucketUrl, options: &BucketOptions) -> Result<bool, Cause> {
    let Google { client, endpoint } = Google::new(url, options)?;
    let credential = client.credentials().get_credential().await?;
    let request = Request::get(format!("{endpoint}/storage/v1/b/{}", url.bucket))
        .header(AUTHORIZATION, format!("Bearer {}", credential.bearer))
        .body(HttpRequestBody::empty())?;
    let text = send(request, options).await?;
    let bucket: Value = serde_json::from_str(&text)?;
    let seconds = bucket["softDeletePolicy"]["retentionDurationSeconds"].as_str();
    let has_versioning = bucket["versioning"]["enabled"].as_bool() == Some(true);
    Ok(has_versioning || seconds.is_some_and(|seconds| seconds != "0"))
}

async fn azure_has_soft_delete(url: &BucketUrl, options: &BucketOptions) -> Result<bool, Cause> {
    let azure = Azure::new(url, options)?;
    let credential = azure.client.credentials().get_credential().await?;
    let properties = format!("{}/?restype=service&comp=properties", azure.endpoint);
    let mut request = Request::get(properties).body(HttpRequestBody::empty())?;
    AzureAuthorizer::new(&credential, &azure.account).authorize(&mut request);
    let text = send(request, options).await?;
    let policy = text.split_once("<DeleteRetentionPolicy>");
    let enabled = policy.and_then(|(_, policy)| policy.split_once("<Enabled>"));
    Ok(enabled.is_some_and(|(_, value)| value.starts_with("true")))
}

async fn send(request: HttpRequest, options: &BucketOptions) -> Result<String, Cause> {
    let client = ReqwestConnector::default().connect(&client_options(options, HeaderMap::new()))?;
    let response = client.execute(request).await?;
    if !response.status().is_success() {
        return Err(response.status().to_string().into());
    }
    let body = response.into_body().bytes().await?;
    Ok(String::from_utf8_lossy(&body).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_with_its_own_key_never_gets_the_credentials_of_the_server() {
        let options = BucketOptions {
            credentials: Credentials::Keys {
                id: "id".to_owned(),
                secret: "secret".to_owned(),
            },
            ..BucketOptions::default()
        };
        for url in ["gs://b", "az://b"] {
            let error = open(&url.parse().expect("a bucket"), &options).expect_err(url);
            assert!(error.starts_with("an access key works only"), "{error}");
        }
    }
}
