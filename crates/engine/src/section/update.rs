//! The next section of a tag, where only some people's values are others: how a live tag goes on.
//!
//! Chunks that nobody's change is in are copied as they lie, so the work is that of the changed
//! ones. The result is an ordinary section: of numbers and times, byte for byte the one that
//! [`super::SectionBuilder`] would have written; of texts, one that also knows texts which nobody
//! has any more.

use tagma_core::{Value, live::Joining, schema::TagKind};

use super::{
    DecodedChunk, EncodedSection, Error, SectionBuilder, TagSection,
    kind::{raw_limits, to_raw},
};
use crate::chunk::{CHUNK_ORDINALS, ChunkSet, chunk_count, chunk_len, join, split};

/// Changes values of a section, in ascending order of chunks.
#[derive(Debug)]
pub struct SectionUpdate<'a> {
    base: &'a TagSection,
    builder: SectionBuilder,
    population: u32,
    /// The chunk at hand; those before it are in the builder.
    chunk: u32,
    /// Its raw values by position, once somebody's is changed.
    values: Option<Vec<Option<i64>>>,
}

impl<'a> SectionUpdate<'a> {
    /// Starts from `base`, over the ordinals below `population`, which are not fewer than before.
    /// `None` for a set or a text tag, whose sections are only written as a whole.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    pub fn new(base: &'a TagSection, population: u32) -> Result<Option<Self>, Error> {
        if matches!(base.kind(), TagKind::Set | TagKind::Text) {
            return Ok(None);
        }
        Ok(Some(Self {
            base,
            builder: SectionBuilder::after(base, population)?,
            population,
            chunk: 0,
            values: None,
        }))
    }

    /// The person's value is `value` from now on; NULL: there is none.
    ///
    /// # Errors
    /// Those of [`SectionBuilder::push`]; the update must not be used after one.
    pub fn set(&mut self, ordinal: u32, value: Value) -> Result<(), Error> {
        let is_text = self.base.kind() == TagKind::Category;
        let raw = match value.is_null() {
            true => None,
            false => Some(self.builder.raw(ordinal, value)?),
        };
        let before = std::mem::replace(self.place(ordinal)?, raw);
        if let Some(code) = before.filter(|_| is_text) {
            self.builder.release(code);
        }
        Ok(())
    }

    /// What new rows say of a person joins the value that is there: of numbers and times, by
    /// [`Joining::Sum`], [`Joining::Least`] or [`Joining::Greatest`].
    ///
    /// # Errors
    /// As [`Self::set`].
    pub fn join(&mut self, ordinal: u32, new: &Value, joining: Joining) -> Result<(), Error> {
        let kind = self.base.kind();
        let misfit = || Error::DoesNotFit { ordinal, kind };
        let new = to_raw(kind, new).map_err(|_| misfit())?;
        let place = self.place(ordinal)?;
        let joined = match (*place, joining) {
            (None, _) => new,
            (Some(known), Joining::Sum) => known.checked_add(new).ok_or_else(misfit)?,
            (Some(known), Joining::Least) => known.min(new),
            (Some(known), Joining::Greatest) => known.max(new),
            // Moments decide; whoever knows them sets the value.
            (Some(_), Joining::First | Joining::Last) => return Err(misfit()),
        };
        let (least, greatest) = raw_limits(kind, 0);
        if joined < least || joined > greatest {
            return Err(misfit());
        }
        *place = Some(joined);
        Ok(())
    }

    /// Ends the section.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    pub fn finish(mut self) -> Result<EncodedSection, Error> {
        self.reach(chunk_count(self.population))?;
        Ok(self.builder.finish())
    }

    /// Where the value of a person stands.
    fn place(&mut self, ordinal: u32) -> Result<&mut Option<i64>, Error> {
        let (chunk, position) = split(ordinal);
        if ordinal >= self.population {
            return Err(Error::OutsidePopulation {
                ordinal,
                population: self.population,
            });
        }
        if chunk < self.chunk {
            let after = join(self.chunk, 0);
            return Err(Error::OutOfOrder { ordinal, after });
        }
        self.reach(chunk)?;
        let values = match self.values.take() {
            Some(values) => values,
            None => self.read(chunk)?,
        };
        Ok(&mut self.values.insert(values)[usize::from(position)])
    }

    /// Brings everything before `chunk` into the builder.
    fn reach(&mut self, chunk: u32) -> Result<(), Error> {
        while self.chunk < chunk {
            let at = self.chunk;
            let is_as_long = self.base.chunk_len(at) == chunk_len(self.population, at);
            match self.values.take() {
                Some(values) => self.write(&values),
                None if is_as_long => self.builder.take_over(self.base, at),
                // How a chunk lies depends on its length.
                None => {
                    let values = self.read(at)?;
                    self.write(&values);
                }
            }
            self.chunk += 1;
        }
        Ok(())
    }

    fn read(&self, chunk: u32) -> Result<Vec<Option<i64>>, Error> {
        let mut values = vec![None; CHUNK_ORDINALS as usize];
        let (mut present, mut decoded) = (ChunkSet::default(), DecodedChunk::default());
        present.assign_container(&self.base.presence(chunk)?);
        self.base.decode_present(chunk, &present, &mut decoded)?;
        for (position, raw) in present.iter().zip(decoded.raws) {
            values[usize::from(position)] = Some(raw);
        }
        Ok(values)
    }

    fn write(&mut self, values: &[Option<i64>]) {
        for (ordinal, raw) in (join(self.chunk, 0)..).zip(values) {
            if let Some(raw) = raw {
                self.builder.push_known(ordinal, *raw);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::testing::{
        Random,
        column::{FORMATS, KINDS, Model, encode, encode_in, random_model, random_value},
        for_seeds,
    };

    fn parsed(section: &EncodedSection) -> TagSection {
        TagSection::parse(section.bytes.clone(), "test").expect("own bytes")
    }

    /// Some ordinals, in order, of one chunk, of few or of all.
    fn some(random: &mut Random, population: u32) -> Vec<u32> {
        let one_in = *random.pick(&[3, 500, 60_000]);
        let from = *random.pick(&[0, population / 2, population.saturating_sub(2)]);
        (from..population)
            .filter(|_| random.one_in(one_in))
            .collect()
    }

    fn values(section: &TagSection) -> Model {
        let ordinals = 0..section.population();
        let value = |ordinal| (ordinal, section.value(ordinal).expect("own bytes"));
        ordinals
            .map(value)
            .filter(|(_, value)| !value.is_null())
            .collect()
    }

    #[test]
    fn values_that_are_set_read_as_if_they_had_always_been_there() {
        for_seeds(60, |random| {
            let kind = *random.pick(&KINDS);
            let before = *random.pick(&[0, 1, 65_536, 70_000, 140_000]);
            let population = before + *random.pick(&[0, 1, 70_000]);
            let mut model = random_model(random, kind, before);
            let format = *random.pick(&FORMATS);
            let mut section = parsed(&encode_in(format, kind, before, &model));
            for _ in 0..2 {
                let Some(mut update) = SectionUpdate::new(&section, population).expect("readable")
                else {
                    assert!(matches!(kind, TagKind::Set | TagKind::Text));
                    return;
                };
                for ordinal in some(random, population) {
                    let value = match random.one_in(4) {
                        true => Value::Null,
                        false => random_value(random, kind, 0, 5_000),
                    };
                    update.set(ordinal, value.clone()).expect("fits");
                    match value.is_null() {
                        true => drop(model.remove(&ordinal)),
                        false => drop(model.insert(ordinal, value)),
                    }
                }
                let updated = update.finish().expect("readable");
                let anew = encode_in(format, kind, population, &model);
                assert_eq!(updated.stats.rows, anew.stats.rows);
                if kind == TagKind::Category {
                    assert_eq!(updated.stats.top, anew.stats.top);
                } else {
                    assert!(updated.bytes == anew.bytes, "{kind} of {population}");
                }
                section = parsed(&updated);
                assert_eq!(section.format(), format);
                assert!(values(&section) == model, "{kind} of {population}");
            }
        });
    }

    #[test]
    fn what_new_rows_say_joins_what_is_there() {
        let model: Model = [(3, 5), (70_000, 7)]
            .map(|(ordinal, value)| (ordinal, Value::Int(value)))
            .into();
        let section = parsed(&encode(TagKind::Int, 70_001, &model));
        for (joining, expected) in [
            (Joining::Sum, [11, 2, 8]),
            (Joining::Least, [5, 2, 1]),
            (Joining::Greatest, [6, 2, 7]),
        ] {
            let update = SectionUpdate::new(&section, 80_000).expect("readable");
            let mut update = update.expect("of numbers");
            for (ordinal, new) in [(3, 6), (9, 2), (70_000, 1)] {
                let joined = update.join(ordinal, &Value::Int(new), joining);
                joined.expect("fits");
            }
            let found = values(&parsed(&update.finish().expect("readable")));
            let expected: BTreeMap<u32, Value> = [3, 9, 70_000]
                .into_iter()
                .zip(expected.map(Value::Int))
                .collect();
            assert_eq!(found, expected, "{joining:?}");
        }
    }

    #[test]
    fn sums_beyond_the_kind_and_people_out_of_order_are_refused() {
        let model: Model = [(0, Value::Int(i128::from(i64::MAX)))].into();
        let section = parsed(&encode(TagKind::Int, 70_000, &model));
        let update = || {
            let update = SectionUpdate::new(&section, 70_000).expect("readable");
            update.expect("of numbers")
        };
        let one = Value::Int(1);
        let refused = update().join(0, &one, Joining::Sum);
        assert!(matches!(refused, Err(Error::DoesNotFit { .. })));
        let outside = update().set(70_000, one.clone());
        assert!(matches!(outside, Err(Error::OutsidePopulation { .. })));
        let mut late = update();
        late.set(69_000, one.clone()).expect("in order");
        let refused = late.set(3, one);
        assert!(matches!(refused, Err(Error::OutOfOrder { .. })));
    }
}
