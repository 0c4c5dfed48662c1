//! The request templates of Tencent Cloud SMS, Twilio, and the group robots of DingTalk and Feishu.

use std::{sync::Arc, time::Duration};

use reqwest::Method;
use serde_json::{Value, json};
use tagma_core::message;

use super::{
    callbacks::{Callbacks, Format},
    client::Gateway,
    pattern::{Pattern, Place},
    request::{Auth, RequestTemplate},
    response::{Meaning, ResponseRule},
    signing::Signature,
};
use crate::{
    AddressType, ChannelError, Escape, FieldInfo, FieldType, KindInfo, Medium, Message, Mode, Rate,
    Secret, VariableLimit,
    callback::{URL_TOKEN, VENDOR_HANDLES_REPLIES},
    kinds::webhook,
    settings::Settings,
    sms,
    variables::VARIABLE_CHARS,
};

const TEXT: FieldInfo = FieldInfo::new("text", "The message")
    .required()
    .escaped(Escape::Text);
const ROBOT_SETTINGS: &[FieldInfo] = &[
    FieldInfo::new(
        "access_token",
        "The robot's webhook URL, or the token at its end",
    )
    .required()
    .secret(),
    FieldInfo::new("secret", "The signing secret, if the robot has one").secret(),
    FieldInfo::ENDPOINT,
    FieldInfo::TIMEOUT,
];
/// A robot has no call that checks its credentials without posting.
const ROBOT_TEST: &str = "Tagma: connection test";

pub(crate) static TENCENT_SMS: KindInfo = KindInfo {
    name: "tencent_sms",
    title: "Tencent Cloud SMS",
    mode: Mode::Send,
    medium: Medium::Sms,
    address: AddressType::Phone,
    settings: &[
        FieldInfo::new("secret_id", "The SecretId")
            .required()
            .secret(),
        FieldInfo::new("secret_key", "The SecretKey")
            .required()
            .secret(),
        FieldInfo::new("sdk_app_id", "The SMS application's SdkAppId").required(),
        FieldInfo::new("sign_name", "The approved signature (签名)").required(),
        FieldInfo::new("region", "Default: ap-guangzhou"),
        VARIABLE_CHARS,
        URL_TOKEN,
        VENDOR_HANDLES_REPLIES,
        webhook::CONCURRENCY,
        FieldInfo::ENDPOINT,
        FieldInfo::TIMEOUT,
    ],
    content: &[
        FieldInfo::new("template_id", "The approved template's ID").required(),
        FieldInfo::new("params", "The template's variables, named 1, 2 and so on")
            .of_type(FieldType::Map),
        FieldInfo {
            help: "The approved template's text, with {1} and so on; for previews and costs only",
            ..sms::TEMPLATE_TEXT
        },
    ],
    open: |settings| Ok(Arc::new(tencent_sms(settings)?)),
};

pub(crate) static TWILIO_SMS: KindInfo = KindInfo {
    name: "twilio_sms",
    title: "Twilio SMS",
    mode: Mode::Send,
    medium: Medium::Sms,
    address: AddressType::Phone,
    settings: &[
        FieldInfo::new("account_sid", "The Account SID").required(),
        FieldInfo::new("auth_token", "The Auth Token")
            .required()
            .secret(),
        FieldInfo::new("from", "The sender's number, or a Messaging Service SID").required(),
        FieldInfo::new(
            "country_code",
            "The calling code of numbers without one; default: they are skipped",
        )
        .of_type(FieldType::Integer),
        URL_TOKEN,
        VENDOR_HANDLES_REPLIES,
        webhook::CONCURRENCY,
        FieldInfo::ENDPOINT,
        FieldInfo::TIMEOUT,
    ],
    content: &[TEXT],
    open: |settings| Ok(Arc::new(twilio_sms(settings)?)),
};

pub(crate) static DINGTALK_ROBOT: KindInfo = KindInfo {
    name: "dingtalk_robot",
    title: "DingTalk group robot",
    mode: Mode::Send,
    medium: Medium::All,
    address: AddressType::Staff,
    settings: ROBOT_SETTINGS,
    content: &[TEXT],
    open: |settings| Ok(Arc::new(dingtalk_robot(settings)?)),
};

