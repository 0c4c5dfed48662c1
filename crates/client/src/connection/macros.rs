//! Macros that declare the methods of a connection.

/// One call of a generated client's method, retried as `$repeat` allows.
macro_rules! call {
    ($self:ident, $repeat:ident, $client:ident.$method:ident($request:ident)) => {
        $self
            .call(
                $request,
                $crate::retries::Repeat::$repeat,
                |channel, request| async move {
                    let client = $client::new(channel)
                        .max_decoding_message_size(tagma_proto::MESSAGE_BYTES_MAX)
                        .max_encoding_message_size(tagma_proto::MESSAGE_BYTES_MAX);
                    { client }.$method(request).await
                },
            )
            .await
    };
}

/// A public method for each call that has one response and is safe to retry.
macro_rules! calls {
    ($(
        $(#[$doc:meta])*
        $name:ident: $client:ident.$method:ident($request:ty) -> $response:ty;
    )*) => {
        impl $crate::Connection {
            $(
                $(#[$doc])*
                ///
                /// # Errors
                /// The coordinator's error, or `Unavailable` if none responds.
                pub async fn $name(
                    &self,
                    request: $request,
                ) -> Result<$response, tagma_proto::RemoteError> {
                    call!(self, Freely, $client.$method(request))
                }
            )*
        }
    };
}
