//! `template:` documents.

use super::fields::Fields;
use crate::{
    limits::{TEMPLATE_PRIORITY_DEFAULT, TEMPLATE_SECTIONS_MAX},
    message,
    schema::{Name, TemplateDefinition, TemplateSection},
    segment::{Expr, parse},
};

/// Maximum value of `priority`.
const PRIORITY_MAX: u32 = 1_000_000;

const SECTIONS_HINT: &str =
    "each section has the form {heading: text, tags: [a], tables: [b], segments: [c]}";

/// Reads the document. Errors are recorded in `fields`, and may make the result `None`.
pub(super) fn template(fields: &mut Fields<'_>) -> Option<TemplateDefinition> {
    let name = fields.required_name("template");
    let priority = fields.count("priority", 1, PRIORITY_MAX);
    let condition = condition(fields);
    let display = fields.display();
    let owner = fields.words("owner");
    let description = fields.words("description");
    let sections = sections(fields);
    let (when, expr) = condition?;
    Some(TemplateDefinition {
        name: name?,
        priority: priority.unwrap_or(TEMPLATE_PRIORITY_DEFAULT),
        when,
        expr,
        display,
        owner,
        description,
        sections: sections?,
    })
}

/// Reads `when` as text and as an expression. Without it, the template matches all people.
fn condition(fields: &mut Fields<'_>) -> Option<(Option<String>, Expr)> {
    let is_there = fields.has("when");
    let Some((text, line)) = fields.text("when") else {
        return (!is_there).then_some((None, Expr::All));
    };
    match parse(&text) {
        Ok(expr) => Some((Some(text), expr)),
        Err(error) => {
            fields.fault(line, format!("`when`: {error}"), "");
            fields.diagnose(error.diagnostic());
            None
        }
    }
}

fn sections(fields: &mut Fields<'_>) -> Option<Vec<TemplateSection>> {
    let (is_there, line) = (fields.has("sections"), fields.line_of("sections"));
    if !is_there {
        fields.fault(line, "the key `sections` is missing", SECTIONS_HINT);
    }
    let sections = fields.records("sections", ("section", SECTIONS_HINT), section);
    if sections.len() > TEMPLATE_SECTIONS_MAX {
        let problem = message!(
            "too_many_sections",
            "the template has {count} sections, the limit is {limit}",
            count = sections.len(),
            limit = TEMPLATE_SECTIONS_MAX
        );
        fields.fault(line, problem, "");
    }
    (!sections.is_empty()).then_some(sections)
}

fn section(fields: &mut Fields<'_>) -> Option<TemplateSection> {
    let heading = fields.required_text("heading");
    let tags = names(fields, "tags");
    let tables = names(fields, "tables");
    let segments = names(fields, "segments");
    if tags.is_empty() && tables.is_empty() && segments.is_empty() {
        let line = fields.first_line();
        fields.fault(
            line,
            message!("empty_section", "the section is empty"),
            "add `tags`, `tables` or `segments`",
        );
    }
    let (heading, _) = heading?;
    Some(TemplateSection {
        heading,
        tags,
        tables,
        segments,
    })
}

fn names(fields: &mut Fields<'_>, key: &'static str) -> Vec<Name> {
    let given = fields.lines(key).into_iter();
    let names = given.filter_map(|(text, line)| fields.name(&text, line));
    names.collect()
}
