//! `TypeRule`: one identifier type ready to normalise values at full speed.

use std::collections::BTreeSet;

use tagma_core::schema::{BlockedPatterns, IdentifierType, InvalidPattern, Normalizer};
use tagma_core::{Diagnostic, ErrorKind, Message};

use super::normalized::canonical;
use super::region::Region;
use super::{NORMALIZE_VERSION, Normalized, normalize, phone_v2};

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
}

/// Why a declared type cannot be used by this version.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidRule {
    /// The type's hashes were made by other normalisers than this version has.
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
        /// As declared.
        region: String,
    },
    /// A blocked pattern is no regular expression.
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
    /// Prepares a declared type. Its blocked and allowed values count as written and as normalised.
    ///
    /// # Errors
    /// [`InvalidRule`] for an unknown version, an unknown region of a phone type, or a pattern that
    /// is none.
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
        })
    }

    /// The type's own blocked values, as written and as normalised.
    pub fn blocked_values(&self) -> impl Iterator<Item = &str> {
        self.blocked.iter().map(String::as_str)
    }

    /// Number of the type in hashes and map files.
    pub fn number(&self) -> u16 {
        self.number
    }

    /// 1 is strongest.
    pub fn priority(&self) -> u16 {
        self.priority
    }

    /// The `reason` of a [`Normalized::Blocked`] or [`Normalized::Invalid`] value with its ID.
    pub fn explain(&self, is_blocked: bool, reason: &str) -> Message {
        let diagnostic = match self.normalizer {
            _ if reason == super::blocked::MASKED => Diagnostic::new("masked_identifier"),
            _ if is_blocked => Diagnostic::new("blocked_identifier"),
            Normalizer::Phone => Diagnostic::new("invalid_phone"),
            Normalizer::Email => Diagnostic::new("invalid_email"),
            _ => Diagnostic::new("invalid_identifier"),
        };
        Message::new(reason, diagnostic)
    }

    /// What `raw` is as a value of this type.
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
            other => other,
        }
    }
}
