//! Channels for the accounts of the doubles.

use std::sync::Arc;

use serde_json::{Value, json};
use tagma_channels::{Channel, ChannelError};
use tagma_fake_channels::{
    Server, Service, ads,
    wechat::{self, callback},
    wecom,
};

use crate::support;

pub(super) const WRONG_SECRET: &str = "mistyped-secret";

const VARIABLES: &[(&str, &str)] = &[
    ("TAGMA_SECRET_WECOM", wecom::SECRET),
    ("TAGMA_SECRET_WECHAT", wechat::SECRET),
    ("TAGMA_SECRET_ADS", ads::TOKEN),
    ("TAGMA_SECRET_TOKEN", callback::TOKEN),
    ("TAGMA_SECRET_KEY", callback::KEY),
    ("TAGMA_SECRET_WRONG", WRONG_SECRET),
];

/// A channel of `kind` that calls `server`, with valid settings and then `overrides`.
pub(super) fn open<S: Service>(
    kind: &str,
    server: &Server<S>,
    overrides: Value,
) -> Arc<dyn Channel> {
    let token = "env:TAGMA_SECRET_ADS";
    let mut settings = match kind {
        "tencent_ads" | "meta_ads" => {
            json!({"account_id": ads::ACCOUNT_ID, "access_token": token, "id_type": "phone"})
        }
        "ocean_engine" => {
            json!({"advertiser_id": ads::ACCOUNT_ID, "access_token": token, "id_type": "phone"})
        }
        _ if kind.starts_with("wecom") => {
            json!({"corp_id": wecom::CORP_ID, "secret": "env:TAGMA_SECRET_WECOM"})
        }
        _ => json!({"app_id": wechat::APP_ID, "secret": "env:TAGMA_SECRET_WECHAT"}),
    };
    if kind == "wecom_staff" {
        settings["agent_id"] = wecom::AGENT_ID.into();
    }
    settings["endpoint"] = server.url().into();
    for (name, value) in overrides.as_object().expect("an object") {
        settings[name] = value.clone();
    }
    support::open(kind, settings, VARIABLES)
}

/// The text of a fatal error, which must quote neither a secret nor the double's message.
pub(super) fn fatal<T: std::fmt::Debug>(result: Result<T, ChannelError>) -> String {
    let Err(ChannelError::Fatal(tagma_core::Message { text, .. })) = result else {
        panic!("not a fatal error: {result:?}");
    };
    let secrets = VARIABLES.iter().map(|(_, secret)| *secret);
    for hidden in secrets.chain(["fake-token", "127.0.0.1", "Request"]) {
        assert!(!text.contains(hidden), "{text}");
    }
    text
}

/// Asserts that a call was rejected with a delay.
pub(super) fn assert_delayed<T: std::fmt::Debug>(result: Result<T, ChannelError>) {
    assert!(
        matches!(result, Err(ChannelError::Retry { after: Some(_), .. })),
        "{result:?}"
    );
}
