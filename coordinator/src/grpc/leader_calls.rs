//! Services whose every call is served by the leader, with one plain function per RPC.

use super::{forward::Forwarder, guard::PerCaller};
use crate::service::Context;

/// Implements the services that `served_by_leader!` names.
pub(super) struct LeaderCalls {
    pub(super) context: PerCaller<Context>,
    pub(super) forwarder: Forwarder,
}

impl LeaderCalls {
    pub(super) fn new(context: &Context) -> Self {
        Self {
            context: PerCaller::new(context, |context| context),
            forwarder: Forwarder::new(context),
        }
    }
}

/// Implements a service for [`LeaderCalls`]. Each line names an RPC, its request, and its handler:
/// `async fn(&Context, Request) -> Result<Response>`.
macro_rules! served_by_leader {
    ($service:ident; $($method:ident($request:ty) => $handler:path;)+) => {
        #[tagma_macros::async_impl]
        impl $service for $crate::grpc::leader_calls::LeaderCalls {$(
            async fn $method(
                &self,
                request: tonic::Request<$request>,
            ) -> std::result::Result<
                tonic::Response<<$request as tagma_proto::rpc::UnaryRequest>::Response>,
                tonic::Status,
            > {
                use $crate::grpc::convert::status;
                let context = &self.context.of(&request)?;
                let here = |request| async move {
                    // A leader that is cut off from the others must not serve stale state.
                    context.in_touch().map_err(status)?;
                    $handler(context, request).await.map_err(status)
                };
                self.forwarder.led(request, here).await
            }
        )+}
    };
}

pub(super) use served_by_leader;
