//! `TypeRule`: the normalisation rules of one identifier type, compiled for fast use.

use std::collections::BTreeSet;

use imbl::OrdMap;
use tagma_core::schema::{BlockedPatterns, IdentifierType, InvalidPattern, Name, Normalizer};
use tagma_core::{Diagnostic, ErrorKind, Message};

use super::hashed::{self, HashedForm};
use super::normalized::canonical;
use super::region::Region;
use super::{NORMALIZE_VERSION, Normalized, normalize, phone_v2};
use crate::key::HashKey;
use crate::resolve::RecordIdentifier;

/// Normaliser, region, blocked values and patterns of one [`IdentifierType`].
#[derive(Debug, Clone)]
pub struct TypeRule {
    number: u16,
    priority: u16,
    version: u16,
    normalizer: Normalizer,
    region: Option<String>,
    blocked: BTreeSet<String>,
    patterns: BlockedPatterns,
    allowed: BTreeSet<String>,
    /// The hashed forms of this type.
    forms: Vec<HashedForm>,
}

/// Why a declared type cannot be used by this version.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidRule {
    /// The type's hashes were made with a normaliser version that this build does not have.
    #[error(
        "it requires normaliser version {wanted}, but this build has versions 1 to \
         {NORMALIZE_VERSION}"
    )]
    Version {
        /// Version that the type names.
        wanted: u16,
    },
    /// The default region of a phone type is not in the table.
    #[error("`{region}` is not a region with a known calling code")]
    Region {
        /// The region as it was declared.
        region: String,
    },
    /// A blocked pattern is not a valid regular expression.
    #[error("its blocked patterns are invalid")]
    Pattern(#[from] InvalidPattern),
}

impl InvalidRule {
    /// Incompatible for a version, Invalid for a region or a pattern.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Version { .. } => ErrorKind::Incompatible,
            Self::Region { .. } => ErrorKind::Invalid,
            Self::Pattern(source) => source.kind(),
        }
    }
}

impl TypeRule {
    /// Builds the rule for `declared`, one of `types`, with its hashed forms. A type of digests
    /// also blocks the digests of placeholders, and of the values that its plain type blocks.
    ///
    /// # Errors
    /// As [`TypeRule::new`].
    pub fn among(
        declared: &IdentifierType,
        types: &OrdMap<Name, IdentifierType>,
    ) -> Result<Self, InvalidRule> {
        let mut rule = Self::new(declared)?;
        rule.forms = HashedForm::all_of(declared, types);
        let hash_of = declared.hash_of.as_ref();
        if let Some(plain) = hash_of.and_then(|hash_of| types.get(&hash_of.identifier)) {
            let (form, plain) = (HashedForm::new(declared, plain), Self::new(plain)?);
            let placeholders = hashed::placeholders();
            let is_junk = |text: &&String| {
                matches!(
                    plain.normalize(text),
                    Normalized::Blocked(_) | Normalized::Empty
                )
            };
            for text in placeholders.iter().filter(is_junk).chain(&plain.blocked) {
                rule.blocked.extend(form.digests_of_junk(text));
            }
        } else if declared.normalize.is_digest() {
            let placeholders = hashed::placeholders();
            let digests = placeholders.iter();
            let digests = digests.map(|text| hashed::digest(declared.normalize, text));
            let junk = Vec::from_iter(digests.filter(|digest| !rule.allowed.contains(digest)));
            rule.blocked.extend(junk);
        }
        Ok(rule)
    }

