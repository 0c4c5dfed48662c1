//! Forwards each call to the leader, where a handler of the same name serves it.

use tagma_core::{ErrorKind, OneId};
use tagma_proto::{
    MESSAGE_BYTES_MAX,
    pb::delivery::v1::{
        self as pb,
        callback_service_server::{CallbackService, CallbackServiceServer},
        campaign_service_server::{CampaignService, CampaignServiceServer},
        channel_service_server::{ChannelService, ChannelServiceServer},
        coupon_service_server::CouponServiceServer,
        delivery_policy_service_server::DeliveryPolicyServiceServer,
        delivery_service_server::{DeliveryService, DeliveryServiceServer},
        launch_service_server::LaunchServiceServer,
        link_service_server::LinkServiceServer,
        message_service_server::MessageServiceServer,
        reply_service_server::ReplyServiceServer,
        task_service_server::{TaskService, TaskServiceServer},
    },
};
use tonic::service::Routes;

use super::{
    super::rpc_table::{Handlers, rpc_table},
    callbacks, campaigns, channels, deliveries, reports, tasks,
};
use crate::{
    error::{Error, Result},
    service::Context,
};

/// Maximum size of a callback: a body of 1 MiB, and its headers.
const CALLBACK_BYTES_MAX: usize = 2 << 20;
/// Maximum size of a request with a link's token.
const LINK_BYTES_MAX: usize = 64 << 10;

/// Adds the services to a coordinator's routes.
pub(in crate::grpc) fn add_services(routes: Routes, context: &Context) -> Routes {
    let service = || Handlers::new(context);
    let callbacks = CallbackServiceServer::new(service());
    let channels = ChannelServiceServer::new(service());
    let coupons = CouponServiceServer::new(service());
    routes
        .add_service(callbacks.max_decoding_message_size(CALLBACK_BYTES_MAX))
        .add_service(CampaignServiceServer::new(service()))
        .add_service(channels.max_decoding_message_size(MESSAGE_BYTES_MAX))
        .add_service(coupons.max_decoding_message_size(MESSAGE_BYTES_MAX))
        .add_service(DeliveryPolicyServiceServer::new(service()))
        .add_service(DeliveryServiceServer::new(service()))
        .add_service(LaunchServiceServer::new(service()))
        .add_service(LinkServiceServer::new(service()).max_decoding_message_size(LINK_BYTES_MAX))
        .add_service(MessageServiceServer::new(service()))
        .add_service(ReplyServiceServer::new(service()))
        .add_service(TaskServiceServer::new(service()))
}

/// The person that a request names.
pub(super) fn person(raw: i64) -> Result<OneId> {
    let invalid = || Error::new(ErrorKind::Invalid, format!("{raw} is not a OneID"));
    OneId::from_i64(raw).ok_or_else(invalid)
}

rpc_table! { ChannelService for Context;
    quorum list_channel_kinds(pb::ListChannelKindsRequest) => channels::list_channel_kinds;
    quorum list_channels(pb::ListChannelsRequest) => channels::list_channels;
    quorum save_channel(pb::SaveChannelRequest) => channels::save_channel;
    quorum test_channel(pb::TestChannelRequest) => channels::test_channel;
    quorum set_consent(pb::SetConsentRequest) => channels::set_consent;
    quorum get_consent(pb::GetConsentRequest) => channels::get_consent;
    quorum list_person_consent(pb::ListPersonConsentRequest) => channels::list_person_consent;
    quorum list_inbox(pb::ListInboxRequest) => channels::list_inbox;
}

rpc_table! { DeliveryService for Context;
    quorum plan_delivery(pb::PlanDeliveryRequest) => deliveries::plan_delivery;
    quorum preview_message(pb::PreviewMessageRequest) => deliveries::preview_message;
    quorum send_test(pb::SendTestRequest) => deliveries::send_test;
    quorum create_delivery(pb::CreateDeliveryRequest) => deliveries::create_delivery;
    quorum list_deliveries(pb::ListDeliveriesRequest) => deliveries::list_deliveries;
    quorum get_delivery(pb::GetDeliveryRequest) => deliveries::get_delivery;
    quorum control_delivery(pb::ControlDeliveryRequest) => deliveries::control_delivery;
    quorum get_report(pb::GetReportRequest) => reports::get_report;
    quorum set_report_goal(pb::SetReportGoalRequest) => reports::set_report_goal;
    quorum get_program_report(pb::GetProgramReportRequest) => reports::get_program_report;
    quorum set_control_group(pb::SetControlGroupRequest) => reports::set_control_group;
}

rpc_table! { CampaignService for Context;
    quorum list_campaigns(pb::ListCampaignsRequest) => campaigns::list_campaigns;
    quorum get_campaign(pb::GetCampaignRequest) => campaigns::get_campaign;
    quorum save_campaign(pb::SaveCampaignRequest) => campaigns::save_campaign;
    quorum test_campaign(pb::TestCampaignRequest) => super::campaign_test::test_campaign;
    quorum control_campaign(pb::ControlCampaignRequest) => campaigns::control_campaign;
}

rpc_table! { TaskService for Context;
    quorum list_tasks(pb::ListTasksRequest) => tasks::list_tasks;
    quorum complete_task(pb::CompleteTaskRequest) => tasks::complete_task;
    quorum reveal_task_phone(pb::RevealTaskPhoneRequest) => tasks::reveal_task_phone;
}

rpc_table! { CallbackService for Context;
    quorum receive(pb::ReceiveRequest) => callbacks::receive;
    quorum get_unsubscription(pb::GetUnsubscriptionRequest) => callbacks::get_unsubscription;
    quorum unsubscribe(pb::UnsubscribeRequest) => callbacks::unsubscribe;
}
