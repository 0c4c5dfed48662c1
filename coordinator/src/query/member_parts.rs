//! Decodes and truncates the parts of the member streams that workers return.

use arrow::error::ArrowError;
use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use tagma_core::{ErrorKind, OneId};
use tagma_sql::{from_ipc, to_ipc, values::member_oneids};

use super::MemberParts;
use crate::error::{Error, Result};

/// The OneIDs in one part of a member stream.
///
/// # Errors
/// Internal if the part cannot be decoded.
pub(crate) fn people_of(part: &[u8]) -> Result<Vec<OneId>> {
    member_oneids(part).map_err(|error| Error::wrap(ErrorKind::Internal, &error))
}

/// Truncates a member stream to its first `limit` members, and requests no part after that.
pub(crate) fn first_members(parts: MemberParts, limit: u64) -> MemberParts {
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    let first = stream::try_unfold((parts, limit), |(mut parts, left)| async move {
        if left == 0 {
            return Ok(None);
        }
        let Some(part) = parts.try_next().await? else {
            return Ok(None);
        };
        let truncated = truncated(part, left);
        let (part, rows) = truncated.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
        Ok::<_, Error>(Some((part, (parts, left - rows))))
    });
    first.boxed()
}

/// A part with at most `limit` rows, and its number of rows.
fn truncated(part: Bytes, limit: usize) -> std::result::Result<(Bytes, usize), ArrowError> {
    let batch = from_ipc(part.clone())?;
    if batch.num_rows() <= limit {
        return Ok((part, batch.num_rows()));
    }
    Ok((to_ipc(&batch.slice(0, limit))?, limit))
}
