//! New and returning buyers, and weeks that start on Sunday.

use anyhow::Result;

use super::shop::{EVENT, Shop, TABLES, list, metric_totals, points, text};

#[test]
fn a_buyer_is_new_in_the_period_of_the_first_counted_order() -> Result<()> {
    let shop = Shop::filled()?;
    // Dan bought before the chart starts. Bob's closed order is not his first.
    shop.load_orders(
        "dan,5,2024-12-01,paid,north,8\n\
         dan,6,2025-03-05,paid,south,9\n\
         bob,7,2025-01-05,closed,south,1\n",
    )?;
    let metrics = "new_buyers returning_buyers new_buyer_sales returning_buyer_sales";
    let chart = shop.chart(metrics, &[])?;
    let mut by_month = Vec::new();
    for metric in list(&chart["metrics"])? {
        by_month.push(points(&metric["all"])?);
    }
    assert_eq!(by_month, ["1 1 0", "0 1 1", "35 100 0", "0 40 9"]);
    // Ann returns in February, but is new in the quarter.
    assert_eq!(metric_totals(&chart, "all")?, "2 1 175 9");

    let split = "all=184 new_buyers=175 returning_buyers=9";
    assert_eq!(shop.sales(&["--split-buyers"])?, split);
    // Dan's first order in the south does not make him new.
    let south = shop.sales(&["--split-buyers", "--where=store = 'south'"])?;
    assert_eq!(south, "all=109 new_buyers=100 returning_buyers=9");
    Ok(())
}

#[test]
fn weeks_can_start_on_sunday() -> Result<()> {
    let shop = Shop::start(&[TABLES, EVENT])?;
    // A Saturday, a Sunday, a Monday and the next Sunday.
    shop.load_orders(
        "ann,1,2025-01-04,paid,north,1\n\
         bob,2,2025-01-05,paid,north,10\n\
         cat,3,2025-01-06,paid,north,100\n\
         dan,4,2025-01-12,paid,north,1000\n",
    )?;
    let weeks = "--by=week --periods=3 --as-of=2025-01-14T12:00:00Z";
    for (flag, sales, cohorts) in [
        (
            "",
            "11 1100 0",
            ["2024-12-30=2", "2025-01-06=2", "2025-01-13=0"],
        ),
        (
            " --week-start=sunday",
            "1 110 1000",
            ["2024-12-29=1", "2025-01-05=2", "2025-01-12=1"],
        ),
    ] {
        let chart = shop.run(&format!("events --metric=purchase.sales {weeks}{flag}"))?;
        assert_eq!(points(&chart["all"])?, sales, "{flag}");
        let retention = shop.run(&format!("retention --table=orders {weeks}{flag}"))?;
        let found = list(&retention["cohorts"])?.iter();
        let found = found.map(|cohort| format!("{}={}", text(&cohort["day"]), cohort["count"]));
        assert_eq!(Vec::from_iter(found), cohorts, "{flag}");
    }
    Ok(())
}
