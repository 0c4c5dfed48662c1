//! Drops the stored properties of events once their campaign has ended.

use crate::{
    Engine, Result,
    campaign::{
        journal::{read_object, unchanged, write_object},
        state::{Member, Run, run_key},
    },
    codec::put_record,
};

impl Run {
    /// Whether its members can have properties of events.
    pub(in crate::campaign) fn stores_properties(&self) -> bool {
        self.versions.iter().any(|one| !one.properties.is_empty())
    }
}

impl Engine {
    /// Rewrites an ended campaign's journal without properties, one object at a time. Does nothing
    /// while a message may still leave.
    pub(in crate::campaign) async fn drop_properties(&self, name: &str) -> Result<()> {
        let (host, _turn) = (&*self.host, self.campaigns.lock_turn(name).await);
        let Some((mut run, record)) = Run::read(host, name)?.filter(|one| one.0.has_ended()) else {
            return Ok(());
        };
        for id in run.deliveries() {
            if self.load_delivery(&id)?.has_work() {
                return Ok(());
            }
        }
        let mut objects = Vec::new();
        for object in &record.objects {
            let mut members = read_object::<Member>(host, object).await?;
            for (_, member) in &mut members {
                member.event.drop_properties();
                member.drop_row();
            }
            objects.push(write_object(host, &members).await?);
        }
        for version in &mut run.versions {
            version.properties.clear();
        }
        let change = put_record(run_key(name), unchanged(Some(&record)), &run, objects);
        host.commit(vec![change]).await.map(drop)
    }
}
