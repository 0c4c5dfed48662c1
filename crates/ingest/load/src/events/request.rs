//! Splits a request into messages, and sorts them by table.

use std::{borrow::Cow, collections::HashSet};

use tagma_cells::{Members, cells, check_json, elements};

use super::{
    links::{Link, LinkKind},
    message::{Member, text},
    records::Records,
    segment,
    sensors::{self, ContentIds},
    tables::EventTable,
};

const MESSAGES_MAX: usize = 10_000;
const LINKS_MAX: usize = 20_000;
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

/// What a request asks for.
pub struct DecodedRequest {
    /// The records of each table that it writes to.
    pub records: Vec<Records>,
    /// The distinct links of its messages, in order.
    pub links: Vec<Link>,
}

/// A request's messages, and what they share.
struct Batch<'a> {
    messages: Vec<&'a str>,
    /// The members of its `context`.
    context: Vec<Member<'a>>,
    sent_at: Option<&'a str>,
    /// False for a single message.
    is_array: bool,
}

/// Decodes a request that arrived at `arrived_us`, in Unix microseconds. An invalid message becomes
/// a rejected record. `default_type` applies to Segment messages without a `type`, and `project` to
/// Sensors messages without one.
///
/// # Errors
/// The request as a whole is malformed or too large.
pub fn decode(
    format: EventFormat,
    json: &[u8],
    default_type: &str,
    project: &str,
    arrived_us: i64,
) -> Result<DecodedRequest, String> {
    let json = std::str::from_utf8(json).map_err(|_| "the request is not valid UTF-8")?;
    check_json(json).map_err(|why| format!("the request is not valid JSON: {why}"))?;
    if project.len() > ID_BYTES_MAX {
        return Err(format!("`project` is longer than {ID_BYTES_MAX} bytes"));
    }
    let batch = split(json.trim())?;
    let mut events = Records::new(EventTable::Events, arrived_us);
    let mut users = Records::new(EventTable::Users, arrived_us);
    let (mut members, mut content_ids) = (Vec::new(), ContentIds::new(batch.is_array));
    let (mut links, mut known_links) = (Vec::new(), HashSet::new());
    for original in batch.messages {
        if let Err(reason) = read(original, &mut members) {
            events.reject(None, reason, original);
            continue;
        }
        members.extend_from_slice(&batch.context);
        let (id, message) = match format {
            EventFormat::Segment => (
                text(&members, &["messageId"]).map(str::to_owned),
                segment::translate(&members, default_type, batch.sent_at),
            ),
            EventFormat::Sensors => (
                content_ids.of(&members),
                sensors::translate(&members, project),
            ),
        };
        let id = id.as_deref();
        let pushed = message.and_then(|mut message| {
            if id.is_some_and(|id| id.len() > ID_BYTES_MAX) {
                return Err(format!("`messageId` is longer than {ID_BYTES_MAX} bytes"));
            }
            let own_links = std::mem::take(&mut message.links);
            match message.table {
                EventTable::Events => events.push(id, message)?,
                EventTable::Users => users.push(id, message)?,
            }
            Ok(own_links)
        });
        let own_links = pushed.unwrap_or_else(|reason| {
            events.reject(id, reason, original);
            Vec::new()
        });
        for mut link in own_links {
            if link.kind != LinkKind::Implied {
                link.message_id = id.map(str::to_owned);
            }
            if known_links.insert(link.clone()) {
                links.push(link);
            }
        }
        if links.len() > LINKS_MAX {
            return Err(format!("a batch can link at most {LINKS_MAX} identities"));
        }
    }
    let mut records = vec![events, users];
    records.retain(|all| !all.is_empty());
    Ok(DecodedRequest { records, links })
}

fn split(json: &str) -> Result<Batch<'_>, String> {
    let (mut batch, mut context, mut sent_at) = (None, "{}", None);
    for (key, value) in Members::of(json) {
        match key {
            "\"batch\"" => batch = Some(value),
            "\"context\"" if value.starts_with('{') => context = value,
            // Every message gets a copy, and no time is longer.
            "\"sentAt\"" if value.len() <= 64 && value != "null" => {
                sent_at = Some(value.trim_matches('"'));
            }
            _ => {}
        }
    }
    if batch.is_none() && json.starts_with('{') {
        return Ok(Batch {
            messages: vec![json],
            context: Vec::new(),
            sent_at: None,
            is_array: false,
        });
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
    Ok(Batch {
        messages,
        context: shared,
        sent_at,
        is_array: true,
    })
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
