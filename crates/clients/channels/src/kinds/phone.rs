//! Phone numbers in the forms that SMS vendors expect.

/// The 11 digits of a mainland mobile number, written with or without the country code.
pub(crate) fn mainland_mobile(text: &str) -> Option<String> {
    let compact = text.trim().replace([' ', '-', '(', ')'], "");
    let national = ["+86", "0086", "86"]
        .iter()
        .find_map(|prefix| compact.strip_prefix(prefix));
    let number = national.unwrap_or(&compact);
    let is_mobile = matches!(number.as_bytes(), [b'1', b'3'..=b'9', ..]);
    (is_mobile && number.len() == 11 && number.bytes().all(|byte| byte.is_ascii_digit()))
        .then(|| number.to_owned())
}

/// A number with `+` and its calling code. One without gets `country_code`, unless that is empty.
pub(crate) fn international(text: &str, country_code: &str) -> Option<String> {
    let compact = text.trim().replace([' ', '-', '(', ')'], "");
    let digits = match (
        compact.strip_prefix('+').or(compact.strip_prefix("00")),
        country_code,
    ) {
        (Some(digits), _) => digits.to_owned(),
        (None, "") => return None,
        (None, "86") => format!("86{}", mainland_mobile(text)?),
        (None, "1") => format!("1{}", compact.trim_start_matches('1')),
        (None, _) if compact.len() >= 12 && compact.starts_with(country_code) => compact.clone(),
        (None, _) => format!("{country_code}{}", compact.trim_start_matches('0')),
    };
    let is_number = (8..=15).contains(&digits.len()) && digits.bytes().all(|b| b.is_ascii_digit());
    is_number.then(|| format!("+{digits}"))
}
