//! Each week some customers refuse or agree again, the shop loads its sheets and its list of
//! subscribers, something goes wrong, and an offer is sent to everyone.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use rand::{RngExt, SeedableRng, rngs::StdRng, seq::IndexedRandom};
use serde_json::{Value, json};
use tagma_core::time::MICROS_PER_DAY;
use tagma_fake_channels::webhook::{Received, signed_headers};
use tagma_tests::findings::test_seed;
use tagma_tests::harness::{Server, free_address};

use super::{
    judge::{CUSTOMERS, Choice, Judge, Place, SHARING, phone_of},
    sheets::{DOCUMENTS, Sheets, spell_phone},
};
use crate::deliveries::{
    events::now,
    shop::{Shop, phone, text},
};

/// What happens between a week's loads and its send.
#[derive(Debug, Clone, Copy)]
enum Incident {
    Nothing,
    /// Two accounts with one phone turn out to be one person's.
    Merge,
    Undo,
    /// The sheets of two weeks ago are loaded again.
    OldSheets,
    Expiry,
    Backup,
    Restore,
}

const WEEKS: [Incident; 10] = [
    Incident::Nothing,
    Incident::Merge,
    Incident::Undo,
    Incident::OldSheets,
    Incident::Expiry,
    Incident::Backup,
    Incident::Undo,
    Incident::Restore,
    Incident::OldSheets,
    Incident::Nothing,
];

/// How a choice about a phone reaches the server.
#[derive(Debug, Clone, Copy)]
enum Route {
    Link,
    Reply,
    Staff,
    Api,
}

#[test]
fn only_customers_who_agree_get_marketing() -> Result<()> {
    let seed = test_seed();
    let mut simulation = Simulation::start(seed)?;
    simulation.run().map_err(|error| {
        let week = simulation.week;
        let problem = format!(
            "TAGMA_SEED={seed}, week {week}, {:?}: {error:#}",
            WEEKS[week]
        );
        simulation.server.process().failure(&problem)
    })
}

/// The customer's number and the unsubscribe link in a message.
fn parts(message: &Received) -> Result<(&str, &str)> {
    let parts = text(&message.content["text"])?.split_once(' ');
    parts.context("a number and a link")
}

struct Simulation {
    server: Server,
    shop: Shop,
    flags: Vec<String>,
    site: String,
    runtime: tokio::runtime::Runtime,
    http: reqwest::Client,
    random: StdRng,
    judge: Judge,
    week: usize,
    sheets: Sheets,
    /// As they were exported, by week.
    exports: Vec<Sheets>,
    /// The undated sheet as it was last loaded.
    loaded: Vec<bool>,
    /// The IDs of this week's loads.
    loads: Vec<String>,
    /// Each agreement and lifted refusal, with its week.
    agreements: Vec<(usize, Place)>,
    backup_week: usize,
    /// Each customer's latest message.
    inbox: BTreeMap<usize, Received>,
}

impl Simulation {
    fn start(seed: u64) -> Result<Self> {
        let mut shop = Shop::new()?;
        let address = free_address()?;
        let site = format!("http://{address}");
        let mut flags = shop.flags().to_vec();
        flags.extend([format!("--http={address}"), format!("--http-url={site}")]);
        let server = Server::start_with(&Vec::from_iter(flags.iter().map(String::as_str)))?;
        shop.fill(server.client(), 1)?;
        let long_ago = now()? - 700 * MICROS_PER_DAY;
        Ok(Self {
            server,
            shop,
            flags,
            site,
            runtime: tokio::runtime::Runtime::new()?,
            http: crate::http_client::builder().no_proxy().build()?,
            random: StdRng::seed_from_u64(seed),
            judge: Judge::default(),
            week: 0,
            sheets: Sheets {
                dated: vec![(true, long_ago); CUSTOMERS],
                undated: vec![true; CUSTOMERS],
            },
            exports: Vec::new(),
            loaded: vec![true; CUSTOMERS],
            loads: Vec::new(),
            agreements: Vec::new(),
            backup_week: 0,
            inbox: BTreeMap::new(),
        })
    }

    fn run(&mut self) -> Result<()> {
        self.open_shop()?;
        for (week, incident) in WEEKS.into_iter().enumerate() {
            self.week = week;
            for _ in 0..5 {
                self.agree_again()?;
            }
            for way in 0..6 {
                self.refuse(way)?;
            }
            self.export()?;
            self.suffer(incident)?;
            self.send()?;
        }
        let Judge {
            withheld, regained, ..
        } = self.judge;
        ensure!(
            withheld >= 50 && regained >= 10,
            "too few changes to show anything: {withheld} withheld, {regained} regained"
        );
        Ok(())
    }

