//! Keeps spreadsheets from evaluating exported text as a formula (CSV injection).
//!
//! An apostrophe goes before such text, as OWASP recommends. Numbers, phone numbers and hashes
//! cannot call anything, and other programs need them unchanged, so they get none.

use std::borrow::Cow;

/// The characters that start a formula, and their full-width forms.
const FORMULA_STARTS: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];

/// Depending on its locale and settings, a spreadsheet also starts a cell after these.
const OTHER_SEPARATORS: [char; 2] = [';', '\t'];

/// `text` with an apostrophe wherever a spreadsheet would start a formula.
pub fn neutralized(text: &str) -> Cow<'_, str> {
    let starts_hidden = text.starts_with(['\t', '\r']);
    // 0xef is the first UTF-8 byte of the full-width forms.
    let may_start_formula = |byte: &u8| matches!(byte, b'=' | b'+' | b'-' | b'@' | 0xef);
    if !starts_hidden && !text.as_bytes().iter().any(may_start_formula) {
        return Cow::Borrowed(text);
    }
    let parts = text.split_inclusive(OTHER_SEPARATORS);
    if !starts_hidden && !parts.clone().any(is_formula) {
        return Cow::Borrowed(text);
    }
    let mut safe = String::with_capacity(text.len() + 1);
    for part in parts {
        if is_formula(part) || (starts_hidden && safe.is_empty()) {
            safe.push('\'');
        }
        safe.push_str(part);
    }
    Cow::Owned(safe)
}

fn is_formula(part: &str) -> bool {
    // Spreadsheets can trim white space and drop control characters before they look at a cell.
    let part = part.trim_end_matches(OTHER_SEPARATORS);
    let part = part.trim_matches(|c: char| c.is_whitespace() || c.is_control() || c == '\u{feff}');
    let rest = part.strip_prefix(FORMULA_STARTS);
    rest.is_some_and(|rest| !rest.is_empty())
        && !is_number(part)
        && !is_phone_number(part)
        && !is_base64_hash(part)
}

/// Whether the text is a signed number, such as `-5`, `+1.5e3`, `-1,234.50` or `-5%`.
fn is_number(text: &str) -> bool {
    let Some(digits) = text.strip_prefix(['+', '-']) else {
        return false;
    };
    let digits = digits.strip_suffix('%').unwrap_or(digits);
    digits.starts_with(|c: char| c.is_ascii_digit() || c == '.')
        && digits.replace(',', "").parse::<f64>().is_ok()
}

/// Whether the text is a phone number such as `+86 138 0013 8000` or `+1 (415) 555-0100`.
fn is_phone_number(text: &str) -> bool {
    let Some(rest) = text.strip_prefix('+') else {
        return false;
    };
    let digits = rest.bytes().filter(u8::is_ascii_digit).count();
    (7..=15).contains(&digits)
        && rest
            .chars()
            .all(|c| c.is_ascii_digit() || " -.()".contains(c))
}

/// Whether the text looks like an MD5, SHA-1, SHA-256 or SHA-512 hash in Base64. One such hash in
/// 64 starts with `+` or `-`.
fn is_base64_hash(text: &str) -> bool {
    let digits = text.trim_end_matches('=');
    let is_digit = |byte: u8| byte.is_ascii_alphanumeric() || b"+/-_".contains(&byte);
    matches!(digits.len(), 22 | 27 | 43 | 86)
        && [digits.len(), digits.len().next_multiple_of(4)].contains(&text.len())
        && digits.bytes().all(is_digit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formulas_get_an_apostrophe() {
        for text in [
            "=1+1",
            "=1",
            "@SUM(A1)",
            "-2+A1",
            "-2-3",
            "+1+1",
            "+1-2",
            "--1",
            "-inf",
            "+8613800138000+A1",
            "-1+cmd|' /C calc'!A0",
            "+HYPERLINK(A1)+1234567==",
            "=uDcEqSRBDSEpwaVt9Ns0Q==",
            "＝1+1",
            " =1+1",
            "\n=1+1",
            "\u{0}=1+1",
            "\r=1+1",
            "\tplain",
        ] {
            assert_eq!(neutralized(text), format!("'{text}"));
        }
        assert_eq!(neutralized("a;=1+1;-5;@b"), "a;'=1+1;-5;'@b");
        assert_eq!(neutralized("\t=1+1"), "'\t'=1+1");
    }

    #[test]
    fn numbers_phone_numbers_hashes_and_ordinary_text_are_unchanged() {
        for text in [
            "",
            "-",
            "-5",
            "-.5",
            "+1.5e-3",
            "-1,234.50",
            "-5%",
            "+8613800138000",
            "+8613800138000;+14155550100",
            "+1 (415) 555-0100",
            "+uDcEqSRBDSEpwaVt9Ns0Q==",
            "-LCa0a2j_xo_5m0U8HTBBNBNCLXBkg7-g-YpeiGJm56",
            "a=b",
            "me@example.com",
            "2026-01-31",
            "上海;北京",
        ] {
            assert_eq!(neutralized(text), text);
        }
    }
}