pub(crate) static FEISHU_ROBOT: KindInfo = KindInfo {
    name: "feishu_robot",
    title: "Feishu group robot",
    mode: Mode::Send,
    medium: Medium::All,
    address: AddressType::Staff,
    settings: ROBOT_SETTINGS,
    content: &[TEXT],
    open: |settings| Ok(Arc::new(feishu_robot(settings)?)),
};

const TENCENT_BODY: &str = concat!(
    r#"{"PhoneNumberSet":["{{address}}"],"SmsSdkAppId":"{{settings.sdk_app_id}}","#,
    r#""TemplateId":"{{template_id}}","SignName":"{{settings.sign_name}}","#,
    r#""TemplateParamSet":{{params}}}"#,
);
/// Tencent's sources disagree on whether the length also limits companies.
const TENCENT_VARIABLES: VariableLimit = VariableLimit {
    chars_max: 6,
    is_certain: false,
    link_chars_max: None,
};
const TENCENT_ERROR: &str = "/Response/Error/Code";
const TENCENT_CODES: &[(&str, Meaning)] = &[
    ("Ok", Meaning::Success),
    (
        "RequestLimitExceeded*, LimitExceeded.GlobalSmsSendingRateLimit",
        Meaning::Retry,
    ),
    (
        "FailedOperation.MarketingSendTimeConstraint",
        Meaning::Retry,
    ),
    ("InternalError*, ServiceUnavailable", Meaning::Unknown),
    (
        "InvalidParameterValue.IncorrectPhoneNumber",
        Meaning::Failed("bad_address"),
    ),
    (
        "FailedOperation.PhoneNumberInBlacklist",
        Meaning::Failed("blocked"),
    ),
    ("LimitExceeded.PhoneNumber*", Meaning::Failed("service_cap")),
    (
        "AuthFailure*, UnauthorizedOperation*, FailedOperation.Insufficient*, \
         FailedOperation.Signature*, FailedOperation.Template*, LimitExceeded.DailyLimit, \
         LimitExceeded.AppDailyLimit, LimitExceeded.AppMainlandChinaDailyLimit",
        Meaning::Fatal,
    ),
    ("*", Meaning::Rejected),
];
/// A long code in the US or Canada sends one a second, and Twilio queues the rest for hours. A
/// queue of less than half an hour is not worth a setting.
const TWILIO_RATE: Rate = Rate {
    calls: 1_800,
    per: Duration::from_secs(1_800),
};
const TWILIO_CODES: &[(&str, Meaning)] = &[
    ("21211, 21265, 21614, 21635", Meaning::Failed("bad_address")),
    // The recipient has replied STOP.
    ("21610", Meaning::Failed("blocked")),
    // The sender's queue is full.
    ("21611", Meaning::Retry),
    ("21617", Meaning::Failed("too_long")),
];
const DINGTALK_CODES: &[(&str, Meaning)] = &[
    ("0", Meaning::Success),
    ("130101, 410100", Meaning::Retry),
    ("-1", Meaning::Unknown),
    (
        "300001, 300005, 310000, 400013, 400101, 400102, 400106",
        Meaning::Fatal,
    ),
    ("*", Meaning::Rejected),
];
const FEISHU_CODES: &[(&str, Meaning)] = &[
    ("0", Meaning::Success),
    ("11232", Meaning::Retry),
    ("19001, 19007, 19021, 19022", Meaning::Fatal),
    ("*", Meaning::Rejected),
];

/// The vendor's URL or the allowed `endpoint`, without a final slash.
fn base_url(settings: &Settings<'_>, default: &str) -> Result<String, ChannelError> {
    let Some(endpoint) = settings.optional("endpoint") else {
        return Ok(default.to_owned());
    };
    let url = settings.environment.check_url(&endpoint)?;
    Ok(url.as_str().trim_end_matches('/').to_owned())
}

fn post_json(url: &str, body: &str) -> RequestTemplate {
    RequestTemplate::new(Method::POST, url, Some(Pattern::new(Place::Json, body)))
}

