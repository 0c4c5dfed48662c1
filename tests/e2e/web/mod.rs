//! The HTTP port: the Connect API, downloads, the console's files and browser sign-in.

mod api;
mod callbacks;
mod client;
mod console;
mod event_sources;
mod events;
mod input_limits;
mod links;
mod message_ids;
mod nested_message_ids;
mod oidc;
mod oidc_grants;
mod ports;
mod proxies;
mod sidebar;
mod sign_in;
mod stored_secrets;
mod webhooks;
mod wechat_sources;
