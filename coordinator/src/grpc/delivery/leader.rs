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
    super::leader_calls::{LeaderCalls, served_by_leader},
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
    let service = || LeaderCalls::new(context);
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

served_by_leader! { ChannelService;
    list_channel_kinds(pb::ListChannelKindsRequest) => channels::list_channel_kinds;
    list_channels(pb::ListChannelsRequest) => channels::list_channels;
    save_channel(pb::SaveChannelRequest) => channels::save_channel;
    delete_channel(pb::DeleteChannelRequest) => channels::delete_channel;
    test_channel(pb::TestChannelRequest) => channels::test_channel;
    set_consent(pb::SetConsentRequest) => channels::set_consent;
    get_consent(pb::GetConsentRequest) => channels::get_consent;
    list_person_consent(pb::ListPersonConsentRequest) => channels::list_person_consent;
    list_inbox(pb::ListInboxRequest) => channels::list_inbox;
}

served_by_leader! { DeliveryService;
    plan_delivery(pb::PlanDeliveryRequest) => deliveries::plan_delivery;
    preview_message(pb::PreviewMessageRequest) => deliveries::preview_message;
    send_test(pb::SendTestRequest) => deliveries::send_test;
    create_delivery(pb::CreateDeliveryRequest) => deliveries::create_delivery;
    list_deliveries(pb::ListDeliveriesRequest) => deliveries::list_deliveries;
    get_delivery(pb::GetDeliveryRequest) => deliveries::get_delivery;
    control_delivery(pb::ControlDeliveryRequest) => deliveries::control_delivery;
    get_report(pb::GetReportRequest) => reports::get_report;
    set_report_goal(pb::SetReportGoalRequest) => reports::set_report_goal;
    get_program_report(pb::GetProgramReportRequest) => reports::get_program_report;
    set_control_group(pb::SetControlGroupRequest) => reports::set_control_group;
}

served_by_leader! { CampaignService;
    list_campaigns(pb::ListCampaignsRequest) => campaigns::list_campaigns;
    get_campaign(pb::GetCampaignRequest) => campaigns::get_campaign;
    save_campaign(pb::SaveCampaignRequest) => campaigns::save_campaign;
    test_campaign(pb::TestCampaignRequest) => super::campaign_test::test_campaign;
    control_campaign(pb::ControlCampaignRequest) => campaigns::control_campaign;
    delete_campaign(pb::DeleteCampaignRequest) => campaigns::delete_campaign;
}

served_by_leader! { TaskService;
    list_tasks(pb::ListTasksRequest) => tasks::list_tasks;
    complete_task(pb::CompleteTaskRequest) => tasks::complete_task;
    reveal_task_phone(pb::RevealTaskPhoneRequest) => tasks::reveal_task_phone;
}

served_by_leader! { CallbackService;
    receive(pb::ReceiveRequest) => callbacks::receive;
    get_unsubscription(pb::GetUnsubscriptionRequest) => callbacks::get_unsubscription;
    unsubscribe(pb::UnsubscribeRequest) => callbacks::unsubscribe;
}
