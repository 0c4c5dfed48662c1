//! The template of a request, and the request that it gives for one person.

use std::collections::BTreeMap;

use base64::{Engine, engine::general_purpose::STANDARD};
use reqwest::Method;
use serde_json::{Map, Value};
use url::{Position, Url};

use super::{
    pattern::{Pattern, Place, text_of},
    signing::{Signature, tencent_authorization},
};
use crate::ChannelError;

/// The `Authorization` header, made from the variables `username` and `secret`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Auth {
    Bearer,
    Basic,
    TencentSms,
}

pub(super) struct RequestTemplate {
    pub(super) method: Method,
    pub(super) url: Pattern,
    /// By lower-case name.
    pub(super) headers: Vec<(String, Pattern)>,
    pub(super) body: Option<Pattern>,
    pub(super) auth: Option<Auth>,
    pub(super) signature: Option<Signature>,
    /// The text whose Base64 is the variable `base64`.
    pub(super) base64_text: Option<Pattern>,
    /// Whether the finished body is sent in Base64.
    pub(super) has_base64_body: bool,
}

/// It has no `Debug`, because any part can hold a secret.
pub(super) struct Request {
    pub(super) method: Method,
    pub(super) url: Url,
    pub(super) headers: BTreeMap<String, String>,
    pub(super) body: String,
}

impl RequestTemplate {
    pub(super) fn new(method: Method, url: &str, body: Option<Pattern>) -> Self {
        Self {
            method,
            url: Pattern::new(Place::Url, url),
            headers: Vec::new(),
            body,
            auth: None,
            signature: None,
            base64_text: None,
            has_base64_body: false,
        }
    }

    /// A signature covers the request as it is with an empty `signature`.
    pub(super) fn render(&self, mut variables: Value) -> Result<Request, ChannelError> {
        if let Some(text) = &self.base64_text {
            variables["base64"] = STANDARD.encode(text.render(&variables)?).into();
        }
        let mut request = self.fill(&variables)?;
        if let Some(signature) = &self.signature {
            variables["method"] = request.method.as_str().into();
            variables["path"] = request.path().into();
            variables["body"] = request.body.as_str().into();
            variables["parameters"] = request.parameters().into();
            variables["signature"] = signature.sign(&variables)?.into();
            request = self.fill(&variables)?;
        }
        if self.has_base64_body {
            request.body = STANDARD.encode(&request.body);
        }
        let username = text_of(&variables["username"]);
        let secret = text_of(&variables["secret"]);
        let authorization = match self.auth {
            None => return Ok(request),
            Some(Auth::Bearer) => format!("Bearer {secret}"),
            Some(Auth::Basic) => {
                format!("Basic {}", STANDARD.encode(format!("{username}:{secret}")))
            }
            Some(Auth::TencentSms) => {
                let seconds = variables["timestamp"].as_i64().unwrap_or_default();
                tencent_authorization(&request, &username, &secret, seconds)
            }
        };
        request
            .headers
            .insert("authorization".to_owned(), authorization);
        Ok(request)
    }

    fn fill(&self, variables: &Value) -> Result<Request, ChannelError> {
        let url = Url::parse(&self.url.render(variables)?);
        let mut request = Request {
            method: self.method.clone(),
            url: url.map_err(|error| ChannelError::Invalid(error.to_string().into()))?,
            headers: BTreeMap::new(),
            body: String::new(),
        };
        if let Some(body) = &self.body {
            let media_type = if body.place() == Place::Form {
                "application/x-www-form-urlencoded"
            } else {
                "application/json"
            };
            request
                .headers
                .insert("content-type".to_owned(), media_type.to_owned());
            request.body = body.render(variables)?;
        }
        for (name, value) in &self.headers {
            request
                .headers
                .insert(name.clone(), value.render(variables)?);
        }
        Ok(request)
    }
}

impl Request {
    /// The path and the query.
    pub(super) fn path(&self) -> &str {
        &self.url[Position::BeforePath..Position::AfterQuery]
    }

    /// The non-empty fields of the query and the body as `a=1&b=2`, sorted and not encoded.
    fn parameters(&self) -> String {
        let mut pairs = Vec::from_iter(self.url.query_pairs().into_owned());
        match serde_json::from_str::<Map<String, Value>>(&self.body) {
            Ok(fields) => pairs.extend(fields.into_iter().map(|(key, one)| (key, text_of(&one)))),
            Err(_) => pairs.extend(form_urlencoded::parse(self.body.as_bytes()).into_owned()),
        }
        pairs.retain(|(_, value)| !value.is_empty());
        pairs.sort();
        Vec::from_iter(pairs.iter().map(|(key, value)| format!("{key}={value}"))).join("&")
    }

    /// The request line, the headers and the body.
    pub(super) fn to_text(&self) -> String {
        let mut lines = vec![format!("{} {}", self.method, self.url)];
        lines.extend(
            self.headers
                .iter()
                .map(|(name, value)| format!("{name}: {value}")),
        );
        format!("{}\n\n{}", lines.join("\n"), self.body)
    }
}
