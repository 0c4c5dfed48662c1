//! The demo's world: a chain of clinics for aesthetic medicine (医美连锁) whose five sources know
//! the same people by different identifiers, with a fixed amount of noise, and the truth beside.
//!
//! A pure function of (people, seed, today): integers only, no clock, the same bytes whatever the
//! machine and the number of threads.
//!
//! | module | what it is |
//! | --- | --- |
//! | `noise` | how wrong the sources are |
//! | `plan` | what people do not have each for themselves: shared phones, devices handed on |
//! | `person` | one person: persona, lifecycle, history, identifiers |
//! | `simulation` | lifecycles of the served dataset |
//! | `sources` | a person's rows in each source |
//! | `truth` | whose each record is; who is decidable |
//! | `block` | people by the thousand, ready to be written |
//! | `generate` | all blocks, written in order |
//! | `install` | the example in a cluster: definitions, rows and tags |
//! | `stages` | the same in parts, for a server that opens before all of it is there |
//! | `served` | its weekly history, predictions, editable documents, partner audience and change |
//! | `campaigns` | campaigns and sends on a sandbox channel, with simulated responses |
//! | `journeys` | two journeys with coupons, and simulated clicks |
//! | `tag_catalog` | up to a thousand further tags |
//! | `template` | the projects of `tagma init`: the clinic and three smaller ones |
//! | `score` | precision and recall of an assignment against the truth |

mod block;
mod calendar;
mod campaigns;
mod data_files;
mod generate;
mod history;
mod identifiers;
mod install;
mod journeys;
mod lifecycle;
mod names;
mod noise;
mod person;
mod persona;
mod places;
mod plan;
mod projects;
mod random;
mod score;
mod served;
mod simulation;
mod source;
mod sources;
mod spelling;
mod stages;
mod tables;
mod tag_catalog;
mod template;
mod truth;
#[cfg(test)]
mod world_tests;

pub use self::generate::{PeopleCounts, Summary, World, generate};
pub use self::install::{ZONE, has_clinic, install, require_empty, today_at};
pub use self::noise::{NoiseCounts, Share};
pub use self::plan::{Dataset, Settings};
pub use self::score::{Pairs, Score, score};
pub use self::served::propose_change;
pub use self::stages::{
    install_campaigns, install_dashboards, install_history, install_models, install_present,
};
pub use self::tables::FileFormat;
pub use self::tag_catalog::grow_tags;
pub use self::template::{Project, ProjectTemplate, SampleTable};
