//! Writes the JSON of responses straight from their protobuf bytes.
//!
//! Building a `DynamicMessage` first would cost more than most calls do. This writer handles
//! the common field types, in the order in which `prost` encodes them. For anything else it returns
//! `None`, and the caller uses the general conversion, whose output is the same.

use std::{
    collections::HashMap,
    io::Write,
    sync::{LazyLock, OnceLock},
};

use base64::{display::Base64Display, engine::general_purpose::STANDARD};
use prost::encoding::decode_varint;
use prost_reflect::{FieldDescriptor, Kind, MessageDescriptor};

use super::methods::public_services;

/// Messages that are nested more deeply are not handled. Some types are recursive.
const DEPTH_MAX: usize = 4;

/// The fields of each response type by its name, computed when it is first written.
static LAYOUTS: LazyLock<HashMap<String, OnceLock<Vec<Field>>>> = LazyLock::new(|| {
    let names = response_types().map(|message| message.full_name().to_owned());
    names.map(|name| (name, OnceLock::new())).collect()
});

struct Field {
    number: u64,
    /// The name in quotes, and a colon.
    key: String,
    shape: Shape,
    value: ValueType,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Shape {
    /// Written with its default value if it is absent.
    Plain,
    /// Omitted if it is absent.
    Optional,
    List,
    Map,
}

enum ValueType {
    Bool,
    Uint32,
    Int64,
    Uint64,
    String,
    Bytes,
    Message(Vec<Field>),
    Unhandled,
}

/// One value in protobuf's wire format.
#[derive(Clone, Copy)]
enum WireValue<'a> {
    Varint(u64),
    Bytes(&'a [u8]),
    Absent,
}

/// The JSON of an encoded message, with default values; `None` if it is not handled here.
pub(super) fn write_json(descriptor: &MessageDescriptor, message: &[u8]) -> Option<Vec<u8>> {
    let layout = LAYOUTS.get(descriptor.full_name())?;
    let fields = layout.get_or_init(|| fields_of(descriptor, 0));
    let mut json = Vec::with_capacity(3 * message.len() + 128);
    write_message(fields, message, &mut json)?;
    Some(json)
}

fn response_types() -> impl Iterator<Item = MessageDescriptor> {
    let methods = public_services().flat_map(|service| Vec::from_iter(service.methods()));
    methods.map(|method| method.output())
}

/// In the order of their numbers.
fn fields_of(message: &MessageDescriptor, depth: usize) -> Vec<Field> {
    let field = |field: FieldDescriptor| {
        let (shape, value) = match field.kind() {
            Kind::Message(entry) if field.is_map() => {
                let value = match entry.map_entry_key_field().kind() {
                    Kind::String => value_type(entry.map_entry_value_field().kind(), depth),
                    _ => ValueType::Unhandled,
                };
                (Shape::Map, value)
            }
            kind if field.is_list() => (Shape::List, value_type(kind, depth)),
            kind if field.supports_presence() => (Shape::Optional, value_type(kind, depth)),
            kind => (Shape::Plain, value_type(kind, depth)),
        };
        Field {
            number: field.number().into(),
            key: format!("\"{}\":", field.json_name()),
            shape,
            value,
        }
    };
    message.fields().map(field).collect()
}

fn value_type(kind: Kind, depth: usize) -> ValueType {
    match kind {
        Kind::Bool => ValueType::Bool,
        Kind::Uint32 => ValueType::Uint32,
        Kind::Int64 => ValueType::Int64,
        Kind::Uint64 => ValueType::Uint64,
        Kind::String => ValueType::String,
        Kind::Bytes => ValueType::Bytes,
        // Google's well-known types have JSON forms of their own.
        Kind::Message(message)
            if depth < DEPTH_MAX && message.full_name().starts_with("tagma.") =>
        {
            ValueType::Message(fields_of(&message, depth + 1))
        }
        _ => ValueType::Unhandled,
    }
}

/// Removes the first field of `bytes` if it has this number and is well-formed.
fn take<'a>(bytes: &mut &'a [u8], number: u64) -> Option<WireValue<'a>> {
    let mut rest = *bytes;
    if rest.is_empty() {
        return None;
    }
    let key = decode_varint(&mut rest).ok()?;
    if key >> 3 != number {
        return None;
    }
    let varint = decode_varint(&mut rest).ok()?;
    let (value, rest) = match key & 7 {
        0 => (WireValue::Varint(varint), rest),
        2 => {
            let (value, rest) = rest.split_at_checked(varint.try_into().ok()?)?;
            (WireValue::Bytes(value), rest)
        }
        _ => return None,
    };
    *bytes = rest;
    Some(value)
}

