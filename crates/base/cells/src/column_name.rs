//! The column name that a header or a JSON key becomes.

use tagma_core::{limits::NAME_BYTES_MAX, schema::Name};

use crate::full_width::half_width;

/// The name for a header: `Paid At` is `paid_at`, and `金额（元）` is `金额_元`. `None` if the
/// header has no letter or digit.
///
/// The result depends on the header alone, so every file and stream agrees on it. A `$` before a
/// word becomes `_`, because trackers send both `$city` and `city`.
pub fn column_name(header: &str) -> Option<Name> {
    if let Ok(name) = Name::new(header.trim()) {
        return Some(name);
    }
    let folded = half_width(header).to_lowercase().replace('%', " pct ");
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    let (mut name, mut is_separated) = (String::new(), false);
    let mut characters = folded.chars().peekable();
    while let Some(c) = characters.next() {
        let is_prefix = c == '$' && characters.peek().is_some_and(|next| is_word(*next));
        if !is_word(c) && !is_prefix {
            is_separated = !name.is_empty();
            continue;
        }
        if std::mem::take(&mut is_separated) || name.is_empty() && !starts_name(c) && !is_prefix {
            name.push('_');
        }
        name.push(if is_prefix { '_' } else { c });
    }
    name.truncate(name.floor_char_boundary(NAME_BYTES_MAX));
    Name::new(&name).ok()
}

fn starts_name(c: char) -> bool {
    c.is_alphabetic() || c == '_'
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headers_become_names() {
        let cases = [
            (" Amount ", "amount"),
            ("Paid At", "paid_at"),
            ("Order No.", "order_no"),
            ("e-mail", "e_mail"),
            ("金额（元）", "金额_元"),
            ("Amount ($)", "amount"),
            ("Discount %", "discount_pct"),
            ("$city", "_city"),
            ("properties.$city", "properties__city"),
            ("address.city", "address_city"),
            ("2026 sales", "_2026_sales"),
        ];
        for (header, expected) in cases {
            let name = column_name(header).expect(header);
            assert_eq!(name.as_str(), expected);
        }
        assert_eq!(column_name("#"), None);
        assert_eq!(column_name(""), None);
        let long = column_name(&"很 ".repeat(100)).expect("truncated");
        assert_eq!(long.as_str().len(), NAME_BYTES_MAX);
    }
}
