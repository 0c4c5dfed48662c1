//! The templates of an offer, and the values of tags that they read.

use serde_json::{Map, Value as Json};
use tagma_channels::{ContentTemplate, Escape, FieldInfo, FieldType, RenderError};
use tagma_core::{
    Value,
    catalog::Catalog,
    message,
    number::Decimal,
    schema::{Name, TagKind},
    time::{TimestampText, Zone, parse_date, parse_timestamp},
};
use tagma_delivery::spec::Content;

use crate::{Result, document::invalid};

const CONTENT: &str = "content";
const FIELDS: [FieldInfo; 1] = [FieldInfo::new(CONTENT, "What the slot shows")
    .of_type(FieldType::Map)
    .escaped(Escape::Text)
    .at_most(64 << 10)];

/// Rendered fields with their names.
pub(crate) type Fields = Vec<(String, String)>;

fn compile(content: &Content) -> Result<ContentTemplate> {
    let wrapped = Map::from_iter([(CONTENT.to_owned(), Json::Object(content.clone()))]);
    let compiled = ContentTemplate::compile_fields(&FIELDS, true, &wrapped);
    Ok(compiled.map_err(tagma_delivery::Error::from)?)
}

/// Compiles content that is about to be saved.
pub(crate) fn checked(content: &Content) -> Result<ContentTemplate> {
    for (name, value) in content {
        if matches!(value, Json::Null | Json::Array(_) | Json::Object(_)) {
            return Err(invalid(message!(
                "slot_content_not_string",
                "the content field `{name}` must be a string: put its value in quotes",
                name = name.as_str()
            )));
        }
        let checked = ContentTemplate::check(name, value.as_str().unwrap_or_default());
        checked.map_err(tagma_delivery::Error::from)?;
    }
    let template = compile(content)?;
    if !template.inputs().is_empty() || template.uses_unsubscribe_url() {
        return Err(invalid(message!(
            "slot_content_inputs",
            "the content of a slot can read only tags: use a campaign for coupons, tracked links \
             and event properties"
        )));
    }
    Ok(template)
}

/// Compiled content.
pub(crate) struct Templates {
    template: ContentTemplate,
    /// The name and kind of each of the template's tags. `None`: it does not exist.
    tags: Vec<Option<(Name, TagKind)>>,
}

impl Templates {
    pub(crate) fn new(content: &Content, catalog: &Catalog, zone: Zone) -> Result<Self> {
        let tag = |name: &str| catalog.tag_called(name, catalog.applied);
        let labels = |name: &str| tag(name).map(|one| one.values.clone()).unwrap_or_default();
        let template = compile(content)?.in_zone(zone).with_labels(&labels);
        let tags = template.tags().iter();
        let tags = tags.map(|name| tag(name).map(|one| (one.name.clone(), one.kind)));
        let tags = tags.collect();
        Ok(Self { template, tags })
    }

    pub(crate) fn tags(&self) -> impl Iterator<Item = &Name> {
        self.tags.iter().flatten().map(|(name, _)| name)
    }

    pub(crate) fn render(&self, value: &dyn Fn(&Name) -> Value) -> Result<Fields, RenderError> {
        let tags = self.tags.iter().map(Option::as_ref);
        let values = tags.map(|tag| tag.map_or(Value::Null, |(name, _)| value(name)));
        let content = self.template.render(&Vec::from_iter(values), None)?;
        let fields = content.entries(CONTENT);
        let fields = fields.map(|(name, text)| (name.to_owned(), text.to_owned()));
        Ok(fields.collect())
    }

    /// The tags without which rendering fails, whether the other tags have values or not.
    pub(crate) fn required_tags(&self) -> Vec<&Name> {
        if self.render(&|_| Value::Null).is_ok() {
            return Vec::new();
        }
        let is_required = |missing: &&Name| {
            let value = |name: &Name| {
                let mut tags = self.tags.iter().flatten();
                let tag = tags.find(|tag| tag.0 == *name && name != *missing);
                tag.map_or(Value::Null, |tag| example(tag.1))
            };
            matches!(self.render(&value), Err(RenderError::MissingValue { .. }))
        };
        self.tags().filter(is_required).collect()
    }
}

fn example(kind: TagKind) -> Value {
    let text = match kind {
        TagKind::Bool => "true",
        TagKind::Date => "2000-01-01",
        TagKind::Timestamp => "2000-01-01T00:00:00Z",
        _ => "1",
    };
    tag_value(kind, text)
}

/// The inverse of [`Value::to_text`], in which workers return the tags of single people.
pub fn tag_value(kind: TagKind, text: &str) -> Value {
    let value = match kind {
        TagKind::Category | TagKind::Text => Some(Value::Text(text.to_owned())),
        TagKind::Set => Some(Value::Set(text.split(';').map(str::to_owned).collect())),
        TagKind::Bool => text.parse().ok().map(Value::Bool),
        TagKind::Int => text.parse().ok().map(Value::Int),
        TagKind::Decimal { .. } => text.parse::<Decimal>().ok().map(|number| Value::Decimal {
            unscaled: number.unscaled(),
            scale: number.scale(),
        }),
        TagKind::Date => parse_date(text).ok().map(Value::Date),
        TagKind::Timestamp => match parse_timestamp(text) {
            Ok(TimestampText::Instant(time)) => Some(Value::Timestamp(time)),
            _ => None,
        },
    };
    value.unwrap_or(Value::Null)
}
