//! The compiled content of a delivery, and its rendering for one person.

use std::{collections::BTreeSet, fmt, sync::Arc};

use minijinja::{Environment, ErrorKind as JinjaErrorKind, Value};
use serde_json::Map;
use tagma_core::{ErrorKind, Value as TagValue};

use super::{identifiers, jinja};
use crate::{ChannelError, Content, Escape, FieldInfo, KindInfo, settings};

const UNSUBSCRIBE_URL: &str = "unsubscribe_url";
const MAX_SOURCE_BYTES: usize = 256 << 10;
const MAX_FIELDS: usize = 64;

/// Why a person's message cannot be rendered. It never contains a tag's value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RenderError {
    /// A tag has no value and no fallback, or a required field is empty.
    #[error("`{field}` needs a value that the person lacks: add a fallback with `| default(…)`")]
    MissingValue {
        /// The content field.
        field: String,
    },
    /// The result exceeds the service's limit.
    #[error("`{field}` is longer than {max_bytes} bytes")]
    TooLong {
        /// The content field.
        field: String,
        /// The limit.
        max_bytes: usize,
    },
    /// The template failed, or ran out of fuel.
    #[error("the template of `{field}` failed: {cause}")]
    Failed {
        /// The content field.
        field: String,
        /// The kind of failure, such as `unknown filter`.
        cause: String,
    },
}

impl RenderError {
    /// The reason code of the skipped person.
    pub fn reason(&self) -> &'static str {
        match self {
            Self::MissingValue { .. } => "missing_value",
            Self::TooLong { .. } => "too_long",
            Self::Failed { .. } => "template_error",
        }
    }

    /// What the caller should do.
    pub fn kind(&self) -> ErrorKind {
        ErrorKind::Invalid
    }
}

/// The templates of all fields of a message.
pub struct ContentTemplate {
    engine: Environment<'static>,
    fields: Vec<Field>,
    tags: Vec<String>,
    /// Each variable, with its index in `tags`. The index after the last is the unsubscribe link.
    variables: Arc<[(String, usize)]>,
    /// The content, if it is the same for all people.
    constant: Option<Content>,
}

struct Field {
    name: Arc<str>,
    template: String,
    info: FieldInfo,
}

impl fmt::Debug for ContentTemplate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ContentTemplate")
            .field("tags", &self.tags)
            .finish_non_exhaustive()
    }
}

impl ContentTemplate {
    /// Checks `content` against the fields of `kind`, and compiles its templates.
    pub fn compile(
        kind: &KindInfo,
        content: &Map<String, serde_json::Value>,
    ) -> Result<Self, ChannelError> {
        settings::validate("content field", kind.content, content)?;
        let mut engine = jinja::engine();
        let (mut fields, mut names) = (Vec::new(), BTreeSet::new());
        for (name, source, info) in sources(kind, content)? {
            let template = jinja::template_name(fields.len(), info.escape);
            let syntax_error = |error: minijinja::Error| {
                let (line, detail) = (error.line().unwrap_or(1), error.detail().unwrap_or(""));
                ChannelError::Invalid(format!("syntax error in line {line} of `{name}`: {detail}"))
            };
            let source = identifiers::with_aliases(&source);
            engine
                .add_template_owned(template.clone(), source)
                .map_err(syntax_error)?;
            let compiled = engine.get_template(&template).map_err(syntax_error)?;
            names.extend(compiled.undeclared_variables(false));
            fields.push(Field {
                name: name.into(),
                template,
                info,
            });
        }
        let tag = |variable: &String| identifiers::original(variable).to_lowercase();
        let tags: BTreeSet<_> = names
            .iter()
            .map(tag)
            .filter(|tag| tag != UNSUBSCRIBE_URL)
            .collect();
        let tags = Vec::from_iter(tags);
        let index = |variable| tags.binary_search(&tag(variable)).unwrap_or(tags.len());
        let variables = names
            .iter()
            .map(|name| (name.clone(), index(name)))
            .collect();
        let mut template = Self {
            engine,
            fields,
            tags,
            variables,
            constant: None,
        };
        if names.is_empty() {
            let constant = template.render(&[], None);
            template.constant = Some(constant.map_err(|e| ChannelError::Invalid(e.to_string()))?);
        }
        Ok(template)
    }

