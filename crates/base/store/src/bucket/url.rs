//! Names of buckets: `s3://bucket/prefix`, `oss://…`, `cos://…`, `obs://…`, `gs://…`, `az://…`.
//!
//! Maps each scheme to its provider. Makes no network requests.

use std::fmt;
use std::str::FromStr;

use object_store::path::Path as ObjectPath;

/// The storage provider, which determines the endpoint and how a put is made create-only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Provider {
    /// Amazon S3, MinIO, and everything else that honours `If-None-Match: *`.
    S3,
    /// Alibaba Cloud OSS: `x-oss-forbid-overwrite: true`.
    Oss,
    /// Tencent Cloud COS: `x-cos-forbid-overwrite: true`.
    Cos,
    /// Huawei Cloud OBS: `x-amz-forbid-overwrite: true`.
    Obs,
    /// Google Cloud Storage, through its own API.
    Gcs,
    /// Azure Blob Storage, where the bucket is a container.
    Azure,
}

impl Provider {
    const ALL: [Self; 6] = [
        Self::S3,
        Self::Oss,
        Self::Cos,
        Self::Obs,
        Self::Gcs,
        Self::Azure,
    ];

    /// The provider's URL scheme, such as `s3`.
    pub const fn scheme(self) -> &'static str {
        match self {
            Self::S3 => "s3",
            Self::Oss => "oss",
            Self::Cos => "cos",
            Self::Obs => "obs",
            Self::Gcs => "gs",
            Self::Azure => "az",
        }
    }

    /// The name and value of the header that makes a put fail if the key exists.
    pub(super) const fn forbidding_header(self) -> (&'static str, &'static str) {
        match self {
            Self::S3 | Self::Azure => ("if-none-match", "*"),
            Self::Gcs => ("x-goog-if-generation-match", "0"),
            Self::Oss => ("x-oss-forbid-overwrite", "true"),
            Self::Cos => ("x-cos-forbid-overwrite", "true"),
            Self::Obs => ("x-amz-forbid-overwrite", "true"),
        }
    }

    /// The default endpoint of a region. For Azure, `region` is the account name.
    pub(super) fn endpoint(self, region: &str) -> String {
        match self {
            Self::S3 => aws_endpoint("s3", region),
            Self::Oss => format!("https://s3.oss-{region}.aliyuncs.com"),
            Self::Cos => format!("https://cos.{region}.myqcloud.com"),
            Self::Obs => format!("https://obs.{region}.myhuaweicloud.com"),
            Self::Gcs => "https://storage.googleapis.com".to_owned(),
            Self::Azure => format!("https://{region}.blob.core.windows.net"),
        }
    }
}

/// The URL of an AWS service. The regions in China have a domain of their own.
pub(super) fn aws_endpoint(service: &str, region: &str) -> String {
    let suffix = if region.starts_with("cn-") { ".cn" } else { "" };
    format!("https://{service}.{region}.amazonaws.com{suffix}")
}

/// A bucket and an optional key prefix in it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BucketUrl {
    /// The storage provider.
    pub provider: Provider,
    /// The name of the bucket.
    pub bucket: String,
    /// The prefix of all keys, without leading or trailing slashes; empty for the whole bucket.
    pub prefix: String,
}

/// The error for a string that is not a valid bucket URL.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "`{text}` is not a bucket URL: use s3://BUCKET[/PREFIX] (or oss://, cos://, obs://, gs://, \
     az://)"
)]
pub struct WrongUrl {
    text: String,
}

impl BucketUrl {
    /// Whether `text` has the scheme of a bucket URL, valid or not, rather than being a file path.
    pub fn is_meant(text: &str) -> bool {
        let schemes = Provider::ALL.map(Provider::scheme);
        let scheme = text.split_once("://").map(|(scheme, _)| scheme);
        scheme.is_some_and(|scheme| schemes.contains(&scheme))
    }
}

impl FromStr for BucketUrl {
    type Err = WrongUrl;

    fn from_str(text: &str) -> Result<Self, WrongUrl> {
        let wrong = || WrongUrl {
            text: text.to_owned(),
        };
        let (scheme, rest) = text.split_once("://").ok_or_else(wrong)?;
        let provider = Provider::ALL
            .into_iter()
            .find(|provider| provider.scheme() == scheme)
            .ok_or_else(wrong)?;
        let (bucket, prefix) = rest.split_once('/').unwrap_or((rest, ""));
        let may_be_in_a_name = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
        if bucket.is_empty() || !bucket.chars().all(may_be_in_a_name) {
            return Err(wrong());
        }
        let prefix = prefix.trim_end_matches('/');
        let has_empty_part = !prefix.is_empty() && prefix.split('/').any(str::is_empty);
        if has_empty_part || ObjectPath::parse(prefix).is_err() {
            return Err(wrong());
        }
        Ok(Self {
            provider,
            bucket: bucket.to_owned(),
            prefix: prefix.to_owned(),
        })
    }
}

impl fmt::Display for BucketUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}", self.provider.scheme(), self.bucket)?;
        match self.prefix.as_str() {
            "" => Ok(()),
            prefix => write!(f, "/{prefix}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn buckets_and_folders_are_read_and_shown() {
        for (text, shown) in [
            ("s3://tagma", "s3://tagma"),
            ("s3://tagma/", "s3://tagma"),
            ("gs://tagma/a/", "gs://tagma/a"),
            ("az://tagma/a/", "az://tagma/a"),
            ("s3://tagma/a/b/", "s3://tagma/a/b"),
            ("oss://tagma-1/a", "oss://tagma-1/a"),
            ("cos://tagma-1250000000/a", "cos://tagma-1250000000/a"),
        ] {
            let url: BucketUrl = text.parse().expect("a bucket");
            assert_eq!(url.to_string(), shown);
            assert!(BucketUrl::is_meant(text));
        }
    }

    #[test]
    fn what_names_no_bucket_is_refused() {
        for text in [
            "",
            "tagma",
            "s3:/tagma",
            "s3://",
            "s3:///a",
            "s3://a b/c",
            "s3://a//b",
            "s3://a/../b",
            "s3://key:secret@a/b",
            "ftp://a",
        ] {
            let error = text.parse::<BucketUrl>().expect_err(text);
            assert!(error.to_string().contains("is not a bucket URL"), "{error}");
        }
        assert!(!BucketUrl::is_meant("/s3/a"));
        assert!(!BucketUrl::is_meant("ftp://a"));
    }
}
