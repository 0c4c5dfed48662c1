//! Which saved messages a caller may see and change. A message is as confidential as its tags.

use tagma_core::{ErrorKind, Message, access::Permission, message};
use tagma_delivery::inputs::DeliveryInputs;
use tagma_delivery::library::SavedMessage;

use super::deliveries::{DeliveryAccess, read_only};
use crate::{
    error::{Error, Result},
    service::Context,
};

impl DeliveryAccess<'_> {
    pub(crate) fn sees_message(&self, saved: &SavedMessage) -> bool {
        let delivery = saved.document.to_delivery();
        self.sees_inputs(&DeliveryInputs::of_delivery(&delivery))
    }
}

impl Context {
    /// Checks that the caller may replace a saved message.
    ///
    /// # Errors
    /// PermissionDenied.
    pub(in crate::service) async fn authorize_message_change(
        &self,
        known: &SavedMessage,
    ) -> Result<()> {
        self.caller.require(Permission::Deliver)?;
        let name = known.document.name.as_str();
        if !self.delivery_access().await.sees_message(known) {
            let message = message!(
                "message_name_not_allowed",
                "you may not define message `{name}`: use another name",
                name
            );
            return Err(Error::new(ErrorKind::PermissionDenied, message));
        }
        self.require_creator("message", name, known.creator.as_ref())
    }

    /// As [`Self::authorize_message_change`], for a change that does not come from a file.
    ///
    /// # Errors
    /// PermissionDenied; Conflict for a message from a repository.
    pub(crate) async fn authorize_message_edit(&self, known: &SavedMessage) -> Result<()> {
        self.authorize_message_change(known).await?;
        if known.from_repository {
            return Err(read_only("message", known.document.name.as_str()));
        }
        Ok(())
    }

    /// Checks that the caller may delete a saved message.
    ///
    /// # Errors
    /// NotFound if it is hidden; PermissionDenied.
    pub(crate) async fn authorize_message_deletion(&self, known: &SavedMessage) -> Result<()> {
        if !self.delivery_access().await.sees_message(known) {
            let message = Message::unknown("message", &known.document.name);
            return Err(Error::new(ErrorKind::NotFound, message));
        }
        self.authorize_message_change(known).await
    }
}
