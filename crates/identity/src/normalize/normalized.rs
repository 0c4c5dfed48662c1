//! `normalize`: one raw text through one normaliser and the rules of every type.

use std::borrow::Cow;

use tagma_core::schema::{IdentifierType, Normalizer};

use super::{blocked, email, invisible, phone, phone_v2, placeholder, text};

/// The newest version of the normalisers and the built-in blocked values; all from 1 are supported.
pub const NORMALIZE_VERSION: u16 = IdentifierType::NEWEST_VERSION;

/// What a raw text is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Normalized<'a> {
    /// The value that is hashed; borrowed where the text was already normal.
    Value(Cow<'a, str>),
    /// Nothing but white space.
    Empty,
    /// A value that never identifies anybody; the text says which rule.
    Blocked(&'static str),
    /// Not a value of this type; the text says why.
    Invalid(&'static str),
}

impl Normalized<'_> {
    fn into_owned(self) -> Normalized<'static> {
        match self {
            Self::Value(value) => Normalized::Value(Cow::Owned(value.into_owned())),
            Self::Empty => Normalized::Empty,
            Self::Blocked(reason) => Normalized::Blocked(reason),
            Self::Invalid(reason) => Normalized::Invalid(reason),
        }
    }
}

/// Normalises `raw` by a version of a normaliser; `region` is the default region of phone numbers
/// (ISO 3166 alpha-2).
///
/// Idempotent: a value that comes out goes in unchanged. The version's built-in blocked values are
/// applied; a type's own blocked and allowed values are [`TypeRule`](crate::TypeRule)'s.
pub fn normalize<'a>(
    version: u16,
    normalizer: Normalizer,
    region: Option<&str>,
    raw: &'a str,
) -> Normalized<'a> {
    let trimmed = raw.trim();
    let built_in = |value: &str| {
        let reason = blocked::general(value);
        reason.or_else(|| (version > 1).then(|| placeholder::reason(normalizer, value))?)
    };
    if let Some(reason) = built_in(trimmed) {
        return Normalized::Blocked(reason);
    }
    match canonical(version, normalizer, region, raw) {
        // A value that has only lost white space was checked above.
        Normalized::Value(value) if !std::ptr::eq(value.as_ref(), trimmed) => {
            built_in(&value).map_or(Normalized::Value(value), Normalized::Blocked)
        }
        other => other,
    }
}

/// As [`normalize`], but also gives the normal form of a built-in blocked value.
pub(super) fn canonical<'a>(
    version: u16,
    normalizer: Normalizer,
    region: Option<&str>,
    raw: &'a str,
) -> Normalized<'a> {
    if version > 1
        && normalizer != Normalizer::None
        && let Some(visible) = invisible::strip(raw)
    {
        return canonical(version, normalizer, region, &visible).into_owned();
    }
    let trimmed = raw.trim();
    if trimmed.is_empty() {
        return Normalized::Empty;
    }
    match (normalizer, version) {
        (Normalizer::None, _) => Normalized::Value(Cow::Borrowed(raw)),
        (Normalizer::Trim, _) => Normalized::Value(Cow::Borrowed(trimmed)),
        (Normalizer::Lower, _) => text::lower(raw),
        (Normalizer::Upper, _) => text::upper(raw),
        (Normalizer::Email, 1) => text::email(raw),
        (Normalizer::Email, _) => email::normalize(raw),
        (Normalizer::Phone, 1) => phone::normalize(region, raw),
        (Normalizer::Phone, _) => phone_v2::normalize(region, raw),
    }
}
