//! Listing and deleting profile templates.

use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{Command, DataObject, RequestId},
    schema::{Name, TemplateDefinition},
};

use super::definitions::CatalogService;
use crate::{
    error::{Error, Result},
    proposal::propose_accepted,
    service::read::template_order::in_trial_order,
};

impl CatalogService {
    /// The templates at `index` (`None`: the latest), in the order in which they are tried.
    ///
    /// # Errors
    /// Expired; Unavailable without recent contact with a leader.
    pub(crate) async fn templates(
        &self,
        index: Option<LogIndex>,
    ) -> Result<Vec<TemplateDefinition>> {
        let (catalog, index) = self.context.defined_at(index).await?;
        let templates = in_trial_order(catalog.templates_at(index));
        Ok(templates.into_iter().cloned().collect())
    }

    /// Removes a template.
    ///
    /// # Errors
    /// NotFound; PermissionDenied; any error of the Raft proposal.
    pub(crate) async fn delete_template(
        &self,
        name: &str,
        request: Option<RequestId>,
    ) -> Result<LogIndex> {
        let name = Name::new(name).map_err(|error| Error::wrap(ErrorKind::Invalid, &error))?;
        self.context
            .authorize_change(DataObject::Template(name.clone()))
            .await?;
        let command = Command::DeleteTemplate { name };
        let applied = propose_accepted(&self.context.raft, command, request).await?;
        Ok(applied.index)
    }
}
