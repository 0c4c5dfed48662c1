//! The settings and callbacks of channels that call the doubles.

use serde_json::{Value as Json, json};
use tagma_channels::{Callback, Environment};
use tagma_fake_channels::{
    Server, Service, ads, aliyun_sms, jpush,
    smtp::SmtpServer,
    webhook,
    wechat::{self, callback},
    wecom,
};

use crate::host::Cluster;

const VARIABLES: &[(&str, &str)] = &[
    ("ADS_REFRESH", ads::REFRESH_TOKEN),
    ("ADS_SECRET", ads::CLIENT_SECRET),
    ("AES_KEY", callback::KEY),
    ("ALIYUN_ID", aliyun_sms::KEY_ID),
    ("ALIYUN_SECRET", aliyun_sms::KEY_SECRET),
    ("JPUSH", jpush::MASTER_SECRET),
    ("TOKEN", callback::TOKEN),
    ("WEBHOOK", webhook::SECRET),
    ("WECHAT", wechat::SECRET),
    ("WECOM", wecom::SECRET),
];

/// A cluster whose channels are the real clients, and can reach only 127.0.0.1.
pub(super) fn real_cluster() -> Cluster {
    let cluster = Cluster::start(0);
    cluster.state().environment = Some(Environment::loopback(VARIABLES));
    cluster
}

/// The keys of a channel of `kind` that calls `server`.
pub(super) fn document<S: Service>(kind: &str, server: &Server<S>) -> Json {
    let mut settings = match kind {
        "webhook" | "webhook_sync" => {
            let settings = json!({"url": server.url(), "secret": "env:WEBHOOK"});
            return json!({"kind": kind, "settings": settings});
        }
        "aliyun_sms" => json!({
            "access_key_id": "env:ALIYUN_ID", "access_key_secret": "env:ALIYUN_SECRET",
            "sign_name": aliyun_sms::SIGN_NAME,
        }),
        "http" | "http_sync" => {
            let url = server.url() + "/contacts/{{ address }}";
            let settings = match kind {
                "http" => json!({"url": url, "body": "{{ text }}"}),
                _ => json!({"url": url, "method": "PUT", "body": "{{ tags }}", "remove_url": url}),
            };
            return json!({"kind": kind, "settings": settings});
        }
        "tencent_sms" => json!({
            "secret_id": "env:TOKEN", "secret_key": "env:TOKEN", "sdk_app_id": 1, "sign_name": "S",
        }),
        "twilio_sms" => json!({"account_sid": "AC1", "auth_token": "env:TOKEN", "from": "Shop"}),
        "dingtalk_robot" | "feishu_robot" => json!({"access_token": "env:TOKEN"}),
        "jpush" => json!({"app_key": jpush::APP_KEY, "master_secret": "env:JPUSH"}),
        "tencent_ads" | "ocean_engine" | "meta_ads" => ad_settings(kind),
        "wecom_staff" => {
            json!({"corp_id": wecom::CORP_ID, "secret": "env:WECOM", "agent_id": wecom::AGENT_ID})
        }
        "wecom_message" | "wecom_tags" | "wecom_welcome" => {
            json!({"corp_id": wecom::CORP_ID, "secret": "env:WECOM"})
        }
        _ => json!({"app_id": wechat::APP_ID, "secret": "env:WECHAT"}),
    };
    settings["endpoint"] = server.url().into();
    for setting in tagma_channels::kind(kind).unwrap().settings {
        match setting.name {
            "callback_token" => settings[setting.name] = "env:TOKEN".into(),
            "callback_key" => settings[setting.name] = "env:AES_KEY".into(),
            _ => {}
        }
    }
    let uses_staff = tagma_channels::kind(kind).unwrap().uses_staff();
    json!({"kind": kind, "settings": settings, "staff": uses_staff.then_some("contacts.staff")})
}

fn ad_settings(kind: &str) -> Json {
    let (account, token, id_type) = match kind {
        "tencent_ads" => ("account_id", "refresh_token", "phone"),
        "ocean_engine" => ("advertiser_id", "refresh_token", "phone"),
        _ => ("account_id", "access_token", "email"),
    };
    json!({
        account: ads::ACCOUNT_ID, token: "env:ADS_REFRESH", "id_type": id_type,
        "client_id": ads::CLIENT_ID, "client_secret": "env:ADS_SECRET",
    })
}

pub(super) fn email_document(server: &SmtpServer) -> Json {
    let settings = json!({
        "host": "127.0.0.1", "port": server.port(), "security": "none",
        "from": "news@shop.example", "callback_token": "env:TOKEN",
    });
    json!({"kind": "email", "settings": settings})
}

/// A message that a channel of `kind` accepts.
pub(super) fn content(kind: &str) -> Json {
    match kind {
        "tencent_sms" => json!({"template_id": "7", "params": {"1": "Li"}}),
        "email" => json!({"subject": "News", "text": "Hi"}),
        "aliyun_sms" => json!({"template_code": aliyun_sms::TEMPLATE, "params": {"name": "Li"}}),
        "wechat_template" | "miniprogram_subscribe" => {
            json!({"template_id": wechat::TEMPLATE_ID, "data": {"thing1": "Hi"}})
        }
        _ => json!({"text": "Hi"}),
    }
}

pub(super) fn phone(number: u32) -> String {
    format!("138{number:08}")
}

/// A callback with a token in its URL.
pub(super) fn post(body: String) -> Callback {
    Callback {
        method: "POST".to_owned(),
        query: format!("token={}", callback::TOKEN),
        headers: Vec::new(),
        body: body.into_bytes(),
    }
}

/// An event of WeChat or WeCom for the app or corporation `receiver`.
pub(super) fn sealed(receiver: &str, elements: &[(&str, &str)]) -> Callback {
    let (query, body) = callback::seal(receiver, &callback::event(elements));
    Callback {
        query,
        ..post(body)
    }
}

pub(super) async fn call_back(cluster: &Cluster, channel: &str, request: &Callback) {
    let engine = cluster.engine();
    engine.receive_callback(channel, request).await.unwrap();
}
