//! The opt-ins and opt-outs of one person, for any caller who may see the person's profile.

use tagma_core::OneId;
use tagma_delivery::{ChannelView, consent::StatementView};

use super::LeaderEngine;
use crate::{
    error::Result,
    service::{
        Context,
        identity::lookup::{IdentityService, PersonName},
        read::point::{ReadPoint, ReadRequest},
    },
};

/// Each channel that has a record for the person, with `opted_in` or `opted_out`. A channel that
/// cannot be read has `unknown`, so that it neither hides the others nor passes for consent.
///
/// # Errors
/// NotFound for a person who is unknown or outside the row scope; those of the leader.
pub(crate) async fn person_consent(
    context: &Context,
    oneid: OneId,
) -> Result<Vec<(ChannelView, &'static str)>> {
    let engine = LeaderEngine::get(context).await?;
    let point = ReadPoint::resolve(context, &ReadRequest::default()).await?;
    let identity = IdentityService::new(context.clone());
    let name = PersonName::OneId(oneid);
    let person = identity.existing_person(&name, point.index).await?;
    // The addresses are only compared with the records, so the caller need not see them.
    let author = context.unrestricted().author();
    let mut found = Vec::new();
    for view in engine.list_channels()? {
        let channel = view.document.name.as_str();
        let status = match engine
            .person_consent(&author, channel, person)
            .await
            .map(|one| one.status)
        {
            Ok(Some(consent)) => consent.name(),
            Ok(None) => continue,
            Err(_) => "unknown",
        };
        found.push((view, status));
    }
    Ok(found)
}

/// The consent history of a person for whom [`person_consent`] has succeeded. The names of columns
/// that the caller may not see are removed.
///
/// # Errors
/// Those of the leader.
pub(crate) async fn person_history(context: &Context, oneid: OneId) -> Result<Vec<StatementView>> {
    let mut history = LeaderEngine::get(context)
        .await?
        .consent_history(oneid)
        .await?;
    let view = context.view().await;
    let visible = view.visible();
    for statement in &mut history {
        let named = statement.column.split_once('.');
        let column = named
            .and_then(|(table, column)| visible.table_at(table, visible.applied)?.column(column));
        if column.is_none() {
            statement.column.clear();
            statement.stated = None;
        }
    }
    Ok(history)
}
