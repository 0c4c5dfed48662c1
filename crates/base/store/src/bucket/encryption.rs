//! The headers with which a put requests server-side encryption, for each provider.

use http::{HeaderMap, HeaderValue};

use super::options::Encryption;
use super::url::Provider;

/// The encryption headers of a put. Other requests must not carry them: S3 rejects such reads.
///
/// # Errors
/// A message if the key's ID is invalid, or if the provider has no such headers.
pub(super) fn headers(provider: Provider, encryption: &Encryption) -> Result<HeaderMap, String> {
    let (method_header, kms, key_header) = match provider {
        Provider::Gcs | Provider::Azure if *encryption == Encryption::BucketDefault => {
            return Ok(HeaderMap::new());
        }
        Provider::Gcs | Provider::Azure => {
            return Err("--s3-encryption does not apply: set the key on the bucket".to_owned());
        }
        Provider::S3 | Provider::Obs => (
            "x-amz-server-side-encryption",
            "aws:kms",
            "x-amz-server-side-encryption-aws-kms-key-id",
        ),
        Provider::Oss => (
            "x-oss-server-side-encryption",
            "KMS",
            "x-oss-server-side-encryption-key-id",
        ),
        Provider::Cos => (
            "x-cos-server-side-encryption",
            "cos/kms",
            "x-cos-server-side-encryption-cos-kms-key-id",
        ),
    };
    let mut headers = HeaderMap::new();
    let (method, key) = match encryption {
        Encryption::BucketDefault => return Ok(headers),
        Encryption::Aes256 => ("AES256", None),
        Encryption::Kms { key } => (kms, key.as_deref()),
    };
    headers.insert(method_header, HeaderValue::from_static(method));
    if let Some(key) = key {
        let is_plain = !key.is_empty() && key.bytes().all(|byte| byte.is_ascii_graphic());
        let value = HeaderValue::from_str(key).ok().filter(|_| is_plain);
        let invalid = "its KMS key must be an ID or ARN of ASCII characters without spaces";
        headers.insert(key_header, value.ok_or(invalid)?);
    }
    Ok(headers)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(provider: Provider, encryption: &Encryption) -> Vec<String> {
        let headers = headers(provider, encryption).expect("valid");
        let line = |(name, value): (_, &HeaderValue)| {
            format!("{name}: {}", value.to_str().expect("ASCII"))
        };
        headers.iter().map(line).collect()
    }

    fn kms(key: &str) -> Encryption {
        let key = Some(key.to_owned());
        Encryption::Kms { key }
    }

    #[test]
    fn each_provider_has_its_own_headers() {
        assert!(lines(Provider::S3, &Encryption::BucketDefault).is_empty());
        assert_eq!(
            lines(Provider::S3, &Encryption::Aes256),
            ["x-amz-server-side-encryption: AES256"]
        );
        assert_eq!(
            lines(Provider::Cos, &Encryption::Kms { key: None }),
            ["x-cos-server-side-encryption: cos/kms"]
        );
        assert_eq!(
            lines(Provider::Oss, &kms("k1")),
            [
                "x-oss-server-side-encryption: KMS",
                "x-oss-server-side-encryption-key-id: k1"
            ]
        );
    }

    #[test]
    fn a_malformed_key_is_rejected() {
        for key in ["", "a b", "a\n", "密钥"] {
            assert!(headers(Provider::S3, &kms(key)).is_err(), "{key:?}");
        }
    }
}
