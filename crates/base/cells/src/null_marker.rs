//! What programs write in a number or date column in place of a missing value.

const MARKERS: [&str; 27] = [
    "", "-", "--", "—", "–", "－", "/", "n/a", "na", "n.a.", "nan", "nat", "<na>", "null",
    "(null)", "none", "nil", "\\n", "#n/a", "#div/0!", "#value!", "#ref!", "#name?", "#num!",
    "#null!", "#spill!", "#calc!",
];

/// Whether trimmed `text` stands for a missing value. In a text column, these are ordinary values.
pub fn is_null_marker(text: &str) -> bool {
    let is_marker = |marker: &&str| text.eq_ignore_ascii_case(marker);
    match text.as_bytes() {
        bytes if bytes.len() > 7 => false,
        [
            b'0'..=b'9' | b'a'..=b'm' | b'o'..=b'z' | b'A'..=b'M' | b'O'..=b'Z',
            ..,
        ] => false,
        // The first bytes of Chinese characters.
        [0xe4..=0xe9, ..] => matches!(text, "无" | "暂无" | "未知"),
        _ => MARKERS.iter().any(is_marker),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_check_of_the_first_byte_excludes_no_marker() {
        for marker in MARKERS.iter().chain(&["无", "暂无", "未知"]) {
            assert!(is_null_marker(marker), "{marker}");
            assert!(is_null_marker(&marker.to_uppercase()), "{marker}");
        }
        assert!(!["0", "no", "无锡", "-1"].into_iter().any(is_null_marker));
    }
}
