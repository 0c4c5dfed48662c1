//! What a caller with a row scope may change: their own objects, while nothing with another scope
//! reads them. Otherwise they could choose whom a delivery reaches outside their scope.

use std::collections::BTreeSet;

use tagma_core::{
    Diagnostic, ErrorKind,
    catalog::{ApplyDocuments, Catalog, Creator, DataObject, DefinitionKind, DefinitionRef},
    message,
    schema::Name,
};
use tagma_delivery::inputs::DeliveryInputs;
use tagma_delivery::{
    Engine,
    campaign::{self, CampaignInfo, CampaignState},
    list_runnable,
    spec::DeliverySpec,
};

use super::view::{View, described};
use crate::{
    error::{Error, Result},
    service::Context,
};

/// A delivery or campaign that reads with its author's grant.
struct AuthoredReader {
    /// `delivery` or `campaign`.
    kind: &'static str,
    name: String,
    author: String,
    inputs: DeliveryInputs,
    /// `false` for a completed sync, which reads its inputs again only on request.
    is_active: bool,
}

impl Context {
    /// The creator to record for a new object. `None` without authentication.
    pub(crate) fn creator(&self) -> Option<Creator> {
        self.account(&self.catalog())
    }

    fn account(&self, catalog: &Catalog) -> Option<Creator> {
        let (known, scope) = (self.caller.principal()?, self.caller.row_scope());
        Some(Creator::new(&catalog.accounts, &known.actor, scope))
    }

    /// Whether the caller is the author of what was started at `started`, and not a later user of
    /// the same name.
    pub(super) fn is_author(&self, author: &str, started: i64) -> bool {
        self.author() == author && !self.is_replaced(author, started)
    }

    /// Whether a user named `author` exists who was created after `started`.
    fn is_replaced(&self, author: &str, started: i64) -> bool {
        let catalog = self.catalog();
        let user = catalog.accounts.users.get(author);
        user.is_some_and(|user| user.created_at > started)
    }

    /// Whether `author` has the same row scope as the caller. Scopes are compared as text, because
    /// it is undecidable whether one contains another.
    fn has_scope_of(&self, author: &str) -> bool {
        let author = self.with_grant_of(author);
        author.is_ok_and(|author| author.caller.row_scope() == self.caller.row_scope())
    }

    /// Checks that the caller may sync an outside set. A sync continues from the members that
    /// earlier ones added, so with a row scope it would remove those outside that scope.
    ///
    /// # Errors
    /// PermissionDenied.
    pub(crate) fn authorize_set(&self, engine: &Engine, spec: &DeliverySpec) -> Result<()> {
        let (Some(set), Some(_)) = (&spec.set, self.caller.row_scope()) else {
            return Ok(());
        };
        let channel = spec.channel.to_lowercase();
        let mut syncs = engine.list_deliveries("", 0)?;
        syncs.retain(|one| one.spec.channel == channel && one.spec.set == spec.set);
        if syncs.iter().all(|one| {
            self.has_scope_of(&one.author) && !self.is_replaced(&one.author, one.created_at)
        }) {
            return Ok(());
        }
        let message = format!(
            "another user has synced the set `{set}` for people outside your row scope: choose \
             another set"
        );
        let diagnostic = Diagnostic::about("read_outside_scope", "set", set);
        Err(Error::new(ErrorKind::PermissionDenied, message).with_diagnostic(diagnostic))
    }

    /// Rejects the name of a deleted user whose deliveries would run with the new user's grant.
    ///
    /// # Errors
    /// Conflict.
    pub(in crate::service) fn reject_former_author(&self, user: &str) -> Result<()> {
        let catalog = self.catalog();
        // A retry finds the user that it has created.
        if catalog.accounts.users.contains_key(user) {
            return Ok(());
        }
        let readers = authored_readers(&catalog)?.into_iter();
        let left = readers.filter(|one| one.is_active && one.author == user);
        let left = Vec::from_iter(left.map(|one| format!("{} {}", one.kind, one.name)));
        if left.is_empty() {
            return Ok(());
        }
        let message = message!(
            "name_of_deleted_user",
            "a deleted user named `{user}` started {started}, which would run with the new user's \
             grant: cancel or end them first, or choose another name",
            user,
            started = left.join(", ")
        );
        Err(Error::new(ErrorKind::Conflict, message))
    }

    /// Checks that the caller may change, start or delete a campaign that they can see. A started
    /// one is visible with a row scope only to its author.
    ///
    /// # Errors
    /// PermissionDenied.
    pub(crate) fn authorize_campaign_change(&self, campaign: &CampaignInfo) -> Result<()> {
        if campaign.state != CampaignState::Draft {
            return Ok(());
        }
        self.require_creator("campaign", &campaign.name, campaign.creator.as_ref())
    }

    /// Checks that the caller may change or delete a definition, if it exists.
    ///
    /// # Errors
    /// PermissionDenied.
    pub(in crate::service) fn require_own(
        &self,
        catalog: &Catalog,
        definition: &DefinitionRef,
    ) -> Result<()> {
        let Some(last) = catalog.last_change(definition) else {
            return Ok(());
        };
        let (kind, name) = (definition.kind.document(), definition.name.as_str());
        self.require_creator(kind, name, last.creator.as_ref())
    }