fn write_message(fields: &[Field], mut bytes: &[u8], json: &mut Vec<u8>) -> Option<()> {
    json.push(b'{');
    for field in fields {
        let mut next = take(&mut bytes, field.number);
        if next.is_none() && field.shape == Shape::Optional {
            continue;
        }
        json.extend_from_slice(field.key.as_bytes());
        if matches!(field.shape, Shape::Plain | Shape::Optional) {
            write_value(&field.value, next.unwrap_or(WireValue::Absent), json)?;
        } else {
            let is_map = field.shape == Shape::Map;
            json.push(if is_map { b'{' } else { b'[' });
            while let Some(mut item) = next {
                if is_map {
                    item = write_map_key(item, json)?;
                }
                write_value(&field.value, item, json)?;
                json.push(b',');
                next = take(&mut bytes, field.number);
            }
            close(json, if is_map { b'}' } else { b']' });
        }
        json.push(b',');
    }
    close(json, b'}');
    bytes.is_empty().then_some(())
}

/// Replaces the comma after the last item, if there is one, with a closing bracket.
fn close(json: &mut Vec<u8>, bracket: u8) {
    json.pop_if(|last| *last == b',');
    json.push(bracket);
}

/// Writes the key of a map's entry, and returns its value.
fn write_map_key<'a>(entry: WireValue<'a>, json: &mut Vec<u8>) -> Option<WireValue<'a>> {
    let WireValue::Bytes(mut entry) = entry else {
        return None;
    };
    let key = take(&mut entry, 1).unwrap_or(WireValue::Absent);
    let value = take(&mut entry, 2).unwrap_or(WireValue::Absent);
    write_value(&ValueType::String, key, json)?;
    json.push(b':');
    entry.is_empty().then_some(value)
}

fn write_value(value_type: &ValueType, value: WireValue<'_>, json: &mut Vec<u8>) -> Option<()> {
    let (number, bytes) = match value {
        WireValue::Varint(number) => (Some(number), None),
        WireValue::Bytes(bytes) => (None, Some(bytes)),
        WireValue::Absent => (Some(0), Some(&[][..])),
    };
    match value_type {
        ValueType::Bool => write!(json, "{}", number? != 0).ok(),
        ValueType::Uint32 => write!(json, "{}", u32::try_from(number?).ok()?).ok(),
        ValueType::Int64 => write!(json, "\"{}\"", number?.cast_signed()).ok(),
        ValueType::Uint64 => write!(json, "\"{}\"", number?).ok(),
        ValueType::String => serde_json::to_writer(json, str::from_utf8(bytes?).ok()?).ok(),
        ValueType::Bytes => write!(json, "\"{}\"", Base64Display::new(bytes?, &STANDARD)).ok(),
        ValueType::Message(fields) => write_message(fields, bytes?, json),
        ValueType::Unhandled => None,
    }
}

#[cfg(test)]
mod tests {
    use prost::Message;
    use serde_json::Value;
    use tagma_proto::pb::{
        common::v1::{TextCell, TextRow},
        identity::v1::{KnownIdentifier, Merge},
        profile::v1::{
            LookupResponse, LookupResult, PersonRow, PersonTable, PersonTag, ProfileResponse,
            Template,
        },
        segment::v1::{ContainsResponse, SegmentProblem},
        sql::v1::QueryResponse,
    };