    /// The tags that the templates read: sorted, and in lower case.
    pub fn tags(&self) -> &[String] {
        &self.tags
    }

    /// Whether a template reads the variable `unsubscribe_url`.
    pub fn uses_unsubscribe_url(&self) -> bool {
        self.variables
            .iter()
            .any(|(_, index)| *index == self.tags.len())
    }

    /// Renders the content for a person whose `values` are those of [`Self::tags`], in order.
    pub fn render(
        &self,
        values: &[TagValue],
        unsubscribe_url: Option<&str>,
    ) -> Result<Content, RenderError> {
        if let Some(constant) = &self.constant {
            return Ok(constant.clone());
        }
        let mut values: Vec<_> = values.iter().map(jinja::value).collect();
        values.resize(self.tags.len(), Value::UNDEFINED);
        let lacks_value = values.iter().any(Value::is_undefined);
        values.extend(unsubscribe_url.map(|url| {
            let needs_escaping = url.contains(['<', '>', '"', '\'', '&']);
            if needs_escaping {
                Value::from(url)
            } else {
                Value::from_safe_string(url.to_owned())
            }
        }));
        let names = Arc::clone(&self.variables);
        let variables = Value::from_object(jinja::Variables { names, values });
        let render = |field: &Field| {
            let template = self.engine.get_template(&field.template);
            let text = template.and_then(|template| template.render(variables.clone()));
            let text = text.map_err(|error| field.error(error.kind(), lacks_value))?;
            Ok((Arc::clone(&field.name), field.finish(text)?))
        };
        self.fields.iter().map(render).collect()
    }
}

impl Field {
    fn error(&self, kind: JinjaErrorKind, lacks_value: bool) -> RenderError {
        let field = self.name.to_string();
        match kind {
            JinjaErrorKind::UndefinedError => RenderError::MissingValue { field },
            // Arithmetic on an undefined value.
            JinjaErrorKind::InvalidOperation if lacks_value => RenderError::MissingValue { field },
            _ => RenderError::Failed {
                field,
                cause: kind.to_string(),
            },
        }
    }

    fn finish(&self, mut text: String) -> Result<String, RenderError> {
        let is_line = matches!(self.info.escape, Escape::Line | Escape::Url);
        if is_line && text.contains(char::is_control) {
            text = text.replace(char::is_control, " ");
        }
        let max_bytes = self.info.max_bytes;
        if text.len() > max_bytes {
            return Err(RenderError::TooLong {
                field: self.name.to_string(),
                max_bytes,
            });
        }
        if self.info.required && text.trim().is_empty() {
            return Err(RenderError::MissingValue {
                field: self.name.to_string(),
            });
        }
        Ok(text)
    }
}

/// The name, source and description of each field and of each entry of a map field.
fn sources(
    kind: &KindInfo,
    content: &Map<String, serde_json::Value>,
) -> Result<Vec<(String, String, FieldInfo)>, ChannelError> {
    let mut sources = Vec::new();
    for info in kind.content {
        let Some(value) = content
            .get(info.name)
            .filter(|value| !settings::is_blank(value))
        else {
            continue;
        };
        sources.extend(settings::scalar(value).map(|text| (info.name.to_owned(), text, *info)));
        for (key, value) in value.as_object().into_iter().flatten() {
            let name = format!("{}.{key}", info.name);
            sources.extend(settings::scalar(value).map(|text| (name, text, *info)));
        }
    }
    let bytes: usize = sources
        .iter()
        .map(|(name, source, _)| name.len() + source.len())
        .sum();
    if bytes > MAX_SOURCE_BYTES || sources.len() > MAX_FIELDS {
        return Err(ChannelError::Invalid(format!(
            "content must have at most {MAX_FIELDS} fields and {MAX_SOURCE_BYTES} bytes"
        )));
    }
    Ok(sources)
}
