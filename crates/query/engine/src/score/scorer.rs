//! Computes a model's scores chunk by chunk, and turns them into histograms, top people or a tag
//! section.

use std::{collections::BTreeMap, ops::Range, sync::Arc};

use tagma_core::{
    OneId,
    id::PeopleList,
    insight::lookalike::{Feature, Histogram, Model, ScoreSpec, Scores},
};

use super::{kernels::add_codes, weights::RawWeights};
use crate::{
    chunk::{ChunkSet, join},
    eval::{Error, Evaluator, Program},
    kernel,
    section::{self, ColumnData, Patch, SectionBuilder, TagSection},
};

const CHUNK_PEOPLE: usize = 1 << 16;

/// The significant bits that a histogram keeps of a score.
const PRECISION: u32 = 9;

/// Histogram bins per number of dropped bits, for both signs.
const BINS_PER_SHIFT: usize = 2 << PRECISION;

/// A scoring model bound to the sections of one shard, with the scores of the current chunk.
pub(super) struct Scorer<'a> {
    tags: Vec<(&'a TagSection, RawWeights<'a>)>,
    /// Each position's sum over the single-valued tags, whose weights cannot overflow an `i32`.
    sums: Vec<i32>,
    /// Each position's sum over the set tags, plus corrections for values that updates have
    /// changed.
    set_sums: Vec<i64>,
    /// The weights of a sparse column, in the order of its codes.
    sparse: Vec<i32>,
}

impl<'a> Scorer<'a> {
    pub(super) fn new(features: &[(&'a Feature, &'a TagSection)]) -> Result<Self, section::Error> {
        let mut tags = Vec::with_capacity(features.len());
        for &(feature, section) in features {
            tags.push((section, RawWeights::new(feature, section)?));
        }
        Ok(Self {
            tags,
            sums: vec![0; CHUNK_PEOPLE],
            set_sums: vec![0; CHUNK_PEOPLE],
            sparse: vec![0; CHUNK_PEOPLE],
        })
    }

    fn of(model: &'a Model, program: &'a Program) -> Result<Self, section::Error> {
        let features = model.features.iter();
        let stored = features.filter_map(|one| Some((one, program.section(one.slot)?)));
        Self::new(&Vec::from_iter(stored))
    }

    /// Computes the scores of all positions of a chunk.
    pub(super) fn load(&mut self, chunk: u32) -> Result<(), section::Error> {
        let (sums, set_sums) = (&mut self.sums[..], &mut self.set_sums[..]);
        sums.fill(0);
        set_sums.fill(0);
        // The weights that every position gets are added in one pass at the end.
        let mut common = 0_i32;
        let mut add_where = |people: &mut ChunkSet, weight: i32, sums: &mut [i32]| {
            if people.prefix() == Some(CHUNK_PEOPLE as u32) {
                common = common.wrapping_add(weight);
            } else {
                kernel::add_where(people.words_mut(), weight, sums);
            }
        };
        let mut people = ChunkSet::default();
        for (section, weights) in &self.tags {
            let column = section.stored(chunk).column()?;
            people.assign_container(&column.presence);
            match &column.data {
                ColumnData::Empty => {}
                ColumnData::Bool(truth) => {
                    add_where(&mut people, weights.of(0), sums);
                    people.and_container(truth);
                    add_where(&mut people, weights.of(1).wrapping_sub(weights.of(0)), sums);
                }
                ColumnData::Dense(codes) => {
                    add_where(&mut people, weights.of(codes.base()), sums);
                    add_codes(codes, weights, sums);
                }
                ColumnData::Sparse(codes) => {
                    self.sparse[..codes.count() as usize].fill(weights.of(codes.base()));
                    add_codes(codes, weights, &mut self.sparse);
                    kernel::add_by_rank(people.words_mut(), &self.sparse, sums);
                }
                ColumnData::Lists(lists) => lists.all().for_each(|(position, raw)| {
                    set_sums[usize::from(position)] += i64::from(weights.of(raw));
                }),
            }
            let weight = |raw| i64::from(weights.of(raw));
            for (position, own) in section.patches(chunk).people() {
                let new: i64 = own.iter().filter_map(Patch::raw).map(weight).sum();
                let old: i64 = column.raws(position).map(weight).sum();
                set_sums[usize::from(position)] += new - old;
            }
        }
        for sum in sums {
            *sum = sum.wrapping_add(common);
        }
        Ok(())
    }

