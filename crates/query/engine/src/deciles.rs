//! The exact deciles of one section, from a histogram and at most one more pass.

use tagma_core::{
    Value,
    insight::{decile_ranks, decile_value},
};

use crate::{
    chunk::{ChunkSet, chunk_len},
    section::{ColumnData, DecodedChunk, Error, TagSection},
};

/// The histogram has at most 2 to this power buckets, so that it stays in the CPU cache.
const BUCKET_BITS: u32 = 13;

/// The nine deciles of a section whose values are between `min` and `max`. Empty if it has no
/// values, or if its kind is not a number, a date or a timestamp.
///
/// # Errors
/// The section is corrupt.
pub fn deciles(section: &TagSection, min: &Value, max: &Value) -> Result<Vec<Value>, Error> {
    let (Some(min), Some(max)) = (raw(min), raw(max)) else {
        return Ok(Vec::new());
    };
    let range = max.abs_diff(min);
    let shift = (u64::BITS - range.leading_zeros()).saturating_sub(BUCKET_BITS);
    let bucket = |raw: i64| (raw.wrapping_sub(min) as u64 >> shift) as usize;
    let mut counts = vec![0_u32; bucket(max) + 1];
    let zero = 0.clamp(min, max);
    let skipped = each_chunk(section, zero, |raws| {
        for raw in raws {
            let count = &mut counts[bucket(*raw)];
            *count = count.wrapping_add(1);
        }
    })?;
    counts[bucket(zero)] += skipped;
    let rows = counts.iter().copied().map(u64::from).sum::<u64>();
    let ranks = Vec::from_iter(decile_ranks(rows).filter(|_| rows > 0));
    let wanted = locate(&counts, &ranks);
    let value = |raw: i64| decile_value(section.kind(), raw);
    // If `zero` is the minimum, the skipped values come first in bucket 0.
    let is_zero = |(bucket, position): &(usize, usize)| {
        zero == min && *bucket == 0 && *position < skipped as usize
    };
    if shift == 0 || wanted.iter().all(is_zero) {
        let raws = wanted.iter().map(|(bucket, _)| min + *bucket as i64);
        return Ok(raws.map(value).collect());
    }
    // For each bucket that contains a decile, the number of the list that collects its values.
    let mut lists = vec![u8::MAX; counts.len()];
    for (list, (bucket, _)) in (0..).zip(&wanted) {
        lists[*bucket] = list;
    }
    let (mut collected, mut kept) = (vec![Vec::new(); wanted.len()], Vec::new());
    each_chunk(section, zero, |raws| {
        // With skewed values, these buckets are large, and a branch would often be mispredicted.
        let mut count = 0;
        kept.resize(raws.len(), 0);
        for raw in raws {
            kept[count] = *raw;
            count += usize::from(lists[bucket(*raw)] != u8::MAX);
        }
        for raw in &kept[..count] {
            collected[usize::from(lists[bucket(*raw)])].push(*raw);
        }
    })?;
    let raws = wanted.iter().map(|&(own, mut position)| {
        let list = &mut collected[usize::from(lists[own])];
        if own == bucket(zero) {
            match position.checked_sub(list.iter().filter(|raw| **raw < zero).count()) {
                Some(later) if later < skipped as usize => return zero,
                Some(_) => position -= skipped as usize,
                None => {}
            }
        }
        *list.select_nth_unstable(position).1
    });
    Ok(raws.map(value).collect())
}

fn raw(value: &Value) -> Option<i64> {
    match value {
        Value::Int(raw) | Value::Decimal { unscaled: raw, .. } => i64::try_from(*raw).ok(),
        Value::Date(day) => Some(i64::from(*day)),
        Value::Timestamp(at) => Some(*at),
        _ => None,
    }
}

/// The bucket of each of `ranks`, and its position among the sorted values of that bucket.
fn locate(counts: &[u32], ranks: &[u64]) -> Vec<(usize, usize)> {
    let mut before = 0;
    let mut bucket = 0;
    let located = ranks.iter().map(|&rank| {
        while before + u64::from(counts[bucket]) < rank {
            before += u64::from(counts[bucket]);
            bucket += 1;
        }
        (bucket, (rank - before - 1) as usize)
    });
    located.collect()
}

/// Visits the values of each chunk. Values that equal `zero` may be skipped, as most people often
/// have it. Returns the number of skipped values.
fn each_chunk(
    section: &TagSection,
    zero: i64,
    mut visit: impl FnMut(&[i64]),
) -> Result<u32, Error> {
    let (mut people, mut decoded) = (ChunkSet::default(), DecodedChunk::default());
    let mut others = ChunkSet::default();
    let mut skipped = 0;
    for chunk in 0..section.chunks() {
        people.fill(chunk_len(section.population(), chunk));
        let stored = section.stored(chunk);
        if let (ColumnData::Dense(codes), Some(bounds)) = (stored.column()?.data, stored.bounds())
            && section.patches(chunk).is_empty()
            && codes.other_than(zero, &mut others)
        {
            people.and(&others);
            people.and_container(&stored.presence()?);
            skipped += bounds.rows.saturating_sub(people.count());
        }
        section.decode_present(chunk, &people, &mut decoded)?;
        visit(&decoded.raws);
    }
    Ok(skipped)
}

#[cfg(test)]
mod tests {
    use tagma_core::schema::TagKind;

    use super::*;
    use crate::section::{SectionBuilder, SectionFormat};

    #[test]
    fn deciles_are_the_sorted_values_at_their_ranks() {
        let cases: [Vec<i64>; 12] = [
            vec![7],
            vec![i64::MAX, i64::MIN, 0, -1],
            (0..30_000).map(|n| n % 5 - 2).collect(),
            (0..30_000).map(|n| n * n % 1_000_003).collect(),
            (0..8_193).collect(),
            (0..30_000).map(|n| (n % 20 / 19) * n).collect(),
            (0..30_000).map(|n| (n % 2) * n).collect(),
            (0..30_000).map(|n| (n % 7 - 3).max(0)).collect(),
            (0..30_000).map(|n| (n % 3 - 1) * n).collect(),
            (0..30_000)
                .map(|n| (n % 3 - 1) * (n % 4))
                .chain([1 << 30])
                .collect(),
            (0..30_000).map(|n| (n % 9 / 8) * (n - 900)).collect(),
            (0..999).map(|n| n % 3).chain([1 << 50]).collect(),
        ];
        // Codes are sparse with a stride of 5, and dense with one of 1.
        for (mut values, stride) in cases
            .iter()
            .flat_map(|own| [(own.clone(), 1), (own.clone(), 5)])
        {
            let population = values.len() as u32 * stride + 3;
            let builder = SectionBuilder::new(TagKind::Int, population);
            let mut builder = builder.with_format(SectionFormat::Compact);
            let ordinals: Vec<u32> = (0..values.len() as u32).map(|n| n * stride).collect();
            builder.push_raws(&ordinals, &values).expect("they fit");
            let section = TagSection::parse(builder.finish().bytes, "t").expect("valid");
            values.sort_unstable();
            let at = |rank: u64| Value::Int(values[rank as usize - 1].into());
            let rows = values.len() as u64;
            let found = deciles(&section, &at(1), &at(rows)).expect("valid");
            assert_eq!(found, Vec::from_iter(decile_ranks(rows).map(at)));
        }
    }
}
