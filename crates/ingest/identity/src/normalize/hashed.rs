//! Hashed forms: the MD5 or SHA-256 digests under which other companies supply identifiers.

use std::borrow::Cow;
use std::collections::BTreeSet;

use imbl::OrdMap;
use md5::{Digest, Md5};
use ring::digest::SHA256;
use tagma_core::schema::{IdentifierType, Name, Normalizer, PhoneSpelling};

use super::placeholder::{DIGIT_RUNS, WORDS};
use super::region::Region;
use super::{Normalized, phone_v2};
use crate::key::HashKey;
use crate::resolve::RecordIdentifier;

/// Computes the values of one identifier type from those of its plain type.
#[derive(Debug, Clone)]
pub struct HashedForm {
    name: Name,
    number: u16,
    priority: u16,
    algorithm: Normalizer,
    spelling: Option<PhoneSpelling>,
    /// The calling code of the plain type's region; empty if it has none.
    calling_code: String,
    /// The digests that the hashed type itself lists as blocked, in lower case.
    blocked: BTreeSet<String>,
}

impl HashedForm {
    /// The hashed forms of `plain` among `types`.
    pub fn all_of(plain: &IdentifierType, types: &OrdMap<Name, IdentifierType>) -> Vec<Self> {
        let forms = types.values().filter(|one| one.is_hash_of(&plain.name));
        forms.map(|form| Self::new(form, plain)).collect()
    }

    pub(super) fn new(form: &IdentifierType, plain: &IdentifierType) -> Self {
        // Try the small built-in table first, so that most clusters never load the library's
        // metadata.
        let code_of = |region: &str| match Region::named(region) {
            Some(region) => Some(region.code.to_owned()),
            None => phone_v2::calling_code(region),
        };
        let blocked = form.blocked.iter();
        Self {
            name: form.name.clone(),
            number: form.number,
            priority: form.priority,
            algorithm: form.normalize,
            spelling: form.hash_of.as_ref().and_then(|hash_of| hash_of.spelling),
            calling_code: plain
                .region
                .as_deref()
                .and_then(code_of)
                .unwrap_or_default(),
            blocked: blocked.map(|one| one.trim().to_ascii_lowercase()).collect(),
        }
    }

    /// The name of the hashed type.
    pub fn name(&self) -> &Name {
        &self.name
    }

    /// The digest of a normalized plain value; `None` if it cannot be written in this form's phone
    /// spelling, as with a foreign number and the national spelling.
    pub fn digest(&self, plain: &str) -> Option<String> {
        let spelled = match self.spelling {
            None | Some(PhoneSpelling::E164) => plain,
            Some(PhoneSpelling::E164Digits) => plain.strip_prefix('+')?,
            Some(PhoneSpelling::National) => {
                plain.strip_prefix('+')?.strip_prefix(&self.calling_code)?
            }
        };
        Some(digest(self.algorithm, spelled))
    }

    /// The digest of a normalized plain value, as a hashed identifier and as hexadecimal text.
    pub fn identifier(&self, key: &HashKey, plain: &str) -> Option<(RecordIdentifier, String)> {
        let digest = self.digest(plain)?;
        let identifier = RecordIdentifier {
            type_number: self.number,
            priority: self.priority,
            hash: key.hash(self.number, digest.as_bytes()),
        };
        Some((identifier, digest))
    }

    /// Whether the hashed type blocks the digest of a normalized plain value.
    pub(super) fn blocks(&self, plain: &str) -> bool {
        !self.blocked.is_empty()
            && self
                .digest(plain)
                .is_some_and(|one| self.blocked.contains(&one))
    }

    /// The digests that a source may supply for a placeholder or blocked `text`: that of the text
    /// itself and, for a phone number, that of the number in this form's spelling.
    pub(super) fn digests_of_junk(&self, text: &str) -> impl Iterator<Item = String> + use<> {
        let is_number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
        let spelled = match text.starts_with('+') {
            _ if self.spelling.is_none() => None,
            true => self.digest(text),
            false if is_number => self.digest(&["+", &self.calling_code, text].concat()),
            false => None,
        };
        spelled.into_iter().chain([digest(self.algorithm, text)])
    }
}

/// The digest of a text in lower-case hexadecimal.
pub(super) fn digest(algorithm: Normalizer, text: &str) -> String {
    match algorithm {
        Normalizer::Md5 => hex::encode(&Md5::digest(text.as_bytes())[..]),
        _ => hex::encode(ring::digest::digest(&SHA256, text.as_bytes())),
    }
}

/// Accepts a hexadecimal digest of the algorithm's length, and converts it to lower case.
pub(super) fn normalize(algorithm: Normalizer, text: &str) -> Normalized<'_> {
    let (digits, problem) = match algorithm {
        Normalizer::Md5 => (32, "not an MD5 digest (it must have 32 hexadecimal digits)"),
        _ => (
            64,
            "not a SHA-256 digest (it must have 64 hexadecimal digits)",
        ),
    };
    if text.len() != digits || !text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return Normalized::Invalid(problem);
    }
    Normalized::Value(if text.bytes().any(|byte| byte.is_ascii_uppercase()) {
        Cow::Owned(text.to_ascii_lowercase())
    } else {
        Cow::Borrowed(text)
    })
}

/// Strings that sources hash in place of a missing value. A digest does not show that it is of a
/// placeholder, so it is compared with the digests of these.
pub(super) fn placeholders() -> Vec<String> {
    let spelled = [
        "",
        " ",
        "-",
        "0",
        "-1",
        "None",
        "Null",
        "NaN",
        "[object Object]",
    ];
    let texts = spelled.into_iter().chain(WORDS).chain(DIGIT_RUNS);
    let mut all = Vec::from_iter(texts.map(str::to_owned));
    all.extend(WORDS.map(str::to_uppercase));
    for digit in '0'..='9' {
        all.extend((8..=11).map(|length| digit.to_string().repeat(length)));
    }
    all
}
