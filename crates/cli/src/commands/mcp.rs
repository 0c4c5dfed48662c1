//! `tagma mcp`.

use std::{io, sync::Arc};

use futures::future::BoxFuture;
use tagma_client::{Connection, Failure};
use tagma_core::ErrorKind;
use tagma_mcp::{Api, Server};
use tagma_proto::{
    RemoteError,
    rpc::{AnyMessage, Method},
};
use tagma_web::PublicUrl;

/// The default port of the console.
const CONSOLE_PORT: u16 = 7780;

/// Serve an AI assistant with the Model Context Protocol on standard input and output
///
/// The assistant starts this command. It can search tags, count and explain audiences, read
/// campaign reports and save drafts, with the permissions of the token. For example:
///
///     {"mcpServers": {"tagma": {"command": "tagma", "args": ["mcp"]}}}
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct McpArgs {
    /// URL of the web console, for the links to drafts [default: port 7780 of the first endpoint]
    #[arg(long, env = "TAGMA_CONSOLE_URL", value_name = "URL")]
    console_url: Option<PublicUrl>,
}

struct RemoteApi(Connection);

impl Api for RemoteApi {
    fn call(
        &self,
        method: &'static Method,
        request: AnyMessage,
    ) -> BoxFuture<'_, Result<AnyMessage, RemoteError>> {
        self.0.call_hiding_identifiers(method, request)
    }
}

pub(crate) async fn run(args: &McpArgs, connection: Connection) -> Result<(), Failure> {
    let console_url = match (&args.console_url, connection.endpoints()) {
        (Some(url), _) => url.origin().to_owned(),
        (None, endpoints) => default_console(endpoints.first().map_or("", String::as_str)),
    };
    let server = Server::new(Arc::new(RemoteApi(connection)), &console_url);
    let served = server.serve_lines(tokio::io::stdin(), tokio::io::stdout());
    served.await.map_err(|error| match error.kind() {
        io::ErrorKind::BrokenPipe => Failure::OutputClosed,
        _ => Failure::local(
            ErrorKind::Invalid,
            format!("the MCP session ended: {error}"),
        ),
    })
}

/// The endpoint with the console's port.
fn default_console(endpoint: &str) -> String {
    let endpoint = endpoint.trim_end_matches('/');
    let parts = endpoint.rsplit_once(':');
    let parts = parts.filter(|(_, port)| port.parse::<u16>().is_ok());
    let host = parts.map_or(endpoint, |(host, _)| host);
    format!("{host}:{CONSOLE_PORT}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_console_is_expected_on_the_host_of_the_endpoint() {
        for (endpoint, console) in [
            ("http://127.0.0.1:7700", "http://127.0.0.1:7780"),
            (
                "https://tagma.example.com/",
                "https://tagma.example.com:7780",
            ),
            ("http://[::1]", "http://[::1]:7780"),
        ] {
            assert_eq!(default_console(endpoint), console);
        }
    }
}
