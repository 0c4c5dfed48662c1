//! Identifier types: what makes two records the same person, and what keeps them apart.

use serde::{Deserialize, Serialize};

use super::Name;
use crate::limits::IDENTIFIER_QUARANTINE_DEFAULT;

/// How raw text of an identifier becomes the value that is compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Normalizer {
    /// The text is used unchanged.
    None,
    /// White space at both ends removed.
    Trim,
    /// NFKC, trimmed, lower case.
    Lower,
    /// NFKC, trimmed, upper case.
    Upper,
    /// As `Lower`; must contain one `@` with text on both sides.
    Email,
    /// A phone number in E.164 format. A number without a country code gets the type's region.
    Phone,
    /// An MD5 digest: 32 hexadecimal digits, in lower case.
    Md5,
    /// A SHA-256 digest: 64 hexadecimal digits, in lower case.
    Sha256,
}

impl Normalizer {
    /// Every normalizer.
    pub const ALL: [Self; 8] = [
        Self::None,
        Self::Trim,
        Self::Lower,
        Self::Upper,
        Self::Email,
        Self::Phone,
        Self::Md5,
        Self::Sha256,
    ];

    /// Whether its values are digests of other values.
    pub fn is_digest(self) -> bool {
        matches!(self, Self::Md5 | Self::Sha256)
    }

    /// As it is written in a document.
    pub fn name(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::Trim => "trim",
            Self::Lower => "lower",
            Self::Upper => "upper",
            Self::Email => "email",
            Self::Phone => "phone",
            Self::Md5 => "md5",
            Self::Sha256 => "sha256",
        }
    }
}

/// How a phone number is written before it is hashed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PhoneSpelling {
    /// `+8613800138000`.
    E164,
    /// `8613800138000`.
    E164Digits,
    /// `13800138000`. Only numbers with the calling code of the type's region have this spelling.
    National,
}

impl PhoneSpelling {
    /// Every spelling.
    pub const ALL: [Self; 3] = [Self::E164, Self::E164Digits, Self::National];

    /// As it is written in a document.
    pub fn name(self) -> &'static str {
        match self {
            Self::E164 => "e164",
            Self::E164Digits => "e164_digits",
            Self::National => "national",
        }
    }
}

/// For a *hashed form*, the identifier type and spelling of the values that it hashes (ADR 120).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HashOf {
    /// The plain type.
    pub identifier: Name,
    /// How phone numbers are written before hashing. `None` for other types, whose normalized value
    /// is hashed.
    pub spelling: Option<PhoneSpelling>,
    /// Whether tables may use the form: no erasure, refused purpose or static list preceded its
    /// declaration, or a user has confirmed it although those do not have its digests.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub confirmed: bool,
}

/// Which values of a type count against its limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LimitWindow {
    /// All values that a person has.
    Ever,
    /// The values attached in this many UTC days up to and including today, at least 1.
    Days(u32),
}

/// How many values of a type one person may have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct PersonLimit {
    /// The maximum number of values, at least 1.
    pub per_person: u32,
    /// Which values count.
    pub window: LimitWindow,
}

/// A declared type of identifiers: `phone`, `crm_id`, …
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IdentifierType {
    /// The type's number in identity map files. The catalog assigns it, from 1, and never reuses
    /// it.
    pub number: u16,
    /// Its name.
    pub name: Name,
    /// How values are normalised.
    pub normalize: Normalizer,
    /// Version of the normaliser's code that this type's hashes were made with.
    pub normalize_version: u16,
    /// Default region of phone numbers, ISO 3166 alpha-2.
    pub region: Option<String>,
    /// Its priority; 1 is the strongest. It decides which of a source row's identifiers is dropped
    /// in a conflict, and which one determines the row's `_origin`.
    pub priority: u16,
    /// Normalized values that never identify a person.
    pub blocked: Vec<String>,
    /// Regular expressions for whole normalized values that never identify a person.
    #[serde(default)]
    pub blocked_patterns: Vec<String>,
    /// The limit of values per person; `None` means no limit.
    #[serde(default)]
    pub limit: Option<PersonLimit>,
    /// Whether a person has at most one value of it, ever.
    #[serde(default)]
    pub unique: bool,
    /// The maximum number of merges that one value may cause. A value that exceeds it is ignored.
    #[serde(default = "quarantine")]
    pub quarantine: u32,
    /// Maximum number of values of one stronger type that one value of this type may link. A value
    /// that exceeds it is quarantined. `None`: no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sharing_limit: Option<u32>,
    /// Values that identify a person although the built-in list blocks them, as written.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub allowed: Vec<String>,
    /// Set if this type is a hashed form of another. It then has that type's priority and limits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hash_of: Option<HashOf>,
}

impl IdentifierType {
    /// A type with the first version of its normalizer, priority 1 and no further rules.
    pub fn new(number: u16, name: Name, normalize: Normalizer) -> Self {
        Self {
            number,
            name,
            normalize,
            normalize_version: 1,
            region: None,
            priority: 1,
            blocked: Vec::new(),
            blocked_patterns: Vec::new(),
            limit: None,
            unique: false,
            quarantine: crate::limits::IDENTIFIER_QUARANTINE_DEFAULT,
            sharing_limit: None,
            allowed: Vec::new(),
            hash_of: None,
        }
    }

    /// The version of the normalizers and the built-in blocked values that new types get.
    pub const NEWEST_VERSION: u16 = 2;

    /// Whether this type is a hashed form of the type `plain`.
    pub fn is_hash_of(&self, plain: &Name) -> bool {
        let hash_of = self.hash_of.as_ref();
        hash_of.is_some_and(|hash_of| hash_of.identifier == *plain)
    }

    /// Whether both types are hashed forms that give every value the same digest.
    pub fn is_same_form(&self, other: &Self) -> bool {
        let (Some(own), Some(theirs)) = (&self.hash_of, &other.hash_of) else {
            return false;
        };
        self.normalize == other.normalize
            && own.identifier == theirs.identifier
            && own.spelling == theirs.spelling
    }

    /// This type with the priority and limits of `other`.
    #[must_use]
    pub fn with_rules_of(&self, other: &Self) -> Self {
        Self {
            priority: other.priority,
            limit: other.limit,
            unique: other.unique,
            quarantine: other.quarantine,
            sharing_limit: other.sharing_limit,
            ..self.clone()
        }
    }
}

fn quarantine() -> u32 {
    IDENTIFIER_QUARANTINE_DEFAULT
}
