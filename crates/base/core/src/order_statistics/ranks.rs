//! The state of a search for the values at several ranks.

use super::Span;

/// The ranks being searched for, ascending, each with the range known to contain its value.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Ranks(Vec<Wanted>);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Wanted {
    /// The rank; the minimum has rank 1.
    place: u64,
    /// The range that contains the value.
    span: Span,
}

impl Ranks {
    /// Searches `bounds` for the values at these ascending ranks.
    pub(crate) fn new(places: impl IntoIterator<Item = u64>, bounds: Span) -> Self {
        let wanted = |place| Wanted {
            place,
            span: bounds,
        };
        Self(places.into_iter().map(wanted).collect())
    }

    /// Searches for the value at each of the ascending ranks, each in its own range.
    pub(crate) fn in_spans(wanted: impl IntoIterator<Item = (u64, Span)>) -> Self {
        let wanted = wanted.into_iter();
        Self(wanted.map(|(place, span)| Wanted { place, span }).collect())
    }

    /// The ranges that contain the values, including those already narrowed to one value.
    pub(crate) fn spans(&self) -> Vec<Span> {
        let mut spans: Vec<Span> = self.0.iter().map(|wanted| wanted.span).collect();
        spans.dedup();
        spans
    }

    /// Narrows the ranges with the counts between `cuts`, which subdivide [`Self::spans`].
    pub(crate) fn narrow(&mut self, cuts: &[i128], counts: &[u64]) {
        let (mut group, mut through) = (0, counts.first().copied().unwrap_or(0));
        for wanted in &mut self.0 {
            while through < wanted.place && group + 1 < counts.len() {
                group += 1;
                through += counts[group];
            }
            // An erasure between two rounds can move the rank out of its span. The search then
            // ends at the nearest value of the span, instead of repeating the round for ever.
            let groups = wanted.span.groups(cuts);
            let nearest = group.clamp(*groups.start(), *groups.end());
            if let Some(span) = wanted.span.within(cuts, nearest) {
                wanted.span = span;
            }
        }
    }

    /// The distinct values, ascending; `None` until all are found.
    pub(crate) fn found(&self) -> Option<Vec<i128>> {
        let mut values = self.each()?;
        values.dedup();
        Some(values)
    }

    /// The value at each rank; `None` until all are found.
    pub(crate) fn each(&self) -> Option<Vec<i128>> {
        self.0.iter().map(|wanted| wanted.span.value()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_ends_when_people_are_erased_between_its_rounds() {
        let mut ranks = Ranks::in_spans([(2, Span { low: 10, high: 11 })]);
        // The values were 5, 11 and 20, and the person with 5 has been erased.
        ranks.narrow(&[10, 11, 12], &[0, 0, 1, 1]);
        assert_eq!(ranks.found(), Some(vec![11]));
    }
}
