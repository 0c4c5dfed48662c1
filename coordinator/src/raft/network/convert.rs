//! Converts between openraft's requests and responses and the payloads of the protos.

use bytes::Bytes;
use openraft::raft::{
    AppendEntriesRequest, StreamAppendError, StreamAppendResult, TransferLeaderRequest,
    VoteRequest, VoteResponse,
};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tagma_core::catalog;
use tagma_core::error::chain;
use tonic::Status;

use crate::raft::codec::{
    AppendForm, AppendReplyForm, TransferForm, VoteForm, VoteReplyForm, VoteRequestForm,
    decode_entry, encode_entry,
};
use crate::raft::types::{LogId, RaftEntry, TypeConfig, Vote};

/// Encodes a payload.
fn encode<T: Serialize>(form: &T) -> Bytes {
    catalog::codec::encode(form).into()
}

/// Decodes a payload, or fails with `DATA_LOSS`.
fn decode<T: DeserializeOwned>(payload: &[u8], what: &'static str) -> Result<T, Status> {
    catalog::codec::decode(payload, what).map_err(|error| Status::data_loss(chain(&error)))
}

pub(super) fn vote_request(request: &VoteRequest<TypeConfig>) -> Bytes {
    encode(&VoteRequestForm {
        vote: request.vote.into(),
        last: request.last_log_id.map(Into::into),
        transfer: request.leadership_transfer_from.is_some(),
    })
}

/// `own` is the receiver's vote. The target of a transfer campaigns in the term after that of its
/// leader, and a term has one leader, so the payload need not name it.
pub(super) fn read_vote_request(
    payload: &[u8],
    own: Vote,
) -> Result<VoteRequest<TypeConfig>, Status> {
    let form: VoteRequestForm = decode(payload, "vote request")?;
    let mut request = VoteRequest::<TypeConfig>::new(form.vote.into(), form.last.map(Into::into));
    let is_next_term = own.leader_id.term + 1 == request.vote.leader_id.term;
    request.leadership_transfer_from = (form.transfer && is_next_term).then_some(own);
    Ok(request)
}

pub(super) fn vote_reply(reply: &VoteResponse<TypeConfig>) -> Bytes {
    encode(&VoteReplyForm {
        vote: reply.vote.into(),
        granted: reply.vote_granted,
        last: reply.last_log_id.map(Into::into),
    })
}

pub(super) fn read_vote_reply(payload: &[u8]) -> Result<VoteResponse<TypeConfig>, Status> {
    let form: VoteReplyForm = decode(payload, "vote reply")?;
    let vote: Vote = form.vote.into();
    Ok(VoteResponse::new(
        vote,
        form.last.map(Into::into),
        form.granted,
    ))
}

pub(super) fn append(request: &AppendEntriesRequest<TypeConfig>) -> (Bytes, Vec<Bytes>) {
    let form = AppendForm {
        vote: request.vote.into(),
        previous: request.prev_log_id.map(Into::into),
        committed: request.leader_commit.map(Into::into),
    };
    let entries = request
        .entries
        .iter()
        .map(|entry| encode_entry(entry).into());
    (encode(&form), entries.collect())
}

pub(super) fn read_append(
    payload: &[u8],
    entries: &[Bytes],
) -> Result<AppendEntriesRequest<TypeConfig>, Status> {
    let form: AppendForm = decode(payload, "append request")?;
    let entries = entries.iter().map(|frame| read_entry(frame));
    Ok(AppendEntriesRequest {
        vote: form.vote.into(),
        prev_log_id: form.previous.map(Into::into),
        entries: entries.collect::<Result<_, _>>()?,
        leader_commit: form.committed.map(Into::into),
    })
}

fn read_entry(frame: &[u8]) -> Result<RaftEntry, Status> {
    decode_entry(frame).map_err(|error| Status::data_loss(chain(&error)))
}

/// The last entry that a follower has once it has stored `request`.
pub(super) fn last_appended(request: &AppendEntriesRequest<TypeConfig>) -> Option<LogId> {
    let last = request.entries.last().map(|entry| entry.log_id);
    last.or(request.prev_log_id)
}

/// `last` is [`last_appended`] of the request.
pub(super) fn append_reply(reply: StreamAppendResult<TypeConfig>, last: Option<LogId>) -> Bytes {
    encode(&match reply {
        Ok(stored) if stored == last => AppendReplyForm::Stored,
        Ok(stored) => AppendReplyForm::StoredTo(stored.map(Into::into)),
        Err(StreamAppendError::Conflict(_)) => AppendReplyForm::Conflict,
        Err(StreamAppendError::HigherVote(vote)) => AppendReplyForm::NewerVote(vote.into()),
    })
}

pub(super) fn read_append_reply(
    payload: &[u8],
    request: &AppendEntriesRequest<TypeConfig>,
) -> Result<StreamAppendResult<TypeConfig>, Status> {
    Ok(match decode(payload, "append reply")? {
        AppendReplyForm::Stored => Ok(last_appended(request)),
        AppendReplyForm::StoredTo(stored) => Ok(stored.map(Into::into)),
        AppendReplyForm::Conflict => {
            let impossible =
                || Status::data_loss("a follower has a conflict before the first entry");
            Err(StreamAppendError::Conflict(
                request.prev_log_id.ok_or_else(impossible)?,
            ))
        }
        AppendReplyForm::NewerVote(vote) => Err(StreamAppendError::HigherVote(vote.into())),
    })
}

pub(super) fn transfer(request: &TransferLeaderRequest<TypeConfig>) -> Bytes {
    encode(&TransferForm {
        from: (*request.from_leader()).into(),
        to: *request.to_node_id(),
        last: request.last_log_id().map(|id| (*id).into()),
    })
}

pub(super) fn read_transfer(payload: &[u8]) -> Result<TransferLeaderRequest<TypeConfig>, Status> {
    let form: TransferForm = decode(payload, "transfer request")?;
    Ok(TransferLeaderRequest::new(
        form.from.into(),
        form.to,
        form.last.map(Into::into),
    ))
}

pub(super) fn vote(vote: Vote) -> Bytes {
    encode(&VoteForm::from(vote))
}

pub(super) fn read_vote(payload: &[u8]) -> Result<Vote, Status> {
    let form: VoteForm = decode(payload, "vote")?;
    Ok(form.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transfer_overrides_only_the_lease_of_the_leader_that_started_it() {
        let leader = Vote::new_committed(4, 1);
        let mut request = VoteRequest::new(Vote::new(5, 2), None);
        let authority = |request: &VoteRequest<TypeConfig>, own| {
            let read = read_vote_request(&vote_request(request), own);
            read.expect("a request").leadership_transfer_from
        };
        assert_eq!(authority(&request, leader), None);
        request.leadership_transfer_from = Some(leader);
        assert_eq!(authority(&request, leader), Some(leader));
        assert_eq!(authority(&request, Vote::new_committed(3, 3)), None);
        assert_eq!(authority(&request, Vote::new_committed(5, 3)), None);
    }
}
