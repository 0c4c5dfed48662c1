//! The binary format of `numeric`.
//!
//! | Bytes | Content |
//! | --- | --- |
//! | 2 | Number of groups |
//! | 2 | Weight: the power of 10,000 of the first group; signed |
//! | 2 | Sign: 0, or 0x4000 for a negative number. Other values are NaN and the infinities. |
//! | 2 | Number of decimal places |
//! | 2 each | Groups of four decimal digits, without leading and trailing zero groups |

const NEGATIVE: u16 = 0x4000;

/// Limits the text of a parameter. No decimal in Tagma has that many digits.
const DIGITS_MAX: i32 = 400;

/// Appends `value` divided by ten to the power of `scale`.
pub(super) fn write_numeric(out: &mut Vec<u8>, value: i128, scale: usize) {
    let mut rest = value.unsigned_abs();
    let mut weight = -1 - scale.div_ceil(4) as i16;
    // Filled backwards from the middle, because a copy of a fixed length is faster.
    let mut words = [[0; 2]; 32];
    let mut count = 0;
    let mut carry = 0;
    while rest > 0 || carry > 0 {
        let high = u64::try_from(rest).map_or_else(|_| rest / 10_000, |own| (own / 10_000).into());
        // The places are padded to whole groups.
        carry += (rest - high * 10_000) as u32 * [1, 1000, 100, 10][scale % 4];
        let group = (carry % 10_000) as u16;
        words[15 - count] = group.to_be_bytes();
        count += usize::from(count > 0 || group > 0);
        weight += 1;
        carry /= 10_000;
        rest = high;
    }
    let weight = if count == 0 { 0 } else { weight as u16 };
    let sign = if value < 0 { NEGATIVE } else { 0 };
    let words = &mut words[12 - count..][..16];
    for (word, field) in words
        .iter_mut()
        .zip([count as u16, weight, sign, scale as u16])
    {
        *word = field.to_be_bytes();
    }
    out.extend_from_slice(words.as_flattened());
    out.truncate(out.len() - 2 * (12 - count));
}

/// The text of a finite binary value; `None` if it is malformed or far too long.
pub(super) fn binary_to_text(bytes: &[u8]) -> Option<String> {
    let (words, []) = bytes.as_chunks::<2>() else {
        return None;
    };
    let words = Vec::from_iter(words.iter().copied().map(u16::from_be_bytes));
    let (&[count, weight, sign, scale], groups) = words.split_first_chunk()?;
    let (weight, scale) = (i32::from(weight as i16), i32::from(scale));
    let is_valid = usize::from(count) == groups.len()
        && matches!(sign, 0 | NEGATIVE)
        && groups.iter().all(|group| *group < 10_000)
        && scale.max(weight * 4) <= DIGITS_MAX;
    if !is_valid {
        return None;
    }
    let digit = |power: i32| {
        let index = usize::try_from(weight - power.div_euclid(4)).ok();
        let group = index.and_then(|index| groups.get(index)).unwrap_or(&0);
        let place = 10_u16.pow(power.rem_euclid(4).unsigned_abs());
        char::from(b'0' + (group / place % 10) as u8)
    };
    let leading = (1..weight * 4 + 4).rev().map(digit);
    let mut text = String::from(if sign == NEGATIVE { "-" } else { "" });
    text.extend(leading.skip_while(|digit| *digit == '0'));
    text.push(digit(0));
    text.extend((scale > 0).then_some('.'));
    text.extend((-scale..0).rev().map(digit));
    Some(text)
}
