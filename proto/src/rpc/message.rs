//! Messages behind `dyn`, the description of a unary RPC, and the codec for both.

use std::any::Any;

use prost::Message;
use tonic::{
    Status,
    codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder},
};

use super::Rule;

/// The request or response of a unary RPC.
pub trait WireMessage: Any + Send + Sync {
    /// Appends its Protocol Buffers encoding.
    fn write_to(&self, buffer: &mut EncodeBuf<'_>);
}

/// A [`WireMessage`] whose type is known only from the [`Method`] that it belongs to.
pub struct AnyMessage(Box<dyn WireMessage>);

impl AnyMessage {
    /// The message, for `downcast_ref`.
    pub fn as_any(&self) -> &dyn Any {
        &*self.0
    }
}

/// The request of a unary RPC. Every RPC has its own request type.
pub trait UnaryRequest: WireMessage {
    /// The RPC's response.
    type Response: WireMessage;

    /// The RPC.
    fn method() -> &'static Method;
}

type DecodeFn = fn(&mut DecodeBuf<'_>) -> Result<AnyMessage, prost::DecodeError>;

/// A unary RPC: its rule, and the operations that need the types of its messages.
pub struct Method {
    /// What its proto file declares.
    pub rule: Rule,
    pub(super) request_decoder: AnyCodec,
    pub(super) response_decoder: AnyCodec,
    clone_request: fn(&dyn Any) -> AnyMessage,
}

impl Method {
    pub(crate) const fn new<Q>(rule: Rule) -> Self
    where
        Q: UnaryRequest + Message + Default + Clone,
        Q::Response: Message + Default,
    {
        Self {
            rule,
            request_decoder: AnyCodec(decode::<Q>),
            response_decoder: AnyCodec(decode::<Q::Response>),
            clone_request: |request| erase(request.downcast_ref::<Q>().expect(SAME_TYPE).clone()),
        }
    }

    /// A copy of a request of this RPC, for a retry.
    ///
    /// # Panics
    /// If the request belongs to another RPC.
    pub fn clone_request(&self, request: &AnyMessage) -> AnyMessage {
        (self.clone_request)(request.as_any())
    }
}

const SAME_TYPE: &str = "a message is only passed along with the method that it belongs to";

/// Hides the type of a message.
pub fn erase(message: impl WireMessage) -> AnyMessage {
    AnyMessage(Box::new(message))
}

/// Restores the type of a message.
///
/// # Panics
/// If it has another type.
pub fn downcast<M: WireMessage>(message: AnyMessage) -> M {
    let message: Box<dyn Any> = message.0;
    let Ok(message) = message.downcast() else {
        panic!("{SAME_TYPE}");
    };
    *message
}

fn decode<M>(buffer: &mut DecodeBuf<'_>) -> Result<AnyMessage, prost::DecodeError>
where
    M: WireMessage + Message + Default,
{
    let mut message = Box::<M>::default();
    message.merge(buffer)?;
    Ok(AnyMessage(message))
}

/// Encodes any message, and decodes messages of one type.
#[derive(Clone, Copy)]
pub(super) struct AnyCodec(DecodeFn);

impl Codec for AnyCodec {
    type Encode = AnyMessage;
    type Decode = AnyMessage;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        *self
    }

    fn decoder(&mut self) -> Self {
        *self
    }
}

impl Encoder for AnyCodec {
    type Item = AnyMessage;
    type Error = Status;

    fn encode(&mut self, message: AnyMessage, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        message.0.write_to(buffer);
        Ok(())
    }
}

impl Decoder for AnyCodec {
    type Item = AnyMessage;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<AnyMessage>, Status> {
        // The gRPC specification assigns INTERNAL to a message that cannot be parsed.
        let decoded = (self.0)(buffer).map_err(|error| Status::internal(error.to_string()));
        decoded.map(Some)
    }
}
