//! Identifiers as they were before a spreadsheet or a column of floats wrote them.
//!
//! `13800138000.0` is the phone number that another source writes `13800138000`: left as it is, one
//! person would be two. `1.38E+10` is what is left of many phone numbers: taken as it is, many
//! people would be one.

use std::borrow::Cow;

/// Whole numbers up to here keep all their digits in a float.
const EXACT_MAX: u64 = 1 << 53;

/// Of a text, looked at for a point or an exponent.
const END_BYTES: usize = 5;

const ROUNDED: &str = "a number that has lost digits and could match another person: make the \
                       column text in the source application, and export the file again";

/// The identifier that a text means.
///
/// # Errors
/// What it is instead, as the end of a sentence: a number whose last digits are gone.
pub fn identifier(text: &str) -> Result<Cow<'_, str>, &'static str> {
    if text.as_bytes().first().is_some_and(u8::is_ascii_alphabetic) {
        return Ok(Cow::Borrowed(text));
    }
    let trimmed = text.trim();
    let bytes = trimmed.as_bytes();
    let end = &bytes[bytes.len().saturating_sub(END_BYTES)..];
    let is_like_float = || end.iter().any(|byte| matches!(byte, b'.' | b'e' | b'E'));
    match bytes {
        [b'=' | b'\'' | b'`', ..] => Ok(Cow::Borrowed(unmarked(trimmed).unwrap_or(text))),
        [b'0'..=b'9', ..] | [b'-', b'0'..=b'9', ..] if is_like_float() => {
            Ok(Cow::Borrowed(whole(trimmed)?.unwrap_or(text)))
        }
        // The first byte of all full-width letters and digits.
        [0xef, ..] => Ok(half_width(trimmed).map_or(Cow::Borrowed(text), Cow::Owned)),
        _ => Ok(Cow::Borrowed(text)),
    }
}

/// What `="00123"`, `'00123` and `` `00123 `` say: marks that make a spreadsheet keep a text.
fn unmarked(text: &str) -> Option<&str> {
    if let Some(quoted) = text.strip_prefix("=\"") {
        return quoted.strip_suffix('"').filter(|inner| !inner.is_empty());
    }
    let rest = text.strip_prefix(['\'', '`'])?;
    (!rest.is_empty() && is_digits(rest)).then_some(rest)
}

/// The whole number that was written as a float; `None` where the text is none.
fn whole(text: &str) -> Result<Option<&str>, &'static str> {
    if let Some((mantissa, exponent)) = text.split_once(['e', 'E']) {
        let (digit, decimals) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        // `5e12` may be a code.
        let is_marked = exponent.starts_with('+') || !decimals.is_empty();
        let exponent = exponent.strip_prefix('+').unwrap_or(exponent);
        let is_number = digit.len() == 1 && !exponent.is_empty();
        let is_number = is_number && [digit, decimals, exponent].into_iter().all(is_digits);
        return if is_marked && is_number {
            Err(ROUNDED)
        } else {
            Ok(None)
        };
    }
    let is_whole = |text: &str| is_digits(text.strip_prefix('-').unwrap_or(text));
    match text.split_once('.') {
        Some((whole, "0" | "00")) if is_whole(whole) => match whole.parse::<i64>() {
            Ok(number) if number.unsigned_abs() <= EXACT_MAX => Ok(Some(whole)),
            _ => Err(ROUNDED),
        },
        _ => Ok(None),
    }
}

fn is_digits(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit())
}

/// A text of full-width letters and digits in usual ones; `None` where it has others.
fn half_width(text: &str) -> Option<String> {
    let narrow = |wide: char| {
        let code = u32::from(wide).checked_sub(0xfee0)?;
        char::from_u32(code).filter(char::is_ascii_alphanumeric)
    };
    text.chars().map(narrow).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_spreadsheet_did_to_an_identifier_is_undone() {
        let cases = [
            ("13800138000.0", "13800138000"),
            (" 10023.00 ", "10023"),
            // Means nobody, which only the whole number is known to do.
            ("-1.0", "-1"),
            ("=\"00123\"", "00123"),
            ("=\"A-7\"", "A-7"),
            ("'00123", "00123"),
            ("`1000049801", "1000049801"),
            ("Ａ１２３", "A123"),
        ];
        for (text, expected) in cases {
            assert_eq!(identifier(text).as_deref(), Ok(expected), "{text}");
        }
    }

    #[test]
    fn everything_else_stays_as_it_is() {
        let same = [
            "",
            " ",
            "13800138000",
            " 00123",
            "+86 138",
            "138.0013.8000",
            "1.5",
            "192.168.0.0",
            "1.2.0",
            "5e12",
            "12E+10x",
            "2e",
            "7c9e6679e29b",
            "oAbC.0",
            "=\"\"",
            "=1+1",
            "'tis",
            "'",
            "Ａ上海",
            "上海",
        ];
        for text in same {
            assert_eq!(identifier(text).as_deref(), Ok(text), "{text}");
        }
    }

    #[test]
    fn a_number_that_has_lost_digits_is_nobodys() {
        let rounded = [
            "1.38E+10",
            "1.1010119900101e+17",
            "6E+18",
            "1.5e16",
            "123456789012345678.0",
        ];
        for text in rounded {
            assert_eq!(identifier(text), Err(ROUNDED), "{text}");
        }
    }
}
