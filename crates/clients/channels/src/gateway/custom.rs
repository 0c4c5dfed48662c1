//! The kinds `http` and `http_sync`, whose settings are the template of a request.

use std::sync::Arc;

use reqwest::{Method, header::HeaderName};
use serde_json::{Map, Value};
use tagma_core::{Message, message};
use url::{Origin, Url};

use super::{
    callbacks::{Callbacks, Format, ReplyFields},
    client::Gateway,
    pattern::{Pattern, Place, text_of},
    request::{Auth, RequestTemplate},
    response::{Meaning, ResponseRule},
    signing::{ALGORITHMS, ENCODINGS, Signature},
};
use crate::{
    AddressType, ChannelError, Environment, FieldInfo, FieldType, KindInfo, Medium, Mode,
    callback::{URL_TOKEN, VENDOR_HANDLES_REPLIES},
    kinds::webhook,
    settings::Settings,
    sms,
};

const METHODS: &[&str] = &["POST", "PUT", "PATCH", "GET", "DELETE"];
const SECRETS: [&str; 2] = ["secret", "token"];
/// The HTTP client owns these.
const RESERVED_HEADERS: [&str; 4] = ["host", "content-length", "transfer-encoding", "connection"];

/// Placeholders. One that ends in a dot stands for the entries of a map.
const COMMON: &[&str] = &[
    "id",
    "oneid",
    "address",
    "time",
    "timestamp",
    "timestamp_ms",
    "nonce",
];
const OF_MESSAGE: &[&str] = &["title", "text", "url", "data", "data."];
const OF_MEMBER: &[&str] = &["set", "tags", "tags."];
const OF_REQUEST: &[&str] = &["method", "path", "body", "parameters"];

/// The settings of both kinds, with those of one after the body.
macro_rules! fields {
    ($($own:expr),* $(,)?) => {
        &[
            FieldInfo::new("url", "Template of the URL; its host must be allowed").required(),
            FieldInfo::new("method", "Default: POST").one_of(METHODS),
            FieldInfo::new("headers", "Templates of headers").of_type(FieldType::Map),
            FieldInfo::new("body_format", "Default: json").one_of(&["json", "form"]),
            FieldInfo::new("body", "Template of the body"),
            $($own,)*
            FieldInfo::new("auth", "Sends `secret` as a bearer token or as a password")
                .one_of(&["bearer", "basic"]),
            FieldInfo::new("username", "The user name for `basic`"),
            FieldInfo::new("secret", "A password or key, also as {{ secret }}").secret(),
            FieldInfo::new("token", "A second secret, as {{ token }}").secret(),
            FieldInfo::new("signature", "The algorithm of {{ signature }}").one_of(ALGORITHMS),
            FieldInfo::new("signed_text", "Template of the text that is signed"),
            FieldInfo::new("signature_encoding", "Default: hex").one_of(ENCODINGS),
            FieldInfo::new("time_format", "The form of {{ time }}; default: rfc3339")
                .one_of(&["rfc3339", "beijing", "beijing_digits"]),
            FieldInfo::new("base64_text", "Template of the text whose Base64 is {{ base64 }}"),
            FieldInfo::new("body_encoding", "Encodes the whole body, after it is signed")
                .one_of(&["base64"]),
            FieldInfo::new("code_path", "JSON pointer to the response's code; default: the body"),
            FieldInfo::new("success_codes", "Separated by commas; default: any HTTP 2xx"),
            FieldInfo::new("retry_codes", "The codes of a rate limit"),
            FieldInfo::new("rejection_codes", "The codes of a request without effect; * for all"),
            FieldInfo::new("test_url", "What a test gets; without it, a test only connects"),
            FieldInfo::TIMEOUT,
        ]
    };
}

pub(crate) static SEND: KindInfo = KindInfo {
    name: "http",
    title: "HTTP request",
    mode: Mode::Send,
    medium: Medium::All,
    address: AddressType::Any,
    settings: fields![
        webhook::CONCURRENCY,
        sms::SMS,
        sms::SIGN_NAME,
        URL_TOKEN,
        VENDOR_HANDLES_REPLIES,
        FieldInfo::new(
            "reply_address",
            "The callback's field with the sender of a reply"
        ),
        FieldInfo::new(
            "reply_text",
            "The callback's field with the text of a reply"
        ),
        FieldInfo::new("reply_response", "The body that acknowledges a callback"),
    ],
    content: webhook::CONTENT,
    open: |settings| Ok(Arc::new(open(settings)?)),
};

