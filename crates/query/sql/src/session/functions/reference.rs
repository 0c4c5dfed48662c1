//! Generates `docs/reference/sql-functions.md` from the functions that a session has.

use std::collections::BTreeMap;

use datafusion::execution::SessionStateDefaults;
use datafusion::logical_expr::{Documentation, ScalarUDF};

use super::allowed::windows;
use super::library::LIBRARY;
use super::native::SECTIONS;
use super::spellings::{ALIASES, DIALECT_FUNCTIONS, UNSUPPORTED};
use crate::session::unnest::UNNEST_ELEMENT;

/// Functions that have no description in their code. A line is `## section` or `usage: text`.
const DESCRIPTIONS: &str = include_str!("descriptions.txt");

const INTRODUCTION: &str = "# SQL functions

These functions are available in `tagma sql` and in tag SQL. [SQL](sql.md) describes operators and
differences from other dialects. Names ignore case, and brackets mark optional arguments. A `time`
argument is a date, a timestamp, or a string that contains one. Descriptions of DataFusion's
functions are from its documentation (Apache License 2.0).

This page is generated: run `UPDATE_DOCS=1 cargo xtask test unit` after changing a function.
";

/// The section, usage and text of each line of a table with `## section` headings.
fn lines(table: &'static str, separator: &str) -> Vec<[&'static str; 3]> {
    let (mut section, mut lines) = ("", Vec::new());
    for line in table.lines() {
        if let Some(heading) = line.strip_prefix("## ") {
            section = heading;
        } else if let Some((usage, text)) = line.split_once(separator) {
            lines.extend((!line.starts_with('#')).then_some([section, usage, text]));
        }
    }
    lines
}

fn name_of(usage: &str) -> &str {
    usage.split('(').next().unwrap_or(usage)
}

fn described(name: &str) -> Option<&'static str> {
    let mut usages = DESCRIPTIONS
        .lines()
        .filter_map(|line| line.split_once(": "));
    usages.find_map(|(usage, _)| (name_of(usage) == name).then_some(usage))
}

/// The first line of a library's syntax example.
fn syntax(documentation: &Documentation) -> &str {
    documentation
        .syntax_example
        .trim()
        .lines()
        .next()
        .unwrap_or_default()
}

/// How to call a library function.
pub(super) fn usage<'f>(name: &str, function: &'f ScalarUDF) -> &'f str {
    let known = described(name).or_else(|| described(function.name()));
    known
        .or(function.documentation().map(syntax))
        .unwrap_or("other arguments")
}

