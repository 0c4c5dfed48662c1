//! Decides what a reply means for consent.
//!
//! Only a clear refusal opts out, and only a reply that is recognized as harmless changes nothing.
//! Everything else is unclear, including other languages, so a refusal in unlisted words pauses
//! marketing.

use serde::{Deserialize, Serialize};

use super::phrases::{
    CONDITION, COURTESY, DENY, DISPATCH, FILLER, MESSAGE, NEGATION, OBJECTION, OPT_IN, QUESTION,
    REFUSAL, Roles, STATE, STOP, SUBJECT, TRANSACTION, clauses, half_width,
};

/// Keywords that opt out when they are the whole reply, also if they are repeated.
const KEYWORDS: [&str; 6] = ["td", "stop", "cancel", "end", "revoke", "unsubscribe"];
/// Further keywords in mainland China. Elsewhere, a letter is an answer such as "no".
const MAINLAND_KEYWORDS: [&str; 3] = ["t", "r", "n"];
/// How phones start the text that stands for a friendly reaction. It quotes the message, with its
/// "Reply STOP".
const REACTIONS: [&str; 6] = ["liked", "loved", "laughed at", "emphasized", "赞了", "喜欢"];
/// Only the start of a longer reply is read.
const CHARS_MAX: usize = 2_000;

const NEGATIVE: Roles = STOP | DENY | NEGATION;

/// What a reply means for consent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum ReplyMeaning {
    /// The sender opts out.
    Refusal,
    /// The sender opts in.
    OptIn,
    /// It may be a refusal, so marketing pauses until staff decide.
    Unclear,
    /// It is about something else.
    Other,
}

impl ReplyMeaning {
    /// The name in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }

    pub(super) fn of(text: &str, is_mainland: bool) -> Self {
        let text = normalized(text);
        if is_keyword(&text, is_mainland) {
            return Self::Refusal;
        }
        let text = match text.split_once(['“', '"']) {
            Some((start, _)) if REACTIONS.contains(&start.trim()) => return Self::Other,
            Some((start, _)) if start.trim() == "disliked" => return Self::Unclear,
            _ => text.as_str(),
        };
        let clauses = clauses(text);
        let all = clauses.concat();
        let is_opt_in = has(&all, OPT_IN) && has_only(&all, OPT_IN | COURTESY);
        let is_refusal = |at: usize| refuses(&clauses[at], &clauses[at + 1..].concat(), &all);
        if is_opt_in && !text.contains('?') {
            Self::OptIn
        } else if (0..clauses.len()).any(is_refusal) {
            Self::Refusal
        } else if is_harmless(text, &clauses, &all) {
            Self::Other
        } else {
            Self::Unclear
        }
    }
}

/// Whether a text has a word of refusal, negation or annoyance.
pub(super) fn is_negative(text: &str) -> bool {
    has(
        &clauses(&normalized(text)).concat(),
        REFUSAL | NEGATIVE | OBJECTION,
    )
}

fn normalized(text: &str) -> String {
    let start = String::from_iter(text.chars().take(CHARS_MAX));
    half_width(&start).to_lowercase()
}

fn has(phrases: &[Roles], roles: Roles) -> bool {
    phrases.iter().any(|phrase| phrase & roles != 0)
}

fn has_only(phrases: &[Roles], roles: Roles) -> bool {
    phrases.iter().all(|phrase| phrase & roles != 0)
}

/// Ignores spaces, punctuation and a leading "reply" (回复).
fn is_keyword(text: &str, is_mainland: bool) -> bool {
    let letters = String::from_iter(text.chars().filter(|c| c.is_alphanumeric()));
    let keyword = letters.trim_start_matches(['请', '回', '复']);
    let is_repeated = |word: &&str| !keyword.is_empty() && keyword.replace(word, "").is_empty();
    KEYWORDS.iter().any(is_repeated) || (is_mainland && MAINLAND_KEYWORDS.iter().any(is_repeated))
}

