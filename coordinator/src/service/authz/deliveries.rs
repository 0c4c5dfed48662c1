//! Which deliveries, campaigns, channel settings and tasks a caller may see.
//!
//! A delivery or campaign is as confidential as everything that it reads. Its numbers describe the
//! people in its author's row scope, so a caller with a row scope sees only their own.

use std::sync::Arc;

use tagma_core::{
    Diagnostic, ErrorKind, Message,
    access::{Label, Permission},
    catalog::{Catalog, DataObject, Lineage, Origin},
    message,
    outbound::DeliveryPurpose,
    schema::{Name, Sensitivity},
    segment::parse,
};
use tagma_delivery::inputs::{DeliveryInputs, address_objects};
use tagma_delivery::{
    ChannelView, DeliveryView, Engine,
    campaign::{CampaignInfo, CampaignSpec, CampaignState, StoredCampaign},
    channel,
    spec::DeliverySpec,
    task::TaskViewer,
    visibility::OutcomeLabels,
};

use super::{lineage_cache::Labels, outcomes::hidden_source};
use crate::{
    error::{Error, Result},
    service::Context,
};

/// One caller's access to deliveries and campaigns.
pub(crate) struct DeliveryAccess<'c> {
    context: &'c Context,
    catalog: Arc<Catalog>,
    lineage: Arc<Lineage>,
    outcomes: Arc<OutcomeLabels>,
}

impl Context {
    /// Checks that the caller may use these delivery purposes, and notes them in the audit log.
    ///
    /// # Errors
    /// PermissionDenied.
    pub(crate) fn authorize_purposes(
        &self,
        purposes: impl IntoIterator<Item = DeliveryPurpose>,
    ) -> Result<()> {
        let purposes = std::collections::BTreeSet::from_iter(purposes);
        if purposes.is_empty() {
            return Ok(());
        }
        let names = Vec::from_iter(purposes.iter().map(|one| one.name()));
        self.caller.note("purpose", names.join(","));
        if purposes.iter().any(|one| !one.is_marketing()) {
            self.caller.require(Permission::SendService)?;
        }
        Ok(())
    }

    /// The caller's access to deliveries and campaigns under the current definitions.
    pub(crate) async fn delivery_access(&self) -> DeliveryAccess<'_> {
        let catalog = self.catalog();
        let Labels { lineage, outcomes } = self.labels_of(&catalog).await;
        DeliveryAccess {
            context: self,
            catalog,
            lineage,
            outcomes,
        }
    }

    /// Checks that saving a channel does not replace one from a repository.
    ///
    /// # Errors
    /// Conflict.
    pub(crate) fn authorize_channel_edit(&self, name: &Name) -> Result<()> {
        let channels = channel::list(self.catalog().records.iter())?;
        let mut applied = channels.iter().filter(|one| one.from_repository);
        if applied.any(|one| one.document.name == *name) {
            return Err(read_only("channel", name.as_str()));
        }
        Ok(())
    }

    /// Checks that the caller may set or read consent by address.
    ///
    /// # Errors
    /// PermissionDenied with a row scope, because an address can be that of any person.
    pub(crate) fn authorize_addresses(&self) -> Result<()> {
        if self.caller.row_scope().is_none() {
            return Ok(());
        }
        let message = message!(
            "scope_needs_oneid",
            "with a row scope, name people by OneID instead of by address"
        );
        Err(Error::new(ErrorKind::PermissionDenied, message))
    }
}