    pub(super) fn require_creator(
        &self,
        kind: &str,
        name: &str,
        creator: Option<&Creator>,
    ) -> Result<()> {
        if self.caller.row_scope().is_none() || creator == self.account(&self.catalog()).as_ref() {
            return Ok(());
        }
        let origin = match creator {
            None => "has no recorded creator".to_owned(),
            Some(other) if other.actor == self.caller.actor() => {
                format!("was created by an earlier account named `{}`", other.actor)
            }
            Some(other) => format!("was created by `{}`", other.actor),
        };
        let message = format!(
            "{kind} `{name}` {origin}, and with a row scope you may change only what you created: \
             save a copy under another name, or ask a user without a row scope"
        );
        let diagnostic = Diagnostic::about("not_creator", kind, name);
        Err(Error::new(ErrorKind::PermissionDenied, message).with_diagnostic(diagnostic))
    }

    /// Checks that a caller with a row scope may create, change or delete a segment or list.
    ///
    /// # Errors
    /// PermissionDenied.
    pub(super) async fn protect_shared(&self, view: &View, object: &DataObject) -> Result<()> {
        if self.caller.row_scope().is_none() {
            return Ok(());
        }
        let catalog = view.whole();
        let (kind, name) = match object {
            DataObject::Segment(name) => {
                self.require_own(catalog, &DefinitionRef::new(DefinitionKind::Segment, name))?;
                ("segment", name)
            }
            DataObject::List(name) => {
                if let Some(list) = catalog.list_at(name.as_str(), catalog.applied) {
                    self.require_creator("list", name.as_str(), list.creator.as_ref())?;
                }
                ("list", name)
            }
            // A scope suspends the permissions for other definitions, and limits manual values.
            _ => return Ok(()),
        };
        match self
            .wider_reader(view, &catalog.affected_by(object))
            .await?
        {
            None => Ok(()),
            Some(reader) => Err(read_outside_scope(kind, name, &reader)),
        }
    }

    /// As [`Self::protect_shared`], for the segments and views of documents. A definition that they
    /// repeat unchanged needs no ownership, and a new description affects no reader.
    pub(super) async fn protect_shared_from(
        &self,
        view: &View,
        documents: &ApplyDocuments,
    ) -> Result<()> {
        if self.caller.row_scope().is_none() {
            return Ok(());
        }
        let catalog = view.whole();
        let origin = documents.author.as_ref().map(|author| author.origin);
        let require_own = |kind, name: &Name, is_same: bool| {
            let definition = DefinitionRef::new(kind, name);
            if is_same && catalog.origin(&definition) == Some(origin.unwrap_or_default()) {
                return Ok(());
            }
            self.require_own(catalog, &definition)
        };
        for new in &documents.views {
            let is_same = catalog.views.get(&new.name) == Some(new);
            require_own(DefinitionKind::View, &new.name, is_same)?;
        }
        for new in &documents.segments {
            let old = catalog.segment_at(new.name.as_str(), catalog.applied);
            require_own(DefinitionKind::Segment, &new.name, old == Some(new))?;
            if old.is_none_or(|old| old.expr != new.expr || old.timezone != new.timezone) {
                let segment = DataObject::Segment(new.name.clone());
                self.protect_shared(view, &segment).await?;
            }
        }
        Ok(())
    }

    /// Describes a definition, delivery or campaign that reads one of the `affected` objects under
    /// another row scope than the caller's, if there is one.
    async fn wider_reader(
        &self,
        view: &View,
        affected: &BTreeSet<DataObject>,
    ) -> Result<Option<String>> {
        let catalog = view.whole();
        let account = self.account(catalog);
        if let Some(reader) = account.and_then(|own| catalog.unscoped_reader(affected, &own)) {
            let name = (!view.hides(&reader)).then(|| described(&reader));
            return Ok(name.or_else(|| Some("a definition".to_owned())));
        }
        let lineage = self.lineage_of(catalog).await;
        let reader = authored_readers(catalog)?.into_iter().find(|reader| {
            !reader.inputs.objects(&lineage).is_disjoint(affected)
                && !self.has_scope_of(&reader.author)
        });
        Ok(reader.map(|reader| format!("another user's {}", reader.kind)))
    }
}

fn authored_readers(catalog: &Catalog) -> Result<Vec<AuthoredReader>> {
    let mut readers = Vec::new();
    for stored in campaign::list(catalog.records.iter())? {
        if matches!(stored.state, CampaignState::Running | CampaignState::Paused) {
            readers.push(AuthoredReader {
                kind: "campaign",
                inputs: DeliveryInputs::of_campaign(&stored.live_spec),
                name: stored.spec.name,
                author: stored.author,
                is_active: true,
            });
        }
    }
    for delivery in list_runnable(catalog.records.iter())? {
        readers.push(AuthoredReader {
            kind: "delivery",
            inputs: DeliveryInputs::of_delivery(&delivery.spec),
            name: delivery.id,
            author: delivery.author,
            is_active: delivery.is_active,
        });
    }
    Ok(readers)
}

fn read_outside_scope(kind: &str, name: &Name, reader: &str) -> Error {
    let message = format!(
        "{reader} reads {kind} `{name}` for people outside your row scope, so you may not define, \
         change or delete it: use another name, or ask a user without a row scope"
    );
    let diagnostic = Diagnostic::about("read_outside_scope", kind, name);
    Error::new(ErrorKind::PermissionDenied, message).with_diagnostic(diagnostic)
}
