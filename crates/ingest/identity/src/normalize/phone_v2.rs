//! Phone numbers → E.164, version 2: by the metadata of the `phonenumber` crate (libphonenumber).
//!
//! Digits can be read in several ways: with or without a trunk prefix, an international prefix or
//! the calling code. The first reading that is an assigned number wins, then the first that is a
//! plausible mobile number. The library's parser handles what remains, such as carrier codes. It is
//! not asked first because it takes the start of some national numbers for a prefix.

use std::borrow::Cow;

use phonenumber::Metadata;
use phonenumber::country::Id;
use phonenumber::metadata::DATABASE;

use super::Normalized;
use super::numbering_plan::NumberingPlan;
use super::phone::{E164_DIGITS, NO_REGION, strip};
use super::placeholder::calling_code_length;

const UNKNOWN_NUMBER: &str =
    "not a valid phone number (wrong number of digits or unknown prefix for its region)";

/// The maximum digits of a dialled number: E.164 with an international prefix and a carrier code.
const DIALLED_DIGITS_MAX: usize = 24;

/// The zeros of the scripts whose digits NFKC leaves alone: Arabic, Persian, Devanagari, Bengali,
/// Thai and Burmese.
const ZEROS: [u32; 6] = [0x660, 0x6f0, 0x966, 0x9e6, 0xe50, 0x1040];

/// One interpretation of dialled digits: a calling code's numbering plan and a national number.
type Reading<'d> = (&'static NumberingPlan, &'d str);

/// Whether a default region is known. Does not load the metadata.
pub(super) fn is_region(name: &str) -> bool {
    name.to_ascii_uppercase().parse::<Id>().is_ok()
}

/// The calling code of a region.
pub(super) fn calling_code(region: &str) -> Option<String> {
    let metadata = DATABASE.by_id(&region.to_ascii_uppercase())?;
    Some(metadata.country_code().to_string())
}

pub(super) fn normalize<'a>(region: Option<&str>, raw: &'a str) -> Normalized<'a> {
    let dialled = match strip(&with_ascii_digits(without_decimals(raw.trim()))) {
        Ok(dialled) => dialled,
        Err(rejection) => return rejection,
    };
    match chinese_mobile(region, &dialled).map_or_else(|| by_metadata(region, &dialled), Ok) {
        Ok(number) if number == raw => Normalized::Value(Cow::Borrowed(raw)),
        Ok(number) => Normalized::Value(Cow::Owned(number)),
        Err(reason) => Normalized::Invalid(reason),
    }
}

/// Removes the `.0` of a number that went through a floating-point column.
fn without_decimals(text: &str) -> &str {
    let integer = text.strip_suffix(".0");
    integer
        .filter(|digits| digits.bytes().all(|byte| byte.is_ascii_digit()))
        .unwrap_or(text)
}

fn with_ascii_digits(text: &str) -> Cow<'_, str> {
    if text.is_ascii() {
        return Cow::Borrowed(text);
    }
    let digit = |c: char| {
        let mut zeros = ZEROS.iter();
        zeros.find_map(|zero| char::from_digit(u32::from(c).checked_sub(*zero)?, 10))
    };
    text.chars().map(|c| digit(c).unwrap_or(c)).collect()
}

/// The fast path for Chinese mobile numbers, which needs no metadata. Returns the same number as
/// [`by_metadata`], or `None` for any other input.
pub(super) fn chinese_mobile(region: Option<&str>, dialled: &str) -> Option<String> {
    let is_home = region.is_some_and(|region| region.eq_ignore_ascii_case("CN"));
    let (prefix, national) = dialled.split_at(dialled.len().checked_sub(11)?);
    let is_chinese = prefix == "+86" || (is_home && matches!(prefix, "" | "86" | "0086"));
    let is_mobile = matches!(national.as_bytes(), [b'1', b'3'..=b'9', ..]);
    (is_chinese && is_mobile).then(|| ["+86", national].concat())
}

