//! Extracts the write key and the JSON of an SDK's request, and calls `EventService`.

use axum::body::Body;
use base64::{Engine, engine::general_purpose::STANDARD_NO_PAD};
use http::{
    HeaderMap, Method, StatusCode,
    header::{
        ACCESS_CONTROL_ALLOW_CREDENTIALS, ACCESS_CONTROL_ALLOW_HEADERS,
        ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_EXPOSE_HEADERS, ACCESS_CONTROL_MAX_AGE,
    },
    request::Parts,
};
use serde_json::json;
use tagma_core::ErrorKind;
use tagma_proto::pb::ingest::v1::{CollectRequest, CollectResponse};

use super::{MemoryBudget, sdk_settings};
use crate::{
    grpc::{Backend, Error, Result},
    request::{form_field, header},
    response::{self, Response},
    settings::Settings,
    site::wrong_method,
};

const COLLECT: &str = "tagma.ingest.v1.EventService/Collect";

/// A transparent GIF of one pixel.
const PIXEL: &[u8] = b"GIF89a\x01\0\x01\0\x80\0\0\0\0\0\0\0\0\
                       \x21\xf9\x04\x01\0\0\0\0\
                       \x2c\0\0\0\0\x01\0\x01\0\0\x02\x02\x44\x01\0\x3b";

