//! `on_missing: keep_last`: who has no new value keeps the one of the last published version.

use tagma_core::Value;
use tagma_core::schema::{Name, OnMissing, TagDefinition};
use tagma_engine::alive::AliveView;
use tagma_engine::chunk::{chunk_count, chunk_len, join};
use tagma_engine::section::{self, EncodedSection, SectionBuilder, TagSection};
use tagma_sql::SqlThreads;

use super::error::Result;
use super::run_tags::{Computed, Error, JobOf};
use super::snapshot::Snapshot;
use crate::tags::Tags;

/// The new values, and between them those that the last version has of others who are alive.
///
/// # Errors
/// Where the last version cannot be read, or both together do not fit.
pub(super) async fn keep_last(
    threads: &SqlThreads,
    (tags, snapshot): (&Tags, &Snapshot),
    (job, tag): (&JobOf, &TagDefinition),
    new: Computed,
) -> Result<Computed> {
    if tag.on_missing != OnMissing::KeepLast {
        return Ok(new);
    }
    let mut published = job.spec.published.iter().zip(&job.manifests);
    let Some((slot, manifest)) = published.find(|(slot, _)| slot.name == tag.name) else {
        return Ok(new);
    };
    let Some(last) = snapshot.section(tags, slot, manifest).await? else {
        return Ok(new);
    };
    let people = (
        snapshot.state.people.at(snapshot.index)?,
        snapshot.state.ordinals,
    );
    let name = tag.name.clone();
    threads
        .run(async move { with_last(name, new, &last, &people) })
        .await?
}

fn with_last(
    name: Name,
    new: Computed,
    last: &TagSection,
    people: &(AliveView, u32),
) -> Result<Computed> {
    let section = fill(name.as_str(), &new.section, last, people);
    let mut section = section.map_err(|source| Error::Values { tag: name, source })?;
    section.stats.unfit = new.section.stats.unfit;
    Ok(Computed { section, ..new })
}

/// `new`, with the values of `last` for the living people who have none.
pub(super) fn fill(
    name: &str,
    new: &EncodedSection,
    last: &TagSection,
    (alive, ordinals): &(AliveView, u32),
) -> Result<EncodedSection, section::Error> {
    let new = TagSection::parse(new.bytes.clone(), name)?;
    let mut builder = SectionBuilder::new(new.kind(), *ordinals).with_format(new.format());
    let (mut values, mut kept) = (Vec::new(), Vec::new());
    for chunk in 0..chunk_count(*ordinals) {
        let people = (0..=u16::MAX).take(chunk_len(*ordinals, chunk) as usize);
        let people: Vec<u16> = people.collect();
        new.values(chunk, &people, &mut values)?;
        if chunk < last.chunks() {
            last.values(chunk, &people, &mut kept)?;
        }
        // Who is newer than the last version has nothing in it.
        kept.resize(people.len(), Value::Null);
        let both = values.drain(..).zip(kept.drain(..));
        for (position, (value, kept)) in people.iter().zip(both) {
            let ordinal = join(chunk, *position);
            let is_missing = value.is_null() && alive.contains(ordinal);
            builder.push(ordinal, if is_missing { kept } else { value })?;
        }
    }
    Ok(builder.finish())
}
