//! One request: what it meets, whether it is carried out, how it is answered.

use std::fs;
use std::future::pending;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::header::{AUTHORIZATION, HeaderMap, IF_NONE_MATCH};
use hyper::{Method, Request, Response, StatusCode};
use s3s::service::S3Service;
use tokio::sync::Mutex;

use super::faults::{Dialect, Fault, Faults, Seen};
use super::reply::{self, Body, Lost};

const FIRST_PAGE: &str = "<ListBucketResult><NextMarker>folder/a/a&amp;1</NextMarker>\
    <IsTruncated>true</IsTruncated><Contents><Key>folder/a/a&amp;1</Key><Size>1</Size>\
    <LastModified>2026-03-02T00:00:00.000Z</LastModified></Contents></ListBucketResult>";

/// The service and the layer before it; clones share both.
#[derive(Clone)]
pub(super) struct Service {
    pub(super) inner: S3Service,
    pub(super) dialect: Dialect,
    pub(super) faults: Faults,
    /// Where the service keeps `bucket/key` as a file.
    pub(super) folder: PathBuf,
    /// Held by a put: `s3s-fs` looks and then writes, which a real service does as one.
    pub(super) putting: Arc<Mutex<()>>,
}

impl Service {
    /// Answers, or has the connection cut.
    pub(super) async fn answer(&self, request: Request<Incoming>) -> Result<Response<Body>, Lost> {
        let seen = Seen {
            method: request.method().clone(),
            path: request.uri().path().to_owned(),
            encryption: encryption(request.headers()),
        };
        let file = self.folder.join(plain(&seen.path).trim_start_matches('/'));
        match self.faults.meet(seen) {
            Fault::Nothing => self.pass(request, file).await,
            Fault::Silent => pending().await,
            Fault::Cut => Err(Lost),
            Fault::Error => Ok(failed()),
            Fault::SlowDown => Ok(reply::error(StatusCode::SERVICE_UNAVAILABLE, "SlowDown")),
            Fault::Denied => Ok(reply::error(StatusCode::FORBIDDEN, "AccessDenied")),
            Fault::PublicEndpoint => {
                let code = "PublicEndpointForbidden";
                Ok(reply::error(StatusCode::BAD_REQUEST, code))
            }
            Fault::FirstPage => Ok(Response::new(reply::whole(FIRST_PAGE.into()))),
            Fault::Conflict => {
                let code = "ConditionalRequestConflict";
                Ok(reply::error(StatusCode::CONFLICT, code))
            }
            Fault::Overwrites => {
                // What is not there is not in the way.
                let _was_there = fs::remove_file(&file);
                self.pass(request, file).await
            }
            after => {
                let done = self.pass(request, file).await?;
                spoil(done, after).await
            }
        }
    }

    /// Has the request carried out.
    async fn pass(
        &self,
        request: Request<Incoming>,
        file: PathBuf,
    ) -> Result<Response<Body>, Lost> {
        let _one_put = match *request.method() {
            Method::PUT => Some(self.putting.lock().await),
            _ => None,
        };
        if self.dialect == Dialect::Gcs {
            return self.answer_as_google(request, &file).await;
        }
        if let Some(missing) = self.missing(&request, &file) {
            return Ok(missing);
        }
        if let Some(header) = self.dialect.header()
            && *request.method() == Method::PUT
        {
            let headers = request.headers();
            if headers.contains_key(IF_NONE_MATCH) {
                return Ok(reply::error(StatusCode::NOT_IMPLEMENTED, "NotImplemented"));
            }
            if is_signed(headers, header) && headers[header] == "true" && file.exists() {
                return Ok(reply::error(StatusCode::CONFLICT, "FileAlreadyExists"));
            }
        }
        let answered = self.inner.call(request.map(s3s::Body::from)).await;
        let response = answered.map_err(|_| Lost)?;
        Ok(response.map(|body| body.map_err(|_| Lost).boxed_unsync()))
    }
}

impl Service {
    /// What S3 says of a bucket or an object that is not there, and `s3s-fs` does not: it makes
    /// the bucket, and stumbles over a folder.
    pub(super) fn missing(
        &self,
        request: &Request<Incoming>,
        file: &Path,
    ) -> Option<Response<Body>> {
        let path = request.uri().path().trim_matches('/');
        let (bucket, key) = path.split_once('/').unwrap_or((path, ""));
        let not_found = |code| Some(reply::error(StatusCode::NOT_FOUND, code));
        let reads = [Method::GET, Method::HEAD].contains(request.method());
        if !self.folder.join(bucket).is_dir() {
            return not_found("NoSuchBucket");
        }
        if reads && !key.is_empty() && !file.is_file() {
            return not_found("NoSuchKey");
        }
        None
    }
}

fn encryption(headers: &HeaderMap) -> String {
    let names = headers.keys().map(|name| name.as_str());
    let names = names.filter(|name| name.contains("-server-side-encryption"));
    let mut names: Vec<&str> = names.filter(|name| is_signed(headers, name)).collect();
    names.sort_unstable();
    let values = names.iter().filter_map(|name| headers[*name].to_str().ok());
    values.collect::<Vec<_>>().join(" ")
}

/// Whether a header is there and part of what the signature covers.
fn is_signed(headers: &HeaderMap, name: &str) -> bool {
    let authorization = headers.get(AUTHORIZATION);
    let text = authorization.and_then(|value| value.to_str().ok());
    headers.contains_key(name) && text.is_some_and(|text| text.contains(name))
}

/// A path as the service knows it: tests use no other escapes than these.
fn plain(path: &str) -> String {
    let escapes = [
        ("%3D", "="),
        ("%2F", "/"),
        ("%2D", "-"),
        ("%2E", "."),
        ("%5F", "_"),
    ];
    escapes
        .iter()
        .fold(path.to_owned(), |path, (escape, plain)| {
            path.replace(escape, plain)
        })
}

fn failed() -> Response<Body> {
    reply::error(StatusCode::INTERNAL_SERVER_ERROR, "InternalError")
}

/// What becomes of the answer to a request that was carried out.
async fn spoil(response: Response<Body>, fault: Fault) -> Result<Response<Body>, Lost> {
    let (head, body) = response.into_parts();
    let bytes = body.collect().await?.to_bytes();
    let mut response = Response::from_parts(head, reply::whole(bytes.clone()));
    match fault {
        Fault::DoneButError => return Ok(failed()),
        Fault::DoneButCut => return Err(Lost),
        Fault::DoneButSilent => return pending().await,
        Fault::Torn(length) => reply::torn(&mut response, &bytes, length),
        Fault::Stalls(length) => reply::stalled(&mut response, &bytes, length),
        Fault::Short(length) => reply::short(&mut response, &bytes, length),
        _ => {}
    }
    Ok(response)
}
