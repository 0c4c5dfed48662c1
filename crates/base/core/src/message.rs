//! An English text together with its [`Diagnostic`], and the macro that builds both.

use std::{
    fmt::{self, Display},
    ops::Deref,
};

use serde::{Deserialize, Serialize};

use crate::{Diagnostic, catalog::ANALYSIS_LEVEL};

/// Separates the text from the diagnostic in a stored message. JSON never contains it.
const STORED_SEPARATOR: char = '\u{1f}';

/// Builds a [`Message`] from a stable ID, an English template and named arguments.
///
/// The template has only plain `{name}` placeholders, each of which must be listed. An argument
/// that implements [`ToMessage`] is nested, so that a client can translate it too.
///
/// ```
/// use tagma_core::message;
///
/// let value = "abc";
/// let problem = message!("not_a_number", "not a number");
/// let reason = message!("bad_cell", "row {row}: `{value}` is {problem}", row = 7, value, problem);
/// assert_eq!(reason.text, "row 7: `abc` is not a number");
/// assert_eq!(reason.diagnostic.arguments["row"], "7");
/// assert_eq!(reason.diagnostic.nested["problem"].id, "not_a_number");
/// ```
#[macro_export]
macro_rules! message {
    (@value $name:ident) => { $name };
    (@value $name:ident $value:expr) => { $value };
    ($id:literal, $text:literal $(, $name:ident $(= $value:expr)?)* $(,)?) => {{
        #[allow(unused_imports, reason = "only plain arguments use the trait")]
        use $crate::message::PlainArgument as _;
        const TEMPLATE: &$crate::message::Template =
            &$crate::message::Template::new($id, $text, &[$(stringify!($name)),*]);
        let message = TEMPLATE.fill(&[
            $($crate::message::Captured(&$crate::message!(@value $name $($value)?)).argument()),*
        ]);
        message
    }};
}

/// A human-readable error, warning or explanation. A plain string converts to one without an ID.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Message {
    /// The English text.
    pub text: String,
    /// What the text says, for translation.
    #[serde(default, skip_serializing_if = "Diagnostic::is_empty")]
    pub diagnostic: Box<Diagnostic>,
}

impl Message {
    /// A text, such as that of an error type, with its diagnostic.
    pub fn new(text: impl Display, diagnostic: Diagnostic) -> Self {
        Self {
            text: text.to_string(),
            diagnostic: Box::new(diagnostic),
        }
    }

    /// The message that no `kind`, such as `tag`, has this name.
    pub fn unknown(kind: &str, name: &dyn Display) -> Self {
        let diagnostic = Diagnostic::unknown(kind, name, None::<&str>);
        Self::new(format_args!("{kind} `{name}` does not exist"), diagnostic)
    }

    /// Prefixes this message with the definition that it concerns: a `kind`, such as `tag`, and a
    /// name.
    #[must_use]
    pub fn about(self, kind: &str, name: &dyn Display) -> Self {
        message!(
            "in_definition",
            "{kind} `{name}`: {problem}",
            kind,
            name,
            problem = self
        )
    }

    /// Several messages as one, with the ID `list`. A single message is returned as it is.
    pub fn join(messages: &[Self], separator: &str) -> Self {
        if let [only] = messages {
            return only.clone();
        }
        let texts: Vec<&str> = messages.iter().map(|one| one.text.as_str()).collect();
        let mut list = Diagnostic::new("list");
        for (position, message) in messages.iter().enumerate() {
            list.nest(&position.to_string(), message.clone());
        }
        Self::new(texts.join(separator), list)
    }

    /// Encodes the message for a stored string, such as the reason of a dead letter: the text,
    /// U+001F, and the diagnostic as JSON. Only the text is stored if there is no ID, or if the
    /// cluster's feature `level` admits nodes of version 0.2.0, which would display the JSON.
    pub fn to_stored(&self, level: u32) -> String {
        if level < ANALYSIS_LEVEL || self.diagnostic.is_empty() {
            return self.text.clone();
        }
        let json = serde_json::to_string(&self.diagnostic).expect("all keys are strings");
        format!("{}{STORED_SEPARATOR}{json}", self.text)
    }

    /// The inverse of [`Message::to_stored`]. Any other string is a text without an ID.
    pub fn from_stored(stored: &str) -> Self {
        let parts = stored.rsplit_once(STORED_SEPARATOR);
        match parts.map(|(text, json)| (text, serde_json::from_str(json))) {
            Some((text, Ok(diagnostic))) => Self::new(text, diagnostic),
            _ => stored.into(),
        }
    }

    /// Adds an argument that the text does not mention, if it has a value.
    #[must_use]
    pub fn with_optional(mut self, name: &'static str, value: Option<impl Display>) -> Self {
        *self.diagnostic = self.diagnostic.with_optional(name, value);
        self
    }
}

impl Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl Deref for Message {
    type Target = str;

    fn deref(&self) -> &str {
        &self.text
    }
}

impl PartialEq<&str> for Message {
    fn eq(&self, text: &&str) -> bool {
        self.text == *text
    }
}

impl<T: Into<String>> From<T> for Message {
    fn from(text: T) -> Self {
        Self {
            text: text.into(),
            diagnostic: Box::default(),
        }
    }
}

/// A value that keeps its ID when it is an argument of another message.
pub trait ToMessage {
    /// The value's text and diagnostic.
    fn to_message(&self) -> Message;
}

