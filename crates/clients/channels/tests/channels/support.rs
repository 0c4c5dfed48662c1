//! Channels, batches and changes for the tests.

use std::{sync::Arc, time::SystemTime};

use serde_json::Value;
use tagma_channels::{
    Batch, Callback, Channel, ChannelError, Environment, Member, Message, SetChange, Status,
};
use tagma_core::id::OneId;

/// Opens a channel that may reach only 127.0.0.1, and read only the given variables.
pub(crate) fn open(kind: &str, settings: Value, variables: &[(&str, &str)]) -> Arc<dyn Channel> {
    open_in(kind, settings, &Environment::loopback(variables)).expect("valid settings")
}

pub(crate) fn open_in(
    kind: &str,
    settings: Value,
    environment: &Environment,
) -> Result<Arc<dyn Channel>, ChannelError> {
    tagma_channels::open(kind, settings.as_object().expect("an object"), environment)
}

/// The error of settings that cannot be opened.
pub(crate) fn rejection(kind: &str, settings: Value, environment: &Environment) -> String {
    open_in(kind, settings, environment)
        .err()
        .expect("invalid settings")
        .to_string()
}

/// Equal messages with the IDs `KEY-0`, `KEY-1` and so on.
pub(crate) fn batch(key: &str, addresses: &[&str], content: &[(&str, &str)]) -> Batch {
    let message = |(index, member): (usize, Member)| Message {
        id: format!("{key}-{index}"),
        oneid: member.oneid,
        address: member.address,
        staff: None,
        content: content.iter().copied().collect(),
        unsubscribe_url: None,
    };
    let messages = members(addresses)
        .into_iter()
        .enumerate()
        .map(message)
        .collect();
    Batch {
        key: key.to_owned(),
        time_us: now_us(),
        messages,
    }
}

pub(crate) fn change(key: &str, add: &[&str], remove: &[&str]) -> SetChange {
    SetChange {
        key: key.to_owned(),
        time_us: now_us(),
        add: members(add),
        remove: members(remove),
    }
}

pub(crate) fn failed(reason: &str) -> Status {
    Status::Failed(reason.to_owned())
}

/// Members with the OneIDs 4294967296, 4294967297 and so on.
fn members(addresses: &[&str]) -> Vec<Member> {
    let member = |(address, raw): (&&str, i64)| Member {
        oneid: OneId::from_i64(raw).expect("shard 1"),
        address: (*address).to_owned(),
        staff: None,
        tags: None,
    };
    addresses.iter().zip((1_i64 << 32)..).map(member).collect()
}

fn now_us() -> i64 {
    SystemTime::UNIX_EPOCH
        .elapsed()
        .expect("a clock after 1970")
        .as_micros() as i64
}

/// The reason code of a call that was rejected for a cause that may be one person's.
pub(crate) fn rejected<T: std::fmt::Debug>(result: Result<T, ChannelError>) -> String {
    match result {
        Err(ChannelError::Rejected(text)) => ChannelError::rejection_code(&text).to_owned(),
        other => panic!("not a rejection: {other:?}"),
    }
}

/// A callback with the token `t0 ken`.
pub(crate) fn post(body: &str) -> Callback {
    Callback {
        method: "POST".to_owned(),
        query: "token=t0+ken".to_owned(),
        body: body.into(),
        ..Callback::default()
    }
}
