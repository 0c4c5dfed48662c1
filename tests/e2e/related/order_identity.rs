//! An order keeps its identity across people and guests: in two sources, and for its refunds.

use anyhow::Result;

use super::shop::Shop;

const MEMBER: &str = "identifier: member\npriority: 1\n";
const HEADER: &str = "member,at,number,state,paid\n";

fn table(name: &str) -> String {
    format!(
        "{{table: {name}, kind: keyed, key: [number], key_scope: table, time: at, timezone: UTC, \
         identifiers: {{member: member}}, guests: {{by: number}}, \
         columns: {{at: date, number: text, state: text, paid: int}}}}"
    )
}

fn event(sources: &[&str]) -> String {
    let sources = sources
        .iter()
        .map(|own| format!("{{table: {own}, occurrence: number, amount: paid}}"));
    let sources = Vec::from_iter(sources).join(", ");
    format!("{{business_event: purchase, kind: purchase, sources: [{sources}]}}")
}

#[test]
fn an_order_in_two_sources_counts_once_for_its_known_customer() -> Result<()> {
    let shop = Shop::start(&[
        MEMBER,
        &table("web"),
        &table("till"),
        &event(&["web", "till"]),
    ])?;
    let web = "ann,2025-03-02,W1,,100\n,2025-03-03,W2,,200\ncat,2025-03-04,7,,10\n";
    shop.load("web", &format!("{HEADER}{web}"))?;
    // The till's receipt 7 is another order.
    let till = "ann,2025-03-02,W1,,100\nbob,2025-03-03,W2,,200\ndan,2025-03-05,7,,1\n";
    shop.load("till", &format!("{HEADER}{till}"))?;
    assert_eq!(shop.totals("sales orders")?, "311 4");
    assert_eq!(
        shop.sql("SELECT metric(purchase.sales) AS n FROM purchase")?,
        "311"
    );
    assert_eq!(
        shop.client
            .count("(SELECT sum(amount) FROM purchase) = 200")?,
        1
    );

    // Applying the same event changes nothing, and an undo restores the other copy.
    shop.apply(&[&event(&["web", "till"])])?;
    assert_eq!(shop.totals("sales orders")?, "311 4");
    shop.undo(&shop.last_load()?)?;
    assert_eq!(shop.totals("sales orders")?, "310 3");
    Ok(())
}

#[test]
fn a_new_event_is_not_read_until_its_orders_are_matched() -> Result<()> {
    skip_without_crash_points!();
    let mut shop = Shop::start(&[MEMBER, &table("web"), &table("till")])?;
    shop.load("web", &format!("{HEADER}ann,2025-03-02,W1,,100\n"))?;
    shop.load("till", &format!("{HEADER}bob,2025-03-02,W1,,100\n"))?;
    shop.server.process().stop()?;
    shop.server.relaunch(Some("job.fails=return(orders)"))?;
    shop.server.wait_ready()?;
    shop.apply(&[&event(&["web", "till"])])?;
    let client = shop.client.with_timeout("15s");
    let reads: [&[&str]; 3] = [
        &["events", "--metric=purchase.orders"],
        &["sql", "SELECT sum(amount) FROM purchase"],
        &["count", "EXISTS (SELECT 1 FROM purchase)"],
    ];
    std::thread::scope(|scope| {
        for read in reads.map(|read| scope.spawn(|| client.ask(read))) {
            let error = read.join().expect("no panic").unwrap_err();
            assert!(error.to_string().contains("not yet matched"), "{error}");
        }
    });
    shop.server.restart()?;
    assert_eq!(shop.totals("sales orders")?, "100 1");
    Ok(())
}

