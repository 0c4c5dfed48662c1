//! The demo's flags, and what is installed before and after the server opens.

use std::{fs, path::Path, time::Duration};

use tagma_client::{Connection, Failure};
use tagma_coordinator::Coordinator;
use tagma_core::time::print_date;
use tagma_demo::{
    install, install_campaigns, install_dashboards, install_models, install_present,
    propose_change, require_empty,
};
use tagma_proto::channel::{Routes, in_process_routes};

use super::{
    marker::{Marker, Step},
    progress::{DemoProgress, StepState},
    scratch::ScratchCluster,
};
use crate::{
    commands::demo::load::{HISTORY_WEEKS_DEFAULT, PEOPLE_DEFAULT, until_yesterday},
    console::Console,
    output::{Bar, DataDirectory},
};

/// A call that times out fails the installation, so a busy machine gets a long time.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(600);

/// Flags of `tagma up` for the demo.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Demo")]
pub(in super::super) struct DemoArgs {
    /// Load the clinic example at first start, with data that ends yesterday. Changes the defaults
    /// to --data ./tagma-demo --timezone Asia/Shanghai --shards 4
    #[arg(long)]
    pub(in super::super) demo: bool,
    /// Number of people in a new demo
    #[arg(long, value_name = "N", default_value_t = PEOPLE_DEFAULT, requires = "demo",
        value_parser = clap::value_parser!(u32).range(1_000..=20_000_000))]
    demo_people: u32,
    /// Weeks of trends in a new demo, up to 52; each takes one run of all tags
    #[arg(long, value_name = "N", default_value_t = HISTORY_WEEKS_DEFAULT, requires = "demo",
        value_parser = clap::value_parser!(u32).range(0..=52))]
    demo_history_weeks: u32,
    /// Install all of a new demo before the server is ready, with the tag versions of every week,
    /// instead of adding its campaigns, history and models in the background
    #[arg(long, requires = "demo")]
    demo_wait: bool,
}

/// The installation in a running server. Without `--demo`, it does nothing.
pub(in super::super) struct Demo<'a> {
    pub(in super::super) args: &'a DemoArgs,
    pub(in super::super) coordinator: &'a Coordinator,
    pub(in super::super) data: &'a DataDirectory,
    /// The admin's token submits the demo's change request, so that users can approve it.
    pub(in super::super) admin_token_file: Option<&'a Path>,
    pub(in super::super) scratch: ScratchCluster<'a>,
    pub(in super::super) progress: DemoProgress,
}

impl Demo<'_> {
    /// Installs what must be there before the server is ready, unless the data directory has it.
    ///
    /// # Errors
    /// `Conflict` if the cluster has other data; whatever fails the installation.
    pub(in super::super) async fn open(&self, shows_progress: bool) -> Result<(), Failure> {
        if !self.args.demo {
            return Ok(());
        }
        let connection = connect(self.coordinator.own_routes());
        let mut marker = match Marker::read(self.data.path())? {
            Some(marker) => marker,
            None => {
                require_empty(&connection).await?;
                let args = self.args;
                let settings = until_yesterday(args.demo_people, args.demo_history_weeks)?;
                let marker = Marker::new(settings, args.demo_wait);
                marker.write(self.data.path())?;
                marker
            }
        };
        for step in &marker.pending {
            self.progress.set(*step, &StepState::Waiting);
        }
        if marker.is_open {
            tracing::info!(
                people = marker.people,
                last_day = print_date(marker.today - 1),
                "the demo is already loaded; delete the data directory to generate a new one"
            );
            return Ok(());
        }
        let mut current: Option<Bar> = None;
        let mut report = |step: &str| {
            tracing::info!("{step}");
            // The previous line must end before the next one is drawn.
            drop(current.take());
            current = shows_progress.then(|| Bar::step(step.to_owned()));
        };
        if marker.pending.is_empty() {
            install(&connection, marker.settings(), &mut report).await?;
            self.propose_change().await?;
        } else {
            install_present(&connection, marker.settings(), &mut report).await?;
        }
        marker.is_open = true;
        marker.write(self.data.path())
    }

    /// Runs the steps that [`Self::open`] has left, and prints `demo: complete` or
    /// `demo: incomplete`. A failure stops neither the server nor the other steps.
    pub(in super::super) async fn finish(&self, console: &mut Console) {
        if !self.args.demo {
            return;
        }
        match Box::pin(self.run_pending(console)).await {
            Ok(true) => console.note("demo: complete"),
            Ok(false) => console.note("demo: incomplete; restart the server to retry"),
            Err(error) => console.note(&format!("demo: incomplete; {error}")),
        }
    }

    /// Returns whether no step is left.
    async fn run_pending(&self, console: &mut Console) -> Result<bool, Failure> {
        let Some(mut marker) = Marker::read(self.data.path())? else {
            return Ok(false);
        };
        let steps = marker.pending.clone();
        for step in steps {
            let label = step.label();
            console.note(&format!("demo: adding the {label} in the background"));
            self.progress.set(step, &StepState::Running);
            let mut state = StepState::after(step, Box::pin(self.run(step, &marker)).await);
            if !matches!(state, StepState::Failed(_)) {
                marker.pending.retain(|pending| *pending != step);
                if let Err(error) = marker.write(self.data.path()) {
                    state = StepState::Failed(error.to_string());
                }
            }
            match &state {
                StepState::Skipped(error) => tracing::warn!(%error, "skipped the demo's {label}"),
                StepState::Failed(error) => tracing::warn!(%error, "cannot add the demo's {label}"),
                _ => {}
            }
            self.progress.set(step, &state);
        }
        // After a failure, too: the next attempt then starts from the beginning.
        self.scratch.remove()?;
        let stored = Marker::read(self.data.path())?;
        Ok(stored.is_some_and(|stored| stored.pending.is_empty()))
    }

    async fn run(&self, step: Step, marker: &Marker) -> Result<(), Failure> {
        let connection = connect(self.coordinator.own_routes());
        let mut report = |line: &str| tracing::info!("{line}");
        match step {
            Step::Campaigns => install_campaigns(&connection, marker.seed, &mut report).await,
            Step::Dashboards => install_dashboards(&connection, &mut report).await,
            Step::History => {
                let settings = marker.settings();
                self.scratch
                    .record_trends(self.coordinator, settings, &mut report)
                    .await
            }
            Step::Models => install_models(&connection, marker.today, &mut report).await,
            Step::Change => self.propose_change().await,
        }
    }

    async fn propose_change(&self) -> Result<(), Failure> {
        let author = match self.admin_token_file {
            Some(file) => {
                let token = fs::read_to_string(file);
                let token = token.map_err(|error| Failure::file("cannot read", file, &error))?;
                connect(self.coordinator.public_routes()).with_token(token.trim())?
            }
            None => connect(self.coordinator.own_routes()),
        };
        propose_change(&author).await
    }
}

/// A connection to the routes of a coordinator in this process.
pub(super) fn connect(routes: Routes) -> Connection {
    Connection::in_process(in_process_routes(routes), None).with_request_timeout(REQUEST_TIMEOUT)
}