    /// Some customers refused so long ago that their rows will expire.
    fn open_shop(&mut self) -> Result<()> {
        let rows = (0..CUSTOMERS).map(|n| format!("M{n},{n},{}\n", phone(phone_of(n))));
        let rows = format!("member_no,n,phone\n{}", String::from_iter(rows));
        self.shop.load("customers", &rows)?;
        self.shop.run("tag run", &[])?;
        self.shop.channel("hook", "webhook", "")?;
        self.shop.apply(DOCUMENTS)?;
        for customer in (3..CUSTOMERS).step_by(7) {
            self.sheets.dated[customer].0 = false;
            let place = Place::Dated(customer);
            self.judge.record(place, Choice::Refuses, "long ago");
        }
        self.load(&self.sheets.clone(), 100)?;
        for column in ["preferences.marketing", "signups.marketing"] {
            let bind = "consent bind --agrees yes --agrees y --blank agrees";
            self.shop.run(bind, &[column])?;
        }
        self.send()
    }

    /// A customer refuses in one of six ways.
    fn refuse(&mut self, way: usize) -> Result<()> {
        let reached = Vec::from_iter(self.inbox.keys().copied());
        let customer = match way {
            // The unsubscribe link is in a message.
            2 => *reached.choose(&mut self.random).context("a recipient")?,
            _ => self.random.random_range(0..CUSTOMERS),
        };
        let mut how = format!("week {}", self.week);
        // A no that a sheet merely repeats is no new statement. Loads reach back three weeks.
        let recent = self.exports.iter().rev().take(3);
        let is_repeated = recent.chain([&self.sheets]).any(|sheets| match way {
            0 => !sheets.dated[customer].0,
            1 => !sheets.undated[customer],
            _ => false,
        });
        if is_repeated {
            return Ok(());
        }
        match way {
            0 => self.sheets.dated[customer] = (false, now()?),
            1 => self.sheets.undated[customer] = false,
            _ => {
                let route = [Route::Link, Route::Reply, Route::Staff, Route::Api][way - 2];
                self.tell(route, customer, "opted_out")?;
                if matches!(route, Route::Reply | Route::Api) {
                    self.judge.stopped.insert(phone_of(customer));
                }
                how = format!("{how}, {route:?}");
            }
        }
        let place = Place::all_of(customer)[way.min(2)];
        self.judge.record(place, Choice::Refuses, &how);
        Ok(())
    }

    /// A customer takes back a refusal, where it was made.
    fn agree_again(&mut self) -> Result<()> {
        let choices = self.judge.choices.iter();
        let open = choices.filter(|one| *one.1 != Choice::Agrees);
        let open = Vec::from_iter(open.map(|one| *one.0));
        let Some(&place) = open.choose(&mut self.random) else {
            return Ok(());
        };
        let mut how = format!("week {}", self.week);
        self.agreements.push((self.week, place));
        match place {
            Place::Dated(customer) => self.sheets.dated[customer] = (true, now()?),
            Place::Undated(customer) if self.sheets.undated[customer] => {
                return self.lift(customer);
            }
            Place::Undated(customer) => self.sheets.undated[customer] = true,
            Place::Phone(customer) => {
                let route = [Route::Staff, Route::Api][self.random.random_range(0..2)];
                self.tell(route, customer, "opted_in")?;
                how = format!("{how}, {route:?}");
            }
        }
        self.judge.agree(place, &how);
        Ok(())
    }

    /// A manager confirms an agreement that the undated sheet cannot prove. That lifts all of a
    /// person's refusals in columns, so the manager first checks that none of them is meant.
    fn lift(&mut self, customer: usize) -> Result<()> {
        let may_lift = self.sheets.undated[customer]
            && self
                .exports
                .last()
                .is_some_and(|last| last.undated[customer])
            && self.sheets.dated[customer].0
            && !self.judge.merged.contains(&phone_of(customer));
        let Some(message) = self.inbox.get(&customer).filter(|_| may_lift) else {
            return Ok(());
        };
        let oneids = [message.oneid.to_string()];
        self.set_consent(&json!({"status": "lift_refusal", "oneids": oneids, "reason": "asked"}))?;
        let how = format!("week {}, lifted", self.week);
        let place = Place::Undated(customer);
        self.judge.record(place, Choice::Agrees, &how);
        Ok(())
    }

    fn tell(&mut self, route: Route, customer: usize, status: &str) -> Result<()> {
        let address = spell_phone(customer, &mut self.random);
        match route {
            Route::Link => {
                let (_, link) = parts(&self.inbox[&customer])?;
                self.post(self.http.post(link))
            }
            Route::Reply => {
                let body = json!({"events": [{"type": "opt_out", "address": address}]}).to_string();
                let mut request = self.http.post(format!("{}/callbacks/hook", self.site));
                for (name, value) in signed_headers(&now()?.to_string(), body.as_bytes()) {
                    request = request.header(name, value);
                }
                self.post(request.body(body))
            }
            Route::Staff => {
                let done = self.shop.run("consent set hook", &[status, &address]);
                done.map(drop)
            }
            Route::Api => self
                .set_consent(&json!({"channel": "hook", "status": status, "addresses": [address]})),
        }
    }

