//! Who has unfollowed a WeChat account or removed a WeCom staff member, stored under
//! `reachability/all` by a keyed hash of the account, the address and the staff member.
//!
//! That is no refusal: it concerns no other channel, and ends when the person returns.

use tagma_channels::{CallbackEvent, Medium, WELCOME_KIND};
use tagma_core::{OneId, time::MICROS_PER_SECOND};
use tokio::sync::OnceCell;

use super::OpenChannel;
use crate::{
    Engine, Host, Result,
    storage::{AddressHash, KeyLog},
};

/// The last report about each address that has ever been unreachable.
#[derive(Default)]
pub(crate) struct Reachability(OnceCell<Reports>);

struct Reports {
    /// The time in seconds, and whether the address is reachable since then.
    log: KeyLog<(i64, bool)>,
    key: [u8; 32],
}

impl Reports {
    fn hash(&self, account: &str, address: &str, staff: Option<&str>) -> AddressHash {
        // WeCom's user IDs are not case-sensitive.
        let staff = staff.unwrap_or_default().to_lowercase();
        let text = format!("{account}\n{address}\n{staff}");
        let hash = blake3::keyed_hash(&self.key, text.as_bytes());
        AddressHash(std::array::from_fn(|index| hash.as_bytes()[index]))
    }
}

impl Reachability {
    async fn reports(&self, host: &dyn Host) -> Result<&Reports> {
        let load = || async {
            Ok(Reports {
                log: KeyLog::load(host, "reachability/all".to_owned()).await?,
                key: host.keyed_hash("delivery.reachability", &[]),
            })
        };
        self.0.get_or_try_init(load).await
    }

    /// Prepares [`Self::excludes`] for a channel.
    pub(crate) async fn load(&self, host: &dyn Host, channel: &OpenChannel) -> Result<()> {
        if channel.kind.medium == Medium::Wechat {
            self.reports(host).await?;
        }
        Ok(())
    }

    /// Whether `staff`, or else the channel's account, cannot reach a normalized address now.
    pub(crate) fn excludes(
        &self,
        channel: &OpenChannel,
        address: &str,
        staff: Option<&str>,
    ) -> bool {
        let is_followed = channel.kind.medium == Medium::Wechat;
        let Some(reports) = self.0.get().filter(|_| is_followed) else {
            return false;
        };
        let account = channel.client.account().unwrap_or_default();
        let hash = reports.hash(&account, address, staff);
        let last = reports.log.values().get(&hash).copied();
        last.is_some_and(|(_, is_reachable)| !is_reachable)
    }
}

impl Engine {
    /// Whether a channel cannot reach a person now, for the export of their data.
    pub(crate) async fn is_unreachable(&self, channel: &str, oneid: OneId) -> Result<bool> {
        let channel = self.open_channel(channel)?;
        self.reachability.load(&*self.host, &channel).await?;
        let people = self.host.read("", &[oneid], &channel.fields()).await?;
        let person = people.into_iter().flatten().next();
        let recipient = person.and_then(|person| channel.identify(&person, &[]).1);
        Ok(recipient.is_some_and(|to| {
            let staff = to.staff.as_deref();
            self.reachability.excludes(&channel, &to.address, staff)
        }))
    }

    /// Gives a new customer's code to the welcome channels of an account.
    fn offer_welcome(&self, account: &str, address: &str, code: &str) -> Result<()> {
        let views = self.list_channels()?;
        let welcoming = views
            .iter()
            .filter(|view| view.document.kind == WELCOME_KIND);
        // The deliveries of a channel that cannot be opened report that.
        let open = welcoming.filter_map(|view| self.open_channel(view.document.name.as_str()).ok());
        for channel in open.filter(|one| one.client.account().as_deref() == Some(account)) {
            channel
                .client
                .keep_welcome_code(address, code, self.host.now());
        }
        Ok(())
    }

    /// Handles the events of an account that say who can be reached, and returns the others.
    pub(crate) async fn record_reachability(
        &self,
        account: &str,
        events: &[CallbackEvent],
    ) -> Result<Vec<CallbackEvent>> {
        let host = &*self.host;
        let mut others = Vec::new();
        for event in events {
            if let CallbackEvent::Welcome { address, code } = event {
                self.offer_welcome(account, address, code)?;
                continue;
            }
            let CallbackEvent::Reachability {
                address,
                staff,
                is_reachable,
                time_seconds,
            } = event
            else {
                others.push(event.clone());
                continue;
            };
            let reports = self.reachability.reports(host).await?;
            let hash = reports.hash(account, address, staff.as_deref());
            let time = time_seconds.unwrap_or(host.now() / MICROS_PER_SECOND);
            let last = reports.log.values().get(&hash).copied();
            // A service repeats callbacks, also after later ones.
            let is_news = match last {
                Some((known, _)) => time >= known && last != Some((time, *is_reachable)),
                None => !is_reachable,
            };
            if is_news {
                reports.log.update(hash, |_| Some((time, *is_reachable)));
            }
            if is_news || last.is_some() {
                reports.log.save(host).await?;
            }
        }
        Ok(others)
    }
}
