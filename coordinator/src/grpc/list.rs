//! ListService.

use futures::{StreamExt, future, stream};
use tagma_core::LogIndex;
use tagma_proto::{
    MESSAGE_BYTES_MAX,
    channel::GrpcChannel,
    pb::segment::v1::{
        DeleteListRequest, DeleteListResponse, FreezeSegmentRequest, FreezeSegmentResponse, Frozen,
        KeptList, ListChange as Change, ListHeader, ListListsRequest, ListListsResponse,
        RejectedEntry, WriteListRequest, WriteListResponse, list_service_client::ListServiceClient,
        list_service_server::ListService, write_list_request::Message,
    },
};
use tonic::{Request, Response, Status, Streaming};

use super::{
    convert::{invalid, read_request, request_id, status},
    expression::written,
    forward::{forwarded, relayed},
    guard::{caller, note_subject},
    rpc_table::{Handlers, rpc_table},
};
use crate::service::{self, ListChange, ListDraft, NamedList, launch::enforce_audience_check};

rpc_table! { ListService for service::ListService;
    custom write_list(Streaming<WriteListRequest>) -> WriteListResponse => write_list;
    local list_lists(ListListsRequest) => list_lists;
    leader delete_list(DeleteListRequest) => delete_list;
    leader freeze_segment(FreezeSegmentRequest) => freeze_segment;
}

async fn write_list(
    handlers: &Handlers<service::ListService>,
    mut request: Request<Streaming<WriteListRequest>>,
) -> Result<Response<WriteListResponse>, Status> {
    let service = handlers.service.of(&request)?;
    let caller = caller(&request)?;
    let Some(Message::Header(header)) = next(request.get_mut()).await? else {
        return Err(invalid("the first message must be `header`"));
    };
    note_subject(&caller, &header);
    caller.record_start().await.map_err(status)?;
    if let Some(leader) = handlers.forwarder.target(&request)? {
        let message = Some(Message::Header(header));
        let first = stream::iter([WriteListRequest { message }]);
        // An error in the client's stream ends the forwarded one, without its final message.
        let rest = forwarded(request).map(|rest| rest.scan((), |(), m| future::ready(m.ok())));
        let sent = rest.map(|rest| first.chain(rest));
        return client(leader).write_list(sent).await.map_err(relayed);
    }
    let mut messages = request.into_inner();
    let change = change_of(&header)?;
    let mut draft = ListDraft::default();
    loop {
        let entries = match next(&mut messages).await? {
            Some(Message::Entries(entries)) => entries,
            Some(Message::End(_)) => break,
            _ => {
                return Err(invalid(
                    "the list is incomplete: `header` must be followed by `entries` messages \
                     and a final `end`",
                ));
            }
        };
        let (of, values) = (&entries.r#type, &entries.values);
        service.take(&mut draft, of, values).map_err(status)?;
    }
    let (rejected, sample) = (draft.rejected, std::mem::take(&mut draft.sample));
    let id = request_id(header.request_id);
    let written = service.write((&header.name, change), draft, id).await;
    let (index, kept) = written.map_err(status)?;
    let sample = sample.into_iter();
    let sample = sample.map(|(entry, reason)| RejectedEntry {
        entry,
        reason_detail: tagma_proto::message_detail(&reason),
        reason: reason.text,
    });
    Ok(Response::new(WriteListResponse {
        log_index: index.0,
        list: Some(to_wire(kept)),
        rejected,
        rejected_sample: sample.collect(),
    }))
}

async fn list_lists(
    service: &service::ListService,
    request: ListListsRequest,
) -> Result<ListListsResponse, Status> {
    let index = request.log_index.map(LogIndex);
    let lists = service.lists(index).await.map_err(status)?;
    let lists = lists.into_iter().map(to_wire).collect();
    Ok(ListListsResponse { lists })
}

async fn delete_list(
    service: &service::ListService,
    request: DeleteListRequest,
) -> Result<DeleteListResponse, Status> {
    let id = request_id(request.request_id);
    let index = service.delete(&request.name, id).await;
    let log_index = index.map_err(status)?.0;
    Ok(DeleteListResponse { log_index })
}

async fn freeze_segment(
    service: &service::ListService,
    request: FreezeSegmentRequest,
) -> Result<FreezeSegmentResponse, Status> {
    let (read, id) = (read_request(request.at), request_id(request.request_id));
    let expression = written(request.expression)?;
    let warnings = enforce_audience_check(&service.context, &expression, true)
        .await
        .map_err(status)?;
    let frozen = service.freeze(expression, &read, &request.name, id);
    let (index, kept) = frozen.await.map_err(status)?;
    let (warnings, warning_details) = tagma_proto::messages_to_wire(&warnings);
    Ok(FreezeSegmentResponse {
        warnings,
        warning_details,
        log_index: index.0,
        list: Some(to_wire(kept)),
    })
}

fn client(channel: GrpcChannel) -> ListServiceClient {
    ListServiceClient::new(channel).max_encoding_message_size(MESSAGE_BYTES_MAX)
}

async fn next(messages: &mut Streaming<WriteListRequest>) -> Result<Option<Message>, Status> {
    let message = messages.message().await?;
    Ok(message.and_then(|message| message.message))
}

fn change_of(header: &ListHeader) -> Result<ListChange, Status> {
    match Change::try_from(header.change) {
        Ok(Change::Create) => Ok(ListChange::Create),
        Ok(Change::Add) => Ok(ListChange::Add),
        Ok(Change::Remove) => Ok(ListChange::Remove),
        Ok(Change::Replace) => Ok(ListChange::Replace),
        Ok(Change::Unspecified) | Err(_) => Err(invalid(
            "`change` is not set, or has a value that this server does not support",
        )),
    }
}

fn to_wire((name, kept): NamedList) -> KeptList {
    KeptList {
        name: name.to_string(),
        identifiers: kept.identifiers,
        oneids: kept.people,
        changed_unix_us: kept.changed,
        creator: kept.creator.map(|one| one.actor).unwrap_or_default(),
        frozen: kept.frozen.map(|frozen| frozen_to_wire(&frozen)),
    }
}

fn frozen_to_wire(frozen: &tagma_core::catalog::Frozen) -> Frozen {
    let (origin, source) = match frozen.expr.strip_prefix(tagma_lookalike::FROZEN_PREFIX) {
        _ if frozen.partner.is_some() => ("partner", ""),
        Some(source) => ("lookalike", source),
        None => ("expression", frozen.expr.as_str()),
    };
    Frozen {
        log_index: frozen.index.0,
        as_of_unix_us: frozen.as_of.0,
        expr: frozen.expr.clone(),
        origin: origin.to_owned(),
        source_expr: source.to_owned(),
    }
}
