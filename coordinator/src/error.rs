//! The error of every use case.

pub use tagma_core::error::{ServiceError as Error, ServiceResult as Result};
