//! The thresholds and histograms of an RFM tag.

use arrow::{array::AsArray, datatypes::Int64Type};
use futures::TryStreamExt;
use tagma_core::{
    ErrorKind, Value,
    schema::{RfmForm, RowSelection, TagKind},
};

use super::{
    groups::{Counts, bins},
    request::{Previewer, blocking},
};
use crate::{
    error::{Error, Result},
    service::read::internal_sql::select,
};

const BINS_MAX: i128 = 40;

/// The value types of recency, frequency and monetary value, as `RfmForm::measures_sql` returns
/// them.
const KINDS: [TagKind; 3] = [
    TagKind::Int,
    TagKind::Int,
    TagKind::Decimal {
        precision: 18,
        scale: 2,
    },
];

/// The distribution of recency, frequency and monetary value among the buyers.
#[derive(Debug)]
pub(crate) struct RfmSummary {
    pub(crate) buyers: u64,
    /// The threshold of each measure, as a decimal number; empty if there are no buyers to compute
    /// it from.
    pub(crate) thresholds: [String; 3],
    pub(crate) histograms: [Counts; 3],
}

impl Previewer<'_> {
    pub(super) async fn rfm(&self, form: &RfmForm, rows: &RowSelection) -> Result<RfmSummary> {
        let invalid = |problem: String| Error::new(ErrorKind::Invalid, problem);
        let sql = form.thresholds_sql(rows).map_err(invalid)?;
        let found = select(self.context, &self.point, &sql).await?;
        let threshold = |column: usize| match found.first().and_then(|row| row.get(column)) {
            Some(Value::Text(number)) => without_trailing_zeros(number).to_owned(),
            _ => String::new(),
        };
        let thresholds = [0, 1, 2].map(threshold);
        let sql = form.measures_sql(rows).map_err(invalid)?;
        let mut batches = self.ask(&sql, None).await?;
        let mut measures: [Vec<i64>; 3] = Default::default();
        while let Some(batch) = batches.try_next().await? {
            for (values, column) in measures.iter_mut().zip(batch.columns()) {
                values.extend(column.as_primitive::<Int64Type>().iter().flatten());
            }
        }
        blocking(move || RfmSummary {
            buyers: measures[0].len() as u64,
            thresholds,
            histograms: [0, 1, 2].map(|one| histogram(&mut measures[one], KINDS[one])),
        })
        .await
    }
}

fn without_trailing_zeros(number: &str) -> &str {
    if number.contains('.') {
        number.trim_end_matches('0').trim_end_matches('.')
    } else {
        number
    }
}

/// Bins of a round width up to the 99th percentile, so that outliers do not flatten the chart.
fn histogram(values: &mut [i64], kind: TagKind) -> Counts {
    values.sort_unstable();
    let Some(min) = values.first().copied().map(i128::from) else {
        return Counts::new();
    };
    let end = i128::from(values[values.len() * 99 / 100]);
    let widths = (0..20).flat_map(|power| [1, 2, 5].map(|digit| digit * 10_i128.pow(power)));
    let mut widths =
        widths.filter(|width| end.div_euclid(*width) - min.div_euclid(*width) < BINS_MAX);
    let width = widths.next().unwrap_or(1);
    let lows = (min.div_euclid(width)..=end.div_euclid(width)).map(|bin| bin * width);
    let lows = lows.map(|low| i64::try_from(low).unwrap_or(i64::MIN));
    bins(values, &lows.collect::<Vec<_>>(), kind)
}
