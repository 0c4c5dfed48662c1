//! Runs the launch check before a command uses an audience.

use tagma_client::{Connection, Failure};
use tagma_core::ErrorKind;
pub(super) use tagma_proto::pb::delivery::v1::check_launch_request::Subject;
use tagma_proto::pb::delivery::v1::{CheckLaunchRequest, CheckLaunchResponse};

use super::delivery::summary::SummaryAnswer;
use crate::{confirmation, console::Console};

#[derive(Debug, clap::Args)]
pub(crate) struct LaunchArgs {
    /// Fail if the launch check has a warning, such as a stale tag
    #[arg(long)]
    strict: bool,
    /// Continue without confirming the summary or the warnings; only a terminal asks
    #[arg(long, conflicts_with = "strict")]
    yes: bool,
}

impl LaunchArgs {
    /// Prints the warnings about `subject`. A terminal asks whether to continue after them, and
    /// after the summary of a send, a sync or a campaign.
    ///
    /// # Errors
    /// There are warnings, and `--strict` or the policy makes them errors; a user declines.
    pub(super) async fn confirm(
        &self,
        subject: Subject,
        connection: &Connection,
        console: &mut Console,
    ) -> Result<(), Failure> {
        let is_launch = matches!(subject, Subject::DeliveryJson(_) | Subject::Campaign(_));
        let with_actions = is_launch && self.asks(console);
        let request = CheckLaunchRequest {
            subject: Some(subject),
            with_actions,
        };
        let checked = match connection.check_launch(request).await {
            Ok(checked) => checked,
            Err(error) if self.strict || error.kind == ErrorKind::Unavailable => {
                return Err(error.into());
            }
            // The command itself reports an invalid subject.
            Err(_) => return Ok(()),
        };
        let has_warnings = self.judge(&checked, console)?;
        if with_actions {
            SummaryAnswer::of(checked, console).print(console)?;
        }
        if self.asks(console) && (with_actions || has_warnings) {
            confirmation::ask(console).await?;
        }
        Ok(())
    }

    /// The summary of a launch that is not to happen now. Prints its warnings.
    ///
    /// # Errors
    /// The launch would be rejected.
    pub(super) async fn dry_run(
        &self,
        subject: Subject,
        connection: &Connection,
        console: &mut Console,
    ) -> Result<SummaryAnswer, Failure> {
        let request = CheckLaunchRequest {
            subject: Some(subject),
            with_actions: true,
        };
        let checked = connection.check_launch(request).await?;
        self.judge(&checked, console)?;
        Ok(SummaryAnswer::of(checked, console))
    }

    /// Prints the warnings, and returns whether there are any.
    fn judge(&self, checked: &CheckLaunchResponse, console: &mut Console) -> Result<bool, Failure> {
        if let Some(error) = checked.errors.first() {
            return Err(Failure::invalid(error.text.clone()));
        }
        let warnings = checked.checks.iter().flat_map(|one| &one.warnings);
        let warnings = Vec::from_iter(warnings.cloned());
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

    /// Whether warnings can stop the command here. Otherwise those in its response are enough.
    pub(super) fn can_stop(&self, console: &Console) -> bool {
        self.strict || self.asks(console)
    }

    fn asks(&self, console: &Console) -> bool {
        !self.yes && confirmation::is_interactive(console)
    }
}
