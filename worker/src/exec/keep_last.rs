//! Fills in values for the people for whom a tag run computes none: the zero of a count or a sum,
//! or with `on_missing: keep_last` the value of the last published version.

use tagma_core::Value;
use tagma_core::schema::{Name, OnMissing, TagDefinition, TagKind};
use tagma_engine::alive::AliveView;
use tagma_engine::chunk::{chunk_count, chunk_len, join};
use tagma_engine::section::{self, EncodedSection, SectionBuilder, TagSection};
use tagma_sql::SqlThreads;

use super::error::Result;
use super::run_tags::{Computed, Error, JobOf};
use super::snapshot::Snapshot;
use crate::tags::Tags;

/// Adds [`TagDefinition::filled_value`] to the new values for all other living people, if the tag
/// is of kind text. For other kinds, the section was already built with that value.
///
/// # Errors
/// If the filled value does not fit the tag.
pub(super) async fn fill_zeros(
    threads: &SqlThreads,
    snapshot: &Snapshot,
    tag: &TagDefinition,
    new: Computed,
) -> Result<Computed> {
    let Some(zero) = tag.filled_value().filter(|_| tag.kind == TagKind::Text) else {
        return Ok(new);
    };
    let people = living_people(snapshot)?;
    let name = tag.name.clone();
    let filling = async move {
        let section = with_zeros(name.as_str(), &new.section, &people, &zero);
        with_section(name, new, section)
    };
    threads.run(filling).await?
}

/// The new values, plus the last published value of each living person who has no new one. This
/// applies only with `on_missing: keep_last`.
///
/// # Errors
/// If the last version cannot be read, or the combined values do not fit in a section.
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
    let people = living_people(snapshot)?;
    let name = tag.name.clone();
    let filling = async move {
        let section = fill(name.as_str(), &new.section, &last, &people);
        with_section(name, new, section)
    };
    threads.run(filling).await?
}

fn living_people(snapshot: &Snapshot) -> Result<(AliveView, u32)> {
    let alive = snapshot.state.people.at(snapshot.index)?;
    Ok((alive, snapshot.state.ordinals))
}

fn with_section(
    name: Name,
    new: Computed,
    section: Result<EncodedSection, section::Error>,
) -> Result<Computed> {
    let mut section = section.map_err(|source| Error::Values { tag: name, source })?;
    section.stats.unfit = new.section.stats.unfit;
    Ok(Computed { section, ..new })
}

/// `new`, with the values of `last` for the living people who have none.
pub(super) fn fill(
    name: &str,
    new: &EncodedSection,
    last: &TagSection,
    people: &(AliveView, u32),
) -> Result<EncodedSection, section::Error> {
    fill_with(name, new, people, &mut |chunk, people, kept| {
        if chunk < last.chunks() {
            last.values(chunk, people, kept)?;
        }
        Ok(())
    })
}

/// `new`, with `zero` for the living people who have no value.
fn with_zeros(
    name: &str,
    new: &EncodedSection,
    people: &(AliveView, u32),
    zero: &Value,
) -> Result<EncodedSection, section::Error> {
    fill_with(name, new, people, &mut |_, people, zeros| {
        zeros.resize(people.len(), zero.clone());
        Ok(())
    })
}

/// Fills an empty list with the substitute values for the given positions of a chunk.
type Substitutes<'a> = dyn FnMut(u32, &[u16], &mut Vec<Value>) -> Result<(), section::Error> + 'a;

fn fill_with(
    name: &str,
    new: &EncodedSection,
    (alive, ordinals): &(AliveView, u32),
    substitutes: &mut Substitutes<'_>,
) -> Result<EncodedSection, section::Error> {
    let new = TagSection::parse(new.bytes.clone(), name)?;
    let mut builder = SectionBuilder::new(new.kind(), *ordinals).with_format(new.format());
    let (mut values, mut kept) = (Vec::new(), Vec::new());
    for chunk in 0..chunk_count(*ordinals) {
        let people = (0..=u16::MAX).take(chunk_len(*ordinals, chunk) as usize);
        let people: Vec<u16> = people.collect();
        new.values(chunk, &people, &mut values)?;
        substitutes(chunk, &people, &mut kept)?;
        // People who were created after the last version have no value in it.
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

#[cfg(test)]
mod tests {
    use tagma_core::LogIndex;
    use tagma_engine::alive::LiveBitmap;

    use super::*;

    #[test]
    fn only_living_people_without_a_value_get_the_zero() {
        const PEOPLE: u32 = 70_000;
        let mut alive = LiveBitmap::new();
        let applied = alive.apply(LogIndex(1), Some(0..PEOPLE), [3, 4, 66_001]);
        applied.expect("in order");
        let people = (alive.at(LogIndex(1)).expect("readable"), PEOPLE);
        let number: fn(u32) -> Value = |own| Value::Int(own.into());
        let label: fn(u32) -> Value = |own| Value::Text(format!("bin {own}"));
        let cases = [
            (TagKind::Int, number),
            (TagKind::Category, label),
            (TagKind::Text, label),
        ];
        for (kind, value) in cases {
            let mut builder = SectionBuilder::new(kind, PEOPLE);
            for ordinal in (0..PEOPLE).step_by(3) {
                builder
                    .push(ordinal, value(5 - ordinal % 5))
                    .expect("in order");
            }
            let filled = with_zeros("tag", &builder.finish(), &people, &value(0)).expect("fits");
            let filled = TagSection::parse(filled.bytes, "tag").expect("parses");
            for ordinal in (0..20).chain(65_990..66_010) {
                let expected = match ordinal {
                    4 | 66_001 => Value::Null,
                    _ if ordinal % 3 == 0 => value(5 - ordinal % 5),
                    _ => value(0),
                };
                assert_eq!(
                    filled.value(ordinal).expect("readable"),
                    expected,
                    "{kind:?} {ordinal}"
                );
            }
        }
    }
}
