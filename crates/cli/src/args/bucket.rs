//! Places that may be a directory or a bucket, and how buckets are reached.
//!
//! Owns their spelling on the command line. Credentials are no part of it: they are taken from
//! the environment where the bucket is opened.

use std::{fmt, path::PathBuf, time::Duration};

use tagma_store::{BucketOptions, BucketUrl, Credentials, Encryption, Patience};

use super::parse_duration;

/// Where objects are kept.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum StorePlace {
    /// In a directory of this machine, or one that all machines share.
    Directory(PathBuf),
    /// In a bucket.
    Bucket(BucketUrl),
}

impl fmt::Display for StorePlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Directory(path) => path.display().fmt(f),
            Self::Bucket(url) => url.fmt(f),
        }
    }
}

/// Reads a directory, or the URL of a bucket.
///
/// # Errors
/// A sentence about what is wrong.
pub(crate) fn parse_store(text: &str) -> Result<StorePlace, String> {
    if BucketUrl::is_meant(text) {
        let url = text.parse();
        return url
            .map(StorePlace::Bucket)
            .map_err(|error: tagma_store::WrongUrl| error.to_string());
    }
    match text.split_once("://") {
        Some((scheme, _)) => Err(format!(
            "unsupported URL scheme `{scheme}://`: use a directory, s3://, oss://, cos://, \
             obs://, gs:// or az://"
        )),
        None => Ok(StorePlace::Directory(text.into())),
    }
}

/// How buckets are reached; credentials come from AWS_… variables.
#[derive(Debug, Clone, clap::Args)]
#[command(
    next_help_heading = "Object storage (credentials are in AWS_…, GOOGLE_… or AZURE_… variables)"
)]
pub(crate) struct BucketArgs {
    /// Endpoint URL of the storage service, if it is not the region's default
    #[arg(long, value_name = "URL")]
    s3_endpoint: Option<String>,
    /// Bucket region [default: AWS_REGION]
    #[arg(long, value_name = "REGION")]
    s3_region: Option<String>,
    /// Use path-style URLs (as MinIO requires) instead of putting the bucket in the host name
    #[arg(long)]
    s3_path_style: bool,
    /// Allow an endpoint without TLS
    #[arg(long)]
    s3_allow_http: bool,
    /// Timeout for each object storage request
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = parse_duration)]
    s3_timeout: Duration,
    /// Server-side encryption of new objects: aes256, kms, or kms:KEY with a key's ID or ARN
    /// [default: the bucket's own setting]
    #[arg(long, value_name = "METHOD", value_parser = parse_encryption)]
    s3_encryption: Option<Encryption>,
}

fn parse_encryption(text: &str) -> Result<Encryption, String> {
    match (text, text.strip_prefix("kms:")) {
        ("aes256", _) => Ok(Encryption::Aes256),
        ("kms", _) => Ok(Encryption::Kms { key: None }),
        (_, Some(key)) if !key.is_empty() => Ok(Encryption::Kms {
            key: Some(key.to_owned()),
        }),
        _ => Err("expected aes256, kms or kms:KEY".to_owned()),
    }
}

impl BucketArgs {
    /// As the store takes them.
    pub(crate) fn options(&self) -> BucketOptions {
        BucketOptions {
            endpoint: self.s3_endpoint.clone(),
            region: self.s3_region.clone(),
            path_style: self.s3_path_style,
            allow_http: self.s3_allow_http,
            credentials: Credentials::Environment,
            patience: Patience {
                request: self.s3_timeout,
                ..Patience::default()
            },
            encryption: self.s3_encryption.clone().unwrap_or_default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kms_key_may_contain_colons() {
        let key = Some("arn:aws:kms:eu-west-1:1:key/k".to_owned());
        let parsed = parse_encryption("kms:arn:aws:kms:eu-west-1:1:key/k");
        assert_eq!(parsed, Ok(Encryption::Kms { key }));
        assert_eq!(parse_encryption("aes256"), Ok(Encryption::Aes256));
        for wrong in ["", "kms:", "aes256:k", "none"] {
            assert!(parse_encryption(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn places_are_directories_or_buckets() {
        let directory = parse_store("/mnt/tagma").expect("a directory");
        assert_eq!(directory, StorePlace::Directory("/mnt/tagma".into()));
        let bucket = parse_store("oss://tagma/a/").expect("a bucket");
        std::assert_matches!(bucket, StorePlace::Bucket(_));
        assert_eq!(bucket.to_string(), "oss://tagma/a");
        for (wrong, said) in [
            ("s3://", "is not a bucket URL"),
            ("ftp://tagma", "unsupported URL scheme `ftp://`"),
        ] {
            let error = parse_store(wrong).expect_err(wrong);
            assert!(error.contains(said), "{error}");
        }
    }
}