    use super::*;
    use crate::api::{methods::DESCRIPTORS, to_json_value};

    const CONTAINS: &str = "tagma.segment.v1.ContainsResponse";

    fn written(name: &str, bytes: &[u8]) -> Option<Value> {
        let descriptor = DESCRIPTORS.get_message_by_name(name).expect("a message");
        let json = write_json(&descriptor, bytes)?;
        Some(serde_json::from_slice(&json).expect("valid JSON"))
    }

    fn lookup() -> LookupResponse {
        let tags = [("city", "上海"), ("quoted", "a \"b\",\n\\"), ("", "")];
        let found = LookupResult {
            oneid: 1 << 32,
            tags: tags.map(|(tag, value)| (tag.into(), value.into())).into(),
            segments: [("in".into(), true), ("out".into(), false)].into(),
            problem: String::new(),
            problems: vec![SegmentProblem {
                segment: 2,
                problem: "overflow".to_owned(),
                problem_detail: Some(Default::default()),
            }],
        };
        LookupResponse {
            people: vec![found, LookupResult::default()],
            tag_kinds: vec!["set".to_owned()],
            log_index: u64::MAX,
            as_of_unix_us: -1,
            warnings: vec!["tag `city` is out of date".to_owned()],
            warning_details: vec![Default::default()],
        }
    }

    fn profile() -> ProfileResponse {
        let tag = |value: Option<&str>| PersonTag {
            value: value.map(str::to_owned),
            ..PersonTag::default()
        };
        ProfileResponse {
            identifiers: vec![KnownIdentifier {
                evidence: Some(Default::default()),
                ..KnownIdentifier::default()
            }],
            tags: vec![tag(None), tag(Some("")), tag(Some("7"))],
            tables: vec![PersonTable {
                name: "orders".to_owned(),
                rows: vec![PersonRow::default(); 2],
            }],
            merges: vec![Merge::default()],
            template: Some(Template::default()),
            problems: vec![String::new(), "b".to_owned()],
            ..ProfileResponse::default()
        }
    }

    #[test]
    fn the_json_equals_that_of_the_general_conversion() {
        let contains = ContainsResponse {
            contains: true,
            oneid: 1 << 33,
            ..ContainsResponse::default()
        };
        let cell = TextCell {
            text: Some(String::new()),
            items: vec!["a\n".to_owned()],
        };
        let cells = vec![cell, TextCell::default()];
        let query = QueryResponse {
            rows_ipc: vec![0xfb, 0xff].into(),
            rows: vec![TextRow { cells }; 2],
            ..QueryResponse::default()
        };
        for (name, bytes) in [
            (CONTAINS, contains.encode_to_vec()),
            ("tagma.profile.v1.LookupResponse", lookup().encode_to_vec()),
            (
                "tagma.profile.v1.ProfileResponse",
                profile().encode_to_vec(),
            ),
            ("tagma.sql.v1.QueryResponse", query.encode_to_vec()),
        ] {
            for bytes in [&bytes[..], &[]] {
                let expected = to_json_value(name, bytes).expect("a valid message");
                assert_eq!(written(name, bytes), Some(expected), "{name}");
            }
        }
    }

    #[test]
    fn unusual_encodings_are_left_to_the_general_conversion() {
        let out_of_order = [0x10, 1, 0x08, 1];
        let (repeated, unknown, cut_off) = ([0x08, 1, 0x08, 0], [0x78, 1], [0x08]);
        for bytes in [&out_of_order[..], &repeated, &unknown, &cut_off] {
            assert_eq!(written(CONTAINS, bytes), None, "{bytes:?}");
        }
    }

    #[test]
    fn every_empty_response_equals_that_of_the_general_conversion_or_is_left_to_it() {
        for response in response_types() {
            let name = response.full_name();
            if let Some(json) = written(name, &[]) {
                assert_eq!(Some(json), to_json_value(name, &[]), "{name}");
            }
        }
    }
}
