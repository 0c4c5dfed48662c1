//! Recognizes the text replies by which a person opts out.

use super::phone::mainland_mobile;

/// Keywords that opt out when they are the whole reply, also if they are repeated.
const KEYWORDS: [&str; 9] = [
    "td",
    "stop",
    "stopall",
    "unsubscribe",
    "cancel",
    "end",
    "quit",
    "revoke",
    "optout",
];
/// Further keywords in mainland China. Elsewhere, a letter is an answer such as "no".
const MAINLAND_KEYWORDS: [&str; 3] = ["t", "r", "n"];
/// Phrases that opt out anywhere in a reply.
const PHRASES: [&str; 8] = [
    "退订",
    "退訂",
    "拒收",
    "取消订阅",
    "别发了",
    "别再发",
    "不要发了",
    "不要再发",
];

/// Ignores case, full-width forms, spaces, punctuation and a leading "reply" (回复).
pub(crate) fn is_opt_out(sender: &str, reply: &str) -> bool {
    let letters = reply.chars().map(narrow).filter(|c| c.is_alphanumeric());
    let text = String::from_iter(letters).to_lowercase();
    let keyword = text.trim_start_matches(['请', '回', '复']);
    let is_repeated = |word: &&str| !keyword.is_empty() && keyword.replace(word, "").is_empty();
    KEYWORDS.iter().any(is_repeated)
        || (mainland_mobile(sender).is_some() && MAINLAND_KEYWORDS.iter().any(is_repeated))
        || PHRASES.iter().any(|phrase| text.contains(phrase))
}

/// The ASCII form of a full-width character.
fn narrow(c: char) -> char {
    match c {
        '！'..='～' => char::from_u32(u32::from(c) - 0xFEE0).unwrap_or(c),
        _ => c,
    }
}
