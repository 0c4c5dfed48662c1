//! Builds bucket clients from options: endpoints, credentials, timeouts and retries.
//!
//! Reads the environment, and must not print what it finds there.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use http::{HeaderMap, HeaderValue};
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey};
use object_store::path::Path as ObjectPath;
use object_store::prefix::PrefixStore;
use object_store::{BackoffConfig, ClientOptions, ObjectStore, RetryConfig};

use super::connector::PinningConnector;
use super::create_only::Bucket;
use super::marker_paging::MarkerPaging;
use super::options::{BucketOptions, Credentials, Patience};
use super::url::{BucketUrl, Provider, aws_endpoint};
use super::{encryption, native};
use crate::error::{Error, Result};

/// Maximum backoff between retries.
const LONGEST_PAUSE: Duration = Duration::from_secs(2);

/// Creates the client of a bucket. Sends no request yet.
///
/// # Errors
/// `Settings` if the options are invalid.
pub(crate) fn open(url: &BucketUrl, options: &BucketOptions) -> Result<Arc<dyn ObjectStore>> {
    let wrong = |what: String| Error::Settings {
        store: url.to_string(),
        what,
    };
    let mut headers = encryption::headers(url.provider, &options.encryption).map_err(wrong)?;
    if matches!(url.provider, Provider::Gcs | Provider::Azure) {
        let client = native::open(url, options).map_err(wrong)?;
        return Ok(Arc::new(Bucket::new(url, options, client, None, None)));
    }
    let base = match &options.credentials {
        Credentials::Environment => AmazonS3Builder::from_env(),
        Credentials::Keys { id, secret } => AmazonS3Builder::new()
            .with_access_key_id(id)
            .with_secret_access_key(secret),
    };
    let address = address(url, options, &base).map_err(wrong)?;
    check_credentials(url.provider, &base).map_err(wrong)?;
    let builder = |headers: HeaderMap| {
        address
            .apply(base.clone(), url, options)
            .with_http_connector(PinningConnector)
            .with_client_options(client_options(options, headers))
    };
    let build = |builder: AmazonS3Builder| builder.build().map_err(|e| wrong(e.to_string()));
    let prefixed =
        |client: AmazonS3| PrefixStore::new(client, ObjectPath::from(url.prefix.as_str()));
    let (name, value) = url.provider.forbidding_header();
    let encrypting = (!headers.is_empty()).then(|| build(builder(headers.clone())));
    let encrypting = encrypting.transpose()?.map(prefixed);
    headers.insert(name, HeaderValue::from_static(value));
    let forbidding = build(builder(headers))?;
    let paging = MarkerPaging {
        credentials: Arc::clone(forbidding.credentials()),
        region: address.region.clone(),
    };
    let forbidding = prefixed(forbidding);
    let plain = builder(HeaderMap::new()).with_http_connector(paging);
    let plain = prefixed(build(plain)?);
    let bucket = Bucket::new(url, options, Arc::new(plain), Some(forbidding), encrypting);
    Ok(Arc::new(bucket))
}

/// Requires explicit credentials for providers other than S3. Without them, the client would
/// request a role from AWS, which no other provider accepts.
fn check_credentials(provider: Provider, base: &AmazonS3Builder) -> Result<(), String> {
    let sources = [
        AmazonS3ConfigKey::AccessKeyId,
        AmazonS3ConfigKey::ContainerCredentialsFullUri,
        AmazonS3ConfigKey::SkipSignature,
    ];
    let is_set = |key: &AmazonS3ConfigKey| {
        base.get_config_value(key)
            .is_some_and(|value| value != "false")
    };
    if provider == Provider::S3 || sources.iter().any(is_set) {
        return Ok(());
    }
    Err(format!(
        "{}:// needs an access key in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY: roles are \
         supported only on AWS",
        provider.scheme()
    ))
}

/// The region and endpoint for requests.
struct Address {
    region: String,
    /// The URL for requests. Its host name includes the bucket, except with path-style addressing.
    endpoint: String,
}

impl Address {
    fn apply(
        &self,
        base: AmazonS3Builder,
        url: &BucketUrl,
        options: &BucketOptions,
    ) -> AmazonS3Builder {
        // Where a web identity, such as a Kubernetes service account, gets its credentials.
        let sts = base.get_config_value(&AmazonS3ConfigKey::StsEndpoint);
        let sts = sts.unwrap_or_else(|| aws_endpoint("sts", &self.region));
        base.with_bucket_name(&url.bucket)
            .with_config(AmazonS3ConfigKey::StsEndpoint, sts)
            .with_region(&self.region)
            .with_config(AmazonS3ConfigKey::S3Endpoint, &self.endpoint)
            .with_virtual_hosted_style_request(!options.path_style)
            .with_retry(retries(&options.patience))
    }
}

fn address(
    url: &BucketUrl,
    options: &BucketOptions,
    base: &AmazonS3Builder,
) -> Result<Address, String> {
    let set = |key| base.get_config_value(&key);
    let region = options.region.clone();
    let region = region.or_else(|| set(AmazonS3ConfigKey::Region));
    let given = options.endpoint.clone();
    let given = given
        .or_else(|| set(AmazonS3ConfigKey::S3Endpoint))
        .or_else(|| set(AmazonS3ConfigKey::Endpoint));
    let region = match (region, &given, url.provider) {
        (Some(region), _, _) => region,
        // A custom endpoint needs no region, but request signing does, so use a default.
        (None, Some(_), Provider::S3) => "us-east-1".to_owned(),
        (None, Some(_), _) => "default".to_owned(),
        (None, None, _) => {
            return Err("its region is not set: specify it with --s3-region".to_owned());
        }
    };
    let service = given.unwrap_or_else(|| url.provider.endpoint(&region));
    let endpoint = endpoint(&service, url, options)?;
    Ok(Address { region, endpoint })
}

