//! Number formats that change what a cell means.
//!
//! In an `.xlsx` file calamine recognizes a [`TimeFormat`], but no [`NumberFormat`].

/// How a number is shown.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum NumberFormat {
    /// A date or time in a built-in format of an East Asian or Thai locale.
    Date,
    /// A code such as `000123` or `C0123`: a fixed prefix, and digits padded with zeros.
    Padded { prefix: String, digits: usize },
}

/// Longest format code that Excel accepts.
const CODE_CHARS_MAX: usize = 255;

impl NumberFormat {
    /// The built-in format `id` (ECMA-376 part 1, 18.8.30).
    pub(super) fn built_in(id: u32) -> Option<Self> {
        matches!(id, 27..=36 | 50..=58 | 71..=81).then_some(Self::Date)
    }

    /// The format that a workbook defines with `code`.
    pub(super) fn custom(code: &str) -> Option<Self> {
        let (mut prefix, mut digits) = (String::new(), 0);
        let mut chars = code.chars().take(CODE_CHARS_MAX);
        while let Some(c) = chars.next() {
            let literal: String = match c {
                ';' => break,
                '0' => {
                    digits += 1;
                    continue;
                }
                '#' => {
                    digits += usize::from(digits > 0);
                    continue;
                }
                '"' => chars.by_ref().take_while(|c| *c != '"').collect(),
                '\\' => chars.next().into_iter().collect(),
                '_' | '*' => {
                    chars.next();
                    continue;
                }
                '[' => {
                    let inside: String = chars.by_ref().take_while(|c| *c != ']').collect();
                    // Conditions, and currencies such as `[$€-407]`.
                    let is_currency = inside.starts_with('$') && !inside.starts_with("$-");
                    if is_currency || inside.starts_with(['<', '>', '=']) {
                        return None;
                    }
                    continue;
                }
                '-' | ' ' | '(' | ')' => c.to_string(),
                _ => return None,
            };
            if digits == 0 {
                prefix.push_str(&literal);
            } else if literal.contains(|c| !"- ()".contains(c)) {
                // A unit: the number is a quantity.
                return None;
            }
        }
        let prefix = prefix.trim_matches([' ', '(']).to_owned();
        let is_zeros = !prefix.is_empty() && prefix.bytes().all(|byte| byte == b'0');
        let is_code = is_zeros || digits >= 3 || (digits == 2 && prefix.is_empty());
        is_code.then_some(Self::Padded { prefix, digits })
    }
}

/// A format that shows a number of days as a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TimeFormat {
    /// A date, a time of day, or both.
    Date,
    /// Elapsed time, such as `[h]:mm`.
    Duration,
}

impl TimeFormat {
    /// The built-in format `id`, among those of all locales.
    pub(super) fn built_in(id: u16) -> Option<Self> {
        match id {
            14..=22 | 45 | 47 => Some(Self::Date),
            46 => Some(Self::Duration),
            _ => None,
        }
    }

    /// The format that a workbook defines with `code`.
    pub(super) fn custom(code: &str) -> Option<Self> {
        let mut chars = code.chars().map(|c| c.to_ascii_lowercase());
        while let Some(c) = chars.next() {
            match c {
                ';' => break,
                'y' | 'm' | 'd' | 'h' | 's' => return Some(Self::Date),
                '"' => {
                    chars.find(|c| *c == '"');
                }
                '\\' | '_' | '*' => {
                    chars.next();
                }
                '[' => {
                    let inside: String = chars.by_ref().take_while(|c| *c != ']').collect();
                    if matches!(inside.as_str(), "h" | "hh" | "m" | "mm" | "s" | "ss") {
                        return Some(Self::Duration);
                    }
                }
                _ => {}
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unquoted_letters_make_a_time() {
        for code in ["yyyy\"年\"m\"月\"", "[$-409]D-MMM-YY", "h:mm"] {
            assert_eq!(TimeFormat::custom(code), Some(TimeFormat::Date), "{code}");
        }
        assert_eq!(TimeFormat::custom("[h]:mm"), Some(TimeFormat::Duration));
        for code in ["General", "0\" days\"", "[Red]0.00", "0\\m", "0.00E+00"] {
            assert_eq!(TimeFormat::custom(code), None, "{code}");
        }
    }

    #[test]
    fn codes_are_padded_and_quantities_are_not() {
        for (code, prefix, digits) in [
            ("000000", "", 6),
            ("00", "", 2),
            ("000\\-0000\\-0000", "", 11),
            ("00000_ ;[Red]\\-0", "", 5),
            ("0##########", "", 11),
            ("\"C\"0000", "C", 4),
            ("\"0\"#", "0", 0),
        ] {
            let prefix = prefix.to_owned();
            let expected = NumberFormat::Padded { prefix, digits };
            assert_eq!(NumberFormat::custom(code), Some(expected), "{code}");
        }
        for code in [
            "General",
            "0",
            "0_ ",
            "00.00",
            "#,##0",
            "00%",
            "\"$\"0",
            "000\" kg\"",
            "[<=9999999]000\\-0000;0",
            "@",
        ] {
            assert_eq!(NumberFormat::custom(code), None, "{code}");
        }
    }
}