impl ToMessage for Message {
    fn to_message(&self) -> Message {
        self.clone()
    }
}

impl<T: ToMessage + ?Sized> ToMessage for &T {
    fn to_message(&self) -> Message {
        (**self).to_message()
    }
}

impl<T: ToMessage + ?Sized> ToMessage for Box<T> {
    fn to_message(&self) -> Message {
        (**self).to_message()
    }
}

/// The constant part of a [`message!`](crate::message!), so that a call site has little code.
#[doc(hidden)]
#[derive(Debug)]
pub struct Template {
    id: &'static str,
    text: &'static str,
    names: &'static [&'static str],
}

impl Template {
    /// Fails to compile if `text` has a placeholder that is not one of `names`.
    pub const fn new(id: &'static str, text: &'static str, names: &'static [&'static str]) -> Self {
        let mut rest = text.as_bytes();
        while let [first, tail @ ..] = rest {
            rest = match (*first, tail) {
                (b'{', [b'{', after @ ..]) => after,
                (b'{', _) => {
                    assert!(starts_with_name(tail, names), "unlisted placeholder");
                    tail
                }
                _ => tail,
            };
        }
        Self { id, text, names }
    }

    /// The message with `values`, which are in the order of the names.
    pub fn fill(&self, values: &[Argument<'_>]) -> Message {
        let mut diagnostic = Diagnostic::new(self.id);
        for (name, value) in self.names.iter().zip(values) {
            let value = match value {
                Argument::Plain(value) => value.to_string().into(),
                Argument::Nested(value) => value.to_message(),
            };
            diagnostic.nest(name, value);
        }
        let (mut text, mut rest) = (String::new(), self.text);
        while let Some(brace) = rest.find(['{', '}']) {
            let (before, from_brace) = rest.split_at(brace);
            text.push_str(before);
            if from_brace.starts_with("{{") || from_brace.starts_with("}}") {
                text.push_str(&from_brace[..1]);
                rest = &from_brace[2..];
            } else {
                let (name, after) = from_brace[1..].split_once('}').unwrap_or_default();
                text.push_str(diagnostic.arguments.get(name).map_or("", String::as_str));
                rest = after;
            }
        }
        text.push_str(rest);
        let diagnostic = Box::new(diagnostic);
        Message { text, diagnostic }
    }
}

/// Whether `text` starts with one of `names` and a closing brace.
const fn starts_with_name(text: &[u8], mut names: &[&str]) -> bool {
    while let [name, others @ ..] = names {
        let (name, mut same) = (name.as_bytes(), 0);
        while same < name.len() && same < text.len() && name[same] == text[same] {
            same += 1;
        }
        if same == name.len() && same < text.len() && text[same] == b'}' {
            return true;
        }
        names = others;
    }
    false
}

/// An argument of a [`message!`](crate::message!).
#[doc(hidden)]
pub enum Argument<'a> {
    /// A value that is shown as it is.
    Plain(&'a dyn Display),
    /// Another message.
    Nested(&'a dyn ToMessage),
}

/// Selects the kind of an [`Argument`]: Rust prefers the inherent method where it applies.
#[doc(hidden)]
pub struct Captured<'a, T>(pub &'a T);

impl<'a, T: ToMessage> Captured<'a, T> {
    /// A nested message.
    pub fn argument(self) -> Argument<'a> {
        Argument::Nested(self.0)
    }
}

/// The fallback of [`Captured::argument`].
#[doc(hidden)]
pub trait PlainArgument<'a> {
    /// A plain value.
    fn argument(self) -> Argument<'a>;
}

impl<'a, T: Display> PlainArgument<'a> for Captured<'a, T> {
    fn argument(self) -> Argument<'a> {
        Argument::Plain(self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_never_read_as_a_template() {
        let name = "{other}";
        let message = message!("a", "{{{name}}} {other}", name, other = 1 + 1, more = "x");
        assert_eq!(message.text, "{{other}} 2");
        let expected = Diagnostic::new("a").with("name", name).with("other", 2);
        assert_eq!(*message.diagnostic, expected.with("more", "x"));
    }

    #[test]
    fn a_stored_message_keeps_its_id_once_every_node_can_read_it() {
        let value = "a\u{1f}{\"id\":\"other\"}";
        let message = message!(
            "outer",
            "{inner}",
            inner = message!("inner", "`{value}`", value)
        );
        assert_eq!(
            Message::from_stored(&message.to_stored(ANALYSIS_LEVEL)),
            message
        );
        let old = message.to_stored(ANALYSIS_LEVEL - 1);
        assert_eq!(old, message.text);
        assert_eq!(Message::from_stored(&old), Message::from(old.as_str()));
    }

    #[test]
    fn a_list_keeps_the_ids_of_its_messages() {
        let parts = [message!("a", "one"), Message::from("two")];
        let list = &Message::join(&parts, "; ");
        let message = message!("b", "both: {list}", list);
        assert_eq!(message.text, "both: one; two");
        let list = &message.diagnostic.nested["list"];
        assert_eq!(list.nested.len(), 1);
        assert_eq!(list.nested["0"].id, "a");
        assert_eq!(list.arguments["1"], "two");
        assert_eq!(Message::join(&parts[..1], "; "), parts[0]);
    }
}
