//! Reads the made-up event with which a campaign is tested.

use std::collections::{BTreeMap, HashMap};

use tagma_core::{
    ErrorKind, Value, message,
    number::Decimal,
    schema::ColumnType,
    time::{TimestampText, Zone, local_to_utc, parse_date, parse_timestamp, zone},
};
use tagma_delivery::campaign::CampaignSpec;

use super::{people::PeopleReader, table_rows::stored_column};
use crate::{
    error::{Error, Result},
    service::Context,
};

/// Gives each of `texts` the type of its column in the table on whose rows a campaign starts.
///
/// # Errors
/// NotFound for a column that the caller does not see; Invalid for a text of another type.
pub(crate) async fn sample_event(
    context: &Context,
    spec: &CampaignSpec,
    texts: &HashMap<String, String>,
) -> Result<BTreeMap<String, Value>> {
    let Some(start) = spec.event_start().filter(|_| !texts.is_empty()) else {
        return Ok(BTreeMap::new());
    };
    let reader = PeopleReader::latest(context.clone()).await?;
    let table = reader.trigger_table(&start.table)?;
    let zone = zone(
        table
            .timezone
            .as_ref()
            .unwrap_or(&reader.point.cluster_zone),
    );
    let zone = zone.map_err(|error| Error::new(ErrorKind::Invalid, error.to_string()))?;
    let values = texts.iter().map(|(name, text)| {
        let column = stored_column(&table, name)?;
        let column_type = table.queried_type(&column).unwrap_or(ColumnType::Text);
        let value = parse(text, column_type, zone).ok_or_else(|| {
            let problem = message!(
                "invalid_sample_value",
                "the event's `{column}` must be a value of type {column_type}",
                column,
                column_type
            );
            Error::new(ErrorKind::Invalid, problem)
        })?;
        Ok((column.into(), value))
    });
    values.collect()
}

fn parse(text: &str, column_type: ColumnType, zone: Zone) -> Option<Value> {
    let decimal = |number: Decimal| Value::Decimal {
        unscaled: number.unscaled(),
        scale: number.scale(),
    };
    let trimmed = text.trim();
    Some(match column_type {
        _ if text.is_empty() => Value::Null,
        ColumnType::Text => Value::Text(text.to_owned()),
        ColumnType::Bool => Value::Bool(trimmed.parse().ok()?),
        ColumnType::Int => Value::Int(trimmed.parse::<i64>().ok()?.into()),
        ColumnType::Float => decimal(trimmed.parse().ok()?),
        ColumnType::Decimal { scale, .. } => {
            decimal(trimmed.parse::<Decimal>().ok()?.rescale(scale).ok()?)
        }
        ColumnType::Date => Value::Date(parse_date(trimmed).ok()?),
        ColumnType::Timestamp => Value::Timestamp(match parse_timestamp(trimmed).ok()? {
            TimestampText::Instant(time) => time,
            TimestampText::Local(time) => local_to_utc(time, zone).ok()?,
        }),
    })
}
