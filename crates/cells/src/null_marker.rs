//! What programs write in a number or date column in place of a missing value.

const MARKERS: [&str; 27] = [
    "", "-", "--", "—", "–", "－", "/", "n/a", "na", "n.a.", "nan", "nat", "<na>", "null",
    "(null)", "none", "nil", "\\n", "#n/a", "#div/0!", "#value!", "#ref!", "#name?", "#num!",
    "#null!", "#spill!", "#calc!",
];

/// Whether trimmed `text` stands for a missing value. In a text column, these are ordinary values.
pub fn is_null_marker(text: &str) -> bool {
    let is_marker = |marker: &&str| text.eq_ignore_ascii_case(marker);
    text.len() <= 7 && (MARKERS.iter().any(is_marker) || matches!(text, "无" | "暂无" | "未知"))
}
