//! The metrics that come with each kind of business event.

use super::{
    columns::{AMOUNT, NET_AMOUNT, NO_SHOW, REFUND},
    definition::{BusinessEvent, EventKind},
    expression::fixed_name,
    metric::{
        BuyerType, EventAggregate, EventMeasure, Metric, MetricDefinition,
        MetricFormat::{self, Money, Number, Percent},
        MetricRef,
    },
    view::bilingual,
};
use crate::segment::{ArithmeticOp, ColumnRef, Scalar};

impl BusinessEvent {
    /// The names of its built-in metrics, in the order in which to offer them.
    pub fn metrics(&self) -> Vec<MetricRef> {
        let metrics = self.built_in_metrics().into_iter();
        Vec::from_iter(metrics.map(|metric| MetricRef {
            event: Some(self.name.clone()),
            name: metric.name,
        }))
    }

    pub(super) fn built_in_metrics(&self) -> Vec<Metric> {
        let mut list = MetricList {
            event: self,
            metrics: Vec::new(),
        };
        match self.kind {
            EventKind::Purchase => list.add_purchase(),
            EventKind::Consumption => {
                let consumed = list.measure(sum(NET_AMOUNT));
                list.add("consumed", "Service given", "消耗业绩", Money, consumed);
                list.add_visit();
            }
            EventKind::Visit => list.add_visit(),
            EventKind::Booking => list.add_booking(),
            EventKind::Other => {}
        }
        list.add_count("count", "Count", "次数", EventAggregate::Occurrences);
        list.add_count("people", "People", "人数", people(1));
        list.metrics
    }
}

struct MetricList<'a> {
    event: &'a BusinessEvent,
    metrics: Vec<Metric>,
}

impl MetricList<'_> {
    fn add_purchase(&mut self) {
        for (name, english, chinese, column) in [
            ("sales", "Sales", "销售额", AMOUNT),
            ("net_sales", "Net sales", "净销售额", NET_AMOUNT),
            ("refunds", "Refunds", "退款额", REFUND),
        ] {
            self.add(name, english, chinese, Money, self.measure(sum(column)));
        }
        self.add_count("orders", "Orders", "订单数", EventAggregate::Occurrences);
        self.add_count("buyers", "Buyers", "购买人数", people(1));
        let average = self.ratio("sales", "orders");
        self.add("average_order", "Average order", "客单价", Money, average);
        self.add_count("repeat_buyers", "Repeat buyers", "复购人数", people(2));
        let rate = self.ratio("repeat_buyers", "buyers");
        self.add("repeat_rate", "Repeat rate", "复购率", Percent, rate);
        let new = self.of_buyers(BuyerType::New, people(1));
        self.add("new_buyers", "New buyers", "新客", Number, new);
        let old = self.of_buyers(BuyerType::Returning, people(1));
        self.add("returning_buyers", "Returning buyers", "老客", Number, old);
        let new = self.of_buyers(BuyerType::New, sum(AMOUNT));
        let english = "Sales to new buyers";
        self.add("new_buyer_sales", english, "新客销售额", Money, new);
        let old = self.of_buyers(BuyerType::Returning, sum(AMOUNT));
        let english = "Sales to returning buyers";
        self.add("returning_buyer_sales", english, "老客销售额", Money, old);
    }

    fn add_visit(&mut self) {
        self.add_count("visits", "Visits", "到店人次", EventAggregate::Occurrences);
        self.add_count("visitors", "Visitors", "到店人数", people(1));
    }

    fn add_booking(&mut self) {
        let count = EventAggregate::Occurrences;
        self.add_count("bookings", "Bookings", "预约数", count.clone());
        if !self.event.has_property(NO_SHOW) {
            return;
        }
        let missed = MetricDefinition::Measure(EventMeasure {
            filter: Some(Scalar::Column(ColumnRef {
                table: None,
                name: fixed_name(NO_SHOW),
            })),
            ..self.of_all_lines(count)
        });
        self.add("no_shows", "No-shows", "爽约次数", Number, missed);
        let rate = self.ratio("no_shows", "bookings");
        self.add("no_show_rate", "No-show rate", "爽约率", Percent, rate);
    }

    /// Adds a metric, unless it is money and the event has no amount.
    fn add(
        &mut self,
        name: &str,
        english: &str,
        chinese: &str,
        format: MetricFormat,
        definition: MetricDefinition,
    ) {
        if format != Money || self.event.has_amount() {
            self.metrics.push(Metric {
                name: fixed_name(name),
                definition,
                format: Some(format),
                display: bilingual(english, chinese),
                description: None,
                owner: None,
            });
        }
    }

    fn add_count(&mut self, name: &str, english: &str, chinese: &str, counted: EventAggregate) {
        self.add(name, english, chinese, Number, self.measure(counted));
    }

    fn of_all_lines(&self, aggregate: EventAggregate) -> EventMeasure {
        EventMeasure {
            event: self.event.name.clone(),
            aggregate,
            filter: None,
            buyers: None,
        }
    }

    fn measure(&self, aggregate: EventAggregate) -> MetricDefinition {
        MetricDefinition::Measure(self.of_all_lines(aggregate))
    }

    fn of_buyers(&self, buyers: BuyerType, aggregate: EventAggregate) -> MetricDefinition {
        MetricDefinition::Measure(EventMeasure {
            buyers: Some(buyers),
            ..self.of_all_lines(aggregate)
        })
    }

    fn ratio(&self, left: &str, right: &str) -> MetricDefinition {
        let operand = |name: &str| {
            Box::new(Scalar::Column(ColumnRef {
                table: Some(self.event.name.clone()),
                name: fixed_name(name),
            }))
        };
        MetricDefinition::Formula(Scalar::Arithmetic {
            op: ArithmeticOp::Div,
            left: operand(left),
            right: operand(right),
        })
    }
}

fn sum(column: &str) -> EventAggregate {
    EventAggregate::Sum(fixed_name(column))
}

fn people(at_least: u32) -> EventAggregate {
    EventAggregate::People { at_least }
}
