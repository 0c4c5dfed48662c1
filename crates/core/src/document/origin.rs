//! Where the values of a tag come from: `sql`, `rules` or `source` of a `tag:` document.

use super::{fields::Fields, value::value_of};
use crate::{
    limits::TAG_RULES_MAX,
    schema::{Name, TagKind, TagRule, TagSource},
    segment::parse,
    value::Value,
};

const KEYS: [&str; 3] = ["sql", "rules", "source"];

const RULES_HINT: &str = "each rule has the form {when: condition, value: value}";

/// SQL, and what it was made of; or rules.
#[derive(Debug, Default)]
pub(super) struct Origin {
    pub(super) sql: String,
    pub(super) source: Option<TagSource>,
    pub(super) rules: Vec<TagRule>,
}

impl Fields<'_> {
    /// Reads the one key that is there; `None` where something is wrong, which is noted.
    pub(super) fn origin(&mut self, kind: Option<TagKind>) -> Option<Origin> {
        let given: Vec<&str> = KEYS.into_iter().filter(|key| self.has(key)).collect();
        if let [first, second, ..] = given.as_slice() {
            let problem = format!("`{second}` cannot be combined with `{first}`");
            let hint = "keep only one of `sql`, `rules` and `source`";
            self.fault(self.line_of(second), problem, hint);
        }
        if given.is_empty() {
            let hint = "define the tag's values with `sql`, `rules` or `source`";
            self.fault(self.first_line(), "the key `sql` is missing", hint);
        }
        let sql = self.sql();
        let source = self.source();
        let rules = self.rules(kind);
        match given.as_slice() {
            ["sql"] => Some(Origin {
                sql: sql?,
                ..Origin::default()
            }),
            ["source"] => source.map(|source| Origin {
                sql: source.sql(),
                source: Some(source),
                rules: Vec::new(),
            }),
            ["rules"] if !rules.is_empty() => Some(Origin {
                rules,
                ..Origin::default()
            }),
            _ => None,
        }
    }

    fn sql(&mut self) -> Option<String> {
        let (sql, line) = self.text("sql")?;
        if sql.is_empty() {
            let hint = "expected SELECT oneid, … AS value FROM …";
            self.fault(line, "`sql` is empty", hint);
        }
        Some(sql)
    }

    /// `table.column`.
    fn source(&mut self) -> Option<TagSource> {
        let (text, line) = self.text("source")?;
        let parts = text.split_once('.');
        let names = parts.and_then(|(table, column)| {
            let (table, column) = (Name::new(table).ok()?, Name::new(column).ok()?);
            Some(TagSource { table, column })
        });
        if names.is_none() {
            let hint = "expected table.column, where the table is of kind attributes";
            self.fault(line, format!("invalid value `{text}` for `source`"), hint);
        }
        names
    }

    fn rules(&mut self, kind: Option<TagKind>) -> Vec<TagRule> {
        let line = self.line_of("rules");
        let rules = self.records("rules", ("rule", RULES_HINT), |fields| fields.rule(kind));
        if rules.len() > TAG_RULES_MAX {
            let problem = format!(
                "the tag has {} rules, the limit is {TAG_RULES_MAX}",
                rules.len()
            );
            self.fault(line, problem, "load a reference table and join it in SQL");
        }
        rules
    }

    fn rule(&mut self, kind: Option<TagKind>) -> Option<TagRule> {
        let when = self.required_text("when");
        let value = self.rule_value(kind);
        let (when, line) = when?;
        match parse(&when) {
            Ok(expr) => Some(TagRule {
                when,
                expr,
                value: value?,
                line,
            }),
            Err(error) => {
                self.fault(line, format!("`when`: {error}"), "");
                None
            }
        }
    }

    /// Of a set tag one text or a list of them.
    fn rule_value(&mut self, kind: Option<TagKind>) -> Option<Value> {
        let (is_there, line) = (self.has("value"), self.line_of("value"));
        let given = match kind {
            Some(TagKind::Set) => self.one_or_more("value"),
            _ => self.text("value").into_iter().collect(),
        };
        if !is_there {
            let hint = "every rule needs a value to assign to the people it matches";
            self.fault(line, "the key `value` is missing", hint);
        }
        let kind = kind?;
        let mut values = Vec::with_capacity(given.len());
        for (text, line) in given {
            match value_of(kind, &text) {
                Ok(value) => values.push(value),
                Err(hint) => {
                    let problem = format!("`{text}` is not a valid value for a tag of kind {kind}");
                    self.fault(line, problem, &hint);
                    return None;
                }
            }
        }
        match kind {
            TagKind::Set => set_of(values),
            _ => values.pop(),
        }
    }
}

fn set_of(values: Vec<Value>) -> Option<Value> {
    let texts = values.into_iter().map(|value| value.to_text());
    let mut texts: Vec<String> = texts.collect();
    texts.sort_unstable();
    texts.dedup();
    (!texts.is_empty()).then_some(Value::Set(texts))
}
