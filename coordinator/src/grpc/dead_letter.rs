//! `DeadLetterService` over gRPC.

use tagma_core::{Diagnostic, LogIndex, Message, catalog::ProducerId};
use tagma_proto::pb::ingest::v1::{
    ListDeadLettersRequest, ListDeadLettersResponse, ReplayDeadLettersRequest,
    ReplayDeadLettersResponse, StoredDeadLetter, dead_letter_service_server::DeadLetterService,
};
use tonic::{Request, Response, Status};

use super::{convert::status, forward::Forwarder, guard::caller};
use crate::{
    query::Letters,
    service::{self, DeadLetter, DeadLetterFilter, SegmentService},
};

/// The gRPC handlers of `DeadLetterService`.
pub(super) struct DeadLetters {
    service: service::DeadLetterService,
    segments: SegmentService,
    forwarder: Forwarder,
}

impl DeadLetters {
    pub(super) fn new(context: &service::Context) -> Self {
        Self {
            service: service::DeadLetterService::new(context.clone()),
            segments: SegmentService::new(context.clone()),
            forwarder: Forwarder::new(context),
        }
    }
}

/// The handlers that run on the leader.
impl DeadLetters {
    async fn replay_here(
        service: &service::DeadLetterService,
        request: ReplayDeadLettersRequest,
    ) -> Result<ReplayDeadLettersResponse, Status> {
        let letters = Letters {
            table: request.table,
            source: request.source,
            reason: reason_filter(request.reason, request.reason_id),
            after: request.after,
            limit: request.page_size as usize,
        };
        let wanted = DeadLetterFilter {
            letters,
            load: load(request.load),
        };
        let page = service.replay(wanted).await.map_err(status)?;
        Ok(ReplayDeadLettersResponse {
            rows: page.rows,
            staying: page.staying,
            created: page.created,
            next: page.next.map_or(0, |next| next.0),
            log_index: page.index.0,
        })
    }
}

#[tagma_macros::async_impl]
impl DeadLetterService for DeadLetters {
    async fn list_dead_letters(
        &self,
        request: Request<ListDeadLettersRequest>,
    ) -> Result<Response<ListDeadLettersResponse>, Status> {
        let caller = caller(&request)?;
        caller.note("table", &request.get_ref().table);
        let service = self.service.acting_for(caller);
        let request = request.into_inner();
        let at = request.log_index.map(LogIndex);
        let index = self.segments.read_index(at).await.map_err(status)?;
        let letters = Letters {
            table: request.table,
            source: request.source,
            reason: reason_filter(request.reason, request.reason_id),
            after: request.after,
            limit: request.page_size as usize,
        };
        let wanted = DeadLetterFilter {
            letters,
            load: load(request.load),
        };
        let page = service.list(wanted, index).await.map_err(status)?;
        Ok(Response::new(ListDeadLettersResponse {
            letters: page.letters.into_iter().map(letter).collect(),
            log_index: index.0,
            next: page.next.map_or(0, |next| next.0),
        }))
    }

    async fn replay_dead_letters(
        &self,
        request: Request<ReplayDeadLettersRequest>,
    ) -> Result<Response<ReplayDeadLettersResponse>, Status> {
        let service = self.service.acting_for(caller(&request)?);
        let here = |request| Self::replay_here(&service, request);
        self.forwarder.led(request, here).await
    }
}

/// The filter by rejection reason, in the form that workers compare. A worker that is too old to
/// read the reason's ID finds nothing, which is correct: no dead letter has such an ID yet.
fn reason_filter(text: String, id: String) -> String {
    let diagnostic = Diagnostic {
        id,
        ..Diagnostic::default()
    };
    Message::new(text, diagnostic).to_stored(tagma_core::catalog::FEATURE_LEVEL)
}

fn load(number: u64) -> Option<ProducerId> {
    (number > 0).then_some(ProducerId(number))
}

fn letter(letter: DeadLetter) -> StoredDeadLetter {
    StoredDeadLetter {
        letter: letter.letter.0,
        table: letter.table,
        source: letter.source,
        source_row: letter.source_row,
        reason_detail: tagma_proto::message_detail(&letter.reason),
        reason: letter.reason.text,
        original: letter.original,
        log_index: letter.letter.index().0,
        at_unix_us: letter.at.map(|at| at.0),
    }
}
