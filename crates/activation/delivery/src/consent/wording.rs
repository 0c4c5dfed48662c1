//! What the values of a column say by their wording, whatever its name.

use tagma_core::outbound::{AGREED_WORDS, YES_WORDS};

use super::column_name::{AGREES, CONSENTS, NEGATED, OPT_OUT, REFUSES, is_in, words};

const NO: &str = "false|no|n|f|0|否|不|不是|无";
/// The other states in which mailing tools send nothing.
const INACTIVE: &str = "pending|withdrawn|revoked|denied|stop|cleaned|bounced|invalid|redacted";

/// What a value says by its wording.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Wording {
    /// Its meaning depends on the column's name.
    Yes,
    /// Its meaning depends on the column's name.
    No,
    Agreed,
    Refused,
}

impl Wording {
    /// All plain spellings of yes, no and agreement.
    pub(super) fn usual_values() -> impl Iterator<Item = &'static str> {
        let lists = [YES_WORDS, NO, AGREED_WORDS].into_iter();
        lists.flat_map(|list| list.split('|'))
    }

    /// The wording of a value in lower case, if it is one of [`Self::usual_values`].
    pub(super) fn of_usual(value: &str) -> Option<Self> {
        if is_in(value, NO) {
            Some(Self::No)
        } else if is_in(value, YES_WORDS) {
            Some(Self::Yes)
        } else {
            is_in(&value.replace(['_', '-'], " "), AGREED_WORDS).then_some(Self::Agreed)
        }
    }

    pub(super) fn of(value: &str) -> Option<Self> {
        let label = words(value);
        let has = |list: &'static str| find(&label, list).is_some();
        let is_negated = has(NEGATED) && (has(CONSENTS) || has(AGREES) || label.is_ascii());
        let refuses = if has(OPT_OUT) {
            is_opt_out(&label)
        } else {
            is_negated || has(REFUSES) || has(INACTIVE) || label.ends_with("撤回")
        };
        Self::of_usual(value).or(refuses.then_some(Self::Refused))
    }
}

/// The first entry of `list` in `label`. An English one must be whole words.
fn find(label: &str, list: &'static str) -> Option<&'static str> {
    let padded = format!(" {label} ");
    list.split('|').find(|word| {
        padded.contains(&format!(" {word} ")) || (!word.is_ascii() && label.contains(word))
    })
}

/// Whether `label` has a word for an opt-out that is not negated.
fn is_opt_out(label: &str) -> bool {
    find(label, OPT_OUT).is_some_and(|word| find(&label.replace(word, ""), NEGATED).is_none())
}

/// Whether the values that are not blank are those of a yes/no column: answers with at most one
/// more word, two opposites, or up to two marks such as `x` and 关.
pub(super) fn is_yes_or_no(given: &[&String]) -> bool {
    let others = Vec::from_iter(given.iter().filter(|value| Wording::of(value).is_none()));
    let is_mark = |value: &&String| value.chars().count() == 1 && is_word(value);
    let has_answers = match others[..] {
        [] => true,
        [other] => given.len() > 1 && is_word(other),
        _ => false,
    };
    has_answers || (given.len() <= 2 && (given.iter().all(is_mark) || has_opposites(given)))
}

/// Whether a value can be one of two choices: a word, or a code of one digit.
pub(super) fn is_choice(value: &str) -> bool {
    is_word(value) || value.trim_start_matches('-').len() == 1
}

/// Whether a value is no number, time or address.
fn is_word(value: &str) -> bool {
    !value.contains(|one: char| one.is_ascii_digit() || one == '@')
}

/// Whether one value is the negation of another, as 未勾选 is of 已勾选.
pub(super) fn has_opposites(given: &[&String]) -> bool {
    given.iter().any(|value| {
        let mut stems = ["un", "not ", "未", "不"]
            .iter()
            .filter_map(|not| value.strip_prefix(not));
        stems.any(|stem| {
            given
                .iter()
                .any(|other| other != value && other.ends_with(stem))
        })
    })
}

/// Whether a value has a word for consent, as `unsubscribed` and 不同意 have.
pub(super) fn speaks_of_consent(value: &str) -> bool {
    find(&words(value), CONSENTS).is_some()
}
