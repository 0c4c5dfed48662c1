//! The erased people, as the delivery engine checks them.

use std::{collections::BTreeMap, sync::Arc};

use tagma_core::{OneId, catalog::Catalog};
use tagma_delivery::ErasedPeople;
use tagma_identity::IdentityMap;

use crate::{error::Result, service::Context};

/// How much too early the recorded time of an index below the floor can be: one minute.
const TIME_ERROR_MICROS: i64 = 60 * 1_000_000;

struct ErasedInMap {
    map: IdentityMap,
    catalog: Arc<Catalog>,
}

/// The people removed by all erasures that this coordinator has applied.
pub(super) async fn erased_people(context: &Context) -> Result<Arc<dyn ErasedPeople>> {
    let (catalog, directory) = (context.catalog(), &context.directory);
    directory.reached_soon(catalog.erasures.last).await?;
    let map = directory.snapshot();
    Ok(Arc::new(ErasedInMap { map, catalog }))
}

impl ErasedPeople for ErasedInMap {
    fn contains(&self, oneid: OneId) -> bool {
        self.map.is_erased(oneid)
    }

    fn former_holders(&self) -> BTreeMap<OneId, i64> {
        let mut times = BTreeMap::new();
        for holder in self.map.forest().erased().former_holders() {
            if holder.erased_at > self.catalog.erasures.purged_through {
                let until = self.catalog.arrival_time(holder.until);
                let until = until.map_or(i64::MAX, |time| time.0 + TIME_ERROR_MICROS);
                times.insert(holder.person, until);
            }
        }
        times
    }
}