pub(super) fn tencent_sms(settings: &Settings<'_>) -> Result<Gateway, ChannelError> {
    let url = base_url(settings, "https://sms.tencentcloudapi.com")?;
    let region = settings.optional("region");
    let call = |action: &str, body: &str| {
        let headers = [
            ("x-tc-action", action),
            ("x-tc-region", region.as_deref().unwrap_or("ap-guangzhou")),
            ("x-tc-timestamp", "{{timestamp}}"),
            ("x-tc-version", "2021-01-11"),
        ];
        let headers =
            headers.map(|(name, text)| (name.to_owned(), Pattern::new(Place::Header, text)));
        RequestTemplate {
            headers: headers.into(),
            auth: Some(Auth::TencentSms),
            ..post_json(&url, body)
        }
    };
    let mut gateway = Gateway::new(settings, call("SendSms", TENCENT_BODY))?;
    gateway.rule = ResponseRule::new(
        &[TENCENT_ERROR, "/Response/SendStatusSet/0/Code"],
        TENCENT_CODES,
    );
    gateway.test = Some((
        call(
            "DescribeSmsTemplateList",
            r#"{"International":0,"Limit":1}"#,
        ),
        ResponseRule::new(&[TENCENT_ERROR], &[("*", Meaning::Fatal)]),
    ));
    gateway.secrets = vec![
        ("username", settings.secret("secret_id")?),
        ("secret", settings.secret("secret_key")?),
    ];
    gateway.derive = numbered_params;
    gateway.country_code = Some("86".to_owned());
    gateway.callbacks = Some(Callbacks::new(settings, Format::Tencent)?);
    gateway.account = Some(format!("tencent_sms/{}", settings.text("sdk_app_id")?));
    gateway.limits.variables = Some(TENCENT_VARIABLES.unless_set(settings));
    gateway.limits.concurrent_calls = webhook::concurrency(settings)?;
    Ok(gateway)
}

fn numbered_params(message: &Message, variables: &mut Value) -> Result<(), ChannelError> {
    let params = message.content.object("params");
    let values: Option<Value> = (1..=params.len())
        .map(|n| params.get(&n.to_string()).cloned())
        .collect();
    variables["params"] = values.ok_or_else(|| {
        ChannelError::Invalid(message!(
            "params_not_numbered",
            "the keys of `params` must be 1, 2 and so on"
        ))
    })?;
    Ok(())
}

pub(super) fn twilio_sms(settings: &Settings<'_>) -> Result<Gateway, ChannelError> {
    let account =
        base_url(settings, "https://api.twilio.com")? + "/2010-04-01/Accounts/{{username}}";
    let call = |method: Method, path: &str, body: Option<Pattern>| RequestTemplate {
        auth: Some(Auth::Basic),
        ..RequestTemplate::new(method, &format!("{account}{path}"), body)
    };
    let from = settings.text("from")?;
    let body = if from.starts_with("MG") && from.len() == 34 {
        "To={{address}}&MessagingServiceSid={{settings.from}}&Body={{text}}"
    } else {
        "To={{address}}&From={{settings.from}}&Body={{text}}"
    };
    let request = call(
        Method::POST,
        "/Messages.json",
        Some(Pattern::new(Place::Form, body)),
    );
    let mut gateway = Gateway::new(settings, request)?;
    gateway.rule = ResponseRule::new(&["/code"], TWILIO_CODES);
    gateway.test = Some((call(Method::GET, ".json", None), ResponseRule::default()));
    gateway.secrets = vec![
        ("username", Secret::new(settings.text("account_sid")?)),
        ("secret", settings.secret("auth_token")?),
    ];
    gateway.country_code = Some(
        settings
            .integer("country_code")
            .map(|code| code.to_string())
            .unwrap_or_default(),
    );
    gateway.callbacks = Some(Callbacks::new(settings, Format::Twilio)?);
    // Twilio keeps the URL for replies, and its own opt-outs, for each sender.
    gateway.account = Some(format!("twilio/{}/{from}", settings.text("account_sid")?));
    gateway.limits.likely_rate = Some(TWILIO_RATE);
    gateway.limits.concurrent_calls = webhook::concurrency(settings)?;
    Ok(gateway)
}

/// `request` makes the template that posts a text.
fn robot(
    settings: &Settings<'_>,
    request: &dyn Fn(&str) -> RequestTemplate,
    code: &str,
    codes: &[(&str, Meaning)],
    calls_per_minute: u64,
) -> Result<Gateway, ChannelError> {
    let mut gateway = Gateway::new(settings, request("{{text}}"))?;
    gateway.rule = ResponseRule::new(&[code], codes);
    gateway.test = Some((request(ROBOT_TEST), ResponseRule::new(&[code], codes)));
    let webhook = settings.secret("access_token")?;
    let token = webhook
        .expose()
        .rsplit(['/', '='])
        .next()
        .unwrap_or_default();
    gateway.secrets.push(("token", Secret::new(token)));
    gateway.secrets.extend(
        settings
            .optional_secret("secret")?
            .map(|one| ("secret", one)),
    );
    gateway.limits.concurrent_calls = 1;
    gateway.limits.rates = vec![
        Rate {
            calls: 5,
            per: Duration::from_secs(1),
        },
        Rate {
            calls: calls_per_minute,
            per: Duration::from_secs(60),
        },
    ];
    Ok(gateway)
}

