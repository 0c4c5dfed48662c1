//! Splits a request into messages, and sorts them by table.

use std::borrow::Cow;

use tagma_cells::{Members, cells, check_json, elements};

use super::{
    message::{Member, text},
    records::Records,
    segment,
    sensors::{self, ContentIds},
    tables::EventTable,
};

const MESSAGES_MAX: usize = 10_000;
const MESSAGE_BYTES_MAX: usize = 32 << 10;
const ID_BYTES_MAX: usize = 255;

/// Maximum size of a batch's `context`, multiplied by the messages that each get a copy.
const SHARED_BYTES_MAX: usize = 4 << 20;

/// The format of a request's messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EventFormat {
    /// Segment's tracking API.
    Segment,
    /// Sensors Analytics (神策).
    Sensors,
}

/// The records of each table that the request writes to. An invalid message becomes a rejected
/// record. `default_type` applies to Segment messages without a `type`.
///
/// # Errors
/// The request as a whole is malformed or too large.
pub fn decode(
    format: EventFormat,
    json: &[u8],
    default_type: &str,
) -> Result<Vec<Records>, String> {
    let json = std::str::from_utf8(json).map_err(|_| "the request is not valid UTF-8")?;
    check_json(json).map_err(|why| format!("the request is not valid JSON: {why}"))?;
    let (messages, shared) = split(json.trim())?;
    let mut events = Records::new(EventTable::Events);
    let mut users = Records::new(EventTable::Users);
    let (mut members, mut content_ids) = (Vec::new(), ContentIds::default());
    for original in messages {
        if let Err(reason) = read(original, &mut members) {
            events.reject(None, reason, original);
            continue;
        }
        members.extend_from_slice(&shared);
        let (id, message) = match format {
            EventFormat::Segment => (
                text(&members, &["messageId"]).map(str::to_owned),
                segment::translate(&members, default_type),
            ),
            EventFormat::Sensors => (content_ids.of(&members), sensors::translate(&members)),
        };
        let id = id.as_deref();
        let pushed = message.and_then(|message| match message.table {
            _ if id.is_some_and(|id| id.len() > ID_BYTES_MAX) => {
                Err(format!("`messageId` is longer than {ID_BYTES_MAX} bytes"))
            }
            EventTable::Events => events.push(id, message),
            EventTable::Users => users.push(id, message),
        });
        if let Err(reason) = pushed {
            events.reject(id, reason, original);
        }
    }
    Ok([events, users]
        .into_iter()
        .filter(|all| !all.is_empty())
        .collect())
}

/// The messages, and the members of the `context` that they share.
fn split(json: &str) -> Result<(Vec<&str>, Vec<Member<'_>>), String> {
    let (mut batch, mut context) = (None, "{}");
    for (key, value) in Members::of(json) {
        match key {
            "\"batch\"" => batch = Some(value),
            "\"context\"" if value.starts_with('{') => context = value,
            _ => {}
        }
    }
    if batch.is_none() && json.starts_with('{') {
        return Ok((vec![json], Vec::new()));
    }
    let batch = batch.unwrap_or(json);
    if !batch.starts_with('[') {
        return Err("a batch must be an array of messages".to_owned());
    }
    let messages: Vec<&str> = elements(batch).take(MESSAGES_MAX + 1).collect();
    if messages.len() > MESSAGES_MAX {
        return Err(format!("a batch can have at most {MESSAGES_MAX} messages"));
    }
    let mut shared = Vec::new();
    read(context, &mut shared).map_err(|why| format!("the batch's `context`: {why}"))?;
    let path_bytes: usize = shared.iter().map(|(path, _)| path.len()).sum();
    if (context.len() + path_bytes) * messages.len() > SHARED_BYTES_MAX {
        return Err("the batch's `context` is too large: send smaller batches".to_owned());
    }
    for (path, _) in &mut shared {
        *path = Cow::Owned(format!("context.{path}"));
    }
    Ok((messages, shared))
}

/// Replaces `members` with those of a message.
fn read<'a>(message: &'a str, members: &mut Vec<Member<'a>>) -> Result<(), String> {
    members.clear();
    if message.len() > MESSAGE_BYTES_MAX {
        return Err(format!(
            "the message is {} bytes long, more than 32 KiB",
            message.len()
        ));
    }
    cells(message, members).map_err(|why| format!("the message is not a JSON object: {why}"))
}
