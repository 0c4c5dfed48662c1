//! Calls for channels, consent, deliveries, campaigns and staff tasks.

use tagma_proto::pb::delivery::v1 as delivery;

calls! { Freely;
    /// Lists the kinds of channel, with their settings and content fields.
    list_channel_kinds(delivery::ListChannelKindsRequest) -> delivery::ListChannelKindsResponse;
    /// Lists the defined channels.
    list_channels(delivery::ListChannelsRequest) -> delivery::ListChannelsResponse;
    /// Creates or changes a channel. If a response is lost, the retry fails with a conflict.
    save_channel(delivery::SaveChannelRequest) -> delivery::SaveChannelResponse;
    /// Deletes a channel. If a response is lost, the retry does not find the channel.
    delete_channel(delivery::DeleteChannelRequest) -> delivery::DeleteChannelResponse;
    /// Checks a channel's credentials without sending a message.
    test_channel(delivery::TestChannelRequest) -> delivery::TestChannelResponse;
    /// Records opt-ins or opt-outs.
    set_consent(delivery::SetConsentRequest) -> delivery::SetConsentResponse;
    /// Returns the consent of an address or a person.
    get_consent(delivery::GetConsentRequest) -> delivery::GetConsentResponse;
    /// Returns the newest messages of a sandbox channel.
    list_inbox(delivery::ListInboxRequest) -> delivery::ListInboxResponse;
    /// Returns one page of a WeCom channel's contacts.
    list_contacts(delivery::ListContactsRequest) -> delivery::ListContactsResponse;
    /// Counts the people that each rule would remove from a delivery.
    plan_delivery(delivery::PlanDeliveryRequest) -> delivery::PlanDeliveryResponse;
    /// Renders a delivery's message for one person.
    preview_message(delivery::PreviewMessageRequest) -> delivery::PreviewMessageResponse;
    /// Starts a delivery. Set `request_id`, or a retry can start a second one.
    create_delivery(delivery::CreateDeliveryRequest) -> delivery::CreateDeliveryResponse;
    /// Lists deliveries, newest first.
    list_deliveries(delivery::ListDeliveriesRequest) -> delivery::ListDeliveriesResponse;
    /// Returns a delivery and its progress.
    get_delivery(delivery::GetDeliveryRequest) -> delivery::GetDeliveryResponse;
    /// Pauses, resumes, cancels or retries a delivery, or runs a sync.
    control_delivery(delivery::ControlDeliveryRequest) -> delivery::ControlDeliveryResponse;
    /// Returns the conversions and the uplift of a delivery or a campaign.
    get_report(delivery::GetReportRequest) -> delivery::GetReportResponse;
    /// Lists the campaigns.
    list_campaigns(delivery::ListCampaignsRequest) -> delivery::ListCampaignsResponse;
    /// Returns a campaign and its progress.
    get_campaign(delivery::GetCampaignRequest) -> delivery::GetCampaignResponse;
    /// Creates or changes a campaign. If a response is lost, the retry fails with a conflict.
    save_campaign(delivery::SaveCampaignRequest) -> delivery::SaveCampaignResponse;
    /// Starts, pauses, resumes or ends a campaign.
    control_campaign(delivery::ControlCampaignRequest) -> delivery::ControlCampaignResponse;
    /// Deletes a campaign. If a response is lost, the retry does not find the campaign.
    delete_campaign(delivery::DeleteCampaignRequest) -> delivery::DeleteCampaignResponse;
    /// Lists staff tasks.
    list_tasks(delivery::ListTasksRequest) -> delivery::ListTasksResponse;
    /// Records the outcome of a staff task.
    complete_task(delivery::CompleteTaskRequest) -> delivery::CompleteTaskResponse;
    /// Returns the phone number for an open task of the caller.
    reveal_task_phone(delivery::RevealTaskPhoneRequest) -> delivery::RevealTaskPhoneResponse;
}

calls! { Never;
    /// Sends one message to a given address. Not retried, because a retry could send it twice.
    send_test(delivery::SendTestRequest) -> delivery::SendTestResponse;
}
