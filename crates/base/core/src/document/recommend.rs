//! The keys of `recommend` in a `tag:` document.

use super::{fields::Fields, form::TOP_MAX};
use crate::{
    message,
    schema::{Name, ReasonTexts, RecommendForm, RecommendOptions},
};

const TAGS_MAX: usize = 20;

const REASONS_HINT: &str =
    "for example {purchase: '{item} goes well with {because}', default: 'Try {item}'}";

impl Fields<'_> {
    pub(super) fn recommend(&mut self) -> Option<RecommendForm> {
        let column = self.required_name("column");
        let only = self.one_or_more("only").into_iter();
        let options = RecommendOptions {
            top: self.count("top", 1, TOP_MAX).unwrap_or(1),
            tags: self.model_tags(),
            only: only.map(|(item, _)| item).collect(),
            include_bought: self.flag("include_bought").is_some_and(|(flag, _)| flag),
            reasons: self.record("reasons", REASONS_HINT, |fields| fields.reason_texts()),
        };
        let separator = self.untrimmed("separator");
        Some(RecommendForm {
            column: column?,
            separator,
            options,
        })
    }

    fn model_tags(&mut self) -> Vec<Name> {
        let (mut tags, line) = (Vec::new(), self.line_of("tags"));
        for (text, line) in self.one_or_more("tags") {
            let name = self.name(&text, line).filter(|name| !tags.contains(name));
            tags.extend(name);
        }
        if tags.len() > TAGS_MAX {
            self.fault(
                line,
                message!(
                    "too_many_tags",
                    "`tags` can list at most {limit} tags",
                    limit = TAGS_MAX
                ),
                "",
            );
        }
        tags
    }

    fn reason_texts(&mut self) -> Option<ReasonTexts> {
        self.require("purchase");
        self.require("default");
        let purchase = self.reason_text("purchase", &["{item}", "{because}"]);
        let tag = self.reason_text("tag", &["{item}", "{because}", "{tag}"]);
        let default = self.reason_text("default", &["{item}"]);
        Some(ReasonTexts {
            purchase: purchase?,
            tag,
            default: default?,
        })
    }

    /// Reads the text of a recommendation's reason. Braces outside `placeholders` are rejected,
    /// since a mistyped placeholder would reach customers.
    fn reason_text(&mut self, key: &'static str, placeholders: &[&str]) -> Option<String> {
        let (text, line) = self.text(key)?;
        let known = placeholders.iter();
        let rest = known.fold(text.clone(), |rest, known| rest.replace(*known, " "));
        if text.is_empty() || rest.contains(['{', '}']) {
            let hint = format!("write a text with only {}", placeholders.join(", "));
            let problem = message!(
                "invalid_reason_text",
                "`{key}` is empty or has an unknown placeholder",
                key
            );
            self.fault(line, problem, &hint);
        }
        Some(text)
    }
}
