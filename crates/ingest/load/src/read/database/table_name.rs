//! The name of a source database's table, as users write it and as SQL needs it.

/// One part of a qualified name.
#[derive(Debug, Clone, PartialEq, Eq)]
struct NamePart {
    text: String,
    is_quoted: bool,
}

/// A name such as `order`, `shop.Member` or `"Order Details"`. No part contains a quote.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct TableName(Vec<NamePart>);

const QUOTES: [char; 2] = ['"', '`'];

impl TableName {
    /// Accepts both kinds of quotes for either database. `None` for anything but a name.
    pub(super) fn parse(written: &str) -> Option<Self> {
        let mut parts = Vec::new();
        let mut rest = written;
        loop {
            let quote = rest.chars().next().filter(|first| QUOTES.contains(first));
            let (text, after) = match quote {
                Some(quote) => rest[1..].split_once(quote)?,
                None => rest.split_at(rest.find(|c| !is_plain(c)).unwrap_or(rest.len())),
            };
            if text.is_empty() || text.contains(QUOTES) {
                return None;
            }
            parts.push(NamePart {
                text: text.to_owned(),
                is_quoted: quote.is_some(),
            });
            if after.is_empty() {
                return Some(Self(parts));
            }
            rest = after.strip_prefix('.')?;
        }
    }

    /// The name as PostgreSQL reads it: parts without quotes are in lower case.
    pub(super) fn folded(&self) -> Self {
        let mut folded = self.clone();
        for part in folded.0.iter_mut().filter(|part| !part.is_quoted) {
            part.text.make_ascii_lowercase();
        }
        folded
    }

    /// The name with each part between two `quote`s, so that it can be a keyword.
    pub(super) fn quoted(&self, quote: char) -> String {
        let parts = self.0.iter();
        let parts = parts.map(|part| format!("{quote}{}{quote}", part.text));
        parts.collect::<Vec<_>>().join(".")
    }
}

fn is_plain(character: char) -> bool {
    character.is_alphanumeric() || "_$-".contains(character)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_part_is_quoted_and_only_unquoted_parts_are_folded() {
        for (written, exact, folded) in [
            ("order", "`order`", r#""order""#),
            ("Shop.Member", "`Shop`.`Member`", r#""shop"."member""#),
            (r#"Shop."Member""#, "`Shop`.`Member`", r#""shop"."Member""#),
            ("`Order Details`", "`Order Details`", r#""Order Details""#),
            (r#""a.b""#, "`a.b`", r#""a.b""#),
            ("订单-2026", "`订单-2026`", r#""订单-2026""#),
        ] {
            let name = TableName::parse(written).expect(written);
            assert_eq!(name.quoted('`'), exact);
            assert_eq!(name.folded().quoted('"'), folded);
        }
    }

    #[test]
    fn other_text_is_not_a_name() {
        for written in [
            "",
            "SELECT 1",
            "recent(7)",
            "a.",
            "\"a",
            "\"a\"\"b\"",
            "\"a`b\"",
        ] {
            assert_eq!(TableName::parse(written), None, "{written}");
        }
    }
}
