//! Chooses a person's variant and renders its content.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
};

use tagma_channels::{ContentTemplate, Rendered, TemplateInputs, issues_coupons};
use tagma_core::{OneId, Value, catalog::Purpose, message};

use super::values::{PerMessage, Values};
use crate::{
    Engine, Error, Field, Host, Person, Result, bucket,
    channel::{OpenChannel, UnsubscribeLinks},
    consent::{Contact, Reach},
    coupon::{MessageCodes, sample_code},
    link::TrackedLinks,
    reason,
    spec::{DeliverySpec, Variant},
    storage::AddressHash,
};

const DEFAULT_WEIGHT: u32 = 50;

/// The compiled content of one delivery on one revision of its channel.
pub(crate) struct Composer {
    pub(crate) channel: Arc<OpenChannel>,
    /// What to read for each person: the channel's fields, and then tags.
    pub(crate) fields: Vec<Field>,
    /// The number of the channel's fields.
    address_fields: usize,
    /// Whether messages go to staff, so that a refusal of personalization does not apply.
    pub(super) is_alert: bool,
    is_marketing: bool,
    topic: String,
    /// What the templates read apart from tags.
    pub(crate) inputs: TemplateInputs,
    /// The pools from which messages take codes. A sandbox has none by default.
    pub(super) pools: BTreeSet<String>,
    /// The stand-ins for the codes of the pools that the templates read.
    pub(super) sample_codes: MessageCodes,
    layer_field: Option<usize>,
    variants: Vec<Variant>,
    /// By number of the variant. 0 is the delivery's own content, if that is a whole message.
    templates: Vec<Option<Template>>,
    links: Option<UnsubscribeLinks>,
    tracked_links: Option<TrackedLinks>,
    /// Whether the ledger stores the parameters of links, to keep an SMS short.
    pub(super) shortens_links: bool,
    split_salt: String,
}

struct Template {
    content: ContentTemplate,
    /// For each tag that it reads, the position in `fields`.
    tag_fields: Vec<usize>,
}

fn tag_field(fields: &mut Vec<Field>, tag: &str) -> usize {
    let field = Field::Tag(tag.to_owned());
    fields
        .iter()
        .position(|other| *other == field)
        .unwrap_or_else(|| {
            fields.push(field);
            fields.len() - 1
        })
}

/// The content of each variant, by its number.
fn compile(channel: &OpenChannel, spec: &DeliverySpec) -> Result<Vec<Option<ContentTemplate>>> {
    let mut contents = vec![
        match ContentTemplate::compile(channel.kind, &spec.content) {
            Ok(content) => Some(content),
            Err(error) if spec.variants.is_empty() => return Err(error.into()),
            Err(_) => None,
        },
    ];
    for variant in &spec.variants {
        let mut content = spec.content.clone();
        content.extend(variant.content.clone());
        let content = ContentTemplate::compile(channel.kind, &content).map_err(|error| {
            Error::invalid(message!(
                "in_variant",
                "variant `{name}`: {error}",
                name = variant.name,
                error
            ))
        })?;
        contents.push(Some(content));
    }
    Ok(contents)
}

impl Composer {
    pub(crate) fn new(
        host: &dyn Host,
        id: &str,
        spec: &DeliverySpec,
        channel: Arc<OpenChannel>,
    ) -> Result<Self> {
        let contents = compile(&channel, spec)?;
        let needs_links = channel.kind.needs_unsubscribe_url()
            || contents
                .iter()
                .flatten()
                .any(ContentTemplate::uses_unsubscribe_url);
        let links = needs_links
            .then(|| UnsubscribeLinks::new(host, channel.name(), spec.topic.as_deref()))
            .transpose()?;
        let mut fields = channel.fields();
        let address_fields = fields.len();
        let layer_field = spec.layer.as_ref().map(|tag| tag_field(&mut fields, tag));
        let mut bind = |content: ContentTemplate| Template {
            tag_fields: content
                .tags()
                .iter()
                .map(|tag| tag_field(&mut fields, tag))
                .collect(),
            content: content
                .in_zone(host.zone())
                .with_labels(&|tag| host.value_labels(tag)),
        };
        let templates = contents
            .into_iter()
            .map(|content| content.map(&mut bind))
            .collect();
        let inputs = spec.inputs();
        let sample = |pool: &String| (pool.clone(), sample_code(host, pool));
        let mut pools = inputs.coupons.clone();
        pools.retain(|_| issues_coupons(channel.kind, &channel.document.settings));
        Ok(Self {
            pools,
            tracked_links: TrackedLinks::new(host, id, &inputs.links, channel.kind)?,
            shortens_links: tagma_channels::Sms::is_sent_by(
                channel.kind,
                &channel.document.settings,
            ),
            sample_codes: inputs.coupons.iter().map(sample).collect(),
            inputs,
            is_marketing: spec.purpose().is_marketing(),
            topic: spec.topic.clone().unwrap_or_default(),
            is_alert: channel.kind.addresses_staff(),
            channel,
            fields,
            address_fields,
            layer_field,
            variants: spec.variants.clone(),
            templates,
            links,
            split_salt: format!("{id}/variant"),
        })
    }

    /// What consent is asked about.
    pub(super) fn contact(&self) -> Contact {
        let mut contact = Contact::on(&self.channel, self.is_marketing, &self.topic);
        if self.is_alert {
            contact.reach = Reach::Staff;
        }
        contact
    }

