//! Listing profile templates.

use tagma_core::{LogIndex, schema::TemplateDefinition};

use super::definitions::CatalogService;
use crate::{error::Result, service::read::template_order::in_trial_order};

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
}
