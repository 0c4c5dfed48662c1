//! `EnginePeople`: the engine's population and tag sections as the people of a query.

use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanBufferBuilder, Int64Array};
use arrow::buffer::NullBuffer;
use arrow::datatypes::ToByteSlice;
use arrow::datatypes::{DataType, Decimal64Type};
use tagma_core::schema::{Name, TagKind};
use tagma_core::segment::{Predicate, TagSlot};
use tagma_core::{ErrorKind, Ordinal, ShardId, Value};
use tagma_engine::OrdinalSet;
use tagma_engine::alive::AliveView;
use tagma_engine::chunk::{CHUNK_ORDINALS, ChunkSet, join, split};
use tagma_engine::eval::{Program, Sections, ShardView};
use tagma_engine::section::{DecodedChunk, TagSection};

use super::people::{PeopleSource, TagReader};
use super::tag_array::{coded_categories, raw_array, tag_array};
use crate::arrow_types::UTC;
use crate::errors::PeopleError;

/// A declared tag and its newest version at the index, if one is published.
#[derive(Debug, Clone)]
pub struct EngineTag {
    /// Its name.
    pub name: Name,
    /// Its declared kind.
    pub kind: TagKind,
    /// The shard's section of the version.
    pub section: Option<Arc<TagSection>>,
}

/// The people of a shard at the index of `alive`.
#[derive(Debug, Clone)]
pub struct EnginePeople {
    alive: AliveView,
    /// Chunks up to the last one with a living person.
    chunks: u32,
    tags: Vec<EngineTag>,
    row_scope: Option<Arc<OrdinalSet>>,
}

impl EnginePeople {
    /// The living of `alive`, with `tags` as their columns.
    pub fn new(alive: AliveView, tags: Vec<EngineTag>) -> Self {
        let (mut chunks, mut left) = (0, alive.len());
        while left > 0 {
            left = left.saturating_sub(alive.chunk_len(chunks).into());
            chunks += 1;
        }
        Self {
            alive,
            chunks,
            tags,
            row_scope: None,
        }
    }

    /// The same source, limited to some of the living people.
    #[must_use]
    pub fn within(self, row_scope: Option<OrdinalSet>) -> Self {
        let row_scope = row_scope.map(Arc::new);
        Self { row_scope, ..self }
    }

    /// The living people, if there is no row scope.
    pub(crate) fn unscoped(&self) -> Option<&AliveView> {
        self.row_scope.is_none().then_some(&self.alive)
    }

    /// The people within the row scope.
    pub(crate) fn in_scope(&self) -> AliveView {
        match &self.row_scope {
            Some(people) => self.alive.clone().within(Some(Arc::clone(people))),
            None => self.alive.clone(),
        }
    }

    /// The people within the row scope who match `filter`, which reads `tags` by slot.
    pub(crate) fn view(
        &self,
        shard: ShardId,
        tags: &[TagSlot],
        filter: &Predicate,
    ) -> Result<ShardView, PeopleError> {
        let conjuncts = match filter {
            Predicate::And(parts) => parts.as_slice(),
            filter => std::slice::from_ref(filter),
        };
        let program = Program::compile_steps(conjuncts, tags, &self.sections(tags)?)?;
        Ok(ShardView {
            shard,
            alive: self.in_scope(),
            population: self.chunks.saturating_mul(CHUNK_ORDINALS),
            program: Arc::new(program),
        })
    }

    /// The section of each of `tags`; `None` for a tag without a version.
    pub(crate) fn sections(&self, tags: &[TagSlot]) -> Result<Sections, PeopleError> {
        let sections = tags.iter().map(|tag| self.section(tag.name.as_str()));
        sections.collect()
    }

