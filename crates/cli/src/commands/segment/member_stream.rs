//! The stream of members. One that breaks or falls silent is opened again behind the last person
//! who came, at the same index.

use std::time::Duration;

use tagma_client::{Connection, Failure, Messages, Pauses};
use tagma_core::ErrorKind;
use tagma_proto::pb::segment::v1::{MembersRequest, MembersResponse};
use tokio::time::sleep;

/// Times in a row that a stream is opened again though nobody came by the last one. Each opening
/// has its own patience.
const REOPENED_MAX: u32 = 6;

/// Members as they come in.
pub(super) struct MemberStream<'c> {
    connection: &'c Connection,
    /// Those who are still to come.
    request: MembersRequest,
    messages: Messages<MembersResponse>,
    reopened: u32,
    pauses: Pauses,
}

impl<'c> MemberStream<'c> {
    /// Asks for members.
    ///
    /// # Errors
    /// As for every call.
    pub(super) async fn open(
        connection: &'c Connection,
        request: MembersRequest,
    ) -> Result<Self, Failure> {
        Ok(Self {
            messages: connection.members(request.clone()).await?,
            connection,
            request,
            reopened: 0,
            pauses: Pauses::default(),
        })
    }

    /// The next message; `None` after the last one.
    ///
    /// # Errors
    /// As for every call; `Unavailable` and `Timeout` once the stream was opened again too often.
    pub(super) async fn next(&mut self) -> Result<Option<MembersResponse>, Failure> {
        loop {
            let error = match self.messages.next().await {
                Ok(message) => return Ok(message),
                Err(error) => error,
            };
            let passes = matches!(error.kind, ErrorKind::Unavailable | ErrorKind::Timeout);
            if !passes || self.reopened == REOPENED_MAX {
                return Err(error.into());
            }
            self.reopened += 1;
            let hint = error.retry_after_ms.map(Duration::from_millis);
            sleep(self.pauses.next(hint)).await;
            self.messages = self.connection.members(self.request.clone()).await?;
        }
    }

    /// Notes the last person who came, and the index and instant that all belong to.
    pub(super) fn go_on_behind(&mut self, oneid: i64, (log_index, as_of_unix_us): (u64, i64)) {
        if oneid > self.request.after_oneid {
            self.reopened = 0;
            self.pauses = Pauses::default();
        }
        self.request.after_oneid = oneid;
        let at = self.request.at.get_or_insert_default();
        at.log_index = Some(log_index);
        at.as_of_unix_us = Some(as_of_unix_us);
    }
}