impl DeliveryAccess<'_> {
    /// A channel without the parts that the caller may not see.
    pub(crate) fn redacted(&self, mut channel: ChannelView) -> ChannelView {
        if !self.context.caller.allows(Permission::ManageChannels) {
            let document = &mut channel.document;
            document.settings.clear();
            document.tag_alerts = None;
            for source in [&mut document.address, &mut document.staff] {
                source.take_if(|source| !self.sees_objects(address_objects(source)));
            }
        }
        channel
    }

    /// A delivery that the caller may see.
    ///
    /// # Errors
    /// NotFound, also if it is hidden.
    pub(crate) fn delivery(&self, engine: &Engine, id: &str) -> Result<DeliveryView> {
        let delivery = engine.delivery(id)?;
        let visible = self.sees_delivery(engine, &delivery).then_some(delivery);
        visible.ok_or_else(|| {
            not_found(message!(
                "unknown_name",
                "no delivery has the ID `{name}`",
                name = id,
                kind = "delivery"
            ))
        })
    }

    /// A campaign that the caller may see.
    ///
    /// # Errors
    /// NotFound, also if it is hidden.
    pub(crate) fn campaign(&self, engine: &Engine, name: &str) -> Result<CampaignInfo> {
        let campaign = engine.campaign(name)?;
        let visible = self.sees_campaign(&campaign).then_some(campaign);
        visible.ok_or_else(|| not_found(Message::unknown("campaign", &name)))
    }

    /// A campaign that the caller may start, pause, end or delete.
    ///
    /// # Errors
    /// As [`Self::campaign`] and [`Self::authorize_repository_campaigns`].
    pub(crate) fn controlled_campaign(&self, engine: &Engine, name: &str) -> Result<CampaignInfo> {
        let campaign = self.campaign(engine, name)?;
        if campaign.state == CampaignState::Draft && campaign.origin == Origin::Repository.name() {
            self.authorize_repository_campaigns()?;
        }
        self.context.authorize_campaign_change(&campaign)?;
        Ok(campaign)
    }

    /// Checks that the caller may apply, start or delete campaigns from a repository.
    ///
    /// # Errors
    /// PermissionDenied without `deliver`, or with a row scope: the campaign would permanently run
    /// for only that scope.
    pub(in crate::service) fn authorize_repository_campaigns(&self) -> Result<()> {
        self.context.caller.require(Permission::Deliver)?;
        if self.context.caller.row_scope().is_none() {
            return Ok(());
        }
        let message = message!(
            "scope_no_repository_campaign",
            "with a row scope, you may not apply, start or delete a campaign from a file: save \
             your own in the console"
        );
        Err(Error::new(ErrorKind::PermissionDenied, message))
    }

    /// Checks that the caller may create a delivery: its purpose, whether it is a service message,
    /// and what it would read from the outcomes table and copy into it.
    ///
    /// # Errors
    /// Invalid for an identifying `layer` or a service sync; PermissionDenied for a missing
    /// permission, or a hidden campaign or delivery that it names.
    pub(crate) fn check_delivery(&self, spec: &DeliverySpec) -> Result<()> {
        if spec.service {
            if spec.set.is_some() {
                let message = message!(
                    "service_sync",
                    "a sync cannot be a service message: give it a `purpose` instead"
                );
                return Err(Error::new(ErrorKind::Invalid, message));
            }
            self.authorize_service_messages()?;
        }
        self.context.authorize_purposes(spec.purpose)?;
        self.check_outcomes(&DeliveryInputs::of_delivery(spec), spec.layer.as_deref())
    }

    /// As [`Self::check_delivery`], for a campaign, which shares its label with earlier campaigns
    /// of its name.
    ///
    /// # Errors
    /// As [`Self::check_delivery`]; PermissionDenied if a hidden campaign had its name.
    pub(crate) fn check_campaign(&self, spec: &CampaignSpec) -> Result<()> {
        if spec.has_service_messages() {
            self.authorize_service_messages()?;
        }
        self.context.authorize_purposes(spec.purposes())?;
        if !self.sees(self.outcomes.of_campaign(&spec.name)) {
            return Err(may_not_define(&spec.name));
        }
        self.check_outcomes(&DeliveryInputs::of_campaign(spec), spec.layer.as_deref())
    }

    fn authorize_service_messages(&self) -> Result<()> {
        self.context.caller.require(Permission::SendService)?;
        self.context.caller.note("service_messages", true);
        Ok(())
    }

    /// Warns if the default clearance of staff does not cover a campaign that assigns tasks.
    pub(crate) fn task_warning(&self, spec: &CampaignSpec) -> Option<Message> {
        let has_tasks = spec.steps.iter().any(|step| step.task.is_some());
        if !has_tasks || self.context.access.is_none() {
            return None;
        }
        let limit = self.context.caller.label_limit();
        let mut label = self.outcomes.of_campaign(&spec.name);
        let DeliveryInputs(texts) = DeliveryInputs::of_campaign(spec);
        for expr in texts.iter().filter_map(|text| parse(text).ok()) {
            let rows = self.outcomes.read_by(&self.catalog, &expr, limit);
            label = label.join(self.lineage.label_of(&expr)).join(rows);
        }
        (!label.is_within(Label::of(Sensitivity::Internal))).then(|| {
            message!(
                "tasks_above_clearance",
                "campaign `{name}` reads data above the default clearance of staff, who will not \
                 see the tasks of their store: assign its tasks to user names, or raise their \
                 clearance",
                name = spec.name
            )
        })
    }

    /// Rejects inputs that name a hidden campaign or delivery, and a `layer` tag that is derived
    /// from identifiers. A tag that the caller may not see passes, and is later reported as
    /// unknown.
    fn check_outcomes(&self, inputs: &DeliveryInputs, layer: Option<&str>) -> Result<()> {
        if !self.sees_named_sources(inputs) {
            return Err(hidden_source());
        }
        let Some(layer) = layer else {
            return Ok(());
        };
        let objects = DeliveryInputs::of_tag(layer).objects(&self.lineage);
        let is_identifying = objects
            .iter()
            .any(|tag| self.lineage.label(tag).identifying);
        if !is_identifying || !self.sees_objects(objects) {
            return Ok(());
        }
        let message = message!(
            "identifying_layer",
            "tag `{layer}` cannot be a `layer`, because its values would be copied into the \
             outcomes table: choose a tag that is not derived from identifiers",
            layer
        );
        Err(Error::new(ErrorKind::Invalid, message))
    }

    /// Whether the caller may see a delivery. A campaign's step is visible only with the campaign,
    /// which chose its people. For a deleted campaign, the label of its outcome rows decides.
    pub(crate) fn sees_delivery(&self, engine: &Engine, delivery: &DeliveryView) -> bool {
        let sees_campaign = || match engine.campaign(&delivery.campaign) {
            Ok(campaign) => self.sees_campaign(&campaign),
            Err(error) => error.kind() == ErrorKind::NotFound,
        };
        self.sees_numbers_of(&delivery.author, delivery.created_at)
            && self.sees(self.outcomes.of_delivery(&delivery.id))
            && self.sees_inputs(&DeliveryInputs::of_delivery(&delivery.spec))
            && (delivery.campaign.is_empty() || sees_campaign())
    }

    pub(crate) fn sees_campaign(&self, campaign: &CampaignInfo) -> bool {
        let sees_run = |started| self.sees_numbers_of(&campaign.author, started);
        campaign.started.is_none_or(sees_run) && self.sees_document(campaign)
    }

    /// Checks that saving a campaign replaces neither a hidden one nor one from a repository.
    ///
    /// # Errors
    /// PermissionDenied; Conflict.
    pub(crate) fn authorize_campaign_edit(&self, engine: &Engine, name: &str) -> Result<()> {
        match engine.campaign(name) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            Err(error) => Err(error.into()),
            Ok(known) if !self.sees_campaign(&known) => Err(may_not_define(name)),
            Ok(known) if known.origin == Origin::Repository.name() => {
                Err(read_only("campaign", name))
            }
            Ok(known) => self.context.authorize_campaign_change(&known),
        }
    }

    /// Checks that the caller may replace a stored campaign with `apply`.
    ///
    /// # Errors
    /// PermissionDenied.
    pub(in crate::service) fn authorize_replacing(&self, known: &StoredCampaign) -> Result<()> {
        if self.sees_spec(&known.live_spec) {
            return Ok(());
        }
        Err(may_not_define(&known.spec.name))
    }

    /// The caller as a reader of tasks.
    ///
    /// # Errors
    /// Corrupt if a campaign cannot be read.
    pub(crate) fn task_viewer(&self, engine: &Engine) -> Result<TaskViewer> {
        let caller = &self.context.caller;
        let (campaigns, author) = (engine.list_campaigns()?, self.context.author());
        let hidden = campaigns.iter().filter(|one| !self.sees_document(one));
        let own = campaigns.iter().filter(|one| one.author == author);
        Ok(TaskViewer {
            own_campaigns: own.map(|one| one.name.clone()).collect(),
            may_reveal: caller.allows(Permission::Reveal),
            author,
            name: caller
                .principal()
                .map(|known| known.actor.clone())
                .unwrap_or_default(),
            sees_all: caller.allows(Permission::Deliver),
            has_scope: caller.row_scope().is_some(),
            users: self
                .context
                .catalog()
                .accounts
                .users
                .keys()
                .cloned()
                .collect(),
            hidden_campaigns: hidden.map(|one| one.name.clone()).collect(),
        })
    }

    pub(in crate::service) fn lineage(&self) -> &Lineage {
        &self.lineage
    }

    pub(in crate::service) fn sees_inputs(&self, inputs: &DeliveryInputs) -> bool {
        self.sees_objects(inputs.objects(&self.lineage)) && self.sees_named_sources(inputs)
    }

    /// Whether the caller sees what a campaign reads now, and what it has read before.
    fn sees_spec(&self, spec: &CampaignSpec) -> bool {
        self.sees(self.outcomes.of_campaign(&spec.name))
            && self.sees_inputs(&DeliveryInputs::of_campaign(spec))
    }

    /// Whether the caller sees the outcome rows of a campaign, by name, or of a delivery, by ID.
    pub(super) fn sees_outcomes_of(&self, kind: &str, name: &str) -> bool {
        self.sees(match kind {
            "campaign" => self.outcomes.of_campaign(name),
            _ => self.outcomes.of_delivery(name),
        })
    }

    fn sees_named_sources(&self, inputs: &DeliveryInputs) -> bool {
        let mut exprs = inputs.0.iter().filter_map(|text| parse(text).ok());
        exprs.all(|expr| self.sees(self.outcomes.named_by(&self.catalog, &expr)))
    }

    fn sees(&self, label: Label) -> bool {
        label.is_within(self.context.caller.label_limit())
    }

    fn sees_document(&self, campaign: &CampaignInfo) -> bool {
        self.sees_spec(&campaign.live_spec)
    }

    fn sees_objects(&self, objects: impl IntoIterator<Item = DataObject>) -> bool {
        let mut objects = objects.into_iter();
        objects.all(|object| self.sees(self.lineage.label(&object)))
    }

    fn sees_numbers_of(&self, author: &str, started: i64) -> bool {
        self.context.caller.row_scope().is_none() || self.context.is_author(author, started)
    }
}

/// A NotFound error for something hidden. `message` must be the one that the delivery engine
/// returns for a name that does not exist.
fn not_found(message: Message) -> Error {
    Error::new(ErrorKind::NotFound, message)
}

fn may_not_define(campaign: &str) -> Error {
    let message = message!(
        "name_not_allowed",
        "you may not define campaign `{name}`: use another name",
        name = campaign
    );
    Error::new(ErrorKind::PermissionDenied, message)
}

pub(in crate::service) fn read_only(kind: &str, name: &str) -> Error {
    let message = format!(
        "{kind} `{name}` is maintained in a repository: change its file, or save a copy under \
         another name"
    );
    let diagnostic = Diagnostic::about("maintained_in_repository", kind, name);
    Error::new(ErrorKind::Conflict, message).with_diagnostic(diagnostic)
}