    fn section(&self, name: &str) -> Result<Option<Arc<TagSection>>, PeopleError> {
        let tag = self.tags.iter().find(|tag| tag.name.as_str() == name);
        let Some((section, kind)) = tag.and_then(|t| Some((t.section.clone()?, t.kind))) else {
            return Ok(None);
        };
        if section.kind() != kind {
            return Err(PeopleError {
                kind: ErrorKind::Invalid,
                reason: format!(
                    "tag `{name}` is declared as {kind}, but its latest version is {}: run the \
                     tag again",
                    section.kind()
                ),
            });
        }
        Ok(Some(section))
    }
}

impl PeopleSource for EnginePeople {
    fn alive(
        &self,
        from: Ordinal,
        limit: usize,
        out: &mut Vec<Ordinal>,
    ) -> Result<(), PeopleError> {
        if let Some(people) = &self.row_scope {
            let start = out.len();
            out.resize(start + limit.min(people.len() as usize), 0);
            let read = people.read_from(from, &mut out[start..]);
            out.truncate(start + read);
            return Ok(());
        }
        let end = out.len() + limit;
        let mut people = ChunkSet::default();
        for chunk in split(from).0..self.chunks {
            if self.alive.chunk_len(chunk) == 0 {
                continue;
            }
            self.alive.chunk(chunk, &mut people);
            let (first, wanted) = (join(chunk, 0), end - out.len());
            let skipped = from.saturating_sub(first);
            if let Some(len) = people.prefix() {
                let len = len.min(skipped.saturating_add(wanted.try_into().unwrap_or(u32::MAX)));
                out.extend((skipped..len).map(|position| first + position));
            } else {
                people.remove_range(0, skipped);
                out.extend(people.iter().take(wanted).map(|at| first + u32::from(at)));
            }
            if out.len() >= end {
                break;
            }
        }
        Ok(())
    }

    fn is_alive(&self, ordinal: Ordinal) -> Result<bool, PeopleError> {
        Ok(match &self.row_scope {
            Some(people) => people.contains(ordinal),
            None => self.alive.contains(ordinal),
        })
    }

    fn row_scope(&self) -> Option<Arc<OrdinalSet>> {
        self.row_scope.clone()
    }

    fn engine(&self) -> Option<&EnginePeople> {
        Some(self)
    }

    fn tags(&self) -> Vec<(Name, TagKind)> {
        self.tags
            .iter()
            .map(|tag| (tag.name.clone(), tag.kind))
            .collect()
    }

    fn tag(&self, name: &str) -> Result<Option<Arc<dyn TagReader>>, PeopleError> {
        let reader = |section| Arc::new(SectionReader { section }) as Arc<dyn TagReader>;
        Ok(self.section(name)?.map(reader))
    }
}

#[derive(Debug)]
struct SectionReader {
    section: Arc<TagSection>,
}

impl TagReader for SectionReader {
    fn read(&self, ordinals: &[Ordinal]) -> Result<ArrayRef, PeopleError> {
        let kind = self.section.kind();
        if kind == TagKind::Set {
            return self.read_sets(ordinals);
        }
        raw_array(kind, Some(&self.section), self.raws(ordinals)?, UTC)
    }

    fn read_compact(&self, ordinals: &[Ordinal]) -> Result<ArrayRef, PeopleError> {
        match self.section.kind() {
            TagKind::Category => coded_categories(&self.section, self.raws(ordinals)?),
            TagKind::Decimal { precision, scale } => {
                let unscaled = self.raws(ordinals)?.reinterpret_cast::<Decimal64Type>();
                let data_type = DataType::Decimal64(precision, scale.cast_signed());
                Ok(Arc::new(unscaled.with_data_type(data_type)))
            }
            _ => self.read(ordinals),
        }
    }
}

