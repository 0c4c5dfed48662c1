//! `demo.json`: marks a data directory as the demo's, and records how far the installation is.

use std::{
    fs,
    io::{self, Write},
    path::Path,
};

use serde::{Deserialize, Serialize};
use tagma_client::Failure;
use tagma_demo::{Dataset, Settings};
use tagma_load::export::{Existing, NewFile};

const FILE_NAME: &str = "demo.json";

/// A part of the installation that runs after the server has opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Step {
    Campaigns,
    Dashboards,
    History,
    Models,
    Change,
}

impl Step {
    /// The quick ones come first. The change request is last, because any later change of
    /// definitions makes its plan stale.
    pub(super) const ALL: [Self; 5] = [
        Self::Campaigns,
        Self::Dashboards,
        Self::History,
        Self::Models,
        Self::Change,
    ];

    pub(super) fn label(self) -> &'static str {
        match self {
            Self::Campaigns => "campaigns",
            Self::Dashboards => "dashboards",
            Self::History => "history",
            Self::Models => "models",
            Self::Change => "change request",
        }
    }
}

/// What is installed, so that an interrupted installation generates the same rows again.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Marker {
    pub(super) people: u32,
    pub(super) seed: u64,
    /// The first day that is not in the data, in days since 1970-01-01.
    pub(super) today: i32,
    /// `None`: the reference dataset, which version 0.2.0 installed.
    #[serde(default)]
    history_weeks: Option<u32>,
    /// Whether the server can open: everything is installed except `pending`.
    #[serde(rename = "complete")]
    pub(super) is_open: bool,
    /// The steps that are left for after the opening. If a demo that is not open has none, all of
    /// it is installed before.
    #[serde(default)]
    pub(super) pending: Vec<Step>,
}

impl Marker {
    /// `waits`: whether to install everything before the opening.
    pub(super) fn new(settings: Settings, waits: bool) -> Self {
        let history_weeks = match settings.dataset {
            Dataset::Reference => None,
            Dataset::Served { weeks } => Some(weeks),
        };
        let has_history = history_weeks.is_some_and(|weeks| weeks > 0);
        let mut pending = Vec::from(Step::ALL);
        pending.retain(|step| !waits && (has_history || *step != Step::History));
        Self {
            people: settings.people,
            seed: settings.seed,
            today: settings.today,
            history_weeks,
            is_open: false,
            pending,
        }
    }

    pub(super) fn settings(&self) -> Settings {
        Settings {
            people: self.people,
            seed: self.seed,
            today: self.today,
            dataset: self
                .history_weeks
                .map_or(Dataset::Reference, |weeks| Dataset::Served { weeks }),
        }
    }

    /// The marker of the data directory `data`, if it has one.
    pub(super) fn read(data: &Path) -> Result<Option<Self>, Failure> {
        let path = &data.join(FILE_NAME);
        let parse = |bytes: Vec<u8>| serde_json::from_slice(&bytes).map_err(io::Error::from);
        match fs::read(path).and_then(parse) {
            Ok(marker) => Ok(Some(marker)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(Failure::file("cannot read", path, &error)),
        }
    }

    pub(super) fn write(&self, data: &Path) -> Result<(), Failure> {
        let path = &data.join(FILE_NAME);
        let mut file = NewFile::create(path, Existing::REPLACED)?;
        let written = serde_json::to_writer(&mut file, self).map_err(io::Error::from);
        let written = written.and_then(|()| writeln!(file));
        written.map_err(|error| Failure::file("cannot write", path, &error))?;
        file.publish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_marker_of_release_0_4_leaves_nothing_for_the_background() {
        for complete in [false, true] {
            let stored = serde_json::json!({
                "people": 2000, "seed": 1, "today": 20_635, "history_weeks": 13,
                "complete": complete,
            });
            let marker: Marker = serde_json::from_value(stored).unwrap();
            assert_eq!(marker.is_open, complete);
            assert!(marker.pending.is_empty());
        }
    }

    #[test]
    fn the_flags_of_a_new_demo_choose_its_background_steps() {
        let pending = |weeks, waits| {
            let settings = Settings {
                people: 2_000,
                seed: 1,
                today: 20_635,
                dataset: Dataset::Served { weeks },
            };
            Marker::new(settings, waits).pending
        };
        assert_eq!(pending(13, false), Step::ALL);
        assert!(pending(13, true).is_empty());
        let without_history = [
            Step::Campaigns,
            Step::Dashboards,
            Step::Models,
            Step::Change,
        ];
        assert_eq!(pending(0, false), without_history);
    }
}
