//! `tagma up --demo`: installs the clinic example once per data directory.

use std::{
    fs,
    io::{self, Write},
    path::Path,
};

use serde::{Deserialize, Serialize};
use tagma_client::{Connection, Failure};
use tagma_coordinator::Coordinator;
use tagma_core::time::print_date;
use tagma_demo::{Settings, install, require_empty};
use tagma_load::export::{Existing, NewFile};
use tagma_proto::channel::in_process_routes;

use crate::commands::demo::load::{PEOPLE_DEFAULT, until_yesterday};

/// The file that marks a data directory as the demo's.
const MARKER_FILE: &str = "demo.json";

/// Flags of `tagma up` for the demo.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Demo")]
pub(super) struct DemoArgs {
    /// Load the clinic example at first start, with data that ends yesterday. Changes the defaults
    /// to --data ./tagma-demo --timezone Asia/Shanghai --shards 4
    #[arg(long)]
    demo: bool,
    /// Number of people in a new demo
    #[arg(long, value_name = "N", default_value_t = PEOPLE_DEFAULT, requires = "demo",
        value_parser = clap::value_parser!(u32).range(1_000..=20_000_000))]
    demo_people: u32,
}

/// What was installed, so that an interrupted installation generates the same rows again.
#[derive(Debug, Serialize, Deserialize)]
struct Marker {
    people: u32,
    seed: u64,
    /// The first day that is not in the data, in days since 1970-01-01.
    today: i32,
    complete: bool,
}

impl DemoArgs {
    /// With `--demo`, installs the example unless the directory `data` has it.
    ///
    /// # Errors
    /// `Conflict` if the cluster has other data; whatever fails the installation.
    pub(super) async fn install(
        &self,
        coordinator: &Coordinator,
        data: &Path,
    ) -> Result<(), Failure> {
        if !self.demo {
            return Ok(());
        }
        let path = data.join(MARKER_FILE);
        let connection = Connection::in_process(in_process_routes(coordinator.own_routes()), None);
        let mut marker = match Marker::read(&path)? {
            Some(marker) => marker,
            None => {
                require_empty(&connection).await?;
                let marker = Marker::new(until_yesterday(self.demo_people)?);
                marker.write(&path)?;
                marker
            }
        };
        if marker.complete {
            tracing::info!(
                people = marker.people,
                last_day = print_date(marker.today - 1),
                "the demo is already loaded; delete the data directory to generate a new one"
            );
            return Ok(());
        }
        let mut report = |step: &str| tracing::info!("{step}");
        install(&connection, marker.settings(), &mut report).await?;
        marker.complete = true;
        marker.write(&path)
    }
}

impl Marker {
    fn new(settings: Settings) -> Self {
        Self {
            people: settings.people,
            seed: settings.seed,
            today: settings.today,
            complete: false,
        }
    }

    fn settings(&self) -> Settings {
        Settings {
            people: self.people,
            seed: self.seed,
            today: self.today,
        }
    }

    fn read(path: &Path) -> Result<Option<Self>, Failure> {
        let parse = |bytes: Vec<u8>| serde_json::from_slice(&bytes).map_err(io::Error::from);
        match fs::read(path).and_then(parse) {
            Ok(marker) => Ok(Some(marker)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(Failure::file("cannot read", path, &error)),
        }
    }

    fn write(&self, path: &Path) -> Result<(), Failure> {
        let mut file = NewFile::create(path, Existing::REPLACED)?;
        let written = serde_json::to_writer(&mut file, self).map_err(io::Error::from);
        let written = written.and_then(|()| writeln!(file));
        written.map_err(|error| Failure::file("cannot write", path, &error))?;
        file.publish()
    }
}
