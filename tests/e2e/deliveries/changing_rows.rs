//! Journeys on rows that change: which changes are events, and how an entry follows its row.

use anyhow::Result;
use tagma_core::time::{MICROS_PER_DAY, print_timestamp};
use tagma_tests::harness::wait_until;

use super::{
    events::{expect_texts, now, undo_last_load},
    shop::Shop,
};

const DOCUMENTS: &str = "
table: sales
kind: keyed
key: [id, line]
key_scope: table
time: at
identifiers: {member_no: member_no}
columns: {id: text, line: int, at: timestamp, due: timestamp, status: text, phone: text,
  store: text}
---
business_event: purchase
kind: purchase
sources:
  - table: sales
    occurrence: id
    properties: {store: store}
    status: {value: status, counted: [paid, shipped], pending: [new, null], cancelled: [void]}
";

/// Holds entries until their person has a row in `orders`.
const GATE: &str = "{wait_for: {table: orders, timeout: 1d, then: '2'}}";

fn with_shop(test: fn(&Shop) -> Result<()>) -> Result<()> {
    let (mut server, shop) = Shop::on_server(10)?;
    shop.channel("hook", "webhook", "")?;
    shop.apply(DOCUMENTS)?;
    test(&shop).map_err(|error| server.process().failure(&format!("{error:#}")))
}

fn send(column: &str) -> String {
    "{send: {channel: hook, content: {text: '{{ event.X }} to {{ n }}'}}}".replace('X', column)
}

fn start(shop: &Shop, event: &str, rest: &str) -> Result<()> {
    shop.apply(&format!(
        "{{campaign: j, start: {{event: {{{event}}}}}, {rest}}}"
    ))?;
    shop.run("campaign start j", &[]).map(drop)
}

/// Loads rows of the form `member,id,line,status`, which spaces separate.
fn load(shop: &Shop, at: i64, rows: &str) -> Result<()> {
    let rows = rows
        .split(' ')
        .map(|row| format!("{row},{}\n", print_timestamp(at)));
    shop.load(
        "sales",
        &format!("member_no,id,line,status,at\n{}", String::from_iter(rows)),
    )
    .map(drop)
}

fn open_gate(shop: &Shop) -> Result<()> {
    let rows = String::from_iter((0..10).map(|n| format!("M{n},1,\n")));
    shop.load("orders", &format!("member_no,amount,at\n{rows}"))
        .map(drop)
}

pub(super) fn expect_counts(shop: &Shop, entered: u64, active: u64) -> Result<()> {
    wait_until("the campaign has its counts", || {
        let shown = shop.run("campaign show j", &[])?;
        let has_counts = shown["entered"] == entered && shown["active"] == active;
        Ok(has_counts.then_some(()).ok_or(shown.to_string()))
    })
}

#[test]
fn a_purchase_happens_when_it_starts_to_count() -> Result<()> {
    with_shop(|shop| {
        let old = now()? - 30 * MICROS_PER_DAY;
        let recent = now()?;
        load(shop, old, "M0,late,1,new M1,touched,1,paid")?;
        load(shop, recent, "M2,moved,1,paid")?;
        start(
            shop,
            "table: purchase, key: occurrence",
            &format!("steps: [{}]", send("occurrence")),
        )?;
        load(
            shop,
            old,
            "M0,late,1,paid M3,imported,1,paid M8,past,1,new M8,past,1,paid",
        )?;
        load(
            shop,
            recent,
            "M1,touched,1,shipped M4,moved,1,paid M5,open,1,new",
        )?;
        load(
            shop,
            recent,
            "M6,lines,1,paid M6,lines,2,paid M7,brief,1,paid M7,brief,1,void",
        )?;
        expect_counts(shop, 3, 0)?;
        assert_eq!(shop.run("campaign show j", &[])?["too_old"], 2);
        expect_texts(shop, &["late to 0", "lines to 6"])
    })
}

#[test]
fn an_entry_follows_its_order() -> Result<()> {
    with_shop(|shop| {
        let at = now()?;
        start(
            shop,
            "table: purchase, key: occurrence",
            &format!("steps: [{GATE}, {}]", send("occurrence")),
        )?;
        load(
            shop,
            at,
            "M0,shipped,1,paid M1,void,1,paid M2,deleted,1,paid M3,moved,1,paid",
        )?;
        load(shop, at, "M4,half,1,paid M4,half,2,paid")?;
        load(shop, at, "M5,undone,1,paid")?;
        expect_counts(shop, 6, 6)?;
        undo_last_load(shop)?;
        load(
            shop,
            at,
            "M0,shipped,1,shipped M1,void,1,void M9,moved,1,paid M4,half,1,void",
        )?;
        shop.load("sales", "id,line,_deleted\ndeleted,1,true\n")?;
        open_gate(shop)?;
        expect_counts(shop, 6, 1)?;
        expect_texts(shop, &["half to 4", "moved to 9", "shipped to 0"])?;
        load(shop, at, "M5,undone,1,paid")?;
        expect_counts(shop, 6, 0)?;
        expect_texts(shop, &["undone to 5"])
    })
}