/// Whether a clause is a refusal that no negation, condition or order limits.
fn refuses(clause: &[Roles], later: &[Roles], all: &[Roles]) -> bool {
    if has(clause, CONDITION) || has(later, CONDITION) {
        return false;
    }
    let is_report = clause
        .windows(2)
        .any(|pair| has(pair, DENY) && has(pair, STATE));
    let mut clause = clause.to_vec();
    clause.retain(|phrase| phrase & (FILLER | COURTESY) == 0);
    let Some(at) = clause
        .iter()
        .position(|one| one & (REFUSAL | NEGATIVE) != 0)
    else {
        return false;
    };
    let (before, verb, rest) = (&clause[..at], clause[at], &clause[at + 1..]);
    if has(rest, TRANSACTION) {
        return false;
    }
    if verb & REFUSAL != 0 {
        return true;
    }
    let is_bare =
        has_only(before, OBJECTION | MESSAGE) && has_only(rest, STOP | OBJECTION | REFUSAL);
    // A second negation, as in "don't stop texting", is none of these.
    let has_object = has(rest, MESSAGE) && has_only(rest, MESSAGE | OBJECTION);
    // "The address is wrong, don't send" can be about goods.
    let may_mean_goods = has_only(rest, DISPATCH) && has(all, TRANSACTION | SUBJECT);
    let is_request = verb & STOP != 0 || (verb & DENY != 0 && !is_report && !may_mean_goods);
    (verb & STOP != 0 && is_bare)
        || (is_request && has_object && !has(before, QUESTION | TRANSACTION))
}

fn is_harmless(text: &str, clauses: &[Vec<Roles>], all: &[Roles]) -> bool {
    // No idiom hides a leading "stop", as "stop at" would in "stop at once".
    let first_word = text
        .split(|c: char| !c.is_ascii_alphabetic())
        .find(|word| !word.is_empty());
    if has(all, REFUSAL | OBJECTION) || first_word == Some("stop") {
        return false;
    }
    // A question mark proves nothing in a language whose words are unknown.
    let unknown = all.iter().filter(|phrase| **phrase == 0).count();
    let is_question = has(all, QUESTION) || (text.contains('?') && unknown * 4 <= all.len() * 3);
    let is_explained = |clause: &Vec<Roles>| {
        let is_sent = |pair: &[Roles]| pair[0] & MESSAGE != 0 && pair[1] & TRANSACTION != 0;
        let mut clause = clause.clone();
        clause.retain(|phrase| phrase & FILLER == 0);
        // "Don't send my order" is about the order.
        let is_about_order = clause.windows(2).last().is_some_and(is_sent);
        let asks_about_subject = is_question && has(&clause, SUBJECT);
        if !has(&clause, NEGATIVE) {
            true
        } else if has(&clause, STOP) {
            // Only a question about something else explains it: "when does the bus stop?"
            let first = clause.iter().find(|phrase| *phrase & COURTESY == 0);
            let is_command = first.is_some_and(|phrase| phrase & STOP != 0);
            asks_about_subject && !is_command && !has(&clause, MESSAGE)
        } else if has(&clause, MESSAGE) {
            is_about_order
        } else if has(&clause, DENY) {
            has(&clause, TRANSACTION) || asks_about_subject
        } else {
            has(all, TRANSACTION) || asks_about_subject
        }
    };
    // A rating, a choice from a menu, or a picture without text.
    let is_code = all.len() <= 1 && !text.contains(|c: char| !c.is_ascii() || c.is_alphabetic())
        || text.trim().len() == 1;
    // One polite word does not vouch for a sentence that is otherwise unknown.
    let is_known = is_question || unknown * 2 <= all.len() + 1;
    clauses.iter().all(is_explained)
        && (is_code
            || has(all, TRANSACTION)
            || (is_known && has(all, SUBJECT | COURTESY))
            || (is_question && !has(all, MESSAGE)))
}
