//! Validates a change of a manual tag, finds its people, and waits until the tag includes it.

use std::{collections::BTreeSet, time::Duration};

use futures::TryStreamExt;
use tagma_core::{
    Diagnostic, ErrorKind, LogIndex, OneId,
    access::Permission,
    catalog::DataObject,
    schema::{ManualForm, Name, Sensitivity, TagDefinition, TagKind},
    segment::nearest,
    time::{self, MICROS_PER_DAY, TimestampText},
};
use tokio::time::{Instant, timeout_at};

use super::rows::ChangeRows;
use crate::{
    clock::now_micros,
    error::{Error, Result},
    query::people_of,
    service::{
        Context, ExpressionInput, IdentityService, PersonName, ReadRequest,
        read::{point::ReadPoint, selections},
    },
};

const NOTE_CHARS_MAX: usize = 500;

/// Maximum number of set elements in one change.
const ELEMENTS_MAX: usize = 100;

/// Shorter than a client's default timeout, after which it would repeat the change.
const PUBLISH_TIMEOUT: Duration = Duration::from_secs(20);

/// Whose value changes.
pub(crate) enum ManualTarget {
    /// `TYPE:VALUE` or `oneid:N`.
    Person(String),
    /// A segment expression.
    Audience(String),
}

/// A change as a user requests it.
pub(crate) struct ManualUpdate {
    pub(crate) tag: String,
    pub(crate) target: ManualTarget,
    pub(crate) values: Vec<String>,
    pub(crate) remove: bool,
    /// A date, a timestamp or `never`. Empty: the tag's default.
    pub(crate) expires: String,
    pub(crate) note: String,
}

/// A change that is stored.
pub(crate) struct StoredUpdate {
    pub(crate) people: u64,
    pub(crate) index: LogIndex,
    /// Why the tag does not include it yet.
    pub(crate) unpublished: Option<String>,
}

/// Stores a change for all of its people, or for none.
///
/// # Errors
/// NotFound for a tag or person that the caller cannot see; Invalid; PermissionDenied.
pub(crate) async fn set_value(context: &Context, update: ManualUpdate) -> Result<StoredUpdate> {
    let deadline = Instant::now() + PUBLISH_TIMEOUT;
    let read = ReadRequest {
        at_least: Some(context.catalog().applied),
        ..ReadRequest::default()
    };
    let point = ReadPoint::resolve(context, &read).await?;
    let name = update.tag.to_lowercase();
    let Some(tag) = point.catalog.tag_called(&name, point.index) else {
        let known = point.catalog.tag_names_at(point.index).into_iter();
        let near = nearest(&name, known.map(Name::as_str));
        return Err(Error::unknown("tag", &name, near));
    };
    let (Some(form), Some(table)) = (tag.manual(), tag.manual_table()) else {
        return Err(invalid(format!(
            "tag `{name}` is computed: only a tag that is defined with `manual` can be set by hand"
        )));
    };
    let stored = DataObject::Rows(table.name.clone());
    context.authorize_change(stored).await?;
    if update.note.chars().count() > NOTE_CHARS_MAX {
        return Err(invalid(format!(
            "a note must have at most {NOTE_CHARS_MAX} characters"
        )));
    }
    let zone = tag.timezone.as_ref().unwrap_or(&point.cluster_zone);
    let rows = ChangeRows {
        table,
        values: values(tag, form, &update)?,
        remove: update.remove,
        expires: expiry(form, &update, zone)?,
        author: context.caller.principal().map(|known| known.actor.clone()),
        note: Some(update.note).filter(|note| !note.is_empty()),
    };
    let people = people(context, &point, tag, update.target, rows.people_max()).await?;
    let mut stored = StoredUpdate {
        people: people.len() as u64,
        index: point.index,
        unpublished: None,
    };
    if !people.is_empty() {
        stored.index = rows.write(context, people).await?;
        match timeout_at(deadline, published(context, &tag.name, stored.index)).await {
            Ok(Some(index)) => stored.index = index,
            Ok(None) => {
                stored.unpublished = Some(format!("its run failed: see `tagma tag show {name}`"));
            }
            Err(_) => stored.unpublished = Some("its run has not finished yet".to_owned()),
        }
    }
    Ok(stored)
}

