//! Where the values of a tag come from, and their kind: `sql`, `rules`, `source` or a form.

use super::{fields::Fields, form::FORM_KEYS, value::value_of};
use crate::{
    diagnostic::Diagnostic,
    limits::TAG_RULES_MAX,
    message,
    schema::{ColumnType, Name, TableSchema, TagForm, TagKind, TagRule, TagSource},
    segment::parse,
    sql_text::SqlDialect,
    value::Value,
};

const KEYS: [&str; 3] = ["sql", "rules", "source"];

const RULES_HINT: &str = "each rule has the form {when: condition, value: value}";

/// The definition of a tag's values: SQL with the source or form it was derived from, or rules.
#[derive(Debug, Default)]
pub(super) struct Origin {
    pub(super) sql: String,
    pub(super) source: Option<TagSource>,
    pub(super) rules: Vec<TagRule>,
    pub(super) form: Option<Box<TagForm>>,
}

/// The keys that can define a tag's values, for messages.
fn all_keys() -> String {
    format!("`{}`, `{}`", KEYS.join("`, `"), FORM_KEYS.join("`, `"))
}

fn type_of(tables: &[TableSchema], table: &Name, column: &Name) -> Option<ColumnType> {
    let mut named = tables.iter().filter(|known| known.name == *table);
    named.find_map(|known| known.queried_type(column))
}

impl Fields<'_> {
    /// Reads or infers the kind, and reads the one key that defines the values. Either result is
    /// `None` if it has an error, which is recorded.
    pub(super) fn origin(&mut self, tables: &[TableSchema]) -> (Option<TagKind>, Option<Origin>) {
        let keys = KEYS.into_iter().chain(FORM_KEYS);
        let given: Vec<&str> = keys.filter(|key| self.has(key)).collect();
        let is_inferred =
            !self.has("kind") && !matches!(given.first(), None | Some(&("sql" | "rules")));
        let mut kind = if is_inferred { None } else { self.tag_kind() };
        if let [first, second, ..] = given.as_slice() {
            let problem = format!("`{second}` cannot be combined with `{first}`");
            let hint = format!("keep only one of {}", all_keys());
            self.fault(self.line_of(second), problem, &hint);
        }
        if given.is_empty() {
            let hint = format!("define the tag's values with one of {}", all_keys());
            self.fault(self.first_line(), "the key `sql` is missing", &hint);
        }
        let line = self.line_of(given.first().copied().unwrap_or_default());
        let (sql, source) = (self.sql(), self.source());
        let (rules, form) = (self.rules(kind), self.form(tables));
        if is_inferred {
            kind = self.inferred_kind(source.as_ref(), form.as_ref(), tables, line);
        }
        let origin = match given.as_slice() {
            ["sql"] => sql.map(|sql| Origin {
                sql,
                ..Origin::default()
            }),
            ["source"] => source.map(|source| Origin {
                sql: source.sql(),
                source: Some(source),
                ..Origin::default()
            }),
            ["rules"] => (!rules.is_empty()).then(|| Origin {
                rules,
                ..Origin::default()
            }),
            [_] => form
                .zip(kind)
                .and_then(|(form, kind)| self.derived(form, kind, line)),
            _ => None,
        };
        (kind, origin)
    }

    fn inferred_kind(
        &mut self,
        source: Option<&TagSource>,
        form: Option<&TagForm>,
        tables: &[TableSchema],
        line: u32,
    ) -> Option<TagKind> {
        let inferred = match source {
            Some(source) => {
                let kind = type_of(tables, &source.table, &source.column);
                kind.map(ColumnType::tag_kind).ok_or_else(|| source.clone())
            }
            None => form?.inferred_kind(tables),
        };
        if let Err(TagSource { table, column }) = &inferred {
            let problem =
                format!("cannot infer the tag's kind: no column `{table}.{column}` is declared");
            self.fault(line, problem, "correct the name, or set `kind`");
            self.diagnose(Diagnostic::unknown("column", column, None::<&str>));
        }
        inferred.ok()
    }

    /// Checks a form against the tag's kind, and derives its SQL.
    fn derived(&mut self, form: TagForm, kind: TagKind, line: u32) -> Option<Origin> {
        let key = form.key();
        if let Err(expected) = form.check_kind(kind) {
            let problem = format!("this `{key}` does not give values of kind {kind}");
            self.fault(line, problem, &format!("expected the kind {expected}"));
            return None;
        }
        match form.sql(kind) {
            Ok(sql) => Some(Origin {
                sql,
                form: Some(Box::new(form)),
                ..Origin::default()
            }),
            Err(problem) => {
                self.fault(line, format!("`{key}`: `where`: {problem}"), "");
                None
            }
        }
    }

    /// Reads `sql` and `dialect`. The result starts with the declaration of the dialect if there is
    /// one, which may also be written in the SQL itself.
    fn sql(&mut self) -> Option<String> {
        let (has_sql, text) = (self.has("sql"), self.text("sql"));
        let line = self.line_of("dialect");
        let names = SqlDialect::ALL.map(|dialect| (dialect.name(), dialect));
        let dialect = self.choice("dialect", &names);
        if dialect.is_some() && !has_sql {
            self.fault(line, "`dialect` applies only to `sql`", "remove it");
        }
        let (text, line) = text?;
        let (declared, sql) = SqlDialect::split(&text);
        let sql = sql.trim_start();
        if dialect.zip(declared).is_some_and(|(key, set)| key != set) {
            let problem = "`sql` declares another dialect than `dialect`";
            self.fault(line, problem, "keep only one of them");
        }
        if sql.is_empty() {
            let hint = "expected SELECT oneid, … AS value FROM …";
            self.fault(
                line,
                message!("missing_key", "`sql` is empty", key = "sql"),
                hint,
            );
        }
        let dialect = dialect.or(declared);
        Some(dialect.map_or_else(|| sql.to_owned(), |dialect| dialect.declare(sql)))
    }

    /// Reads `source`, which is written as `table.column`.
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
            let problem = message!(
                "too_many_rules",
                "the tag has {count} rules, the limit is {limit}",
                count = rules.len(),
                limit = TAG_RULES_MAX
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
                self.diagnose(error.diagnostic());
                None
            }
        }
    }

    /// Reads a rule's `value`. For a set tag, it may be one string or a list.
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
                    self.diagnose(Diagnostic::invalid_value("value", &text).with("type", kind));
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
