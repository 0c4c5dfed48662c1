//! SidebarService.

use tagma_delivery::channel::SidebarSettings;
use tagma_proto::pb::access::v1::{self as pb, sidebar_service_server::SidebarService};

use super::rpc_table::rpc_table;
use crate::{
    error::{Result, for_public},
    service::{Context, access::AccountService, delivery::LeaderEngine},
};

rpc_table! { SidebarService for Context;
    quorum get_sidebar(pb::GetSidebarRequest) => get;
    quorum save_sidebar(pb::SaveSidebarRequest) => save;
    quorum login_with_wecom(pb::LoginWithWecomRequest) => login;
    quorum sign_sidebar_page(pb::SignSidebarPageRequest) => sign;
}

async fn get(context: &Context, _: pb::GetSidebarRequest) -> Result<pb::GetSidebarResponse> {
    let engine = LeaderEngine::get(context).await.map_err(for_public)?;
    let verification = engine.sidebar_verification()?;
    let Some(sidebar) = engine.sidebar()? else {
        return Ok(pb::GetSidebarResponse {
            verification,
            ..pb::GetSidebarResponse::default()
        });
    };
    Ok(pb::GetSidebarResponse {
        suspended: engine.is_sidebar_suspended(&sidebar),
        settings: Some(pb::SidebarSettings {
            channel: sidebar.settings.channel,
            identifier: sidebar.settings.identifier,
            verification: sidebar.settings.verification,
            linked_only: sidebar.settings.linked_only,
        }),
        corp_id: sidebar.corp_id,
        agent_id: sidebar.agent_id,
        verification,
    })
}

async fn save(
    context: &Context,
    request: pb::SaveSidebarRequest,
) -> Result<pb::SaveSidebarResponse> {
    AccountService::new(context.clone()).check_may_trust_app()?;
    let engine = LeaderEngine::get(context).await?;
    let Some(settings) = request.settings else {
        engine.delete_sidebar().await?;
        return Ok(pb::SaveSidebarResponse::default());
    };
    context.caller.note("channel", &settings.channel);
    let settings = SidebarSettings {
        channel: settings.channel,
        identifier: settings.identifier,
        verification: settings.verification,
        linked_only: settings.linked_only,
    };
    let trusted_domain = engine.save_sidebar(settings).await?;
    Ok(pb::SaveSidebarResponse { trusted_domain })
}

async fn login(
    context: &Context,
    request: pb::LoginWithWecomRequest,
) -> Result<pb::LoginWithWecomResponse> {
    let accounts = AccountService::new(context.clone());
    let issued = accounts.login_with_wecom(&request.code).await?;
    Ok(pb::LoginWithWecomResponse {
        secret: issued.secret.expose().to_owned(),
        user: issued.entry.token.created_by,
    })
}

async fn sign(
    context: &Context,
    request: pb::SignSidebarPageRequest,
) -> Result<pb::SignSidebarPageResponse> {
    let engine = LeaderEngine::get(context).await?;
    let signed = engine.sign_sidebar_page(&request.url).await?;
    Ok(pb::SignSidebarPageResponse {
        timestamp_seconds: signed.timestamp,
        nonce: signed.nonce,
        signature: signed.signature,
    })
}
