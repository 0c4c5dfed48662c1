//! Has the leader store what an OIDC token says about its user, before the request is served.
//!
//! A follower sends the leader a `WhoAmI` with the same token. The leader verifies the token
//! itself, so no node has to accept claims from another.

use http::{HeaderMap, HeaderValue, header::AUTHORIZATION};
use tagma_core::ErrorKind;
use tagma_proto::pb::access::v1::{WhoAmIRequest, WhoAmIResponse};
use tonic::{Request, metadata::MetadataMap};
use tracing::warn;

use super::super::{
    convert::{error, status},
    forward::{Forwarder, forwarded},
};
use crate::{
    error::Result,
    service::{
        Context, Identity,
        access::AccountService,
        authn::{Access, Authentication, SignIn},
    },
};

/// Authenticates requests, and keeps the catalog's OIDC users current.
pub(super) struct SignIns {
    context: Context,
    forwarder: Forwarder,
}

impl SignIns {
    pub(super) fn new(context: &Context) -> Self {
        Self {
            context: context.clone(),
            forwarder: Forwarder::new(context),
        }
    }

    /// The sender of a request.
    ///
    /// # Errors
    /// Those of authentication, and those of a proposal if a changed grant cannot be stored.
    pub(super) async fn identify(
        &self,
        access: &Access,
        header: Option<&HeaderValue>,
        is_forwarded: bool,
    ) -> Result<Identity> {
        let text = header.map(|value| value.to_str().unwrap_or("invalid"));
        let catalog = self.context.catalog();
        let examined = access.authenticator.examine(&catalog, text).await?;
        let Authentication { principal, sign_in } = examined;
        if let (Some(sign_in), Some(header)) = (sign_in, header) {
            match self.store(&sign_in, header, is_forwarded).await {
                Ok(()) => {}
                // The node that forwarded the request has stored the sign-in, or retries it.
                Err(error) if is_forwarded && error.kind() == ErrorKind::NotLeader => {}
                // The leader stores a denial, and then rejects the token as this node does.
                Err(error) if principal.is_err() && error.kind() == ErrorKind::PermissionDenied => {
                }
                Err(error) if sign_in.is_renewal => warn!(%error, "cannot renew an OIDC grant"),
                Err(error) => return Err(error),
            }
        }
        principal.map(Identity::Known)
    }

    async fn store(
        &self,
        sign_in: &SignIn,
        header: &HeaderValue,
        is_forwarded: bool,
    ) -> Result<()> {
        let mut request = Request::new(WhoAmIRequest {});
        let headers = HeaderMap::from_iter([(AUTHORIZATION, header.clone())]);
        *request.metadata_mut() = MetadataMap::from_headers(headers);
        if is_forwarded {
            request = forwarded(request);
        }
        let accounts = &AccountService::new(self.context.clone());
        let here = |_: WhoAmIRequest| async move {
            let stored = accounts.store_sign_in(sign_in).await;
            stored.map(|()| WhoAmIResponse::default()).map_err(status)
        };
        let response = self.forwarder.on_leader(request, here).await;
        response.map(drop).map_err(|failure| error(&failure))
    }
}