pub(crate) static SYNC: KindInfo = KindInfo {
    name: "http_sync",
    title: "HTTP request (members and tag values)",
    mode: Mode::Sync,
    medium: Medium::All,
    address: AddressType::Any,
    settings: fields![
        FieldInfo::new("remove_url", "Template of the URL that removes a member").required(),
        FieldInfo::new("remove_method", "Default: DELETE").one_of(METHODS),
        FieldInfo::new("remove_body", "Template of the body that removes a member"),
    ],
    content: &[],
    open: |settings| Ok(Arc::new(open(settings)?)),
};

fn unusable(name: &str, error: Message) -> ChannelError {
    ChannelError::Invalid(message!(
        "unusable_setting",
        "the setting `{name}`: {error}",
        name,
        error
    ))
}

/// Checks the templates of a channel of one of these kinds. Reads no secret.
pub(crate) fn validate(kind: &str, values: &Map<String, Value>) -> Result<(), ChannelError> {
    if kind == SEND.name || kind == SYNC.name {
        let settings = Settings {
            values,
            environment: &Environment::default(),
        };
        for prefix in ["", "remove_", "test_"] {
            if settings.optional(&format!("{prefix}url")).is_some() {
                template(&settings, prefix)?;
            }
        }
        rule(&settings)?;
        ReplyFields::of(&settings)?;
    }
    Ok(())
}

pub(super) fn open(settings: &Settings<'_>) -> Result<Gateway, ChannelError> {
    let request = template(settings, "")?;
    settings.environment.check_url(&request.url.start)?;
    let mut gateway = Gateway::new(settings, request)?;
    gateway.rule = rule(settings)?;
    gateway.limits.concurrent_calls = webhook::concurrency(settings)?;
    if settings.optional("remove_url").is_some() {
        gateway.removal = Some(template(settings, "remove_")?);
    }
    if settings.optional("test_url").is_some() {
        gateway.test = Some((template(settings, "test_")?, rule(settings)?));
    }
    if let Some(fields) = ReplyFields::of(settings)? {
        gateway.callbacks = Some(Callbacks::new(settings, Format::Custom(fields))?);
    }
    for name in SECRETS {
        gateway
            .secrets
            .extend(settings.optional_secret(name)?.map(|secret| (name, secret)));
    }
    Ok(gateway)
}

fn rule(settings: &Settings<'_>) -> Result<ResponseRule, ChannelError> {
    let [path, success, retry, rejection] = [
        "code_path",
        "success_codes",
        "retry_codes",
        "rejection_codes",
    ]
    .map(|name| settings.optional(name).unwrap_or_default());
    if !path.is_empty() || !rejection.is_empty() {
        settings.text("success_codes")?;
    }
    if !path.is_empty() && !path.starts_with('/') {
        let error = message!(
            "request_pointer",
            "use a JSON pointer, such as /result/code"
        );
        return Err(unusable("code_path", error));
    }
    let codes = [
        (success.as_str(), Meaning::Success),
        (retry.as_str(), Meaning::Retry),
        (rejection.as_str(), Meaning::Rejected),
    ];
    Ok(ResponseRule::new(&[path.as_str()], &codes))
}

fn pattern(key: &str, place: Place, source: &str, known: &[&str]) -> Result<Pattern, ChannelError> {
    let pattern = Pattern::new(place, source);
    let is_known = |name: &&str| known.contains(&name.split_inclusive('.').next().unwrap_or(""));
    if let Some(name) = pattern.names().into_iter().find(|name| !is_known(name)) {
        let error = message!(
            "request_placeholder",
            "`{name}` is not a placeholder here: use {known}",
            name,
            known = known.join(", ").replace('.', ".NAME")
        );
        return Err(unusable(key, error));
    }
    if place == Place::Json && serde_json::from_str::<Value>(&pattern.sample()?).is_err() {
        let error = message!(
            "request_not_json",
            "write valid JSON, or set `body_format` to form"
        );
        return Err(unusable(key, error));
    }
    Ok(pattern)
}

/// The scheme, host and port of a URL's template, if no value can change them.
fn fixed_origin(source: &str) -> Option<Origin> {
    let authority = source.split_once("://")?.1.split(['/', '?']).next()?;
    let url = Url::parse(&Pattern::new(Place::Url, source).start).ok()?;
    (!authority.is_empty() && !authority.contains(['{', '@'])).then(|| url.origin())
}

