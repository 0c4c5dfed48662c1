//! Values that are looked for.

use super::Span;

/// Values by their places, ascending.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Ranks(Vec<Wanted>);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Wanted {
    /// From 1, the smallest value.
    place: u64,
    /// Where the value lies.
    span: Span,
}

impl Ranks {
    /// Looks for the values at these places, which ascend, in `bounds`.
    pub(crate) fn new(places: impl IntoIterator<Item = u64>, bounds: Span) -> Self {
        let wanted = |place| Wanted {
            place,
            span: bounds,
        };
        Self(places.into_iter().map(wanted).collect())
    }

    /// Looks for the value at each place, in ascending order, in a span of its own.
    pub(crate) fn in_spans(wanted: impl IntoIterator<Item = (u64, Span)>) -> Self {
        let wanted = wanted.into_iter();
        Self(wanted.map(|(place, span)| Wanted { place, span }).collect())
    }

    /// Where the values are, found or not.
    pub(crate) fn spans(&self) -> Vec<Span> {
        let mut spans: Vec<Span> = self.0.iter().map(|wanted| wanted.span).collect();
        spans.dedup();
        spans
    }

    /// Takes counts between cuts that go through [`Self::spans`].
    pub(crate) fn narrow(&mut self, cuts: &[i128], counts: &[u64]) {
        let (mut group, mut through) = (0, counts.first().copied().unwrap_or(0));
        for wanted in &mut self.0 {
            while through < wanted.place && group + 1 < counts.len() {
                group += 1;
                through += counts[group];
            }
            if let Some(span) = wanted.span.within(cuts, group) {
                wanted.span = span;
            }
        }
    }

    /// The values, ascending, each once; `None` while one is still looked for.
    pub(crate) fn found(&self) -> Option<Vec<i128>> {
        let mut values = self.each()?;
        values.dedup();
        Some(values)
    }

    /// The value at each place; `None` while one is still looked for.
    pub(crate) fn each(&self) -> Option<Vec<i128>> {
        self.0.iter().map(|wanted| wanted.span.value()).collect()
    }
}
