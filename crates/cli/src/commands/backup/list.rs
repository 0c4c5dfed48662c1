//! `tagma backup list`.

use serde::Serialize;
use tagma_client::Failure;

use crate::{
    args::{BucketArgs, StorePlace, parse_store},
    backup::{Backup, BackupPlace},
    console::Console,
    output::{Grid, Instant},
};

/// List the backups in a location, oldest first
#[derive(Debug, clap::Args)]
pub(crate) struct ListArgs {
    /// Backup location
    #[arg(value_name = "DIR|URL", value_parser = parse_store)]
    place: StorePlace,
    #[command(flatten)]
    bucket: BucketArgs,
}

#[derive(Debug, Serialize)]
struct Answer {
    backups: Vec<Listed>,
}

#[derive(Debug, Serialize)]
struct Listed {
    index: u64,
    as_of: Instant,
    cluster_id: String,
    objects: u64,
    bytes: u64,
    version: String,
}

impl From<&Backup> for Listed {
    fn from(backup: &Backup) -> Self {
        Self {
            index: backup.index,
            as_of: Instant::new(backup.as_of),
            cluster_id: backup.cluster.clone(),
            objects: backup.objects.len() as u64,
            bytes: backup.bytes(),
            version: backup.version.clone(),
        }
    }
}

pub(crate) async fn run(args: &ListArgs, console: &mut Console) -> Result<(), Failure> {
    let place = BackupPlace::open(&args.place, &args.bucket).await?;
    let backups = place.backups().await?;
    let answer = Answer {
        backups: backups.iter().map(Listed::from).collect(),
    };
    if console.json(&answer)? {
        return Ok(());
    }
    let mut grid = Grid::new(&["index", "as of", "cluster", "objects", "bytes", "made by"]);
    for backup in answer.backups {
        grid.row([
            backup.index.to_string(),
            backup.as_of.0,
            backup.cluster_id,
            backup.objects.to_string(),
            backup.bytes.to_string(),
            backup.version,
        ]);
    }
    console.grid(&grid)
}
