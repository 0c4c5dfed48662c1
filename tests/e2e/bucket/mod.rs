//! An S3 service of one's own on a loopback port, and everything that such a service may do wrong.
//!
//! Owns the server (`s3s-fs` over a folder, signatures checked) and the layer before it, which
//! answers the next requests as a test says. Knows nothing of Tagma: what is stored is bytes.

mod faults;
mod google;
mod reply;
mod server;
mod service;

pub(crate) use faults::{Dialect, Fault, Faults};
pub(crate) use server::{ACCESS_KEY, BucketServer, SECRET_KEY};
