//! The HTTP port: the API in the Connect protocol, MCP, browser sign-in, and the console's files.
//!
//! Every call goes to the coordinator's public gRPC routes in process, so authentication,
//! permissions, the audit log and leader forwarding are the same as on the gRPC port. This crate
//! must not decide what a caller may do.
//!
//! ```no_run
//! use tagma_transport::ObservedRoutes;
//! use tagma_web::{Settings, Site, serve};
//! use tokio::net::TcpListener;
//!
//! # async fn example(routes: ObservedRoutes) -> std::io::Result<()> {
//! let listener = TcpListener::bind("127.0.0.1:7780").await?;
//! let connections = futures::stream::unfold(listener, |listener| async {
//!     let accepted = listener.accept().await;
//!     Some((accepted.map(|(socket, peer)| (socket, Some(peer))), listener))
//! });
//! serve(Site::new(routes, Settings::default()), connections, std::future::pending()).await;
//! # Ok(())
//! # }
//! ```

mod api;
mod assets;
mod callbacks;
mod events;
mod grpc;
mod links;
mod mcp;
mod origin;
mod request;
mod response;
mod server;
mod settings;
mod sign_in;
mod site;
mod unsubscribe;

pub use tagma_auth::{OidcClient, OidcClientSettings};

pub use self::server::serve;
pub use self::settings::{PublicUrl, Settings, TokenIssuer};
pub use self::site::Site;
