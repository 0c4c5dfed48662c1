//! The token at the end of a tracked link: 16 letters and digits, or more with parameters.
//!
//! | Bytes | Content |
//! | --- | --- |
//! | 5 | Signature: a keyed BLAKE3 hash of the target's whole ID and of the rest in clear |
//! | 2 | The start of the target's ID |
//! | 4 | The message's position in its ledger, big-endian |
//! | rest | The name and the value of each parameter, in UTF-8, each followed by 0xFF |
//! | or 5 | In a short link: 0xFE, and a digest of the parameters, which the ledger has |
//!
//! The bytes after the signature are encrypted with a key stream that derives from it. Every eight
//! bytes are written as a number in base 62, because apps omit a final `-` or `_` from a link.

use crate::Host;

const SIGNATURE_BYTES: usize = 5;
const DIGITS: &[u8; 62] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
/// The number of digits for a block of 0 to 8 bytes.
const BLOCK_DIGITS: [usize; 9] = [0, 2, 3, 5, 6, 7, 9, 10, 11];
const TOKEN_BYTES_MAX: usize = 4_096;
/// No byte of UTF-8 has this value.
const SEPARATOR: u8 = 0xFF;

/// Nor this one.
const DIGEST_MARK: u8 = 0xFE;

/// Identifies the parameters of a short link among those of its message.
pub(super) type Digest = [u8; 4];

/// Whether a token is shorter with a digest than with these parameters.
pub(super) fn is_digest_shorter(parameters: &[(String, String)]) -> bool {
    let bytes = parameters
        .iter()
        .map(|(name, value)| name.len() + value.len() + 2);
    bytes.sum::<usize>() > 1 + size_of::<Digest>()
}

/// Identifies one URL of one delivery.
pub(super) type TargetId = [u8; 16];

/// The cluster's keys for tokens.
pub(super) struct TokenKeys {
    signing: [u8; 32],
    encryption: [u8; 32],
}

/// A decrypted token. It proves nothing until [`TokenKeys::is_signed_for`] accepts it.
pub(super) struct Token {
    signature: [u8; SIGNATURE_BYTES],
    body: Vec<u8>,
    pub(super) target_prefix: [u8; 2],
    pub(super) position: u32,
    /// Meaningless if there is a `digest`.
    pub(super) parameters: Vec<(String, String)>,
    pub(super) digest: Option<Digest>,
}

impl TokenKeys {
    pub(super) fn new(host: &dyn Host) -> Self {
        Self {
            signing: host.keyed_hash("delivery.link.signing", &[]),
            encryption: host.keyed_hash("delivery.link.encryption", &[]),
        }
    }

    pub(super) fn seal(
        &self,
        target: &TargetId,
        position: u32,
        parameters: &[(String, String)],
    ) -> String {
        let mut rest: Vec<u8> = Vec::new();
        for text in parameters.iter().flat_map(|(name, value)| [name, value]) {
            rest.extend(text.bytes().chain([SEPARATOR]));
        }
        self.seal_bytes(target, position, &rest)
    }

    pub(super) fn seal_digest(&self, target: &TargetId, position: u32, digest: Digest) -> String {
        self.seal_bytes(
            target,
            position,
            &[&[DIGEST_MARK][..], &digest[..]].concat(),
        )
    }

    fn seal_bytes(&self, target: &TargetId, position: u32, rest: &[u8]) -> String {
        let mut body = [&target[..2], &position.to_be_bytes()[..], rest].concat();
        let signature = self.sign(target, &body);
        self.apply_key_stream(&signature, &mut body);
        to_base62(&[&signature[..], &body[..]].concat())
    }

    pub(super) fn open(&self, text: &str) -> Option<Token> {
        let bytes = from_base62(text)?;
        let (signature, body) = bytes.split_first_chunk::<SIGNATURE_BYTES>()?;
        let mut body = body.to_vec();
        self.apply_key_stream(signature, &mut body);
        let (&target_prefix, rest) = body.split_first_chunk::<2>()?;
        let (&position, rest) = rest.split_first_chunk::<4>()?;
        let texts = rest.split(|&byte| byte == SEPARATOR);
        let texts = Vec::from_iter(texts.map(|text| String::from_utf8_lossy(text).into_owned()));
        let pairs = texts.as_chunks::<2>().0.iter();
        Some(Token {
            signature: *signature,
            target_prefix,
            position: u32::from_be_bytes(position),
            parameters: pairs.map(|one| (one[0].clone(), one[1].clone())).collect(),
            digest: rest
                .strip_prefix(&[DIGEST_MARK])
                .and_then(|bytes| bytes.try_into().ok()),
            body,
        })
    }