    /// Removes the tags of those of `people` who refuse personalization, so that they get the
    /// default variant and each template's fallbacks. One value more than there are fields marks
    /// them. Returns those whom the channel must not get, each with the reason.
    pub(super) async fn apply_purposes(
        &self,
        engine: &Engine,
        people: Vec<&mut Person>,
    ) -> Result<HashMap<OneId, &'static str>> {
        let host = &*engine.host;
        let oneids = Vec::from_iter(people.iter().map(|person| person.oneid));
        let read = Vec::from_iter(people.iter().map(|person| &**person));
        let refusals = engine
            .refusing_on(&self.channel, self.contact(), &read)
            .await?;
        let is_personal = self.fields.len() > self.address_fields || !self.inputs.event.is_empty();
        if is_personal && !self.is_alert {
            let refusing = host.refusing(Purpose::Personalization, &oneids).await?;
            for person in people {
                if refusing.contains(&person.oneid) {
                    person.values.truncate(self.address_fields);
                    person.values.resize(self.fields.len() + 1, Value::Null);
                }
            }
        }
        let unshared = self.channel.document.unshared(host, &oneids).await?;
        let mut vetoes = HashMap::new();
        vetoes.extend(
            unshared
                .into_iter()
                .map(|one| (one, reason::SHARING_REFUSED)),
        );
        vetoes.extend(refusals);
        Ok(vetoes)
    }

    /// The values of `people`, and those whom the channel must not get; as [`Host::read`] followed
    /// by [`Self::apply_purposes`].
    pub(super) async fn read(
        &self,
        engine: &Engine,
        author: &str,
        people: &[OneId],
    ) -> Result<(Vec<Option<Person>>, HashMap<OneId, &'static str>)> {
        let mut people = engine.host.read(author, people, &self.fields).await?;
        let existing = Vec::from_iter(people.iter_mut().flatten());
        let unshared = self.apply_purposes(engine, existing).await?;
        Ok((people, unshared))
    }

    /// The value of the layer tag, or empty.
    pub(super) fn layer(&self, person: &Person) -> String {
        let value = self.layer_field.and_then(|field| person.values.get(field));
        value
            .filter(|value| !value.is_null())
            .map(Value::to_text)
            .unwrap_or_default()
    }

    /// The number of the variant that a person of `layer` gets, or 0.
    pub(super) fn variant(&self, oneid: OneId, layer: &str) -> u8 {
        let has_own = self
            .variants
            .iter()
            .any(|variant| variant.layer.as_deref() == Some(layer));
        let weight = |variant: &Variant| {
            let applies = variant.layer.as_deref() == has_own.then_some(layer);
            u64::from(applies) * u64::from(variant.weight.unwrap_or(DEFAULT_WEIGHT))
        };
        let total: u64 = self.variants.iter().map(weight).sum();
        if total == 0 {
            return 0;
        }
        let (point, mut end) = (bucket(&self.split_salt, oneid, total), 0);
        let index = self.variants.iter().position(|variant| {
            end += weight(variant);
            point < end
        });
        index.map_or(0, |index| index as u8 + 1)
    }

    /// The tracked links, if the messages have any. Those of alerts are not tracked.
    pub(super) fn tracked_links(&self) -> Option<&TrackedLinks> {
        self.tracked_links.as_ref().filter(|_| !self.is_alert)
    }

    /// Stores the URLs of the tracked links. It must succeed before a message leaves.
    pub(super) async fn store_links(&self, host: &dyn Host) -> Result<()> {
        match self.tracked_links() {
            Some(links) => links.store(host).await,
            None => Ok(()),
        }
    }

    /// The SMS with this content, if the channel sends one whose text is known.
    pub(super) fn sms(&self, content: &tagma_channels::Content) -> Option<tagma_channels::Sms> {
        tagma_channels::Sms::of(self.channel.kind, &self.channel.document.settings, content)
    }

    /// The unsubscribe link, if the messages have one.
    pub(super) fn link(&self, address: AddressHash, oneid: Option<OneId>) -> Option<String> {
        self.links.as_ref().map(|links| links.url(address, oneid))
    }

    /// The content, or the reason for skipping the person.
    pub(super) fn render(
        &self,
        variant: u8,
        person: &Person,
        unsubscribe_url: Option<&str>,
        message: &PerMessage<'_>,
    ) -> Result<Rendered, &'static str> {
        let is_refusing = person.values.len() > self.fields.len();
        let explain = |reason: &'static str| match reason {
            reason::NO_VARIANT | reason::MISSING_VALUE if is_refusing => {
                reason::PERSONALIZATION_REFUSED
            }
            other => other,
        };
        let template = self
            .templates
            .get(usize::from(variant))
            .and_then(Option::as_ref);
        let template = template.ok_or_else(|| explain(reason::NO_VARIANT))?;
        let value = |&field: &usize| person.values.get(field).cloned().unwrap_or(Value::Null);
        let tags = Vec::from_iter(template.tag_fields.iter().map(value));
        let mut values = Values {
            composer: self,
            message: *message,
            unsubscribe_url,
        };
        if is_refusing {
            values.message.event = Some(&[]);
        }
        let rendered = template.content.render_with(&tags, &values);
        rendered.map_err(|error| explain(error.reason()))
    }
}
