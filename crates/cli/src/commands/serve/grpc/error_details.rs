//! The flag for the default form of error details.

use tagma_transport::ErrorDetailsForm;

/// The flag `--error-details`.
#[derive(Debug, clap::Args)]
pub(in super::super) struct ErrorDetailsArgs {
    /// Form of gRPC error details for clients that do not choose one; Go and Flight SQL clients
    /// get the standard form in either case
    #[arg(long, value_name = "FORM", value_enum, default_value_t)]
    error_details: Form,
}

#[derive(Debug, Clone, Copy, Default, clap::ValueEnum)]
enum Form {
    /// A bare ErrorDetail, which clients of version 0.1 expect
    #[default]
    Legacy,
    /// A google.rpc.Status that contains the ErrorDetail
    Standard,
}

impl ErrorDetailsArgs {
    pub(super) fn form(&self) -> ErrorDetailsForm {
        match self.error_details {
            Form::Legacy => ErrorDetailsForm::Legacy,
            Form::Standard => ErrorDetailsForm::Standard,
        }
    }
}
