//! Listings of services that page by `marker`, such as Huawei Cloud OBS.
//!
//! `object_store` follows only continuation tokens, and would treat the first page as the whole
//! listing. So this module adds a synthetic token, which holds the marker, to a truncated page, and
//! rewrites a request with such a token to use the marker. A listing that cannot continue fails.

use async_trait::async_trait;
use http::header::AUTHORIZATION;
use object_store::ClientOptions;
use object_store::aws::{AwsAuthorizer, AwsCredentialProvider};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};

use super::connector::PinningConnector;

/// A synthetic token is this prefix, the marker's checksum in eight hex digits, and the marker. The
/// checksum identifies the marker both in a URL and in XML, which escape it differently.
const TOKEN_PREFIX: &str = "tagma-marker-";
const CHECKSUM_DIGITS: usize = 8;

const LISTING_PARAMETER: &str = "list-type=2";

/// A listing that has more pages, which cannot be requested.
#[derive(Debug, thiserror::Error)]
#[error(
    "the listing is incomplete, and the service returns neither a continuation token nor a new \
     marker: use an endpoint that supports ListObjectsV2"
)]
struct IncompleteListing;

/// Creates clients that follow markers. It holds what is needed to sign a changed request.
#[derive(Debug, Clone)]
pub(super) struct MarkerPaging {
    pub(super) credentials: AwsCredentialProvider,
    pub(super) region: String,
}

impl HttpConnector for MarkerPaging {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(PagingClient {
            client: PinningConnector.connect(options)?,
            paging: self.clone(),
        }))
    }
}

#[derive(Debug)]
struct PagingClient {
    client: HttpClient,
    paging: MarkerPaging,
}

impl PagingClient {
    /// Replaces the query, and the signature if the request has one.
    async fn set_query(&self, request: &mut HttpRequest, query: &str) -> Result<(), HttpError> {
        let uri = request.uri().to_string();
        let bucket = uri.split('?').next().unwrap_or_default();
        let uri = format!("{bucket}?{query}").parse::<http::Uri>();
        *request.uri_mut() = uri.map_err(permanent)?;
        if request.headers_mut().remove(AUTHORIZATION).is_some() {
            let credential = self.paging.credentials.get_credential().await;
            let credential = credential.map_err(permanent)?;
            AwsAuthorizer::new(&credential, "s3", &self.paging.region).authorize(request, None);
        }
        Ok(())
    }
}

#[async_trait]
impl HttpService for PagingClient {
    async fn call(&self, mut request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let query = request.uri().query().unwrap_or_default().to_owned();
        if !query.split('&').any(|pair| pair == LISTING_PARAMETER) {
            return self.client.execute(request).await;
        }
        if let Some(by_marker) = marker_query(&query) {
            self.set_query(&mut request, &by_marker).await?;
        }
        let response = self.client.execute(request).await?;
        if !response.status().is_success() {
            return Ok(response);
        }
        let (head, body) = response.into_parts();
        let body = body.bytes().await?;
        let continued = with_token(&String::from_utf8_lossy(&body), &query).map_err(permanent)?;
        let body = continued.map_or(body, bytes::Bytes::from);
        Ok(HttpResponse::from_parts(head, body.into()))
    }
}

fn permanent(error: impl std::error::Error + Send + Sync + 'static) -> HttpError {
    HttpError::new(HttpErrorKind::Decode, error)
}

/// The checksum and the marker, if the query has a synthetic token (see [`TOKEN_PREFIX`]).
fn requested_marker(query: &str) -> Option<(&str, &str)> {
    let mut pairs = query.split('&');
    let token = pairs.find_map(|pair| pair.strip_prefix("continuation-token="))?;
    token
        .strip_prefix(TOKEN_PREFIX)?
        .split_at_checked(CHECKSUM_DIGITS)
}

