//! Reads the keys of a document one by one. Errors are collected, and reading continues.

use std::collections::BTreeMap;

use super::{
    error::Fault,
    yaml::{Content, Entry, Yaml, boolean, is_null},
};
use crate::{
    Message, diagnostic::Diagnostic, limits::NAME_BYTES_MAX, message, schema::Name,
    segment::nearest, time::zone,
};

/// The keys of one document that have not been read yet.
pub(super) struct Fields<'a> {
    number: u32,
    line: u32,
    entries: BTreeMap<String, Entry>,
    /// The prefix of error messages, which names the part of the document.
    part: String,
    /// The keys requested so far, which are suggested for an unknown key.
    known: Vec<&'static str>,
    faults: &'a mut Vec<Fault>,
}

impl<'a> Fields<'a> {
    pub(super) fn new(
        number: u32,
        line: u32,
        entries: Vec<Entry>,
        faults: &'a mut Vec<Fault>,
    ) -> Self {
        let entries = entries.into_iter().map(|entry| (entry.key.clone(), entry));
        Self {
            number,
            line,
            entries: entries.collect(),
            part: String::new(),
            known: Vec::new(),
            faults,
        }
    }

    /// Records an error at `line`. An empty `hint` is omitted.
    pub(super) fn fault(&mut self, line: u32, problem: impl Into<Message>, hint: &str) {
        let Message {
            text: problem,
            diagnostic,
        } = problem.into();
        self.faults.push(Fault {
            document: self.number,
            line,
            problem: format!("{}{problem}", self.part),
            hint: (!hint.is_empty()).then(|| hint.to_owned()),
            diagnostic: (!diagnostic.is_empty()).then_some(*diagnostic),
        });
    }

    /// Attaches the translatable message to the most recently recorded error.
    pub(super) fn diagnose(&mut self, diagnostic: Diagnostic) {
        if let Some(fault) = self.faults.last_mut() {
            fault.diagnostic = Some(diagnostic);
        }
    }

    /// The line on which the document begins.
    pub(super) fn first_line(&self) -> u32 {
        self.line
    }

    /// The line of an unread key, or the document's first line if the key is absent.
    pub(super) fn line_of(&self, key: &str) -> u32 {
        self.entries.get(key).map_or(self.line, |entry| entry.line)
    }

    /// Whether `key` is present and not read yet.
    pub(super) fn has(&self, key: &str) -> bool {
        self.entries.contains_key(key)
    }

