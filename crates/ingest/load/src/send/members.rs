//! The identifier types of a load: the rules of new ones, and the people who were joined because an
//! existing member number is not unique.

use arrow::array::AsArray;
use serde::Serialize;
use tagma_client::{Connection, Failure, thousands};
use tagma_core::schema::{
    Name, Normalizer, TableSchema,
    proposal::{IdentifierRole, ProposedNormalization, region_of_zone},
};
use tagma_proto::pb::{
    access::v1::WhoAmIRequest, catalog::v1::ListIdentifierTypesRequest, cluster::v1::StatusRequest,
};

use super::load_files::{Run, Scanned};
use crate::{
    LoadEvent, LoadOptions, LoadReport, Normalization,
    query::{QueryOptions, numbers},
    read::scan::Scan,
    table::{
        member_number::{SharedContacts, outline, ranking},
        normalization,
        row_key::KEY_ROWS_MAX,
        schema,
    },
};

const QUERY_TIME_MAX_MS: u64 = 10_000;
/// The number of values from which the normalization of a new type is chosen.
const SAMPLED_VALUES: usize = 1_000;

impl Run<'_> {
    /// Gives the new types of e-mail addresses and phone numbers a rule, unless they have one.
    ///
    /// # Errors
    /// As for every call; those of inferring the table; phone numbers of an unknown region.
    pub(super) async fn propose_normalizations(
        &mut self,
        scanned: &[Scanned],
        scans: &[Scan],
        options: &mut LoadOptions,
    ) -> Result<(), Failure> {
        let connection = self.session.connection;
        let known = connection.list_identifier_types(ListIdentifierTypesRequest {});
        let known = known.await?.types;
        for id in options.ids.clone() {
            let name = id.identifier;
            let found = outline(options, &known, &name);
            let has_rule =
                found.priority.is_some() || normalization::find(options, &name).is_some();
            if has_rule || found.role != IdentifierRole::Contact {
                continue;
            }
            let table = schema::infer(options, scans)?;
            let values = self.first_values(scanned, &table, id.column).await?;
            let values = Vec::from_iter(values.iter().map(String::as_str));
            let zone = connection.status(StatusRequest {}).await?.timezone;
            let rule = ProposedNormalization::of_type(&name, &values, region_of_zone(&zone));
            let rule = rule.map_err(Failure::invalid)?;
            if rule.normalizer != Normalizer::Trim {
                self.tell(LoadEvent::Note(&format!(
                    "new identifier type `{name}` compares its values as `{rule}` (--normalize)"
                )));
                options.comparisons.push(Normalization {
                    identifier: name,
                    normalizer: rule.normalizer,
                    region: rule.region,
                });
            }
        }
        Ok(())
    }

    /// The first values of an identifier column.
    async fn first_values(
        &self,
        scanned: &[Scanned],
        table: &TableSchema,
        column: Name,
    ) -> Result<Vec<String>, Failure> {
        let mut values: Vec<String> = Vec::new();
        for file in scanned {
            if values.len() >= SAMPLED_VALUES {
                break;
            }
            let Some(batches) = self.batches(file, table) else {
                continue;
            };
            let column = column.clone();
            let read = batches.read(values, move |values, batch| {
                let found = batch.column_by_name(column.as_str());
                let Some(texts) = found.and_then(|found| found.as_string_opt::<i32>()) else {
                    return false;
                };
                let texts = texts.iter().flatten().map(str::trim);
                let texts = texts.filter(|text| !text.is_empty()).take(SAMPLED_VALUES);
                values.extend(texts.map(str::to_owned));
                values.len() < SAMPLED_VALUES
            });
            values = read.await?.0;
        }
        Ok(values)
    }

    /// Makes the member number of a new table unique, if its type is new and the rows agree. A
    /// type that is only listed first, and has many contacts for each value, is a device instead.
    ///
    /// # Errors
    /// As for every call; those of inferring the table.
    pub(super) async fn propose_unique(
        &mut self,
        scanned: &[Scanned],
        scans: &[Scan],
        options: &mut LoadOptions,
    ) -> Result<(), Failure> {
        let connection = self.session.connection;
        let known = connection.list_identifier_types(ListIdentifierTypesRequest {});
        let known = known.await?.types;
        let ranking = ranking(options, &known);
        let number = ranking.member_number.filter(|_| ranking.can_be_unique);
        let member = options
            .ids
            .iter()
            .find(|id| number.as_ref() == Some(&id.identifier));
        let Some(member) = member.cloned() else {
            return Ok(());
        };
        let is_contact =
            |name: &Name| outline(options, &known, name).role == IdentifierRole::Contact;
        let contacts = options.ids.iter().filter(|id| is_contact(&id.identifier));
        let contacts = Vec::from_iter(contacts.map(|id| id.column.clone()));
        let table = schema::infer(options, scans)?;
        let longest = scanned.iter().max_by_key(|file| file.scan.rows);
        let longest = longest.filter(|_| !contacts.is_empty());
        let mut shared = SharedContacts::default();
        if let Some(batches) = longest.and_then(|file| self.batches(file, &table)) {
            let column = member.column.clone();
            let contacts = contacts.clone();
            let read = batches.read(shared, move |shared, batch| {
                shared.add_all(batch, &column, &contacts);
                shared.rows < KEY_ROWS_MAX
            });
            shared = read.await?.0;
        }
        let name = member.identifier;
        if !ranking.is_named && shared.has_many_per_number(contacts.len()) {
            self.tell(LoadEvent::Note(&format!(
                "new identifier type `{name}` is no member number, because each value has many \
                 people: it does not join them"
            )));
            options.devices.push(name);
            return Box::pin(self.propose_unique(scanned, scans, options)).await;
        }
        if shared.are_common() {
            return Ok(());
        }
        if options.ids.len() > 1 {
            self.tell(LoadEvent::Note(&format!(
                "new identifier type `{name}` is unique: different values are different people, \
                 even if they share a phone number"
            )));
        }
        if shared.count() > 0 {
            self.done.warnings.push(format!(
                "several members share a value of `{}` (values: {}): it belongs to the first of \
                 them, and the others cannot be reached or found by it",
                Vec::from_iter(contacts.iter().map(Name::as_str)).join("` or `"),
                thousands(shared.count() as u64)
            ));
        }
        self.done.unique_type = Some(name.clone());
        options.unique = Some(name);
        Ok(())
    }
}

