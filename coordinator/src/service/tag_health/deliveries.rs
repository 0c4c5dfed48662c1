//! `LeaderDeliveries`: converts between the delivery engine and tag health.

use std::sync::Arc;

use tagma_core::catalog::Lineage;
use tagma_delivery::inputs::{DeliveryInputs, address_objects};
use tagma_delivery::{Engine, report};
use tagma_tag_health::{
    Conversion, Deliveries, DeliveryNode, DeliveryReport, NodeId, PeopleNumber, Result, TagAlert,
};

use crate::service::Context;

pub(super) struct LeaderDeliveries<'a> {
    pub(super) context: &'a Context,
    pub(super) engine: Arc<Engine>,
}

#[tagma_macros::async_impl]
impl Deliveries for LeaderDeliveries<'_> {
    async fn nodes(&self, lineage: &Lineage, since: i64) -> Result<Vec<DeliveryNode>> {
        let access = self.context.delivery_access().await;
        let (engine, mut nodes) = (&self.engine, Vec::new());
        for channel in engine.list_channels()? {
            let channel = channel.document;
            let sources = channel.address.iter().chain(&channel.staff);
            nodes.push(DeliveryNode {
                id: NodeId::new("channel", &channel.name),
                inputs: sources.flat_map(|source| address_objects(source)).collect(),
                is_visible: true,
                title: channel.title,
            });
        }
        for campaign in engine.list_campaigns()? {
            nodes.push(DeliveryNode {
                id: NodeId::new("campaign", &campaign.name),
                inputs: DeliveryInputs::of_campaign(&campaign.live_spec).objects(lineage),
                is_visible: access.sees_campaign(&campaign),
                title: campaign.title,
            });
        }
        for delivery in engine.list_deliveries("", 0)? {
            if delivery.finished_at.is_none_or(|finished| finished > since) {
                nodes.push(DeliveryNode {
                    id: NodeId::new("delivery", &delivery.id),
                    inputs: DeliveryInputs::of_delivery(&delivery.spec).objects(lineage),
                    is_visible: access.sees_delivery(engine, &delivery),
                    title: delivery.spec.title,
                });
            }
        }
        Ok(nodes)
    }

    async fn report(&self, node: &NodeId) -> Result<DeliveryReport> {
        let viewer = self.context.author();
        let report = match node.kind {
            "campaign" => self.engine.campaign_report(&viewer, &node.name).await,
            _ => self.engine.delivery_report(&viewer, &node.name).await,
        };
        let report = report?;
        let conversion = Conversion {
            converted: people(report.total.converted),
            rate: report.total.conversion_rate,
            holdout_rate: report.holdout.map(|row| row.conversion_rate),
            simulated: report.simulated,
        };
        Ok(DeliveryReport {
            people: people(report.total.people),
            conversion: report.has_goal.then_some(conversion),
        })
    }

    fn has_alert_channel(&self) -> Result<bool> {
        let channels = self.engine.list_channels()?;
        Ok(channels.iter().any(|one| one.document.tag_alerts.is_some()))
    }

    async fn send_alerts(&self, problems: Vec<TagAlert>) -> Result<Vec<String>> {
        let alerts = Vec::from_iter(problems.into_iter().map(|alert| tagma_delivery::TagAlert {
            tag: alert.tag,
            owner: alert.owner,
            reason: alert.reason,
            is_confidential: alert.is_confidential,
        }));
        self.engine
            .alert_tag_owners(&alerts)
            .await
            .map_err(Into::into)
    }
}

fn people(report::PeopleNumber { count, expr }: report::PeopleNumber) -> PeopleNumber {
    PeopleNumber { count, expr }
}
