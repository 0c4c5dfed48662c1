//! The tags that a sync sends with its members.
//!
//! Only a keyed digest of each member's values is stored, and a member whose digest has changed is
//! added again.

use futures::TryStreamExt;
use serde_json::{Map, Value as Json};
use tagma_channels::Member;
use tagma_core::{OneId, Value, catalog::Purpose, message};

use crate::{
    Engine, Error, Field, Host, Person, Preview, Result, channel::OpenChannel, spec::DeliverySpec,
};

const TAGS_MAX: usize = 100;
/// A number with more digits is sent as text, because many JSON parsers would round it.
const EXACT_BELOW: u128 = 10_u128.pow(15);

/// What a sync reads for each person: the channel's fields, and then `tags`.
pub(crate) fn fields(channel: &OpenChannel, tags: &[String]) -> Vec<Field> {
    let mut fields = channel.fields();
    fields.extend(tags.iter().cloned().map(Field::Tag));
    fields
}

fn to_json(value: Value) -> Json {
    match value {
        Value::Null => Json::Null,
        Value::Bool(flag) => flag.into(),
        Value::Set(texts) => texts.into(),
        Value::Int(digits)
        | Value::Decimal {
            unscaled: digits, ..
        } if digits.unsigned_abs() < EXACT_BELOW => {
            serde_json::from_str(&value.to_text()).unwrap_or_default()
        }
        other => other.to_text().into(),
    }
}

/// Removes the values of `tags` from the end of each person's, and returns them as
/// [`Member::tags`]. All are null for a person who refuses personalization.
pub(super) async fn take_tags(
    host: &dyn Host,
    tags: &[String],
    people: &mut [Person],
) -> Result<Vec<Option<Box<str>>>> {
    if tags.is_empty() {
        return Ok(vec![None; people.len()]);
    }
    let oneids = Vec::from_iter(people.iter().map(|person| person.oneid));
    let refusing = host.refusing(Purpose::Personalization, &oneids).await?;
    let objects = people.iter_mut().map(|person| {
        let mut values = person.values.split_off(person.values.len() - tags.len());
        if refusing.contains(&person.oneid) {
            values.fill(Value::Null);
        }
        let object = Map::from_iter(tags.iter().cloned().zip(values.into_iter().map(to_json)));
        Some(Json::Object(object).to_string().into_boxed_str())
    });
    Ok(objects.collect())
}

fn tags_of(member: &Member) -> Map<String, Json> {
    let parsed = member
        .tags
        .as_deref()
        .and_then(|json| serde_json::from_str(json).ok());
    parsed.unwrap_or_default()
}

/// Whether a member has a tag that is not null.
pub(super) fn has_values(member: &Member) -> bool {
    tags_of(member).values().any(|value| !value.is_null())
}

impl Engine {
    pub(crate) fn check_synced_tags(
        &self,
        channel: &OpenChannel,
        spec: &DeliverySpec,
    ) -> Result<()> {
        let tags = &spec.synced_tags;
        if !tags.is_empty() && (!channel.kind.syncs_tags() || tags.len() > TAGS_MAX) {
            return Err(Error::invalid(message!(
                "unfit_synced_tags",
                "`tags` can name up to {limit} tags, and needs a channel of kind `http_sync`, \
                 `webhook_sync` or `kafka`",
                limit = TAGS_MAX
            )));
        }
        if channel.kind.syncs_tags() {
            // Finds a tag that the channel's request needs, and the delivery lacks.
            let values = Map::from_iter(tags.iter().map(|tag| (tag.clone(), Json::from("x"))));
            let oneid = crate::erasure::placeholder(0);
            let member = stand_in(oneid, Some(Json::Object(values).to_string().into()));
            channel.client.preview_member("x", &member)?;
        }
        Ok(())
    }

    /// The values and the request of a person, or of the first member of the audience.
    pub(crate) async fn preview_member(
        &self,
        author: &str,
        spec: &DeliverySpec,
        oneid: Option<OneId>,
    ) -> Result<Preview> {
        let channel = self.check_spec(spec)?;
        let fields = Vec::from_iter(spec.synced_tags.iter().cloned().map(Field::Tag));
        let mut oneids = Vec::from_iter(oneid);
        let mut pages = self.host.scan(author, &spec.audience, &[]).await?;
        while oneids.is_empty()
            && let Some(page) = pages.try_next().await?
        {
            oneids.extend(page.first().map(|person| person.oneid));
        }
        drop(pages);
        let people = self.host.read(author, &oneids, &fields).await?;
        let mut people = Vec::from_iter(people.into_iter().flatten());
        let Some(tags) = take_tags(&*self.host, &spec.synced_tags, &mut people)
            .await?
            .pop()
        else {
            return Err(Error::not_found(message!(
                "empty_audience",
                "the audience is empty: choose a person by OneID"
            )));
        };
        let member = stand_in(people[0].oneid, tags);
        let content = tags_of(&member)
            .into_iter()
            .map(|(tag, value)| (tag, value.to_string()));
        Ok(Preview {
            oneid: member.oneid,
            variant: String::new(),
            content: content.collect(),
            skip_reason: String::new(),
            sms: None,
            request: channel
                .client
                .preview_member(spec.set.as_deref().unwrap_or_default(), &member)?,
        })
    }
}

/// An author never sees an address.
fn stand_in(oneid: OneId, tags: Option<Box<str>>) -> Member {
    Member {
        oneid,
        address: "ADDRESS".to_owned(),
        staff: None,
        tags,
    }
}