    pub(super) fn is_signed_for(&self, token: &Token, target: &TargetId) -> bool {
        // Hashes are compared in constant time.
        blake3::hash(&token.signature) == blake3::hash(&self.sign(target, &token.body))
    }

    fn sign(&self, target: &TargetId, body: &[u8]) -> [u8; SIGNATURE_BYTES] {
        let mut hasher = blake3::Hasher::new_keyed(&self.signing);
        let mut signature = [0; SIGNATURE_BYTES];
        let mut output = hasher.update(target).update(body).finalize_xof();
        output.fill(&mut signature);
        signature
    }

    fn apply_key_stream(&self, signature: &[u8; SIGNATURE_BYTES], body: &mut [u8]) {
        let mut hasher = blake3::Hasher::new_keyed(&self.encryption);
        let mut stream = vec![0; body.len()];
        hasher.update(signature).finalize_xof().fill(&mut stream);
        for (byte, key) in body.iter_mut().zip(stream) {
            *byte ^= key;
        }
    }
}

fn to_base62(bytes: &[u8]) -> String {
    let mut text = String::new();
    for block in bytes.chunks(8) {
        let mut number = block.iter().fold(0, |all, &one| all << 8 | u64::from(one));
        for _ in 0..BLOCK_DIGITS[block.len()] {
            text.push(DIGITS[(number % 62) as usize].into());
            number /= 62;
        }
    }
    text
}

/// Accepts only what [`to_base62`] writes, so that a token has one spelling.
fn from_base62(text: &str) -> Option<Vec<u8>> {
    if text.len() > TOKEN_BYTES_MAX {
        return None;
    }
    let mut bytes = Vec::new();
    for digits in text.as_bytes().chunks(BLOCK_DIGITS[8]) {
        let length = BLOCK_DIGITS.iter().position(|&one| one == digits.len())?;
        let mut number = 0_u128;
        for digit in digits.iter().rev() {
            number = number * 62 + DIGITS.iter().position(|one| one == digit)? as u128;
        }
        if number >> (8 * length) != 0 {
            return None;
        }
        bytes.extend_from_slice(&number.to_be_bytes()[16 - length..]);
    }
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEYS: TokenKeys = TokenKeys {
        signing: [1; 32],
        encryption: [2; 32],
    };
    const TARGET: TargetId = [3; 16];

    #[test]
    fn bytes_of_any_length_survive_base_62() {
        for length in 0..30 {
            for byte in [0, 1, 0xFF] {
                let bytes = vec![byte; length];
                assert_eq!(from_base62(&to_base62(&bytes)), Some(bytes));
            }
        }
        for wrong in ["0", "zz", "0000", "0-", "zzzzzzzzzzz", "é"] {
            assert_eq!(from_base62(wrong), None, "{wrong}");
        }
    }

    /// Links that have been sent must keep working.
    #[test]
    fn the_format_is_stable() {
        assert_eq!(KEYS.seal(&TARGET, 7, &[]), "3VLIBwCdqPAWq8J0");
    }

    #[test]
    fn a_token_is_valid_only_unchanged_and_for_its_target() {
        let parameters = [("id", "预约 7"), ("empty", "")];
        let parameters = parameters.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let text = KEYS.seal(&TARGET, 70_000, &parameters);
        let token = KEYS.open(&text).expect("a token");
        assert_eq!(token.position, 70_000);
        assert_eq!(token.parameters, parameters);
        assert!(KEYS.is_signed_for(&token, &TARGET));
        let mut other = TARGET;
        other[15] = 4;
        assert!(!KEYS.is_signed_for(&token, &other));
        let is_valid = |text: &str| {
            let token = KEYS.open(text);
            token.is_some_and(|token| KEYS.is_signed_for(&token, &TARGET))
        };
        for index in 0..text.len() {
            assert!(!is_valid(&text[..index]));
            for digit in DIGITS.map(char::from) {
                let changed = format!("{}{digit}{}", &text[..index], &text[index + 1..]);
                assert_eq!(is_valid(&changed), changed == text);
            }
        }
    }
}