#[test]
fn a_source_with_a_copy_of_every_order_adds_nothing() -> Result<()> {
    let status = "status: {value: state, counted: [paid], pending: [open]}";
    let refunds = "refunds: {where: paid < 0}";
    let sources = event(&[
        &format!("web, {status}, {refunds}"),
        &format!("till, {refunds}"),
    ]);
    let shop = Shop::start(&[MEMBER, &table("web"), &table("till")])?;
    // More than the leader can list.
    let rows = (0..100_100).map(|order| format!("m{},2025-03-02,W{order},paid,1\n", order % 500));
    let rows = String::from_iter(rows);
    // Each source has the return of a sale that only the other has, and both have `R`.
    let web = ",2025-03-01,G1,paid,7\nm2,2025-03-01,C1,open,20\n\
               m3,2025-03-01,S1,paid,300\nm3,2025-03-03,S2,paid,-1\nm3,2025-03-03,R,paid,-50\n";
    shop.load("web", &format!("{HEADER}{rows}{web}"))?;
    let till = "m1,2025-03-01,G1,paid,7\nm2,2025-03-01,C1,paid,20\n\
                m3,2025-03-01,S2,paid,500\nm3,2025-03-03,S1,paid,-1\nm3,2025-03-03,R,paid,-50\n";
    shop.load("till", &format!("{HEADER}{rows}{till}"))?;
    shop.apply(&[&sources])?;
    assert_eq!(shop.totals("sales orders")?, "100927 100104");
    shop.expect_warnings(&["refunds of `till`", "refunds of `web`"])?;
    let returned = "SELECT sum(refund) AS n FROM purchase WHERE occurrence = 'R'";
    assert_eq!(shop.sql(returned)?, "50");
    shop.apply(&[&sources])?;
    assert_eq!(shop.totals("sales orders")?, "100927 100104");
    Ok(())
}

#[test]
fn new_matches_are_no_new_definition_and_reach_tags() -> Result<()> {
    let tag = "tag: spent\naggregate: {table: purchase, function: sum, column: amount}\n";
    let shop = Shop::start(&[
        MEMBER,
        &table("web"),
        &table("till"),
        &event(&["web", "till"]),
    ])?;
    let load_twice = |row: &str| -> Result<()> {
        shop.load("web", &format!("{HEADER}{row}"))?;
        shop.load("till", &format!("{HEADER}{row}")).map(drop)
    };
    load_twice("ann,2025-03-02,W1,,100\n")?;
    let segment = shop.file("segment.yaml", "{segment: spenders, expr: TRUE}")?;
    let plan = shop.file("plan.json", "")?;
    shop.run(&format!("plan -f {segment} --out {plan}"))?;
    load_twice("ann,2025-03-03,W2,,30\n")?;
    shop.run(&format!("apply --plan {plan}"))?;

    shop.apply(&[tag])?;
    assert_eq!(shop.client.count("spent = 130")?, 1);
    load_twice("ann,2025-03-04,W3,,4\n")?;
    assert_eq!(shop.client.count("spent = 134")?, 1);
    Ok(())
}

#[test]
fn a_refund_finds_the_order_of_another_owner() -> Result<()> {
    let source = "web, status: {value: state, counted: [paid], cancelled: [closed]}, \
                  refunds: {table: refunds, occurrence: number, amount: paid}";
    let shop = Shop::start(&[MEMBER, &table("web"), &table("refunds"), &event(&[source])])?;
    shop.load(
        "web",
        &format!("{HEADER},2025-03-02,W1,paid,100\nann,2025-03-02,W2,closed,50\n"),
    )?;
    shop.load(
        "refunds",
        &format!("{HEADER},2025-03-05,W1,,30\n,2025-03-05,W2,,50\n"),
    )?;
    assert_eq!(shop.totals("sales refunds")?, "100 30");
    shop.expect_warnings(&[])?;

    // A member claims the guest's order, which is closed later.
    shop.load("web", &format!("{HEADER}bob,2025-03-02,W1,paid,100\n"))?;
    assert_eq!(shop.totals("sales refunds")?, "100 30");
    shop.expect_warnings(&[])?;
    shop.load("web", &format!("{HEADER}bob,2025-03-02,W1,closed,100\n"))?;
    assert_eq!(shop.totals("sales refunds")?, "0 0");
    Ok(())
}

#[test]
fn a_date_is_the_same_day_through_an_event_in_another_zone() -> Result<()> {
    let shop = Shop::with_flags(&["--timezone=America/New_York"])?;
    shop.apply(&[MEMBER, &table("web"), &event(&["web"])])?;
    let rows = "ann,2025-03-01,1,,100\nbob,2025-03-15,2,,10\ncat,2025-04-01,3,,1\n";
    shop.load("web", &format!("{HEADER}{rows}"))?;
    let march = "ts >= DATE '2025-03-01' AND ts < DATE '2025-04-01'";
    assert_eq!(
        shop.sql(&format!(
            "SELECT sum(amount) AS n FROM purchase WHERE {march}"
        ))?,
        "110"
    );
    let large = format!("EXISTS (SELECT 1 FROM purchase WHERE {march} AND amount >= 10)");
    assert_eq!(shop.client.count(&large)?, 2);
    assert_eq!(shop.totals("sales")?, "110");
    let tag = format!(
        "tag: spent\nkind: int\ntimezone: America/Denver\n\
         sql: SELECT oneid, sum(amount) AS value FROM purchase WHERE {march} GROUP BY oneid"
    );
    shop.apply(&[&tag])?;
    assert_eq!(shop.client.count("spent >= 10")?, 2);
    assert_eq!(shop.client.count("spent = 1")?, 0);
    Ok(())
}

