//! The requests that the client sends, and their protocol versions.

use std::ops::RangeInclusive;

use kafka_protocol::{
    messages::{self, ApiKey},
    protocol::{Decodable, Encodable, HeaderVersion},
};

/// A request and its response.
pub(crate) trait Request: Encodable + HeaderVersion + Sync {
    const KEY: ApiKey;
    type Response: Decodable + HeaderVersion + Send;

    /// The client uses the highest of these that the broker supports.
    fn versions(&self) -> RangeInclusive<i16>;
}

macro_rules! requests {
    ($($key:ident: $request:ident -> $response:ident, $versions:expr;)+) => {
        $(impl Request for messages::$request {
            const KEY: ApiKey = ApiKey::$key;
            type Response = messages::$response;

            fn versions(&self) -> RangeInclusive<i16> {
                $versions
            }
        })+
    };
}

// Transactions need ListOffsets 2.
requests! {
    ApiVersions: ApiVersionsRequest -> ApiVersionsResponse, 0..=0;
    SaslHandshake: SaslHandshakeRequest -> SaslHandshakeResponse, 1..=1;
    SaslAuthenticate: SaslAuthenticateRequest -> SaslAuthenticateResponse, 0..=1;
    ListOffsets: ListOffsetsRequest -> ListOffsetsResponse, 2..=3;
    OffsetForLeaderEpoch: OffsetForLeaderEpochRequest -> OffsetForLeaderEpochResponse, 2..=3;
    Produce: ProduceRequest -> ProduceResponse, 3..=7;
}

impl Request for messages::MetadataRequest {
    const KEY: ApiKey = ApiKey::Metadata;
    type Response = messages::MetadataResponse;

    /// Version 4 is the first that can request a topic without creating it, 8 the first with
    /// authorized operations, and 10 the first with topic IDs.
    fn versions(&self) -> RangeInclusive<i16> {
        let has_operations = self.include_topic_authorized_operations;
        let lowest = if has_operations { 8 } else { 4 };
        lowest..=10
    }
}

impl Request for messages::FetchRequest {
    const KEY: ApiKey = ApiKey::Fetch;
    type Response = messages::FetchResponse;

    /// Transactions need version 4, and zstd 10. Version 13 names the topic by its ID, so it never
    /// reads a new topic of the same name.
    fn versions(&self) -> RangeInclusive<i16> {
        let has_ids = self.topics.iter().all(|topic| !topic.topic_id.is_nil());
        4..=if has_ids { 13 } else { 11 }
    }
}
