//! The compiled content of a delivery, and its rendering for one person.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};

use minijinja::{Environment, ErrorKind as JinjaErrorKind, Value};
use serde_json::Map;
use tagma_core::{ErrorKind, Value as TagValue, message, schema::ValueLabel, time::Zone};

use super::{
    calls, formats,
    inputs::{MessageValues, Rendered, Source, TemplateInputs, UnsubscribeUrl},
    jinja, labels, links, query_values,
    scan::{Scan, Variable, scan},
};
use crate::{ChannelError, Content, Escape, FieldInfo, KindInfo, settings};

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
    /// The labels of values, by tag.
    labels: BTreeMap<String, Vec<ValueLabel>>,
    /// The names of the variables, sorted.
    names: Arc<[String]>,
    /// For each name, what it stands for, and its index in `tags` if it is a tag.
    variables: Vec<(Variable, Option<usize>)>,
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
        Self::compile_fields(kind.content, kind.name == "email", content)
    }

    /// As [`Self::compile`], for content with the fields `infos`.
    pub fn compile_fields(
        infos: &[FieldInfo],
        encodes_queries: bool,
        content: &Map<String, serde_json::Value>,
    ) -> Result<Self, ChannelError> {
        settings::validate("content field", infos, content)?;
        let mut engine = jinja::engine();
        engine.add_filter(query_values::FILTER, query_values::encode);
        let (mut fields, mut variables, mut tokens) = (Vec::new(), BTreeMap::new(), 0);
        for (name, source, info) in sources(infos, content)? {
            let template = jinja::template_name(fields.len(), info.escape);
            let scan = limited_scan(&name, &source, tokens)?;
            tokens += scan.tokens;
            variables.extend(scan.variables);
            let rewritten = if encodes_queries {
                query_values::with_encoding(&scan.rewritten)
            } else {
                scan.rewritten
            };
            let added = engine.add_template_owned(template.clone(), rewritten);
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
        let bind = |one: &Variable| match &one.source {
            Source::Tag(tag) => (one.clone(), tags.binary_search(tag).ok()),
            _ => (one.clone(), None),
        };
        let mut template = Self {
            engine,
            fields,
            names: variables.keys().cloned().collect(),
            variables: variables.values().map(bind).collect(),
            tags,
            zone: Zone::UTC,
            labels: BTreeMap::new(),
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

    /// The per-message values that a template reads, even if it cannot be compiled.
    pub fn inputs_of(source: &str) -> TemplateInputs {
        TemplateInputs::of(scan(source).variables.values().map(|one| &one.source))
    }

    /// The per-message values that the templates read.
    pub fn inputs(&self) -> TemplateInputs {
        TemplateInputs::of(self.variables.iter().map(|(one, _)| &one.source))
    }

    /// Gives the filter `label` the labels of each tag's values.
    #[must_use]
    pub fn with_labels(mut self, of_tag: &dyn Fn(&str) -> Vec<ValueLabel>) -> Self {
        self.labels = self
            .tags
            .iter()
            .map(|tag| (tag.clone(), of_tag(tag)))
            .collect();
        self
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
        let mut variables = self.variables.iter();
        variables.any(|(one, _)| one.source == Source::UnsubscribeUrl)
    }

    /// Renders the content for a person whose `values` are those of [`Self::tags`], in order.
    pub fn render(
        &self,
        values: &[TagValue],
        unsubscribe_url: Option<&str>,
    ) -> Result<Content, RenderError> {
        let rendered = self.render_with(values, &UnsubscribeUrl(unsubscribe_url))?;
        Ok(rendered.content)
    }

    /// As [`Self::render`], with the values of [`Self::inputs`].
    pub fn render_with(
        &self,
        tags: &[TagValue],
        message: &dyn MessageValues,
    ) -> Result<Rendered, RenderError> {
        if let Some(content) = self.constant.clone() {
            let coupons = Vec::new();
            return Ok(Rendered { content, coupons });
        }
        let mut lacks_value = false;
        let value = |(variable, tag): &(Variable, Option<usize>)| {
            let tag = tag.and_then(|tag| tags.get(tag)).unwrap_or(&TagValue::Null);
            let value = self.value(variable, tag, message);
            lacks_value |= value.is_undefined() && variable.source != Source::UnsubscribeUrl;
            (value, AtomicBool::new(false))
        };
        let values = self.variables.iter().map(value).collect();
        let names = Arc::clone(&self.names);
        let state = Arc::new(jinja::Variables { names, values });
        let variables = Value::from_dyn_object(Arc::clone(&state));
        let render = |field: &Field| {
            let template = self.engine.get_template(&field.template);
            let text = template.and_then(|template| template.render(variables.clone()));
            let text = text.map_err(|error| field.error(error.kind(), lacks_value))?;
            Ok((Arc::clone(&field.name), field.finish(text)?))
        };
        let content = self.fields.iter().map(render).collect::<Result<_, _>>()?;
        let mut coupons = Vec::new();
        for ((variable, _), (_, is_read)) in self.variables.iter().zip(&state.values) {
            if let Source::Coupon(pool) = &variable.source
                && is_read.load(Relaxed)
                && !coupons.contains(pool)
            {
                coupons.push(pool.clone());
            }
        }
        Ok(Rendered { content, coupons })
    }

    /// The value of a variable. `tag` is the person's value, if the variable is a tag.
    fn value(&self, variable: &Variable, tag: &TagValue, message: &dyn MessageValues) -> Value {
        let value = match &variable.source {
            Source::Tag(name) => {
                let known = variable.language.as_ref().zip(self.labels.get(name));
                let label = known.and_then(|(language, all)| labels::labelled(tag, all, language));
                label.or_else(|| Some(jinja::value(tag, self.zone, variable.is_exact)))
            }
            Source::Event(name) if message.lacks_event() => Some(match variable {
                Variable {
                    is_amount: true, ..
                } => Value::from("0"),
                Variable { is_exact: true, .. } => Value::from("2000-01-01 00:00:00"),
                _ => Value::from(format!("[{name}]")),
            }),
            Source::Event(name) => {
                let property = message.event(name);
                Some(jinja::value(&property, self.zone, variable.is_exact))
            }
            Source::Coupon(pool) => message.coupon(pool).map(Value::from),
            Source::Link(url) => {
                let link = message.link(url).map(|build| build(&[]));
                link.map(Value::from_safe_string)
            }
            Source::LinkFunction(url) => message.link(url).map(links::function),
            Source::UnsubscribeUrl => message.unsubscribe_url().map(|url| {
                if url.contains(['<', '>', '"', '\'', '&']) {
                    Value::from(url)
                } else {
                    Value::from_safe_string(url)
                }
            }),
        };
        value.unwrap_or(Value::UNDEFINED)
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
    let tags = variables.values().filter_map(|one| match &one.source {
        Source::Tag(tag) => Some(tag.clone()),
        _ => None,
    });
    Vec::from_iter(BTreeSet::from_iter(tags))
}

/// The name, source and description of each field and of each entry of a map field.
fn sources(
    infos: &[FieldInfo],
    content: &Map<String, serde_json::Value>,
) -> Result<Vec<(String, String, FieldInfo)>, ChannelError> {
    let mut sources = Vec::new();
    for info in infos {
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