/// Rewrites a query with a synthetic token as a ListObjects (V1) query with a marker.
fn marker_query(query: &str) -> Option<String> {
    let (_, marker) = requested_marker(query)?;
    let marker = format!("marker={marker}");
    let is_kept = |pair: &&str| *pair != LISTING_PARAMETER && !pair.starts_with("continuation-");
    let mut pairs: Vec<&str> = query.split('&').filter(is_kept).collect();
    pairs.push(&marker);
    Some(pairs.join("&"))
}

/// The response `page` with a synthetic continuation token added; `None` if it needs none.
fn with_token(page: &str, query: &str) -> Result<Option<String>, IncompleteListing> {
    let is_truncated = last_text(page, "IsTruncated").is_some_and(|text| text.trim() == "true");
    if !is_truncated || last_text(page, "NextContinuationToken").is_some() {
        return Ok(None);
    }
    // Without a delimiter, the protocol leaves it to the client to continue after the last key.
    let last_key = || last_text(page, "Key").filter(|_| !page.contains("<CommonPrefixes>"));
    let marker = last_text(page, "NextMarker").or_else(last_key);
    let marker = marker.ok_or(IncompleteListing)?;
    let checksum = format!("{:08x}", crc32c::crc32c(marker.as_bytes()));
    if requested_marker(query).is_some_and(|(requested, _)| requested == checksum) {
        return Err(IncompleteListing);
    }
    let (content, end) = page.rsplit_once("</").ok_or(IncompleteListing)?;
    Ok(Some(format!(
        "{content}<NextContinuationToken>{TOKEN_PREFIX}{checksum}{marker}\
         </NextContinuationToken></{end}"
    )))
}

/// The escaped text of the last element with this name, unless it is empty.
fn last_text<'a>(xml: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = xml.rsplit_once(format!("<{name}>").as_str())?;
    rest.split('<').next().filter(|text| !text.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    const MORE: &str = "<IsTruncated>true</IsTruncated>";
    const KEYS: &str = "<Contents><Key>a/1</Key></Contents><Contents><Key>a/2</Key></Contents>";

    fn page(content: &str) -> String {
        format!("<ListBucketResult>{content}</ListBucketResult>")
    }

    /// The query with which `object_store` continues after a first page.
    fn next_query(first: &str) -> String {
        let changed = with_token(first, "list-type=2&prefix=a").expect("it continues");
        let changed = changed.expect("it has a token");
        assert!(changed.ends_with("</NextContinuationToken></ListBucketResult>"));
        let token = last_text(&changed, "NextContinuationToken").expect("a token");
        let token = token.replace('/', "%2F");
        format!("continuation-token={token}&list-type=2&prefix=a")
    }

    #[test]
    fn a_truncated_page_continues_at_its_marker_or_last_key() {
        for (marker, expected) in [
            ("<NextMarker>a/3</NextMarker>", "prefix=a&marker=a%2F3"),
            ("<NextMarker></NextMarker>", "prefix=a&marker=a%2F2"),
            ("", "prefix=a&marker=a%2F2"),
        ] {
            let query = next_query(&page(&format!("{marker}{MORE}{KEYS}")));
            assert_eq!(marker_query(&query).as_deref(), Some(expected));
        }
    }

    #[test]
    fn last_pages_and_tokens_of_the_service_are_unchanged() {
        let token = format!("{MORE}<NextContinuationToken>x</NextContinuationToken>");
        for content in [KEYS, "<IsTruncated>false</IsTruncated>", token.as_str()] {
            std::assert_matches!(with_token(&page(content), ""), Ok(None));
        }
        assert_eq!(marker_query("continuation-token=x&list-type=2"), None);
    }

    #[test]
    fn a_listing_that_cannot_continue_fails() {
        assert!(with_token(&page(MORE), "").is_err());
        // The service ignores the marker, and returns the first page again.
        let first = page(&format!("{MORE}{KEYS}"));
        assert!(with_token(&first, &next_query(&first)).is_err());
    }
}
