//! [`ProjectTemplate`]: the files of each template.

use std::{fs, io, path::Path, str::FromStr};

use tagma_client::{Failure, Progress};
use tagma_proto::pb::catalog::v1::SourceFile;

use super::{
    beauty, health, retail,
    sample::{PEOPLE, SampleTable},
};
use crate::{
    FileFormat, Settings, campaigns, generate,
    install::{DEFINITIONS, REFERENCE_TABLES, files_in, with_refresh},
    source::Source,
};

/// A starting point for one industry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum ProjectTemplate {
    /// The demo's chain of clinics.
    Clinic,
    /// A cosmetics brand.
    Beauty,
    /// Stores with an online shop.
    Retail,
    /// A provider of health check-ups.
    Health,
}

macro_rules! files {
    ($template:literal) => {
        files!($template:
            "tables.yaml", "events.yaml", "tags.yaml", "segments.yaml", "profiles.yaml")
    };
    ($template:literal: $($name:literal),+) => {
        vec![$(($name, include_str!(concat!("../../templates/", $template, "/", $name)))),+]
    };
}

impl ProjectTemplate {
    /// All templates.
    pub const ALL: [Self; 4] = [Self::Clinic, Self::Beauty, Self::Retail, Self::Health];

    /// Its name in commands and requests.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// The identifier types, tables, purchase, tags, segments and profile templates.
    pub fn definitions(self) -> Vec<SourceFile> {
        let files = match self {
            Self::Clinic => {
                let own = files!("clinic": "member_classes.yaml", "names.yaml");
                let models =
                    files!("clinic": "predictions.yaml", "recommendations.yaml", "uplift.yaml");
                [DEFINITIONS, own.as_slice(), models.as_slice()].concat()
            }
            Self::Beauty => files!("beauty"),
            Self::Retail => files!("retail"),
            Self::Health => files!("health"),
        };
        let files = files.into_iter().map(|(name, text)| SourceFile {
            name: format!("definitions/{name}"),
            // These are the files that the clinic shares with the demo.
            text: if name.starts_with("tags/") || name == "names.yaml" {
                with_refresh(text, "on_load")
            } else {
                text.to_owned()
            },
        });
        files.collect()
    }

    /// A sandbox channel, the campaigns, and the dashboard that shows them.
    pub fn campaigns(self) -> Vec<SourceFile> {
        let clinic = campaigns::template_documents();
        let files = match self {
            Self::Clinic => {
                let shared = vec![("campaigns.yaml", clinic.as_str())];
                [shared, files!("clinic": "dashboards.yaml")].concat()
            }
            Self::Beauty => files!("beauty": "campaigns.yaml", "dashboards.yaml"),
            Self::Retail => files!("retail": "campaigns.yaml", "dashboards.yaml"),
            Self::Health => files!("health": "campaigns.yaml", "dashboards.yaml"),
        };
        let files = files.into_iter().map(|(name, text)| SourceFile {
            name: name.to_owned(),
            text: text.to_owned(),
        });
        files.collect()
    }

    /// Sample data that ends the day before `today`, in the order in which to load it.
    ///
    /// # Errors
    /// Those of the temporary directory that the clinic's generator needs.
    #[tagma_macros::boxed]
    pub async fn samples(self, today: i32) -> Result<Vec<SampleTable>, Failure> {
        match self {
            Self::Clinic => Box::pin(clinic_samples(today)).await,
            Self::Beauty => Ok(beauty::samples(today)),
            Self::Retail => Ok(retail::samples(today)),
            Self::Health => Ok(health::samples(today)),
        }
    }
}

impl FromStr for ProjectTemplate {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let found = Self::ALL.into_iter().find(|known| known.name() == name);
        let names = Self::ALL.map(Self::name).join(", ");
        found.ok_or_else(|| format!("unknown project template: expected one of {names}"))
    }
}

async fn clinic_samples(today: i32) -> Result<Vec<SampleTable>, Failure> {
    let unusable = |error| Failure::file("cannot use", &std::env::temp_dir(), &error);
    let directory = tempfile::tempdir().map_err(unusable)?;
    let (root, settings) = (
        directory.path(),
        Settings {
            people: PEOPLE,
            seed: 1,
            today,
            dataset: crate::Dataset::Reference,
        },
    );
    generate(settings, FileFormat::Csv, root, false, &Progress::hidden()).await?;
    one_file_per_table(root).map_err(unusable)
}

fn one_file_per_table(root: &Path) -> io::Result<Vec<SampleTable>> {
    let mut samples = Vec::new();
    for table in REFERENCE_TABLES {
        let csv = fs::read_to_string(root.join(format!("reference/{table}.csv")))?;
        samples.push(SampleTable { table, csv });
    }
    for source in Source::ALL {
        let (table, mut csv) = (source.table(), String::new());
        for name in files_in(root, table)? {
            let text = fs::read_to_string(root.join(name))?;
            let header_rows = usize::from(!csv.is_empty());
            csv.extend(text.split_inclusive('\n').skip(header_rows));
        }
        samples.push(SampleTable { table, csv });
    }
    Ok(samples)
}

#[cfg(test)]
mod tests {
    use serde_json::Value;
    use tagma_core::document::{Document, parse_documents, yaml_to_json};

    use super::*;

    #[test]
    fn no_tag_of_a_template_waits_for_a_run_by_hand() {
        for template in ProjectTemplate::ALL {
            let files = template.definitions();
            let texts = Vec::from_iter(files.iter().map(|file| file.text.as_str()));
            for document in parse_documents(&texts.join("\n---\n"), "all.yaml").expect("valid") {
                if let Document::Tag(tag) = document {
                    let is_updated = tag.refreshes_on_load() || tag.live || tag.schedule.is_some();
                    let is_computed = tag.manual().is_none();
                    assert!(is_updated || !is_computed, "{template:?}: {}", tag.name);
                }
            }
        }
    }

    /// An alert makes a campaign one of care, whose tasks include people who refuse marketing.
    #[test]
    fn a_task_is_marketing_unless_its_campaign_has_an_alert() {
        let journeys = include_str!("../../../../../docs/examples/campaigns/journeys.yaml");
        let mut texts = vec![journeys.to_owned()];
        for template in ProjectTemplate::ALL {
            let mut files = template.campaigns();
            files.retain(|file| file.name == "campaigns.yaml");
            texts.extend(files.into_iter().map(|file| file.text));
        }
        let mut marketing_tasks = 0;
        for yaml in texts.iter().flat_map(|text| text.split("\n---\n")) {
            let json = yaml_to_json(yaml, "campaigns.yaml").expect("valid YAML");
            let document: Value = serde_json::from_str(&json).expect("valid JSON");
            let Some(steps) = document["steps"].as_array() else {
                continue;
            };
            let has_alert = steps.iter().any(|step| step.get("alert").is_some());
            for task in steps.iter().filter_map(|step| step.get("task")) {
                let is_marketing = task["purpose"] == "marketing";
                assert_ne!(is_marketing, has_alert, "{}", document["campaign"]);
                marketing_tasks += usize::from(is_marketing);
            }
        }
        assert_eq!(marketing_tasks, 3);
    }
}
