//! Repairs what editors, chats and input methods do to YAML: a Markdown fence, indentation with
//! tabs or special spaces, and a full-width colon or a special space after a key.
//!
//! It is used only for text that is not valid as it is. Line numbers stay the same.

/// The no-break space and the ideographic space.
const SPECIAL_SPACES: [char; 2] = ['\u{a0}', '\u{3000}'];

pub(super) fn repaired(text: &str) -> String {
    // If other lines are indented with spaces, a tab's width is unknown, so tabs are kept.
    let tab = if text.contains("\n ") { "\t" } else { "    " };
    let mut result = String::with_capacity(text.len());
    // Inside a block scalar (`|` or `>`), the indentation of its key.
    let mut block = None;
    for line in text.lines() {
        let rest = line.trim_start();
        let indentation = line[..line.len() - rest.len()]
            .replace('\t', tab)
            .replace(SPECIAL_SPACES[0], " ")
            .replace(SPECIAL_SPACES[1], "  ");
        result += &indentation;
        if block.is_some_and(|outer| rest.is_empty() || indentation.len() > outer) {
            result += rest;
        } else if !line.starts_with("```") {
            result += &with_plain_colon(rest).unwrap_or_else(|| rest.to_owned());
            let code = rest.split(" #").next().unwrap_or(rest).trim_end();
            let opens_block = code.trim_end_matches(['-', '+']).ends_with(['|', '>']);
            block = opens_block.then_some(indentation.len());
        }
        result.push('\n');
    }
    result
}

fn with_plain_colon(line: &str) -> Option<String> {
    let start = if line.starts_with("- ") { 2 } else { 0 };
    let length = line[start..].find(|c: char| !c.is_ascii_alphanumeric() && c != '_')?;
    let (key, rest) = line.split_at(start + length);
    let special = || rest.strip_prefix(':')?.strip_prefix(SPECIAL_SPACES);
    let value = rest.strip_prefix('：').or_else(special)?;
    (length > 0).then(|| format!("{key}: {}", value.trim_start()))
}

#[cfg(test)]
mod tests {
    use crate::document::parse_documents;

    const PLAIN: &str = "table: t\nkind: keyed\nkey: [n]\nadd_columns: true\n\
        identifiers:\n  id: id\ncolumns:\n  n: int\n  paid: decimal(18,2)\n---\n\
        segment: s\nexpr: |\n  city = 'a\n  b：c'\n";

    #[test]
    fn documents_mean_the_same_as_people_type_them() {
        let expected = parse_documents(PLAIN, "a.yaml").unwrap();
        for typed in [
            format!("```yaml\n{PLAIN}```\n"),
            format!("{PLAIN}description:\n"),
            PLAIN.replace("  ", "\t"),
            PLAIN.replace(": ", ":\u{a0}"),
            PLAIN.replace("kind: ", "kind："),
            PLAIN.replace("true", "Yes").replace("keyed", "Keyed"),
            PLAIN
                .replace("[n]", "n")
                .replace("decimal(18,2)", "DECIMAL (18, 2)"),
            PLAIN.replace(
                "\n  n: int\n  paid: decimal(18,2)",
                " {n: int, paid: decimal(18,2)}",
            ),
        ] {
            let parsed = parse_documents(&typed, "a.yaml").map_err(|error| error.to_string());
            assert_eq!(parsed.as_ref(), Ok(&expected), "{typed}");
        }
    }
}
