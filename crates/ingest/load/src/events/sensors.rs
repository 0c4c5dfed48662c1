//! Messages of Sensors Analytics (神策).

use std::collections::HashMap;

use tagma_cells::{Cell, cells};
use tagma_core::time::{check_timestamp, print_timestamp};
use xxhash_rust::xxh3::xxh3_128;

use super::{
    clock::Clock,
    links::{Link, LinkKind, identity_columns},
    message::{Member, Message, Scope, text, unsupported},
    tables::{ANONYMOUS_ID, EVENT, EventTable, MESSAGE_TYPE, TIME, USER_ID},
};

/// The type of the message that asks for an erasure. The reason of its dead letter contains it.
pub const PROFILE_DELETE: &str = "profile_delete";

/// The maximum size of an ID in Sensors' SDKs.
const IDENTITY_BYTES_MAX: usize = 255;

/// The column for a project other than the default one.
pub const SENSORS_PROJECT: &str = "sensors_project";

/// Derives the IDs of one request's messages from their content. `_track_id` alone has too few
/// bits, and some SDKs do not send it.
pub(super) struct ContentIds {
    is_batch: bool,
    occurrences: HashMap<u128, u128>,
}

impl ContentIds {
    pub(super) fn new(is_batch: bool) -> Self {
        Self {
            is_batch,
            occurrences: HashMap::new(),
        }
    }

    /// `None` if nothing distinguishes a retry from a later, equal message.
    pub(super) fn of(&mut self, members: &[Member<'_>]) -> Option<String> {
        text(members, &["_track_id", "time"])?;
        let has_track_id = text(members, &["_track_id"]).is_some();
        // The Python SDK never retries a single message, so an equal one is another event.
        if !has_track_id && !self.is_batch && text(members, &["lib.$lib"]) == Some("python") {
            return None;
        }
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
        if !has_track_id {
            let earlier = self.occurrences.entry(hash).or_default();
            hash = hash.wrapping_add(*earlier);
            *earlier += 1;
        }
        Some(format!("{hash:032x}"))
    }
}

pub(super) fn translate<'a>(
    members: &'a [Member<'a>],
    project: &'a str,
) -> Result<Message<'a>, String> {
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
        // Write keys are public, so the message itself erases nothing.
        PROFILE_DELETE => {
            return Err(format!(
                "an admin must confirm `{PROFILE_DELETE}`: see `tagma privacy requests`"
            ));
        }
        other => return Err(unsupported(other)),
    };
    let mut message = Message::new(table, members);
    message.set(EVENT, event);
    message.set(MESSAGE_TYPE, Some(message_type));
    message.set(TIME, text(members, &["time"]).map(time).transpose()?);
    set_person(&mut message, members, message_type);
    message.clock = clock(members);
    let project = text(members, &["project"]).unwrap_or(project);
    if !["", "default"].contains(&project) {
        message
            .fields
            .push((Scope::Property, SENSORS_PROJECT, Cell::Text(project.into())));
    }
    for (path, cell) in members {
        let (scope, key) = match path.split_once('.') {
            Some(("properties", "$is_login_id")) => continue,
            Some(("properties", "$ip")) if table == EventTable::Users => continue,
            Some(("properties", "$ip")) => (scope, "ip"),
            Some(("properties", key)) => (scope, key),
            Some(("identities", key)) => {
                let columns = identity_columns(key);
                message
                    .fields
                    .extend(columns.map(|key| (Scope::Identifier, key, cell.clone())));
                continue;
            }
            _ => continue,
        };
        message.fields.push((scope, key, cell.clone()));
    }
    Ok(message)
}

/// The identifier column and the value of the person whom a `profile_delete` message names.
pub fn profile_to_delete(json: &str) -> Option<(String, String)> {
    let mut members = Vec::new();
    cells(json, &mut members).ok()?;
    text(&members, &["type"]).filter(|found| *found == PROFILE_DELETE)?;
    let mut message = Message::new(EventTable::Users, &members);
    set_person(&mut message, &members, PROFILE_DELETE);
    // The login ID comes first. With it, the device may be another person's.
    let (_, column, value) = message.fields.first()?;
    let value = value.clone().into_text(false).ok()??.into_owned();
    Some(((*column).to_owned(), value))
}

/// `distinct_id` is the login ID after a login, and the anonymous ID before it.
fn set_person<'a>(message: &mut Message<'a>, members: &'a [Member<'a>], message_type: &str) {
    let is_signup = message_type == "track_signup";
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
    let (kind, first) = match (message_type, user, anonymous) {
        ("track_id_bind", Some(user), _) => (LinkKind::Bind, (USER_ID, user)),
        ("track_id_bind", None, Some(anonymous)) => (LinkKind::Bind, (ANONYMOUS_ID, anonymous)),
        (_, Some(user), _) => (LinkKind::Implied, (USER_ID, user)),
        _ => return,
    };
    for member in members {
        let key = member.0.strip_prefix("identities.");
        let Some(key) = key.filter(|_| first.1.len() <= IDENTITY_BYTES_MAX) else {
            continue;
        };
        let Some(value) = text(std::slice::from_ref(member), &[&member.0]) else {
            continue;
        };
        let prefixed = anonymous.and_then(|id| id.strip_prefix(key)?.strip_prefix('+'));
        if ![user, anonymous, prefixed].contains(&Some(value)) {
            let link = Link::new(kind, message.table, first, (key, value));
            message.links.push(link);
        }
    }
}

fn clock(members: &[Member<'_>]) -> Clock {
    // `time_free` marks an import of history, and `recv_time` an exported message.
    let is_import = |(path, cell): &Member<'_>| match &**path {
        "time_free" => *cell == Cell::Bool(true),
        other => other == "recv_time",
    };
    if members.iter().any(is_import) {
        return Clock::Server;
    }
    let sent_at = text(members, &["_flush_time"]).and_then(|sent| time(sent).ok());
    Clock::of_library(members, "lib.$lib", sent_at.as_deref())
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
