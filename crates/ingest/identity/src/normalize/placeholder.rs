//! The built-in blocked values that version 2 adds: what programs and people enter for "no value".

use tagma_core::schema::Normalizer;

/// The Android ID of many old devices.
pub(super) const ANDROID_ID: &str = "9774d56d682e549c";

/// Placeholder values. They are compared without case, and without enclosing quotes and brackets.
pub(super) const WORDS: [&str; 36] = [
    "undefined",
    "null",
    "nil",
    "none",
    "nan",
    "n/a",
    "unknown",
    "anonymous",
    "guest",
    "true",
    "false",
    "not set",
    "not_authenticated",
    "object object",
    "\\n",
    "#n/a",
    "#value!",
    "#ref!",
    "#name?",
    "#div/0!",
    "#num!",
    "#null!",
    "-1.0",
    "无",
    "空",
    "未知",
    "暂无",
    "匿名",
    ANDROID_ID,
    // The MAC address that mobile systems report to apps.
    "02:00:00:00:00:00",
    "test@test.com",
    "na@na.com",
    "no@no.com",
    "no@email.com",
    "email@email.com",
    "a@a.com",
];

/// Bytes of the longest of [`WORDS`].
const WORD_BYTES_MAX: usize = 17;

/// Local parts of email addresses that belong to no person, whatever the domain.
const MAILBOXES: [&str; 9] = [
    "noemail",
    "no-email",
    "no_email",
    "nomail",
    "noreply",
    "no-reply",
    "none",
    "null",
    "undefined",
];

/// Placeholder phone numbers that consist of consecutive digits.
pub(super) const DIGIT_RUNS: [&str; 5] = [
    "12345678",
    "123456789",
    "1234567890",
    "12345678901",
    "12345678910",
];

/// Why `value`, raw or normalised, is a placeholder, if it is one.
pub(super) fn reason(normalizer: Normalizer, value: &str) -> Option<&'static str> {
    let value = value.trim();
    let is_filler = |byte: u8| byte == b'0' || byte == b' ' || byte.is_ascii_punctuation();
    if !value.is_empty() && value.bytes().all(is_filler) {
        return Some("only zeros and punctuation");
    }
    let word = value.trim_matches(['"', '\'', '(', ')', '[', ']', '<', '>']);
    let is_word = |known: &&str| word.eq_ignore_ascii_case(known);
    if word.len() <= WORD_BYTES_MAX && WORDS.iter().any(is_word) {
        return Some("a placeholder word");
    }
    match normalizer {
        Normalizer::Email if is_placeholder_address(value) => Some("a placeholder email address"),
        Normalizer::Phone if is_placeholder_number(value) => Some("a placeholder phone number"),
        _ => None,
    }
}

fn is_placeholder_address(address: &str) -> bool {
    let mailbox = address.split_once('@').map(|(mailbox, _)| mailbox);
    mailbox.is_some_and(|mailbox| MAILBOXES.contains(&mailbox))
}

/// Whether a number is one repeated digit or in [`DIGIT_RUNS`], ignoring its calling code or `0`.
fn is_placeholder_number(number: &str) -> bool {
    let national = match number.strip_prefix('+') {
        Some(digits) => digits
            .get(calling_code_length(digits)..)
            .unwrap_or_default(),
        None => number.strip_prefix('0').unwrap_or(number),
    };
    let digits = || national.bytes().filter(u8::is_ascii_digit);
    let first = digits().next();
    let is_repeated = digits().all(|digit| Some(digit) == first) && digits().count() >= 7;
    is_repeated || (first == Some(b'1') && DIGIT_RUNS.iter().any(|run| digits().eq(run.bytes())))
}

/// The length of the calling code that an international number starts with (ITU-T E.164).
pub(super) fn calling_code_length(digits: &str) -> usize {
    match digits.as_bytes() {
        [b'1' | b'7', ..] => 1,
        [b'2', b'0' | b'7', ..]
        | [b'3', b'0'..=b'4' | b'6' | b'9', ..]
        | [b'4', b'0' | b'1' | b'3'..=b'9', ..]
        | [b'5', b'1'..=b'8', ..]
        | [b'6', b'0'..=b'6', ..]
        | [b'8', b'1' | b'2' | b'4' | b'6', ..]
        | [b'9', b'0'..=b'5' | b'8', ..] => 2,
        _ => 3,
    }
}

#[cfg(test)]
mod tests {
    use phonenumber::metadata::DATABASE;

    use super::*;

    #[test]
    fn every_word_is_found() {
        for word in WORDS {
            assert!(reason(Normalizer::Trim, word).is_some(), "{word}");
        }
    }

    #[test]
    fn calling_codes_have_the_lengths_of_the_metadata() {
        for region in DATABASE.iter() {
            let code = region.country_code().to_string();
            assert_eq!(
                calling_code_length(&format!("{code}55")),
                code.len(),
                "{code}"
            );
        }
    }
}
