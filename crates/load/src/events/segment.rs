//! Messages of Segment's tracking API.

use super::{
    message::{Member, Message, Scope, text, unsupported},
    tables::{ANONYMOUS_ID, EVENT, EventTable, MESSAGE_TYPE, TIME, USER_ID},
};

pub(super) fn translate<'a>(
    members: &'a [Member<'a>],
    default_type: &'a str,
) -> Result<Message<'a>, String> {
    let message_type = text(members, &["type"]).unwrap_or(default_type);
    let mut message = match message_type {
        "identify" | "alias" => {
            let mut message = Message::new(EventTable::Users, members);
            message.add_all(Scope::Property, members, "traits.");
            message.add_all(Scope::Property, members, "context.traits.");
            message
        }
        "track" => {
            let name = text(members, &["event"]).ok_or("a `track` message needs an `event`")?;
            event(members, name)
        }
        "page" | "screen" | "group" => event(members, message_type),
        other => return Err(unsupported(other)),
    };
    message.set(MESSAGE_TYPE, Some(message_type));
    message.set(TIME, text(members, &["timestamp", "originalTimestamp"]));
    message.set(USER_ID, text(members, &["userId"]));
    message.set(ANONYMOUS_ID, text(members, &["previousId", "anonymousId"]));
    Ok(message)
}

fn event<'a>(members: &'a [Member<'a>], name: &'a str) -> Message<'a> {
    let mut message = Message::new(EventTable::Events, members);
    message.set(EVENT, Some(name));
    message.add_all(Scope::Property, members, "properties.");
    // SDKs repeat the person's traits with every event.
    message.add_all(Scope::Identifier, members, "context.traits.");
    for (path, cell) in members {
        let key = match &**path {
            "groupId" => "group_id",
            "context.ip" => "ip",
            key @ ("name" | "category") => key,
            key if key.starts_with("context.traits.") => continue,
            key if key.starts_with("context.") || key.starts_with("traits.") => key,
            _ => continue,
        };
        message.fields.push((Scope::Property, key, cell.clone()));
    }
    message
}
