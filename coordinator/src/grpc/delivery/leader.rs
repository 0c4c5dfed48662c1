//! Forwards each call to the leader, where a handler of the same name serves it.

use tagma_core::{ErrorKind, OneId};
use tagma_proto::{
    MESSAGE_BYTES_MAX,
    pb::delivery::v1::{
        self as pb,
        callback_service_client::CallbackServiceClient,
        callback_service_server::{CallbackService, CallbackServiceServer},
        campaign_service_client::CampaignServiceClient,
        campaign_service_server::{CampaignService, CampaignServiceServer},
        channel_service_client::ChannelServiceClient,
        channel_service_server::{ChannelService, ChannelServiceServer},
        delivery_service_client::DeliveryServiceClient,
        delivery_service_server::{DeliveryService, DeliveryServiceServer},
        task_service_client::TaskServiceClient,
        task_service_server::{TaskService, TaskServiceServer},
    },
};
use tonic::{Request, Response, Status, service::Routes};

use super::{
    super::{convert::status, forward::Forwarder, guard::PerCaller},
    callbacks, campaigns, channels, deliveries, reports, tasks,
};
use crate::{
    error::{Error, Result},
    service::{Context, LeaderService},
};

/// Maximum size of a callback: a body of 1 MiB, and its headers.
const CALLBACK_BYTES_MAX: usize = 2 << 20;

/// Adds the services to a coordinator's routes.
pub(in crate::grpc) fn add_services(routes: Routes, context: &Context) -> Routes {
    let service = || LeaderCalls {
        context: PerCaller::new(context, |context| context),
        forwarder: Forwarder::new(LeaderService::new(context.raft.clone())),
    };
    let callbacks = CallbackServiceServer::new(service());
    let channels = ChannelServiceServer::new(service());
    routes
        .add_service(callbacks.max_decoding_message_size(CALLBACK_BYTES_MAX))
        .add_service(CampaignServiceServer::new(service()))
        .add_service(channels.max_decoding_message_size(MESSAGE_BYTES_MAX))
        .add_service(DeliveryServiceServer::new(service()))
        .add_service(TaskServiceServer::new(service()))
}

/// The person that a request names.
pub(super) fn person(raw: i64) -> Result<OneId> {
    let invalid = || Error::new(ErrorKind::Invalid, format!("{raw} is not a OneID"));
    OneId::from_i64(raw).ok_or_else(invalid)
}

struct LeaderCalls {
    context: PerCaller<Context>,
    forwarder: Forwarder,
}

/// Implements a service by the handlers `module::method(&Context, request)`.
macro_rules! served_by_leader {
    ($service:ident, $client:ident;
     $($module:ident :: $method:ident($request:ident) -> $response:ident;)+) => {
        #[tagma_macros::async_impl]
        impl $service for LeaderCalls {$(
            async fn $method(
                &self,
                request: Request<pb::$request>,
            ) -> Result<Response<pb::$response>, Status> {
                let context = self.context.of(&request)?;
                let context = &context;
                let here = |request: pb::$request| async move {
                    // A leader that is cut off from the others must not serve stale state.
                    context.in_touch().map_err(status)?;
                    $module::$method(context, request).await.map_err(status)
                };
                let there = |leader, request: Request<pb::$request>| async move {
                    let client = $client::new(leader);
                    client.max_decoding_message_size(MESSAGE_BYTES_MAX).$method(request).await
                };
                self.forwarder.led(request, here, there).await
            }
        )+}
    };
}

served_by_leader! { ChannelService, ChannelServiceClient;
    channels::list_channel_kinds(ListChannelKindsRequest) -> ListChannelKindsResponse;
    channels::list_channels(ListChannelsRequest) -> ListChannelsResponse;
    channels::save_channel(SaveChannelRequest) -> SaveChannelResponse;
    channels::delete_channel(DeleteChannelRequest) -> DeleteChannelResponse;
    channels::test_channel(TestChannelRequest) -> TestChannelResponse;
    channels::set_consent(SetConsentRequest) -> SetConsentResponse;
    channels::get_consent(GetConsentRequest) -> GetConsentResponse;
    channels::list_inbox(ListInboxRequest) -> ListInboxResponse;
    channels::list_contacts(ListContactsRequest) -> ListContactsResponse;
}

served_by_leader! { DeliveryService, DeliveryServiceClient;
    deliveries::plan_delivery(PlanDeliveryRequest) -> PlanDeliveryResponse;
    deliveries::preview_message(PreviewMessageRequest) -> PreviewMessageResponse;
    deliveries::send_test(SendTestRequest) -> SendTestResponse;
    deliveries::create_delivery(CreateDeliveryRequest) -> CreateDeliveryResponse;
    deliveries::list_deliveries(ListDeliveriesRequest) -> ListDeliveriesResponse;
    deliveries::get_delivery(GetDeliveryRequest) -> GetDeliveryResponse;
    deliveries::control_delivery(ControlDeliveryRequest) -> ControlDeliveryResponse;
    reports::get_report(GetReportRequest) -> GetReportResponse;
}

served_by_leader! { CampaignService, CampaignServiceClient;
    campaigns::list_campaigns(ListCampaignsRequest) -> ListCampaignsResponse;
    campaigns::get_campaign(GetCampaignRequest) -> GetCampaignResponse;
    campaigns::save_campaign(SaveCampaignRequest) -> SaveCampaignResponse;
    campaigns::control_campaign(ControlCampaignRequest) -> ControlCampaignResponse;
    campaigns::delete_campaign(DeleteCampaignRequest) -> DeleteCampaignResponse;
}

served_by_leader! { TaskService, TaskServiceClient;
    tasks::list_tasks(ListTasksRequest) -> ListTasksResponse;
    tasks::complete_task(CompleteTaskRequest) -> CompleteTaskResponse;
}

served_by_leader! { CallbackService, CallbackServiceClient;
    callbacks::receive(ReceiveRequest) -> ReceiveResponse;
    callbacks::unsubscribe(UnsubscribeRequest) -> UnsubscribeResponse;
}
