//! `QualityService.ListRangeKeys` on the wire. A page token is `INDEX:AS_OF:OFFSET`.

use tagma_core::{AsOf, ErrorKind, LogIndex, schema::Name, time::parse_date};
use tagma_proto::pb::ingest::v1::{ListRangeKeysRequest, ListRangeKeysResponse};
use tonic::Status;

use crate::{
    error::Error,
    grpc::convert::{invalid, status},
    service::{DateRange, KeySelection, QualityService, RangePosition},
};

pub(super) async fn list_range_keys(
    service: &QualityService,
    request: ListRangeKeysRequest,
) -> Result<ListRangeKeysResponse, Status> {
    let table = Name::new(&request.table).map_err(|error| invalid(error.to_string()))?;
    let day = |text: &str| parse_date(text).map_err(|error| invalid(error.to_string()));
    let parents = Vec::from_iter(request.parents.into_iter().map(|one| one.values));
    let selection = match request.range {
        Some(given) if parents.is_empty() => KeySelection::Dates(DateRange {
            first_day: day(&given.first_day)?,
            last_day: day(&given.last_day)?,
            scope: given.scope,
        }),
        None if !parents.is_empty() => KeySelection::Parents(parents),
        _ => return Err(invalid("exactly one of `range` and `parents` is required")),
    };
    let position = parse_token(&request.page_token);
    if position.is_none() && !request.page_token.is_empty() {
        return Err(invalid(
            "`page_token` must be the `next_page_token` of the previous page",
        ));
    }
    let page = service.range_keys(&table, &selection, position).await;
    let page = page.map_err(status)?;
    let mut response = ListRangeKeysResponse {
        next_page_token: page.next.map(token).unwrap_or_default(),
        has_later_rows: page.has_later_rows,
        ..ListRangeKeysResponse::default()
    };
    if page.rows.num_rows() > 0 {
        response.rows_ipc = tagma_cells::to_ipc(&page.rows)
            .map_err(|error| status(Error::wrap(ErrorKind::Internal, &error)))?;
    }
    Ok(response)
}

fn token(at: RangePosition) -> String {
    format!("{}:{}:{}", at.index.0, at.as_of.0, at.offset)
}

fn parse_token(token: &str) -> Option<RangePosition> {
    let (index, rest) = token.split_once(':')?;
    let (as_of, offset) = rest.split_once(':')?;
    Some(RangePosition {
        index: LogIndex(index.parse().ok()?),
        as_of: AsOf(as_of.parse().ok()?),
        offset: offset.parse().ok()?,
    })
}