#[test]
fn a_sum_of_a_renamed_order_amount_is_rejected() -> Result<()> {
    let shop = Shop::filled()?;
    for sql in [
        "SELECT sum(whole) FROM (SELECT order_amount AS whole FROM purchase) AS t",
        "WITH a AS (SELECT order_amount AS x FROM purchase), b AS (SELECT x AS y FROM a) \
         SELECT sum(y) FROM b",
    ] {
        shop.client.fails_with(&["sql", sql], "order_amount")?;
    }
    let once = "SELECT sum(whole) AS n FROM (SELECT occurrence, max(order_amount) AS whole \
                FROM purchase GROUP BY occurrence) AS t";
    assert_eq!(shop.sql(once)?, "175");
    Ok(())
}

#[test]
fn the_import_links_a_return_to_its_original_receipt() -> Result<()> {
    let shop = Shop::empty()?;
    let mut csv =
        "小票号,行号,销售时间,单据类型,原小票号,会员卡号,商品名称,数量,实收金额\n".to_owned();
    for number in 100..160 {
        let day = format!("2025-03-{:02}", number % 20 + 1);
        csv += &format!("XS{number},1,{day} 10:00:00,销售,,88{number},奶粉,1,{number}.00\n");
        csv += &format!("XS{number},2,{day} 10:00:00,销售,,88{number},辅食,1,30.00\n");
        if number % 6 == 0 {
            csv += &format!(
                "XS9{number},1,{day} 18:00:00,退货,XS{number},88{number},奶粉,-1,-{number}.00\n"
            );
        }
    }
    shop.client
        .ask(&["import", &shop.file("POS销售明细.csv", &csv)?, "--yes"])?;
    assert_eq!(shop.totals("sales refunds orders")?, "9570 1290 60");
    let net = "SELECT sum(net_amount) AS n FROM purchase WHERE occurrence = 'XS102'";
    assert_eq!(shop.sql(net)?, "30");
    Ok(())
}

#[test]
fn the_lines_of_a_guest_are_one_imported_order() -> Result<()> {
    let shop = Shop::empty()?;
    let mut csv =
        "子订单编号,主订单编号,会员号,订单创建时间,商品标题,买家实际支付金额,订单状态\n".to_owned();
    for order in 0..50 {
        let member = if order % 5 > 1 {
            format!("m{}", order % 13)
        } else {
            String::new()
        };
        for line in 0..=order % 3 {
            csv += &format!(
                "{},{},{member},2025-03-{:02} 10:{order:02}:00,茶{line},{},交易成功\n",
                8_800_000 + order * 10 + line,
                7_700_000 + order,
                1 + order % 28,
                10 + (order * 11 + line * 17) % 89
            );
        }
    }
    shop.client
        .ask(&["import", &shop.file("orders.csv", &csv)?, "--yes"])?;
    assert_eq!(shop.totals("orders")?, "50");
    Ok(())
}

#[test]
fn an_order_of_a_store_and_day_counts_once_in_two_sources() -> Result<()> {
    let tables = ["web", "till"].map(|name| table(name).replace("[number]", "[state, at, number]"));
    let event =
        event(&["web", "till"]).replace("occurrence: number", "occurrence: [state, at, number]");
    let shop = Shop::start(&[MEMBER, &tables[0], &tables[1], &event])?;
    shop.load("web", &format!("{HEADER},2025-03-02,7,north,100\n"))?;
    let till = "ann,2025-03-02,7,north,100\nbob,2025-03-02,7,south,100\n";
    shop.load("till", &format!("{HEADER}{till}"))?;
    assert_eq!(shop.totals("sales orders")?, "200 2");
    Ok(())
}
