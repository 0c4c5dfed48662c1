//! The client's address, which the first coordinator that sees a request determines.

use std::net::IpAddr;

use http::{Extensions, HeaderMap, HeaderValue, request::Parts};
use tagma_auth::{FORWARDED_FOR, ProxyNetwork};
use tonic::transport::server::TcpConnectInfo;

/// Carries the client's address when a request is forwarded to the leader.
const CLIENT_ADDRESS: &str = "tagma-client-address";

/// The peer of a request's connection, or the client behind it if it is a trusted proxy.
pub(in crate::grpc) fn connected_client(
    headers: &HeaderMap,
    extensions: &Extensions,
    trusted: &[ProxyNetwork],
) -> Option<IpAddr> {
    let peer = extensions.get::<TcpConnectInfo>()?.remote_addr()?.ip();
    let lines = headers.get_all(FORWARDED_FOR).into_iter();
    let lines = Vec::from_iter(lines.map(HeaderValue::as_bytes));
    Some(tagma_auth::client_address(peer, &lines, trusted))
}

/// The client's address. It is also put into the header that forwarding passes on, replacing
/// whatever the client sent there. `relayed` is the value of the `tagma-relayed` header, if another
/// node has relayed the request.
pub(super) fn client_address(
    request: &mut Parts,
    is_forwarded: bool,
    relayed: Option<HeaderValue>,
    trusted: &[ProxyNetwork],
) -> Option<IpAddr> {
    let parse = |value: &HeaderValue| value.to_str().ok()?.parse::<IpAddr>().ok();
    if is_forwarded {
        return parse(request.headers.get(CLIENT_ADDRESS)?);
    }
    let (headers, extensions) = (&request.headers, &request.extensions);
    // Nodes can be inside a trusted network, but they do not append to `X-Forwarded-For`.
    let address = match relayed {
        Some(value) => parse(&value).or_else(|| connected_client(headers, extensions, &[])),
        None => connected_client(headers, extensions, trusted),
    };
    request.headers.remove(FORWARDED_FOR);
    request.headers.remove(CLIENT_ADDRESS);
    let value = HeaderValue::try_from(address?.to_string()).ok()?;
    request.headers.insert(CLIENT_ADDRESS, value);
    address
}

#[cfg(test)]
mod tests {
    use http::Request;

    use super::*;

    /// A request in which the client claims to be 192.0.2.1, and 192.0.2.2 in the nodes' header.
    fn request_from(peer: &str) -> Parts {
        let connection = TcpConnectInfo {
            local_addr: None,
            remote_addr: Some((peer.parse::<IpAddr>().unwrap(), 1).into()),
        };
        let request = Request::builder()
            .header(FORWARDED_FOR, "192.0.2.1")
            .header(CLIENT_ADDRESS, "192.0.2.2");
        let request = request.extension(connection).body(()).unwrap();
        request.into_parts().0
    }

    #[test]
    fn the_leader_sees_the_address_that_the_first_coordinator_determined() {
        let trusted = ["10.0.0.0/8".parse().unwrap()];
        for (peer, relayed, expected) in [
            ("10.0.0.1", None, "192.0.2.1"),
            ("192.0.2.9", None, "192.0.2.9"),
            ("10.0.0.1", Some("192.0.2.9"), "192.0.2.9"),
            ("10.0.0.1", Some("1"), "10.0.0.1"),
        ] {
            let expected = Some(expected.parse().unwrap());
            let (mut first, relayed) = (request_from(peer), relayed.map(HeaderValue::from_static));
            assert_eq!(
                client_address(&mut first, false, relayed, &trusted),
                expected
            );
            assert!(!first.headers.contains_key(FORWARDED_FOR));
            let mut forwarded = request_from("10.0.0.2");
            forwarded.headers = first.headers;
            assert_eq!(
                client_address(&mut forwarded, true, None, &trusted),
                expected
            );
        }
    }
}