    /// Reads a non-empty list of maps, each with `read`. Errors call each map `part`.
    pub(super) fn records<T>(
        &mut self,
        key: &'static str,
        (part, hint): (&str, &str),
        mut read: impl FnMut(&mut Fields<'_>) -> Option<T>,
    ) -> Vec<T> {
        let Some(entry) = self.take(key) else {
            return Vec::new();
        };
        let items = match entry.value.content {
            Content::List(items) if !items.is_empty() => items,
            _ => {
                self.fault(
                    entry.line,
                    message!(
                        "missing_key",
                        "`{key}` must be a non-empty list of maps",
                        key
                    ),
                    hint,
                );
                return Vec::new();
            }
        };
        let mut found = Vec::with_capacity(items.len());
        for (number, item) in (1..).zip(items) {
            let Content::Map(entries) = item.content else {
                self.fault(item.line, format!("{part} {number} must be a map"), hint);
                continue;
            };
            let mut fields = Fields::new(self.number, item.line, entries, self.faults);
            fields.part = format!("{part} {number}: ");
            found.extend(read(&mut fields));
            fields.finish();
        }
        found
    }

    /// Reads a nested map with `read`. A missing key is not an error.
    pub(super) fn record<T>(
        &mut self,
        key: &'static str,
        hint: &str,
        read: impl FnOnce(&mut Fields<'_>) -> Option<T>,
    ) -> Option<T> {
        let entry = self.take(key)?;
        let Content::Map(entries) = entry.value.content else {
            self.fault(entry.line, format!("`{key}` must be a map"), hint);
            return None;
        };
        let mut fields = Fields::new(self.number, entry.line, entries, self.faults);
        fields.part = format!("{}`{key}`: ", self.part);
        let found = read(&mut fields);
        fields.finish();
        found
    }

    /// Records an error unless `key` is present and not read yet.
    pub(super) fn require(&mut self, key: &str) {
        if !self.has(key) {
            self.absent(key);
        }
    }

    /// Reads one string or a list of strings, with their lines.
    pub(super) fn one_or_more(&mut self, key: &'static str) -> Vec<(String, u32)> {
        let is_list = |entry: &Entry| matches!(entry.value.content, Content::List(_));
        match self.entries.get(key).is_some_and(is_list) {
            true => self.lines(key),
            false => self.text(key).into_iter().collect(),
        }
    }

    /// Removes a key that the document cannot have. Returns its line if it was there.
    pub(super) fn discard(&mut self, key: &str) -> Option<u32> {
        self.entries.remove(key).map(|entry| entry.line)
    }

    fn take(&mut self, key: &'static str) -> Option<Entry> {
        self.known.push(key);
        self.entries.remove(key)
    }

    fn absent(&mut self, key: &str) {
        let problem = message!("missing_key", "the key `{key}` is missing", key);
        self.fault(self.line, problem, "");
    }

    /// Reads a string, with the line of its key. A missing key is not an error.
    pub(super) fn text(&mut self, key: &'static str) -> Option<(String, u32)> {
        let entry = self.take(key)?;
        let text = self.scalar(&entry.value, &format!("`{key}`"))?;
        Some((text, entry.line))
    }

    pub(super) fn required_text(&mut self, key: &'static str) -> Option<(String, u32)> {
        let there = self.entries.contains_key(key);
        let text = self.text(key);
        if !there {
            self.absent(key);
        }
        text
    }

    /// Reads a string without trimming its leading and trailing spaces.
    pub(super) fn untrimmed(&mut self, key: &'static str) -> Option<String> {
        let entry = self.take(key)?;
        let trimmed = self.scalar(&entry.value, &format!("`{key}`"))?;
        match entry.value.content {
            Content::Scalar(text, _) => Some(text),
            _ => Some(trimmed),
        }
    }

    /// Reads a string without its line. A null `description`, `owner` or `category` is ignored.
    pub(super) fn words(&mut self, key: &'static str) -> Option<String> {
        // An empty key that affects results, such as `where`, stays an error.
        if ["description", "owner", "category"].contains(&key)
            && let Some(Content::Scalar(text, true)) =
                self.entries.get(key).map(|entry| &entry.value.content)
            && is_null(text)
        {
            self.entries.remove(key);
        }
        self.text(key).map(|(text, _)| text)
    }

    fn scalar(&mut self, value: &Yaml, what: &str) -> Option<String> {
        match &value.content {
            Content::Scalar(text, plain) if !(*plain && is_null(text)) => {
                return Some(text.trim().to_owned());
            }
            Content::Scalar(..) => {
                let hint = "remove the key, or quote the value";
                self.fault(value.line, format!("{what} has no value"), hint);
            }
            Content::List(_) | Content::Map(_) => {
                let problem = format!("{what} must be a single value, not a list or map");
                self.fault(value.line, problem, "");
            }
        }
        None
    }

    /// Reads a name from a required key.
    pub(super) fn required_name(&mut self, key: &'static str) -> Option<Name> {
        let (text, line) = self.required_text(key)?;
        self.name(&text, line)
    }

    /// Reads a name, with its line, from an optional key.
    pub(super) fn optional_name(&mut self, key: &'static str) -> Option<(Name, u32)> {
        let (text, line) = self.text(key)?;
        self.name(&text, line).map(|name| (name, line))
    }

    /// Parses `text` as a name, or records an error.
    pub(super) fn name(&mut self, text: &str, line: u32) -> Option<Name> {
        match Name::new(text) {
            Ok(name) => Some(name),
            Err(error) => {
                self.fault(line, error.to_string(), "");
                self.diagnose(Diagnostic::new("invalid_name").with("limit", NAME_BYTES_MAX));
                None
            }
        }
    }

    /// Reads an integer from `least` to `most`, inclusive.
    pub(super) fn count(&mut self, key: &'static str, least: u32, most: u32) -> Option<u32> {
        let (text, line) = self.text(key)?;
        match text.parse::<u32>() {
            Ok(value) if (least..=most).contains(&value) => Some(value),
            _ => {
                let problem = format!("invalid value `{text}` for `{key}`");
                self.fault(
                    line,
                    problem,
                    &format!("expected an integer from {least} to {most}"),
                );
                let diagnostic = Diagnostic::new("out_of_range").with("key", key);
                self.diagnose(diagnostic.with("min", least).with("max", most));
                None
            }
        }
    }

    /// Reads a boolean, such as `true`, `no` or `on`, with the line of its key.
    pub(super) fn flag(&mut self, key: &'static str) -> Option<(bool, u32)> {
        let (text, line) = self.text(key)?;
        match boolean(&text) {
            Some(flag) => Some((flag, line)),
            None => {
                self.fault(
                    line,
                    message!(
                        "invalid_value",
                        "invalid value `{value}` for `{key}`",
                        value = text,
                        key
                    ),
                    "expected true or false",
                );
                None
            }
        }
    }

    /// Reads one of the words in `choices`, ignoring ASCII case, and returns its value.
    pub(super) fn choice<T: Copy>(
        &mut self,
        key: &'static str,
        choices: &[(&'static str, T)],
    ) -> Option<T> {
        let (text, line) = self.text(key)?;
        if let Some((_, value)) = choices
            .iter()
            .find(|(word, _)| word.eq_ignore_ascii_case(&text))
        {
            return Some(*value);
        }
        let words: Vec<&str> = choices.iter().map(|(word, _)| *word).collect();
        let hint = match nearest(&text, words.iter().copied()) {
            Some(near) => format!("did you mean `{near}`?"),
            None => format!("expected one of {}", words.join(", ")),
        };
        self.fault(line, format!("invalid value `{text}` for `{key}`"), &hint);
        self.diagnose(Diagnostic::invalid_value(key, &text));
        None
    }

    /// Reads the name of a time zone, and records an error if it is unknown.
    pub(super) fn timezone(&mut self, key: &'static str) -> Option<String> {
        let (text, line) = self.text(key)?;
        match zone(&text) {
            Ok(_) => Some(text),
            Err(error) => {
                self.fault(line, error.to_string(), "");
                self.diagnose(Diagnostic::invalid_value(key, &text));
                None
            }
        }
    }

    /// Reads a list of strings.
    pub(super) fn texts(&mut self, key: &'static str) -> Vec<String> {
        let items = self.lines(key).into_iter();
        items.map(|(text, _)| text).collect()
    }

    /// Reads a list of strings, with their lines.
    pub(super) fn lines(&mut self, key: &'static str) -> Vec<(String, u32)> {
        let Some(entry) = self.take(key) else {
            return Vec::new();
        };
        // Accept a scalar as one item only without separators: `a, b` could be one item or two.
        if let Content::Scalar(text, _) = &entry.value.content
            && !is_null(text)
            && !text.contains([',', '，', '、', ';', ' ', '\n'])
        {
            return vec![(text.clone(), entry.line)];
        }
        let Content::List(items) = &entry.value.content else {
            let problem = format!("`{key}` must be a list");
            self.fault(entry.line, problem, "for example [a, b]");
            return Vec::new();
        };
        let what = format!("an item of `{key}`");
        items
            .iter()
            .filter_map(|item| Some((self.scalar(item, &what)?, item.line)))
            .collect()
    }

    /// Reads one value or a list of values, with their lines. The items of a list are not trimmed,
    /// and an unquoted null among them is `None`.
    pub(super) fn exact_values(&mut self, key: &'static str) -> Vec<(Option<String>, u32)> {
        let Some(entry) = self.take(key) else {
            return Vec::new();
        };
        let Content::List(items) = entry.value.content else {
            let text = self.scalar(&entry.value, &format!("`{key}`"));
            return Vec::from_iter(text.map(|text| (Some(text), entry.line)));
        };
        let mut values = Vec::new();
        for Yaml { line, content } in items {
            match content {
                Content::Scalar(text, true) if is_null(&text) => values.push((None, line)),
                Content::Scalar(text, _) => values.push((Some(text), line)),
                _ => self.fault(line, format!("`{key}` must list single values"), ""),
            }
        }
        values
    }

    /// Reads a map of strings in written order, with the lines of its keys.
    pub(super) fn map(&mut self, key: &'static str) -> Option<Vec<(String, String, u32)>> {
        self.map_like(key, "for example {a: b, c: d}")
    }

    /// As [`Fields::map`], with the hint to show if the value is not a map.
    pub(super) fn map_like(
        &mut self,
        key: &'static str,
        hint: &str,
    ) -> Option<Vec<(String, String, u32)>> {
        let entry = self.take(key)?;
        self.pairs(key, &entry, hint)
    }

    fn pairs(
        &mut self,
        key: &str,
        entry: &Entry,
        hint: &str,
    ) -> Option<Vec<(String, String, u32)>> {
        let Content::Map(entries) = &entry.value.content else {
            let problem = format!("`{key}` must be a map");
            self.fault(entry.line, problem, hint);
            return None;
        };
        let mut pairs = Vec::with_capacity(entries.len());
        for inner in entries {
            let what = format!("`{key}.{}`", inner.key);
            if let Some(text) = self.scalar(&inner.value, &what) {
                pairs.push((inner.key.clone(), text, inner.line));
            }
        }
        Some(pairs)
    }

    /// Reads `display`: display names by language code.
    pub(super) fn display(&mut self) -> BTreeMap<String, String> {
        let given = self.map("display").unwrap_or_default();
        self.by_language("display", given)
    }

    /// Reads a map from keys to display names by language code, with the line of each key.
    pub(super) fn displays(
        &mut self,
        key: &'static str,
    ) -> Vec<(String, BTreeMap<String, String>, u32)> {
        const HINT: &str = "for example {amount: {zh: 金额, en: Amount}}";
        let Some(entry) = self.take(key) else {
            return Vec::new();
        };
        let Content::Map(entries) = entry.value.content else {
            self.fault(entry.line, format!("`{key}` must be a map"), HINT);
            return Vec::new();
        };
        let mut found = Vec::with_capacity(entries.len());
        for inner in entries {
            let path = format!("{key}.{}", inner.key);
            let given = self.pairs(&path, &inner, HINT).unwrap_or_default();
            let names = self.by_language(&path, given);
            if !names.is_empty() {
                found.push((inner.key, names, inner.line));
            }
        }
        found
    }

    fn by_language(
        &mut self,
        path: &str,
        given: Vec<(String, String, u32)>,
    ) -> BTreeMap<String, String> {
        let mut names = BTreeMap::new();
        for (language, text, line) in given {
            if is_language(&language) && !text.is_empty() {
                names.insert(language, text);
                continue;
            }
            let problem = message!(
                "invalid_display_name",
                "`{path}.{language}` must be a language code with a non-empty display name",
                path,
                language
            );
            self.fault(line, problem, "for example {zh: …, en: …}");
        }
        names
    }

    /// The keys that have not been read yet.
    pub(super) fn remaining(&self) -> impl Iterator<Item = &Entry> {
        self.entries.values()
    }

    /// Records an error for every key that was not read.
    pub(super) fn finish(mut self) {
        let entries = std::mem::take(&mut self.entries);
        for entry in entries.into_values() {
            let hint = match nearest(&entry.key, self.known.iter().copied()) {
                Some(near) => format!("did you mean `{near}`?"),
                None => format!("valid keys are {}", self.known.join(", ")),
            };
            let shown: String = entry.key.chars().take(64).collect();
            self.fault(entry.line, format!("unknown key `{shown}`"), &hint);
        }
    }
}

/// Whether a text is a language code of display names: `zh`, `en`, `zh-Hant`.
pub fn is_language(code: &str) -> bool {
    (2..=16).contains(&code.len()) && code.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-')
}
