//! Global tags, which are computed over all people, each as SQL and in plain Rust.
//!
//! None depends on OneIDs, so the results are the same for any number of shards.

use std::collections::BTreeSet;

use tagma_core::{OneId, Value};

/// A global tag computed from the ages of all people.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Everybody {
    /// The dense rank of the person's age.
    Place,
    /// The person's age, only for those who are older than the average.
    AboveMean,
    /// The person's age, only for those in the oldest quarter.
    Oldest,
    /// The number of people who are older than the person; no value if there are none.
    Older,
}

impl Everybody {
    pub(super) fn sql(self) -> &'static str {
        match self {
            Self::Place => {
                "SELECT oneid, dense_rank() OVER (ORDER BY age) AS value FROM people \
                 WHERE age IS NOT NULL"
            }
            Self::AboveMean => {
                "SELECT oneid, age AS value FROM people WHERE age > (SELECT avg(age) FROM people)"
            }
            Self::Oldest => {
                "SELECT oneid, age AS value FROM people \
                 WHERE age >= (SELECT quantile(age, 0.75) FROM people)"
            }
            Self::Older => {
                "SELECT p.oneid, count(*) AS value FROM people p JOIN people q ON q.age > p.age \
                 GROUP BY p.oneid"
            }
        }
    }

    /// The tag's values, given all `people` with their ages. People without a value are omitted.
    pub(super) fn values(self, people: &[(OneId, Value)]) -> Vec<(OneId, Value)> {
        let ages = people.iter().filter_map(|(id, age)| match age {
            Value::Int(age) => Some((*id, *age)),
            _ => None,
        });
        let ages: Vec<(OneId, i128)> = ages.collect();
        let mut sorted: Vec<i128> = ages.iter().map(|(_, age)| *age).collect();
        sorted.sort_unstable();
        let (count, total) = (sorted.len() as i128, sorted.iter().sum::<i128>());
        let different: BTreeSet<i128> = sorted.iter().copied().collect();
        let quarter = (sorted.len() * 3).div_ceil(4).max(1) - 1;
        let values = ages.iter().filter_map(|(id, age)| {
            let value = match self {
                Self::Place => Some(different.range(..=age).count() as i128),
                Self::AboveMean => (age * count > total).then_some(*age),
                Self::Oldest => (*age >= sorted[quarter]).then_some(*age),
                Self::Older => {
                    let older = sorted.iter().filter(|other| *other > age).count() as i128;
                    (older > 0).then_some(older)
                }
            };
            Some((*id, Value::Int(value?)))
        });
        values.collect()
    }
}
