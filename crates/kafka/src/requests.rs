//! The requests that the client sends, and their protocol versions.

use std::ops::RangeInclusive;

use kafka_protocol::{
    messages::{self, ApiKey},
    protocol::{Decodable, Encodable, HeaderVersion},
};

/// A request and its response.
pub(crate) trait Request: Encodable + HeaderVersion + Sync {
    const KEY: ApiKey;
    /// The client uses the highest of these that the broker supports.
    const VERSIONS: RangeInclusive<i16>;
    type Response: Decodable + HeaderVersion + Send;
}

macro_rules! requests {
    ($($key:ident: $request:ident -> $response:ident, $versions:expr;)+) => {
        $(impl Request for messages::$request {
            const KEY: ApiKey = ApiKey::$key;
            const VERSIONS: RangeInclusive<i16> = $versions;
            type Response = messages::$response;
        })+
    };
}

// Transactions need Fetch 4 and ListOffsets 2, zstd needs Fetch 10, and Metadata 4 is the first
// version that can request a topic without creating it.
requests! {
    ApiVersions: ApiVersionsRequest -> ApiVersionsResponse, 0..=0;
    SaslHandshake: SaslHandshakeRequest -> SaslHandshakeResponse, 1..=1;
    SaslAuthenticate: SaslAuthenticateRequest -> SaslAuthenticateResponse, 0..=1;
    Metadata: MetadataRequest -> MetadataResponse, 4..=7;
    ListOffsets: ListOffsetsRequest -> ListOffsetsResponse, 2..=3;
    Fetch: FetchRequest -> FetchResponse, 4..=11;
    Produce: ProduceRequest -> ProduceResponse, 3..=7;
}
