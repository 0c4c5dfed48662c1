//! The questions in both languages.

/// A question: who is in, for Tagma an expression, for ClickHouse a condition on what it knows of
/// each person.
pub(super) struct Question {
    pub(super) what: &'static str,
    pub(super) tagma: &'static str,
    /// What is computed of each person's events, by name.
    known: &'static str,
    /// The events that matter for it: ClickHouse is spared the others.
    events: &'static str,
    condition: &'static str,
}

pub(super) const QUESTIONS: [Question; 4] = [
    Question {
        what: "four-step funnel in 7 days",
        tagma: "funnel_step(INTERVAL '7 days', events, event = 'view', event = 'cart', \
                event = 'order', event = 'pay') = 4",
        known: "windowFunnel(604800)(t, event = 'view', event = 'cart', event = 'order', \
                event = 'pay') AS level",
        events: "true",
        condition: "level = 4",
    },
    Question {
        what: "sequence A then B within a day",
        tagma: "sequence('(?1)(?t<=86400)(?2)', events, event = 'view', event = 'pay')",
        known: "sequenceMatch('(?1)(?t<=86400)(?2)')(t, event = 'view', event = 'pay') AS found",
        events: "event IN ('view', 'pay')",
        condition: "found",
    },
    Question {
        what: "20% more spent than in the previous month",
        tagma: "growth((SELECT sum(amount) FROM events WHERE event = 'pay' \
                AND ts >= '2025-03-02 00:00:00Z' AND ts < '2025-04-01 00:00:00Z'), \
                (SELECT sum(amount) FROM events WHERE event = 'pay' \
                AND ts >= '2025-01-31 00:00:00Z' AND ts < '2025-03-02 00:00:00Z')) >= 1.2",
        known: "sumIf(amount, t >= toDateTime('2025-03-02 00:00:00', 'UTC')) AS current, \
                sumIf(amount, t < toDateTime('2025-03-02 00:00:00', 'UTC')) AS base",
        events: "event = 'pay' AND t >= toDateTime('2025-01-31 00:00:00', 'UTC') \
                 AND t < toDateTime('2025-04-01 00:00:00', 'UTC')",
        condition: "base > 0 AND current * 10 >= base * 12",
    },
    Question {
        what: "one RFM class",
        tagma: "(SELECT max(ts) FROM events WHERE event = 'pay') >= '2025-03-02 00:00:00Z' \
                AND (SELECT count(*) FROM events WHERE event = 'pay') >= 2 \
                AND (SELECT sum(amount) FROM events WHERE event = 'pay') >= 1000",
        known: "max(t) AS last, count() AS orders, sum(amount) AS paid",
        events: "event = 'pay'",
        condition: "last >= toDateTime('2025-03-02 00:00:00', 'UTC') AND orders >= 2 \
                    AND paid >= 1000",
    },
];

impl Question {
    /// The whole question for ClickHouse: how many people are in.
    pub(super) fn clickhouse(&self) -> String {
        let (known, events, condition) = (self.known, self.events, self.condition);
        let people = format!("SELECT {known} FROM events WHERE {events} GROUP BY person");
        format!("SELECT count() FROM ({people}) WHERE {condition}")
    }
}
