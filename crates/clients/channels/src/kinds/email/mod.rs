//! The `email` kind: its messages, its SMTP sessions, and the bounces and complaints that follow.

mod client;
mod feedback;
mod mailed_reports;
mod message_id;
mod providers;
mod signers;
mod smtp;
mod smtp_reply;

pub(crate) use client::KIND;
