//! The key `manual` of a `tag:` document, and the spelling of manual values.

use super::{
    fields::Fields, form::FORM_KEYS, node::Node, origin::Origin, value::value_of,
    write::ToDocument, yaml::Content,
};
use crate::{
    diagnostic::Diagnostic,
    schema::{ManualForm, Name, TagForm, TagKind},
};

const HINT: &str = "expected true, or for example {values: [dry, oily], days: 90}";

const DAYS_MAX: u32 = 36_600;

impl Fields<'_> {
    /// As [`Fields::origin`], for a document that has the key `manual`.
    pub(super) fn manual(&mut self, tag: Option<&Name>) -> (Option<TagKind>, Option<Origin>) {
        let line = self.line_of("manual");
        let others = ["sql", "rules", "source", "on_missing"].into_iter();
        if let Some(other) = others.chain(FORM_KEYS).find(|key| self.has(key)) {
            let problem = format!("`{other}` cannot be combined with `manual`");
            self.fault(self.line_of(other), problem, "remove one of them");
        }
        let kind = if self.has("kind") {
            self.tag_kind()
        } else {
            Some(TagKind::Category)
        };
        let table = tag.map(|tag| format!("{}{tag}", ManualForm::TABLE_PREFIX));
        let table = table.and_then(|table| self.name(&table, line));
        let is_map = self
            .remaining()
            .any(|entry| entry.key == "manual" && matches!(entry.value.content, Content::Map(_)));
        let (mut values, mut days) = (Vec::new(), None);
        if is_map {
            self.record("manual", HINT, |fields| {
                values = fields.texts("values");
                days = fields.count("days", 1, DAYS_MAX);
                Some(())
            });
        } else if self
            .words("manual")
            .and_then(|text| super::yaml::boolean(&text))
            != Some(true)
        {
            self.fault(line, "invalid value for `manual`", HINT);
        }
        let (Some(kind), Some(table)) = (kind, table) else {
            return (kind, None);
        };
        let form = ManualForm {
            table,
            values: self.allowed_values(kind, &values, line),
            days,
        };
        let origin = Origin {
            sql: form.sql(kind),
            form: Some(Box::new(TagForm::Manual(form))),
            ..Origin::default()
        };
        (Some(kind), Some(origin))
    }

    fn allowed_values(&mut self, kind: TagKind, written: &[String], line: u32) -> Vec<String> {
        let mut values = Vec::new();
        for text in written {
            match canonical(kind, text) {
                Ok(value) if values.contains(&value) => {}
                Ok(value) => values.push(value),
                Err(hint) => {
                    let problem = format!("`{text}` is not a valid value for a tag of kind {kind}");
                    self.fault(line, problem, &hint);
                    self.diagnose(Diagnostic::invalid_value("values", text).with("type", kind));
                }
            }
        }
        values
    }
}

fn canonical(kind: TagKind, text: &str) -> Result<String, String> {
    match text.trim() {
        "" => Err("a value must not be empty".to_owned()),
        text => Ok(value_of(kind, text)?.to_text()),
    }
}

impl ManualForm {
    /// The canonical spelling of a value that a user wants to set.
    ///
    /// # Errors
    /// What is expected instead.
    pub fn accept(&self, kind: TagKind, text: &str) -> Result<String, String> {
        let value = canonical(kind, text)?;
        if self.values.is_empty() || self.values.contains(&value) {
            return Ok(value);
        }
        Err(format!("expected one of {}", self.values.join(", ")))
    }
}

impl ToDocument for ManualForm {
    fn to_document(&self) -> Node {
        let mut keys = Vec::new();
        if !self.values.is_empty() {
            let values = self.values.iter().cloned().map(Node::Text);
            keys.push(("values".to_owned(), Node::List(values.collect())));
        }
        let days = self.days.map(Node::Number);
        keys.extend(days.map(|days| ("days".to_owned(), days)));
        if keys.is_empty() {
            Node::Flag(true)
        } else {
            Node::Map(keys)
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::{
        catalog::codec,
        document::{Document, ToDocument, parse_documents},
        schema::TagDefinition,
    };

    fn read(text: &str) -> Result<TagDefinition, String> {
        let found = parse_documents(text, "a.yaml").map_err(|error| error.to_string())?;
        match found.into_iter().next() {
            Some(Document::Tag(tag)) => Ok(tag),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_manual_tag_survives_writing_and_storing() {
        for keys in ["true", "{}", "{values: [1.5, 1.50, 2], days: 7}"] {
            let tag = read(&format!("tag: a\nkind: decimal(4,2)\nmanual: {keys}\n")).unwrap();
            assert_eq!(read(&tag.to_document().to_yaml()).unwrap(), tag);
            let stored: TagDefinition = codec::decode(&codec::encode(&tag), "tag").unwrap();
            assert_eq!(stored, tag);
            let form = tag.manual().unwrap();
            assert_eq!(form.accept(tag.kind, " 1.5 ").unwrap(), "1.50");
            assert_eq!(form.accept(tag.kind, "3").is_ok(), form.values.is_empty());
        }
    }

    #[test]
    fn contradictions_are_named() {
        for (keys, expected) in [
            ("manual: false", "invalid value for `manual`"),
            ("manual: true\nlive: true", "does not apply to a manual tag"),
            ("manual: true\non_missing: keep_last", "`on_missing` cannot"),
            ("kind: int\nmanual: {values: [x]}", "`x` is not a valid"),
        ] {
            let error = read(&format!("tag: a\n{keys}\n")).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }
}
