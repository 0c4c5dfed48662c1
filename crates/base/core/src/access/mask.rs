//! Masking of identifier values, for callers without the `reveal` permission.

use crate::schema::Normalizer;

const MASK: &str = "****";

/// A phone number with at least this many digits keeps its prefix and its last four digits.
const PHONE_DIGITS_MIN: usize = 10;

/// A value with at least this many characters keeps its ends, unless it is a digest or is masked as
/// a phone number or an e-mail address.
const CHARS_MIN: usize = 8;

/// The maximum number of characters that stay visible at each end of a long value.
const END_CHARS_MAX: usize = 3;

/// Masks an identifier value, leaving enough to recognize it but not to use it.
///
/// ```
/// use tagma_core::{access::mask_identifier, schema::Normalizer};
///
/// assert_eq!(mask_identifier("+8613800131234", Normalizer::Phone), "+86138****1234");
/// ```
pub fn mask_identifier(value: &str, normalizer: Normalizer) -> String {
    // A few digits of a digest are enough to find the hidden digits of its masked number.
    if normalizer.is_digest() {
        return MASK.to_owned();
    }
    let chars: Vec<char> = value.chars().collect();
    let keep = |start: usize, end: usize| {
        let (start, end) = (&chars[..start], &chars[chars.len() - end..]);
        format!(
            "{}{MASK}{}",
            String::from_iter(start),
            String::from_iter(end)
        )
    };
    if let Some((local, domain)) = value.rsplit_once('@') {
        let is_long = local.chars().count() > 2;
        let first: String = local.chars().take(usize::from(is_long)).collect();
        return format!("{first}{MASK}@{domain}");
    }
    let digits = chars.iter().filter(|char| char.is_ascii_digit()).count();
    if normalizer == Normalizer::Phone && digits >= PHONE_DIGITS_MIN {
        return keep(chars.len() - 8, 4);
    }
    let end = match chars.len() {
        ..CHARS_MIN => 0,
        length => END_CHARS_MAX.min(length / 4),
    };
    keep(end, end)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn at_most_the_ends_of_a_value_stay() {
        for (value, normalizer, masked) in [
            ("13800131234", Normalizer::Phone, "138****1234"),
            ("+4930123", Normalizer::Phone, "+4****23"),
            ("lilei@example.com", Normalizer::Email, "l****@example.com"),
            ("li@example.com", Normalizer::Lower, "****@example.com"),
            ("11010519491231002X", Normalizer::Upper, "110****02X"),
            ("会员卡号一二三四", Normalizer::Trim, "会员****三四"),
            ("00003", Normalizer::Trim, "****"),
            ("", Normalizer::None, "****"),
            ("5def6bd8960d1a9d65be27780f67fc8c", Normalizer::Md5, "****"),
        ] {
            assert_eq!(mask_identifier(value, normalizer), masked);
        }
    }
}