/// The service's URL, with the bucket in its host name unless path-style addressing is used.
fn endpoint(service: &str, url: &BucketUrl, options: &BucketOptions) -> Result<String, String> {
    let service = service.trim_end_matches('/');
    let (scheme, host) = match service.split_once("://") {
        Some(("https", host)) => ("https", host),
        Some(("http", host)) if options.allow_http => ("http", host),
        Some(("http", _)) => {
            let why = "does not use TLS: use https or, on a trusted network, allow plain HTTP \
                 (--s3-allow-http)";
            return Err(format!("its endpoint {service} {why}"));
        }
        _ => {
            return Err(format!(
                "its endpoint `{service}` is not an http or https URL"
            ));
        }
    };
    if options.path_style {
        return Ok(service.to_owned());
    }
    let name = host.rsplit_once(':').map_or(host, |(name, _)| name);
    if name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok() {
        let why = "is an IP address, which cannot be prefixed with a bucket name: use path-style \
             addressing (--s3-path-style)";
        return Err(format!("its endpoint {service} {why}"));
    }
    Ok(format!("{scheme}://{}.{host}", url.bucket))
}

pub(super) fn retries(patience: &Patience) -> RetryConfig {
    RetryConfig {
        backoff: BackoffConfig {
            init_backoff: patience.first_pause,
            max_backoff: LONGEST_PAUSE,
            base: 2.0,
        },
        max_retries: patience.retries,
        retry_timeout: patience.retry_for,
    }
}

pub(super) fn client_options(options: &BucketOptions, headers: HeaderMap) -> ClientOptions {
    ClientOptions::new()
        .with_allow_http(options.allow_http)
        .with_connect_timeout(options.patience.connect)
        .with_timeout(options.patience.request)
        .with_default_headers(headers)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn endpoint_of(url: &str, options: &BucketOptions) -> Result<String, String> {
        let url: BucketUrl = url.parse().expect("a bucket");
        address(&url, options, &AmazonS3Builder::new()).map(|address| address.endpoint)
    }

    fn options(endpoint: Option<&str>, region: Option<&str>) -> BucketOptions {
        BucketOptions {
            endpoint: endpoint.map(str::to_owned),
            region: region.map(str::to_owned),
            ..BucketOptions::default()
        }
    }

    #[test]
    fn only_aws_works_without_keys() {
        let none = AmazonS3Builder::new();
        assert_eq!(check_credentials(Provider::S3, &none), Ok(()));
        let error = check_credentials(Provider::Oss, &none).expect_err("no keys");
        assert!(error.starts_with("oss:// needs an access key"), "{error}");
        assert_eq!(
            check_credentials(Provider::Oss, &none.with_access_key_id("id")),
            Ok(())
        );
    }

    #[test]
    fn each_provider_has_its_endpoints() {
        for (url, region, expected) in [
            (
                "s3://b/p",
                "eu-west-1",
                "https://b.s3.eu-west-1.amazonaws.com",
            ),
            (
                "oss://b",
                "cn-hangzhou",
                "https://b.s3.oss-cn-hangzhou.aliyuncs.com",
            ),
            (
                "cos://b-1",
                "ap-guangzhou",
                "https://b-1.cos.ap-guangzhou.myqcloud.com",
            ),
            (
                "obs://b",
                "cn-north-4",
                "https://b.obs.cn-north-4.myhuaweicloud.com",
            ),
        ] {
            let found = endpoint_of(url, &options(None, Some(region)));
            assert_eq!(found.as_deref(), Ok(expected));
        }
    }

    #[test]
    fn aws_china_has_its_own_domain_for_objects_and_credentials() {
        let url: BucketUrl = "s3://b".parse().expect("a bucket");
        let (options, base) = (options(None, Some("cn-north-1")), AmazonS3Builder::new());
        let address = address(&url, &options, &base).expect("an address");
        assert_eq!(address.endpoint, "https://b.s3.cn-north-1.amazonaws.com.cn");
        let builder = address.apply(base, &url, &options);
        let sts = builder.get_config_value(&AmazonS3ConfigKey::StsEndpoint);
        assert_eq!(
            sts.as_deref(),
            Some("https://sts.cn-north-1.amazonaws.com.cn")
        );
    }

    #[test]
    fn an_endpoint_of_ones_own_needs_tls_and_a_place_for_the_bucket() {
        let mut own = options(Some("http://127.0.0.1:9000/"), None);
        let said = |own: &BucketOptions| endpoint_of("s3://b", own);
        assert!(said(&own).expect_err("no TLS").contains("does not use TLS"));
        own.allow_http = true;
        assert!(
            said(&own)
                .expect_err("no host")
                .contains("use path-style addressing")
        );
        own.path_style = true;
        assert_eq!(said(&own).as_deref(), Ok("http://127.0.0.1:9000"));
        let own = options(Some("https://minio.example:9000"), None);
        assert_eq!(said(&own).as_deref(), Ok("https://b.minio.example:9000"));
        let unknown = endpoint_of("s3://b", &options(None, None));
        assert!(unknown.expect_err("no region").contains("region"));
        let wrong = endpoint_of("s3://b", &options(Some("minio:9000"), None));
        assert!(
            wrong
                .expect_err("no URL")
                .contains("not an http or https URL")
        );
    }
}