/// The value of each of a person's rows. `None` removes the value of a tag that is not a set.
fn values(
    tag: &TagDefinition,
    form: &ManualForm,
    update: &ManualUpdate,
) -> Result<BTreeSet<Option<String>>> {
    let (name, given) = (&tag.name, &update.values);
    let (counts, expected) = match (tag.kind, update.remove) {
        (TagKind::Set, _) => (1..=ELEMENTS_MAX, format!("1 to {ELEMENTS_MAX} elements")),
        (_, false) => (1..=1, "exactly one value".to_owned()),
        (_, true) => (0..=0, "no value".to_owned()),
    };
    if !counts.contains(&given.len()) {
        return Err(invalid(format!(
            "tag `{name}` is of kind {}, so this change must name {expected}",
            tag.kind
        )));
    }
    if given.is_empty() {
        return Ok(BTreeSet::from([None]));
    }
    let mut form = form.clone();
    if update.remove {
        // An element that is no longer allowed can still be removed.
        form.values.clear();
    }
    let accept = |text: &String| {
        form.accept(tag.kind, text).map(Some).map_err(|expected| {
            let shown: String = text.chars().take(64).collect();
            invalid(format!(
                "`{shown}` is not a value of tag `{name}`: {expected}"
            ))
            .with_diagnostic(Diagnostic::invalid_value("value", &shown))
        })
    };
    given.iter().map(accept).collect()
}

fn expiry(form: &ManualForm, update: &ManualUpdate, zone: &str) -> Result<Option<i64>> {
    let (now, text) = (now_micros(), update.expires.as_str());
    if update.remove || text == "never" {
        return Ok(None);
    }
    if text.is_empty() {
        return Ok(form.days.map(|days| now + i64::from(days) * MICROS_PER_DAY));
    }
    let parsed = time::parse_timestamp(text).and_then(|written| match written {
        TimestampText::Instant(at) => Ok(at),
        TimestampText::Local(at) => time::local_to_utc(at, time::zone(zone)?),
    });
    match parsed {
        Ok(at) if at > now => Ok(Some(at)),
        _ => Err(invalid(format!(
            "the expiry `{text}` must be a date or timestamp in the future, or `never`"
        ))
        .with_diagnostic(Diagnostic::invalid_value("expires", text))),
    }
}

/// The people of a change, within the caller's row scope.
async fn people(
    context: &Context,
    point: &ReadPoint,
    tag: &TagDefinition,
    target: ManualTarget,
    limit: usize,
) -> Result<Vec<OneId>> {
    let text = match target {
        ManualTarget::Audience(text) => text,
        ManualTarget::Person(text) => {
            context.caller.require(Permission::Lookup)?;
            let (identity, name) = (
                IdentityService::new(context.clone()),
                PersonName::parse(&text)?,
            );
            return Ok(vec![identity.existing_person(&name, point.index).await?]);
        }
    };
    context.caller.require(Permission::Count)?;
    let expr = ExpressionInput::Text(text).read()?;
    let bound = point.bind_saved(&[&expr])?;
    let lineage = context.lineage_of(&context.catalog()).await;
    let label = lineage.label_of(&expr);
    if label.identifying {
        return Err(invalid(format!(
            "the audience is based on a partner audience or on raw identifiers, and tag `{}` \
             would show its members to users without `reveal`: define a tag with `rules` instead",
            tag.name
        )));
    }
    let needed = label.sensitivity;
    if needed > tag.sensitivity.max(Sensitivity::Internal) {
        return Err(invalid(format!(
            "the audience is {0}, and tag `{1}` would reveal its members: use a {0} tag",
            needed.name(),
            tag.name
        )));
    }
    let question = selections::question(context, point, &bound).await?;
    let router = &context.router;
    let mut parts = router.members(question, Vec::new(), Vec::new(), None);
    let mut people = Vec::new();
    while let Some(part) = parts.try_next().await? {
        people.extend(people_of(&part)?);
        if people.len() > limit {
            return Err(invalid(format!(
                "nothing was changed: the audience has more than {limit} people, the limit for \
                 this change; split it with bucket(), or define a tag with `rules`"
            )));
        }
    }
    Ok(people)
}

/// The served index of the first version that includes `written`; `None` if its run fails.
async fn published(context: &Context, tag: &Name, written: LogIndex) -> Option<LogIndex> {
    let mut served = context.served.watch();
    loop {
        let (index, catalog) = (*served.borrow_and_update(), context.catalog());
        let version = catalog.version_at(tag.as_str(), index);
        if let Some(version) = version.filter(|version| version.source_index >= written) {
            return Some(version.index);
        }
        let failure = catalog.failing_at(tag.as_str(), index);
        if failure.is_some_and(|failure| failure.job.0 >= written.0) {
            return None;
        }
        served.changed().await.ok()?;
    }
}

fn invalid(message: String) -> Error {
    Error::new(ErrorKind::Invalid, message)
}