fn robot_signature(key: &str, text: &str) -> Signature {
    Signature {
        algorithm: "hmac_sha256".to_owned(),
        encoding: "base64".to_owned(),
        key: Pattern::new(Place::Signed, key),
        text: Pattern::new(Place::Signed, text),
    }
}

/// The staff member whom a robot mentions, if its channel has an `address`.
fn mentioned(message: &Message) -> Option<&str> {
    Some(message.address.as_str()).filter(|address| *address != message.oneid.to_string())
}

pub(super) fn dingtalk_robot(settings: &Settings<'_>) -> Result<Gateway, ChannelError> {
    let mut url = base_url(settings, "https://oapi.dingtalk.com")?;
    url += "/robot/send?access_token={{token}}";
    if settings.optional("secret").is_some() {
        url += "&timestamp={{timestamp_ms}}&sign={{signature}}";
    }
    let request = |text: &str| {
        let at = if text == ROBOT_TEST { "{}" } else { "{{at}}" };
        let body = format!(r#"{{"msgtype":"text","at":{at},"text":{{"content":"{text}"}}}}"#);
        let media_type = Pattern::new(Place::Header, "application/json; charset=utf-8");
        RequestTemplate {
            headers: vec![("content-type".to_owned(), media_type)],
            signature: Some(robot_signature(
                "{{secret}}",
                "{{timestamp_ms}}\n{{secret}}",
            )),
            ..post_json(&url, &body)
        }
    };
    let mut gateway = robot(settings, &request, "/errcode", DINGTALK_CODES, 20)?;
    gateway.derive = |message, variables| {
        variables["at"] = mentioned(message).map_or(json!({}), |id| json!({"atUserIds": [id]}));
        Ok(())
    };
    Ok(gateway)
}

/// The service that issued a robot's webhook URL, which alone may get its token.
fn feishu_origin(settings: &Settings<'_>) -> Result<String, ChannelError> {
    let webhook = settings.secret("access_token")?;
    let address = webhook.expose().rsplit("://").next().unwrap_or_default();
    match address.split_once('/').map(|(host, _)| host) {
        None | Some("open.feishu.cn") => base_url(settings, "https://open.feishu.cn"),
        Some("open.larksuite.com") => base_url(settings, "https://open.larksuite.com"),
        Some(_) if settings.optional("endpoint").is_some() => base_url(settings, ""),
        Some(_) => Err(ChannelError::Invalid(message!(
            "robot_host_unknown",
            "the webhook URL is neither Feishu's nor Lark's: set `endpoint` to its scheme and host"
        ))),
    }
}

pub(super) fn feishu_robot(settings: &Settings<'_>) -> Result<Gateway, ChannelError> {
    let url = feishu_origin(settings)? + "/open-apis/bot/v2/hook/{{token}}";
    let signed = settings.optional("secret").map_or(
        "",
        |_| r#","timestamp":"{{timestamp}}","sign":"{{signature}}""#,
    );
    let request = |text: &str| {
        let body = format!(r#"{{"msg_type":"text","content":{{"text":"{text}"}}{signed}}}"#);
        RequestTemplate {
            signature: Some(robot_signature("{{timestamp}}\n{{secret}}", "")),
            ..post_json(&url, &body)
        }
    };
    let mut gateway = robot(settings, &request, "/code", FEISHU_CODES, 100)?;
    gateway.derive = |message, variables| {
        // A customer's nickname must not mention the whole group.
        let mut text = message.content.text("text").replace("<at", "< at");
        if let Some(id) = mentioned(message).filter(|id| !id.contains(['"', '<', '>'])) {
            text = format!("<at user_id=\"{id}\"></at> {text}");
        }
        variables["text"] = text.into();
        Ok(())
    };
    Ok(gateway)
}