/// A path that SDKs call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Endpoint<'a> {
    /// With the message type that the path implies, which is empty for a batch.
    Segment(&'static str),
    Sensors,
    /// As [`Endpoint::Sensors`], but the response to `GET` is an image.
    SensorsPixel,
    /// With the write key.
    SegmentSettings(&'a str),
    RudderStackSettings,
}

impl<'a> Endpoint<'a> {
    pub(crate) fn of(path: &'a str) -> Option<Self> {
        Some(Self::Segment(match path.trim_end_matches('/') {
            "/sa" => return Some(Self::Sensors),
            "/sa.gif" => return Some(Self::SensorsPixel),
            "/sourceConfig" => return Some(Self::RudderStackSettings),
            "/v1/batch" | "/v1/b" | "/v1/import" | "/beacon/v1/batch" => "",
            "/v1/track" | "/v1/t" => "track",
            "/v1/identify" | "/v1/i" => "identify",
            "/v1/page" | "/v1/p" => "page",
            "/v1/screen" | "/v1/s" => "screen",
            "/v1/group" | "/v1/g" => "group",
            "/v1/alias" | "/v1/a" => "alias",
            other => {
                let key = other.strip_prefix("/v1/projects/")?;
                return key.strip_suffix("/settings").map(Self::SegmentSettings);
            }
        }))
    }

    pub(crate) async fn respond(
        self,
        backend: Backend,
        budget: &MemoryBudget,
        settings: &Settings,
        head: &Parts,
        body: Body,
    ) -> Result<Response> {
        let sdk_settings = match self {
            _ if head.method == Method::OPTIONS => return Ok(Response::new(Body::empty())),
            Self::SegmentSettings(key) => sdk_settings::segment(key, &head.headers, settings),
            Self::RudderStackSettings => sdk_settings::rudderstack(),
            Self::Segment(_) | Self::Sensors | Self::SensorsPixel => {
                let has_keys = settings.has_authentication;
                return self.collect(backend, budget, has_keys, head, body).await;
            }
        };
        if head.method != Method::GET {
            return Ok(wrong_method("GET"));
        }
        Ok(response::json(&sdk_settings))
    }

    /// Responds after the events are committed. Without authentication, the key names the source.
    async fn collect(
        self,
        mut backend: Backend,
        budget: &MemoryBudget,
        has_authentication: bool,
        head: &Parts,
        body: Body,
    ) -> Result<Response> {
        let query = head.uri.query().unwrap_or_default().as_bytes();
        let mut reservation = budget.reserve(query.len())?;
        let payload = match head.method {
            Method::POST => reservation.read(body).await?,
            Method::GET if !matches!(self, Self::Segment(_)) => query.to_vec(),
            _ => return Ok(wrong_method("POST")),
        };
        let payload = reservation.inflate(payload)?;
        let (format, default_type, json) = match self {
            Self::Segment(default_type) => ("segment", default_type, payload),
            _ => ("sensors", "", reservation.inflate(sensors_data(payload)?)?),
        };
        let key = write_key(&head.headers, query, &json)?;
        backend.set_token(&key);
        let request = CollectRequest {
            source: if has_authentication {
                String::new()
            } else {
                key
            },
            format: format.to_owned(),
            json: json.into(),
            default_type: default_type.to_owned(),
            project: form_field(query, "project").unwrap_or_default(),
        };
        let collected: Result<CollectResponse> = backend.unary(COLLECT, request).await;
        // SDKs retry only after 429 and server errors.
        let collected = collected.map_err(|error| match error.kind() {
            ErrorKind::NotLeader | ErrorKind::Incompatible => {
                error.with_status(StatusCode::SERVICE_UNAVAILABLE)
            }
            _ => error,
        })?;
        if self == Self::SensorsPixel && head.method == Method::GET {
            return Ok(response::with_type("image/gif", PIXEL));
        }
        Ok(response::json(&json!({
            "success": true,
            "accepted": collected.accepted,
            "duplicates": collected.duplicates,
            "unparsed_values": collected.unparsed_values,
            "rejected_merges": collected.rejected_merges,
            "log_index": collected.log_index,
        })))
    }
}

/// Lets any website send events. Browser SDKs send cookies along, but these endpoints ignore them.
pub(crate) fn allow_any_origin(request: &HeaderMap, response: &mut Response) {
    let Some(origin) = header(request, "origin") else {
        return;
    };
    let requested = header(request, "access-control-request-headers");
    for (name, value) in [
        (ACCESS_CONTROL_ALLOW_ORIGIN, origin),
        (ACCESS_CONTROL_ALLOW_CREDENTIALS, "true"),
        (
            ACCESS_CONTROL_ALLOW_HEADERS,
            requested.unwrap_or("content-type"),
        ),
        (ACCESS_CONTROL_EXPOSE_HEADERS, "retry-after"),
        (ACCESS_CONTROL_MAX_AGE, "86400"),
    ] {
        response::set(response, name, value);
    }
}

#[derive(serde::Deserialize)]
#[serde(rename_all = "camelCase")]
struct KeyInBody {
    write_key: Option<String>,
}

fn write_key(headers: &HeaderMap, query: &[u8], json: &[u8]) -> Result<String> {
    let in_header = || {
        let (scheme, credentials) = header(headers, "authorization")?.split_once(' ')?;
        if scheme.eq_ignore_ascii_case("bearer") {
            return Some(credentials.trim().to_owned());
        }
        let basic = String::from_utf8(from_base64(credentials.trim())?).ok()?;
        basic.split(':').next().map(str::to_owned)
    };
    let in_body = || serde_json::from_slice::<KeyInBody>(json).ok()?.write_key;
    let key = form_field(query, "token")
        .or_else(|| form_field(query, "writeKey"))
        .or_else(in_header)
        .or_else(in_body);
    key.filter(|key| !key.is_empty()).ok_or_else(|| {
        let message = "the request has no write key: send it in the `Authorization` header, as \
                       `?token=KEY`, or as `writeKey` in a JSON body";
        Error::new(ErrorKind::Unauthenticated, message)
    })
}

/// The content of a form's `data_list` or `data`, which is JSON or gzipped JSON.
fn sensors_data(form: Vec<u8>) -> Result<Vec<u8>> {
    let data = form_field(&form, "data_list").or_else(|| form_field(&form, "data"));
    data.as_deref().and_then(from_base64).ok_or_else(|| {
        Error::invalid("the request needs the field `data` or `data_list`, with JSON in Base64")
    })
}

/// Accepts line breaks, missing padding, and a `+` that form decoding has turned into a space.
fn from_base64(text: &str) -> Option<Vec<u8>> {
    let symbols = text.bytes().filter(|byte| !b"\r\n=".contains(byte));
    let symbols: Vec<u8> = symbols
        .map(|byte| if byte == b' ' { b'+' } else { byte })
        .collect();
    STANDARD_NO_PAD.decode(symbols).ok()
}
