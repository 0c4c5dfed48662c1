//! Numbers as they are displayed: with thousands separators, a currency sign, or an accountant's
//! minus.

use crate::full_width::half_width;

/// Currency signs and codes, longest first, and the sign that stands for each.
const CURRENCIES: [(&str, char); 17] = [
    ("US$", '$'),
    ("USD", '$'),
    ("CN¥", '¥'),
    ("CNY", '¥'),
    ("RMB", '¥'),
    ("EUR", '€'),
    ("GBP", '£'),
    ("$", '$'),
    ("¥", '¥'),
    ("￥", '¥'),
    ("元", '¥'),
    ("€", '€'),
    ("£", '£'),
    ("₹", '₹'),
    ("₩", '₩'),
    ("₽", '₽'),
    ("฿", '฿'),
];

/// Thousands separators that are never a decimal mark.
const GROUP_MARKS: [char; 6] = [' ', '\u{a0}', '\u{202f}', '\u{2009}', '\'', '’'];

/// A displayed number whose decimal mark is not known yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FormattedNumber {
    /// The currency sign before or after it.
    pub currency: Option<char>,
    /// Its digits and the separators between them.
    pub body: String,
    sign: Option<char>,
}

impl FormattedNumber {
    /// Splits off sign and currency. `None` if the rest is not digits and separators.
    pub fn parse(text: &str) -> Option<Self> {
        let text = half_width(text);
        let (mut rest, mut sign, mut currency) = (text.trim(), None, None);
        // The sign can be outside the currency (`-$5`) or inside it (`$-5`).
        for _ in 0..2 {
            if let Some((found, inner)) = without_sign(rest).filter(|_| sign.is_none()) {
                (sign, rest) = (Some(found), inner.trim());
            }
            if let Some((found, inner)) = without_currency(rest).filter(|_| currency.is_none()) {
                (currency, rest) = (Some(found), inner.trim());
            }
        }
        let is_part =
            |c: char| c.is_ascii_digit() || matches!(c, '.' | ',') || GROUP_MARKS.contains(&c);
        let is_number = rest.ends_with(|c: char| c.is_ascii_digit()) && rest.chars().all(is_part);
        is_number.then(|| Self {
            currency,
            body: rest.to_owned(),
            sign,
        })
    }

    /// The number with a decimal point and no grouping, if `point` is its decimal mark.
    pub fn plain(&self, point: char) -> Option<String> {
        let (whole, decimals) = match self.body.split_once(point) {
            Some((whole, decimals)) => (whole, Some(decimals)),
            None => (self.body.as_str(), None),
        };
        // Without decimals, `+86 138` is a phone number.
        let is_amount = self.currency.is_some() || decimals.is_some_and(|part| part.len() <= 2);
        if self.sign == Some('+') && !is_amount || !decimals.is_none_or(is_digits) {
            return None;
        }
        let mut plain = String::from(if self.sign == Some('-') { "-" } else { "" });
        match whole.chars().find(|c| !c.is_ascii_digit()) {
            Some(mark) if is_grouped(whole, mark) => plain.extend(whole.split(mark)),
            Some(_) => return None,
            None => plain.push_str(whole),
        }
        if let Some(decimals) = decimals {
            plain.push('.');
            plain.push_str(decimals);
        }
        Some(plain)
    }
}

fn without_sign(text: &str) -> Option<(char, &str)> {
    let bracketed = || text.strip_prefix('(')?.strip_suffix(')');
    let minus = text.strip_prefix('-').or_else(|| text.strip_suffix('-'));
    match minus.or_else(bracketed) {
        Some(inner) => Some(('-', inner)),
        None => Some(('+', text.strip_prefix('+')?)),
    }
}

fn without_currency(text: &str) -> Option<(char, &str)> {
    CURRENCIES.iter().find_map(|(written, sign)| {
        let inner = text.strip_prefix(written).or(text.strip_suffix(written))?;
        // `USD100` can be a product code.
        let is_code = written.bytes().all(|byte| byte.is_ascii_alphabetic());
        let is_set_off = inner.trim().len() < inner.len() || inner.contains(['.', ',']);
        (!is_code || is_set_off).then_some((*sign, inner))
    })
}

/// Groups of three digits, or the Indian `12,34,567`.
fn is_grouped(whole: &str, mark: char) -> bool {
    let groups: Vec<&str> = whole.split(mark).collect();
    let [first, middle @ .., last] = groups.as_slice() else {
        return false;
    };
    let all_of = |length: usize| middle.iter().all(|group| group.len() == length);
    groups.iter().copied().all(is_digits)
        && (1..=3).contains(&first.len())
        && !first.starts_with('0')
        && last.len() == 3
        && (all_of(3) || mark == ',' && first.len() <= 2 && all_of(2))
}

fn is_digits(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn displayed_numbers_are_read_under_each_decimal_mark() {
        let cases = [
            ("1,120.50", Some("1120.50"), None),
            ("1.120,50", None, Some("1120.50")),
            ("1,500", Some("1500"), Some("1.500")),
            ("0,500", None, Some("0.500")),
            ("1\u{a0}234,5", None, Some("1234.5")),
            ("1'234.50", Some("1234.50"), None),
            ("12,34,567", Some("1234567"), None),
            ("-$1,200.00", Some("-1200.00"), None),
            ("¥-5", Some("-5"), Some("-5")),
            ("(45.10)", Some("-45.10"), None),
            ("45,10-", None, Some("-45.10")),
            ("12,50 €", None, Some("12.50")),
            ("￥１，２００．５", Some("1200.5"), None),
            ("+3.50", Some("3.50"), None),
            ("+86 138", None, None),
            ("1,2,3", None, None),
            ("--5", None, None),
            ("USD100", None, None),
            ("5%", None, None),
            ("$", None, None),
        ];
        for (text, point, comma) in cases {
            let read = |mark| FormattedNumber::parse(text)?.plain(mark);
            assert_eq!(read('.').as_deref(), point, "{text}");
            assert_eq!(read(',').as_deref(), comma, "{text}");
        }
    }
}