/// The request whose own settings start with `prefix`. All share the headers and the signature.
fn template(settings: &Settings<'_>, prefix: &str) -> Result<RequestTemplate, ChannelError> {
    let mut shared = COMMON.to_vec();
    let optional = SECRETS.into_iter().chain(["username", "signature"]);
    shared.extend(optional.filter(|name| settings.optional(name).is_some()));
    let base64_text = settings.optional("base64_text").map(|text| {
        let mut known = shared.clone();
        known.retain(|name| *name != "signature");
        pattern("base64_text", Place::Signed, &text, &known)
    });
    shared.extend(base64_text.as_ref().map(|_| "base64"));
    let is_sync = settings.optional("remove_url").is_some();
    let of_kind = if is_sync { OF_MEMBER } else { OF_MESSAGE };
    let (own, default_method): (&[&str], _) = match prefix {
        "" => (of_kind, Method::POST),
        "remove_" => (&["set"], Method::DELETE),
        _ => (&[], Method::GET),
    };
    let known = [&shared[..], own].concat();
    let [url_key, method_key, body_key] =
        ["url", "method", "body"].map(|name| format!("{prefix}{name}"));
    let url = settings.text(&url_key)?;
    let origin = fixed_origin(&url).filter(Origin::is_tuple);
    if origin.is_none() || origin != fixed_origin(&settings.text("url")?) {
        let error = message!(
            "request_origin",
            "all URLs must start with the same scheme, host and port, without a placeholder"
        );
        return Err(unusable(&url_key, error));
    }
    let place = match settings.optional("body_format").as_deref() {
        Some("form") => Place::Form,
        _ => Place::Json,
    };
    let body = settings
        .optional(&body_key)
        .map(|body| pattern(&body_key, place, &body, &known));
    let method = settings
        .optional(&method_key)
        .and_then(|name| name.parse::<Method>().ok());
    // A removal and a test have no entries of maps.
    shared.extend(of_kind.iter().filter(|name| !name.ends_with('.')));
    Ok(RequestTemplate {
        method: method.unwrap_or(default_method),
        url: pattern(&url_key, Place::Url, &url, &known)?,
        headers: headers(settings, &shared)?,
        body: body.transpose()?,
        auth: auth(settings)?,
        signature: signature(settings, &[&shared[..], OF_REQUEST].concat())?,
        base64_text: base64_text.transpose()?,
        has_base64_body: settings.optional("body_encoding").is_some(),
    })
}

fn headers(
    settings: &Settings<'_>,
    known: &[&str],
) -> Result<Vec<(String, Pattern)>, ChannelError> {
    let mut headers = Vec::new();
    for (name, value) in settings
        .values
        .get("headers")
        .and_then(Value::as_object)
        .into_iter()
        .flatten()
    {
        let name = name.to_lowercase();
        let source = text_of(value);
        if HeaderName::from_bytes(name.as_bytes()).is_err()
            || RESERVED_HEADERS.contains(&name.as_str())
            || source.contains(char::is_control)
        {
            let error = message!(
                "request_header",
                "the header `{name}` is invalid, or cannot be set",
                name
            );
            return Err(unusable("headers", error));
        }
        headers.push((name, pattern("headers", Place::Header, &source, known)?));
    }
    Ok(headers)
}

fn auth(settings: &Settings<'_>) -> Result<Option<Auth>, ChannelError> {
    let Some(scheme) = settings.optional("auth") else {
        return Ok(None);
    };
    settings.text("secret")?;
    if scheme == "bearer" {
        return Ok(Some(Auth::Bearer));
    }
    settings.text("username").map(|_| Some(Auth::Basic))
}

fn signature(settings: &Settings<'_>, known: &[&str]) -> Result<Option<Signature>, ChannelError> {
    if settings.optional("signature").is_none() && settings.optional("signed_text").is_none() {
        return Ok(None);
    }
    settings.text("secret")?;
    Ok(Some(Signature {
        algorithm: settings.text("signature")?,
        encoding: settings
            .optional("signature_encoding")
            .unwrap_or_else(|| "hex".to_owned()),
        key: Pattern::new(Place::Signed, "{{secret}}"),
        text: pattern(
            "signed_text",
            Place::Signed,
            &settings.text("signed_text")?,
            known,
        )?,
    }))
}