#[test]
fn messages_and_branches_read_the_present_values_of_their_own_line() -> Result<()> {
    with_shop(|shop| {
        let at = print_timestamp(now()?);
        let book = |rows: &[&str]| {
            let rows = String::from_iter(rows.iter().map(|row| format!("{row},paid,{at}\n")));
            shop.load(
                "sales",
                &format!("member_no,id,line,store,status,at\n{rows}"),
            )
        };
        let event = "table: purchase, key: occurrence";
        start(
            shop,
            event,
            &format!("steps: [{GATE}, {}]", send("occurrence")),
        )?;
        book(&["M0,a,1,north", "M1,b,1,north"])?;
        book(&["M0,a,2,east"])?;
        expect_counts(shop, 2, 2)?;
        // The entries have stored nothing of what the new version reads.
        let branch = "{branch: [{name: closed, event: store = 'west', then: end}]}";
        let steps = format!("steps: [{GATE}, {branch}, {}]", send("store"));
        shop.apply(&format!(
            "{{campaign: j, start: {{event: {{{event}}}}}, {steps}}}"
        ))?;
        shop.run("campaign move j", &[])?;
        book(&["M0,a,1,south", "M0,a,2,east", "M1,b,1,west"])?;
        open_gate(shop)?;
        expect_counts(shop, 2, 0)?;
        expect_texts(shop, &["south to 0"])
    })
}

#[test]
fn a_cancelled_status_ends_an_entry_on_its_table_unless_the_journey_asks_for_it() -> Result<()> {
    with_shop(|shop| {
        let at = now()?;
        let steps = |column| format!("steps: [{GATE}, {}]", send(column));
        let placed = "table: sales, where: status <> 'new', key: id";
        start(shop, placed, &steps("id"))?;
        let void = "table: sales, where: status = 'void', key: id";
        let sorry = steps("status");
        shop.apply(&format!(
            "{{campaign: sorry, start: {{event: {{{void}}}}}, {sorry}}}"
        ))?;
        shop.run("campaign start sorry", &[])?;
        load(shop, at, "M0,a,1,paid M1,b,1,paid")?;
        expect_counts(shop, 2, 2)?;
        load(shop, at, "M0,a,1,shipped M1,b,1,void")?;
        wait_until("the cancellation starts an entry", || {
            let shown = shop.run("campaign show sorry", &[])?;
            let has_entry = shown["entered"] == 1;
            Ok(has_entry.then_some(()).ok_or(shown.to_string()))
        })?;
        open_gate(shop)?;
        expect_counts(shop, 2, 0)?;
        expect_texts(shop, &["a to 0", "void to 1"])
    })
}

#[test]
fn a_payment_prevents_its_reminder() -> Result<()> {
    with_shop(|shop| {
        let at = now()?;
        let event = "table: sales, where: status = 'new', cancel: status = 'void', key: id";
        start(
            shop,
            event,
            &format!("goal: {{table: purchase}}, steps: [{GATE}, {}]", send("id")),
        )?;
        load(
            shop,
            at,
            "M0,a,1,new M1,b,1,new M2,c,1,new M3,d,1,new M3,d,1,paid",
        )?;
        expect_counts(shop, 4, 3)?;
        load(shop, at, "M0,a,1,paid M0,a,1,shipped M1,b,1,void")?;
        open_gate(shop)?;
        expect_counts(shop, 4, 0)?;
        expect_texts(shop, &["c to 2"])
    })
}

#[test]
fn a_payment_in_the_second_of_its_order_ends_the_wait() -> Result<()> {
    with_shop(|shop| {
        shop.apply(
            "{table: bills, kind: keyed, key: [id], key_scope: table, time: at, version: at, \
             identifiers: {member_no: member_no}, \
             columns: {id: text, at: timestamp, status: text}}",
        )?;
        let wait = "{wait_for: {table: bills, where: status = 'paid', key: id, timeout: 1d, \
                    then: '3'}, next: end}";
        let steps = format!("steps: [{GATE}, {wait}, {}]", send("id"));
        let event = "table: bills, where: status = 'new', key: id";
        let rejected = start(shop, event, &steps).err();
        let rejected = rejected.map(|error| format!("{error:#}"));
        assert!(rejected.is_some_and(|error| error.contains("`start.event.cancel`")));
        start(shop, &format!("{event}, cancel: FALSE"), &steps)?;
        let at = print_timestamp(now()?);
        let header = "member_no,id,status,at";
        shop.load(
            "bills",
            &format!("{header}\nM0,a,new,{at}\nM1,b,new,{at}\n"),
        )?;
        expect_counts(shop, 2, 2)?;
        shop.load("bills", &format!("{header}\nM0,a,paid,{at}\n"))?;
        open_gate(shop)?;
        expect_counts(shop, 2, 1)?;
        expect_texts(shop, &["a to 0"])
    })
}

