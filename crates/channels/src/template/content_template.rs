//! The compiled content of a delivery, and its rendering for one person.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    sync::Arc,
};

use minijinja::{Environment, ErrorKind as JinjaErrorKind, Value};
use serde_json::Map;
use tagma_core::{ErrorKind, Value as TagValue, message, time::Zone};

use super::{
    calls, formats, jinja,
    scan::{Scan, Variable, scan},
};
use crate::{ChannelError, Content, Escape, FieldInfo, KindInfo, settings};

const UNSUBSCRIBE_URL: &str = "unsubscribe_url";
const MAX_SOURCE_BYTES: usize = 256 << 10;
const MAX_FIELDS: usize = 64;
/// Names, literals and signs in the `{{ }}` and `{% %}` of all fields.
const MAX_TOKENS: usize = 10_000;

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
    /// The names of the variables, sorted.
    names: Arc<[String]>,
    /// For each name, its index in `tags` or `None` for the unsubscribe link, and whether its value
    /// is exact.
    variables: Vec<(Option<usize>, bool)>,
    zone: Zone,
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
    /// Checks `content` against the fields of `kind` and the limits, and compiles its templates.
    ///
    /// An unknown filter fails only the renders that reach it, so that a stored message keeps
    /// working for everyone else. Call [`Self::check`] before a message is saved.
    pub fn compile(
        kind: &KindInfo,
        content: &Map<String, serde_json::Value>,
    ) -> Result<Self, ChannelError> {
        settings::validate("content field", kind.content, content)?;
        let mut engine = jinja::engine();
        let (mut fields, mut variables, mut tokens) = (Vec::new(), BTreeMap::new(), 0);
        for (name, source, info) in sources(kind, content)? {
            let template = jinja::template_name(fields.len(), info.escape);
            let scan = limited_scan(&name, &source, tokens)?;
            tokens += scan.tokens;
            variables.extend(scan.variables);
            let added = engine.add_template_owned(template.clone(), scan.rewritten);
            added.map_err(|error| {
                let (line, detail) = (error.line().unwrap_or(1), error.detail().unwrap_or(""));
                ChannelError::Invalid(message!(
                    "template_syntax",
                    "syntax error in line {line} of `{name}`: {detail}",
                    line,
                    name,
                    detail
                ))
            })?;
            fields.push(Field {
                name: name.into(),
                template,
                info,
            });
        }
        let tags = tag_names(&variables);
        let bind = |one: &Variable| (tags.binary_search(&one.tag).ok(), one.is_exact);
        let mut template = Self {
            engine,
            fields,
            names: variables.keys().cloned().collect(),
            variables: variables.values().map(bind).collect(),
            tags,
            zone: Zone::UTC,
            constant: None,
        };
        if variables.is_empty() {
            let constant = template.render(&[], None);
            template.constant =
                Some(constant.map_err(|e| ChannelError::Invalid(e.to_string().into()))?);
        }
        Ok(template)
    }

    /// Checks that the template of the field `name` is within the limits, that its filters and
    /// tests exist, and that the literal arguments of the formatting filters are valid.
    pub fn check(name: &str, source: &str) -> Result<(), ChannelError> {
        let engine = jinja::engine();
        for call in limited_scan(name, source, 0)?.calls {
            if let Some(problem) = calls::problem(&engine, source, &call) {
                return Err(error_at(name, source, call.offset, &problem));
            }
        }
        Ok(())
    }

    /// The tags that a template reads, as [`Self::tags`], even if it cannot be compiled.
    pub fn tags_of(source: &str) -> Vec<String> {
        tag_names(&scan(source).variables)
    }

    /// Shows timestamps in `zone` instead of UTC.
    #[must_use]
    pub fn in_zone(mut self, zone: Zone) -> Self {
        self.zone = zone;
        formats::add_to(&mut self.engine, zone);
        if self.constant.take().is_some() {
            self.constant = self.render(&[], None).ok();
        }
        self
    }

    /// The tags that the templates read: sorted, and in lower case.
    pub fn tags(&self) -> &[String] {
        &self.tags
    }

    /// Whether a template reads the variable `unsubscribe_url`.
    pub fn uses_unsubscribe_url(&self) -> bool {
        self.variables.iter().any(|(tag, _)| tag.is_none())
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
        let link = unsubscribe_url.map_or(Value::UNDEFINED, |url| {
            let needs_escaping = url.contains(['<', '>', '"', '\'', '&']);
            if needs_escaping {
                Value::from(url)
            } else {
                Value::from_safe_string(url.to_owned())
            }
        });
        let mut lacks_value = false;
        let value = |&(tag, is_exact): &(Option<usize>, bool)| {
            let Some(tag) = tag else {
                return link.clone();
            };
            let value = values.get(tag).unwrap_or(&TagValue::Null);
            let value = jinja::value(value, self.zone, is_exact);
            lacks_value |= value.is_undefined();
            value
        };
        let values = self.variables.iter().map(value).collect();
        let names = Arc::clone(&self.names);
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

/// Scans the template of the field `name`. Other fields have `tokens` tokens.
fn limited_scan<'s>(name: &str, source: &'s str, tokens: usize) -> Result<Scan<'s>, ChannelError> {
    let scan = scan(source);
    if let Some((offset, problem)) = &scan.excess {
        return Err(error_at(name, source, *offset, problem));
    }
    if tokens + scan.tokens > MAX_TOKENS {
        return Err(ChannelError::Invalid(message!(
            "template_too_complex",
            "the templates of a message can have at most {limit} names, literals and signs",
            limit = MAX_TOKENS
        )));
    }
    Ok(scan)
}

fn error_at(name: &str, source: &str, offset: usize, problem: &str) -> ChannelError {
    let line = 1 + source[..offset].matches('\n').count();
    ChannelError::Invalid(message!(
        "template_error",
        "error in line {line} of `{name}`: {problem}",
        line,
        name,
        problem
    ))
}

/// The tags of `variables`, sorted.
fn tag_names(variables: &BTreeMap<String, Variable>) -> Vec<String> {
    let tags = variables.values().map(|variable| variable.tag.clone());
    let tags = BTreeSet::from_iter(tags.filter(|tag| tag != UNSUBSCRIBE_URL));
    Vec::from_iter(tags)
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
        return Err(ChannelError::Invalid(message!(
            "content_too_long",
            "content must have at most {fields} fields and {limit} bytes",
            fields = MAX_FIELDS,
            limit = MAX_SOURCE_BYTES
        )));
    }
    Ok(sources)
}