    /// Builds the rule for a type without regard to other types; see [`TypeRule::among`]. Its
    /// blocked and allowed values count both as written and as normalised.
    ///
    /// # Errors
    /// [`InvalidRule`] for an unknown version, an unknown region of a phone type, or an invalid
    /// pattern.
    pub fn new(declared: &IdentifierType) -> Result<Self, InvalidRule> {
        let version = declared.normalize_version;
        if !(1..=NORMALIZE_VERSION).contains(&version) {
            return Err(InvalidRule::Version { wanted: version });
        }
        let region = declared.region.as_deref();
        let is_known = |region| match version {
            1 => Region::named(region).is_some(),
            _ => phone_v2::is_region(region),
        };
        if let (Normalizer::Phone, Some(region)) = (declared.normalize, region)
            && !is_known(region)
        {
            return Err(InvalidRule::Region {
                region: region.to_owned(),
            });
        }
        let with_normal_forms = |values: &[String]| {
            let mut all: BTreeSet<String> = values.iter().cloned().collect();
            for value in values {
                let normal = canonical(version, declared.normalize, region, value);
                if let Normalized::Value(normal) = normal {
                    all.insert(normal.into_owned());
                }
            }
            all
        };
        Ok(Self {
            number: declared.number,
            priority: declared.priority,
            version,
            normalizer: declared.normalize,
            region: declared.region.clone(),
            blocked: with_normal_forms(&declared.blocked),
            patterns: BlockedPatterns::new(&declared.blocked_patterns)?,
            allowed: with_normal_forms(&declared.allowed),
            forms: Vec::new(),
        })
    }

    /// The hashed forms of this type.
    pub fn forms(&self) -> &[HashedForm] {
        &self.forms
    }

    /// Whether the values of this type are digests.
    pub fn has_digests(&self) -> bool {
        self.normalizer.is_digest()
    }

    /// Hashes a normalized value: yields its own identifier, then those of its hashed forms.
    pub fn identifiers<'a>(
        &'a self,
        key: &'a HashKey,
        value: &'a str,
    ) -> impl Iterator<Item = RecordIdentifier> + 'a {
        let own = RecordIdentifier {
            type_number: self.number,
            priority: self.priority,
            hash: key.hash(self.number, value.as_bytes()),
        };
        let forms = self.forms.iter();
        let digests = forms.filter_map(move |form| Some(form.identifier(key, value)?.0));
        std::iter::once(own).chain(digests)
    }

    /// The type's blocked values, as written and as normalised, including any digests that
    /// [`TypeRule::among`] has added.
    pub fn blocked_values(&self) -> impl Iterator<Item = &str> {
        self.blocked.iter().map(String::as_str)
    }

    /// Number of the type in hashes and map files.
    pub fn number(&self) -> u16 {
        self.number
    }

    /// The priority of the type; 1 is strongest.
    pub fn priority(&self) -> u16 {
        self.priority
    }

    /// Pairs the `reason` of a [`Normalized::Blocked`] or [`Normalized::Invalid`] value with its
    /// diagnostic ID.
    pub fn explain(&self, is_blocked: bool, reason: &str) -> Message {
        let diagnostic = match self.normalizer {
            _ if reason == super::blocked::MASKED => Diagnostic::new("masked_identifier"),
            _ if is_blocked => Diagnostic::new("blocked_identifier"),
            Normalizer::Phone => Diagnostic::new("invalid_phone"),
            Normalizer::Email => Diagnostic::new("invalid_email"),
            Normalizer::Md5 | Normalizer::Sha256 => Diagnostic::new("invalid_digest"),
            _ => Diagnostic::new("invalid_identifier"),
        };
        Message::new(reason, diagnostic)
    }

    /// Normalizes `raw` as a value of this type, applying its blocked and allowed values.
    pub fn normalize<'a>(&self, raw: &'a str) -> Normalized<'a> {
        let region = self.region.as_deref();
        let mut normalized = normalize(self.version, self.normalizer, region, raw);
        if matches!(normalized, Normalized::Blocked(_))
            && !self.allowed.is_empty()
            && let Normalized::Value(value) = canonical(self.version, self.normalizer, region, raw)
            && self.allowed.contains(value.as_ref())
        {
            normalized = Normalized::Value(value);
        }
        match normalized {
            Normalized::Value(value) if self.blocked.contains(value.as_ref()) => {
                Normalized::Blocked("a blocked value of its identifier type")
            }
            Normalized::Value(value) if self.patterns.block(&value) => {
                Normalized::Blocked("blocked by a pattern of its identifier type")
            }
            Normalized::Value(value) if self.forms.iter().any(|form| form.blocks(&value)) => {
                Normalized::Blocked("a blocked value of its identifier type")
            }
            other => other,
        }
    }
}