/// Converts `dialled`, which is digits with at most a leading `+`, to E.164.
pub(super) fn by_metadata(region: Option<&str>, dialled: &str) -> Result<String, &'static str> {
    if dialled.len() > DIALLED_DIGITS_MAX {
        return Err(UNKNOWN_NUMBER);
    }
    if let Some(digits) = dialled.strip_prefix('+') {
        return best(international(digits)).ok_or(UNKNOWN_NUMBER);
    }
    let home = region.and_then(|region| DATABASE.by_id(&region.to_ascii_uppercase()));
    let plan = home.and_then(|home| NumberingPlan::of(home.country_code()));
    let Some((home, plan)) = home.zip(plan) else {
        let digits = dialled.strip_prefix("00").ok_or(NO_REGION)?;
        return best(international(digits)).ok_or(UNKNOWN_NUMBER);
    };
    let trunk = home.national_prefix();
    let without_trunk = trunk.and_then(|trunk| dialled.strip_prefix(trunk));
    let with_code = dialled.starts_with(&plan.code).then_some(dialled);
    // `4915…` could be a German landline without its trunk prefix, but a calling code is likelier.
    let code_first = with_code.filter(|_| trunk.is_some() && !plan.is_mobile(dialled));
    let national = without_trunk
        .map(|digits| (plan, digits))
        .into_iter()
        .chain(code_first.into_iter().flat_map(international))
        .chain([(plan, dialled)]);
    // Lazy: most numbers are national ones, and the region's prefix is matched behind a lock.
    let abroad = std::iter::once_with(|| {
        let after_prefix = home
            .international_prefix()
            .and_then(|prefix| prefix.find(dialled));
        let after_prefix = after_prefix.filter(|prefix| prefix.start() == 0);
        let after_prefix = after_prefix.map(|prefix| &dialled[prefix.end()..]);
        [with_code, after_prefix, dialled.strip_prefix("00")]
    });
    let readings = national.chain(abroad.flatten().flatten().flat_map(international));
    best(readings)
        .or_else(|| by_parser(home, dialled))
        .ok_or(UNKNOWN_NUMBER)
}

/// The readings of digits that start with a calling code: as they are, and without a trunk prefix
/// (`+44 (0)20 …`).
fn international(digits: &str) -> impl Iterator<Item = Reading<'_>> {
    let split = digits.split_at_checked(calling_code_length(digits));
    let split = split.filter(|(code, _)| !code.starts_with('0'));
    let reading =
        split.and_then(|(code, rest)| Some((NumberingPlan::of(code.parse().ok()?)?, rest)));
    let without_trunk =
        reading.and_then(|(plan, rest)| Some((plan, rest.strip_prefix(plan.trunk_prefix?)?)));
    reading.into_iter().chain(without_trunk)
}

fn best<'d>(readings: impl Iterator<Item = Reading<'d>>) -> Option<String> {
    let e164 = |(plan, national): Reading<'_>| ["+", &plan.code, national].concat();
    let mut unassigned = Vec::new();
    for (plan, national) in readings {
        if !E164_DIGITS.contains(&(plan.code.len() + national.len())) {
            continue;
        }
        if plan.is_assigned(national) {
            return Some(e164((plan, national)));
        }
        unassigned.push((plan, national));
    }
    let mut unassigned = unassigned.into_iter();
    unassigned
        .find(|(plan, national)| plan.is_plausible(national))
        .map(e164)
}

/// Applies the region's dialling rules: carrier codes, and local forms such as Argentina's `15`.
fn by_parser(home: &Metadata, dialled: &str) -> Option<String> {
    // Without such parsing rules, the parser finds nothing that `by_metadata` has not tried.
    home.national_prefix_for_parsing()?;
    let number = phonenumber::parse(Some(home.id().parse().ok()?), dialled).ok()?;
    let (plan, national) = (
        NumberingPlan::of(number.code().value())?,
        number.national().to_string(),
    );
    plan.is_assigned(&national)
        .then(|| best([(plan, national.as_str())].into_iter()))?
}