/// The rows of each section, in order of their usage.
#[derive(Default)]
struct Sections(BTreeMap<&'static str, BTreeMap<String, String>>);

impl Sections {
    fn add(&mut self, section: &'static str, usage: &str, text: &str) {
        self.0
            .entry(section)
            .or_default()
            .insert(usage.to_owned(), text.to_owned());
    }

    fn add_documented(&mut self, documentation: &Documentation, aliases: &[&str]) {
        let section = match documentation.doc_section.label {
            "Array Functions" => "Arrays",
            "Conditional Functions" => "Conditions",
            "Hashing Functions" => "Hashes",
            "Map Functions" | "Struct Functions" | "Other Functions" => "Maps and structs",
            "Math Functions" => "Math",
            "Time and Date Functions" => "Dates and times",
            "Ranking Functions" | "Analytical Functions" => "Window functions",
            _ => "Strings",
        };
        let words: Vec<&str> = documentation.description.split_whitespace().collect();
        let description = words.join(" ");
        let sentence = description.split(". ").next().unwrap_or_default();
        let text = format!(
            "{}.{}",
            without_links(sentence).trim_end_matches('.'),
            also(aliases)
        );
        self.add(section, syntax(documentation), &text);
    }
}

/// `text` with the labels of its Markdown links, whose targets are in DataFusion's manual.
fn without_links(text: &str) -> String {
    let mut text = text.to_owned();
    while let Some((before, after)) = text.split_once("](")
        && let Some((start, label)) = before.rsplit_once('[')
    {
        let rest = after.split_once(')').map_or("", |(_, rest)| rest);
        text = format!("{start}{label}{rest}");
    }
    text
}

fn also(aliases: &[&str]) -> String {
    if aliases.is_empty() {
        return String::new();
    }
    format!(" Also `{}`.", aliases.join("`, `"))
}

/// The other names by which a library function is called.
fn aliases_of(function: &ScalarUDF) -> Vec<&str> {
    let is_own = |alias: &&str| {
        let entry = LIBRARY.get(*alias);
        *alias != function.name() && entry.is_some_and(|entry| *entry.function == *function)
    };
    function
        .aliases()
        .iter()
        .map(String::as_str)
        .filter(is_own)
        .collect()
}

fn sections() -> Sections {
    let mut sections = Sections::default();
    for [section, usage, text] in lines(DESCRIPTIONS, ": ") {
        let entry = LIBRARY
            .get(name_of(usage))
            .filter(|entry| entry.function.name() == name_of(usage));
        let aliases = entry
            .map(|entry| aliases_of(&entry.function))
            .unwrap_or_default();
        sections.add(section, usage, &format!("{text}{}", also(&aliases)));
    }
    for (section, forms) in SECTIONS {
        for form in forms {
            sections.add(section, form.signature, form.about);
        }
    }
    // The guard redefines some names, and the list of spellings describes them.
    let spellings = lines(ALIASES, " = ");
    let is_spelling = |name: &str| spellings.iter().any(|[_, usage, _]| name_of(usage) == name);
    for (name, entry) in LIBRARY.iter() {
        let is_primary = name == entry.function.name() && name != UNNEST_ELEMENT;
        if let Some(documentation) = entry.function.documentation()
            && is_primary
            && described(name).is_none()
            && !is_spelling(name)
        {
            sections.add_documented(documentation, &aliases_of(&entry.function));
        }
    }
    let with_lambdas = SessionStateDefaults::default_higher_order_functions();
    let windows = windows();
    let others = with_lambdas.iter().map(|function| function.documentation());
    for documentation in others
        .chain(windows.iter().map(|function| function.documentation()))
        .flatten()
    {
        sections.add_documented(documentation, &[]);
    }
    sections
}

fn row(first: &str, second: &str) -> String {
    format!(
        "| {} | {} |\n",
        first.replace('|', "\\|"),
        second.replace('|', "\\|")
    )
}

/// A table of aliases as one Markdown table per section.
fn meanings(aliases: &'static str) -> String {
    let (mut tables, mut last) = (String::new(), "");
    for [section, usage, sql] in lines(aliases, " = ") {
        if std::mem::replace(&mut last, section) != section {
            tables += &format!("\n| {section} | Meaning |\n| --- | --- |\n");
        }
        tables += &row(&format!("`{usage}`"), &format!("`{sql}`"));
    }
    tables
}

/// The function reference, in Markdown.
pub fn function_reference() -> String {
    let mut page = INTRODUCTION.to_owned();
    for (section, rows) in sections().0 {
        page += &format!("\n## {section}\n\n| Function | Result |\n| --- | --- |\n");
        page.extend(
            rows.iter()
                .map(|(usage, text)| row(&format!("`{usage}`"), text)),
        );
    }
    page += "\n## Other spellings\n\n\
             These names of Spark, Hive, MySQL, ClickHouse and DuckDB stand for other SQL.\n";
    page += &meanings(ALIASES);
    page += "\n## Functions in a dialect\n\n\
             With a [dialect](sql.md#dialects), these calls stand for other SQL. Other numbers of\n\
             arguments are rejected.\n";
    page.extend(DIALECT_FUNCTIONS.map(meanings));
    page += "\n## Not supported\n\n| Function | Reason or alternative |\n| --- | --- |\n";
    for [_, names, reason] in lines(UNSUPPORTED, ": ") {
        page += &row(&format!("`{}`", names.replace(' ', "`, `")), reason);
    }
    page
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::session::{aggregate_names, scalar_names, window_names};

    #[test]
    fn the_page_is_current_and_describes_exactly_the_functions_that_exist() {
        let page = function_reference();
        let path = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../../docs/reference/sql-functions.md"
        );
        if std::env::var_os("UPDATE_DOCS").is_some() {
            std::fs::write(path, &page).expect("the page is written");
        }
        let stored = std::fs::read_to_string(path).expect("the page exists");
        assert!(stored == page, "run this test with UPDATE_DOCS=1");
        let names = [scalar_names(), aggregate_names(), window_names()].concat();
        let is_listed =
            |name: &str| page.contains(&format!("`{name}(")) || page.contains(&format!("`{name}`"));
        let missing = names
            .iter()
            .filter(|name| *name != UNNEST_ELEMENT && !is_listed(name));
        assert_eq!(missing.collect::<Vec<_>>(), Vec::<&String>::new());
        for [_, usage, _] in lines(DESCRIPTIONS, ": ") {
            assert!(names.iter().any(|name| name == name_of(usage)), "{usage}");
        }
    }
}
