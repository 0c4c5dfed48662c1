//! The upload format of Ocean Engine: a text file, which is uploaded in an archive.
//!
//! Each line is the base64 of a protobuf message, whose repeated field 1 holds these items:
//!
//! | Bytes | Content |
//! | --- | --- |
//! | `0x10`, 1 | Field 2: the type of the ID |
//! | `0x1a`, 1, length | Field 3: the ID's length, and the ID |

use base64::{Engine, engine::general_purpose::STANDARD};

use super::identifier::{IdType, md5_hex};
use crate::signature::sha256_hex;

const ITEMS_PER_LINE: usize = 10_000;

/// The text that holds the hashes of `ids`.
pub(super) fn encode(id_type: IdType, ids: &[String]) -> String {
    let (data_type, hash): (u8, fn(&[u8]) -> String) = match id_type {
        IdType::Imei => (4, md5_hex),
        IdType::Idfa => (5, md5_hex),
        IdType::Phone => (6, sha256_hex),
        IdType::Oaid => (8, md5_hex),
    };
    let mut text = String::new();
    for line in ids.chunks(ITEMS_PER_LINE) {
        let mut message = Vec::new();
        for id in line {
            let hash = hash(id.as_bytes());
            // A hash has at most 64 characters, so each length is a varint of one byte.
            let length = hash.len() as u8;
            message.extend([0x0a, length + 4, 0x10, data_type, 0x1a, length]);
            message.extend(hash.bytes());
        }
        STANDARD.encode_string(message, &mut text);
        text.push('\n');
    }
    text
}
