//! The overlaps and the TGI of a partner audience, without small groups.

use tagma_core::{
    ErrorKind,
    insight::{Against, Counted, GroupBy, SUPPORT_MIN, TagCounts, Tgi, tgi, withheld},
    segment::{Predicate, print},
};

use super::audiences::{PartnerAudience, PartnerService, require_group};
use crate::{
    error::{Error, Result},
    service::{
        ExpressionInput, Insight, InsightService, ReadRequest, TagGroups,
        insight::distributions::{InsightQuery, published},
        read::point::ReadPoint,
    },
};

const AUDIENCES_MAX: usize = 16;

/// What may be shown of a partner audience.
pub(crate) struct PartnerAnalysis {
    pub(crate) partner: PartnerAudience,
    /// Per other audience: its size, and its people who matched unless that is withheld.
    pub(crate) overlaps: Vec<(u64, Option<u64>)>,
    pub(crate) tgi: Tgi,
    /// The number of tag values that `tgi` omits.
    pub(crate) withheld: usize,
    /// The tags and the snapshot.
    pub(crate) counted: Insight<Counted>,
}

impl PartnerService {
    /// # Errors
    /// NotFound for unknown names; Invalid if too few of its people are left or in the row scope.
    pub(crate) async fn analyze(
        &self,
        name: &str,
        audiences: Vec<ExpressionInput>,
        tags: Vec<String>,
        read: &ReadRequest,
    ) -> Result<PartnerAnalysis> {
        let point = ReadPoint::resolve(&self.context, read).await?;
        let partner = PartnerAudience::find(&self.context, name, point.index)?;
        let minimum = partner.import.min_group_size;
        let by = || GroupBy::Auto;
        let mut tags = Vec::from_iter(tags.into_iter().map(|tag| TagGroups { tag, by: by() }));
        if tags.is_empty() {
            tags = published(&point);
        }
        let mut bound = partner.bind(&self.context, &point, &[])?;
        bound.predicates.insert(0, Predicate::All);
        let query = InsightQuery {
            point: &point,
            bound,
            tags: &tags,
            overlaps: false,
        };
        let mut counted = InsightService::new(self.context.clone())
            .count(query)
            .await?;
        require_group(counted.answer.sizes.get(1).copied().unwrap_or(0), minimum)?;
        let mut omitted = 0;
        for counts in counted.answer.tags.iter_mut().flatten() {
            omitted += suppress(counts, &counted.answer.sizes, minimum);
        }
        let overlaps = self.overlaps(&point, &partner, audiences).await?;
        Ok(PartnerAnalysis {
            partner,
            overlaps,
            tgi: tgi(&counted.answer, Against::Everybody, SUPPORT_MIN),
            withheld: omitted,
            counted,
        })
    }

    async fn overlaps(
        &self,
        point: &ReadPoint,
        partner: &PartnerAudience,
        audiences: Vec<ExpressionInput>,
    ) -> Result<Vec<(u64, Option<u64>)>> {
        if audiences.len() > AUDIENCES_MAX {
            let message = format!("at most {AUDIENCES_MAX} audiences can be compared");
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        let others = audiences.into_iter().map(ExpressionInput::read);
        let others = others.collect::<Result<Vec<_>>>()?;
        let caller = &self.context.caller;
        caller.note_query(|| Vec::from_iter(others.iter().map(print)).join("; "));
        let mut bound = partner.bind(&self.context, point, &others)?;
        for other in bound.predicates.split_off(1) {
            let both = Predicate::And(vec![bound.predicates[0].clone(), other.clone()]);
            bound.predicates.extend([other, both]);
        }
        let query = InsightQuery {
            point,
            bound,
            tags: &[],
            overlaps: false,
        };
        let counted = InsightService::new(self.context.clone())
            .count(query)
            .await?;
        let (matched, pairs) = counted.answer.sizes.split_first().unwrap_or((&0, &[]));
        let overlaps = pairs.as_chunks::<2>().0.iter().map(|&[size, both]| {
            let inside = (both, size - both);
            let outside = (matched - both, counted.population - matched - inside.1);
            let is_withheld = withheld(&[inside, outside], partner.import.min_group_size)[0];
            (size, (!is_withheld).then_some(both))
        });
        Ok(overlaps.collect())
    }
}

/// Removes the withheld groups, and returns their number. The sets are all people and the matched.
fn suppress(counts: &mut TagCounts, sizes: &[u64], minimum: u64) -> usize {
    let sides = |sets: &[u64]| (sets[1], sets[0] - sets[1]);
    let mut groups = Vec::from_iter(counts.groups.iter().map(|(_, sets)| sides(sets)));
    let (all, present, values) = (sides(sizes), sides(&counts.present), groups.len());
    groups.push((all.0 - present.0, all.1 - present.1));
    let hidden = withheld(&groups, minimum);
    // The people without a value are a group too, which the denominators would reveal.
    if hidden[values] {
        counts.present = sizes.to_vec();
    }
    let mut flags = hidden.iter();
    counts.groups.retain(|_| flags.next() == Some(&false));
    values - counts.groups.len()
}

#[cfg(test)]
mod tests {
    use tagma_core::{Value, insight::Group};

    use super::*;

    #[test]
    fn a_few_people_without_a_value_are_not_revealed() {
        let group = |value, matched| (Group::Value(Value::Bool(value)), vec![400, matched]);
        let mut counts = TagCounts {
            present: vec![800, 199],
            groups: vec![group(false, 79), group(true, 120)],
        };
        assert_eq!(suppress(&mut counts, &[900, 200], 50), 1);
        assert_eq!(counts.present, [900, 200]);
        assert_eq!(counts.groups, [group(true, 120)]);
    }
}
