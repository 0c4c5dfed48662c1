//! `normalize`: applies one normaliser, and the built-in blocked values, to an identifier's text.

use std::borrow::Cow;

use tagma_core::schema::{IdentifierType, Normalizer};

use super::{blocked, email, hashed, invisible, phone, phone_v2, placeholder, text};

/// The newest version of the normalisers and built-in blocked values. All earlier ones still work.
pub const NORMALIZE_VERSION: u16 = IdentifierType::NEWEST_VERSION;

const LOWER: u8 = 1;
const UPPER: u8 = 2;
const NONZERO_DIGIT: u8 = 4;
/// The class of bytes that never occur in an ID code (see [`is_normal_code`]).
const OTHER: u8 = 8;

/// The class of each byte, for [`is_normal_code`].
static CLASSES: [u8; 256] = {
    let (mut classes, mut byte) = ([OTHER; 256], 0);
    while byte < 128 {
        classes[byte] = match byte as u8 {
            b'a'..=b'z' => LOWER,
            b'A'..=b'Z' => UPPER,
            b'1'..=b'9' => NONZERO_DIGIT,
            b'0' | b'-' | b'_' => 0,
            _ => OTHER,
        };
        byte += 1;
    }
    classes
};

/// The result of normalizing a raw value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Normalized<'a> {
    /// The value that is hashed; borrowed where the text was already normal.
    Value(Cow<'a, str>),
    /// The text is empty, or has only white space and removed invisible characters.
    Empty,
    /// A value that never identifies a person, with the reason why it is blocked.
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
/// Idempotent: normalizing a result leaves it unchanged. Applies the version's built-in blocked
/// values; [`TypeRule`](crate::TypeRule) applies a type's own blocked and allowed values.
pub fn normalize<'a>(
    version: u16,
    normalizer: Normalizer,
    region: Option<&str>,
    raw: &'a str,
) -> Normalized<'a> {
    if is_normal_code(normalizer, raw) {
        return Normalized::Value(Cow::Borrowed(raw));
    }
    by_all_rules(version, normalizer, region, raw)
}

/// Whether `raw` is an ID code such as `C0017` or a UUID, which no built-in rule changes or blocks.
/// Most IDs are, and one pass over their bytes shows it.
fn is_normal_code(normalizer: Normalizer, raw: &str) -> bool {
    let changed = match normalizer {
        Normalizer::None | Normalizer::Trim => OTHER,
        Normalizer::Lower => OTHER | UPPER,
        Normalizer::Upper => OTHER | LOWER,
        Normalizer::Email | Normalizer::Phone | Normalizer::Md5 | Normalizer::Sha256 => {
            return false;
        }
    };
    let classes = raw.bytes().map(|byte| CLASSES[usize::from(byte)]);
    let found = classes.fold(0, |found, class| found | class);
    found & (changed | NONZERO_DIGIT) == NONZERO_DIGIT
        && raw != "-1"
        && !raw.eq_ignore_ascii_case(placeholder::ANDROID_ID)
}

fn by_all_rules<'a>(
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
        (Normalizer::Md5 | Normalizer::Sha256, _) => hashed::normalize(normalizer, trimmed),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn assert_same(raw: &str) {
        use Normalizer::{Email, Lower, Trim, Upper};

        for version in 1..=NORMALIZE_VERSION {
            for normalizer in [Normalizer::None, Trim, Lower, Upper, Email] {
                assert_eq!(
                    normalize(version, normalizer, None, raw),
                    by_all_rules(version, normalizer, None, raw),
                    "`{raw}`, {normalizer:?}, version {version}"
                );
            }
        }
    }

    #[test]
    fn the_shortcut_for_codes_accepts_no_placeholder() {
        assert!(is_normal_code(Normalizer::Trim, "C000000017"));
        for word in placeholder::WORDS.into_iter().chain(["", "-1", "0-0"]) {
            assert_same(word);
            assert_same(&word.to_uppercase());
        }
    }

    proptest! {
        #[test]
        fn the_shortcut_agrees_with_the_rules(raw in "[-_01aZ]{0,4}[ *.é]?[-_09aZ]{0,2}") {
            assert_same(&raw);
        }
    }
}