    #[inline]
    pub(super) fn score(&self, position: usize) -> i64 {
        self.set_sums[position].wrapping_add(self.sums[position].into())
    }
}

#[inline]
fn bin_of(score: i64) -> usize {
    let bits = i64::BITS - (score ^ (score >> 63)).leading_zeros();
    let shift = bits.saturating_sub(PRECISION);
    shift as usize * BINS_PER_SHIFT + ((score >> shift) + (1 << PRECISION)) as usize
}

fn histogram(bins: Vec<u32>) -> Histogram {
    let used = bins.into_iter().enumerate().filter(|(_, count)| *count > 0);
    let by_score = used.map(|(bin, count)| {
        let leading = (bin % BINS_PER_SHIFT) as i64 - (1 << PRECISION);
        (leading << (bin / BINS_PER_SHIFT), u64::from(count))
    });
    Histogram(by_score.collect())
}

impl Evaluator<'_> {
    /// Computes a score histogram for each conjunct except the last, each taken as a separate set.
    /// If `spec` selects a score range, also lists the first set's people who reach its lower end.
    ///
    /// # Errors
    /// [`Error::Section`], [`Error::Condition`].
    pub fn scores(&mut self, spec: &ScoreSpec, chunks: Range<u32>) -> Result<Scores, Error> {
        let (shard, program) = (self.view.shard, Arc::clone(&self.view.program));
        let mut scorer = Scorer::of(&spec.model, &program)?;
        let counted = program.conjuncts().saturating_sub(1);
        let mut bins = vec![vec![0_u32; bin_of(i64::MAX) + 1]; counted];
        let mut selected: BTreeMap<i64, Vec<OneId>> = BTreeMap::new();
        self.each_part(chunks, |chunk, sets, _| {
            scorer.load(chunk)?;
            for (set, bins) in sets.iter().zip(&mut bins) {
                set.for_each(|position| bins[bin_of(scorer.score(position))] += 1);
            }
            let (Some((low, high)), Some(set)) = (spec.select, sets.first()) else {
                return Ok(());
            };
            for position in set.iter() {
                let score = scorer.score(position.into());
                if score >= low {
                    let person = OneId::new(shard, join(chunk, position));
                    selected.entry(score.min(high)).or_default().push(person);
                }
            }
            Ok(())
        })?;
        let selected = selected.into_iter();
        let selected = selected.map(|(score, people)| (score, PeopleList::new(people)));
        Ok(Scores {
            histograms: bins.into_iter().map(histogram).collect(),
            selected: selected.collect(),
        })
    }

    /// Writes the score of each person of the first conjunct to a section of kind `int`.
    ///
    /// # Errors
    /// [`Error::Section`], [`Error::Condition`].
    pub fn write_scores(&mut self, model: &Model, out: &mut SectionBuilder) -> Result<(), Error> {
        let (chunks, program) = (self.view.chunks(), Arc::clone(&self.view.program));
        let mut scorer = Scorer::of(model, &program)?;
        self.each_part(0..chunks, |chunk, sets, _| {
            scorer.load(chunk)?;
            let people = sets.iter().take(1).flat_map(ChunkSet::iter);
            let rows = people.map(|one| (join(chunk, one), scorer.score(one.into())));
            let (ordinals, scores): (Vec<u32>, Vec<i64>) = rows.unzip();
            Ok(out.push_raws(&ordinals, &scores)?)
        })
    }
}
