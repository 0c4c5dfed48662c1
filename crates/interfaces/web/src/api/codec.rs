//! Converts between protobuf bytes and the encoding of an HTTP body.

use axum::body::Body;
use bytes::Bytes;
use futures::{StreamExt, stream};
use prost::Message;
use prost_reflect::{DynamicMessage, MessageDescriptor, MethodDescriptor, SerializeOptions};
use serde_json::{Deserializer, Serializer, Value};
use tagma_core::ErrorKind;
use tagma_proto::{MESSAGE_BYTES_MAX, MESSAGE_VALUES_MAX};

use super::{json_reader::read_json, json_writer::write_json, methods::DESCRIPTORS};
use crate::{
    grpc::{Error, FrameReader, Messages, Result},
    request::{ANONYMOUS_BYTES_MAX, read_body},
};

/// Maximum size of a JSON message, which takes many times its size in memory while it is parsed.
const JSON_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Maximum nesting of JSON. Protobuf decodes 100 levels, and each can be an object in an array.
const JSON_DEPTH_MAX: usize = 200;

/// The service that can be called without credentials.
const ANONYMOUS_SERVICE: &str = "tagma.access.v1.AuthService";

const WITH_DEFAULTS: SerializeOptions = SerializeOptions::new().skip_default_fields(false);

/// The encoding of the messages in a body.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Codec {
    Proto,
    Json,
}

impl Codec {
    /// The request in a body that is one message. The body is read when the stream is polled.
    pub(super) fn single_request(self, method: &MethodDescriptor, body: Body) -> Messages {
        let (input, bytes_max) = (method.input(), self.bytes_max(method));
        let request = async move { self.decode(&input, read_body(body, bytes_max).await?) };
        stream::once(request).boxed()
    }

    /// The requests in a body of framed messages.
    pub(super) fn framed_requests(self, method: &MethodDescriptor, body: Body) -> Messages {
        let reader = FrameReader::new(body, self.bytes_max(method));
        let input = method.input();
        let requests = stream::try_unfold(reader, move |reader| self.next(reader, input.clone()));
        if method.is_client_streaming() {
            return requests.boxed();
        }
        let missing = Error::invalid("the request contains no message");
        requests.chain(stream::iter([Err(missing)])).take(1).boxed()
    }

    /// Converts protobuf bytes to this encoding.
    pub(super) fn encode(self, descriptor: &MessageDescriptor, message: Bytes) -> Result<Bytes> {
        if self == Self::Proto {
            return Ok(message);
        }
        if let Some(json) = write_json(descriptor, &message) {
            return Ok(json.into());
        }
        let failed = |problem: String| Error::new(ErrorKind::Internal, problem);
        let message = DynamicMessage::decode(descriptor.clone(), message);
        let message = message.map_err(|error| failed(error.to_string()))?;
        let mut serializer = Serializer::new(Vec::new());
        let written = message.serialize_with_options(&mut serializer, &WITH_DEFAULTS);
        written.map_err(|error| failed(error.to_string()))?;
        Ok(serializer.into_inner().into())
    }

    async fn next(
        self,
        mut reader: FrameReader,
        input: MessageDescriptor,
    ) -> Result<Option<(Bytes, FrameReader)>> {
        match reader.read().await? {
            Some(message) => Ok(Some((self.decode(&input, message)?, reader))),
            None => Ok(None),
        }
    }

    /// Converts this encoding to protobuf bytes. No bytes are an empty message in both.
    fn decode(self, descriptor: &MessageDescriptor, message: Bytes) -> Result<Bytes> {
        if self == Self::Proto || message.is_empty() {
            return Ok(message);
        }
        let size = JsonSize::of(&message);
        if size.values > MESSAGE_VALUES_MAX {
            return Err(Error::invalid(format!(
                "a message can have at most {MESSAGE_VALUES_MAX} values: send them in several \
                 messages"
            )));
        }
        if size.depth > JSON_DEPTH_MAX {
            return Err(Error::invalid(format!(
                "the JSON is nested more than {JSON_DEPTH_MAX} levels deep"
            )));
        }
        if let Some(encoded) = read_json(descriptor, &message) {
            return Ok(encoded.into());
        }
        let mut deserializer = Deserializer::from_slice(&message);
        // The default limit of 128 is too low for the deepest legal expression.
        deserializer.disable_recursion_limit();
        let parsed = DynamicMessage::deserialize(descriptor.clone(), &mut deserializer);
        let parsed = parsed.and_then(|parsed| deserializer.end().map(|()| parsed));
        let parsed = parsed.map_err(|error| {
            let name = descriptor.name();
            Error::invalid(format!("the JSON is not a valid {name}: {error}"))
        })?;
        Ok(parsed.encode_to_vec().into())
    }

    fn bytes_max(self, method: &MethodDescriptor) -> usize {
        match self {
            _ if method.parent_service().full_name() == ANONYMOUS_SERVICE => ANONYMOUS_BYTES_MAX,
            Self::Proto => MESSAGE_BYTES_MAX,
            Self::Json => JSON_BYTES_MAX,
        }
    }
}

/// The JSON form of an encoded message; `None` if it is not a `full_name`.
pub(crate) fn to_json_value(full_name: &str, message: &[u8]) -> Option<Value> {
    let descriptor = DESCRIPTORS.get_message_by_name(full_name)?;
    let message = DynamicMessage::decode(descriptor, message).ok()?;
    let value = message.serialize_with_options(serde_json::value::Serializer, &WITH_DEFAULTS);
    value.ok()
}

/// The size of JSON text, measured without parsing it.
#[derive(Debug, Default, PartialEq, Eq)]
struct JsonSize {
    /// The maximum nesting of objects and arrays.
    depth: usize,
    /// The items of all objects and arrays. An empty one counts as having one.
    values: usize,
}

impl JsonSize {
    fn of(json: &[u8]) -> Self {
        let (mut size, mut depth) = (Self::default(), 0_usize);
        let (mut is_in_string, mut is_escaped) = (false, false);
        for byte in json {
            match byte {
                _ if is_escaped => is_escaped = false,
                b'\\' if is_in_string => is_escaped = true,
                b'"' => is_in_string = !is_in_string,
                _ if is_in_string => {}
                b'{' | b'[' => (depth, size.values) = (depth + 1, size.values + 1),
                b'}' | b']' => depth = depth.saturating_sub(1),
                b',' => size.values += 1,
                _ => {}
            }
            size.depth = size.depth.max(depth);
        }
        size
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn brackets_and_commas_in_strings_do_not_count() {
        let size = |depth, values| JsonSize { depth, values };
        assert_eq!(JsonSize::of(br#"{"a": [{"b": 1}], "c": []}"#), size(3, 5));
        assert_eq!(
            JsonSize::of(br#"{"a": "[[[\"[,[", "b": "\\", "c": ["]]]]", [1]]}"#),
            size(3, 6)
        );
    }
}
