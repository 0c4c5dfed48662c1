//! The demo's two journeys, with their coupon pools, bookings, clicks and saved messages.
//!
//! Every step can be repeated, so that an interrupted installation is completed.

use std::{collections::HashMap, path::Path};

use futures::{StreamExt, TryStreamExt, stream};
use tagma_client::{Connection, Failure};
use tagma_proto::pb::{
    catalog::v1::SourceFile,
    delivery::v1::{
        AddCouponsRequest, CouponValue, CreateCouponPoolRequest, ListCouponHoldersRequest,
        ListCouponPoolsRequest, ListInboxRequest, ListSavedMessagesRequest, RecordClickRequest,
        SaveMessageRequest, SetCouponValueRequest,
    },
};

use crate::{
    campaigns::{self, POLL_INTERVAL, Responders, count, identified, load_rows},
    install::{apply, has_table},
    random::{Purpose, Random, mix},
    served::documents::json_documents,
};

const DOCUMENTS: &str = include_str!("../../../../docs/examples/campaigns/journeys.yaml");
const MESSAGES: &str = include_str!("../served/messages.yaml");
const CHANNEL: &str = "simulated_sms";
const BOOKINGS: &str = "abandoned_bookings";
const BOOKING_JOURNEY: &str = "abandoned_booking";
const BIRTHDAY_JOURNEY: &str = "birthday";

/// Fewer than the `confirm_above` of their journey.
const BOOKINGS_MAX: usize = 900;
const TREATMENTS: [(&str, u32); 4] = [
    ("光子嫩肤", 980),
    ("水光针", 1_680),
    ("超声炮", 6_800),
    ("热玛吉", 12_800),
];

/// Each journey, its pool, and what a redeemed code costs.
const COUPONS: [(&str, &str, f64); 2] = [
    (BOOKING_JOURNEY, "booking_offer", 100.0),
    (BIRTHDAY_JOURNEY, "birthday_gift", 120.0),
];

/// Codes beyond those that a journey needs, for a visitor's own sends.
const SPARE_CODES: u64 = 2_000;
const CODES_PER_CALL: usize = 10_000;
const CODE_LETTERS: &[u8] = b"23456789ABCDEFGHJKMNPQRSTUVWXYZ";

/// The maximum size of an inbox, which is what the demo can click.
const INBOX_MESSAGES: u32 = 1_000;
const CONCURRENT_CLICKS: usize = 16;

/// Runs the journeys up to their first wait, and returns who responds to them.
pub(crate) async fn run(
    connection: &Connection,
    seed: u64,
    root: &Path,
) -> Result<Vec<Responders>, Failure> {
    let birthdays = count(connection, "days_until_anniversary(birthday) <= 46").await?;
    let pools = [
        (
            "booking_offer",
            "预约立减 | Booking offer",
            BOOKINGS_MAX as u64,
        ),
        ("birthday_gift", "生日礼 | Birthday gift", birthdays),
    ];
    for (number, (name, title, needed)) in (0..).zip(pools) {
        let random = Random::new(seed, Purpose::Coupon, number);
        fill_pool(connection, name, title, needed + SPARE_CODES, random).await?;
    }
    for (_, pool, amount) in COUPONS {
        let value = CouponValue {
            amount,
            table: campaigns::TABLE.to_owned(),
            column: "coupon".to_owned(),
        };
        let request = SetCouponValueRequest {
            pool: pool.to_owned(),
            value: Some(value),
        };
        connection.set_coupon_value(request).await?;
    }
    if !has_table(connection, BOOKINGS).await? {
        let file = SourceFile {
            name: "campaigns/journeys.yaml".to_owned(),
            text: DOCUMENTS.to_owned(),
        };
        apply(connection, vec![file]).await?;
    }
    save_messages(connection).await?;
    // One after the other, because they share the inbox.
    let birthday = campaigns::send(connection, BIRTHDAY_JOURNEY).await?;
    click(connection, BIRTHDAY_JOURNEY).await?;
    campaigns::start(connection, BOOKING_JOURNEY).await?;
    abandon_bookings(connection, seed, root).await?;
    let booking = campaigns::send(connection, BOOKING_JOURNEY).await?;
    click(connection, BOOKING_JOURNEY).await?;
    let mut responders = Vec::new();
    for (campaign, [held_out, sent], base, raised) in [
        (BIRTHDAY_JOURNEY, birthday, 10, 55),
        (BOOKING_JOURNEY, booking, 14, 65),
    ] {
        let clicked = clicked(campaign);
        let groups = [
            (held_out, base),
            (format!("{sent} AND NOT {clicked}"), base),
            (format!("{sent} AND {clicked}"), raised),
        ];
        responders.extend(groups.map(|(expr, percent)| Responders {
            campaign,
            expr,
            percent,
        }));
    }
    Ok(responders)
}