impl SectionReader {
    fn raws(&self, ordinals: &[Ordinal]) -> Result<Int64Array, PeopleError> {
        let mut raws = Vec::with_capacity(ordinals.len());
        let mut validity = BooleanBufferBuilder::new(ordinals.len());
        let (mut mask, mut decoded) = (ChunkSet::default(), DecodedChunk::default());
        for (chunk, people) in by_chunk(ordinals) {
            let [first, last] = [0, people.len() - 1].map(|at| u32::from(split(people[at]).1));
            mask.clear();
            if (last - first) as usize == people.len() - 1 {
                mask.insert_range(first, last + 1);
            } else {
                people.iter().for_each(|person| mask.insert(*person as u16));
            }
            self.section.decode(chunk, &mask, &mut decoded)?;
            raws.extend_from_slice(&decoded.raws);
            validity.append_packed_range(0..decoded.raws.len(), decoded.validity.to_byte_slice());
        }
        let nulls = Some(NullBuffer::new(validity.finish())).filter(|own| own.null_count() > 0);
        Ok(Int64Array::new(raws.into(), nulls))
    }

    fn read_sets(&self, ordinals: &[Ordinal]) -> Result<ArrayRef, PeopleError> {
        let mut values = Vec::with_capacity(ordinals.len());
        for (chunk, people) in by_chunk(ordinals) {
            if chunk >= self.section.chunks() {
                // People who are newer than the version.
                values.resize(values.len() + people.len(), Value::Null);
                continue;
            }
            let positions: Vec<u16> = people.iter().map(|o| split(*o).1).collect();
            self.section.values(chunk, &positions, &mut values)?;
        }
        tag_array(TagKind::Set, &values)
    }
}

/// Splits ascending ordinals into the non-empty slices of each chunk.
fn by_chunk(mut ordinals: &[Ordinal]) -> impl Iterator<Item = (u32, &[Ordinal])> {
    std::iter::from_fn(move || {
        let chunk = split(*ordinals.first()?).0;
        let end = ordinals.partition_point(|ordinal| split(*ordinal).0 == chunk);
        let (own, rest) = ordinals.split_at(end);
        ordinals = rest;
        Some((chunk, own))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use tagma_core::LogIndex;
    use tagma_engine::alive::LiveBitmap;
    use tagma_engine::section::SectionBuilder;

    const FAR: u32 = 3 * 65_536 + 5;

    fn people() -> EnginePeople {
        let mut live = LiveBitmap::new();
        live.apply(LogIndex(1), [0..10, FAR..FAR + 2], [3])
            .expect("in order");
        let mut section = SectionBuilder::new(TagKind::Int, 9);
        for ordinal in [1, 3, 8] {
            section
                .push(ordinal, Value::Int(ordinal.into()))
                .expect("fits");
        }
        let section = TagSection::parse(section.finish().bytes, "test").expect("just built");
        let tag = |name, section| EngineTag {
            name: Name::new(name).expect("a name"),
            kind: TagKind::Int,
            section,
        };
        let tags = vec![tag("level", Some(Arc::new(section))), tag("none", None)];
        EnginePeople::new(live.at(LogIndex(1)).expect("readable"), tags)
    }

    #[test]
    fn the_living_come_in_order_and_in_parts() {
        let people = people();
        let all = [0, 1, 2, 4, 5, 6, 7, 8, 9, FAR, FAR + 1];
        for limit in [1, 2, 5, 100] {
            let (mut seen, mut next) = (Vec::new(), Some(0));
            while let Some(from) = next {
                let before = seen.len();
                people.alive(from, limit, &mut seen).expect("reads");
                assert!(seen.len() - before <= limit);
                next = seen
                    .last()
                    .map(|last| last + 1)
                    .filter(|_| seen.len() > before);
            }
            assert_eq!(seen, all, "{limit} at a time");
        }
        assert!(people.is_alive(FAR).expect("reads") && !people.is_alive(3).expect("reads"));
    }

    #[test]
    fn people_newer_than_a_version_have_no_value() {
        let people = people();
        let reader = people.tag("level").expect("reads").expect("published");
        let read = reader.read(&[0, 1, 8, 9, FAR]).expect("reads");
        let expected = [None, Some(1), Some(8), None, None];
        assert_eq!(
            read.as_ref(),
            &arrow::array::Int64Array::from_iter(expected)
        );
        assert!(people.tag("none").expect("reads").is_none());
        assert!(people.tag("unknown").expect("reads").is_none());
    }
}
