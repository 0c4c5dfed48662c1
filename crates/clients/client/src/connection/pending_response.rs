//! Unary calls. They share one copy of the retry loop, which sees no message types.

use std::{
    marker::PhantomData,
    pin::Pin,
    task::{Context, Poll},
};

use futures::future::BoxFuture;
use tagma_proto::{
    MESSAGE_BYTES_MAX, RemoteError,
    channel::HIDE_IDENTIFIERS,
    rpc::{AnyMessage, Client, Method, UnaryRequest, WireMessage, downcast, erase},
};
use tonic::{Request, metadata::MetadataValue};

use crate::{Connection, retries::Repeat};

/// A call in progress, retries included, whose response has the type `R`.
#[must_use = "a call is sent only when it is awaited"]
pub struct PendingResponse<'a, R> {
    reply: BoxFuture<'a, Result<AnyMessage, RemoteError>>,
    response: PhantomData<fn() -> R>,
}

impl<R: WireMessage> Future for PendingResponse<'_, R> {
    type Output = Result<R, RemoteError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.reply.as_mut().poll(context).map_ok(downcast)
    }
}

/// A method for each unary RPC, retried as its rule allows.
macro_rules! methods {
    ($($doc:literal $name:ident($request:ty) -> $response:ty;)*) => {
        impl Connection {$(
            #[doc = $doc]
            ///
            /// # Errors
            /// The coordinator's error or `Unavailable`, after the retries that its `RULE` allows.
            pub fn $name(&self, request: $request) -> PendingResponse<'_, $response> {
                self.unary(request, Repeat::from(<$request>::RULE))
            }
        )*}
    };
}

tagma_proto::unary_rpcs!(methods);

impl Connection {
    /// Calls the RPC that a request belongs to.
    pub(super) fn unary<Q: UnaryRequest>(
        &self,
        request: Q,
        repeat: Repeat,
    ) -> PendingResponse<'_, Q::Response> {
        PendingResponse {
            reply: self.call_method(Q::method(), erase(request), repeat, false),
            response: PhantomData,
        }
    }

    /// Calls `method` without the `reveal` permission.
    ///
    /// # Errors
    /// The coordinator's error, or `Unavailable` if none responds.
    pub fn call_hiding_identifiers(
        &self,
        method: &'static Method,
        request: AnyMessage,
    ) -> BoxFuture<'_, Result<AnyMessage, RemoteError>> {
        self.call_method(method, request, Repeat::from(method.rule), true)
    }

    #[tagma_macros::boxed]
    async fn call_method(
        &self,
        method: &'static Method,
        request: AnyMessage,
        repeat: Repeat,
        hides_identifiers: bool,
    ) -> Result<AnyMessage, RemoteError> {
        let attempt = |channel, headers: Request<()>| {
            let mut request = headers.map(|()| method.clone_request(&request));
            if hides_identifiers {
                let value = MetadataValue::from_static("1");
                request.metadata_mut().insert(HIDE_IDENTIFIERS, value);
            }
            let mut client = Client::new(channel)
                .max_decoding_message_size(MESSAGE_BYTES_MAX)
                .max_encoding_message_size(MESSAGE_BYTES_MAX);
            async move { client.call_method(method, request).await }
        };
        self.call((), repeat, attempt).await
    }
}
