//! Where Google Cloud Storage differs from S3. A bucket's settings are in the file `settings.json`.

use std::{fs, path::Path};

use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::header::{AUTHORIZATION, ETAG, HeaderValue, IF_NONE_MATCH};
use hyper::{Method, Request, Response, StatusCode};

use super::reply::{self, Body, Lost};
use super::service::Service;

impl Service {
    pub(super) async fn answer_as_google(
        &self,
        mut request: Request<Incoming>,
        file: &Path,
    ) -> Result<Response<Body>, Lost> {
        if request.uri().path() == "/storage/v1/b/tagma" {
            return Ok(match fs::read(self.folder.join("settings.json")) {
                Ok(settings) => Response::new(reply::whole(settings.into())),
                Err(_) => reply::error(StatusCode::FORBIDDEN, "AccessDenied"),
            });
        }
        if let Some(missing) = self.missing(&request, file) {
            return Ok(missing);
        }
        if *request.method() == Method::DELETE && !file.is_file() {
            return Ok(reply::error(StatusCode::NOT_FOUND, "NoSuchKey"));
        }
        let generation = request.headers().get("x-goog-if-generation-match");
        if generation.is_some_and(|generation| generation == "0") && file.exists() {
            return Ok(reply::error(
                StatusCode::PRECONDITION_FAILED,
                "PreconditionFailed",
            ));
        }
        request.headers_mut().remove(AUTHORIZATION);
        request.headers_mut().remove(IF_NONE_MATCH);
        let answered = self.inner.call(request.map(s3s::Body::from)).await;
        let mut response = answered.map_err(|_| Lost)?;
        let headers = response.headers_mut();
        headers.insert("x-goog-generation", HeaderValue::from(1));
        headers.entry(ETAG).or_insert(HeaderValue::from(1));
        Ok(response.map(|body| body.map_err(|_| Lost).boxed_unsync()))
    }
}
