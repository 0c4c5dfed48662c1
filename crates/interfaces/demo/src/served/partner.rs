//! The demo's partner audience: the hashed phone numbers of a fictional chain of gyms.

use ring::digest::{SHA256, digest};
use tagma_client::{Connection, Failure, request_id};
use tagma_proto::pb::{
    insight::v1::{ImportPartnerRequest, ListPartnersRequest},
    segment::v1::{MembersRequest, members_request},
};

const NAME: &str = "city_fitness";

/// The customers who also go to the gyms: above all young people in large cities, and those with
/// body treatments. Of 1,000 generated people, it selects well over the 50 that an import needs.
const MEMBERS: &str = "sample(percent => 12, seed => 7) \
    OR (age_band IN ('18-24', '25-30') AND city_tier = '一线' \
        AND sample(percent => 50, seed => 8)) \
    OR (has_any(projects_had, '溶脂塑形', '激光脱毛') AND sample(percent => 50, seed => 9))";

/// Keeps the list below the size limit of an import.
const MEMBERS_MAX: u64 = 20_000;

/// Imports the partner's list, unless it exists.
pub(crate) async fn import(connection: &Connection) -> Result<(), Failure> {
    let known = connection.list_partners(ListPartnersRequest {}).await?;
    if known.partners.iter().any(|partner| partner.name == NAME) {
        return Ok(());
    }
    let request = MembersRequest {
        expression: Some(members_request::Expression::Expr(MEMBERS.to_owned())),
        identifiers: vec!["phone".to_owned()],
        purpose: "operations".to_owned(),
        limit: MEMBERS_MAX,
        as_text: true,
        ..MembersRequest::default()
    };
    let mut messages = connection.members(request).await?;
    let mut phones = Vec::new();
    while let Some(message) = messages.next().await? {
        let cells = message.rows.iter().filter_map(|row| row.cells.last());
        phones.extend(cells.filter_map(|cell| cell.items.first().cloned()));
    }
    // Two in three of the gyms' members are not customers: no customer's number starts with 110.
    let customers = phones.len();
    phones.extend((0..2 * customers).map(|number| format!("+86110{number:08}")));
    let hash = |phone: &String| hex::encode(digest(&SHA256, phone.as_bytes()));
    let request = ImportPartnerRequest {
        name: NAME.to_owned(),
        identifier_type: "phone".to_owned(),
        hashes: Vec::from_iter(phones.iter().map(hash)).join("\n"),
        request_id: request_id(),
        ..ImportPartnerRequest::default()
    };
    let log_index = connection.import_partner(request).await?.log_index;
    connection.wait_served(log_index).await?;
    Ok(())
}
