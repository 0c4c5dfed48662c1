//! The snapshot that a driver reads. Request headers select it, and results report it in their
//! schema metadata under the same names.

use std::collections::HashMap;

use arrow::datatypes::{Field, Schema, SchemaRef};
use tagma_core::{
    AsOf, LogIndex,
    time::{TimestampText, parse_timestamp, print_timestamp},
};
use tonic::{Status, metadata::MetadataMap};

use super::super::convert::invalid;
use crate::service::ReadRequest;

/// Header for the log index to read at.
const AT: &str = "tagma-at";
/// Header for the value of `now()`.
const AS_OF: &str = "tagma-as-of";
/// Header for the time zone of calendar functions.
const TIMEZONE: &str = "tagma-timezone";

/// The snapshot that the headers select; without them, the current one.
pub(super) fn asked(headers: &MetadataMap) -> Result<ReadRequest, Status> {
    let index = text(headers, AT)?.map(|text| {
        let index = text.parse().map(LogIndex);
        index.map_err(|_| invalid(format!("header {AT} must be a log index, not `{text}`")))
    });
    let as_of = text(headers, AS_OF)?.map(|text| match parse_timestamp(text) {
        Ok(TimestampText::Instant(micros)) => Ok(AsOf(micros)),
        _ => Err(invalid(format!(
            "header {AS_OF} must be a timestamp with a UTC offset, such as 2026-01-31T00:00:00Z, \
             not `{text}`"
        ))),
    });
    Ok(ReadRequest {
        index: index.transpose()?,
        as_of: as_of.transpose()?,
        zone: text(headers, TIMEZONE)?.map(str::to_owned),
        ..ReadRequest::default()
    })
}

fn text<'a>(headers: &'a MetadataMap, name: &'static str) -> Result<Option<&'a str>, Status> {
    let text = headers.get(name).map(|value| value.to_str());
    let text = text.transpose();
    text.map_err(|_| invalid(format!("header {name} must be printable ASCII")))
}

/// The schema that drivers get, which must be the same before the rows and with them. All columns
/// are nullable, because a plan's nullability can change once the shards have responded.
pub(super) fn columns(schema: &Schema, (index, as_of): (LogIndex, AsOf)) -> SchemaRef {
    let fields = schema.fields().iter();
    let fields = fields.map(|field| Field::new(field.name(), field.data_type().clone(), true));
    let state = [
        (AT.to_owned(), index.to_string()),
        (AS_OF.to_owned(), print_timestamp(as_of.0)),
    ];
    let schema = Schema::new_with_metadata(fields.collect::<Vec<_>>(), HashMap::from(state));
    schema.into()
}

#[cfg(test)]
mod tests {
    use tonic::Code;

    use super::*;

    fn headers(given: &[(&'static str, &str)]) -> MetadataMap {
        let mut headers = MetadataMap::new();
        for (name, value) in given {
            headers.insert(*name, value.parse().expect("a value"));
        }
        headers
    }

    #[test]
    fn what_an_answer_tells_asks_for_its_state() {
        let state = (LogIndex(4_711), AsOf(1_790_000_000_000_001));
        let told = columns(&Schema::empty(), state);
        let told = told.metadata();
        let given = [(AT, told[AT].as_str()), (AS_OF, told[AS_OF].as_str())];
        let read = asked(&headers(&given));
        let read = read.expect("understood");
        assert_eq!((read.index, read.as_of), (Some(state.0), Some(state.1)));
        let now = asked(&MetadataMap::new());
        assert_eq!(now.expect("now"), ReadRequest::default());
    }

    #[test]
    fn a_header_that_is_not_understood_is_no_other_state() {
        for wrong in [(AT, "newest"), (AT, "-1"), (AS_OF, "2026-01-31 08:00")] {
            let refused = asked(&headers(&[wrong])).expect_err("refused");
            assert_eq!(refused.code(), Code::InvalidArgument, "{wrong:?}");
        }
    }
}
