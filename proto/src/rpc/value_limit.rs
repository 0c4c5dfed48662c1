//! Limits the number of strings and messages in a request before it is decoded.
//!
//! An empty one takes two bytes on the wire and up to hundreds in memory, so a limit on the size of
//! a request does not limit its memory.

use prost::{
    bytes::Buf,
    encoding::{WireType, decode_key, decode_varint},
};
use tonic::{
    Status,
    codec::{Codec, DecodeBuf, Decoder},
};

use crate::MESSAGE_VALUES_MAX;

/// Levels of messages that prost decodes.
const DEPTH_MAX: usize = 100;

/// A codec or decoder that rejects a message with too many values.
pub(super) struct ValueLimit<C>(pub(super) C);

impl<C: Codec> Codec for ValueLimit<C> {
    type Encode = C::Encode;
    type Decode = C::Decode;
    type Encoder = C::Encoder;
    type Decoder = ValueLimit<C::Decoder>;

    fn encoder(&mut self) -> Self::Encoder {
        self.0.encoder()
    }

    fn decoder(&mut self) -> Self::Decoder {
        ValueLimit(self.0.decoder())
    }
}

impl<D: Decoder<Error = Status>> Decoder for ValueLimit<D> {
    type Item = D::Item;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<D::Item>, Status> {
        check(buffer.chunk())?;
        self.0.decode(buffer)
    }
}

#[allow(clippy::result_large_err, reason = "tonic's own error type")]
fn check(message: &[u8]) -> Result<(), Status> {
    if message.len() <= 2 * MESSAGE_VALUES_MAX || values(message, 0) <= MESSAGE_VALUES_MAX {
        return Ok(());
    }
    Err(Status::invalid_argument(format!(
        "a message can have at most {MESSAGE_VALUES_MAX} values: send them in several messages"
    )))
}

/// The length-delimited fields of a message, at all levels. Without the schema, a string is also
/// read as a message, which ends at its first invalid field.
fn values(mut message: &[u8], depth: usize) -> usize {
    let mut count = 0;
    while let Ok((_, wire_type)) = decode_key(&mut message) {
        let length = match wire_type {
            WireType::Varint => decode_varint(&mut message).map(|_| 0),
            WireType::LengthDelimited => decode_varint(&mut message),
            WireType::ThirtyTwoBit => Ok(4),
            WireType::SixtyFourBit => Ok(8),
            WireType::StartGroup | WireType::EndGroup => Ok(0),
        };
        let length = length.ok().and_then(|length| usize::try_from(length).ok());
        let Some((field, rest)) = length.and_then(|length| message.split_at_checked(length)) else {
            break;
        };
        if wire_type == WireType::LengthDelimited && depth <= DEPTH_MAX {
            count += 1 + values(field, depth + 1);
        }
        message = rest;
    }
    count
}

#[cfg(test)]
mod tests {
    use prost::Message;

    use super::*;
    use crate::pb::segment::v1::{ListEntries, WriteListRequest, write_list_request};

    fn list(count: usize) -> Vec<u8> {
        let entries = ListEntries {
            r#type: String::new(),
            values: vec!["7".to_owned(); count],
        };
        let message = Some(write_list_request::Message::Entries(entries));
        WriteListRequest { message }.encode_to_vec()
    }

    #[test]
    fn values_are_counted_at_all_levels() {
        assert_eq!(values(&list(3), 0), 4);
        assert!(check(&list(MESSAGE_VALUES_MAX - 1)).is_ok());
        let status = check(&list(MESSAGE_VALUES_MAX)).expect_err("too many");
        assert_eq!(status.code(), tonic::Code::InvalidArgument);
    }

    #[test]
    fn an_unknown_group_does_not_hide_the_values_after_it() {
        let group = [0x7b, 0x7c];
        assert_eq!(values(&[&group[..], &list(3)].concat(), 0), 4);
    }
}