/// People whom a load joined with another person, although their member numbers differ. Field names
/// are a promise to scripts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct JoinedPeople {
    /// The type of the member numbers.
    pub identifier_type: String,
    /// How many more people there would be with one person for each number.
    pub count: u64,
    /// The same as a warning, with the remedy.
    pub message: String,
}

/// The member numbers beyond each person's first, counted with the caller's permissions.
pub(super) struct ExtraNumbers {
    member: Name,
    /// The table's other identifier types, quoted.
    others: Vec<String>,
    count: u64,
}

impl ExtraNumbers {
    /// `None` if the load cannot join members, or if they cannot be counted.
    pub(super) async fn before_load(
        connection: &Connection,
        options: &LoadOptions,
    ) -> Option<Self> {
        if !options.create || options.ids.len() < 2 {
            return None;
        }
        // Checking first keeps a denied query out of the audit log.
        // A server without authentication rejects this call, and allows everything.
        if let Ok(caller) = connection.who_am_i(WhoAmIRequest {}).await {
            let has = |needed: &str| caller.permissions.iter().any(|name| name == needed);
            if !has("sql") || !has("reveal") {
                return None;
            }
        }
        let known = connection.list_identifier_types(ListIdentifierTypesRequest {});
        let known = known.await.ok()?.types;
        let member = ranking(options, &known).member_number?;
        let others = options.ids.iter().filter(|id| id.identifier != member);
        let others = Vec::from_iter(others.map(|id| format!("`{}`", id.identifier)));
        let count = count_extra(connection, &member).await?;
        Some(Self {
            member,
            others,
            count,
        })
    }

    /// The people whom `loads`, whose merges are applied, have joined; `None`: none.
    pub(super) async fn joined_by(
        &self,
        connection: &Connection,
        loads: &[LoadReport],
    ) -> Option<JoinedPeople> {
        if loads.iter().all(|load| load.already_loaded) {
            return None;
        }
        let member = &self.member;
        let after = count_extra(connection, member).await?;
        let count = after.saturating_sub(self.count);
        let people = match count {
            0 => return None,
            1 => "1 person was".to_owned(),
            _ => format!("{} people were", thousands(count)),
        };
        let message = format!(
            "{people} joined with another person who has a different `{member}`, because they \
             share a value of {}. To separate them, give identifier type `{member}` the highest \
             priority and `unique: true`, and run `tagma identity re-resolve`",
            self.others.join(" or ")
        );
        Some(JoinedPeople {
            identifier_type: member.to_string(),
            count,
            message,
        })
    }
}

async fn count_extra(connection: &Connection, member: &Name) -> Option<u64> {
    let sql = format!(
        "SELECT count(*), count(DISTINCT oneid) FROM person_identifiers WHERE type = '{member}'"
    );
    let options = QueryOptions {
        time_max_ms: QUERY_TIME_MAX_MS,
        ..QueryOptions::default()
    };
    let [values, people] = numbers::<2>(connection, sql, options).await.ok()?;
    u64::try_from(values - people).ok()
}