    fn set_consent(&self, request: &Value) -> Result<()> {
        let path = "api/tagma.delivery.v1.ChannelService/SetConsent";
        let call = self.http.post(format!("{}/{path}", self.site));
        let call = call.header("content-type", "application/json");
        self.post(call.body(request.to_string()))
    }

    fn post(&self, request: reqwest::RequestBuilder) -> Result<()> {
        self.runtime.block_on(async {
            let response = request.send().await?;
            let status = response.status();
            ensure!(status.is_success(), "{status}: {}", response.text().await?);
            Ok(())
        })
    }

    fn load(&mut self, sheets: &Sheets, file: usize) -> Result<()> {
        self.loads.clear();
        for customer in (0..CUSTOMERS).filter(|&one| self.loaded[one] && !sheets.undated[one]) {
            self.judge
                .doubt(Place::Undated(customer), "a no follows a yes");
        }
        self.loaded.clone_from(&sheets.undated);
        for (table, rows) in sheets.export(file, &mut self.random) {
            self.shop.load(table, &rows)?;
            let listed = self.shop.run("load list", &[])?;
            self.loads.push(listed["loads"][0]["id"].to_string());
        }
        Ok(())
    }

    /// Loads the sheets, and the list of subscribers, which knows of no refusal.
    fn export(&mut self) -> Result<()> {
        self.exports.push(self.sheets.clone());
        self.load(&self.sheets.clone(), self.week)?;
        for (customer, &(agrees, _)) in self.sheets.dated.iter().enumerate() {
            let place = Place::Dated(customer);
            if agrees && self.judge.choices.get(&place) == Some(&Choice::Unclear) {
                self.judge.record(place, Choice::Agrees, "exported again");
            }
        }
        let phones = (0..CUSTOMERS).map(|customer| spell_phone(customer, &mut self.random));
        let phones = format!("phone\n{}\n", Vec::from_iter(phones).join("\n"));
        let file = self.shop.file("subscribers.csv", &phones)?;
        let import = "consent load hook opted_in --column phone";
        self.shop.run(import, &[&file]).map(drop)
    }

    fn suffer(&mut self, incident: Incident) -> Result<()> {
        let backups = self.server.folder().join("backups").display().to_string();
        match incident {
            Incident::Nothing => {}
            Incident::Merge => {
                for phone in (0..SHARING).step_by(4) {
                    let [one, other] = [phone, phone + 1].map(|n| format!("member_no:M{n}"));
                    self.shop.run("identity merge", &[&one, &other])?;
                    self.judge.merged.insert(phone);
                }
                // One account's yes may be later than the other's no.
                for &(_, place) in &self.agreements {
                    if let Place::Dated(customer) = place
                        && self.judge.merged.contains(&phone_of(customer))
                    {
                        self.judge.agree_in_sheet(customer);
                    }
                }
            }
            Incident::Undo => {
                for id in &self.loads {
                    self.shop.run("load undo", &[id])?;
                }
                for &(week, place) in &self.agreements {
                    if week == self.week && matches!(place, Place::Dated(_)) {
                        self.judge.doubt(place, "undone");
                    }
                }
            }
            Incident::OldSheets => {
                let old = self.exports[self.week - 2].clone();
                self.load(&old, 200 + self.week)?;
                for customer in (0..CUSTOMERS).filter(|&one| !old.undated[one]) {
                    self.judge.doubt(Place::Undated(customer), "an old sheet");
                }
            }
            Incident::Expiry => {
                self.shop.run("max-age table preferences 400d --yes", &[])?;
            }
            Incident::Backup => {
                self.shop.run("backup create", &[&backups])?;
                self.backup_week = self.week;
            }
            Incident::Restore => self.restore(&backups)?,
        }
        Ok(())
    }

    /// The server dies, and is replaced by its backup together with its log of erasures.
    fn restore(&mut self, backups: &str) -> Result<()> {
        self.server.process().kill()?;
        let old = self.server.data().display().to_string();
        let key = format!("{old}/identity.key");
        let flags = Vec::from_iter(self.flags.iter().map(String::as_str));
        let restored = Server::start_configured(&flags, Vec::new(), None, |data| {
            let data = data.display().to_string();
            let rest = [backups, "--data", &data, "--key", &key, "--erasures", &old];
            let done = self.shop.run("backup restore --accept-risk", &rest);
            done.map(drop)
        })?;
        self.shop.client = restored.client().clone();
        self.server = restored;
        for &(week, place) in &self.agreements {
            if week > self.backup_week {
                self.judge.doubt(place, "after the backup");
            }
        }
        Ok(())
    }

    fn send(&mut self) -> Result<()> {
        let deliver = "deliver TRUE --wait --channel hook --content";
        let content = "text={{ n }} {{ unsubscribe_url }}";
        self.shop.run(deliver, &[content])?;
        let received = std::mem::take(&mut self.shop.hook.state().received);
        let mut recipients = Vec::new();
        for message in received {
            let customer = parts(&message)?.0.parse()?;
            recipients.push(customer);
            self.inbox.insert(customer, message);
        }
        self.judge.check(&recipients)
    }
}
