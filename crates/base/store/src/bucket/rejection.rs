//! Turns a bucket's rejection into advice for the operator on the likely misconfiguration.
//!
//! `object_store` exposes status codes only in its error text, so the text is searched. The advice
//! does not affect whether a put counts as failed.

use std::error::Error as StdError;

use object_store::Error;

/// Errors that no retry can fix: (substring of the error text, advice).
const ADVICE: [(&str, &str); 9] = [
    (
        "169.254.169.254",
        "no credentials were found: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY (and \
         AWS_SESSION_TOKEN), or on AWS attach an IAM role to the machine; for gs:// set \
         GOOGLE_APPLICATION_CREDENTIALS, and for az:// AZURE_STORAGE_ACCOUNT_KEY",
    ),
    (
        "PublicEndpointForbidden",
        "this Alibaba Cloud account cannot use the public endpoint: from a machine in the bucket's \
         region, use --s3-endpoint https://s3.oss-REGION-internal.aliyuncs.com",
    ),
    ("NoSuchBucket", NO_BUCKET),
    ("status code: 404", NO_BUCKET),
    ("status code: 401", CREDENTIALS),
    ("status code: 403", CREDENTIALS),
    (
        "redirect without LOCATION",
        "the bucket is in a different location: correct its region or the endpoint",
    ),
    (
        "status code: 400",
        "the endpoint does not accept the request: check the region, endpoint and path style",
    ),
    (
        "status code: 501",
        "the endpoint does not support create-only puts: use the scheme that matches the provider \
         (s3://, oss://, cos:// or obs://)",
    ),
];

const NO_BUCKET: &str =
    "the bucket does not exist: create it, or correct its name, its region or the endpoint";

const CREDENTIALS: &str = "the credentials are invalid or lack permission: check \
     AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and the system clock, and grant permission to get, \
     put, delete and list objects (gs:// and az:// use the GOOGLE_… and AZURE_… variables)";

/// Advice for the operator, if the error is a known rejection by a bucket.
pub(crate) fn advice(error: &Error) -> Option<&'static str> {
    let text = chain(error);
    let fits = |(part, _): &&(&str, &'static str)| text.contains(part);
    ADVICE.iter().find(fits).map(|(_, advice)| *advice)
}

fn chain(error: &dyn StdError) -> String {
    let mut text = error.to_string();
    let mut source = error.source();
    while let Some(cause) = source {
        text.push('\n');
        text.push_str(&cause.to_string());
        source = cause.source();
    }
    text
}
