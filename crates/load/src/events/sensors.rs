//! Messages of Sensors Analytics (神策).

use std::collections::HashMap;

use tagma_cells::Cell;
use tagma_core::time::{check_timestamp, print_timestamp};
use xxhash_rust::xxh3::xxh3_128;

use super::{
    message::{Member, Message, Scope, text, unsupported},
    tables::{ANONYMOUS_ID, EVENT, EventTable, MESSAGE_TYPE, TIME, USER_ID},
};

/// Derives the IDs of one request's messages from their content. `_track_id` alone has too few
/// bits, and some SDKs do not send it.
#[derive(Default)]
pub(super) struct ContentIds {
    occurrences: HashMap<u128, u128>,
}

impl ContentIds {
    /// `None` if nothing distinguishes a retry from a later, equal message.
    pub(super) fn of(&mut self, members: &[Member<'_>]) -> Option<String> {
        text(members, &["_track_id", "time"])?;
        // Mobile SDKs serialize a message again for each attempt, so the order of keys can change.
        let stable = members.iter().filter(|(path, _)| path != "_flush_time");
        let mut hash = stable.fold(0_u128, |sum, (path, cell)| {
            let value = cell
                .clone()
                .into_text(true)
                .ok()
                .flatten()
                .unwrap_or_default();
            sum.wrapping_add(xxh3_128(format!("{path}\0{value}").as_bytes()))
        });
        // Equal messages in one batch are separate events of the same millisecond.
        if text(members, &["_track_id"]).is_none() {
            let earlier = self.occurrences.entry(hash).or_default();
            hash = hash.wrapping_add(*earlier);
            *earlier += 1;
        }
        Some(format!("{hash:032x}"))
    }
}

pub(super) fn translate<'a>(members: &'a [Member<'a>]) -> Result<Message<'a>, String> {
    let message_type = text(members, &["type"]).unwrap_or_default();
    let (table, scope, event) = match message_type {
        "track" | "track_signup" | "track_id_bind" => {
            let name = text(members, &["event"]).ok_or("a `track` message needs an `event`")?;
            (EventTable::Events, Scope::Property, Some(name))
        }
        // These depend on earlier values, so tags compute their result from the events.
        "profile_set_once" | "profile_increment" | "profile_append" => {
            (EventTable::Events, Scope::Property, Some(message_type))
        }
        "profile_set" => (EventTable::Users, Scope::Property, None),
        "profile_unset" => (EventTable::Users, Scope::Unset, None),
        other => return Err(unsupported(other)),
    };
    let mut message = Message::new(table, members);
    message.set(EVENT, event);
    message.set(MESSAGE_TYPE, Some(message_type));
    message.set(TIME, text(members, &["time"]).map(time).transpose()?);
    set_person(&mut message, members, message_type == "track_signup");
    for (path, cell) in members {
        let (scope, key) = match path.split_once('.') {
            Some(("properties", "$is_login_id")) => continue,
            Some(("properties", "$ip")) if table == EventTable::Users => continue,
            Some(("properties", "$ip")) => (scope, "ip"),
            Some(("properties", key)) => (scope, key),
            Some(("identities", "$identity_mobile")) => (Scope::Identifier, "phone"),
            Some(("identities", key)) => (Scope::Identifier, key.trim_start_matches("$identity_")),
            _ => continue,
        };
        message.fields.push((scope, key, cell.clone()));
    }
    Ok(message)
}

/// `distinct_id` is the login ID after a login, and the anonymous ID before it.
fn set_person<'a>(message: &mut Message<'a>, members: &'a [Member<'a>], is_signup: bool) {
    let distinct = text(members, &["distinct_id"]);
    let is_login = members
        .iter()
        .any(|(path, cell)| path == "properties.$is_login_id" && *cell == Cell::Bool(true));
    let user = text(members, &["login_id", "identities.$identity_login_id"])
        .or(distinct.filter(|_| is_login || is_signup));
    let anonymous = [
        "original_id",
        "anonymous_id",
        "identities.$identity_anonymous_id",
    ];
    let anonymous = text(members, &anonymous).or(distinct);
    message.set(USER_ID, user);
    message.set(ANONYMOUS_ID, anonymous.filter(|_| anonymous != user));
}

fn time(milliseconds: &str) -> Result<String, &'static str> {
    let micros = milliseconds
        .parse::<i64>()
        .ok()
        .and_then(|ms| ms.checked_mul(1_000));
    let micros = micros.and_then(|micros| check_timestamp(micros).ok());
    micros
        .map(print_timestamp)
        .ok_or("`time` must be whole milliseconds since 1970")
}