/// The code that each person has from a campaign, by OneID.
pub(crate) async fn codes(
    connection: &Connection,
    campaign: &str,
) -> Result<HashMap<String, String>, Failure> {
    let mut codes = HashMap::new();
    let Some((_, pool, _)) = COUPONS.into_iter().find(|one| one.0 == campaign) else {
        return Ok(codes);
    };
    let mut request = ListCouponHoldersRequest {
        pool: pool.to_owned(),
        limit: CODES_PER_CALL as u32,
        ..ListCouponHoldersRequest::default()
    };
    loop {
        let page = connection.list_coupon_holders(request.clone()).await?;
        codes.extend(
            page.holders
                .into_iter()
                .map(|one| (one.oneid.to_string(), one.code)),
        );
        if page.next_cursor.is_empty() {
            return Ok(codes);
        }
        request.cursor = page.next_cursor;
    }
}

async fn fill_pool(
    connection: &Connection,
    name: &str,
    title: &str,
    size: u64,
    mut random: Random,
) -> Result<(), Failure> {
    let known = connection.list_coupon_pools(ListCouponPoolsRequest {});
    if known.await?.pools.iter().all(|pool| pool.name != name) {
        let (name, title) = (name.to_owned(), title.to_owned());
        let request = CreateCouponPoolRequest { name, title };
        connection.create_coupon_pool(request).await?;
    }
    let mut code = || String::from_iter((0..8).map(|_| char::from(*random.pick(CODE_LETTERS))));
    let codes = Vec::from_iter((0..size).map(|_| code()));
    for codes in codes.chunks(CODES_PER_CALL) {
        let request = AddCouponsRequest {
            pool: name.to_owned(),
            codes: codes.to_vec(),
            ..AddCouponsRequest::default()
        };
        connection.add_coupons(request).await?;
    }
    Ok(())
}

/// Saves them as the console does, so that a visitor can edit them.
async fn save_messages(connection: &Connection) -> Result<(), Failure> {
    let known = connection.list_saved_messages(ListSavedMessagesRequest {});
    let known = known.await?.messages;
    for json in json_documents(MESSAGES)? {
        let keys: serde_json::Value = serde_json::from_str(&json).unwrap_or_default();
        if known.iter().all(|one| keys["message"] != one.name) {
            let request = SaveMessageRequest { json, revision: 0 };
            connection.save_message(request).await?;
        }
    }
    Ok(())
}

/// Loads the events that start the journey, and waits until it has read them.
async fn abandon_bookings(connection: &Connection, seed: u64, root: &Path) -> Result<(), Failure> {
    let booked = format!("EXISTS (SELECT 1 FROM {BOOKINGS})");
    if count(connection, &booked).await? == 0 {
        let chosen = "sample(percent => 30, seed => 22) AND segment('reachable')";
        let (people, time) = identified(connection, chosen).await?;
        if people.is_empty() {
            return Ok(());
        }
        let mut random = Random::new(seed, Purpose::Booking, 0);
        let mut rows = String::new();
        let spread = people.iter().step_by(people.len().div_ceil(BOOKINGS_MAX));
        for (number, person) in (1..).zip(spread) {
            let (project, price) = random.pick(&TREATMENTS);
            rows += &format!("{person},B{number},{project},{price},{time}\n");
        }
        let columns = "booking_id,project,price,abandoned_at";
        load_rows(connection, BOOKINGS, columns, &rows, root).await?;
    }
    while campaigns::state(connection, BOOKING_JOURNEY).await?.entered == 0 {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

/// The expression for the people who have clicked a message of a campaign.
fn clicked(campaign: &str) -> String {
    format!(
        "EXISTS (SELECT 1 FROM delivery_outcomes WHERE campaign = '{campaign}' \
         AND event = 'clicked')"
    )
}

/// Clicks some of a campaign's messages, and waits until the clicks can be queried.
async fn click(connection: &Connection, campaign: &str) -> Result<(), Failure> {
    let request = ListInboxRequest {
        channel: CHANNEL.to_owned(),
        limit: INBOX_MESSAGES,
    };
    let mut messages = connection.list_inbox(request).await?.messages;
    messages.retain(|one| {
        let percent = if one.variant == "reminder" { 18 } else { 42 };
        let is_own = one.delivery.starts_with(campaign) && !one.link_token.is_empty();
        is_own && mix(one.oneid.unsigned_abs()) % 100 < percent
    });
    messages.sort_by_key(|one| one.oneid);
    messages.dedup_by_key(|one| one.oneid);
    let people = messages.len() as u64;
    let tokens = messages.into_iter().map(|one| one.link_token);
    let clicks = tokens.map(|token| connection.record_click(RecordClickRequest { token }));
    let clicks = stream::iter(clicks).buffer_unordered(CONCURRENT_CLICKS);
    clicks.try_collect::<Vec<_>>().await?;
    while count(connection, &clicked(campaign)).await? < people {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}