#[test]
fn a_wait_follows_the_date_of_its_row() -> Result<()> {
    with_shop(|shop| {
        let wait = "{wait_until: {event: due, missing: '2'}}";
        start(
            shop,
            "table: sales, key: id",
            &format!("steps: [{wait}, {}]", send("id")),
        )?;
        let book = |first: i64, second: i64| {
            let [first, second] = [first, second].map(print_timestamp);
            shop.load(
                "sales",
                &format!("member_no,id,line,due,at\nM0,a,1,{first},\nM1,b,1,{second},\n"),
            )
        };
        let tomorrow = now()? + MICROS_PER_DAY;
        book(tomorrow, tomorrow)?;
        expect_counts(shop, 2, 2)?;
        book(now()?, tomorrow + MICROS_PER_DAY)?;
        expect_texts(shop, &["a to 0"])?;
        expect_counts(shop, 2, 1)
    })
}

#[test]
fn a_person_whom_an_undo_removed_keeps_their_entry_and_their_cap() -> Result<()> {
    with_shop(|shop| {
        shop.apply("{channel: box, kind: sandbox, address: sales.phone}")?;
        shop.run("delivery policy --caps 1/7d", &[])?;
        start(
            shop,
            "table: sales, key: id",
            "steps: [{send: {channel: box, content: {text: Hi}}}]",
        )?;
        let expect_row = |condition: &str| {
            let people = format!("EXISTS (SELECT 1 FROM delivery_outcomes WHERE {condition})");
            wait_until("the outcome is stored", || {
                let found = shop.run("count", &[&people])?;
                Ok((found["count"] == 1).then_some(()).ok_or(found.to_string()))
            })
        };
        let rows = "member_no,id,line,phone,at\nnew,a,1,13900000000,\n";
        shop.load("sales", rows)?;
        expect_row("event IN ('accepted', 'delivered')")?;
        undo_last_load(shop)?;
        shop.load("sales", &format!("{rows}new,b,1,13900000000,\n"))?;
        expect_row("reason = 'frequency_cap'")?;
        expect_row("reason = 'reloaded'")?;
        let why = shop.run("campaign why j member_no:new", &[])?.to_string();
        assert!(why.contains("had entered before"), "{why}");
        let report = shop.run("campaign report j", &[])?;
        assert_eq!(report["omitted_messages"], 1, "{report}");
        assert_eq!(report["other_goal"]["table"], "purchase", "{report}");
        expect_counts(shop, 2, 0)
    })
}

#[test]
fn a_queued_message_that_an_undo_stopped_leaves_once_after_the_reload() -> Result<()> {
    with_shop(|shop| {
        let channel = |keys: &str| shop.apply(&format!("{{channel: box, kind: sandbox{keys}}}"));
        let expect_rows = |event: &str, count: u64| {
            let people =
                format!("(SELECT count(*) FROM delivery_outcomes WHERE event IN ({event})) = 1");
            wait_until("the outcomes are stored", || {
                let found = shop.run("count", &[&people])?;
                Ok((found["count"] == count)
                    .then_some(())
                    .ok_or(found.to_string()))
            })
        };
        let sent = "'accepted', 'delivered'";
        channel(", rate: [{people: 1, per: 1d}]")?;
        let steps = "steps: [{send: {channel: box, content: {text: '{{ event.id }}'}}}]";
        start(shop, "table: sales, key: id", steps)?;
        let at = now()?;
        load(shop, at, "M0,a,1,paid")?;
        expect_rows(sent, 1)?;
        let rows = "M1,b,1,paid stranger,c,1,paid";
        load(shop, at, rows)?;
        expect_counts(shop, 3, 0)?;
        undo_last_load(shop)?;
        channel("")?;
        expect_rows("'skipped'", 1)?;
        load(shop, at, rows)?;
        expect_rows(sent, 3)?;
        // The stranger returns with another OneID, and only the new order has a message.
        undo_last_load(shop)?;
        load(shop, at, &format!("{rows} M2,d,1,paid M3,e,1,paid"))?;
        expect_rows(sent, 4)?;
        expect_counts(shop, 5, 0)
    })
}

#[test]
fn a_receipt_lists_the_goal_of_a_report_that_quotes_the_person() -> Result<()> {
    with_shop(|shop| {
        load(shop, now()?, "AB-12345,a,1,paid")?;
        start(shop, "table: sales", "steps: [{wait: 1d}]")?;
        shop.run(
            "campaign report j --save --goal sales --goal-where",
            &["status <> 'AB-12345'"],
        )?;
        let erased = shop.run("privacy erase member_no:AB-12345 --yes", &[])?;
        assert!(erased.to_string().contains("report-goal j"), "{erased}");
        Ok(())
    })
}
