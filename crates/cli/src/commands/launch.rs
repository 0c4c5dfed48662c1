//! Runs the launch check before a command uses an audience.

use tagma_client::{Connection, Failure};
use tagma_core::ErrorKind;
use tagma_proto::pb::delivery::v1::CheckLaunchRequest;
pub(super) use tagma_proto::pb::delivery::v1::check_launch_request::Subject;

use crate::{confirmation, console::Console};

#[derive(Debug, clap::Args)]
pub(crate) struct LaunchArgs {
    /// Fail if the launch check has a warning, such as a stale tag
    #[arg(long)]
    strict: bool,
    /// Continue after warnings without asking; only a terminal asks
    #[arg(long, conflicts_with = "strict")]
    yes: bool,
}

impl LaunchArgs {
    /// Prints the warnings about `subject`, and returns whether there are any.
    ///
    /// # Errors
    /// There are warnings, and `--strict` or the policy makes them errors.
    pub(super) async fn warn(
        &self,
        subject: Subject,
        connection: &Connection,
        console: &mut Console,
    ) -> Result<bool, Failure> {
        let request = CheckLaunchRequest {
            subject: Some(subject),
            with_actions: false,
        };
        let checked = match connection.check_launch(request).await {
            Ok(checked) => checked,
            Err(error) if self.strict || error.kind == ErrorKind::Unavailable => {
                return Err(error.into());
            }
            // The server may be older, and the command itself reports an invalid subject.
            Err(_) => return Ok(false),
        };
        let warnings = Vec::from_iter(checked.checks.into_iter().flat_map(|one| one.warnings));
        if warnings.is_empty() {
            return Ok(false);
        }
        if self.strict || checked.strict {
            let rule = if self.strict {
                "--strict"
            } else {
                "the delivery policy"
            };
            let message = format!("{rule} allows no warnings: {}", warnings.join("; "));
            return Err(Failure::invalid(message));
        }
        console.warn(warnings);
        Ok(true)
    }

    /// As [`Self::warn`], and on a terminal asks whether to continue.
    ///
    /// # Errors
    /// Also if the user declines.
    pub(super) async fn confirm(
        &self,
        subject: Subject,
        connection: &Connection,
        console: &mut Console,
    ) -> Result<(), Failure> {
        if !self.warn(subject, connection, console).await? || !self.asks(console) {
            return Ok(());
        }
        confirmation::ask(console).await
    }

    /// Whether warnings can stop the command here. Otherwise those in its response are enough.
    pub(super) fn can_stop(&self, console: &Console) -> bool {
        self.strict || self.asks(console)
    }

    fn asks(&self, console: &Console) -> bool {
        !self.yes && confirmation::is_interactive(console)
    }
}
